//! The fields in which two JSON objects differ. Values stay as they are written.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::value::RawValue;

/// Deeper objects are compared as a whole.
const MAX_DEPTH: usize = 8;

/// A field that is added, removed or changed.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Field<'a> {
    /// The names from the outermost object on, joined by dots.
    pub path: String,
    pub before: Option<&'a str>,
    pub after: Option<&'a str>,
}

/// The differing fields; none unless both values are objects.
pub(super) fn differing<'a>(before: &'a [u8], after: &'a [u8]) -> Vec<Field<'a>> {
    let mut fields = Vec::new();
    if let (Some(before), Some(after)) = (object(before), object(after)) {
        compare(&before, &after, &[], &mut fields);
    }
    fields
}

type Object<'a> = BTreeMap<String, &'a RawValue>;

fn object(json: &[u8]) -> Option<Object<'_>> {
    serde_json::from_slice(json).ok()
}

fn compare<'a>(
    before: &Object<'a>,
    after: &Object<'a>,
    parents: &[&str],
    fields: &mut Vec<Field<'a>>,
) {
    let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    for name in names {
        let old = before.get(name).map(|value| value.get());
        let new = after.get(name).map(|value| value.get());
        if old == new {
            continue;
        }
        let path = [parents, &[name.as_str()]].concat();
        let inner = |json: Option<&'a str>| object(json?.as_bytes());
        let known = fields.len();
        if path.len() < MAX_DEPTH
            && let (Some(old), Some(new)) = (inner(old), inner(new))
        {
            compare(&old, &new, &path, fields);
        }
        if fields.len() == known {
            fields.push(Field { path: path.join("."), before: old, after: new });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_named_by_their_paths_and_keep_their_digits() {
        let before =
            br#"{"same": 1, "gone": [1], "price": {"wei": 100000000000000000001, "x": 1}}"#;
        let after = br#"{"same": 1, "new": 1.10, "price": {"wei": 100000000000000000002, "x": 1}}"#;
        let field = |path: &str, before, after| Field { path: path.to_owned(), before, after };
        let expected = [
            field("gone", Some("[1]"), None),
            field("new", None, Some("1.10")),
            field("price.wei", Some("100000000000000000001"), Some("100000000000000000002")),
        ];
        assert_eq!(differing(before, after), expected);
    }

    #[test]
    fn other_values_have_no_fields() {
        assert_eq!(differing(b"[1]", b"[2]"), []);
        assert_eq!(differing(b"{\"a\": 1}", b"\xff"), []);
        assert_eq!(differing(br#"{"a": 1, "b": 2}"#, br#"{"b":2,"a":1}"#), []);
    }
}
