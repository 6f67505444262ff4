//! Above a limit, a query fails with its name.

use weft_query::{
    Dialect, IndexDefinition, Limits, Page, Query, QueryError, Row, Search, Source, SourceError,
    Span, entries_of,
};

use crate::common::{ask, index, keys};

#[track_caller]
fn check(value: &str, selector: &str, expect: &str) {
    let error = ask(&[value], &[], &format!(r#"{{"selector":{selector}}}"#)).unwrap_err();
    assert!(matches!(error, QueryError::Limit { .. }), "{error}");
    assert!(error.to_string().contains(expect), "{error}");
}

fn regex(pattern: &str) -> String {
    format!(r#"{{"v":{{"$regex":"{pattern}"}}}}"#)
}

fn text(length: usize) -> String {
    format!(r#"{{"v":"{}"}}"#, "a".repeat(length))
}

#[test]
fn selectors_have_limits() {
    check("{}", &text(300_000), "the length of the query");
    check("{}", &r#"{"a":"#.repeat(10_000), "the depth");
    check("{}", &format!(r#"{{"$or":[{}1]}}"#, "1,".repeat(10_000)), "the number of conditions");
    check("{}", &format!(r#"{{"{}":1}}"#, "a".repeat(2000)), "the length of a field name");
    let name = "a.".repeat(400);
    let conditions = "1,".repeat(9000);
    check(
        "{}",
        &format!(r#"{{"{name}a":{{"$or":[{conditions}1]}}}}"#),
        "all conditions' field names",
    );
}

#[test]
fn regular_expressions_have_limits() {
    check("{}", &regex("((a{100}){100}){100}"), "the size of the regular expressions");
    check("{}", &regex("a{99999999999999999999999}b"), "the size of the regular expressions");
    check(&text(40), &regex(r"^(a|aa)+(?<!b)\\1b"), "steps back");
    check(&text(60_000), &regex("(?=.*a.{999}c)."), "steps back");
    check("{}", &regex(&"()".repeat(30_000)), "the size of the regular expressions");
    check(&text(100_000), &regex("a{9000}b"), "times the bytes");
}

#[test]
fn patterns_whose_cost_has_no_bound_are_refused() {
    let captures = format!(r"{}\\1", "(.)".repeat(21));
    let cases = [
        ("(?<a>x(?P>a)?)", "a kind of group is not supported"),
        ("(a(?1)?)", "a kind of group is not supported"),
        ("(?x)(?<a>x( ?P>a)?)", "there is nothing to repeat"),
        ("(?:(?=.*x).)*", "cannot be repeated"),
        (&captures, "at most 20 groups"),
    ];
    for (pattern, reason) in cases {
        let error = ask(&[], &[], &format!(r#"{{"selector":{}}}"#, regex(pattern))).unwrap_err();
        assert!(error.to_string().contains(reason), "{pattern}: {error}");
    }
}

#[test]
fn an_index_entry_has_a_limit_and_its_value_is_still_found() {
    let long = |end: &str| format!(r#""{}{end}""#, "a".repeat(10_000));
    let values = ["c", "a", "b"].map(|end| format!(r#"{{"v":{},"w":1}}"#, long(end)));
    let indexes = [index("v", r#"["v","w"]"#)];
    let entry = entries_of(&[&indexes[0]], "key", values[0].as_bytes()).remove(0).unwrap();
    assert_eq!(entry.len(), 4096 + "key".len());
    let query = format!(r#"{{"selector":{{"v":{{"$gte":{}}},"w":1}}}}"#, long("b"));
    assert_eq!(
        keys(&ask(&values.each_ref().map(String::as_str), &indexes, &query).unwrap()),
        "0 2"
    );
}

#[test]
fn a_partial_filter_gives_up_on_a_document_that_would_hold_its_block() {
    let operands = "1,".repeat(1000);
    let filter = format!(r#"{{"v":{{"$elemMatch":{{"$in":[{operands}2]}}}}}}"#);
    let file = format!(r#"{{"index":{{"fields":["_id"],"partial_filter_selector":{filter}}}}}"#);
    let partial = IndexDefinition::parse(file.as_bytes()).unwrap();
    let is_indexed = |elements: usize| {
        let value = format!(r#"{{"v":[{}2]}}"#, "0,".repeat(elements));
        entries_of(&[&partial], "key", value.as_bytes())[0].is_some()
    };
    assert!(is_indexed(100) && !is_indexed(6000));
}

#[test]
fn a_pattern_that_makes_pcre_explode_is_answered() {
    let found =
        ask(&[&text(5000)], &[], &format!(r#"{{"selector":{}}}"#, regex("^(a+)+b"))).unwrap();
    assert_eq!(keys(&found), "");
}

#[test]
fn a_value_that_is_too_deep_has_no_fields() {
    let deep = format!(r#"{{"v":1,"w":{}{}}}"#, "[".repeat(100_000), "]".repeat(100_000));
    assert_eq!(keys(&ask(&[&deep, r#"{"v":1}"#], &[], r#"{"selector":{"v":1}}"#).unwrap()), "1");
}

/// Rows without end.
struct Endless;

impl Source for Endless {
    type Version = ();

    fn rows(&self, _: &Span, limit: usize) -> Result<Vec<Row<()>>, SourceError> {
        Ok(vec![Row { key: "k".to_owned(), value: "{}".into(), version: () }; limit])
    }

    fn rows_of(&self, _: &[&str]) -> Result<Vec<Row<()>>, SourceError> {
        Err("no index".into())
    }

    fn entries(&self, _: usize, _: &Span, _: usize) -> Result<Vec<bytes::Bytes>, SourceError> {
        Err("no index".into())
    }
}

#[test]
fn a_scan_ends_when_its_time_is_used_up() {
    let query = Query::parse(r#"{"selector":{"v":1}}"#, &Limits::default()).unwrap();
    let mut search = Search::new(query, &Page::default(), &[], Dialect::Weft).unwrap();
    let looks = std::cell::Cell::new(0);
    let is_late = || looks.replace(looks.get() + 1) == 3;
    assert!(matches!(search.next(&Endless, &is_late), Err(QueryError::Late)));
    assert!(search.examined() > 0);
}
