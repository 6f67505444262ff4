//! Lookups that explain a revocation or a failed endorsement policy.

use bytes::Bytes;
use weft_base::report;
use weft_protos::names::LIFECYCLE;
use weft_protos::peer::collection_config::Payload;
use weft_types::ValidationCode;
use weft_validation::lifecycle::Definition;
use weft_validation::lifecycle::state::{AccessError, ReadState};

use super::identities::Identity;
use super::reader::Reader;
use super::space::Space;
use crate::data::Position;
use crate::error::IndexError;
use crate::sql::Cell;

/// The most serial numbers in one statement.
const SERIALS_AT_ONCE: usize = 200;

/// The endorsement policy of one key, as a transaction met it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyPolicy {
    /// The key had none of its own.
    Absent,
    /// The policy as text.
    Rule(String),
    /// This earlier transaction of the same block set it, so that no endorsement could suffice.
    ChangedBy(Position),
}

impl Reader<'_> {
    /// The identities whose certificates have one of these serial numbers, under whichever CA.
    pub fn identities_with(&mut self, serials: &[String]) -> Result<Vec<Identity>, IndexError> {
        let mut found = Vec::new();
        for some in serials.chunks(SERIALS_AT_ONCE) {
            let mut sql =
                self.sql("SELECT identity FROM identities WHERE channel = ? AND serial IN (''");
            for serial in some {
                sql = sql.then(", ?").bind(Cell::name(serial));
            }
            for id in self.connection.all(sql.then(")"), |row| row.text())? {
                found.extend(self.identity(&id)?);
            }
        }
        Ok(found)
    }

    /// A contract's definition before a block, or why that cannot be read.
    pub fn definition_before(
        &mut self,
        chaincode: &str,
        block: u64,
    ) -> Result<Result<Option<Definition>, String>, IndexError> {
        let mut state =
            Lifecycle { reader: self, before: Position::start_of(block), failure: None };
        let found = Definition::read(&mut state, chaincode).map_err(|error| report(&error));
        state.failure.map_or(Ok(found), Err)
    }

    /// For how many blocks a collection keeps its keys, unless that is for ever.
    pub(super) fn block_to_live(
        &mut self,
        space: &Space,
        block: u64,
    ) -> Result<Option<u64>, IndexError> {
        let Some(name) = &space.collection else { return Ok(None) };
        let definition = self.definition_before(&space.chaincode, block)?.unwrap_or_default();
        let configs = definition.into_iter().flat_map(|it| it.parameters.collections.config);
        let mut all = configs
            .filter_map(|config| config.payload)
            .map(|Payload::StaticCollectionConfig(it)| it);
        Ok(all.find(|it| it.name == *name).map(|it| it.block_to_live).filter(|blocks| *blocks > 0))
    }

    /// The policy of a key for the transaction at a place; in a collection, of a key's hash.
    pub fn key_policy(
        &mut self,
        space: &Space,
        key: &str,
        at: Position,
    ) -> Result<KeyPolicy, IndexError> {
        if let Some(earlier) = self.policy_change_in_block(space, key, at)? {
            return Ok(KeyPolicy::ChangedBy(earlier));
        }
        // A new value keeps the policy, and a delete removes it.
        let sql = self.sql(
            "SELECT block, position, operation, value_json, value_text, value_bytes FROM writes
             WHERE channel = ? AND chaincode = ? AND collection = ? AND key = ? AND block < ?
             AND valid AND operation <> 'put' ORDER BY block DESC, position DESC, number LIMIT 1",
        );
        let sql = space.bind(sql).bind(Cell::name(key)).bind(at.block);
        let Some(mut row) = self.connection.first(sql)? else { return Ok(KeyPolicy::Absent) };
        let set_at = row.position();
        let is_policy = row.text() == "policy";
        let Some(rule) = row.value().and_then(|value| value.text).filter(|_| is_policy) else {
            return Ok(KeyPolicy::Absent);
        };
        // A ledger ignores the policy of a key that has no value.
        let last = self.change_before(space, key, set_at.following())?;
        let has_value = last.is_some_and(|change| change.operation == "put");
        Ok(if has_value { KeyPolicy::Rule(rule) } else { KeyPolicy::Absent })
    }

    /// A change counts once its transaction was endorsed, also if it then lost a conflict.
    fn policy_change_in_block(
        &mut self,
        space: &Space,
        key: &str,
        at: Position,
    ) -> Result<Option<Position>, IndexError> {
        let sql = self.sql(
            "SELECT w.block, w.position FROM writes w JOIN transactions t
             ON t.channel = w.channel AND t.block = w.block AND t.position = w.position
             WHERE w.channel = ? AND w.chaincode = ? AND w.collection = ? AND w.key = ?
             AND w.block = ? AND w.position < ? AND w.operation = 'policy'
             AND (t.valid OR t.code IN (?, ?)) ORDER BY w.position LIMIT 1",
        );
        let sql = space.bind(sql).bind(Cell::name(key)).bind_position(at);
        let sql = sql.bind(ValidationCode::MvccReadConflict.as_str_name());
        let sql = sql.bind(ValidationCode::PhantomReadConflict.as_str_name());
        Ok(self.connection.first(sql)?.map(|mut row| row.position()))
    }
}

/// The state of `_lifecycle` before a place.
struct Lifecycle<'a, 'b> {
    reader: &'a mut Reader<'b>,
    before: Position,
    /// A failure of the database, which is no fault of the definition.
    failure: Option<IndexError>,
}

impl ReadState for Lifecycle<'_, '_> {
    fn read(&mut self, key: &str) -> Result<Option<Bytes>, AccessError> {
        let space = Space { chaincode: LIFECYCLE.to_owned(), collection: None };
        match self.reader.change_before(&space, key, self.before) {
            Ok(change) => Ok(change.and_then(|change| Some(change.value?.bytes().into()))),
            Err(error) => {
                let cause = report(&error).into();
                self.failure = Some(error);
                Err(AccessError::Contract(cause))
            }
        }
    }
}
