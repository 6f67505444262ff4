//! The gauge of the current values that a peer lacks.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;
use weft_committer::reconcile;

use crate::world::{BOTH, ONE, SHORT, SOON, World};

#[tokio::test(flavor = "multi_thread")]
async fn the_gauge_follows_commits_and_restarts_without_a_search() {
    let mut world = World::new().await;
    assert_eq!(world.lacking(), None);
    let peer = world.peer(1).await;
    assert_eq!(world.lacking(), Some(0));
    let first = world.tx(BOTH, &[("a", Some("1")), ("b", Some("1"))]);
    let mut invalid = world.tx(BOTH, &[("c", Some("1"))]);
    invalid.draft.endorsers.clear();
    world.order(&[first.envelope(), invalid.envelope()]);
    peer.reaches(3).await;
    assert_eq!(world.lacking(), Some(2));

    let again = world.tx(BOTH, &[("a", Some("2"))]);
    again.keep(&peer);
    world.order(&[again.envelope()]);
    peer.reaches(4).await;
    assert_eq!(world.lacking(), Some(1));

    peer.channels.shutdown().await;
    drop(peer);
    world.new_metrics();
    let peer = world.peer_again(1).await;
    assert_eq!(world.lacking(), Some(1));
    world.order(&[world.purge(BOTH, "b").envelope()]);
    peer.reaches(5).await;
    assert_eq!(world.lacking(), Some(0));
    peer.channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_collection_counts_while_the_peer_is_its_member() {
    let mut world = World::new().await;
    let peer = world.peer(2).await;
    world.order(&[world.tx(ONE, &[("a", Some("1"))]).envelope()]);
    peer.reaches(3).await;
    assert_eq!(world.lacking(), Some(0));
    world.define(&[(BOTH, &[1, 2], 0), (ONE, &[1, 2], 0), (SHORT, &[1, 2], 1)]);
    peer.reaches(4).await;
    assert_eq!(world.lacking(), Some(1));
    world.define(&[(BOTH, &[1, 2], 0), (ONE, &[1], 0), (SHORT, &[1, 2], 1)]);
    peer.reaches(5).await;
    assert_eq!(world.lacking(), Some(0));
    peer.channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_with_all_blocks_takes_current_values_from_a_part_of_the_writes() {
    weft_testkit::rerun_on_gm();
    let mut world = World::new().await;
    let first = world.tx(BOTH, &[("order", Some("kept")), ("total", Some("1"))]);
    let second = world.tx(BOTH, &[("total", Some("2"))]);
    world.order(&[first.envelope()]);
    world.order(&[second.envelope()]);
    // All that a peer has which joined by a snapshot.
    world.script.answer(&first, world.tx(BOTH, &[("order", Some("kept"))]).bytes);
    world.script.answer(&second, second.bytes.clone());
    let peer = world.peer(1).await;
    assert_eq!(world.lacking(), Some(1));

    world.reconcile_until(&peer, || world.lacking() == Some(0)).await;
    assert_eq!(peer.value(BOTH, "order"), Some(("kept".into(), 2)));
    assert_eq!(peer.value(BOTH, "total"), Some(("2".into(), 3)));
    assert_eq!(peer.writes(BOTH, 2, 0), None, "a part does not pass for the writes");

    world.script.answer(&first, first.bytes.clone());
    world.reconcile_until(&peer, || !peer.is_missing(BOTH, 2, 0)).await;
    assert_eq!(peer.writes(BOTH, 2, 0), Some(first.bytes));
    peer.channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_search_of_a_joined_channel_does_not_wait_for_the_interval() {
    let world = World::new().await;
    let channels = world.channels(1);
    let stop = CancellationToken::new();
    let running = tokio::spawn(reconcile::run(
        Arc::clone(&channels),
        world.script.clone(),
        world.network.org(1).peer.clone().into(),
        Duration::from_secs(3600),
        stop.clone(),
    ));
    channels.join(world.chain[0].clone()).await.unwrap();
    let searched = tokio::time::timeout(SOON, async {
        while world.gauge("searching") != Some(0) {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    });
    searched.await.expect("the search ends");
    stop.cancel();
    running.await.unwrap();
    channels.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn overwritten_writes_are_searched_for_until_the_members_were_asked() {
    let mut world = World::new().await;
    let peer = world.peer(1).await;
    let has_searched = |world: &World| world.gauge("searching") == Some(0);
    world.reconcile_until(&peer, || has_searched(&world)).await;
    let [kept, lost, current] = ["1", "2", "3"].map(|value| world.tx(BOTH, &[("a", Some(value))]));
    current.keep(&peer);
    world.order(&[kept.envelope(), lost.envelope(), current.envelope()]);
    peer.reaches(3).await;
    assert_eq!((world.lacking(), world.gauge("searching")), (Some(0), Some(1)));

    world.script.answer(&kept, kept.bytes.clone());
    world.reconcile_until(&peer, || has_searched(&world)).await;
    assert_eq!(peer.writes(BOTH, 2, 0), Some(kept.bytes));
    assert!(peer.is_missing(BOTH, 2, 1), "no member has it");
    peer.channels.shutdown().await;
}
