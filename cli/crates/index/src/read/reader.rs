//! What all queries share: the channel, the collections that may be shown, and paging.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use schemars::JsonSchema;
use serde::Serialize;

use crate::data::{Key, Position, parts_of};
use crate::error::IndexError;
use crate::sql::{Connection, Row, Sql};
use crate::text;

/// Queries on one channel.
pub struct Reader<'a> {
    pub(crate) connection: &'a mut Connection,
    pub(crate) channel: &'a str,
    pub(super) shown: Shown,
}

/// The collections whose private keys and values a query returns, each as `CHAINCODE/COLLECTION`.
#[derive(Clone, Debug, Default)]
pub struct Shown(pub Vec<String>);

/// Which part of a list is wanted.
#[derive(Clone, Debug)]
pub struct Paging {
    /// Most items. A page with large values has fewer.
    pub limit: usize,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

/// A part of a list.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "{T}Page")]
pub struct Page<T> {
    /// The items.
    pub items: Vec<T>,
    /// The cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(connection: &'a mut Connection, channel: &'a str) -> Self {
        Self { connection, channel, shown: Shown::default() }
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
        let parts = parts_of(full_key.as_ref().unwrap_or(&stored));
        if collection.is_empty() {
            let key = full_key.unwrap_or(stored);
            return Key { chaincode, collection: None, key, private_key: None, parts };
        }
        Key { chaincode, collection: Some(collection), key: stored, private_key: full_key, parts }
    }

    pub(super) fn has_key(&self, key: &Key) -> bool {
        self.has(&key.chaincode, key.collection.as_deref().unwrap_or_default())
    }
}

impl Paging {
    /// The first `limit` items.
    pub fn first(limit: usize) -> Self {
        Self { limit, cursor: None }
    }

    pub(crate) fn number(&self) -> Result<Option<u64>, IndexError> {
        self.cursor.as_ref().map(|text| text.parse().or(Err(IndexError::Cursor))).transpose()
    }

    pub(super) fn position(&self) -> Result<Option<Position>, IndexError> {
        self.cursor.as_ref().map(|text| text.parse().or(Err(IndexError::Cursor))).transpose()
    }

    /// The stored text that [`text_cursor`] was given.
    pub(super) fn text(&self) -> Result<Option<String>, IndexError> {
        let decode = |cursor: &String| {
            let text = String::from_utf8(URL_SAFE_NO_PAD.decode(cursor).ok()?).ok()?;
            (!text.contains('\0')).then_some(text)
        };
        self.cursor.as_ref().map(|cursor| decode(cursor).ok_or(IndexError::Cursor)).transpose()
    }
}

pub(super) fn text_cursor(stored: &str) -> String {
    URL_SAFE_NO_PAD.encode(stored)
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
