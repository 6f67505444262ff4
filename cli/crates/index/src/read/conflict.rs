//! Finds the transaction that won a conflict. Queries choose the writes that may be to blame, and
//! [the validator](crate::blame) decides.

use std::time::{Duration, Instant};

use schemars::JsonSchema;
use serde::Serialize;
use weft_crypto::Suite;
use weft_ledger::Version;
use weft_ledger::rwset::TxRwSet;
use weft_protos::kvrwset::{KvRead, KvrwSet, RangeQueryInfo};

use super::page::Page;
use super::reader::Reader;
use super::space::Space;
use crate::blame::{Blame, Probe, Written};
use crate::data::{Key, Position};
use crate::error::IndexError;
use crate::sql::{Cell, Sql};
use crate::text;

const SELECT_WRITES: &str = "SELECT block, position, operation,
    CASE WHEN collection = '' THEN coalesce(full_key, key) ELSE key END
    FROM writes w WHERE channel = ? AND chaincode = ? AND collection = ? AND valid";

const TIME_LIMIT: Duration = Duration::from_secs(5);
/// The most reads of a transaction that are examined.
const MAX_READS: usize = 5000;
/// The most writes that are examined for one key, and for one range.
const MAX_KEY_WRITES: usize = 1000;
const MAX_RANGE_WRITES: usize = 20_000;
/// How many blocks before a phantom read are searched for its cause, at first and then.
const PHANTOM_BLOCKS: [u64; 3] = [16, 1024, u64::MAX];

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

impl Reader<'_> {
    /// The write that outdated the first stale key that the transaction at `loser` has read. `None` if the
    /// indexed blocks do not show it.
    pub(super) fn winner_of_keys(
        &mut self,
        loser: Position,
    ) -> Result<Option<Conflict>, IndexError> {
        let deadline = Instant::now() + TIME_LIMIT;
        for read in self.reads(loser, 0, MAX_READS)?.items {
            let space = Space::of(&read.key);
            let (writes, first_block) = self.writes_since(&read.key, read.version, loser)?;
            let version = read.version.map(|at| Version::new(at.block, at.position).to_proto());
            let reads = vec![KvRead { key: read.key.key, version }];
            let read = KvrwSet { reads, ..KvrwSet::default() };
            // Only ranges have hashes that depend on the suite.
            let probe = Probe { suite: Suite::P256Sha256, read, block: loser.block, deadline };
            if let Some(Blame::Write(index)) = probe.blame(&writes, first_block) {
                return self.conflict(&space, &writes[index], first_block, loser);
            }
        }
        Ok(None)
    }

    /// The write that outdated the first stale range of `set`, which is that of the transaction at `loser`.
    /// The index lacks the results of ranges. `None` if the indexed blocks do not show the write.
    pub fn winner_of_ranges(
        &mut self,
        suite: Suite,
        set: &TxRwSet,
        loser: Position,
    ) -> Result<Option<Conflict>, IndexError> {
        let ranges = set.namespaces.iter().flat_map(|part| {
            part.public.range_queries_info.iter().map(|range| (&part.namespace, range))
        });
        let deadline = Instant::now() + TIME_LIMIT;
        for (chaincode, range) in ranges.take_while(|_| Instant::now() < deadline) {
            let space = Space { chaincode: chaincode.clone(), collection: None };
            let read = KvrwSet { range_queries_info: vec![range.clone()], ..KvrwSet::default() };
            let probe = Probe { suite, read, block: loser.block, deadline };
            for first_block in PHANTOM_BLOCKS.map(|count| loser.block.saturating_sub(count)) {
                let writes = self.writes_into(&space, range, first_block, loser)?;
                match probe.blame(&writes.items, first_block).filter(|_| writes.next.is_none()) {
                    Some(Blame::Write(index)) => {
                        return self.conflict(&space, &writes.items[index], 0, loser);
                    }
                    Some(Blame::Earlier) => {}
                    Some(Blame::Nobody) | None => break,
                }
            }
        }
        Ok(None)
    }

    /// The first writes of a key since it last was as it was read, and the first block that a simulation
    /// can have seen it so.
    fn writes_since(
        &mut self,
        key: &Key,
        version: Option<Position>,
        loser: Position,
    ) -> Result<(Vec<Written>, u64), IndexError> {
        let space = Space::of(key);
        let of_key = |reader: &Self| {
            space.bind(reader.sql(SELECT_WRITES)).then("AND key = ?").bind(Cell::name(&key.key))
        };
        if let Some(version) = version {
            let sql = of_key(self).then("AND block = ? AND position = ? AND block < ? LIMIT 1");
            // A version may be made up, or be in a gap.
            if self.connection.first(sql.bind_position(version).bind(loser.block))?.is_none() {
                return Ok((Vec::new(), loser.block));
            }
            let sql = of_key(self).then("AND (block, position) > (?, ?)").bind_position(version);
            let mut writes = self.writes_before(sql, loser, 1)?.items;
            let operation = "put".to_owned();
            writes.insert(0, Written { at: version, operation, key: key.key.clone() });
            return Ok((writes, version.block + 1));
        }
        let sql = of_key(self).then(
            "AND block < ? AND operation IN ('delete', 'purge') ORDER BY block DESC, position DESC LIMIT 1",
        );
        let deleted = self.connection.first(sql.bind(loser.block))?.map(|mut row| row.position());
        let sql = of_key(self).when_at("AND (block, position) > (?, ?)", deleted);
        let Page { items: mut writes, next } = self.writes_before(sql, loser, MAX_KEY_WRITES)?;
        if let Some(life) = self.block_to_live(&space, loser.block)? {
            // A private key also ends without a write.
            let has_expired =
                |write: &Written, by: u64| by - write.at.block > life.saturating_add(1);
            let ends = writes.iter().skip(1).map(|write| write.at.block).chain([loser.block]);
            let ended = writes.iter().zip(ends).map(|(write, by)| has_expired(write, by));
            let count = ended.collect::<Vec<_>>().iter().rposition(|it| *it).map_or(0, |at| at + 1);
            writes.drain(..if next.is_some() { writes.len() } else { count });
        }
        Ok((writes, deleted.map_or(0, |at| at.block)))
    }

    /// The writes into a range from `first_block` on, after those that made its state before. It may have
    /// keys beside the range.
    fn writes_into(
        &mut self,
        space: &Space,
        range: &RangeQueryInfo,
        first_block: u64,
        loser: Position,
    ) -> Result<Page<Written>, IndexError> {
        let sql = space.bind(self.sql(SELECT_WRITES)).then(
            "AND (block >= ? OR NOT EXISTS (SELECT 1 FROM writes l WHERE l.channel = w.channel
             AND l.chaincode = w.chaincode AND l.collection = w.collection AND l.key = w.key AND l.valid
             AND l.operation <> 'policy' AND l.block < ? AND (l.block, l.position) > (w.block, w.position)))
             AND key >= ?",
        );
        let sql = sql.bind(first_block).bind(first_block).bind(text::prefix(&range.start_key));
        let sql = sql.when("AND key < ?", text::after_prefix(&text::prefix(&range.end_key)));
        self.writes_before(sql, loser, MAX_RANGE_WRITES)
    }

    fn writes_before(
        &mut self,
        sql: Sql,
        loser: Position,
        limit: usize,
    ) -> Result<Page<Written>, IndexError> {
        let sql = sql.then("AND (block, position) < (?, ?)").bind_position(loser);
        self.page(sql.then("ORDER BY block, position, number"), limit, |row| {
            (Written { at: row.position(), operation: row.text(), key: row.name() }, String::new())
        })
    }

    /// `None` if a gap from `first_block` on may have the real winner.
    fn conflict(
        &mut self,
        space: &Space,
        &Written { at, ref key, .. }: &Written,
        first_block: u64,
        loser: Position,
    ) -> Result<Option<Conflict>, IndexError> {
        let gaps = self.gaps_of(&space.chaincode)?;
        if gaps.iter().any(|gap| gap.last_block >= first_block && gap.first_block < loser.block) {
            return Ok(None);
        }
        let sql = self.sql(
            "SELECT t.tx_id, w.chaincode, w.collection, w.key, w.full_key FROM writes w JOIN transactions t
             ON t.channel = w.channel AND t.block = w.block AND t.position = w.position
             WHERE w.channel = ? AND w.chaincode = ? AND w.collection = ? AND w.key = ?
             AND w.block = ? AND w.position = ? LIMIT 1",
        );
        let row = self.connection.first(space.bind(sql).bind(Cell::name(key)).bind_position(at))?;
        Ok(row.map(|mut row| Conflict {
            transaction_id: row.name(),
            key: self.shown.key(&mut row),
            at,
        }))
    }
}
