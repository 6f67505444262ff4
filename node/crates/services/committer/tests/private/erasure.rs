//! What is left of a purged key in the store, and when it goes.

use std::time::{Duration, Instant};

use weft_committer::private::erasure::{Eraser, GRACE, may_be_erased};
use weft_ledger::kv::column::{CHAIN, LAST_PURGE_BLOCK, PEER_COLUMNS};
use weft_ledger::kv::{Batch, Direction, Durability, KeyRange};
use weft_ledger::rwset::TxRwSet;
use weft_rpc::clock;
use weft_types::ParsedPayload;
use weft_types::transaction::ParsedTransaction;

use crate::world::{BOTH, ONE, Peer, SHORT, Tx, World};

const INTERVAL: Duration = Duration::from_secs(600);
/// A collection whose values expire long after these tests.
const LONG: &str = "long";
const KEY: &str = "the name of a person";

/// The columns in which a key or a value has this text.
fn columns_with(peer: &Peer, text: &str) -> Vec<&'static str> {
    let has_it = |bytes: &[u8]| bytes.windows(text.len()).any(|part| part == text.as_bytes());
    let kv = peer.channel.ledger().kv();
    let mut columns = PEER_COLUMNS.to_vec();
    columns.retain(|column| {
        let all = kv.scan(*column, &KeyRange::all(), Direction::Forward, usize::MAX).unwrap();
        all.iter().any(|(key, value)| has_it(key) || has_it(value))
    });
    columns.iter().map(|column| column.name()).collect()
}

async fn commit(world: &mut World, peer: &Peer, tx: Tx) -> u64 {
    let block = peer.channel.ledger().height();
    tx.keep(peer);
    world.order(&[tx.envelope()]);
    peer.reaches(block as usize + 1).await;
    block
}

#[tokio::test(flavor = "multi_thread")]
async fn values_that_were_never_submitted_go_after_the_grace_and_later_ones_stay() {
    let mut world = World::new().await;
    let peer = world.peer(1).await;
    world.define(&[(BOTH, &[1, 2], 0), (ONE, &[1], 0), (SHORT, &[1, 2], 1), (LONG, &[1, 2], 100)]);
    peer.reaches(3).await;
    let ledger = peer.channel.ledger();
    let write = world.tx(LONG, &[(KEY, Some("committed"))]);
    commit(&mut world, &peer, write).await;
    world.tx(LONG, &[(KEY, Some("abandoned"))]).keep(&peer);
    world.tx(LONG, &[("other", Some("unrelated"))]).keep(&peer);
    let mut eraser = Eraser::new(ledger, INTERVAL).unwrap();
    assert_eq!(eraser.erased_below(ledger).unwrap(), ledger.height());
    let purge = world.purge(LONG, KEY);
    let block = commit(&mut world, &peer, purge).await;

    let start = Instant::now();
    for waited in [Duration::ZERO, GRACE - Duration::from_secs(1)] {
        eraser.turn(ledger, || start + waited).unwrap();
        assert!(eraser.erased_below(ledger).unwrap() <= block);
        assert_eq!(columns_with(&peer, KEY), ["expiry", "transient"]);
    }
    eraser.turn(ledger, || start + GRACE).unwrap();
    assert_eq!(eraser.erased_below(ledger).unwrap(), block + 1);
    assert_eq!(columns_with(&peer, KEY), [""; 0]);
    assert_eq!(columns_with(&peer, "unrelated"), ["transient"]);

    // Endorsed after its key's purge, and before that of another key.
    world.tx(LONG, &[(KEY, Some("written again"))]).keep(&peer);
    let purge = world.purge(BOTH, "other");
    let block = commit(&mut world, &peer, purge).await;
    eraser.turn(ledger, || start + INTERVAL).unwrap();
    assert_eq!(eraser.erased_below(ledger).unwrap(), block, "erasures keep their interval");
    eraser.turn(ledger, || start + GRACE + INTERVAL).unwrap();
    assert_eq!(eraser.erased_below(ledger).unwrap(), block + 1);
    assert_eq!(columns_with(&peer, "written again"), ["transient"]);
    peer.channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_that_commits_after_the_erasure_lacks_only_the_purged_value() {
    let mut world = World::new().await;
    let peer = world.peer(1).await;
    peer.reaches(2).await;
    let ledger = peer.channel.ledger();
    let late = world.tx(BOTH, &[(KEY, Some("to be erased")), ("other", Some("to be kept"))]);
    late.keep(&peer);
    let purge = world.purge(BOTH, KEY);
    commit(&mut world, &peer, purge).await;
    let mut eraser = Eraser::new(ledger, INTERVAL).unwrap();
    let start = Instant::now();
    for waited in [Duration::ZERO, GRACE] {
        eraser.turn(ledger, || start + waited).unwrap();
    }
    assert_eq!(eraser.erased_below(ledger).unwrap(), ledger.height());

    world.order(&[late.envelope()]);
    peer.reaches(4).await;
    assert_eq!(peer.value(BOTH, "other"), Some(("to be kept".to_owned(), 3)));
    for text in [KEY, "to be erased"] {
        assert_eq!(columns_with(&peer, text), [""; 0]);
    }
    peer.channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purge_during_the_grace_of_another_gets_its_own() {
    let mut world = World::new().await;
    let peer = world.peer(1).await;
    peer.reaches(2).await;
    let ledger = peer.channel.ledger();
    world.tx(BOTH, &[(KEY, Some("abandoned"))]).keep(&peer);
    world.tx(BOTH, &[("other", Some("on its way"))]).keep(&peer);
    let mut eraser = Eraser::new(ledger, INTERVAL).unwrap();
    let start = Instant::now();
    for (key, waited) in [(KEY, Duration::ZERO), ("other", GRACE)] {
        let purge = world.purge(BOTH, key);
        commit(&mut world, &peer, purge).await;
        eraser.turn(ledger, || start + waited).unwrap();
    }
    assert_eq!(columns_with(&peer, "abandoned"), [""; 0]);
    assert_eq!(columns_with(&peer, "on its way"), ["transient"]);
    assert_eq!(eraser.erased_below(ledger).unwrap(), ledger.height() - 1);
    peer.channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purge_that_an_earlier_release_committed_is_erased() {
    let mut world = World::new().await;
    let peer = world.peer(1).await;
    peer.reaches(2).await;
    let purge = world.purge(BOTH, KEY);
    let block = commit(&mut world, &peer, purge).await;
    let ledger = peer.channel.ledger();
    let mut batch = Batch::new();
    batch.delete(CHAIN, LAST_PURGE_BLOCK.name());
    ledger.kv().write(batch, Durability::Buffered).unwrap();

    let mut eraser = Eraser::new(ledger, INTERVAL).unwrap();
    assert_eq!(eraser.erased_below(ledger).unwrap(), 0);
    eraser.turn(ledger, Instant::now).unwrap();
    assert_eq!(Eraser::new(ledger, INTERVAL).unwrap().erased_below(ledger).unwrap(), block + 1);
    peer.channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_earlier_writes_of_a_purged_key_may_have_lost_their_values() {
    let mut world = World::new().await;
    let peer = world.peer(1).await;
    peer.reaches(2).await;
    let ledger = peer.channel.ledger();
    let [purged, other] = [KEY, "other"].map(|key| {
        let envelope = world.tx(BOTH, &[(key, Some("1"))]).envelope();
        let payload = ParsedPayload::parse(envelope.payload).unwrap();
        let transaction = ParsedTransaction::parse(ledger.suite(), &payload).unwrap();
        TxRwSet::parse(transaction.action.results).unwrap()
    });
    let before = clock::now();
    assert!(!may_be_erased(ledger, &purged, before).unwrap());
    let purge = world.purge(BOTH, KEY);
    commit(&mut world, &peer, purge).await;
    assert!(may_be_erased(ledger, &purged, before).unwrap());
    assert!(!may_be_erased(ledger, &other, before).unwrap());
    let after = clock::now().saturating_add(Duration::from_secs(1));
    assert!(!may_be_erased(ledger, &purged, after).unwrap());
    peer.channels.shutdown().await;
}
