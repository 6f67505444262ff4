//! Transactions: lists of them, and one with all that it read and wrote.

use schemars::JsonSchema;
use serde::Serialize;
use weft_types::ValidationCode;

use super::conflict::Conflict;
use super::events::Event;
use super::identities::Signer;
use super::reader::{Page, Paging, Reader};
use super::state::{Period, Space};
use crate::data::{Data, Key, Position, Time};
use crate::error::IndexError;
use crate::sql::{Cell, RESULT_BYTES, Row, Sql};

const SELECT: &str = "SELECT t.block, t.position, t.tx_id, t.type, t.time, t.valid, t.code,
    i.identity, i.msp_id, i.name, t.chaincode, t.function, t.arguments FROM transactions t
    LEFT JOIN identities i ON i.channel = t.channel AND i.identity = t.creator WHERE t.channel = ?";

/// The most reads, ranges and writes of each kind in a transaction's detail.
const MAX_ACCESSES: usize = 500;
/// The most bytes of earlier values in a transaction's detail.
const MAX_BEFORE_BYTES: usize = 4 * 1024 * 1024;

/// A transaction.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Transaction {
    /// Its place.
    #[serde(flatten)]
    pub at: Position,
    /// Its id. An invalid transaction may have any id, also another one's.
    pub id: String,
    /// Its type, such as `ENDORSER_TRANSACTION` or `CONFIG`.
    pub r#type: String,
    /// When it was made, by its creator's clock.
    pub time: Time,
    /// Whether its writes took effect.
    pub valid: bool,
    /// Its validation code, such as `MVCC_READ_CONFLICT`.
    pub code: String,
    /// Who made it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub creator: Option<Signer>,
    /// The contract that it called.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chaincode: Option<String>,
    /// The function.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub function: Option<String>,
    /// The function's arguments.
    pub arguments: Vec<Data>,
}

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
    /// Whether reads, ranges or writes are left out: above 500 of a kind, or 4 MiB. SQL has all.
    pub is_partial: bool,
    /// Its event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub event: Option<Event>,
    /// For a conflict, the write that came first.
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
    /// The value before the transaction, if the index has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<Data>,
    /// Whether blocks that are not indexed may have written it before. `before` is then absent.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_before_unknown: bool,
}

/// Which transactions are wanted.
#[derive(Clone, Debug, Default)]
pub struct TransactionFilter {
    /// Those of one block.
    pub block: Option<u64>,
    /// Those of one contract.
    pub chaincode: Option<String>,
    /// Those of one identity, by its id.
    pub creator: Option<String>,
    /// The valid ones, or the invalid ones.
    pub valid: Option<bool>,
    /// Those of one function.
    pub function: Option<String>,
    /// Those that one organization's identities made, by its MSP id.
    pub organization: Option<String>,
    /// Those of a period, by their creators' clocks.
    pub period: Period,
}

impl TransactionFilter {
    /// Whether no index of `transactions` serves it.
    fn needs_spans(&self) -> bool {
        let has_period = self.period.from.is_some() || self.period.until.is_some();
        self.block.is_none()
            && (has_period || self.function.is_some() || self.organization.is_some())
    }
}

impl Transaction {
    fn read(row: &mut Row) -> Self {
        Self {
            at: row.position(),
            id: row.name(),
            r#type: row.text(),
            time: row.time(),
            valid: row.flag(),
            code: row.text(),
            creator: Some(Signer::read(row)).filter(|creator| !creator.id.is_empty()),
            chaincode: row.maybe_name(),
            function: row.maybe_name(),
            arguments: row.arguments(),
        }
    }

    fn argument_bytes(&self) -> usize {
        let texts =
            self.arguments.iter().filter_map(|one| one.text.as_ref().or(one.base64.as_ref()));
        texts.map(String::len).sum()
    }
}

impl Reader<'_> {
    /// Transactions, newest first.
    pub fn transactions(
        &mut self,
        filter: &TransactionFilter,
        paging: &Paging,
    ) -> Result<Page<Transaction>, IndexError> {
        let before = paging.position()?;
        if !filter.needs_spans() {
            return self.matching(self.sql(SELECT), filter, before, paging.limit);
        }
        let mut items: Vec<Transaction> = Vec::new();
        let mut unread = Some(before.map_or(u64::MAX, |at| at.block));
        while let Some(last_block) = unread.take() {
            for blocks in self.spans(filter, last_block)? {
                let sql = self.sql(SELECT).then("AND t.block >= ? AND t.block <= ?");
                let sql = sql.bind(*blocks.start()).bind(*blocks.end());
                // With two upper bounds, a database may start at the greater.
                let before = before.filter(|at| at.block <= *blocks.end());
                // One more, which shows that a next page exists.
                let page = self.matching(sql, filter, before, paging.limit + 1 - items.len())?;
                items.extend(page.items);
                let bytes: usize = items.iter().map(Transaction::argument_bytes).sum();
                if page.next.is_some() || items.len() > paging.limit || bytes >= RESULT_BYTES {
                    items.truncate(paging.limit);
                    return Ok(Page { next: items.last().map(|last| last.at.to_string()), items });
                }
                unread = blocks.start().checked_sub(1);
            }
        }
        Ok(Page { items, next: None })
    }

    /// The rows of `select` that match a filter and come before a place, newest first.
    fn matching(
        &mut self,
        select: Sql,
        filter: &TransactionFilter,
        before: Option<Position>,
        limit: usize,
    ) -> Result<Page<Transaction>, IndexError> {
        let sql = select.when("AND t.block = ?", filter.block);
        let sql = sql.when("AND t.function = ?", filter.function.as_deref().map(Cell::name));
        let sql = sql.when("AND i.msp_id = ?", filter.organization.as_deref().map(Cell::name));
        let sql = sql.when("AND t.time >= ?", filter.period.from);
        let sql = sql.when("AND t.time < ?", filter.period.until);
        let sql = sql.when("AND t.chaincode = ?", filter.chaincode.as_deref().map(Cell::name));
        let sql = sql.when("AND t.creator = ?", filter.creator.as_deref().map(Cell::name));
        let sql = match filter.valid {
            // As the partial index states it.
            Some(false) => sql.then("AND t.valid = FALSE"),
            Some(true) => sql.then("AND t.valid"),
            None => sql,
        };
        let sql = sql.when_at("AND (t.block, t.position) < (?, ?)", before);
        self.page(sql.then("ORDER BY t.block DESC, t.position DESC"), limit, |row| {
            let transaction = Transaction::read(row);
            let cursor = transaction.at.to_string();
            (transaction, cursor)
        })
    }

    /// Up to `limit` transactions whose ids start with `prefix`.
    pub fn transactions_starting(
        &mut self,
        prefix: &str,
        limit: usize,
    ) -> Result<Vec<Transaction>, IndexError> {
        let sql = self.sql(SELECT).starting_with(["AND t.tx_id >= ?", "AND t.tx_id < ?"], prefix);
        self.connection.all(sql.then("ORDER BY t.tx_id LIMIT ?").bind(limit), Transaction::read)
    }

    /// A transaction by its id or as `BLOCK.POSITION`. Of several with one id it is the valid one, or
    /// else the first.
    pub fn transaction(&mut self, name: &str) -> Result<Option<Transaction>, IndexError> {
        let sql = match name.parse::<Position>() {
            Ok(at) => self.sql(SELECT).then("AND t.block = ? AND t.position = ?").bind_position(at),
            Err(()) => {
                let sql =
                    self.sql(SELECT).then("AND t.tx_id = ?").bind(Cell::name(&name.to_lowercase()));
                sql.then("ORDER BY t.valid DESC, t.block, t.position LIMIT 1")
            }
        };
        Ok(self.connection.all(sql, Transaction::read)?.pop())
    }

    /// The same with what it read and wrote.
    pub fn transaction_detail(
        &mut self,
        name: &str,
    ) -> Result<Option<TransactionDetail>, IndexError> {
        let Some(transaction) = self.transaction(name)? else { return Ok(None) };
        let at = transaction.at;
        let sql = self.of(at, "SELECT chaincode_version, response FROM transactions");
        let Some(mut row) = self.connection.first(sql)? else { return Ok(None) };
        let chaincode_version = row.maybe_name();
        let response = row.json::<Option<serde_json::Value>>().as_ref().map(Data::from_stored);
        let reads = self.reads(at)?;
        let ranges = self.ranges(at)?;
        let writes = self.writes(at)?;
        Ok(Some(TransactionDetail {
            chaincode_version,
            response,
            endorsers: self.endorsers(at)?,
            event: self.event_at(at)?,
            conflict: self.conflict_of(&transaction, &reads.items)?,
            is_partial: reads.next.is_some() || ranges.next.is_some() || writes.next.is_some(),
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

    fn accesses<T>(
        &mut self,
        sql: Sql,
        mut read: impl FnMut(&mut Row) -> T,
    ) -> Result<Page<T>, IndexError> {
        self.page(sql.then("ORDER BY number"), MAX_ACCESSES, |row| (read(row), String::new()))
    }

    fn endorsers(&mut self, at: Position) -> Result<Vec<Signer>, IndexError> {
        let sql = self.sql(
            "SELECT i.identity, i.msp_id, i.name FROM endorsements e
             JOIN identities i ON i.channel = e.channel AND i.identity = e.identity
             WHERE e.channel = ? AND e.block = ? AND e.position = ? ORDER BY i.msp_id",
        );
        self.connection.all(sql.bind_position(at), Signer::read)
    }

    fn reads(&mut self, at: Position) -> Result<Page<Read>, IndexError> {
        let select = "SELECT chaincode, collection, key, full_key, version_block, version_position FROM reads";
        let shown = self.shown.clone();
        self.accesses(self.of(at, select), |row| {
            let key = shown.key(row);
            let version =
                row.maybe_number().map(|block| Position { block, position: row.number() });
            Read { key, version }
        })
    }

    fn ranges(&mut self, at: Position) -> Result<Page<RangeRead>, IndexError> {
        let sql = self.of(at, "SELECT chaincode, start_key, end_key FROM range_reads");
        self.accesses(sql, |row| RangeRead {
            chaincode: row.name(),
            start: row.name(),
            end: row.name(),
        })
    }

    fn writes(&mut self, at: Position) -> Result<Page<Write>, IndexError> {
        let select =
            "SELECT chaincode, collection, key, full_key, operation, value_hash, value_json,
            value_text, value_bytes FROM writes";
        let shown = self.shown.clone();
        let mut writes = self.accesses(self.of(at, select), |row| {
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
                let before = self.change_before(&Space::of(&write.key), &write.key.key, at)?;
                let changed_in = before.as_ref().map(|change| change.at.block);
                write.is_before_unknown =
                    has_gaps && self.gap_between(&write.key.chaincode, changed_in, at.block)?;
                write.before =
                    before.filter(|_| !write.is_before_unknown).and_then(|one| one.value);
            }
            let before =
                write.before.iter().filter_map(|data| data.text.as_ref().or(data.base64.as_ref()));
            bytes += before.map(String::len).sum::<usize>();
        }
        Ok(writes)
    }

    fn conflict_of(
        &mut self,
        loser: &Transaction,
        reads: &[Read],
    ) -> Result<Option<Conflict>, IndexError> {
        match ValidationCode::from_str_name(&loser.code) {
            Some(ValidationCode::PhantomReadConflict) => self.winner_of_ranges(loser.at),
            Some(ValidationCode::MvccReadConflict) => {
                let winners =
                    reads.iter().map(|read| self.winner_of_key(&read.key, read.version, loser.at));
                winners.filter_map(Result::transpose).next().transpose()
            }
            _ => Ok(None),
        }
    }
}
