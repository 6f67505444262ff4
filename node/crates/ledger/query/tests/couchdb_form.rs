//! What a Fabric peer on CouchDB rewrites or refuses.

use bytes::Bytes;
use weft_query::{RefusedWrite, check_couchdb_write, couchdb_form, couchdb_range_bookmark};

#[track_caller]
fn check(written: &'static str, expect: &str) {
    assert_eq!(couchdb_form(Bytes::from_static(written.as_bytes())), expect);
}

#[test]
fn objects_are_rewritten() {
    check(r#"{ "b": [1, {"d": 1, "c": 2}], "a": 1, "a": 2 }"#, r#"{"a":2,"b":[1,{"c":2,"d":1}]}"#);
    check(r#"{"a":"<\/&\u00e9\u2028\u0001>"}"#, r#"{"a":"\u003c/\u0026é\u2028\u0001\u003e"}"#);
    check(
        r#"{"a":[1.50,1e2,0.000001,0.0000001,1e21,12345678901234567890]}"#,
        r#"{"a":[1.5,100,0.000001,1e-7,1e+21,12345678901234567000]}"#,
    );
}

#[test]
fn other_values_stay() {
    for value in ["[1.50, 2]", "1.50", "null", "{", ""] {
        check(value, value);
    }
}

#[test]
fn the_last_bookmark_of_a_range_is_its_end_with_escapes() {
    assert_eq!(couchdb_range_bookmark("\0pet\0\u{10ffff}"), "\\u0000pet\\u0000\u{10ffff}");
    assert_eq!(couchdb_range_bookmark(""), "");
}

#[test]
fn reserved_names_are_refused() {
    assert_eq!(check_couchdb_write("_k", b""), Err(RefusedWrite::Key("_k".to_owned())));
    for field in ["_id", "~version"] {
        let value = format!(r#"{{"a":1,"{field}":1}}"#);
        assert_eq!(
            check_couchdb_write("k", value.as_bytes()),
            Err(RefusedWrite::Field(field.to_owned()))
        );
    }
    assert_eq!(check_couchdb_write("k_", br#"{"a":{"_id":1}}"#), Ok(()));
}
