//! Keys: their current values and their history.

use schemars::JsonSchema;
use serde::Serialize;

use super::identities::Signer;
use super::reader::{Page, Paging, Reader, Shown, text_cursor};
use crate::data::{Data, Key, Position, Time};
use crate::error::IndexError;
use crate::sql::{Cell, Row, Sql};
use crate::text;

pub(super) const SELECT_STATE: &str = "SELECT key, chaincode, collection, key, full_key, block,
    position, time, value_json, value_text, value_bytes FROM state WHERE channel = ?";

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

impl Entry {
    /// Reads a row of [`SELECT_STATE`]; the cursor after it comes second.
    fn read(shown: &Shown, row: &mut Row) -> (Self, String) {
        let cursor = text_cursor(&row.text());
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

    /// The kinds of keys in a space. It reads one key of each type.
    pub fn namespace(&mut self, space: Space) -> Result<Namespace, IndexError> {
        let mut key_types = Vec::new();
        let mut from = SEPARATOR.to_owned();
        for _ in 0..MAX_KEY_TYPES + MAX_UNTYPED_KEYS {
            if key_types.len() == MAX_KEY_TYPES {
                break;
            }
            let Some(stored) = self.first_key_from(&space, &from)? else { break };
            let key = text::restore(stored.clone());
            let Some(rest) = key.strip_prefix('\0') else { break };
            from = match rest.split_once('\0') {
                Some((name, _)) => {
                    key_types.push(name.to_owned());
                    text::escape(&format!("\0{name}\u{1}"))
                }
                // No contract API makes such a key, and it has no type.
                None => format!("{stored}\u{1}"),
            };
        }
        let has_simple_keys = self.first_key_from(&space, FIRST_SIMPLE_KEY)?.is_some();
        let absent_values = Some(self.count_absent(&space)?).filter(|count| *count > 0);
        Ok(Namespace { space, has_simple_keys, key_types, absent_values })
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
        let prefix = text::prefix(&filter.prefix);
        let end = text::after_prefix(&prefix);
        let first =
            if filter.only_simple { prefix.max(FIRST_SIMPLE_KEY.to_owned()) } else { prefix };
        let sql = space.bind(self.sql(SELECT_STATE).then("AND chaincode = ? AND collection = ?"));
        // One lower bound: of two, a database may seek to the lesser.
        let sql = match after.filter(|after| *after >= first) {
            Some(after) => sql.then("AND key > ?").bind(after),
            None => sql.then("AND key >= ?").bind(first),
        };
        sql.when("AND key < ?", end).then("ORDER BY key")
    }

    /// The current value of a key; in a collection, of a key's hash.
    pub fn key(&mut self, space: &Space, key: &str) -> Result<Option<Entry>, IndexError> {
        if !space.is_shown(&self.shown) {
            return Ok(None);
        }
        let sql = self.sql(SELECT_STATE).then("AND chaincode = ? AND collection = ? AND key = ?");
        let row = self.connection.first(space.bind(sql).bind(Cell::name(key)))?;
        Ok(row.map(|mut row| Entry::read(&self.shown, &mut row).0))
    }

    /// The changes of a key, newest first.
    pub fn history(
        &mut self,
        space: &Space,
        key: &str,
        period: Period,
        paging: &Paging,
    ) -> Result<Page<Change>, IndexError> {
        let sql = self.sql(
            "SELECT w.block, w.position, t.tx_id, w.time, i.identity, i.msp_id, i.name, t.function,
             w.operation, w.value_hash, w.value_json, w.value_text, w.value_bytes FROM writes w
             LEFT JOIN transactions t ON t.channel = w.channel AND t.block = w.block AND t.position = w.position
             LEFT JOIN identities i ON i.channel = t.channel AND i.identity = t.creator
             WHERE w.channel = ? AND w.chaincode = ? AND w.collection = ? AND w.key = ?
             AND w.valid AND w.operation <> 'policy'",
        );
        let sql = space.bind(sql).bind(Cell::name(key));
        let sql = sql.when("AND w.time >= ?", period.from).when("AND w.time < ?", period.until);
        let sql = sql.when_at("AND (w.block, w.position) < (?, ?)", paging.position()?);
        let is_shown = space.is_shown(&self.shown);
        self.page(sql.then("ORDER BY w.block DESC, w.position DESC"), paging.limit, |row| {
            let change = Change {
                at: row.position(),
                transaction_id: row.name(),
                time: row.time(),
                creator: Signer::read(row),
                function: row.name(),
                operation: row.text(),
                value_hash: row.maybe_text(),
                value: row.value().filter(|_| is_shown),
            };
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
