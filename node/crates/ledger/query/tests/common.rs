use std::collections::BTreeMap;

use bytes::Bytes;
use weft_query::memory::{Found, find};
use weft_query::{IndexDefinition, Page, QueryError};

/// Values under the keys `0`, `1` and so on.
pub fn numbered(values: &[&str]) -> BTreeMap<String, Bytes> {
    let value = |text: &&str| Bytes::copy_from_slice(text.as_bytes());
    (0..).map(|number: u32| number.to_string()).zip(values.iter().map(value)).collect()
}

pub fn index(name: &str, fields: &str) -> IndexDefinition {
    let file = format!(r#"{{"index":{{"fields":{fields}}},"ddoc":"{name}","name":"{name}"}}"#);
    IndexDefinition::parse(file.as_bytes()).unwrap()
}

pub fn ask(values: &[&str], indexes: &[IndexDefinition], query: &str) -> Result<Found, QueryError> {
    find(&numbered(values), indexes, query, &Page::default())
}

pub fn keys(found: &Found) -> String {
    Vec::from_iter(found.rows.iter().map(|(key, _)| key.as_str())).join(" ")
}
