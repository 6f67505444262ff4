//! What transactions do to the index, hostile ones too.

use bytes::Bytes;
use weft_index::read::{KeyFilter, Paging, Shown, Space, TransactionFilter};
use weft_protos::common::Envelope;
use weft_types::ValidationCode::{BadPayload, BadProposalTxid, EndorsementPolicyFailure, Valid};

use crate::ledger::Ledger;

fn space() -> Space {
    Space { chaincode: "asset".to_owned(), collection: None }
}

#[tokio::test]
async fn the_state_has_the_last_valid_write_of_each_key() {
    let mut ledger = Ledger::new().await;
    let writes = [
        ("a", "1", Valid),
        ("b", "1", Valid),
        ("a", "2", Valid),
        ("b", "", Valid),
        ("a", "3", EndorsementPolicyFailure),
    ];
    let transactions = writes.map(|(key, value, code)| (ledger.write(key, value), code));
    ledger.append(transactions);
    ledger.catch_up().await;
    let entries = ledger
        .read(|reader| reader.keys(&space(), &KeyFilter::default(), &Paging::first(9)))
        .await
        .items;
    let found: Vec<_> =
        entries.iter().map(|entry| (entry.key.key.as_str(), entry.value.text.as_deref())).collect();
    assert_eq!(found, [("a", Some("2"))]);
}

#[tokio::test]
async fn private_values_that_did_not_come_are_counted_until_they_are_erased() {
    let mut ledger = Ledger::new().await;
    ledger.collections = vec!["asset/prices".to_owned()];
    let writes = [("a", Valid), ("a", Valid), ("b", Valid), ("c", EndorsementPolicyFailure)];
    let transactions = writes.map(|(key, code)| {
        let mut draft = ledger.draft();
        draft.set.write_hash("asset", "prices", key);
        (draft.envelope(), code)
    });
    ledger.append(transactions);
    ledger.catch_up().await;
    let absent = async |ledger: &Ledger| {
        let shown = Shown(ledger.collections.clone());
        let prices = Space { collection: Some("prices".to_owned()), ..space() };
        ledger.read(move |reader| reader.showing(shown).namespace(prices)).await.absent_values
    };
    assert_eq!(absent(&ledger).await, Some(2));
    let ledger = ledger.migrated().await;
    assert_eq!(absent(&ledger).await, Some(2));
    let channel = weft_testkit::draft::CHANNEL;
    ledger.index.erase_private(channel, ("asset", "prices"), 2).await.unwrap();
    assert_eq!(absent(&ledger).await, None);
}

#[tokio::test]
async fn malformed_transactions_get_rows_and_take_no_valid_ones_id() {
    let mut ledger = Ledger::new().await;
    let valid = ledger.draft();
    let id = valid.id();
    let mut impostor = ledger.draft();
    impostor.tx_id = Some(id.clone());
    let mut odd = ledger.draft();
    odd.tx_id = Some("\0".repeat(5000));
    odd.results = Some(Bytes::from_static(b"\xff"));
    let garbage =
        Envelope { payload: Bytes::from_static(b"\xff\xff"), signature: Bytes::from_static(b"x") };
    ledger.append([
        (impostor.envelope(), BadProposalTxid),
        (odd.envelope(), BadProposalTxid),
        (garbage, BadPayload),
        (valid.envelope(), Valid),
    ]);
    ledger.catch_up().await;
    let filter = TransactionFilter { valid: Some(false), ..TransactionFilter::default() };
    let invalid =
        ledger.read(move |reader| reader.transactions(&filter, &Paging::first(9))).await.items;
    assert_eq!(
        invalid.iter().map(|one| one.code.as_str()).collect::<Vec<_>>(),
        ["BAD_PAYLOAD", "BAD_PROPOSAL_TXID", "BAD_PROPOSAL_TXID"]
    );
    assert_eq!(ledger.read(move |reader| reader.transaction(&id)).await.unwrap().at.position, 3);
}

const SELECTOR: &str = r#"{"n": 1}"#;

/// The keys 0 to 7 match [`SELECTOR`], and five of their values fill a page.
async fn ledger_of_large_values() -> Ledger {
    let mut ledger = Ledger::new().await;
    let value = format!(r#"{{"n": 1, "text": "{}"}}"#, "x".repeat(900_000));
    for number in 0..8 {
        ledger.append([(ledger.write(&number.to_string(), &value), Valid)]);
    }
    ledger.catch_up().await;
    ledger
}

/// The keys of each page, joined.
async fn pages(ledger: &Ledger, selector: Option<&'static str>) -> Vec<String> {
    let mut paging = Paging::first(100);
    let mut pages = Vec::new();
    while pages.is_empty() || paging.cursor.is_some() {
        let asked = paging.clone();
        let page = ledger.read(move |reader| match selector {
            Some(selector) => reader.select(&space(), &KeyFilter::default(), selector, &asked),
            None => reader.keys(&space(), &KeyFilter::default(), &asked),
        });
        let page = page.await;
        pages.push(page.items.into_iter().map(|entry| entry.key.key).collect());
        paging.cursor = page.next;
    }
    pages
}

#[tokio::test]
async fn pages_of_large_values_are_short_and_lose_no_key() {
    let ledger = ledger_of_large_values().await;
    for selector in [None, Some(SELECTOR)] {
        assert_eq!(pages(&ledger, selector).await, ["01234", "567"], "{selector:?}");
    }
}

#[tokio::test]
async fn a_page_of_large_matches_is_short_when_many_keys_lie_between_them() {
    let mut ledger = ledger_of_large_values().await;
    let between: Vec<_> =
        (0..1000).map(|number| (ledger.write(&format!("3-{number}"), "{}"), Valid)).collect();
    ledger.append(between);
    ledger.catch_up().await;
    assert_eq!(pages(&ledger, Some(SELECTOR)).await, ["01234", "567"]);
}
