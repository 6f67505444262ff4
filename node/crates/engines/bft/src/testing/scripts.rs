//! Single engines that get the messages of a liar, written by hand.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;

use bytes::Bytes;

use super::super::message::{Message, Metadata, Report, Slot};
use super::node::Node;
use super::options;
use weft_engine::block::{ConsenterSignature, ProposedBlock};
use weft_engine::engine::{Engine, Event, Statement};
use weft_engine::entry::Entry;
use weft_engine::proposal::Decision;
use weft_engine::units::{Millis, NodeId};
use weft_sim::blocks;

impl Node {
    /// Leaves the first view, as the others ask for the next one. Returns its report.
    fn leave(&mut self) -> Option<Message> {
        let others = self.engine.voters.others(self.engine.node);
        let ask = Message::ViewChange { next_view: 1 };
        let sent = others.into_iter().flat_map(|from| self.receive(from, &ask));
        sent.filter(|message| matches!(message, Message::ViewData(_))).last()
    }
}

fn consenter(node: NodeId, genesis: &'static str) -> Node {
    Node::new(node, genesis).unwrap()
}

/// The leader of the next view, in channel `a`, with two reports from `channel`; and what it sent.
fn next_leader(channel: &'static str) -> (Node, Vec<Message>) {
    let mut leader = consenter(2, "a");
    leader.leave();
    let mut sent = Vec::new();
    for id in [3, 4] {
        sent.extend(leader.receive(id, &consenter(id, channel).leave().unwrap()));
    }
    (leader, sent)
}

fn new_views(sent: Vec<Message>) -> Vec<Message> {
    sent.into_iter().filter(|message| matches!(message, Message::NewView(_))).collect()
}

#[test]
fn reports_of_another_channel_do_not_count() {
    assert_eq!(new_views(next_leader("a").1).len(), 3);
    assert_eq!(new_views(next_leader("b").1).len(), 0);
    let begun = new_views(next_leader("a").1).remove(0);
    for (channel, leader) in [("a", Some(2)), ("b", None)] {
        let mut node = consenter(3, channel);
        node.leave();
        node.receive(2, &begun);
        assert_eq!(node.engine.leader(), leader, "channel {channel}");
    }
}

#[test]
fn a_flood_of_reports_gets_one_answer_an_interval() {
    let (mut leader, _) = next_leader("a");
    let report = consenter(3, "a").leave().unwrap();
    for _ in 0..2 {
        let answers = (0..50).flat_map(|_| leader.receive(3, &report)).collect();
        assert_eq!(new_views(answers).len(), 1);
        leader.now = leader.now.plus(options().view_change_resend_ms);
    }
}

/// The first block, as a node sends it to one that lacks it.
fn first_block(to: &Node, sign: impl Fn(NodeId, &Decision) -> Bytes) -> Message {
    let entry = Entry::normal(vec![Bytes::from_static(b"envelope")]);
    let slot = Slot { view: 0, sequence: 1 };
    let engine_data = Metadata { slot, ..Metadata::default() }.encode();
    let block = ProposedBlock { engine_data, ..to.engine.applied.next_block(1, entry) };
    let mut last = Decision { proposal: blocks::assemble(&block), signatures: Vec::new() };
    for node in 2..=4 {
        let signature = sign(node, &last);
        last.signatures.push(ConsenterSignature { node, header: Bytes::new(), signature });
    }
    let (in_flight, adopted) = (None, BTreeMap::new());
    Message::ViewData(Report { next_view: 0, last, sequence: 1, in_flight, adopted }.unsigned(2))
}

#[test]
fn invented_blocks_are_verified_once_an_interval() {
    let mut node = consenter(1, "a");
    let invented = first_block(&node, |_, _| Bytes::from_static(b"forged"));
    for _ in 0..50 {
        node.receive(2, &invented);
    }
    assert_eq!(node.verified, 3);
    let decided = first_block(&node, |node, last| {
        let statement = Statement::Proposal(last.proposal.clone().into());
        blocks::sign(node, &statement).signature
    });
    let Message::ViewData(signed) = decided else { return };
    let by_another = Message::ViewData(signed.report.as_ref().clone().unsigned(3));
    node.receive(3, &by_another);
    assert_eq!(node.engine.applied.index, 1);
}

#[test]
fn every_kind_of_message_has_a_limit() {
    let mut node = consenter(1, "a");
    node.engine.limit_entries(1 << 20);
    let slot = Slot { view: 9, sequence: 1 };
    let mut takes = |message: Message| {
        let event = Event::Message { from: 2, message: message.encode() };
        node.engine.receive(Millis(0), event).is_ok()
    };
    let digest = |length| "d".repeat(length);
    let commit = |length: usize| {
        let signature =
            ConsenterSignature { node: 2, header: Bytes::new(), signature: vec![0; length].into() };
        Message::Commit { slot, digest: digest(64), signature }
    };
    let block = |length: usize| {
        let entry = Entry::normal(vec![vec![0; length].into()]);
        let next = consenter(1, "a").engine.applied.next_block(1, entry);
        Message::PrePrepare { slot, proposal: blocks::assemble(&next).into() }
    };
    assert!(takes(Message::Prepare { slot, digest: digest(64) }));
    assert!(!takes(Message::Prepare { slot, digest: digest(65) }));
    assert!(takes(commit(1 << 10)));
    assert!(!takes(commit(1 << 17)));
    assert!(takes(block(1 << 20)));
    assert!(!takes(block(1 << 21)));
}
