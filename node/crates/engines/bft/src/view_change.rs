//! View changes: from the complaint about a leader to the beginning of the next view.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::clock::Service;
use super::engine::{BftEngine, Question};
use super::message::{Message, Report, SignedReport, identity, seed_of};
use super::promises::Entrance;
use super::reports::{Binding, Reports};
use super::round::Round;
use super::rule::Conclusion;
use weft_engine::block::{ConsenterSignature, ProposedBlock};
use weft_engine::engine::{Action, Statement};
use weft_engine::entry::Entry;
use weft_engine::error::MessageError;
use weft_engine::proposal::{Decision, Proposal};
use weft_engine::units::NodeId;

/// Operators name this target in log filters.
const LOG_TARGET: &str = "weft_consensus::bft::view_change";

impl BftEngine {
    /// Asks the others to replace the leader. The node takes part in the view until a quorum asks.
    pub(super) fn complain(&mut self, why: &str) {
        let (view, leader) = (self.promises.view, self.leader_of(self.promises.view));
        if self.promises.mute || self.wanted > view {
            return;
        }
        tracing::info!(target: LOG_TARGET, node = self.node, view, leader, why, "asks for another leader");
        self.want(view + 1);
    }

    /// Asks for a view, and leaves the present one if a quorum does.
    pub(super) fn want(&mut self, view: u64) {
        self.wanted = view;
        self.broadcast(&Message::ViewChange { next_view: view });
        self.leave_with_quorum();
    }

    /// Another node asks for a view. One that is there already answers with its position.
    pub(super) fn view_change(&mut self, from: NodeId, next_view: u64) {
        if next_view <= self.promises.view {
            self.send_state(from);
            self.repeat_beginning(from, next_view);
        } else if Some(from) == self.leader() {
            // A leader that resigns needs no other complaint.
            self.complain("it resigned");
        }
    }

    /// Leaves the present view if a quorum wants or has a later one.
    pub(super) fn leave_with_quorum(&mut self) {
        let mut wishes = self.wishes.clone();
        wishes.insert(self.node, self.wanted);
        let view = self.voters.reached_by_quorum(&wishes);
        if view > self.promises.view && !self.promises.mute {
            self.leave(view);
        }
    }

    /// From here on, this node takes part in no view before `view`, and waits for that to begin.
    fn leave(&mut self, view: u64) {
        let was_deciding = self.options.leaders.take_turns() && !self.round.is_open();
        self.promises.view = view;
        self.promises.entrance = None;
        self.wanted = self.wanted.max(view);
        self.forget_view();
        self.save();
        if self.is_smart() {
            // A leader of SmartBFT ignores the report of a node that has fewer blocks.
            self.broadcast(&Message::StateRequest);
        } else if was_deciding {
            // The others may have decided the block, and another one leads behind it.
            self.ask_for_states();
        }
        self.report();
        self.replay();
    }

    /// Drops the work of the view that this node leaves.
    pub(super) fn forget_view(&mut self) {
        self.round = Round::default();
        self.finishing = None;
        self.next_seed = None;
        self.reports = Reports::default();
        // Views follow quickly where the turns of a silent node are passed over. No liar causes one.
        self.served.clear();
    }

    /// Begins a report to the next leader, if this node waits for one. The ledger has the last
    /// decision.
    pub(super) fn report(&mut self) {
        self.reports.own = None;
        let waits = !self.has_begun() && !self.promises.mute;
        if waits && self.catch_up.is_none() {
            self.ask(Question::Last, |ticket| Action::Recall { ticket });
        }
    }

    pub(super) fn recalled(&mut self, mut last: Decision) {
        if self.has_begun() {
            return;
        }
        let (sequence, next_view) = (self.applied.index, self.promises.view);
        if sequence == 0 {
            // After a migration the last block has Raft's metadata, which no receiver could read.
            last.proposal.metadata.clear();
        }
        let unsigned = if self.is_smart() {
            let (in_flight, adopted) = (self.promises.newest(sequence + 1), BTreeMap::new());
            Report { next_view, last, sequence, in_flight, adopted }.unsigned_whole(self.node)
        } else {
            let (in_flight, adopted) = self.promises.about(sequence + 1);
            Report { next_view, last, sequence, in_flight, adopted }.unsigned(self.node)
        };
        let statement = Statement::Message(unsigned.raw.clone());
        let question = Question::Report(Box::new(unsigned));
        self.ask(question, |ticket| Action::Sign { ticket, statement });
    }

    pub(super) fn reported(&mut self, report: SignedReport) {
        if !self.has_begun() {
            self.reports.own = Some(report);
            self.send_report();
            self.weigh();
            self.replay();
        }
    }

    /// Sends this node's report to the next leader.
    pub(super) fn send_report(&mut self) {
        let leader = self.leader_of(self.promises.view).filter(|leader| *leader != self.node);
        if let (Some(leader), Some(own)) = (leader, self.reports.own.clone()) {
            self.send(leader, &Message::ViewData(own));
        }
    }

    /// A report arrives at the next leader. A node that missed the beginning of a view repeats its
    /// report until it knows.
    pub(super) fn view_data(&mut self, from: NodeId, signed: SignedReport) {
        let (next, view) = (signed.report.next_view, self.promises.view);
        if !signed.is_signed() {
            return self.learn(from, &signed.report);
        }
        self.learn_from(&signed);
        if next > view {
            self.keep(from, Message::ViewData(signed));
        } else if next < view || self.has_begun() {
            // A node of SmartBFT sends its report once, whether it misses the beginning or not.
            match self.reports.begun.clone().filter(|_| next == view && !self.is_smart()) {
                Some(message) if self.is_due(from, Service::View) => {
                    self.actions.push(Action::Send { to: from, message });
                }
                Some(_) => {}
                None => self.send_state(from),
            }
        } else if self.leader_of(view) == Some(self.node) {
            let known = self.reports.others.get(&from).is_some_and(|(known, _)| *known == signed);
            if !known {
                self.reports.others.insert(from, (signed, false));
                self.check_report(from);
            }
        } else if signed.report.sequence > self.applied.index {
            // It may be this node's turn behind that block.
            self.keep(from, Message::ViewData(signed));
        }
    }

    /// Has the signature of a report verified.
    fn check_report(&mut self, node: NodeId) {
        let Some((signed, verified)) = self.reports.others.get_mut(&node) else { return };
        *verified = false;
        let signed = signed.clone();
        let checks = vec![statement(&signed)];
        let question = Question::Reported(Box::new(signed));
        self.ask(question, |ticket| Action::Verify { ticket, checks });
    }

    /// Uses a report, unless its sender replaced it since, or its signature is invalid.
    pub(super) fn verified_report(&mut self, report: &SignedReport, valid: bool) {
        let known = self.reports.others.get_mut(&report.signature.node);
        if let Some((_, verified)) = known.filter(|(known, _)| known == report) {
            *verified = valid;
            self.weigh();
        }
    }

    /// The next leader begins its view as soon as the reports permit it.
    fn weigh(&mut self) {
        let leads = self.leader_of(self.promises.view) == Some(self.node);
        if !leads || self.has_begun() {
            return;
        }
        let Some(reports) = self.usable_reports() else { return };
        let contents = reports.iter().map(|r| (r.signature.node, Arc::clone(&r.report))).collect();
        match self.conclude(&contents, self.applied.index) {
            None => {}
            Some(Conclusion::Free) => self.begin(reports, None),
            Some(Conclusion::Bound { proposal, reporter }) => {
                let binding = Binding { reports, proposal: Arc::clone(&proposal), reporter };
                let examine = |ticket| Action::Examine { ticket, proposal, admitted: true };
                self.ask(Question::Binding(Box::new(binding)), examine);
            }
        }
    }

    /// The reports of this node, first, and of those with the same last block. That also binds them to
    /// the channel: a consenter has one key for several.
    fn usable_reports(&self) -> Option<Vec<SignedReport>> {
        let own = self.reports.own.clone()?;
        let verified = self.reports.others.values().filter(|(_, verified)| *verified);
        let others = verified.map(|(signed, _)| signed);
        let others = others.filter(|signed| self.fits(&signed.report, &own.report));
        let others: Vec<SignedReport> = others.cloned().collect();
        Some([own].into_iter().chain(others).collect())
    }

    /// The orderer read the block with which this leader's view has to begin.
    pub(super) fn bind(&mut self, binding: Binding, block: Option<Box<ProposedBlock>>) {
        let Binding { reports, proposal, reporter } = binding;
        if self.has_begun() {
            return;
        }
        match block {
            Some(block) if self.is_smart() => {
                if self.leader_of(self.promises.view) == Some(self.node) {
                    self.announce_view(reports);
                }
                self.finish(proposal, block);
            }
            Some(block) => self.begin(reports, Some((proposal, block.entry))),
            None => {
                // Another node may have the data that belongs to the header.
                tracing::warn!(target: LOG_TARGET, node = self.node, from = reporter, "it reports an altered block");
                let altered = reports.iter().find(|signed| signed.signature.node == reporter);
                altered.into_iter().for_each(|report| self.verified_report(report, false));
            }
        }
    }

    /// This leader begins its view.
    fn begin(&mut self, reports: Vec<SignedReport>, bound: Option<(Arc<Proposal>, Entry)>) {
        let first = self.applied.index + 1;
        let (proposal, entry) = bound.unzip();
        let bound = proposal.as_deref().map(identity);
        self.next_seed = proposal.and_then(|proposal| seed_of(&proposal));
        self.promises.entrance = Some(Entrance { first, bound });
        self.save();
        self.announce_view(reports);
        if let Some(entry) = entry {
            self.assemble(entry);
        }
        self.replay();
    }

    /// Sends the reports with which this leader's view begins.
    fn announce_view(&mut self, reports: Vec<SignedReport>) {
        let message = Message::NewView(reports).encode();
        self.broadcast_bytes(&message);
        self.reports = Reports { begun: Some(message), ..Reports::default() };
    }

    /// The next leader's message arrives at the others.
    pub(super) fn new_view(
        &mut self,
        from: NodeId,
        reports: Vec<SignedReport>,
    ) -> Result<(), MessageError> {
        let own = reports.iter().find(|signed| signed.signature.node == from);
        let own = own.ok_or(MessageError::Type("a new view without its leader's report".into()))?;
        let (view, last) = (own.report.next_view, own.report.sequence);
        if let Some(other) = reports.iter().find(|r| r.report.next_view != view) {
            let value = other.report.next_view;
            return Err(MessageError::Implausible { field: "next_view", value });
        }
        if let Some(other) = reports.iter().find(|other| !self.fits(&other.report, &own.report)) {
            let value = other.report.sequence;
            return Err(MessageError::Implausible { field: "last_decision", value });
        }
        if view < self.promises.view || self.has_begun() && view == self.promises.view {
            return Ok(());
        }
        if view > self.promises.view || last > self.applied.index {
            let own = own.clone();
            self.keep(from, Message::NewView(reports));
            self.learn_from(&own);
            return Ok(());
        }
        // The reports are about this channel if their last block is this node's.
        let here = self.reports.own.as_ref();
        match here.map(|here| self.agrees_on_last(&here.report, &own.report)) {
            Some(true) => {}
            None if last == self.applied.index => {
                self.keep(from, Message::NewView(reports));
                return Ok(());
            }
            _ => return Ok(()),
        }
        if self.leader_of(view) != Some(from) {
            return Err(MessageError::Type("a new view of a node that does not lead it".into()));
        }
        let signers: BTreeSet<NodeId> = reports.iter().map(|r| r.signature.node).collect();
        if signers.len() != reports.len() || !signers.iter().all(|n| self.voters.contains(*n)) {
            return Err(MessageError::Type("a new view with reports that do not count".into()));
        }
        if self.is_due(from, Service::Follow) {
            let checks = reports.iter().map(statement).collect();
            self.ask(Question::NewView(reports), |ticket| Action::Verify { ticket, checks });
        }
        Ok(())
    }

    /// Enters the view if its leader concluded rightly.
    pub(super) fn verified_view(&mut self, reports: &[SignedReport], valid: bool) {
        if self.has_begun() {
            return;
        }
        let contents: BTreeMap<NodeId, Arc<Report>> =
            reports.iter().map(|r| (r.signature.node, Arc::clone(&r.report))).collect();
        let last = contents.values().map(|report| report.sequence).max().unwrap_or(0);
        let conclusion = self.conclude(&contents, last).filter(|_| valid);
        let bound = match conclusion {
            Some(Conclusion::Free) => None,
            Some(Conclusion::Bound { proposal, reporter }) if self.is_smart() => {
                let binding =
                    Binding { reports: Vec::new(), proposal: Arc::clone(&proposal), reporter };
                let examine = |ticket| Action::Examine { ticket, proposal, admitted: true };
                return self.ask(Question::Binding(Box::new(binding)), examine);
            }
            Some(Conclusion::Bound { proposal, .. }) => Some(identity(&proposal)),
            None => {
                let view = self.promises.view;
                tracing::warn!(target: LOG_TARGET, node = self.node, view, "the reports of the new view prove nothing");
                return;
            }
        };
        self.promises.entrance = Some(Entrance { first: last + 1, bound });
        self.save();
        self.replay();
    }

    /// Learns the next block from another node: a quorum signed it.
    pub(super) fn learn(&mut self, from: NodeId, report: &Report) {
        let Decision { proposal, signatures } = &report.last;
        let mut signers: Vec<NodeId> = signatures.iter().map(|signature| signature.node).collect();
        signers.sort_unstable();
        signers.dedup();
        let is_next = report.sequence == self.applied.index + 1;
        let is_signed = signers.len() == signatures.len() && self.voters.is_quorum(signers);
        if !is_next || !is_signed || !self.is_due(from, Service::Learn) {
            return;
        }
        let statement = Statement::Proposal(Arc::new(proposal.clone()));
        let checks = signatures.iter().map(|s| (statement.clone(), s.clone())).collect();
        let question = Question::Decided(Box::new(report.last.clone()));
        self.ask(question, |ticket| Action::Verify { ticket, checks });
    }

    pub(super) fn verified_decision(&mut self, decision: Decision, valid: &[bool]) {
        let Decision { proposal, signatures } = decision;
        let signatures = signatures.into_iter().zip(valid).filter(|(_, valid)| **valid);
        let signatures: Vec<ConsenterSignature> = signatures.map(|(s, _)| s).collect();
        if self.voters.is_quorum(signatures.iter().map(|signature| signature.node)) {
            let proposal = Arc::new(proposal);
            let examine = |ticket| Action::Examine { ticket, proposal, admitted: true };
            self.ask(Question::Learned(signatures), examine);
        }
    }

    pub(super) fn learned(
        &mut self,
        block: Option<Box<ProposedBlock>>,
        signatures: Vec<ConsenterSignature>,
    ) {
        if let Some(block) = block {
            self.deliver(*block, signatures);
        }
    }

    /// Continues behind a new end of the ledger: this node's report is about an earlier one.
    pub(super) fn review_reports(&mut self) {
        if self.has_begun() {
            let begun = self.reports.begun.take().filter(|_| self.is_smart());
            self.reports = Reports { begun, ..Reports::default() };
            return;
        }
        self.report();
        let others: Vec<SignedReport> =
            self.reports.others.values().map(|(signed, _)| signed.clone()).collect();
        for signed in others {
            self.learn_from(&signed);
            self.check_report(signed.signature.node);
        }
    }
}

/// What the signature of a report has to cover.
fn statement(signed: &SignedReport) -> (Statement, ConsenterSignature) {
    (Statement::Message(signed.raw.clone()), signed.signature.clone())
}
