//! The memory of an envelope that a follower forwards to its leader.

use std::time::Duration;

use tokio::time::timeout;
use weft_ordering::msgprocessor::Class;
use weft_protos::common::Status;
use weft_types::ParsedEnvelope;

use crate::support::*;

fn has_empty_queues(node: &Node) -> bool {
    let metrics = prometheus::TextEncoder::new().encode_to_string(&node.registry.gather()).unwrap();
    metrics.lines().any(|line| line == "broadcast_queued_bytes 0")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_frees_a_large_envelope_whose_answer_nobody_reads() {
    let network = network(3);
    let mut nodes = started(&network, &network.genesis("supply")).await;
    let follower = &nodes[(leader(&nodes).await + 1) % 3];
    let client = &network.org(1).client;
    broadcast(&follower.client(client), &transaction(client, "first")).await;
    eventually("the first has left", || has_empty_queues(follower)).await;

    let large = transaction(client, &"x".repeat(100_000));
    let parsed = ParsedEnvelope::from_envelope(large.clone()).unwrap();
    let checked = follower.channel().check(parsed, Class::Normal, None).await.unwrap();
    let room = follower.channel().claim(&checked).now().unwrap();
    assert!(!has_empty_queues(follower));
    let unread = follower.channel().submit(checked, room);
    eventually("it is ordered", || transactions(follower).contains(&encoded(&large))).await;
    let freed = eventually("its room is free", || has_empty_queues(follower));
    timeout(Duration::from_secs(3), freed).await.expect("the follower keeps the room");
    assert_eq!(unread.get().await.0, Status::Success);
    for node in &mut nodes {
        node.stop().await;
    }
}
