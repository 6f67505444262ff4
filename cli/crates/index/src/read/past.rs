//! The state after a past block, as a selection of `writes`.
//!
//! A key's last change is found by a seek, so the cost does not grow with the length of its history. It
//! grows with the number of keys that are passed over because they had no value then.

use super::space::{KeyFilter, Space};
use crate::sql::{Cell, Sql};

/// A space after a block. Its methods append what follows a statement's `FROM`, in which `w` is the write
/// that gave a key its value.
pub(super) struct PastState<'a> {
    pub channel: &'a str,
    pub space: &'a Space,
    pub block: u64,
}

impl PastState<'_> {
    /// One stored key.
    pub(super) fn key(&self, sql: Sql, key: &str) -> Sql {
        self.last_puts(sql.then("(SELECT CAST(? AS TEXT) AS key) k").bind(Cell::name(key)))
    }

    /// The keys from `first` on. It walks from key to key until `wanted` of them had a value.
    pub(super) fn keys(&self, sql: Sql, filter: &KeyFilter, first: String, wanted: usize) -> Sql {
        let sql = sql.then("(WITH RECURSIVE k (key, found) AS (SELECT (");
        let sql = self.least_key(sql, filter, |sql| sql.then("AND w.key >= ?").bind(first));
        let sql = sql.then("), CAST(0 AS BIGINT) UNION ALL SELECT (");
        let sql = self.least_key(sql, filter, |sql| sql.then("AND w.key > k.key"));
        let sql = self.of_last_change(sql.then("), found + CASE (SELECT w.operation"));
        let sql = sql.then(
            ") WHEN 'put' THEN 1 ELSE 0 END FROM k WHERE k.key IS NOT NULL AND found < ?)
             SELECT key FROM k) k",
        );
        self.last_puts(sql.bind(wanted))
    }

    fn least_key(&self, sql: Sql, filter: &KeyFilter, from: impl FnOnce(Sql) -> Sql) -> Sql {
        let sql = self.writes(sql.then("SELECT w.key FROM")).then("AND w.block <= ?");
        filter.narrow(from(sql.bind(self.block)), "AND w.key < ?").then("ORDER BY w.key LIMIT 1")
    }

    /// Joins each key `k.key` with its last change, if that left a value.
    fn last_puts(&self, sql: Sql) -> Sql {
        let sql = self.writes(sql.then("CROSS JOIN"));
        let sql = self.of_last_change(sql.then("AND w.key = k.key AND w.block = (SELECT w.block"));
        sql.then(
            ") AND w.valid AND w.operation = 'put' AND NOT EXISTS (SELECT 1 FROM writes l
             WHERE l.channel = w.channel AND l.chaincode = w.chaincode AND l.collection = w.collection
             AND l.key = w.key AND l.block = w.block AND (l.position, l.number) > (w.position, w.number)
             AND l.valid AND l.operation <> 'policy')",
        )
    }

    /// Completes a `SELECT` of the last change of the key `k.key`.
    fn of_last_change(&self, sql: Sql) -> Sql {
        // With `w.key = k.key`, a database may read all writes backwards by their primary key.
        let sql = self.writes(sql.then("FROM")).then(
            "AND w.key >= k.key AND (w.key, w.block) <= (k.key, ?) AND w.valid AND w.operation <> 'policy'
             ORDER BY w.key DESC, w.block DESC, w.position DESC, w.number DESC LIMIT 1",
        );
        sql.bind(self.block)
    }

    fn writes(&self, sql: Sql) -> Sql {
        let sql = sql.then("writes w WHERE w.channel = ? AND w.chaincode = ? AND w.collection = ?");
        self.space.bind(sql.bind(self.channel))
    }
}
