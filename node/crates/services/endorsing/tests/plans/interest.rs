//! The policies that a transaction's writes fall under, by the policies of the keys before it.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use weft_endorsing::interest;
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Batch, Durability};
use weft_ledger::state::metadata::{Metadata, VALIDATION_PARAMETER, encode, to_entries};
use weft_ledger::updates::Update;
use weft_ledger::{Ledger, Simulator, UpdateBatch, Version};
use weft_msp::policy::dsl;
use weft_protos::peer::ChaincodeCall;
use weft_types::ChannelId;

use crate::principals::text;

/// The metadata of a key that `org` alone endorses; of one whose policy was taken back, for none.
fn policy(org: &str) -> Metadata {
    let policy = match org {
        "" => Bytes::new(),
        org => dsl::parse(&format!("OR('{org}.peer')")).unwrap().encode_to_vec().into(),
    };
    [(VALIDATION_PARAMETER.to_owned(), policy)].into()
}

/// Public and private keys `a` and `b`, which A and B alone endorse, `free` with no policy, and
/// `cleared`, whose policy is empty.
fn ledger() -> Ledger {
    let ledger = Ledger::open(Arc::new(MemoryKv::new()), ChannelId::new("ch").unwrap()).unwrap();
    let mut updates = UpdateBatch::new();
    for (key, org) in [("a", Some("A")), ("b", Some("B")), ("free", None), ("cleared", Some(""))] {
        let update = Update {
            value: Some(Bytes::from_static(b"1")),
            metadata: org.map(|org| encode(&to_entries(&policy(org)))).unwrap_or_default(),
            version: Version::new(1, 0),
        };
        updates.put("cc", key, update.clone());
        let hash = weft_testkit::suite().hash(key.as_bytes());
        updates.put_hash("cc", "own", Bytes::copy_from_slice(&hash), update);
    }
    let mut batch = Batch::new();
    updates.write_to(&mut batch);
    ledger.kv().write(batch, Durability::Buffered).unwrap();
    ledger
}

/// One line for each call: what of the chaincode, and the principals of the keys' policies.
fn shown(call: &ChaincodeCall) -> String {
    let what = match call.collection_names.as_slice() {
        [] if call.disregard_namespace_policy => "keys".to_owned(),
        [] => "chaincode".to_owned(),
        names => names.join(","),
    };
    let reads =
        if call.collection_names.is_empty() || call.no_private_reads { "" } else { " read" };
    let keys = call.key_policies.iter();
    let mut keys: Vec<_> = keys
        .map(|policy| text(&weft_endorsing::discovery::principals::sets(policy).unwrap()))
        .collect();
    keys.sort();
    format!("{what}{reads} {}", keys.join("+")).trim_end().to_owned()
}

fn check(run: impl FnOnce(&mut Simulator), expected: &[&str]) {
    let ledger = ledger();
    let mut simulator = ledger.simulator();
    run(&mut simulator);
    let results = simulator.finish();
    let rwset = weft_ledger::rwset::TxRwSet::from_proto(results.public.clone()).unwrap();
    let interest = interest::of("cc", &rwset, &results, &ledger.state()).unwrap();
    assert!(interest.chaincodes.iter().all(|call| call.name == "cc"));
    assert_eq!(interest.chaincodes.iter().map(shown).collect::<Vec<_>>(), expected);
}

fn value() -> Bytes {
    Bytes::from_static(b"2")
}

#[test]
fn public_keys_with_policies_of_their_own() {
    check(|tx| tx.put_state("cc", "free", value()).unwrap(), &["chaincode"]);
    check(|tx| tx.put_state("cc", "cleared", value()).unwrap(), &["chaincode"]);
    check(|tx| tx.put_state("cc", "a", value()).unwrap(), &["keys A.peer"]);
    check(|tx| tx.put_state_metadata("cc", "a", &policy("B")).unwrap(), &["keys A.peer"]);
    check(
        |tx| {
            tx.delete_state("cc", "a").unwrap();
            tx.put_state("cc", "new", value()).unwrap();
        },
        &["chaincode A.peer"],
    );
}

#[test]
fn private_keys_with_policies_of_their_own() {
    check(|tx| tx.put_private("cc", "own", "free", value()).unwrap(), &["own"]);
    check(|tx| tx.put_private("cc", "own", "cleared", value()).unwrap(), &["own"]);
    check(|tx| tx.put_private("cc", "own", "a", value()).unwrap(), &["keys A.peer"]);
    check(|tx| tx.put_private("cc", "own", "a", Bytes::new()).unwrap(), &["keys A.peer"]);
    check(|tx| tx.purge_private("cc", "own", "a").unwrap(), &["keys A.peer"]);
    let change = policy("B");
    check(|tx| tx.put_private_metadata("cc", "own", "a", &change).unwrap(), &["keys A.peer"]);
    // Another collection's key of the same name has no policy.
    check(|tx| tx.put_private("cc", "other", "a", value()).unwrap(), &["other"]);
}

#[test]
fn all_written_keys_count() {
    check(
        |tx| {
            tx.put_state("cc", "a", value()).unwrap();
            for key in ["free", "b", "a"] {
                tx.put_private("cc", "own", key, value()).unwrap();
            }
        },
        &["keys A.peer+B.peer", "own"],
    );
}

#[test]
fn hashes_that_are_only_read_need_the_chaincodes_policy() {
    check(|tx| assert!(tx.get_private_hash("cc", "own", "a").unwrap().is_some()), &["chaincode"]);
}
