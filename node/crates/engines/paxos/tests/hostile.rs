//! Messages and records that no consenter writes.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::common::{Node, batch, message, options, restore};
use bytes::Bytes;
use proptest::collection::vec;
use proptest::prelude::*;
use weft_engine::{Engine, Entry, Event, Millis, Spec, Start};
use weft_paxos::message::{Accept, Accepted, Body, Chosen, Message, Probe, Promise, Seen};
use weft_paxos::value::{Snapshot, Value, Vote};

const BALLOT: u64 = 10_001;

fn accept(first: u64, values: Vec<Value>) -> Body {
    Body::Accept(Accept { first, values, ..Accept::default() })
}

/// Node 2 of three, with two blocks and a vote.
fn follower() -> Node {
    let mut node = Node::new(2, 3, Start::Bootstrap);
    let values = vec![batch("a", BALLOT, (0, 0)), batch("b", BALLOT, (1, BALLOT)), <_>::default()];
    node.hear(1, message(BALLOT, 0, accept(1, values)));
    node.hear(1, message(BALLOT, 2, accept(4, Vec::new())));
    node
}

/// Node 1 of three, with a batch in flight.
fn leader() -> Node {
    let mut node = Node::new(1, 3, Start::Bootstrap);
    node.drain();
    let promise = Body::Promise(Promise { from: 1, ..Promise::default() });
    for body in [Body::Support(BALLOT), promise, Body::Accepted(Accepted { first: 1, count: 1 })] {
        node.hear(2, message(BALLOT, 0, body));
    }
    node.engine.receive(Millis(0), Event::Propose(Entry::normal(vec!["a".into()]))).unwrap();
    node
}

#[test]
fn a_bad_message_is_refused_with_the_reason_and_changes_nothing() {
    let check = |from, message: Message, expected: &str| {
        let mut node = follower();
        node.engine.limit_entries(1_000);
        let before = node.engine.status();
        let event = Event::Message { from, message: message.to_bytes() };
        let error = node.engine.receive(Millis(0), event).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
        assert_eq!((node.drain(), node.engine.status()), (Vec::new(), before));
    };
    let of = |body| message(BALLOT, 9, body);
    check(2, of(Body::Fetch(1)), "not a consenter");
    check(1, Message { body: None, ..of(Body::Fetch(1)) }, "its type");
    check(3, of(Body::Prepare(1)), "field ballot");
    check(3, of(accept(4, Vec::new())), "field ballot");
    check(1, message(u64::MAX, 0, Body::Refusal(())), "field ballot");
    check(1, of(Body::Prepare(0)), "field slot");
    check(1, of(accept(u64::MAX, vec![Value::default(); 2])), "field slot");
    check(1, of(accept(4, vec![Value::default(); 5_000])), "number of values");
    check(1, of(accept(4, vec![batch("x".repeat(1 << 20), BALLOT, (0, 0))])), "over the limit");
    check(1, of(accept(4, vec![batch("", BALLOT, (0, 0))])), "entry at index 4");
    check(1, of(accept(4, vec![batch("x", BALLOT, (4, BALLOT))])), "field predecessor");
    check(1, of(Body::Promise(Promise { from: 1, votes: Vec::new(), more: true })), "field votes");
    check(1, of(Body::Chosen(Chosen { first: 10, values: vec![<_>::default()] })), "field chosen");
    check(1, of(Body::Snapshot(Snapshot { slot: 9, height: 2 })), "field height");
    check(1, of(Body::Accept(Accept { first: 9, held: 8, ..<_>::default() })), "log ends at 3");
}

#[test]
fn votes_far_ahead_are_not_stored() {
    let mut node = follower();
    node.hear(1, message(BALLOT, 2, accept(3 + 2 * options().window, vec![Value::default()])));
    assert_eq!(node.engine.status().last_index, 3);
}

#[test]
fn votes_of_strangers_or_for_other_proposals_choose_nothing() {
    let mut node = leader();
    let votes = |ballot, count| message(ballot, 0, Body::Accepted(Accepted { first: 2, count }));
    for (from, votes) in [(9, votes(BALLOT, 1)), (2, votes(1, 1)), (2, votes(BALLOT, u32::MAX))] {
        node.hear(from, votes);
        assert_eq!(node.engine.status().committed, 1);
    }
    node.hear(2, votes(BALLOT, 1));
    assert_eq!(node.engine.status().committed, 2);
}

#[test]
fn a_log_that_lacks_a_record_or_is_of_another_node_is_refused() {
    let spec = Spec { start: Start::Restart, ..follower().spec };
    assert_eq!(restore(options(), spec.clone()).unwrap().status().last_index, 3);
    for missing in 0..spec.records.len() {
        let mut spec = spec.clone();
        spec.records.remove(missing);
        assert!(restore(options(), spec).unwrap_err().contains("the log is damaged"));
    }
    let error = restore(options(), Spec { node: 3, ..spec.clone() }).unwrap_err();
    assert_eq!(error, "failed to start paxos: the log belongs to node 2");
    let error = restore(options(), Spec { records: Vec::new(), ..spec }).unwrap_err();
    assert_eq!(error, "failed to start paxos: node 2 ran before but has no log");
}

fn number() -> impl Strategy<Value = u64> + Clone {
    prop_oneof![8 => 0..8u64, 1 => 8..40u64, 1 => Just((1 << 62) - 1), 1 => Just(u64::MAX)]
}

fn ballot() -> impl Strategy<Value = u64> + Clone {
    prop_oneof![9 => (1..4u64, 1..4u64).prop_map(|(round, id)| round * 10_000 + id), 1 => number()]
}

fn value() -> impl Strategy<Value = Value> {
    let envelope = prop::sample::select(vec!["a", "config 1:", "config 2:c1,c2", "config 3:x"]);
    let some = (envelope, ballot(), (0..4u64, ballot())).prop_map(|(e, by, at)| batch(e, by, at));
    prop_oneof![Just(Value::default()), Just(batch("a", BALLOT, (2, BALLOT))), some]
}

fn body() -> impl Strategy<Value = Body> {
    let vote = (number(), ballot(), value());
    let votes = vec(vote.prop_map(|(slot, ballot, value)| Vote { slot, ballot, value }), 0..3);
    let fields = (0..13, number(), number(), ballot(), any::<bool>(), vec(value(), 0..4), votes);
    fields.prop_map(|(kind, first, other, ballot, flag, values, votes)| match kind {
        0 => Body::Probe(Probe { ballot, succeeds: BALLOT }),
        1 => Body::Support(ballot),
        2 => Body::Prepare(first),
        3 => Body::Promise(Promise { from: first, votes, more: flag }),
        4 => Body::Accept(Accept { first, values, heartbeat: flag, ..Accept::default() }),
        5 => Body::Accepted(Accepted { first, count: other as u32 }),
        6 => Body::Fetch(first),
        7 => Body::Chosen(Chosen { first, values }),
        8 => Body::Snapshot(Snapshot { slot: first, height: other }),
        9 => Body::TakeOver(()),
        10 => Body::Rejoin(first),
        11 => Body::Seen(Seen { nonce: first, ballot }),
        _ => Body::Refusal(()),
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    #[test]
    fn no_bytes_cause_a_panic(bytes in vec(any::<u8>(), 0..64), at in 0..4usize) {
        let (mut node, message) = (follower(), Bytes::from(bytes));
        let mut spec = node.spec.clone();
        spec.records[at].1 = message.clone();
        let _ = restore(options(), spec).map(|mut engine| engine.drain());
        let _ = node.engine.receive(Millis(0), Event::Message { from: 1, message });
        node.drain();
    }

    #[test]
    fn no_sequence_of_messages_causes_a_panic_or_an_unreadable_log(
        leads in any::<bool>(),
        steps in vec((1..5u64, ballot(), number(), body(), 0..300u64, any::<bool>()), 1..30),
    ) {
        let (mut node, mut now) = (if leads { leader() } else { follower() }, Millis(0));
        for (from, ballot, chosen, body, pause, drains) in steps {
            now = now.plus(pause);
            let message = message(ballot, chosen, body).to_bytes();
            let _ = node.engine.receive(now, Event::Message { from, message });
            if drains {
                node.drain();
            }
        }
        prop_assert_eq!(restore(options(), node.spec).err(), None);
    }
}
