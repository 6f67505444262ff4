//! What all queries share: the channel, and the collections that may be shown.

use super::last_config::LastConfig;
use super::page::Page;
use crate::data::{Key, Position, parts_of};
use crate::error::IndexError;
use crate::sql::{Connection, Row, Sql};
use crate::text;

/// Queries on one channel.
pub struct Reader<'a> {
    pub(crate) connection: &'a mut Connection,
    pub(crate) channel: &'a str,
    pub(super) shown: Shown,
    pub(crate) last_config: LastConfig,
}

/// The collections whose private keys and values a query returns, each as `CHAINCODE/COLLECTION`.
#[derive(Clone, Debug, Default)]
pub struct Shown(pub Vec<String>);

impl<'a> Reader<'a> {
    pub(crate) fn new(connection: &'a mut Connection, channel: &'a str) -> Self {
        Self { connection, channel, shown: Shown::default(), last_config: LastConfig::default() }
    }

    /// Lets the following queries return the private keys and values of these collections.
    pub fn showing(&mut self, shown: Shown) -> &mut Self {
        self.shown = shown;
        self
    }

    /// A statement whose first parameter is the channel.
    pub(crate) fn sql(&self, text: &'static str) -> Sql {
        Sql::new(text).bind(self.channel)
    }

    /// A page of an ordered statement. `read` returns an item and the cursor after it.
    pub(crate) fn page<T>(
        &mut self,
        sql: Sql,
        limit: usize,
        mut read: impl FnMut(&mut Row) -> (T, String),
    ) -> Result<Page<T>, IndexError> {
        let mut found = self.connection.query(sql.then("LIMIT ?").bind(limit + 1))?;
        let has_more = found.is_cut || found.rows.len() > limit;
        let (items, mut cursors): (Vec<T>, Vec<String>) =
            found.rows.iter_mut().take(limit).map(&mut read).unzip();
        Ok(Page { items, next: cursors.pop().filter(|_| has_more) })
    }
}

impl Shown {
    /// Whether values of a chaincode's collection may be shown; the empty name is the public state.
    pub(super) fn has(&self, chaincode: &str, collection: &str) -> bool {
        let is_named = |name: &String| name.split_once('/') == Some((chaincode, collection));
        collection.is_empty() || self.0.iter().any(is_named)
    }

    /// Reads the columns `chaincode`, `collection`, `key` and `full_key`.
    pub(super) fn key(&self, row: &mut Row) -> Key {
        let chaincode = row.name();
        let collection = row.name();
        let stored = row.name();
        // It is empty for a private value that did not come.
        let full_key = row.maybe_name().filter(|key| !key.is_empty());
        let full_key = full_key.filter(|_| self.has(&chaincode, &collection));
        if collection.is_empty() {
            return Key::new(&chaincode, None, &full_key.unwrap_or(stored));
        }
        let parts = full_key.as_deref().and_then(parts_of);
        Key { private_key: full_key, parts, ..Key::new(&chaincode, Some(&collection), &stored) }
    }

    pub(super) fn has_key(&self, key: &Key) -> bool {
        self.has(&key.chaincode, key.collection.as_deref().unwrap_or_default())
    }
}

impl Sql {
    pub(super) fn bind_position(self, at: Position) -> Self {
        self.bind(at.block).bind(at.position)
    }

    /// Appends a condition whose two parameters are a position, if there is one.
    pub(super) fn when_at(self, text: &'static str, at: Option<Position>) -> Self {
        match at {
            Some(at) => self.then(text).bind_position(at),
            None => self,
        }
    }

    /// Appends the conditions `from` and `below` for the stored texts that start with `prefix`.
    pub(super) fn starting_with(self, [from, below]: [&'static str; 2], prefix: &str) -> Self {
        let prefix = text::prefix(prefix);
        let end = text::after_prefix(&prefix);
        self.then(from).bind(prefix).when(below, end)
    }
}
