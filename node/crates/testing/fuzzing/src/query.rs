//! A rich query, an index file, a bookmark and a stored value, one a line.

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_query::memory::find;
use weft_query::{IndexDefinition, Page, couchdb_form};

pub(crate) fn query(data: &[u8]) {
    let mut lines = data.splitn(4, |byte| *byte == b'\n');
    let mut line = || lines.next().unwrap_or_default();
    let query = String::from_utf8_lossy(line());
    let indexes: Vec<IndexDefinition> = IndexDefinition::parse(line()).into_iter().collect();
    let bookmark = String::from_utf8_lossy(line()).into_owned();
    let value = Bytes::copy_from_slice(line());

    let rewritten = couchdb_form(value.clone());
    assert_eq!(couchdb_form(rewritten.clone()), rewritten, "a value is rewritten once");
    for index in &indexes {
        let again = IndexDefinition::parse(index.text().as_bytes());
        assert!(again.is_err() || again.as_ref() == Ok(index), "an index reads back");
    }
    let values: BTreeMap<String, Bytes> =
        [("a", value), ("b", rewritten), ("c", Bytes::from_static(br#"{"a":[1,"x"]}"#))]
            .map(|(key, value)| (key.to_owned(), value))
            .into();
    let _refused_or_answered = find(&values, &indexes, &query, &Page { size: 2, bookmark });
    let Ok(first) = find(&values, &indexes, &query, &Page { size: 1, bookmark: String::new() })
    else {
        return;
    };
    let Some((key, _)) = first.rows.first() else { return };
    // A bookmark of a value that is nested very deeply is refused.
    if let Ok(rest) = find(&values, &indexes, &query, &Page { size: 0, bookmark: first.bookmark }) {
        assert!(rest.rows.iter().all(|(other, _)| other != key), "no row comes twice");
    }
}
