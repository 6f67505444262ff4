//! Finds the transaction that won a conflict.

use schemars::JsonSchema;
use serde::Serialize;

use super::reader::Reader;
use super::state::Space;
use crate::data::{Key, Position};
use crate::error::IndexError;
use crate::sql::{Cell, Sql};

const SELECT_WRITE: &str = "SELECT block, position, operation, chaincode, collection, key, full_key
    FROM writes WHERE channel = ? AND valid";

/// How many blocks before a phantom read are searched for its cause.
const PHANTOM_BLOCKS: u64 = 200;

/// The write that made a transaction invalid.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Conflict {
    /// The key that changed.
    pub key: Key,
    /// The place of the transaction that changed it.
    #[serde(flatten)]
    pub at: Position,
    /// The id of that transaction.
    pub transaction_id: String,
}

/// A valid write.
struct Written {
    at: Position,
    leaves_no_key: bool,
    key: Key,
}

impl Reader<'_> {
    /// The write that outdated a read of `key` at `version` by the transaction at `loser`, if any.
    pub(super) fn winner_of_key(
        &mut self,
        key: &Key,
        version: Option<Position>,
        loser: Position,
    ) -> Result<Option<Conflict>, IndexError> {
        let sql = self.sql(SELECT_WRITE).then("AND chaincode = ? AND collection = ? AND key = ?");
        let sql = Space::of(key).bind(sql).bind(Cell::name(&key.key));
        let sql = sql.then("AND (block, position) < (?, ?)").bind_position(loser);
        let written = match version {
            Some(version) => {
                let sql = sql.then("AND (block, position) > (?, ?)").bind_position(version);
                self.written(sql.then("ORDER BY block, position"))?
            }
            None => {
                let sql = sql.then("AND operation <> 'policy' ORDER BY block DESC, position DESC");
                self.written(sql)?.filter(|written| !written.leaves_no_key)
            }
        };
        written.map(|written| self.conflict(written)).transpose()
    }

    /// The last write into a range before the transaction at `loser`. Some write into one of its ranges
    /// came after its simulation, so the last of them all did.
    pub(super) fn winner_of_ranges(
        &mut self,
        loser: Position,
    ) -> Result<Option<Conflict>, IndexError> {
        // A range that was not read to its end records the last key read, which belongs to it.
        let sql = self.sql(SELECT_WRITE).then(
            "AND block >= ? AND (block, position) < (?, ?) AND collection = '' AND EXISTS (
             SELECT 1 FROM range_reads r WHERE r.channel = writes.channel AND r.block = ?
             AND r.position = ? AND r.chaincode = writes.chaincode AND writes.key >= r.start_key
             AND (r.end_key = '' OR writes.key < r.end_key OR (writes.key = r.end_key AND NOT r.exhausted)))
             ORDER BY block DESC, position DESC",
        );
        let sql = sql.bind(loser.block.saturating_sub(PHANTOM_BLOCKS)).bind_position(loser);
        self.written(sql.bind_position(loser))?.map(|written| self.conflict(written)).transpose()
    }

    fn written(&mut self, sql: Sql) -> Result<Option<Written>, IndexError> {
        Ok(self.connection.first(sql.then("LIMIT 1"))?.map(|mut row| Written {
            at: row.position(),
            leaves_no_key: matches!(row.text().as_str(), "delete" | "purge"),
            key: self.shown.key(&mut row),
        }))
    }

    fn conflict(&mut self, Written { at, key, .. }: Written) -> Result<Conflict, IndexError> {
        let sql = self
            .sql("SELECT tx_id FROM transactions WHERE channel = ? AND block = ? AND position = ?");
        let id = self.connection.first(sql.bind_position(at))?.map(|mut row| row.name());
        Ok(Conflict { key, at, transaction_id: id.unwrap_or_default() })
    }
}
