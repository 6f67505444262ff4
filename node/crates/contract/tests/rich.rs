//! Rich queries on the ledger in memory.

use weft_contract::testing::{MockCollection, MockLedger};
use weft_contract::{Context, ContractError, Functions, KeyValue};

type Outcome<T> = Result<T, ContractError>;

const BY_SIZE: &str = r#"{"index": {"fields": ["size"]}, "ddoc": "sizes", "name": "size"}"#;
const LARGEST_FIRST: &str = r#"{"selector": {"size": {"$gt": 1}}, "sort": [{"size": "desc"}]}"#;

fn keys(entries: &[KeyValue]) -> String {
    entries.iter().map(|entry| entry.key.as_str()).collect()
}

async fn pages(ctx: &Context, query: &str) -> Outcome<String> {
    let mut pages = Vec::new();
    let mut bookmark = String::new();
    loop {
        let page = ctx.query_page(query, 2, &bookmark).await?;
        pages.push(keys(&page.entries));
        if page.bookmark.is_empty() {
            return Ok(pages.join("|"));
        }
        bookmark = page.bookmark;
    }
}

/// Takes the steps in their order, and returns what the last query found.
async fn run(ctx: Context, steps: String, query: String) -> Outcome<String> {
    let mut found = String::new();
    for step in steps.split(' ') {
        match step {
            "write" => ctx.put_state("z", r#"{"size": 9}"#).await?,
            "query" => found = keys(&ctx.query(&query).await?.collect().await?),
            "pages" => found = pages(&ctx, &query).await?,
            _ => found = keys(&ctx.private_query("deals", &query).await?.collect().await?),
        }
    }
    Ok(found)
}

fn ledger() -> MockLedger {
    let ledger = MockLedger::new("shop", Functions::new().on("Run", run));
    ledger.add_collection(MockCollection::new("deals", ["Org1MSP"]).member_only_read());
    for (key, size) in [("a", 3), ("b", 1), ("c", 4), ("d", 2)] {
        ledger.set_state(key, format!(r#"{{"size": {size}}}"#));
        ledger.set_private("deals", &key.to_uppercase(), format!(r#"{{"size": {size}}}"#));
    }
    ledger.of("other").set_state("e", r#"{"size": 5}"#);
    ledger
}

async fn check(ledger: &MockLedger, steps: &str, query: &str, expected: Result<&str, &str>) {
    match (ledger.evaluate("Run", &[steps, query]).await, expected) {
        (Ok(receipt), Ok(keys)) => assert_eq!(receipt.text(), keys, "{steps}"),
        (Err(error), Err(part)) => assert!(error.to_string().contains(part), "{steps}: {error}"),
        (outcome, _) => panic!("{steps}: {outcome:?}"),
    }
}

#[tokio::test]
async fn a_sort_needs_an_index_of_the_same_keys() {
    let ledger = ledger();
    check(&ledger, "query", r#"{"selector": {"size": {"$gt": 1}}}"#, Ok("acd")).await;
    check(&ledger, "query", LARGEST_FIRST, Err("no_usable_index")).await;
    ledger.add_index(BY_SIZE).unwrap();
    check(&ledger, "query", LARGEST_FIRST, Ok("cad")).await;
    check(&ledger, "private", LARGEST_FIRST, Err("no_usable_index")).await;
    ledger.add_private_index("deals", BY_SIZE).unwrap();
    check(&ledger, "private", LARGEST_FIRST, Ok("CAD")).await;
    ledger.add_index(BY_SIZE.replace(r#"["size"]"#, r#"["color"]"#)).unwrap();
    check(&ledger, "query", LARGEST_FIRST, Err("no_usable_index")).await;
    assert!(ledger.add_index("{}").unwrap_err().to_string().starts_with("invalid index"));
}

#[tokio::test]
async fn pages_end_with_an_empty_bookmark() {
    let ledger = ledger();
    ledger.add_index(BY_SIZE).unwrap();
    check(&ledger, "pages", LARGEST_FIRST, Ok("ca|d|")).await;
    check(&ledger, "pages", r#"{"selector": {"size": 7}}"#, Ok("")).await;
}

#[tokio::test]
async fn pages_and_private_queries_exclude_writes() {
    let ledger = ledger();
    let all = r#"{"selector": {}}"#;
    check(&ledger, "write query write", all, Ok("abcd")).await;
    for read in ["pages", "private"] {
        check(&ledger, &format!("{read} write"), all, Err("may not write")).await;
        check(&ledger, &format!("write {read}"), all, Err("has written may not read")).await;
    }
}

#[tokio::test]
async fn a_private_query_needs_a_members_client_and_peer() {
    let ledger = ledger();
    let all = r#"{"selector": {}}"#;
    ledger.set_peer("Org2MSP");
    check(&ledger, "private", all, Err("this peer is not a member")).await;
    ledger.set_creator("Org2MSP", "");
    check(&ledger, "private", all, Err("does not have read access")).await;
}
