//! What valid transactions have done to keys.

use schemars::JsonSchema;
use serde::Serialize;

use super::identities::Signer;
use super::page::{Page, Paging};
use super::reader::Reader;
use super::space::{KeyFilter, Space};
use crate::data::{Data, Key, Position, Time};
use crate::error::IndexError;
use crate::sql::{Cell, Row};

const SELECT: &str = "SELECT w.block, w.position, t.tx_id, w.time, i.identity, i.msp_id, i.name,
    t.function, w.operation, w.value_hash, w.value_json, w.value_text, w.value_bytes";
const FROM: &str = "FROM writes w
    LEFT JOIN transactions t ON t.channel = w.channel AND t.block = w.block AND t.position = w.position
    LEFT JOIN identities i ON i.channel = t.channel AND i.identity = t.creator
    WHERE w.channel = ? AND w.chaincode = ? AND w.collection = ? AND w.valid";

/// A valid transaction's change of a key.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Change {
    /// The place of the transaction.
    #[serde(flatten)]
    pub at: Position,
    /// Its id.
    pub transaction_id: String,
    /// Its time, by its creator's clock.
    pub time: Time,
    /// Its creator.
    pub creator: Signer,
    /// The function that it called.
    pub function: String,
    /// `put`, `delete`, or `purge` for a private key.
    pub operation: String,
    /// The hash of a private value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value_hash: Option<String>,
    /// The new value; absent after a delete, and for a private value that is not shown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<Data>,
}

/// A period of time; both ends are optional.
#[derive(Clone, Copy, Debug, Default)]
pub struct Period {
    /// Its first moment.
    pub from: Option<Time>,
    /// The first moment after it.
    pub until: Option<Time>,
}

/// A valid transaction's delete or purge of a key.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Deletion {
    /// The key.
    #[serde(flatten)]
    pub key: Key,
    /// Who deleted it, and when.
    #[serde(flatten)]
    pub change: Change,
}

impl Change {
    /// Reads the columns of [`SELECT`].
    fn read(row: &mut Row, is_shown: bool) -> Self {
        Self {
            at: row.position(),
            transaction_id: row.name(),
            time: row.time(),
            creator: Signer::read(row),
            function: row.name(),
            operation: row.text(),
            value_hash: row.maybe_text(),
            value: row.value().filter(|_| is_shown),
        }
    }
}

impl Reader<'_> {
    /// The deletes and purges in a space, newest first.
    pub fn deletions(
        &mut self,
        (space, filter): (&Space, &KeyFilter),
        period: Period,
        paging: &Paging,
    ) -> Result<Page<Deletion>, IndexError> {
        let sql = self.sql(SELECT).then(", w.chaincode, w.collection, w.key, w.full_key, w.number");
        // With the condition of the index `deletions`.
        let sql = space.bind(sql.then(FROM).then("AND w.operation IN ('delete', 'purge')"));
        // The empty text keeps a database from sorting all writes of the keys instead.
        let sql = sql.then("AND w.key || '' >= ?").bind(filter.first(None));
        let mut sql = filter.narrow(sql, "AND w.key || '' < ?");
        sql = sql.when("AND w.time >= ?", period.from).when("AND w.time < ?", period.until);
        if let Some([block, position, number]) = paging.numbers()? {
            sql = sql.then("AND (w.block, w.position, w.number) < (?, ?, ?)");
            sql = sql.bind(block).bind(position).bind(number);
        }
        let shown = self.shown.clone();
        self.page(
            sql.then("ORDER BY w.block DESC, w.position DESC, w.number DESC"),
            paging.limit,
            |row| {
                let deletion = Deletion { change: Change::read(row, false), key: shown.key(row) };
                let cursor = format!("{}.{}", deletion.change.at, row.number());
                (deletion, cursor)
            },
        )
    }

    /// The changes of a key, newest first.
    pub fn history(
        &mut self,
        space: &Space,
        key: &str,
        period: Period,
        paging: &Paging,
    ) -> Result<Page<Change>, IndexError> {
        let sql = self.sql(SELECT).then(FROM).then("AND w.key = ? AND w.operation <> 'policy'");
        let sql = space.bind(sql).bind(Cell::name(key));
        let sql = sql.when("AND w.time >= ?", period.from).when("AND w.time < ?", period.until);
        let sql = sql.when_at("AND (w.block, w.position) < (?, ?)", paging.position()?);
        let is_shown = space.is_shown(&self.shown);
        self.page(sql.then("ORDER BY w.block DESC, w.position DESC"), paging.limit, |row| {
            let change = Change::read(row, is_shown);
            let cursor = change.at.to_string();
            (change, cursor)
        })
    }

    /// The last change of a key before a place.
    pub fn change_before(
        &mut self,
        space: &Space,
        key: &str,
        at: Position,
    ) -> Result<Option<Change>, IndexError> {
        let paging = Paging { limit: 1, cursor: Some(at.to_string()) };
        Ok(self.history(space, key, Period::default(), &paging)?.items.pop())
    }
}
