//! View changes by SmartBFT's rules ([`ViewChanges::SmartBft`](super::ViewChanges)), for a channel
//! whose consenters are orderers of Weft and of Fabric.
//!
//! The normal case is the same. These are the differences from the text of [`bft`](super), with their
//! places in the library's `internal/bft`:
//!
//! * A report has whole blocks: the last one, and the one that the node adopted last. The reports of a
//!   new view are about the same last block, byte by byte, or an earlier one
//!   (`viewchanger.go`: `prepareViewDataMsg`, `validateNewViewMsg`).
//! * [`conclude`] decides what the view begins with (`CheckInFlight`).
//! * A block that may have been decided is decided in its own view, before the next one begins. Its
//!   signatures are valid there and here (`commitInFlightProposal`). SmartBFT's nodes begin with that
//!   two seconds after the NewView, and send their signatures once.
//! * A node names the next sequence until it decided one in the present view, and then the last
//!   decided one (`view.go`: `ViewSequences`). So the others count one less, and a node that may lack
//!   the last block asks for it. Weft's nodes answer that; among Fabric's it waits for the next one.
//! * A node that missed the beginning of a view takes part once more nodes than may lie say that they
//!   are there, and have the same blocks (`statecollector.go`).
//! * A node in a view takes a message of an earlier one for a fault of its leader (`view.go`:
//!   `processMsg`). So a leader does not send such messages to a node that may be there.
//!
//! # What these rules do not promise
//!
//! A liar that leads can make two blocks final at one height: the first deviation in the text of
//! [`bft`](super) has the steps. A consenter that stops after another one missed a view can keep the
//! channel from its next view until it returns. Weft's nodes are stricter where the others do not
//! notice: they record the block that they sign during a view change, never sign another one of that
//! view, and verify every report.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::clock::Service;
use super::engine::{BftEngine, Question};
use super::message::{InFlight, Message, Metadata, Report, SignedReport, Slot};
use super::options::ViewChanges;
use super::promises::{Adopted, Entrance};
use super::round::{Round, Stage};
use super::rule::{self, Conclusion};
use super::voters::Voters;
use weft_engine::block::ProposedBlock;
use weft_engine::engine::{Action, Statement};
use weft_engine::proposal::Proposal;
use weft_engine::units::{Index, NodeId};

/// Operators name this target in log filters.
const LOG_TARGET: &str = "weft_consensus::bft::smartbft";

/// Applies SmartBFT's rule to the reports of different consenters, whose last sequence is `last`. A
/// report is about the block in flight behind that one; others say that there is none. `None` if the
/// reports are not enough.
pub fn conclude(
    reports: &BTreeMap<NodeId, Arc<Report>>,
    last: Index,
    voters: &Voters,
) -> Option<Conclusion> {
    let in_flight =
        |report: &'_ Report| report.in_flight.clone().filter(|_| report.sequence == last);
    let claims: Vec<(NodeId, Option<InFlight>)> =
        reports.iter().map(|(node, report)| (*node, in_flight(report))).collect();
    let count = |holds: &dyn Fn(Option<&InFlight>) -> bool| {
        let nodes = claims.iter().filter(|(_, claim)| holds(claim.as_ref()));
        nodes.map(|(node, _)| *node).collect::<Vec<_>>()
    };
    let prepared = |claim: Option<&InFlight>| claim.is_some_and(|claim| claim.prepared);
    let bound = claims.iter().find(|(_, candidate)| {
        let same = |claim: Option<&InFlight>| {
            let digest = |claim: &InFlight| claim.proposal.digest.clone();
            claim.map(digest) == candidate.as_ref().map(digest)
        };
        prepared(candidate.as_ref())
            && voters.has_honest(count(&same))
            && voters.is_quorum(count(&|claim| claim.is_none() || same(claim)))
    });
    if let Some((reporter, Some(candidate))) = bound {
        let (proposal, reporter) = (Arc::clone(&candidate.proposal), *reporter);
        return Some(Conclusion::Bound { proposal, reporter });
    }
    voters.is_quorum(count(&|claim| !prepared(claim))).then_some(Conclusion::Free)
}

impl BftEngine {
    /// What these reports permit for the next block.
    pub(super) fn conclude(
        &self,
        reports: &BTreeMap<NodeId, Arc<Report>>,
        last: Index,
    ) -> Option<Conclusion> {
        match self.options.view_changes {
            ViewChanges::Own => rule::conclude(reports, last, &self.voters),
            ViewChanges::SmartBft => conclude(reports, last, &self.voters),
        }
    }

    /// Whether the channel has SmartBFT's view changes.
    pub(super) fn is_smart(&self) -> bool {
        self.options.view_changes == ViewChanges::SmartBft
    }

    /// Whether the node left a view of SmartBFT's rules, as the others did, and waits for the next.
    pub(super) fn is_between_views(&self) -> bool {
        self.is_smart() && !self.has_begun()
    }

    /// Whether two reports are about the same last block. The genesis block has no metadata, and
    /// its proposal is not compared.
    pub(super) fn agrees_on_last(&self, one: &Report, other: &Report) -> bool {
        let whole = self.is_smart() && one.sequence > 0;
        one.last_header() == other.last_header()
            && (!whole || one.last.proposal.digest == other.last.proposal.digest)
    }

    /// Whether a new view may have `other` beside its leader's report. By SmartBFT's rules, that is
    /// also a report about an earlier block: its sender signed nothing behind the last one.
    pub(super) fn fits(&self, other: &Report, leaders: &Report) -> bool {
        let is_earlier = self.is_smart() && other.sequence < leaders.sequence;
        is_earlier || self.agrees_on_last(other, leaders)
    }

    /// This node's view and sequence, as SmartBFT's nodes state them.
    pub(super) fn state(&self) -> Slot {
        let (last, next) = (self.applied.index, self.applied.index + 1);
        match &self.promises.entrance {
            Some(entrance) => {
                let sequence = if last < entrance.first { next } else { last };
                Slot { view: self.promises.view, sequence }
            }
            None => Slot { view: self.metadata_of_last().slot.view, sequence: next },
        }
    }

    /// Whether another node may have one block more. Only its next block would prove it.
    pub(super) fn may_be_behind(&self) -> bool {
        let here = self.applied.index;
        self.is_smart() && self.states.values().any(|state| state.sequence > here)
    }

    /// Whether the node lacks this one's last block and no other, as far as it says.
    pub(super) fn may_lack_last(&self, node: NodeId) -> bool {
        let last = self.applied.index;
        match self.is_smart() {
            true => {
                let stated = self.states.get(&node).map(|state| state.sequence);
                last > 0 && (stated == Some(last - 1) || stated == Some(last))
            }
            false => self.sequences.get(&node).copied().unwrap_or(0) + 1 == last,
        }
    }

    /// Decides a block in its own view, before the next one begins.
    pub(super) fn finish(&mut self, proposal: Arc<Proposal>, block: Box<ProposedBlock>) {
        let Ok(Metadata { slot, .. }) = Metadata::decode(&proposal.metadata) else { return };
        let signed = self.promises.prepared.clone();
        let signed = signed.filter(|_| self.promises.sequence == slot.sequence);
        let is_this = |(signed, _): &(Adopted, _)| signed.proposal.digest == proposal.digest;
        if signed.as_ref().is_some_and(|signed| signed.0.view >= slot.view && !is_this(signed)) {
            tracing::warn!(target: LOG_TARGET,
                node = self.node,
                ?slot,
                "signed another block than the view begins with"
            );
            return;
        }
        tracing::info!(target: LOG_TARGET, node = self.node, ?slot, "decides the block of an earlier view first");
        self.finishing = Some(slot);
        self.round =
            Round { stage: Stage::Adopted(Arc::clone(&proposal), block), ..Round::default() };
        // It is what a report to the next leader has to name.
        self.promises.adopt(slot, &proposal);
        match signed.filter(is_this) {
            Some((_, signature)) => {
                self.promises.prepare(signature.clone());
                self.save();
                self.vote(signature);
            }
            None => {
                self.round.signing = true;
                let statement = Statement::Proposal(proposal);
                self.ask(Question::Vote, |ticket| Action::Sign { ticket, statement });
            }
        }
        self.replay();
        self.try_decide();
    }

    /// The view begins once the block of the earlier one is in the ledger.
    pub(super) fn finished(&mut self) {
        let Some(slot) = self.finishing.take() else { return };
        if self.applied.index >= slot.sequence {
            self.enter(slot.sequence + 1);
        }
    }

    /// Takes part in the present view from this sequence on.
    fn enter(&mut self, first: Index) {
        self.promises.entrance = Some(Entrance { first, bound: None });
        self.wanted = self.promises.view;
        self.save();
    }

    /// Repeats the signature for a block of an earlier view, to those that do not have it.
    pub(super) fn repeat_finishing(&mut self) {
        let view = self.promises.view;
        let mut others = self.voters.others(self.node);
        others.retain(|node| self.states.get(node).is_none_or(|state| state.view < view));
        let Some(commit) = self.own_commit() else { return };
        others.into_iter().for_each(|node| self.send(node, &commit));
    }

    /// Another node states its view and sequence. This one enters a view in which others are, of
    /// whom one must be honest. Such a view begins behind this node's last block.
    pub(super) fn hear_state(&mut self, from: NodeId, state: Slot) {
        self.states.insert(from, state);
        let here = self.promises.view;
        let misses = state.view > here || state.view == here && !self.has_begun();
        if !misses || state.sequence != self.applied.index + 1 || self.promises.mute {
            return;
        }
        let there = self.states.iter().filter(|(_, other)| **other == state);
        if self.catch_up.is_none() && self.voters.has_honest(there.map(|(node, _)| *node)) {
            tracing::info!(target: LOG_TARGET, node = self.node, view = state.view, "enters a view that others are in");
            self.forget_view();
            self.promises.view = state.view;
            self.enter(state.sequence);
            self.replay();
        }
    }

    /// Gets the next block from a report, if this node lacks just that.
    pub(super) fn learn_from(&mut self, signed: &SignedReport) {
        match self.is_smart() {
            true => self.learn(signed.signature.node, &signed.report),
            false => self.ask_for_last(signed.signature.node, signed.report.sequence),
        }
    }

    /// A node that asks for the view that this leader began has missed that.
    pub(super) fn repeat_beginning(&mut self, to: NodeId, view: u64) {
        let begun = self.reports.begun.clone();
        let Some(message) = begun.filter(|_| self.is_smart() && view == self.promises.view) else {
            return;
        };
        if self.is_due(to, Service::View) {
            self.actions.push(Action::Send { to, message });
        }
    }

    /// The position that a message proves of its sender.
    pub(super) fn position_in(&self, message: &Message) -> Slot {
        let position = message.position();
        match message {
            Message::HeartBeat(_) | Message::State(_) if self.is_smart() => {
                Slot { sequence: position.sequence.saturating_sub(1), ..position }
            }
            _ => position,
        }
    }
}

#[cfg(test)]
#[allow(clippy::expect_used)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use weft_engine::consenter_set::ConsenterSet;
    use weft_engine::proposal::Decision;

    /// `A!` prepared A, `A` adopted it, `behind A!` has one block less than the others.
    fn report(text: &str) -> Report {
        let (last, block) = match text.strip_prefix("behind") {
            Some(block) => (4, block.trim()),
            None => (5, text),
        };
        let proposal = |digest: &str| Proposal {
            header: Bytes::new(),
            payload: Bytes::new(),
            metadata: Bytes::new(),
            config_sequence: 0,
            digest: digest.to_owned(),
        };
        let in_flight = (!block.is_empty()).then(|| InFlight {
            proposal: proposal(block.trim_end_matches('!')).into(),
            view: 1,
            prepared: block.ends_with('!'),
        });
        let last_block = Decision { proposal: proposal("last"), signatures: Vec::new() };
        let adopted = BTreeMap::new();
        Report { next_view: 9, last: last_block, sequence: last, in_flight, adopted }
    }

    /// Four consenters; `expected` is `-`, `free` or the block of the earlier view.
    #[track_caller]
    fn check(reports: &[&str], expected: &str) {
        let identities: Vec<Bytes> = (1..=4).map(|id| Bytes::from(format!("{id}"))).collect();
        let voters = Voters::new(&ConsenterSet::genesis(&identities).expect("consenters"));
        let reports = (1..).zip(reports.iter().map(|text| report(text).into())).collect();
        let found = match conclude(&reports, 5, &voters) {
            None => "-".to_owned(),
            Some(Conclusion::Free) => "free".to_owned(),
            Some(Conclusion::Bound { proposal, .. }) => proposal.digest.clone(),
        };
        assert_eq!(found, expected, "{reports:?}");
    }

    /// What SmartBFT's `CheckInFlight` finds in the same reports.
    #[test]
    fn a_view_begins_as_fabrics_orderers_expect() {
        check(&["", "", ""], "free");
        check(&["A", "A", "B"], "free");
        check(&["", ""], "-");
        check(&["A!", "A", ""], "A");
        check(&["A!", "A!", "A!"], "A");
        // Nobody else knows it, so a liar may have invented it.
        check(&["A!", "", ""], "-");
        check(&["A!", "", "", ""], "free");
        // A block that was only adopted contradicts, too.
        check(&["A!", "A", "B"], "-");
        check(&["A!", "A", "B", ""], "A");
        check(&["A!", "A", "behind B!"], "A");
    }
}
