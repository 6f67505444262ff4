//! The state after a past block, from the writes up to it.
//!
//! No index tells which keys had a value then. So a list passes over the keys that were deleted before
//! the block or first written after it, and any member can make many of those. It does so in windows, and a
//! page ends early when its time is up.

use std::time::{Duration, Instant};

use super::page::Page;
use super::reader::Reader;
use super::space::{KeyFilter, SELECT_ENTRY, Space};
use crate::error::IndexError;
use crate::sql::{Cell, RESULT_BYTES, Row, Sql};

/// The writes of a window.
const WINDOW_WRITES: u64 = 4_000;
/// After this time a page begins no further window.
const PAGE_TIME: Duration = Duration::from_millis(100);

/// That `w` gave its key a value, and was the key's last change up to the block `?`.
const IS_LAST_PUT: &str = "AND w.valid AND w.operation = 'put' AND NOT EXISTS (
    SELECT 1 FROM writes l WHERE l.channel = w.channel AND l.chaincode = w.chaincode
    AND l.collection = w.collection AND l.key = w.key AND l.block >= w.block AND l.block <= ?
    AND (l.block, l.position, l.number) > (w.block, w.position, w.number)
    AND l.valid AND l.operation <> 'policy')";

/// A space after a block.
pub(super) struct PastState<'a> {
    pub channel: &'a str,
    pub space: &'a Space,
    pub block: u64,
}

/// Writes that follow each other in the order of their keys.
struct Window {
    /// This key may have any number of further writes.
    last_key: String,
    /// Whether any of the writes is from the block or before it.
    has_earlier: bool,
    is_last: bool,
}

impl PastState<'_> {
    /// The entry of one stored key. It seeks the key's last change, however long the history is.
    pub(super) fn key(&self, key: Cell) -> Sql {
        let sql = self.writes(Sql::new(SELECT_ENTRY)).then("AND w.key = ?").bind(key.clone());
        // With `w.key = ?`, a database may read all writes backwards by their primary key.
        let sql = self.writes(sql.then("AND w.block = (SELECT w.block FROM")).then(
            "AND w.key >= ? AND (w.key, w.block) <= (?, ?) AND w.valid AND w.operation <> 'policy'
             ORDER BY w.key DESC, w.block DESC LIMIT 1)",
        );
        sql.bind(key.clone()).bind(key).bind(self.block).then(IS_LAST_PUT).bind(self.block)
    }

    /// The entries of the stored keys from `first` on and below `end`, in their order.
    fn keys(&self, filter: &KeyFilter, first: &str, end: &str) -> Sql {
        let sql = self.writes(Sql::new(SELECT_ENTRY)).then("AND w.key >= ? AND w.key < ?");
        // The empty text and the 0 keep a database from seeking by the filter's wider bound, or by the block.
        let sql = filter.narrow(sql.bind(first).bind(end), "AND w.key || '' < ?");
        let sql = sql.then("AND w.block + 0 <= ?").bind(self.block);
        sql.then(IS_LAST_PUT).bind(self.block).then("ORDER BY w.key")
    }

    fn window(&self, filter: &KeyFilter, first: &str) -> Sql {
        let sql =
            Sql::new("SELECT count(*), min(block), max(key) FROM (SELECT w.key, w.block FROM");
        let sql = self.writes(sql).then("AND w.key >= ?").bind(first);
        filter.narrow(sql, "AND w.key < ?").then("ORDER BY w.key LIMIT ?) k").bind(WINDOW_WRITES)
    }

    fn writes(&self, sql: Sql) -> Sql {
        let sql = sql.then("writes w WHERE w.channel = ? AND w.chaincode = ? AND w.collection = ?");
        self.space.bind(sql.bind(self.channel))
    }
}

impl Reader<'_> {
    /// The entries after the stored key `after`. `read` gives an item and its stored key, and `next` is a
    /// stored key.
    pub(super) fn past_entries<T>(
        &mut self,
        (past, filter): (&PastState<'_>, &KeyFilter),
        (mut after, limit): (Option<String>, usize),
        mut read: impl FnMut(&mut Row) -> (T, String),
    ) -> Result<Page<T>, IndexError> {
        let deadline = Instant::now() + PAGE_TIME;
        let (mut items, mut keys): (Vec<T>, Vec<String>) = Default::default();
        let mut bytes = 0;
        loop {
            let first = filter.first(after);
            let Window { last_key, has_earlier, is_last } = self.window(past, filter, &first)?;
            let parts =
                || [past.keys(filter, &first, &last_key), past.key(last_key.as_str().into())];
            for sql in has_earlier.then(parts).into_iter().flatten() {
                // One more, which shows that a next page exists.
                let sql = sql.then("LIMIT ?").bind(limit + 1 - items.len());
                let mut found = self.connection.query(sql)?;
                bytes += found.bytes;
                for (item, key) in found.rows.iter_mut().map(&mut read) {
                    items.push(item);
                    keys.push(key);
                }
                if items.len() > limit || bytes >= RESULT_BYTES {
                    items.truncate(limit);
                    keys.truncate(limit);
                    return Ok(Page { items, next: keys.pop() });
                }
            }
            if is_last || Instant::now() >= deadline {
                return Ok(Page { items, next: (!is_last).then_some(last_key) });
            }
            after = Some(last_key);
        }
    }

    fn window(
        &mut self,
        past: &PastState<'_>,
        filter: &KeyFilter,
        first: &str,
    ) -> Result<Window, IndexError> {
        let read = |row: &mut Row| Window {
            is_last: row.number() < WINDOW_WRITES,
            has_earlier: row.maybe_number().is_some_and(|block| block <= past.block),
            last_key: row.maybe_text().unwrap_or_default(),
        };
        let found = self.connection.all(past.window(filter, first), read)?.pop();
        found.ok_or(IndexError::Damaged { what: "a count of writes" })
    }
}
