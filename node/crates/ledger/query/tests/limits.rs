//! Above a limit, a query fails with its name.

use weft_query::{
    Dialect, Limits, Page, Query, QueryError, Row, Search, Source, SourceError, Span,
};

use crate::common::{ask, keys};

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
}

#[test]
fn regular_expressions_have_limits() {
    check("{}", &regex("((a{100}){100}){100}"), "the size of the regular expressions");
    check("{}", &regex("a{99999999999999999999999}b"), "the size of the regular expressions");
    check(&text(40), &regex(r"^(a|aa)+(?<!b)\\1b"), "steps back");
    check(&text(100_000), &regex("(?=a)b"), "that backtracks");
    check(&text(100_000), &regex("a{9000}b"), "times the bytes");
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
