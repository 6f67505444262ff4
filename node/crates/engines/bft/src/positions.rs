//! The positions of the other consenters: which view they are in, and how many blocks they have.
//!
//! One node's word has no effect but a question to all. What an honest node must have said, as more
//! than the faulty votes agree, makes this node ask for a view, or fetch blocks.

use std::collections::BTreeMap;

use super::clock::Service;
use super::engine::{BftEngine, Question};
use super::message::{Message, Report, Slot};
use weft_engine::engine::Action;
use weft_engine::link::transfer_ms;
use weft_engine::proposal::Decision;
use weft_engine::units::{Index, NodeId};

impl Message {
    /// The position that a message proves of its sender: the view, and the last decided sequence.
    pub fn position(&self) -> Slot {
        match self {
            Self::PrePrepare { slot, .. }
            | Self::Prepare { slot, .. }
            | Self::Commit { slot, .. } => {
                Slot { view: slot.view, sequence: slot.sequence.saturating_sub(1) }
            }
            Self::HeartBeatResponse { view } => Slot { view: *view, sequence: 0 },
            Self::ViewData(signed) => {
                let (view, sequence) = (signed.report.next_view, signed.report.sequence);
                Slot { view, sequence }
            }
            Self::HeartBeat(slot) | Self::State(slot) => *slot,
            Self::ViewChange { .. } | Self::NewView(_) | Self::StateRequest => Slot::default(),
        }
    }

    /// The order in which kept messages are useful, one number for each kind.
    pub fn rank(&self) -> u8 {
        match self {
            Self::NewView(_) => 0,
            Self::ViewData(_) => 1,
            Self::PrePrepare { .. } => 2,
            Self::Prepare { .. } => 3,
            Self::Commit { .. } => 4,
            _ => 5,
        }
    }
}

impl BftEngine {
    /// This node's view and last decision.
    pub(super) fn position(&self) -> Slot {
        match self.is_smart() {
            true => self.state(),
            false => Slot { view: self.promises.view, sequence: self.applied.index },
        }
    }

    /// Whether this node takes part in a view.
    fn is_in(&self, view: u64) -> bool {
        view == self.promises.view && self.promises.entrance.is_some()
    }

    pub(super) fn send_state(&mut self, to: NodeId) {
        self.send(to, &Message::State(self.position()));
    }

    /// Answers with this node's position, and with the last block if the other one lacks only that.
    pub(super) fn answer_state(&mut self, from: NodeId) {
        self.send_state(from);
        if self.may_lack_last(from) && self.catch_up.is_none() && self.is_due(from, Service::Block)
        {
            self.ask(Question::Help(from), |ticket| Action::Recall { ticket });
        }
    }

    /// Whether a service for a node is due again. The caller does it then.
    pub(super) fn is_due(&mut self, node: NodeId, service: Service) -> bool {
        // Honest nodes repeat their messages after the whole time.
        let (now, interval) = (self.clock.now(), self.options.view_change_resend_ms / 2);
        let last = self.served.get(&(node, service));
        let due = last.is_none_or(|last| now.since(*last) >= interval);
        if due {
            self.served.insert((node, service), now);
        }
        due
    }

    /// Asks a node for its last block if this node lacks only that.
    pub(super) fn ask_for_last(&mut self, node: NodeId, sequence: Index) {
        if sequence == self.applied.index + 1 {
            self.send_state(node);
            self.send(node, &Message::StateRequest);
        }
    }

    /// Sends a decided block. Its signatures prove it, so the report that has it needs none.
    pub(super) fn help(&mut self, node: NodeId, last: Decision) {
        // The node asks again while a large block travels.
        if let Some(served) = self.served.get_mut(&(node, Service::Block)) {
            let travel_ms = transfer_ms(last.proposal.payload.len());
            *served = served.plus(travel_ms.min(self.options.view_change_timeout_ms / 2));
        }
        let (next_view, sequence) = (self.promises.view, self.applied.index);
        let (in_flight, adopted) = (None, BTreeMap::new());
        let report = Report { next_view, last, sequence, in_flight, adopted };
        self.send(node, &Message::ViewData(report.unsigned(self.node)));
    }

    /// Learns the sender's position from a message.
    pub(super) fn hear(&mut self, from: NodeId, message: &Message) {
        let Slot { view, sequence } = self.position_in(message);
        let works = match self.options.leaders.take_turns() {
            false => self.is_in(view),
            // Of those without a vote come other messages, too.
            true => matches!(message, Message::HeartBeat(_)),
        };
        if works {
            self.heard.insert(from, self.clock.now());
        }
        if works && self.leader_of(self.promises.view) == Some(from) {
            self.hear_leader();
        }
        let wish = match message {
            Message::ViewChange { next_view } => *next_view,
            _ => view,
        };
        raise(&mut self.wishes, from, wish);
        raise(&mut self.views, from, view);
        raise(&mut self.sequences, from, sequence);
        let view = self.voters.reached_by_honest(&self.wishes);
        if view > self.wanted && !self.promises.mute {
            self.want(view);
        } else {
            self.leave_with_quorum();
        }
        // The messages that decide one more block may be on their way, unless the view is over.
        self.fetch_behind(if self.is_between_views() { 1 } else { 2 });
        if self.round.leaving && self.catch_up.is_none() {
            self.try_decide();
        }
    }

    /// Fetches blocks if an honest node has at least `lag` more than this one.
    fn fetch_behind(&mut self, lag: u64) {
        let sequence = self.voters.reached_by_honest(&self.sequences);
        if sequence < self.applied.index + lag {
            return;
        }
        let height = self.applied.height + (sequence - self.applied.index);
        // A request that is under way is replaced only if it has no effect.
        if self.catch_up.is_some_and(|present| present >= height || lag > 1) {
            return;
        }
        let mut from: Vec<(Index, NodeId)> = self.sequences.iter().map(|(n, s)| (*s, *n)).collect();
        from.retain(|(reached, _)| *reached >= sequence);
        from.sort_unstable_by(|a, b| b.cmp(a));
        self.catch_up = Some(height);
        let from = from.into_iter().map(|(_, node)| node).collect();
        self.actions.push(Action::CatchUp { from, height });
    }

    /// Fetches a chain that the orderer has verified, but for its last block: a liar may be alone with
    /// that one, and withhold it.
    pub(super) fn fetch_verified(&mut self, height: u64) {
        let height = height.saturating_sub(1);
        if height > self.catch_up.unwrap_or(self.applied.height) {
            self.catch_up = Some(height);
            self.actions.push(Action::CatchUp { from: Vec::new(), height });
        }
    }

    /// Whether any consenter claims a greater number.
    fn is_exceeded(&self, here: u64, numbers: &BTreeMap<NodeId, u64>) -> bool {
        numbers.iter().any(|(node, number)| *number > here && self.voters.contains(*node))
    }

    /// Whether any consenter claims to be ahead.
    pub(super) fn is_behind(&self) -> bool {
        self.wanted > self.promises.view
            || self.is_exceeded(self.promises.view, &self.views)
            || self.is_exceeded(self.applied.index, &self.sequences)
            || self.may_be_behind()
    }

    /// Asks where the others are. Those that are one block ahead send it.
    pub(super) fn ask_for_states(&mut self) {
        self.broadcast(&Message::State(self.position()));
        self.broadcast(&Message::StateRequest);
    }

    /// Sends again what may have been lost, and asks where the others are.
    pub(super) fn repeat(&mut self) {
        self.fetch_behind(1);
        if self.catch_up.is_none() && self.is_exceeded(self.applied.index + 1, &self.sequences) {
            self.actions.push(Action::LookAhead);
        }
        self.ask_for_states();
        if self.promises.mute {
            return;
        }
        if !self.has_begun() || self.wanted > self.promises.view {
            self.broadcast(&Message::ViewChange { next_view: self.wanted });
        }
        if self.finishing.is_some() {
            return self.repeat_finishing();
        }
        if self.leads() {
            self.repeat_proposal();
        }
        self.repeat_votes(&self.voters.others(self.node));
        if self.promises.entrance.is_none() {
            self.send_report();
        }
    }
}

fn raise(numbers: &mut BTreeMap<NodeId, u64>, node: NodeId, number: u64) {
    let known = numbers.entry(node).or_default();
    *known = number.max(*known);
}
