//! What a contract sees differently with `ledger.couchdbCompatibility`, outside of rich queries.

use bytes::Bytes;
use weft_protos::queryresult::Kv;
use weft_query::{Dialect, check_couchdb_write, couchdb_form, couchdb_range_bookmark};

use super::LedgerState;
use crate::state::StateError;

impl LedgerState {
    fn imitates_couchdb(&self) -> bool {
        self.ledger.query_limits().dialect == Dialect::CouchDb
    }

    /// A stored value as the contract gets it.
    pub(super) fn as_read(&self, value: Bytes) -> Bytes {
        if self.imitates_couchdb() { couchdb_form(value) } else { value }
    }

    pub(super) fn entry_as_read(&self, entry: Kv) -> Kv {
        Kv { value: self.as_read(entry.value), ..entry }
    }

    pub(super) fn check_write(&self, key: &str, value: &[u8]) -> Result<(), StateError> {
        if !self.imitates_couchdb() {
            return Ok(());
        }
        check_couchdb_write(key, value).map_err(|refused| StateError::Refused(refused.to_string()))
    }

    /// The bookmark of a page of a range. Only on CouchDB does the last page have one.
    pub(super) fn range_bookmark(&self, bookmark: String, end: &str) -> String {
        if bookmark.is_empty() && self.imitates_couchdb() {
            couchdb_range_bookmark(end)
        } else {
            bookmark
        }
    }
}
