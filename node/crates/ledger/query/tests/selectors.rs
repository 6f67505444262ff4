//! What matches.

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_query::Page;
use weft_query::memory::find;

use crate::common::{ask, keys};

/// `condition` on the field `v` of documents with these values; the empty text leaves `v` out.
#[track_caller]
fn check(values: &[&str], condition: &str, expect: &str) {
    let document = |value: &&str| match *value {
        "" => "{}".to_owned(),
        value => format!(r#"{{"v":{value}}}"#),
    };
    let documents: Vec<String> = values.iter().map(document).collect();
    let documents: Vec<&str> = documents.iter().map(String::as_str).collect();
    let found = ask(&documents, &[], &format!(r#"{{"selector":{{"v":{condition}}}}}"#)).unwrap();
    assert_eq!(keys(&found), expect);
}

#[test]
fn types_have_an_order_and_strings_collate() {
    check(&["null", "true", "4", "6", r#""a""#, "[]", "{}"], r#"{"$gt":5}"#, "3 4 5 6");
    check(&[r#""a""#, r#""A""#, r#""b""#, r#""B""#], r#"{"$lt":"b"}"#, "0 1");
    check(&[r#""\u00e9""#, r#""e\u0301""#, r#""e""#], r#""é""#, "0 1");
}

#[test]
fn a_missing_field_fails_negations() {
    for condition in [r#"{"$ne":1}"#, r#"{"$nin":[1]}"#, r#"{"$not":{"$eq":1}}"#] {
        check(&["", "1", "2"], condition, "2");
    }
    check(&["", "null"], r#"{"$exists":false}"#, "0");
}

#[test]
fn a_large_integer_is_found_by_its_own_digits() {
    let values = ["9007199254740992", "9007199254740993", "[9007199254740993]"];
    check(&values, "9007199254740993", "1");
    check(&values, "9007199254740992", "0");
    check(&values, r#"{"$elemMatch":{"$gt":9007199254740992}}"#, "2");
}

#[test]
fn stored_numbers_pass_through_a_float_and_those_of_a_query_do_not() {
    check(&["4.0", "4.5"], r#"{"$mod":[2,0]}"#, "0");
    check(&["[1.0]"], r#"{"$all":[1]}"#, "0");
    check(&["[1.0]"], r#"{"$all":[1.0]}"#, "");
}

#[test]
fn regular_expressions_see_bytes() {
    check(&[r#""é""#, r#""e""#, r#""e\n""#], r#"{"$regex":"^.$"}"#, "1 2");
    check(&[r#""Ab""#, r#""ac""#], r#"{"$regex":"(?i)^a(?!c)"}"#, "0");
}

#[test]
fn begins_with_compares_bytes() {
    check(&[r#""abc""#, r#""Abc""#, r#""ab""#, r#""a""#, "1"], r#"{"$beginsWith":"ab"}"#, "0 2");
}

#[test]
fn a_value_that_is_no_object_has_only_its_key() {
    let values = ["[1]", "not JSON", r#"{"v":1} x"#, r#"{"v":1,"w":1e999}"#, r#"{"v":1}"#];
    let found = ask(&values, &[], r#"{"selector":{"v":{"$exists":false}}}"#).unwrap();
    assert_eq!(keys(&found), "0 1 2 3");
    assert_eq!(found.rows[1].1, "not JSON");
}

#[test]
fn the_key_hides_a_field_of_its_name() {
    let found = ask(&[r#"{"_id":"1"}"#, "{}"], &[], r#"{"selector":{"_id":"1"}}"#).unwrap();
    assert_eq!(keys(&found), "1");
}

#[test]
fn invalid_utf8_is_read_as_go_reads_it() {
    let values =
        BTreeMap::from([("k".to_owned(), Bytes::from_static(b"{\"v\":\"a\xff\\ud800\"}"))]);
    let query = r#"{"selector":{"v":"a\ufffd\ufffd"}}"#;
    assert_eq!(keys(&find(&values, &[], query, &Page::default()).unwrap()), "k");
}

#[test]
fn values_and_projections_keep_what_was_written() {
    let value = r#"{ "b": 1.50, "a": {"x": 12345678901234567890, "y": 1} }"#;
    assert_eq!(ask(&[value], &[], r#"{"selector":{}}"#).unwrap().rows[0].1, value);
    let found = ask(&[value], &[], r#"{"selector":{},"fields":["b","a.x","z"]}"#).unwrap();
    assert_eq!(found.rows[0].1, r#"{"a":{"x":12345678901234567890},"b":1.50}"#);
}

#[test]
fn limit_and_text_after_the_query_are_ignored_as_in_fabric() {
    assert_eq!(keys(&ask(&["{}", "{}"], &[], r#"{"selector":{},"limit":1}}"#).unwrap()), "0 1");
}

#[test]
fn errors_say_what_is_wrong() {
    let cases = [
        ("", "bad_request: the query ends too early"),
        ("{selector:{}}", "bad_request: the query is not JSON at byte 2"),
        (r#"{"owner":"ada"}"#, r#"missing_required_key: the query has no "selector""#),
        (r#"{"selector":{"v":{"$in":1}}}"#, "bad_arg: $in needs an array"),
        (r#"{"selector":{"v":{"$a\nb":1}}}"#, r#"invalid_operator: there is no operator "$a\nb""#),
        (r#"{"selector":{},"srot":[]}"#, r#"invalid_key: there is no option "srot""#),
        (r#"{"selector":{},"stable":1}"#, r#"invalid_key: the option "stable" has a wrong value"#),
        (
            r#"{"selector":{},"sort":[{"a":"DESC"}]}"#,
            r#"invalid_sort_field: an entry of sort must be FIELD, {FIELD: "asc"} or {FIELD: "desc"}"#,
        ),
        (r#"{"selector":{"$text":"a"}}"#, "not_supported: there is no text search"),
        (
            r#"{"selector":{"a..b":1}}"#,
            r#"invalid_field_name: the field name "a..b" has an empty part"#,
        ),
        (
            r#"{"selector":{"v":{"$regex":"[a"}}}"#,
            r#"bad_arg: $regex "[a" is invalid: a [ is not closed"#,
        ),
        (r#"{"selector":{},"bookmark":"nil"}"#, r#"invalid_bookmark: "nil" is no bookmark"#),
    ];
    for (query, expect) in cases {
        assert_eq!(ask(&[], &[], query).unwrap_err().to_string(), expect);
    }
}
