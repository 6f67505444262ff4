//! Which keys a query is about.

use schemars::JsonSchema;
use serde::Serialize;

use super::reader::Shown;
use crate::data::Key;
use crate::sql::{Cell, Sql};
use crate::text;

/// The columns of a key's entry, from a row `w` of `state` or `writes`. The stored key is the first.
pub(super) const SELECT_ENTRY: &str = "SELECT w.key, w.chaincode, w.collection, w.key, w.full_key,
    w.block, w.position, w.time, w.value_json, w.value_text, w.value_bytes FROM";
/// The least stored key that does not start with U+0000.
pub(super) const FIRST_SIMPLE_KEY: &str = "\u{1}\u{2}";

/// The public state of a contract, or one of its collections.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Space {
    /// The contract.
    pub chaincode: String,
    /// The collection; absent for the public state.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub collection: Option<String>,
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

impl Space {
    /// The space of a key.
    pub fn of(key: &Key) -> Self {
        Self { chaincode: key.chaincode.clone(), collection: key.collection.clone() }
    }

    pub(super) fn collection(&self) -> &str {
        self.collection.as_deref().unwrap_or_default()
    }

    /// Binds the next two parameters.
    pub(crate) fn bind(&self, sql: Sql) -> Sql {
        sql.bind(Cell::name(&self.chaincode)).bind(Cell::name(self.collection()))
    }

    pub(super) fn is_shown(&self, shown: &Shown) -> bool {
        shown.has(&self.chaincode, self.collection())
    }
}

impl KeyFilter {
    /// The least stored key that it may have, after the stored key `after`. It is one bound, because of
    /// two a database may seek to the lesser.
    pub(super) fn first(&self, after: Option<String>) -> String {
        let least = self.only_simple.then(|| FIRST_SIMPLE_KEY.to_owned());
        // No stored text has U+0000.
        let least = least.max(after.map(|key| key + "\u{1}")).unwrap_or_default();
        least.max(text::prefix(&self.prefix))
    }

    /// Appends the other conditions on `w.key`, of which `below` is the upper bound.
    pub(super) fn narrow(&self, sql: Sql, below: &'static str) -> Sql {
        let prefix = text::prefix(&self.prefix);
        let sql = sql.when(below, text::after_prefix(&prefix));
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
