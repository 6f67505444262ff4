//! Keys and their values, now or after a past block.

use schemars::JsonSchema;
use serde::Serialize;

use super::page::{Page, Paging, text_cursor};
use super::past::PastState;
use super::reader::{Reader, Shown};
use super::space::{FIRST_SIMPLE_KEY, KeyFilter, SELECT_ENTRY, Space};
use crate::data::{Data, Key, Position, Time};
use crate::error::IndexError;
use crate::sql::{Cell, Row, Sql};
use crate::text;

/// The most types of composite keys that are listed.
const MAX_KEY_TYPES: usize = 50;
/// The most keys without a type that are passed over in search of types.
const MAX_UNTYPED_KEYS: usize = 200;
/// The stored form of U+0000.
const SEPARATOR: &str = "\u{1}\u{1}";

/// A space with the kinds of keys in it.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Namespace {
    /// Its names.
    #[serde(flatten)]
    pub space: Space,
    /// Whether it has keys that are not composite.
    pub has_simple_keys: bool,
    /// The first 50 types of its composite keys.
    pub key_types: Vec<String>,
    /// Whether it may have further types.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_more_key_types: bool,
    /// The number of a collection's keys whose current value the index never got, if there
    /// are any. Lists and selectors leave these keys out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub absent_values: Option<u64>,
}

/// A key with its current value.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Entry {
    /// The key.
    #[serde(flatten)]
    pub key: Key,
    /// The place of the transaction that wrote the value.
    #[serde(flatten)]
    pub at: Position,
    /// The time of that transaction.
    pub time: Time,
    /// The value.
    pub value: Data,
}

impl Entry {
    /// Reads a row of [`SELECT_ENTRY`]; the stored key comes second.
    fn read(shown: &Shown, row: &mut Row) -> (Self, String) {
        let stored = row.text();
        let key = shown.key(row);
        let at = row.position();
        (Self { key, at, time: row.time(), value: row.value().unwrap_or_default() }, stored)
    }
}

impl Reader<'_> {
    /// The spaces that have had a value. Collections that are not shown are left out.
    pub fn spaces(&mut self) -> Result<Vec<Space>, IndexError> {
        let mut spaces = self.all_spaces()?;
        spaces.retain(|space| space.is_shown(&self.shown));
        Ok(spaces)
    }

    /// The spaces that have had a value, whether they are shown or not.
    pub fn all_spaces(&mut self) -> Result<Vec<Space>, IndexError> {
        let sql = self
            .sql("SELECT chaincode, collection FROM namespaces WHERE channel = ? ORDER BY 1, 2");
        self.connection.all(sql, |row| Space {
            chaincode: row.name(),
            collection: row.maybe_name().filter(|name| !name.is_empty()),
        })
    }

    /// The kinds of keys in a space.
    pub fn namespace(&mut self, space: Space) -> Result<Namespace, IndexError> {
        let (key_types, has_more_key_types) = self.key_types(&space, MAX_KEY_TYPES)?;
        let has_simple_keys = self.first_key_from(&space, FIRST_SIMPLE_KEY)?.is_some();
        let absent_values = Some(self.count_absent(&space)?).filter(|count| *count > 0);
        Ok(Namespace { space, has_simple_keys, key_types, has_more_key_types, absent_values })
    }

    /// The first types of a space's composite keys, and whether more may follow. It reads one key of each.
    pub(super) fn key_types(
        &mut self,
        space: &Space,
        limit: usize,
    ) -> Result<(Vec<String>, bool), IndexError> {
        let mut key_types = Vec::new();
        let mut from = SEPARATOR.to_owned();
        for _ in 0..limit + MAX_UNTYPED_KEYS {
            let stored = self.first_key_from(space, &from)?.unwrap_or_default();
            let key = text::restore(stored.clone());
            let Some(rest) = key.strip_prefix('\0') else { return Ok((key_types, false)) };
            from = match rest.split_once('\0') {
                Some(_) if key_types.len() == limit => break,
                Some((name, _)) => {
                    key_types.push(name.to_owned());
                    text::escape(&format!("\0{name}\u{1}"))
                }
                // No contract API makes such a key, and it has no type.
                None => format!("{stored}\u{1}"),
            };
        }
        Ok((key_types, true))
    }

    /// The keys whose last write has a private value that should be stored and did not come.
    fn count_absent(&mut self, space: &Space) -> Result<u64, IndexError> {
        if space.collection().is_empty() || !space.is_shown(&self.shown) {
            return Ok(0);
        }
        let lacks_value = match self.all_spaces()?.contains(space) {
            // With the conditions of the index `private_writes`.
            true => "AND w.collection <> '' AND w.full_key IS NOT NULL AND w.full_key = ''",
            // No console has begun to store it.
            false => "AND w.valid AND w.operation = 'put'",
        };
        let sql = self.sql(
            "SELECT count(*) FROM writes w WHERE w.channel = ? AND w.chaincode = ? AND w.collection = ?
             AND NOT EXISTS (SELECT 1 FROM writes l WHERE l.channel = w.channel AND l.chaincode = w.chaincode
             AND l.collection = w.collection AND l.key = w.key AND l.valid AND l.operation <> 'policy'
             AND (l.block, l.position) > (w.block, w.position))",
        );
        let sql = sql.then(lacks_value);
        Ok(self.connection.first(space.bind(sql))?.map_or(0, |mut row| row.number()))
    }

    fn first_key_from(&mut self, space: &Space, from: &str) -> Result<Option<String>, IndexError> {
        let sql = self.sql(
            "SELECT key FROM state WHERE channel = ? AND chaincode = ? AND collection = ? AND key >= ?
             ORDER BY key LIMIT 1",
        );
        Ok(self.connection.first(space.bind(sql).bind(from))?.map(|mut row| row.text()))
    }

    /// Keys with their values, in the order of the keys' bytes.
    pub fn keys(
        &mut self,
        space: &Space,
        filter: &KeyFilter,
        paging: &Paging,
    ) -> Result<Page<Entry>, IndexError> {
        if !space.is_shown(&self.shown) {
            return Ok(Page { items: Vec::new(), next: None });
        }
        let shown = self.shown.clone();
        let part = (paging.text()?, paging.limit);
        let page = self.entries((space, filter), part, |row| Entry::read(&shown, row))?;
        Ok(Page { next: page.next.map(|key| text_cursor([&key])), ..page })
    }

    /// The entries after the stored key `after`. `read` gives an item and its stored key, and `next` is a
    /// stored key. A page that is not the last may have fewer than `limit`, or none.
    pub(super) fn entries<T>(
        &mut self,
        (space, filter): (&Space, &KeyFilter),
        (after, limit): (Option<String>, usize),
        read: impl FnMut(&mut Row) -> (T, String),
    ) -> Result<Page<T>, IndexError> {
        if let Some(block) = filter.block {
            let past = PastState { channel: self.channel, space, block };
            return self.past_entries((&past, filter), (after, limit), read);
        }
        let sql = self.select_current(space).then("AND w.key >= ?").bind(filter.first(after));
        self.page(filter.narrow(sql, "AND w.key < ?").then("ORDER BY w.key"), limit, read)
    }

    fn select_current(&self, space: &Space) -> Sql {
        let sql = self.sql(SELECT_ENTRY);
        space.bind(sql.then("state w WHERE channel = ? AND chaincode = ? AND collection = ?"))
    }

    /// The public key that has this [`Key::key_id`], if a transaction has written it.
    pub fn key_by_id(&mut self, space: &Space, id: &str) -> Result<Option<String>, IndexError> {
        let Ok(stored) = (Paging { limit: 1, cursor: Some(id.to_owned()) }).text() else {
            return Ok(None);
        };
        let sql = self.sql(
            "SELECT full_key FROM writes WHERE channel = ? AND chaincode = ? AND collection = ?
             AND collection = '' AND key = ? LIMIT 1",
        );
        Ok(self
            .connection
            .first(space.bind(sql).bind(stored))?
            .and_then(|mut row| row.maybe_name()))
    }

    /// The current value of a key; in a collection, of a key's hash.
    pub fn key(&mut self, space: &Space, key: &str) -> Result<Option<Entry>, IndexError> {
        self.key_after(space, key, None)
    }

    /// The same after a block, or else now.
    pub fn key_after(
        &mut self,
        space: &Space,
        key: &str,
        block: Option<u64>,
    ) -> Result<Option<Entry>, IndexError> {
        if !space.is_shown(&self.shown) {
            return Ok(None);
        }
        let key = Cell::name(key);
        let sql = match block {
            Some(block) => PastState { channel: self.channel, space, block }.key(key),
            None => self.select_current(space).then("AND w.key = ?").bind(key),
        };
        let row = self.connection.first(sql)?;
        Ok(row.map(|mut row| Entry::read(&self.shown, &mut row).0))
    }
}
