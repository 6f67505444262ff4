use std::fs;

use serde_json::{Value, json};
use weft_base::report;
use weft_ledger::kv::column::{BASE_HASHES, FORMAT, INVENTORY, MISSING_PRIVATE};
use weft_ledger::kv::{Batch, Durability};
use weft_testkit::draft::CHAINCODE;
use weft_types::ValidationCode::{
    DuplicateTxid, EndorsementPolicyFailure, MvccReadConflict, Valid,
};

use super::open;
use crate::world::{BOTH, ONE, Peer, SHORT, World};

#[tokio::test(flavor = "multi_thread")]
async fn later_blocks_are_validated_as_by_a_peer_with_all_blocks() {
    weft_testkit::rerun_on_gm();
    let mut world = World::new().await;
    let mut early = world.draft();
    early.set.write(CHAINCODE, "read", "1");
    early.set.write(CHAINCODE, "guarded", "1");
    early.set.write_policy(CHAINCODE, "guarded", "OR('Org2MSP.peer')");
    world.order(&[early.envelope(), world.tx(SHORT, &[("brief", Some("1"))]).envelope()]);
    let whole = world.peer(1).await;
    let directory = whole.snapshot(&world).await;
    world.join_by(&directory).await.unwrap().channels.shutdown().await;
    let joined = world.peer_again(1).await;
    assert_eq!(open(&joined.snapshot(&world).await).metadata(), open(&directory).metadata());

    let mut unendorsed = world.draft();
    unendorsed.set.write(CHAINCODE, "guarded", "2");
    let [stale, fresh] = [(1, 0), (2, 0)].map(|version| {
        let mut draft = world.draft();
        draft.set.read(CHAINCODE, "read", Some(version));
        draft.set.write(CHAINCODE, "read", "2");
        draft
    });
    world.order(&[early, unendorsed, stale, fresh].map(|draft| draft.envelope()));
    joined.reaches(4).await;
    assert_eq!(joined.codes(3), [DuplicateTxid, EndorsementPolicyFailure, MvccReadConflict, Valid]);
    assert_eq!(joined.hash(SHORT, "brief"), Some(2));

    joined.channels.shutdown().await;
    world.define(&[(BOTH, &[1, 2], 0), (ONE, &[1, 2], 0), (SHORT, &[1, 2], 1)]);
    let joined = world.peer_again(1).await;
    let own = open(&joined.snapshot(&world).await);
    assert!(own.metadata().commit_hash.is_some() && own.metadata().tree_chain.is_some());
    assert_eq!(own.metadata(), open(&whole.snapshot(&world).await).metadata());
    assert_eq!(joined.hash(SHORT, "brief"), None);
    assert_eq!(joined.count(BASE_HASHES) + joined.count(MISSING_PRIVATE), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_before_the_snapshot_fails_with_the_first_block() {
    let mut world = World::new().await;
    let early = world.draft();
    world.order(&[early.envelope()]);
    let directory = world.peer(1).await.snapshot(&world).await;
    let joined = world.join_by(&directory).await.unwrap();
    world.order_other();
    joined.reaches(4).await;

    let ledger = joined.channel.ledger();
    for error in [
        report(&joined.channel.block(2).unwrap_err()),
        report(&joined.channel.commit_status(&early.id()).await.unwrap_err()),
        report(&ledger.transaction(&early.id()).unwrap_err()),
        report(&ledger.history(CHAINCODE, "public").next().unwrap().unwrap_err()),
    ] {
        assert!(error.ends_with("joined by a snapshot: its first block is 3"), "{error}");
    }
    assert_eq!(ledger.info().bootstrapping_snapshot_info.unwrap().last_block_in_snapshot, 2);
    assert_eq!(FORMAT.get(&**ledger.kv()).unwrap(), Some(2), "earlier releases refuse it");
    let again = joined.channels.join_by_snapshot(open(&directory), String::new()).await;
    assert!(again.unwrap_err().to_string().ends_with("has joined it already"));
}

#[tokio::test(flavor = "multi_thread")]
async fn without_the_fields_of_weft_a_peer_commits_alike_and_keeps_no_trees() {
    let mut world = World::new().await;
    let whole = world.peer(1).await;
    let directory = whole.snapshot(&world).await;
    let path = directory.join("_snapshot_additional_metadata.json");
    let all: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    let of_fabric = json!({
        "snapshot_hash": all["snapshot_hash"],
        "last_block_commit_hash": all["last_block_commit_hash"],
    });
    fs::write(&path, of_fabric.to_string()).unwrap();
    let joined = world.join_by(&directory).await.unwrap();
    world.order_other();
    joined.reaches(3).await;
    whole.reaches(3).await;
    joined.channels.shutdown().await;

    let joined = world.peer_again(1).await;
    assert_eq!(joined.channel.block(2).unwrap(), whole.channel.block(2).unwrap());
    assert_eq!(joined.channel.ledger().tree(2).unwrap(), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn private_values_are_fetched_and_only_proven_ones_are_kept() {
    let mut world = World::new().await;
    let first = world.tx(BOTH, &[("a", Some("1")), ("b", Some("1")), ("purged", Some("1"))]);
    world.order(&[first.envelope(), world.tx(ONE, &[("c", Some("1"))]).envelope()]);
    world.order(&[world.purge(BOTH, "purged").envelope()]);
    let directory = world.peer(1).await.snapshot(&world).await;
    let joined = world.join_by(&directory).await.unwrap();
    world.order(&[world.tx(ONE, &[("c", None)]).envelope()]);
    joined.reaches(5).await;

    let incomplete = world.tx(BOTH, &[("a", Some("1"))]);
    let forged = world.tx(BOTH, &[("a", Some("1")), ("b", Some("2"))]);
    for wrong in [incomplete, forged] {
        world.script.answer_without_id(BOTH, wrong.bytes);
        world.script.asked.lock().clear();
        world.reconcile_until(&joined, || world.script.asked.lock().len() > 2).await;
        assert!(joined.is_missing(BOTH, 2, 0) && joined.value(BOTH, "b").is_none());
    }
    assert_eq!(joined.value(BOTH, "a"), Some(("1".to_owned(), 2)), "each value proves itself");
    assert!(!joined.is_missing(ONE, 2, 1), "a value that was deleted since is not wanted");

    world.script.answer_without_id(BOTH, first.bytes);
    world.reconcile_until(&joined, || !joined.is_missing(BOTH, 2, 0)).await;
    assert_eq!(joined.value(BOTH, "b"), Some(("1".to_owned(), 2)));
    let proven = world.tx(BOTH, &[("a", Some("1")), ("b", Some("1"))]);
    assert_eq!(joined.writes(BOTH, 2, 0), Some(proven.bytes));
    assert_eq!(joined.count(BASE_HASHES), 0);
}

/// A peer that joined after block 2 wrote the key `deed` and block 3 set its policy. Other members
/// answer with the writes of block 3, as Fabric's peers do.
async fn join_after_a_policy(world: &mut World) -> Peer {
    world.order(&[world.tx(BOTH, &[("deed", Some("kept"))]).envelope()]);
    let mut policy = world.tx(BOTH, &[]);
    policy.set_policy("deed", "OR('Org2MSP.peer')");
    world.order(&[policy.envelope()]);
    let source = world.peer(1).await;
    let directory = source.snapshot(world).await;
    source.channels.shutdown().await;
    world.script.answer_without_id(BOTH, policy.bytes);
    world.script.asked.lock().clear();
    world.new_metrics();
    world.join_by(&directory).await.unwrap()
}

async fn lacks_the_deed_until_it_comes(world: &World, peer: &Peer) {
    assert_eq!(world.lacking(), Some(1), "before any search");
    world.reconcile_until(peer, || world.script.asked.lock().len() > 2).await;
    assert_eq!((world.lacking(), peer.value(BOTH, "deed")), (Some(1), None));
    let asked = world.script.asked.lock()[0][0].clone();
    assert_eq!(asked.id.block, 3);
    assert!(asked.proof.wanted_keys().eq([&crate::world::hash(b"deed")]));

    world.script.answer_without_id(BOTH, world.tx(BOTH, &[("deed", Some("kept"))]).bytes);
    world.reconcile_until(peer, || world.lacking() == Some(0)).await;
    assert_eq!(peer.value(BOTH, "deed"), Some(("kept".to_owned(), 3)));
    assert_eq!(peer.count(BASE_HASHES) + peer.count(MISSING_PRIVATE), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_policy_does_not_pass_for_the_value_of_its_key() {
    let mut world = World::new().await;
    let joined = join_after_a_policy(&mut world).await;
    lacks_the_deed_until_it_comes(&world, &joined).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_value_whose_record_an_earlier_release_deleted_is_fetched() {
    let mut world = World::new().await;
    join_after_a_policy(&mut world).await.channels.shutdown().await;
    let mut forget = Batch::new();
    for column in [MISSING_PRIVATE.raw(), BASE_HASHES.raw(), INVENTORY] {
        forget.delete_range(column, vec![0_u8], vec![0xff_u8]);
    }
    world.store.write(forget, Durability::Synced).unwrap();
    world.new_metrics();
    let upgraded = world.peer_again(1).await;
    lacks_the_deed_until_it_comes(&world, &upgraded).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_chain_without_commit_hashes_drops_that_of_another_peer() {
    let mut world = World::new().await;
    let directory = world.peer(1).await.snapshot(&world).await;
    let hash = open(&directory).metadata().hash.to_string();
    let additional = json!({"snapshot_hash": hash, "last_block_commit_hash": ""});
    fs::write(directory.join("_snapshot_additional_metadata.json"), additional.to_string())
        .unwrap();
    let joined = world.join_by(&directory).await.unwrap();
    let signer = &world.network.orderers[0].identity;
    let mut block =
        weft_testkit::tx::next_block(&world.chain[1], 0, &[world.draft().envelope()], signer);
    weft_types::block::metadata::set_commit_hash(&mut block, &[7; 32]);
    world.orderer.push(block);
    joined.reaches(3).await;
    joined.channels.shutdown().await;
    assert_eq!(world.peer_again(1).await.channel.height(), 3);
}
