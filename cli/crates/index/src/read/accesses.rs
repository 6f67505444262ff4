//! One transaction with all that it read and wrote.

use schemars::JsonSchema;
use serde::Serialize;
use weft_types::ValidationCode;

use super::conflict::Conflict;
use super::events::Event;
use super::identities::Signer;
use super::page::Page;
use super::page::Paging;
use super::reader::Reader;
use super::space::Space;
use super::transactions::Transaction;
use crate::data::{Data, Key, Position};
use crate::error::IndexError;
use crate::sql::{Cell, Row, Sql};

/// The most reads, ranges and writes of each kind in a transaction's detail.
const MAX_ACCESSES: usize = 500;
/// The most bytes of earlier values in a transaction's detail.
const MAX_BEFORE_BYTES: usize = 4 * 1024 * 1024;

/// A transaction with what it read and wrote.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TransactionDetail {
    /// The transaction.
    #[serde(flatten)]
    pub transaction: Transaction,
    /// The version of the contract.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chaincode_version: Option<String>,
    /// What the contract returned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub response: Option<Data>,
    /// The peers that endorsed it.
    pub endorsers: Vec<Signer>,
    /// The keys that it read.
    pub reads: Vec<Read>,
    /// The ranges that it read.
    pub ranges: Vec<RangeRead>,
    /// Its writes.
    pub writes: Vec<Write>,
    /// Whether reads, ranges or writes are left out: above 500 of a kind, or 4 MiB.
    pub is_partial: bool,
    /// The cursor of the following reads, ranges and writes; absent after the last ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// The first transaction with its id, if that is another one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub original: Option<Position>,
    /// Its event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub event: Option<Event>,
    /// For a conflict, the write that came first; absent if the indexed blocks do not show it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub conflict: Option<Conflict>,
}

/// The read of a key.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Read {
    /// The key.
    #[serde(flatten)]
    pub key: Key,
    /// The transaction that had last written it; absent if the key did not exist.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<Position>,
}

/// The read of a range of keys.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RangeRead {
    /// The contract.
    pub chaincode: String,
    /// The first key.
    pub start: String,
    /// The key at which it ends; empty for no end.
    pub end: String,
}

/// The write of a key.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Write {
    /// The key.
    #[serde(flatten)]
    pub key: Key,
    /// `put`, `delete`, `purge`, or `policy` for the key's endorsement policy.
    pub operation: String,
    /// The hash of a private value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value_hash: Option<String>,
    /// The new value or policy; absent after a delete, and for a private value that is not shown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<Data>,
    /// The value before the transaction, if the index has one. For an invalid transaction it is the
    /// value that it read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<Data>,
    /// Whether blocks that are not indexed may have written it before, or an invalid transaction did
    /// not read it. `before` is then absent.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_before_unknown: bool,
}

impl Reader<'_> {
    /// A [transaction](Self::transaction) with what it read and wrote, from `cursor` on. The winner of a
    /// phantom read needs [more than the index has](Self::winner_of_ranges).
    pub fn transaction_detail(
        &mut self,
        name: &str,
        cursor: Option<String>,
    ) -> Result<Option<TransactionDetail>, IndexError> {
        let shown = Paging { limit: MAX_ACCESSES, cursor }.numbers()?.unwrap_or([0; 3]);
        let Some(transaction) = self.transaction(name)? else { return Ok(None) };
        let at = transaction.at;
        let sql = self.of(at, "SELECT chaincode_version, response FROM transactions");
        let Some(mut row) = self.connection.first(sql)? else { return Ok(None) };
        let chaincode_version = row.maybe_name();
        let response = row.json::<Option<serde_json::Value>>().as_ref().map(Data::from_stored);
        let reads = self.reads(at, shown[0], MAX_ACCESSES)?;
        let ranges = self.ranges(at, shown[1])?;
        let writes = self.writes(&transaction, shown[2])?;
        let has_more = reads.next.is_some() || ranges.next.is_some() || writes.next.is_some();
        let counts = [reads.items.len(), ranges.items.len(), writes.items.len()];
        let next =
            [0, 1, 2].map(|kind| shown[kind].saturating_add(counts[kind] as u64).to_string());
        let is_stale = transaction.code == ValidationCode::MvccReadConflict.as_str_name();
        Ok(Some(TransactionDetail {
            chaincode_version,
            response,
            endorsers: self.endorsers(at)?,
            event: self.event_at(at)?,
            conflict: if is_stale { self.winner_of_keys(at)? } else { None },
            original: self.first_with_id(&transaction.id)?.filter(|first| *first != at),
            is_partial: has_more || shown != [0; 3],
            next: has_more.then(|| next.join(".")),
            reads: reads.items,
            ranges: ranges.items,
            writes: writes.items,
            transaction,
        }))
    }

    /// The rows of one transaction in a table.
    fn of(&self, at: Position, select: &'static str) -> Sql {
        self.sql(select).then("WHERE channel = ? AND block = ? AND position = ?").bind_position(at)
    }

    /// A page of those rows, after `skipped` of them.
    fn accesses<T>(
        &mut self,
        (at, select, table): (Position, &'static str, &'static str),
        (skipped, limit): (u64, usize),
        mut read: impl FnMut(&mut Row) -> T,
    ) -> Result<Page<T>, IndexError> {
        let sql = self.sql(select).then("FROM").then(table);
        let sql = sql.then(
            "WHERE channel = ? AND block = ? AND position = ? AND number >= (SELECT number FROM",
        );
        let sql =
            sql.bind_position(at).then(table).bind(self.channel).bind_position(at).bind(skipped);
        let sql = sql.then(
            "WHERE channel = ? AND block = ? AND position = ? ORDER BY number LIMIT 1 OFFSET ?)
             ORDER BY number",
        );
        self.page(sql, limit, |row| (read(row), String::new()))
    }

    fn first_with_id(&mut self, id: &str) -> Result<Option<Position>, IndexError> {
        // The sum keeps a database from scanning all transactions in the order of their places.
        let sql = self.sql(
            "SELECT block, position FROM transactions WHERE channel = ? AND tx_id = ? AND tx_id <> ''
             ORDER BY block + 0, position LIMIT 1",
        );
        Ok(self.connection.first(sql.bind(Cell::name(id)))?.map(|mut row| row.position()))
    }

    fn endorsers(&mut self, at: Position) -> Result<Vec<Signer>, IndexError> {
        let sql = self.sql(
            "SELECT i.identity, i.msp_id, i.name FROM endorsements e
             JOIN identities i ON i.channel = e.channel AND i.identity = e.identity
             WHERE e.channel = ? AND e.block = ? AND e.position = ? ORDER BY i.msp_id",
        );
        self.connection.all(sql.bind_position(at), Signer::read)
    }

    pub(super) fn reads(
        &mut self,
        at: Position,
        skipped: u64,
        limit: usize,
    ) -> Result<Page<Read>, IndexError> {
        let select = "SELECT chaincode, collection, key, full_key, version_block, version_position";
        let shown = self.shown.clone();
        self.accesses((at, select, "reads"), (skipped, limit), |row| Read {
            key: shown.key(row),
            version: version_in(row),
        })
    }

    fn ranges(&mut self, at: Position, skipped: u64) -> Result<Page<RangeRead>, IndexError> {
        let rows = (at, "SELECT chaincode, start_key, end_key", "range_reads");
        self.accesses(rows, (skipped, MAX_ACCESSES), |row| RangeRead {
            chaincode: row.name(),
            start: row.name(),
            end: row.name(),
        })
    }

    fn writes(&mut self, of: &Transaction, skipped: u64) -> Result<Page<Write>, IndexError> {
        let select =
            "SELECT chaincode, collection, key, full_key, operation, value_hash, value_json,
            value_text, value_bytes";
        let shown = self.shown.clone();
        let mut writes =
            self.accesses((of.at, select, "writes"), (skipped, MAX_ACCESSES), |row| {
                let key = shown.key(row);
                let operation = row.text();
                let value_hash = row.maybe_text();
                let value = row.value().filter(|_| shown.has_key(&key));
                Write { key, operation, value_hash, value, before: None, is_before_unknown: false }
            })?;
        let has_gaps = !self.gaps()?.is_empty();
        let mut bytes = 0;
        for (number, write) in writes.items.iter_mut().enumerate() {
            if bytes > MAX_BEFORE_BYTES {
                writes.items.truncate(number);
                writes.next = Some(String::new());
                break;
            }
            if write.operation != "policy" {
                let before = self.value_before(of, &write.key, has_gaps)?;
                write.is_before_unknown = before.is_none();
                write.before = before.flatten();
            }
            let before =
                write.before.iter().filter_map(|data| data.text.as_ref().or(data.base64.as_ref()));
            bytes += before.map(String::len).sum::<usize>();
        }
        Ok(writes)
    }

    /// The value that a write is compared with, if that is known. An invalid transaction replaced no value,
    /// so it is the one that it read.
    fn value_before(
        &mut self,
        of: &Transaction,
        key: &Key,
        has_gaps: bool,
    ) -> Result<Option<Option<Data>>, IndexError> {
        let space = Space::of(key);
        let mut end = of.at;
        if !of.valid {
            let sql = self.of(of.at, "SELECT version_block, version_position FROM reads");
            let sql =
                space.bind(sql.then("AND chaincode = ? AND collection = ? AND key = ? LIMIT 1"));
            let Some(mut row) = self.connection.first(sql.bind(Cell::name(&key.key)))? else {
                return Ok(None);
            };
            let Some(version) = version_in(&mut row) else { return Ok(Some(None)) };
            end = version.following().min(end);
        }
        let before = self.change_before(&space, &key.key, end)?;
        let changed_in = before.as_ref().map(|change| change.at.block);
        let hides = has_gaps && self.gap_between(&key.chaincode, changed_in, end.block + 1)?;
        let is_withheld =
            before.as_ref().is_some_and(|it| it.operation == "put" && it.value.is_none());
        let is_known = !hides && !is_withheld && (of.valid || before.is_some());
        Ok(is_known.then(|| before.and_then(|change| change.value)))
    }
}

fn version_in(row: &mut Row) -> Option<Position> {
    row.maybe_number().map(|block| Position { block, position: row.number() })
}
