//! A real CouchDB judges rich queries: seeded documents, indexes and queries must give the same keys
//! in the same order, the same values and the same bookmarks, page by page.
//!
//! `WEFT_CASES` is the number of queries, and `WEFT_SEED` the first seed. `WEFT_VERBOSE` shows the
//! queries on which CouchDB itself fails.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

#[path = "../common/mod.rs"]
mod common;
mod generate;
mod server;

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_ledger::indexes::Keyspace;
use weft_ledger::simulator::QueryLimits;
use weft_ledger::{Ledger, StateSearch};
use weft_query::{Dialect, IndexDefinition, Page};

use crate::generate::{Generator, Json};
use crate::server::{CouchDb, Refusal};

const QUERIES_PER_SEED: u64 = 200;
/// Small, so that results span several of Fabric's batches.
const BATCH_ROWS: usize = 16;
/// Pages that are read of one query.
const MAX_PAGES: usize = 3;

/// The keys and values of a page, and its bookmark.
#[derive(Debug, PartialEq)]
struct Answer {
    rows: Vec<(String, serde_json::Value)>,
    bookmark: String,
}

#[derive(Debug, Default)]
struct Tally {
    queries: u64,
    pages: u64,
    with_rows: u64,
    with_index: u64,
    refused: u64,
    /// CouchDB failed with an internal error, so there is nothing to compare.
    unjudged: u64,
    different: u64,
}

#[tokio::test]
async fn queries_give_what_couchdb_gives() {
    let Some(couchdb) = CouchDb::start().await else { return };
    let number = |name, default| std::env::var(name).map_or(default, |text| text.parse().unwrap());
    let first: u64 = number("WEFT_SEED", 0);
    let seeds = number("WEFT_CASES", 1200).div_ceil(QUERIES_PER_SEED);
    let mut tally = Tally::default();
    for seed in first..first + seeds {
        judge_seed(&couchdb, seed, &mut tally).await;
        assert!(tally.different < 10, "{tally:?}");
    }
    println!("{tally:?}");
    assert_eq!(tally.different, 0);
    // The comparison means little unless many queries find something, with an index and without.
    assert!(tally.with_rows > tally.queries / 4, "{tally:?}");
    assert!(tally.with_index > tally.queries / 20, "{tally:?}");
    assert!(tally.unjudged < tally.queries / 10, "{tally:?}");
}

/// Each byte that UTF-8 can have, against each class of a regular expression.
#[tokio::test]
#[ignore = "part of the campaign: the classes change rarely"]
async fn classes_of_regular_expressions_have_couchdbs_bytes() {
    let Some(couchdb) = CouchDb::start().await else { return };
    let codes =
        (1..0x100).chain((0x100..0x1000).step_by(0x40)).chain((0x1000..0x11_0000).step_by(0x1000));
    let documents = codes.filter_map(char::from_u32).map(|character| {
        let document = Json::Object(vec![("v".to_owned(), Json::text(&character.to_string()))]);
        (format!("k{:06x}", u32::from(character)), document)
    });
    let documents: BTreeMap<String, Json> = documents.collect();
    let ledger = common::memory_ledger();
    write(&ledger, documents.iter().map(|(key, value)| (key.as_str(), Some(value))));
    couchdb.create("classes", &documents, &[]).await;
    let escapes = "dDwWsShHvV".chars().map(|letter| format!("\\{letter}"));
    let names =
        "alnum alpha ascii blank cntrl digit graph lower print punct space upper word xdigit";
    let named = names.split(' ').map(|name| format!("[[:{name}:]]"));
    let others = [r"\b", r"\pL", "(?i)[\\xe0-\\xff]", "(?i)[\\xb5]"].map(str::to_owned);
    let mut tally = Tally::default();
    for class in escapes.chain(named).chain(others) {
        for pattern in [format!("^{class}"), format!("{class}\\z")] {
            let condition = Json::of("$regex", Json::text(&pattern));
            let query = Json::of("selector", Json::of("v", condition));
            judge_query(&couchdb, "classes", &ledger, &query, 0, &mut tally).await;
        }
    }
    assert_eq!((tally.different, tally.unjudged), (0, 0));
}

async fn judge_seed(couchdb: &CouchDb, seed: u64, tally: &mut Tally) {
    let mut generator = Generator::new(seed);
    let indexes = generator.indexes();
    let ledger = common::memory_ledger();
    let mut documents = BTreeMap::new();
    // Some indexes follow all writes, and the others are built from the state.
    for defined in [indexes.len() / 2, indexes.len()] {
        define(&ledger, &indexes[..defined]);
        let changes = generator.changes();
        write(&ledger, changes.iter().map(|(key, value)| (key.as_str(), value.as_ref())));
        for (key, value) in changes {
            match value {
                Some(value) => documents.insert(key, value),
                None => documents.remove(&key),
            };
        }
    }
    let database = format!("seed{seed}");
    couchdb.create(&database, &documents, &indexes).await;
    for _ in 0..QUERIES_PER_SEED {
        let query = generator.query();
        judge_query(couchdb, &database, &ledger, &query, generator.page_size(), tally).await;
    }
    couchdb.delete(&database).await;
}

fn define(ledger: &Ledger, indexes: &[Json]) {
    let parse = |index: &Json| (None, IndexDefinition::parse(index.written().as_bytes()).unwrap());
    let definitions: Vec<_> = indexes.iter().map(parse).collect();
    ledger.indexes().define("cc", "package", &definitions).unwrap();
    while ledger.indexes().build_step().unwrap() {}
}

fn write<'a>(ledger: &Ledger, changes: impl Iterator<Item = (&'a str, Option<&'a Json>)>) {
    let results = common::simulate(ledger, |simulator| {
        for (key, value) in changes {
            let value = value.map(Json::written).unwrap_or_default();
            simulator.put_state("cc", key, Bytes::from(value)).unwrap();
        }
    });
    common::commit(ledger, &[results]);
}

async fn judge_query(
    couchdb: &CouchDb,
    database: &str,
    ledger: &Ledger,
    query: &Json,
    size: usize,
    tally: &mut Tally,
) {
    tally.queries += 1;
    let text = query.written();
    let mut page = Page { size, bookmark: String::new() };
    for number in 0..MAX_PAGES {
        tally.pages += 1;
        let ours = ask(ledger, &text, &page, Dialect::CouchDb);
        let (expected, (found, has_index)) = match (couchdb.ask(database, query, &page).await, ours)
        {
            (Ok(expected), Ok(found)) => (expected, found),
            (Err(Refusal::Invalid(_)), Err(_)) => return tally.refused += 1,
            (Err(Refusal::Crashed(reason)), _) => {
                if std::env::var_os("WEFT_VERBOSE").is_some() {
                    println!("{database}: {text}\n  CouchDB fails: {reason}");
                }
                return tally.unjudged += 1;
            }
            (expected, found) => {
                println!("{database}: {text}\n  CouchDB: {expected:?}\n  Weft: {found:?}");
                return tally.different += 1;
            }
        };
        let (native, _) = ask(ledger, &text, &page, Dialect::Weft).unwrap();
        // Only CouchDB's dialect skips again in each batch and on each page.
        let is_first_batch = number == 0 && found.rows.len() < BATCH_ROWS;
        // And only it rounds large integers.
        let rounds = ["900719925474099", "12345678901234567"].iter().any(|it| text.contains(it));
        let is_alike = !rounds && (is_first_batch || query.get("skip").is_none());
        let native = if is_alike { &native } else { &found };
        if let Some(difference) = difference(&expected, &found, native) {
            println!("{database}: {text} {page:?}\n  {difference}");
            return tally.different += 1;
        }
        tally.with_rows += u64::from(number == 0 && !found.rows.is_empty());
        tally.with_index += u64::from(number == 0 && has_index && !found.rows.is_empty());
        if size == 0 || found.rows.is_empty() {
            return;
        }
        page.bookmark = expected.bookmark;
    }
}

/// How the answers in CouchDB's dialect and in Weft's own differ from the expected one.
fn difference(expected: &Answer, found: &Answer, native: &Answer) -> Option<String> {
    let keys = |answer: &Answer| Vec::from_iter(answer.rows.iter().map(|(key, _)| key.clone()));
    for ours in [found, native] {
        if keys(expected) != keys(ours) {
            return Some(format!("CouchDB: {:?}\n  Weft: {:?}", keys(expected), keys(ours)));
        }
        if expected.bookmark != ours.bookmark {
            return Some(format!("CouchDB: {}\n  Weft: {}", expected.bookmark, ours.bookmark));
        }
    }
    let (expected, found) =
        expected.rows.iter().zip(&found.rows).find(|(one, other)| one != other)?;
    Some(format!("CouchDB: {}\n  Weft: {}", expected.1, found.1))
}

/// Weft's answer, and whether it came from an index.
fn ask(
    ledger: &Ledger,
    query: &str,
    page: &Page,
    dialect: Dialect,
) -> Result<(Answer, bool), String> {
    let rich = weft_query::Limits { batch_rows: BATCH_ROWS, ..Default::default() };
    let limits = QueryLimits { rich, dialect, ..QueryLimits::default() };
    let search = StateSearch::open(ledger.state(), Keyspace::new("cc", None), query, page, &limits);
    let mut search = search.map_err(|error| error.to_string())?;
    let mut rows = Vec::new();
    while let Some(row) = search.next(&|| false).map_err(|error| error.to_string())? {
        // CouchDB has a value that is no object as an attachment, beside no fields.
        let fields = serde_json::from_slice(&row.value).unwrap_or_default();
        rows.push((row.key, serde_json::Value::Object(fields)));
    }
    let answer = Answer { rows, bookmark: search.search().bookmark() };
    Ok((answer, search.search().index().is_some()))
}
