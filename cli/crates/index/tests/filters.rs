//! Filters of transactions over many spans, as they are written and as a migration makes them.

use weft_index::read::{Paging, Period, Transaction, TransactionFilter};
use weft_index::{IndexError, Reader, Time};
use weft_protos::common::Envelope;
use weft_types::ValidationCode::{BadPayload, MvccReadConflict, Valid};

use crate::ledger::Ledger;

const DAY_SECONDS: i64 = 24 * 3600;

/// Eight blocks of 400 unreadable transactions, each with two calls whose clocks disagree.
async fn ledger() -> Ledger {
    let mut ledger = Ledger::new().await;
    for block in 1..=8 {
        let calls = [(block, Valid), (20 - block, MvccReadConflict)].map(|(day, code)| {
            let mut draft = ledger.draft();
            draft.channel_header.timestamp.as_mut().unwrap().seconds = day * DAY_SECONDS;
            (draft.envelope(), code)
        });
        let garbage = Envelope { payload: vec![0xff].into(), signature: vec![1].into() };
        let unreadable = std::iter::repeat_n((garbage, BadPayload), 400);
        ledger.append(calls.into_iter().chain(unreadable));
    }
    ledger.catch_up().await;
    ledger
}

fn all(
    reader: &mut Reader<'_>,
    filter: &TransactionFilter,
    limit: usize,
) -> Result<Vec<Transaction>, IndexError> {
    let mut paging = Paging::first(limit);
    let mut found = Vec::new();
    loop {
        let page = reader.transactions(filter, &paging)?;
        assert!(page.items.len() == limit || page.next.is_none(), "a short page");
        found.extend(page.items);
        paging.cursor = page.next;
        if paging.cursor.is_none() {
            return Ok(found);
        }
    }
}

fn check(reader: &mut Reader<'_>) -> Result<(), IndexError> {
    let every = all(reader, &TransactionFilter::default(), 1000)?;
    let call = every.iter().find(|one| one.chaincode.is_some()).unwrap().clone();
    let msp_id = call.creator.unwrap().msp_id;
    let day = |day: i64| Some(Time::from_millis(day * DAY_SECONDS * 1000));
    let period = Period { from: day(3), until: day(14) };
    let is_within =
        |one: &Transaction| Some(one.time) >= period.from && Some(one.time) < period.until;
    let mut compare = |filter: TransactionFilter, count, matches: &dyn Fn(&Transaction) -> bool| {
        let expected: Vec<_> = every.iter().filter(|one| matches(one)).map(|one| one.at).collect();
        assert_eq!(expected.len(), count, "{filter:?}");
        for limit in [1, 3, 50] {
            let found: Vec<_> =
                all(reader, &filter, limit).unwrap().iter().map(|one| one.at).collect();
            assert_eq!(found, expected, "{filter:?}, {limit} a page");
        }
    };
    let none = TransactionFilter::default;
    compare(TransactionFilter { period, ..none() }, 8, &is_within);
    compare(TransactionFilter { period, valid: Some(false), ..none() }, 2, &|one| {
        is_within(one) && !one.valid
    });
    compare(TransactionFilter { function: call.function.clone(), ..none() }, 16, &|one| {
        one.function == call.function
    });
    compare(TransactionFilter { organization: Some(msp_id.clone()), ..none() }, 16, &|one| {
        one.creator.as_ref().is_some_and(|creator| creator.msp_id == msp_id)
    });
    compare(TransactionFilter { function: Some("Other".to_owned()), period, ..none() }, 0, &|_| {
        false
    });
    Ok(())
}

#[tokio::test]
async fn filters_find_what_a_scan_finds_before_and_after_a_migration() {
    let ledger = ledger().await;
    ledger.read(check).await;
    assert!(ledger.rows("SELECT DISTINCT span FROM call_spans").len() > 2);

    ledger.migrated().await.read(check).await;
}
