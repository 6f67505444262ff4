use weft_ledger::kv::column::BASE_HASHES;
use weft_ledger::pruning::{Keep, Pruner, Step};
use weft_types::ValidationCode::DuplicateTxid;

use super::open;
use crate::world::{BOTH, ONE, Peer, SHORT, World};

async fn discard_all_but_the_newest(peer: &Peer, world: &World) {
    peer.reaches(world.chain.len()).await;
    let blocks = peer.channel.ledger().blocks();
    let mut pruner = Pruner::new(blocks, Keep { blocks: Some(1), ..Keep::default() }).unwrap();
    while let Step::Due(due) = pruner.step(blocks, 0).unwrap() {
        due.discard().apply(blocks).unwrap();
    }
    assert_eq!(blocks.first_block(), blocks.height() - 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pruned_peer_finds_duplicates_and_writes_the_same_snapshot() {
    let mut world = World::new().await;
    let whole = world.peer(1).await;
    let directory = whole.snapshot(&world).await;
    let joined = world.join_by(&directory).await.unwrap();
    world.new_disk();
    let pruned = world.peer(1).await;
    let early = world.draft();
    world.order(&[early.envelope()]);
    world.define(&[(BOTH, &[1, 2], 0), (ONE, &[1, 2], 0), (SHORT, &[1, 2], 1)]);
    world.order_other();
    for peer in [&joined, &pruned] {
        discard_all_but_the_newest(peer, &world).await;
    }
    pruned.channels.shutdown().await;
    world.order(&[early.envelope()]);
    let expected = open(&whole.snapshot(&world).await);
    for peer in [joined, world.peer_again(1).await] {
        assert_eq!(open(&peer.snapshot(&world).await).metadata(), expected.metadata());
        assert_eq!(peer.codes(5), [DuplicateTxid]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn private_values_are_fetched_after_their_block_is_gone() {
    let mut world = World::new().await;
    let current = world.tx(BOTH, &[("a", Some("1"))]);
    world.order(&[current.envelope(), world.tx(ONE, &[("c", Some("1"))]).envelope()]);
    world.order(&[world.tx(ONE, &[("c", None)]).envelope()]);
    let peer = world.peer(1).await;
    discard_all_but_the_newest(&peer, &world).await;
    assert!(peer.is_missing(BOTH, 2, 0) && !peer.is_missing(ONE, 2, 1));

    world.script.answer_without_id(BOTH, current.bytes);
    world.reconcile_until(&peer, || !peer.is_missing(BOTH, 2, 0)).await;
    assert_eq!(peer.value(BOTH, "a"), Some(("1".to_owned(), 2)));
    assert_eq!(peer.count(BASE_HASHES), 0);
}
