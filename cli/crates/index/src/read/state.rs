//! Keys and their values, now or after a past block.

use schemars::JsonSchema;
use serde::Serialize;

use super::page::{Page, Paging, text_cursor};
use super::reader::{Reader, Shown};
use crate::data::{Data, Key, Position, Time};
use crate::error::IndexError;
use crate::sql::{Cell, Row, Sql};
use crate::text;

const SELECT: &str = "SELECT key, chaincode, collection, key, full_key, block, position, time,
    value_json, value_text, value_bytes FROM";
/// The last change of each key up to a block, where that left a value.
const LAST_PUTS: &str = "AND w.block <= ? AND w.valid AND w.operation = 'put' AND NOT EXISTS (
    SELECT 1 FROM writes l WHERE l.channel = w.channel AND l.chaincode = w.chaincode
    AND l.collection = w.collection AND l.key = w.key AND l.block >= w.block AND l.block <= ?
    AND (l.block, l.position, l.number) > (w.block, w.position, w.number)
    AND l.valid AND l.operation <> 'policy')";

/// The most types of composite keys that are listed.
const MAX_KEY_TYPES: usize = 50;
/// The most keys without a type that are passed over in search of types.
const MAX_UNTYPED_KEYS: usize = 200;
/// The stored form of U+0000, and the least stored key that does not start with it.
const SEPARATOR: &str = "\u{1}\u{1}";
const FIRST_SIMPLE_KEY: &str = "\u{1}\u{2}";

/// The public state of a contract, or one of its collections.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Space {
    /// The contract.
    pub chaincode: String,
    /// The collection; absent for the public state.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub collection: Option<String>,
}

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

/// Which keys of a space are wanted.
#[derive(Clone, Debug, Default)]
pub struct KeyFilter {
    /// What they start with.
    pub prefix: String,
    /// Whether composite keys are left out.
    pub only_simple: bool,
    /// The block after which the keys are wanted as they were; the newest when absent.
    pub block: Option<u64>,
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

impl Space {
    /// The space of a key.
    pub fn of(key: &Key) -> Self {
        Self { chaincode: key.chaincode.clone(), collection: key.collection.clone() }
    }

    fn collection(&self) -> &str {
        self.collection.as_deref().unwrap_or_default()
    }

    /// Binds the next two parameters.
    pub(super) fn bind(&self, sql: Sql) -> Sql {
        sql.bind(Cell::name(&self.chaincode)).bind(Cell::name(self.collection()))
    }

    pub(super) fn is_shown(&self, shown: &Shown) -> bool {
        shown.has(&self.chaincode, self.collection())
    }
}

impl KeyFilter {
    /// Appends the conditions on `w.key` for its keys, and for those after the stored key `after`.
    pub(super) fn narrow(
        &self,
        sql: Sql,
        [from, below]: [&'static str; 2],
        after: Option<String>,
    ) -> Sql {
        let prefix = text::prefix(&self.prefix);
        let least = self.only_simple.then(|| FIRST_SIMPLE_KEY.to_owned());
        // One lower bound: of two, a database may seek to the lesser. No stored text has U+0000.
        let first =
            least.max(after.map(|key| key + "\u{1}")).unwrap_or_default().max(prefix.clone());
        let sql = sql.then(from).bind(first).when(below, text::after_prefix(&prefix));
        let whole = text::escape(&self.prefix);
        if whole == prefix {
            return sql;
        }
        // Only the beginning of a long key is in its stored form.
        let end = text::after_prefix(&whole);
        let sql = sql.then("AND coalesce(w.full_key, w.key) >= ?").bind(whole);
        sql.when("AND coalesce(w.full_key, w.key) < ?", end)
    }
}

impl Entry {
    /// Reads a row of [`SELECT`]; the cursor after it comes second.
    fn read(shown: &Shown, row: &mut Row) -> (Self, String) {
        let cursor = text_cursor([&row.text()]);
        let key = shown.key(row);
        let at = row.position();
        (Self { key, at, time: row.time(), value: row.value().unwrap_or_default() }, cursor)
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
        let sql = self.select_keys(space, filter, paging.text()?);
        let shown = self.shown.clone();
        self.page(sql, paging.limit, |row| Entry::read(&shown, row))
    }

    /// The keys after the stored key `after`, in their order.
    pub(super) fn select_keys(
        &self,
        space: &Space,
        filter: &KeyFilter,
        after: Option<String>,
    ) -> Sql {
        let sql = self.select_entries(space, filter.block);
        filter.narrow(sql, ["AND w.key >= ?", "AND w.key < ?"], after).then("ORDER BY w.key")
    }

    fn select_entries(&self, space: &Space, block: Option<u64>) -> Sql {
        let sql = self.sql(SELECT).then(if block.is_some() { "writes" } else { "state" });
        let sql = space.bind(sql.then("w WHERE channel = ? AND chaincode = ? AND collection = ?"));
        match block {
            Some(block) => sql.then(LAST_PUTS).bind(block).bind(block),
            None => sql,
        }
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
        let sql = self.select_entries(space, block).then("AND w.key = ?");
        let row = self.connection.first(sql.bind(Cell::name(key)))?;
        Ok(row.map(|mut row| Entry::read(&self.shown, &mut row).0))
    }
}
