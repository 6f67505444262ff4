//! Index files, the choice of an index, and pages.

use weft_query::memory::find;
use weft_query::{Dialect, IndexDefinition, Limits, Page, Query, Search, entries_of};

use crate::common::{ask, index, keys, numbered};

const SIZES: [&str; 4] = [r#"{"size":3}"#, r#"{"size":1}"#, "{}", r#"{"size":2}"#];

fn plan(query: &str, indexes: &[&IndexDefinition]) -> Search<()> {
    let query = Query::parse(query, &Limits::default()).unwrap();
    Search::new(query, &Page::default(), indexes, Dialect::Weft).unwrap()
}

#[test]
fn results_come_in_the_order_of_the_index() {
    let query = r#"{"selector":{"size":{"$gt":0}}}"#;
    assert_eq!(keys(&ask(&SIZES, &[], query).unwrap()), "0 1 3");
    assert_eq!(keys(&ask(&SIZES, &[index("size", r#"["size"]"#)], query).unwrap()), "1 3 0");
}

#[test]
fn a_bound_that_no_float_holds_loses_no_row() {
    // All three numbers have one float.
    let values = [r#"{"v":[12345678901234567890,1]}"#];
    for condition in [r#""$lte":[12345678901234567891,0]"#, r#""$gte":[12345678901234567000,2]"#] {
        let query = format!(r#"{{"selector":{{"v":{{{condition}}}}}}}"#);
        assert_eq!(keys(&ask(&values, &[], &query).unwrap()), "0");
        assert_eq!(keys(&ask(&values, &[index("v", r#"["v"]"#)], &query).unwrap()), "0");
    }
}

#[test]
fn only_the_contradictions_that_couchdb_sees_give_an_empty_bookmark() {
    let bookmark = |condition: &str| {
        let query = format!(r#"{{"selector":{{"a":{condition},"size":{{"$gt":2,"$lt":1}}}}}}"#);
        ask(&SIZES, &[index("size", r#"["size"]"#)], &query).unwrap().bookmark
    };
    // The first contradiction alone counts, and that of `a` is in no index.
    assert_eq!(bookmark(r#"{"$gt":1,"$lt":1}"#), "nil");
    assert_eq!(bookmark(r#"{"$eq":1,"$gt":1}"#), "");
}

#[test]
fn the_advice_is_an_index_that_the_query_then_uses() {
    let query = r#"{"selector":{"kind":"car","size":{"$gt":0},"name":{"$regex":"a"}}}"#;
    let scan = plan(query, &[]);
    assert!(scan.scans());
    let advised = IndexDefinition::parse(scan.advice().unwrap().as_bytes()).unwrap();
    assert_eq!(Vec::from_iter(advised.fields()), ["kind", "size"]);
    assert_eq!(plan(query, &[&advised]).index(), Some(&advised));
    assert_eq!(plan(r#"{"selector":{"name":{"$regex":"a"}}}"#, &[]).advice(), None);
    assert!(!plan(r#"{"selector":{"_id":{"$gt":"a"}}}"#, &[]).scans());
}

#[test]
fn a_sort_without_an_index_names_one_that_serves_it() {
    let query = r#"{"selector":{},"sort":[{"size":"desc"}]}"#;
    let error = ask(&SIZES, &[], query).unwrap_err().to_string();
    assert!(error.starts_with("no_usable_index: "), "{error}");
    let advised = IndexDefinition::parse(&error.as_bytes()[error.find('{').unwrap()..]).unwrap();
    assert_eq!(keys(&ask(&SIZES, &[advised], query).unwrap()), "0 3 1");
}

#[test]
fn a_page_loses_no_row_when_the_bookmarked_one_is_gone() {
    let query = r#"{"selector":{"size":{"$gt":0}}}"#;
    let indexes = [index("size", r#"["size"]"#)];
    let mut values = numbered(&SIZES);
    let first = find(&values, &indexes, query, &Page { size: 1, bookmark: String::new() }).unwrap();
    values.remove(&keys(&first));
    let next = Page { size: 5, bookmark: first.bookmark };
    assert_eq!(keys(&find(&values, &indexes, query, &next).unwrap()), "3 0");
    let error = find(&values, &[], query, &next).unwrap_err().to_string();
    assert!(error.starts_with("invalid_bookmark: "), "{error}");
}

#[test]
fn variants_of_a_file_are_one_index() {
    let plain = r#"{"index":{"fields":["a"]},"name":"n"}"#;
    let saved = "\u{feff}{\r\n\t\"name\": \"n\",\r\n\t\"index\": {\"fields\": [\"a\"]}\r\n}\r\n";
    let [plain, saved] =
        [plain, saved].map(|file| IndexDefinition::parse(file.as_bytes()).unwrap());
    assert!(plain == saved && plain.has_name_of(&saved));
}

#[test]
fn invalid_files_are_refused_with_the_reason() {
    let cases = [
        (r#"{"fields":["a"]}"#, r#"it needs an object "index" with "fields""#),
        (r#"{"index":{"fields":["a"]},"nam":"a"}"#, r#""nam" is unknown"#),
        (r#"{"index":{"fields":"a"}}"#, "fields must be an array"),
        (" \r\n", "the file is empty"),
        (r#"{"index":{"fields":[]}}"#, r#"it needs 1 to 32 "fields""#),
        (r#"{"index":{"fields":["a"]},"type":"text"}"#, r#"its type must be "json""#),
        (r#"{"index":{"fields":["_rev"]}}"#, "only CouchDB has a field _rev"),
        (r#"{"index":{"fields":["a"]},"ddoc":""}"#, r#""ddoc" must be a string that is not empty"#),
    ];
    for (file, reason) in cases {
        let error = IndexDefinition::parse(file.as_bytes()).unwrap_err();
        assert_eq!(error.to_string(), format!("invalid index: {reason}"));
    }
}

#[test]
fn a_file_in_utf_16_is_named_as_such() {
    for file in [b"\xff\xfe{\0}\0", b"\xfe\xff\0{\0}"] {
        let error = IndexDefinition::parse(file).unwrap_err();
        assert_eq!(error.to_string(), "invalid index: the file is in UTF-16; save it as UTF-8");
    }
}

/// Peers of every release must build the same indexes from a stored package.
#[test]
fn one_mark_is_skipped_and_the_generated_name_stays() {
    let file = r#"{"index":{"fields":["ä"]}}"#;
    let parse = |marks: &str| IndexDefinition::parse(format!("{marks}{file}").as_bytes());
    let [plain, marked] = ["", "\u{feff}"].map(|marks| parse(marks).unwrap());
    assert_eq!(marked.text(), file);
    assert!(marked.has_name_of(&plain));
    assert!(parse("\u{feff}\u{feff}").is_err());
    let wide: Vec<u8> = file.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert!(IndexDefinition::parse(&wide).is_err());
}

/// If this fails, stored indexes no longer fit: raise `KEY_FORM`, then change the bytes here.
#[test]
fn entries_keep_their_bytes() {
    let value = r#"{"v":[null,true,-1.5,"Az é_9",{"中":"😀я"}]}"#;
    let entry = entries_of(&[&index("v", r#"["v"]"#)], "k", value.as_bytes()).remove(0).unwrap();
    let hex: String = entry.iter().map(|byte| format!("{byte:02x}")).collect();
    let expect = "060103044007ffffffffffff052b5d0433050a240142880601dc0a000705fa025c0105010500050d4c5c\
                  62f4010601060000006b";
    assert_eq!((weft_query::KEY_FORM, hex.as_str()), (1, expect));
}
