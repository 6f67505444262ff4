//! A stored value as a query sees it, and as CouchDB would return or refuse it.
//!
//! A JSON object is a document, with its key in `_id`. Any other value is a document that has only
//! that field.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::field::{Field, KEY};
use crate::json::{self, Fields, Numbers, Value};

/// Largest value whose fields can be queried, bytes. CouchDB stores no larger document by default.
pub const MAX_DOCUMENT_BYTES: usize = 8_000_000;
/// Deepest value whose fields can be queried.
const MAX_DOCUMENT_DEPTH: usize = 200;
/// The field in which Fabric keeps a key's version.
pub(crate) const VERSION_FIELD: &str = "~version";

/// The top-level fields that have to be read from a document.
#[derive(Clone, Debug, Default)]
pub(crate) struct Wanted {
    names: BTreeSet<String>,
    everything: bool,
}

impl Wanted {
    pub(crate) fn add(&mut self, field: &Field) {
        match field.steps().first() {
            Some(name) => drop(self.names.insert(name.clone())),
            None => self.everything = true,
        }
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.everything || self.names.contains(name)
    }
}

fn object<'a>(value: &'a [u8], wanted: &dyn Fn(&str) -> bool) -> Option<Fields<'a>> {
    if value.len() > MAX_DOCUMENT_BYTES {
        return None;
    }
    json::parse_object(value, MAX_DOCUMENT_DEPTH, wanted).ok()
}

/// The document of a key, with those of its fields that are wanted.
pub(crate) fn read<'a>(key: &'a str, value: &'a [u8], wanted: &dyn Fn(&str) -> bool) -> Value<'a> {
    let mut fields = object(value, wanted).unwrap_or_default();
    if wanted(KEY) {
        *json::get_or_add(&mut fields, KEY) = Value::text(key);
    }
    Value::Object(fields)
}

/// An object of these fields of a value. An element of an array becomes a field named by its
/// position.
pub(crate) fn project(value: &[u8], fields: &[Field], numbers: Numbers) -> Bytes {
    let whole = Value::Object(object(value, &|_| true).unwrap_or_default());
    let mut projected = Value::Object(Vec::new());
    for field in fields {
        let Ok(found) = field.find(&whole) else { continue };
        let place = field.steps().iter().try_fold(&mut projected, |parent, step| match parent {
            Value::Object(fields) => Some(json::get_or_add(fields, step)),
            // An earlier field has brought the whole array.
            _ => None,
        });
        if let Some(place) = place {
            *place = found.clone();
        }
    }
    json::to_text(&projected, numbers).into()
}

/// A value as a Fabric peer reads it back from CouchDB: an object has its fields sorted, no blanks,
/// and its numbers passed through a 64-bit float. Other values stay as they are.
#[must_use]
pub fn couchdb_form(value: Bytes) -> Bytes {
    let fields = object(&value, &|_| true);
    let rewritten = fields.map(|fields| json::to_text(&Value::Object(fields), Numbers::Rewritten));
    rewritten.map_or(value, Bytes::from)
}

/// The bookmark that a Fabric peer on CouchDB gives the last page of a range: the range's end, with
/// the escapes of a JSON string.
#[must_use]
pub fn couchdb_range_bookmark(end: &str) -> String {
    let in_quotes = json::to_text(&Value::text(end), Numbers::AsWritten);
    in_quotes[1..in_quotes.len() - 1].to_owned()
}

/// A write that a Fabric peer on CouchDB refuses. The texts are Fabric's, which clients know.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum RefusedWrite {
    /// CouchDB reserves keys that begin with an underscore.
    #[error("invalid key [{0}], cannot begin with \"_\"")]
    Key(String),
    /// CouchDB reserves fields that begin with an underscore, and Fabric `~version`.
    #[error("field [{0}] is not valid for the CouchDB state database")]
    Field(String),
}

/// Checks a write as a Fabric peer on CouchDB does.
///
/// # Errors
/// Fails for a reserved key or top-level field.
pub fn check_couchdb_write(key: &str, value: &[u8]) -> Result<(), RefusedWrite> {
    if key.starts_with('_') {
        return Err(RefusedWrite::Key(key.to_owned()));
    }
    let reserved = object(value, &|name| name.starts_with('_') || name == VERSION_FIELD);
    match reserved.unwrap_or_default().first() {
        Some((name, _)) => Err(RefusedWrite::Field(name.to_string())),
        None => Ok(()),
    }
}
