//! Blocks and their effect: codes, waiters, state, configuration.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use weft_committer::CommitStatus;
use weft_committer::private::transient::keep;
use weft_config::edit;
use weft_ledger::kv::column::TRANSIENT;
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Direction, KeyRange};
use weft_protos::common::Envelope;
use weft_protos::kvrwset::{KvWrite, KvrwSet};
use weft_protos::rwset::{CollectionPvtReadWriteSet, NsPvtReadWriteSet, TxPvtReadWriteSet};
use weft_testkit::draft::{CHAINCODE, CHANNEL, Draft};
use weft_testkit::{Network, tx};
use weft_types::{ChannelId, ValidationCode, block};

use crate::store::FailingKv;
use crate::world::{SOON, World, codes, reaches, source_error};

#[tokio::test(flavor = "multi_thread")]
async fn blocks_are_committed_and_published() {
    let mut world = World::new(1).await;
    let (channels, channel) = world.joined().await;
    assert_eq!(channel.height(), 1);
    assert_eq!(codes(&channel, 0), [ValidationCode::Valid]);

    let (good, mut bad) = (world.draft("a"), world.draft("b"));
    bad.endorsers.clear();
    let waiting = {
        let channel = Arc::clone(&channel);
        let ids = [good.id(), bad.id()];
        tokio::spawn(async move {
            let both = (channel.commit_status(&ids[0]), channel.commit_status(&ids[1]));
            let (good, bad) = tokio::join!(both.0, both.1);
            [good.unwrap(), bad.unwrap()]
        })
    };
    world.order(&[good.envelope(), bad.envelope(), good.envelope()]);
    let statuses = tokio::time::timeout(SOON, waiting).await.unwrap().unwrap();
    let valid = CommitStatus { block: 1, code: ValidationCode::Valid };
    let failed = CommitStatus { block: 1, code: ValidationCode::EndorsementPolicyFailure };
    assert_eq!(statuses, [valid, failed]);
    assert_eq!(
        codes(&channel, 1),
        [
            ValidationCode::Valid,
            ValidationCode::EndorsementPolicyFailure,
            ValidationCode::DuplicateTxid
        ]
    );
    assert_eq!(channel.commit_status(&good.id()).await.unwrap(), valid, "already committed");
    assert_eq!(channel.waiting(), 0);

    // The same envelope in a later block takes no effect again.
    world.order(&[good.envelope(), world.draft("c").envelope()]);
    reaches(&channel, 3).await;
    assert_eq!(codes(&channel, 2), [ValidationCode::DuplicateTxid, ValidationCode::Valid]);
    assert_eq!(channel.tx_status(&good.id()).unwrap(), Some(valid));
    channels.shutdown().await;
    assert!(channel.fault().is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_chain_is_committed_in_order_and_alike_by_every_peer() {
    let mut world = World::new(2).await;
    world.order_many(60);
    let (channels, channel) = world.joined().await;
    reaches(&channel, 61).await;
    channels.shutdown().await;
    let hash = channel.ledger().commit_hash();

    let other = World { store: Arc::new(MemoryKv::new()), ..world };
    let (channels, channel) = other.joined().await;
    reaches(&channel, 61).await;
    assert_eq!(channel.ledger().commit_hash(), hash);
    channels.shutdown().await;
}

/// A transaction that makes its block too large for the writer to commit alone.
fn large_draft(world: &World, key: &str) -> Draft {
    let mut draft = world.draft("shared");
    draft.set.write(CHAINCODE, key, &"v".repeat(40_000));
    draft
}

#[tokio::test(flavor = "multi_thread")]
async fn large_and_small_blocks_in_turn_are_stored_whole_and_published_in_order() {
    let store = Arc::new(FailingKv::default());
    let mut world = World { store: Arc::clone(&store) as _, ..World::new(1).await };
    let (channels, channel) = world.joined().await;
    let mut ids = Vec::new();
    for number in 1..=24 {
        let key = number.to_string();
        let draft = if number % 3 == 0 { world.draft(&key) } else { large_draft(&world, &key) };
        world.order(&[draft.envelope(), draft.envelope()]);
        ids.push(draft.id());
    }
    for (number, id) in (1..).zip(&ids) {
        let status = tokio::time::timeout(SOON, channel.commit_status(id)).await.unwrap();
        assert_eq!(status.unwrap(), CommitStatus { block: number, code: ValidationCode::Valid });
        let published = channel.read_block(number).await.unwrap().unwrap();
        let stored = channel.ledger().blocks().get(number).unwrap().unwrap();
        assert!(stored == published.block().encode_to_vec(), "block {number}");
        assert_eq!(codes(&channel, number), [ValidationCode::Valid, ValidationCode::DuplicateTxid]);
    }
    assert!(!store.unsynced.load(Ordering::SeqCst), "published blocks are on disk");
    assert_eq!(channel.ledger().history(CHAINCODE, "shared").count(), 16);
    channels.shutdown().await;
    assert!(channel.fault().is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_written_block_is_not_published_if_its_sync_fails() {
    let store = Arc::new(FailingKv::default());
    let mut world = World { store: Arc::clone(&store) as _, ..World::new(1).await };
    let (channels, channel) = world.joined().await;
    store.fail_sync.store(true, Ordering::SeqCst);
    let draft = large_draft(&world, "a");
    world.order(&[draft.envelope()]);
    let fault = tokio::time::timeout(SOON, channel.faulted()).await.unwrap();
    assert_eq!(fault.block, 1);
    assert!(fault.reason.contains("failed to sync the block"), "{fault}");
    assert_eq!([channel.ledger().height(), channel.height()], [2, 1]);
    assert!(channel.commit_status(&draft.id()).await.is_err());
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_in_flight_see_each_other() {
    let mut world = World::new(1).await;
    // Slow writes, so that blocks are validated before earlier ones are stored.
    let delay = Duration::from_millis(5);
    let store = Arc::new(FailingKv { delay, ..FailingKv::default() });
    world.store = store.clone();
    let mut repeated = world.draft("repeated").envelope();
    for number in 1..=40 {
        let mut counts = world.draft("counter");
        let before = (number > 1).then_some((number - 1, 0));
        counts.set.read(CHAINCODE, "counter", before);
        let mut stale = world.draft("stale");
        stale.set.read(CHAINCODE, "counter", before);
        let mut owns = world.draft(&format!("own{number}"));
        owns.set.write_policy(CHAINCODE, &format!("own{number}"), "OR('Org2MSP.peer')");
        let intrudes = world.draft(&format!("own{}", number - 1));
        let next = world.draft("repeated").envelope();
        let block = [
            counts.envelope(),
            stale.envelope(),
            owns.envelope(),
            intrudes.envelope(),
            repeated,
            next.clone(),
        ];
        world.order(&block);
        repeated = next;
    }
    let (channels, channel) = world.joined().await;
    reaches(&channel, 41).await;
    assert!(!store.unsynced.load(Ordering::SeqCst), "published blocks are on disk");
    use ValidationCode::{DuplicateTxid, EndorsementPolicyFailure, MvccReadConflict, Valid};
    assert_eq!(codes(&channel, 1), [Valid, MvccReadConflict, Valid, Valid, Valid, Valid]);
    for number in 2..=40 {
        assert_eq!(
            codes(&channel, number),
            [Valid, MvccReadConflict, Valid, EndorsementPolicyFailure, DuplicateTxid, Valid],
            "block {number}"
        );
    }
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_resumes_at_the_same_height() {
    let mut world = World::new(1).await;
    world.order_many(5);
    let (channels, channel) = world.joined().await;
    reaches(&channel, 6).await;
    channels.shutdown().await;
    drop(channel);

    let channels = world.channels();
    channels.open_existing(vec![ChannelId::new(CHANNEL).unwrap()]).await;
    let channel = channels.get_str(CHANNEL).unwrap();
    assert_eq!(channel.height(), 6);
    world.order_many(5);
    reaches(&channel, 11).await;
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn private_values_of_valid_transactions_enter_the_private_state() {
    let mut world = World::new(1).await;
    let (channels, channel) = world.joined().await;
    let collection = "_implicit_org_Org1MSP";
    let private = |value: &str| {
        let writes = KvrwSet {
            writes: vec![KvWrite {
                key: "key".into(),
                value: Bytes::copy_from_slice(value.as_bytes()),
                is_delete: false,
            }],
            ..Default::default()
        };
        let rwset: Bytes = writes.encode_to_vec().into();
        let hash = Bytes::copy_from_slice(&weft_testkit::suite().hash(&rwset));
        let part = CollectionPvtReadWriteSet { collection_name: collection.into(), rwset };
        let part =
            NsPvtReadWriteSet { namespace: CHAINCODE.into(), collection_pvt_rwset: vec![part] };
        (TxPvtReadWriteSet { ns_pvt_rwset: vec![part], ..Default::default() }, hash)
    };
    let mut draft = world.draft("public");
    let (values, hash) = private("private");
    draft.set.write_hash(CHAINCODE, collection, "key");
    draft.set.namespace(CHAINCODE).2[0].private_hash = hash;
    // An earlier simulation of the same proposal had another result.
    let (others, _) = private("other");
    keep(channel.ledger(), &draft.id(), &others).unwrap();
    keep(channel.ledger(), &draft.id(), &values).unwrap();

    let mut failing = world.draft("failing");
    let (values, hash) = private("never");
    failing.set.write_hash(CHAINCODE, collection, "another");
    failing.set.namespace(CHAINCODE).2[0].private_hash = hash;
    failing.endorsers.clear();
    keep(channel.ledger(), &failing.id(), &values).unwrap();

    world.order(&[draft.envelope(), failing.envelope()]);
    reaches(&channel, 2).await;
    assert_eq!(
        codes(&channel, 1),
        [ValidationCode::Valid, ValidationCode::EndorsementPolicyFailure]
    );
    let state = channel.ledger().state();
    let found = state.get_private(CHAINCODE, collection, "key").unwrap().unwrap();
    assert_eq!(found.value, "private");
    let kept = channel.ledger().kv().scan(TRANSIENT, &KeyRange::all(), Direction::Forward, 9);
    assert!(kept.unwrap().is_empty(), "the transient store is empty");
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_configuration_takes_effect_and_changes_the_orderer() {
    let mut world = World::new(2).await;
    let (channels, channel) = world.joined().await;
    let second = world.network.orderers[1].endpoint.clone();
    let block = world.configure(|config| {
        edit::set_endpoints(config, "OrdererMSP", &[second]).unwrap();
        let org = weft_testkit::Org::new("Org3MSP");
        edit::add_application_org(config, &Network::org_profile(&org)).unwrap();
    });
    let mut sequence = channel.config_watch();
    world.send(&block);
    reaches(&channel, 2).await;
    assert_eq!(codes(&channel, 1), [ValidationCode::Valid]);
    assert_eq!(*sequence.borrow_and_update(), 1);
    assert_eq!(channel.bundle().sequence(), 1);
    assert_eq!(channel.bundle().application().unwrap().orgs.len(), 3);
    // Only the second orderer has the next block.
    let draft = world.draft("after").envelope();
    let next = world.next(&[draft]);
    world.orderers[1].push(next);
    reaches(&channel, 3).await;
    channels.shutdown().await;

    let channels = world.channels();
    channels.open_existing(vec![ChannelId::new(CHANNEL).unwrap()]).await;
    assert_eq!(channels.get_str(CHANNEL).unwrap().bundle().sequence(), 1);
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_configuration_whose_orderers_are_gone_is_passed() {
    let mut world = World::new(1).await;
    let gone = weft_config::Endpoint::new("127.0.0.1", 9);
    let block =
        world.configure(|config| edit::set_endpoints(config, "OrdererMSP", &[gone]).unwrap());
    world.send(&block);
    world.order_many(2);
    let (channels, channel) = world.joined().await;
    reaches(&channel, 4).await;
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unauthorized_configuration_is_refused() {
    let mut world = World::new(1).await;
    let (channels, channel) = world.joined().await;
    // Signed by an orderer, but no policy authorizes its update.
    let block = world.configure(|config| {
        edit::add_application_org(
            config,
            &Network::org_profile(&weft_testkit::Org::new("Org3MSP")),
        )
        .unwrap();
    });
    let raw = block::transactions(&block)[0].clone();
    let envelope = Envelope::decode(raw).unwrap();
    let mut parsed = weft_types::ParsedEnvelope::from_envelope(envelope).unwrap();
    let mut config =
        weft_protos::common::ConfigEnvelope::decode(parsed.payload.data.clone()).unwrap();
    config.config.as_mut().unwrap().sequence += 1;
    parsed.payload.data = config.encode_to_vec().into();
    let orderer = &world.network.orderers[0].identity;
    let forged = weft_config::update::config_envelope(
        &ChannelId::new(CHANNEL).unwrap(),
        &config,
        orderer,
        weft_testkit::clock::NOW,
        tx::nonce(),
    )
    .unwrap();
    let forged = tx::next_block(&world.chain[0], 1, &[forged], orderer);
    world.orderers[0].push(forged);
    source_error(&channel, "failed to verify config block 1").await;
    assert_eq!(channel.height(), 1);
    assert_eq!(channel.bundle().sequence(), 0);
    assert!(channel.fault().is_none());
    channels.shutdown().await;
}
