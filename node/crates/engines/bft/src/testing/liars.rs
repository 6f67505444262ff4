//! Consenters that lie: an honest engine whose messages are altered.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;

use super::super::message::{
    InFlight, Message, Metadata, Report, SignedReport, Slot, identity, seed_of,
};
use super::super::rule::conclude;
use super::super::{BftEngine, Options};
use super::restore;
use weft_engine::block::{Applied, ConsenterSignature, ProposedBlock};
use weft_engine::consenter_set::{ConsenterSet, ConsenterSetError};
use weft_engine::engine::{Action, Engine, Event, Properties, Spec, Start, Statement, Status};
use weft_engine::entry::Entry;
use weft_engine::error::EngineError;
use weft_engine::proposal::{Decision, Proposal};
use weft_engine::rng::Rng;
use weft_engine::units::{Millis, NodeId};
use weft_sim::{Make, blocks};

/// A way to lie. A liar may have several.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lie {
    /// As the leader, it is silent.
    Silence,
    /// As the leader, it proposes slowly.
    Slowness,
    /// As the leader, it orders nothing.
    Censorship,
    /// As the leader, it proposes one block to some nodes and another one to the others.
    TwoBlocks,
    /// As the next leader, it begins the view for every node with other reports.
    TwoViews,
    /// It invents decided blocks, and as the next leader the reports of the others.
    Forgery,
    /// It votes for everything that it sees.
    EveryVote,
    /// It reports blocks that it did not adopt, or none.
    FalseReports,
    /// It claims to be in other views and to have other blocks.
    FalsePositions,
    /// It sends messages with altered bytes.
    Noise,
    /// It sends old messages again.
    Replay,
    /// A second engine without a memory runs under its identity.
    Twin,
    /// As a drawn leader, it chooses the seed of the next draw.
    ChosenSeed,
    /// It floods the others with messages of views that are over.
    StaleViews,
    /// It shows each node another block as the next decided one, with signatures that are valid but
    /// not a quorum's for that block.
    ConflictingCheckpoints,
    /// Toward these nodes (bit 1 for node 1, and so on) it proposes, adopts and signs another block.
    /// All such liars choose the same one, so a third of the consenters can break agreement.
    TwoFaces(u64),
}

impl Lie {
    /// Those of the random campaigns: all but [`Lie::TwoFaces`], which is for showing the limit.
    pub const ALL: [Self; 15] = [
        Self::Silence,
        Self::Slowness,
        Self::Censorship,
        Self::TwoBlocks,
        Self::TwoViews,
        Self::Forgery,
        Self::EveryVote,
        Self::FalseReports,
        Self::FalsePositions,
        Self::Noise,
        Self::Replay,
        Self::Twin,
        Self::ChosenSeed,
        Self::StaleViews,
        Self::ConflictingCheckpoints,
    ];
}

/// Makes engines of which those in `liars` (bit 1 for node 1, and so on) lie in these ways.
#[must_use]
#[allow(clippy::arc_with_non_send_sync)]
pub fn with_liars(honest: Make, options: Options, liars: u64, lies: Vec<Lie>) -> Make {
    Arc::new(move |spec| {
        if liars >> spec.node & 1 == 0 {
            return honest(spec);
        }
        let lies = lies.clone();
        Ok(Box::new(Liar::new(options, spec, lies)?) as Box<dyn Engine>)
    })
}

/// The most messages that a liar remembers.
const MEMORY: usize = 64;

struct Liar {
    engine: BftEngine,
    twin: Option<BftEngine>,
    lies: Vec<Lie>,
    rng: Rng,
    now: Millis,
    /// Messages that it sent.
    sent: Vec<Message>,
    /// When it sent one of them again. Once a millisecond at most: every answer is an occasion for the
    /// next, and a simulated network carries any number.
    replayed: Millis,
    /// Reports that it received as the next leader.
    reports: Vec<SignedReport>,
    /// What it voted for.
    voted: BTreeSet<(Slot, String)>,
    /// Additional messages.
    extra: Vec<Message>,
    /// The block of its second face.
    other: Option<Arc<Proposal>>,
}

impl Liar {
    fn new(options: Options, spec: Spec, lies: Vec<Lie>) -> Result<Self, String> {
        let (rng, now) = (Rng::new(spec.seed), spec.now);
        let engine = restore(options, spec)?;
        let (sent, reports, extra) = (Vec::new(), Vec::new(), Vec::new());
        let (voted, twin, other, replayed) = (BTreeSet::new(), None, None, now);
        Ok(Self { engine, twin, lies, rng, now, sent, replayed, reports, voted, extra, other })
    }

    fn does(&self, lie: Lie) -> bool {
        self.lies.contains(&lie)
    }

    fn chance(&mut self, percent: u64) -> bool {
        self.rng.range(0, 100) < percent
    }

    /// Learns from what others send.
    fn overhear(&mut self, from: NodeId, message: &Bytes) {
        let digest = self.engine.options.digest;
        let Ok(message) = Message::decode(from, message.clone(), digest) else { return };
        match message {
            Message::ViewData(report) => {
                self.reports.retain(|known| {
                    known.signature.node != from
                        && known.report.next_view == report.report.next_view
                });
                self.reports.push(report);
            }
            Message::PrePrepare { slot, proposal } if self.does(Lie::EveryVote) => {
                self.vote(slot, &proposal);
            }
            Message::Prepare { slot, digest }
                if self.does(Lie::EveryVote) && self.voted.insert((slot, digest.clone())) =>
            {
                self.extra.push(Message::Prepare { slot, digest });
            }
            _ => {}
        }
    }

    fn vote(&mut self, slot: Slot, proposal: &Arc<Proposal>) {
        let digest = proposal.digest.clone();
        let signature = self.sign(Statement::Proposal(Arc::clone(proposal)));
        // A Prepare for the digest may have been sent before the block was known.
        if !self.voted.insert((slot, format!("{digest} signed"))) {
            return;
        }
        self.extra.push(Message::Prepare { slot, digest: digest.clone() });
        self.extra.push(Message::Commit { slot, digest, signature });
    }

    fn sign(&self, statement: Statement) -> ConsenterSignature {
        blocks::sign(self.engine.node, &statement)
    }

    /// Alters some bytes of some messages.
    fn garble(&mut self, message: Bytes) -> Bytes {
        if !self.does(Lie::Noise) || self.chance(50) {
            return message;
        }
        let mut bytes = message.to_vec();
        for _ in 0..self.rng.range(1, 5) {
            let at = self.rng.range(0, bytes.len() as u64) as usize;
            bytes[at] = self.rng.draw() as u8;
        }
        bytes.into()
    }

    /// The messages to send to `to` instead of an honest one.
    fn alter(&mut self, to: NodeId, message: Message) -> Vec<Message> {
        let leads = self.engine.leader_of(self.engine.promises.view) == Some(self.engine.node);
        if leads && self.does(Lie::Silence) {
            return Vec::new();
        }
        if self.lies.iter().any(|lie| matches!(lie, Lie::TwoFaces(nodes) if nodes >> to & 1 == 1)) {
            return vec![self.other_face(message)];
        }
        match message {
            Message::PrePrepare { slot, proposal } => self.propose(to, slot, proposal),
            Message::ViewData(report) if self.does(Lie::FalseReports) => {
                vec![Message::ViewData(self.false_report(&report))]
            }
            Message::Prepare { .. } if self.does(Lie::ConflictingCheckpoints) => {
                vec![self.checkpoint_for(to), message]
            }
            Message::Commit { slot, .. } if self.does(Lie::StaleViews) => {
                let stale = (slot.view.saturating_sub(3)..slot.view).flat_map(|view| {
                    let slot = Slot { view, ..slot };
                    let proposal =
                        self.other_block(&Metadata { slot, ..Metadata::default() }.encode());
                    let wish = Message::ViewChange { next_view: view };
                    [wish, Message::HeartBeat(slot), Message::PrePrepare { slot, proposal }]
                });
                stale.chain([message]).collect()
            }
            Message::State(_) if self.does(Lie::Forgery) => vec![message, self.invent()],
            Message::NewView(reports) if self.does(Lie::Forgery) => vec![self.forge(reports)],
            Message::NewView(reports) if self.does(Lie::TwoViews) => self.begin(reports),
            Message::HeartBeat(slot) | Message::State(slot) if self.does(Lie::FalsePositions) => {
                let mut far = |number: u64| match self.rng.range(0, 4) {
                    0 => number + self.rng.range(0, 1 << 40),
                    1 => number.saturating_sub(1),
                    _ => number + self.rng.range(0, 3),
                };
                let (view, sequence) = (far(slot.view), far(slot.sequence));
                vec![
                    Message::State(Slot { view, sequence }),
                    Message::ViewChange { next_view: view },
                ]
            }
            message => vec![message],
        }
    }

    fn propose(&mut self, to: NodeId, slot: Slot, proposal: Arc<Proposal>) -> Vec<Message> {
        if self.does(Lie::Slowness) && self.chance(90) {
            return Vec::new();
        }
        if let Some(seed) = seed_of(&proposal).filter(|_| self.does(Lie::ChosenSeed)) {
            return vec![Message::PrePrepare { slot, proposal: self.with_seed(&proposal, seed) }];
        }
        if !self.does(Lie::TwoBlocks) || to.is_multiple_of(2) {
            return vec![Message::PrePrepare { slot, proposal }];
        }
        let other = self.other_block(&proposal.metadata);
        self.vote(slot, &other);
        vec![Message::PrePrepare { slot, proposal: other }]
    }

    /// The same step for the other block.
    fn other_face(&mut self, message: Message) -> Message {
        // The round may be over by the time of its last message.
        if let Some(honest) = self.engine.round.proposal() {
            self.other = Some(self.other_block(&honest.metadata));
        }
        let Some(proposal) = self.other.clone() else { return message };
        let digest = proposal.digest.clone();
        match message {
            Message::PrePrepare { slot, .. } => Message::PrePrepare { slot, proposal },
            Message::Prepare { slot, .. } => Message::Prepare { slot, digest },
            Message::Commit { slot, .. } => {
                let signature = self.sign(Statement::Proposal(proposal));
                Message::Commit { slot, digest, signature }
            }
            message => message,
        }
    }

    /// The same block with a seed that the liar likes better.
    fn with_seed(&mut self, honest: &Proposal, seed: ConsenterSignature) -> Arc<Proposal> {
        // The same for all, or they would not agree on it.
        let header = Bytes::copy_from_slice(&self.engine.slot().sequence.to_be_bytes());
        let seed = Some(ConsenterSignature { header, ..seed });
        let metadata = Metadata::decode(&honest.metadata).unwrap_or_default();
        let metadata = Metadata { seed, ..metadata }.encode();
        let proposal = Proposal { metadata, ..honest.clone() };
        let proposal = Arc::new(Proposal { digest: blocks::digest(&proposal), ..proposal });
        self.vote(self.engine.slot(), &proposal);
        proposal
    }

    /// Another block in place of the proposed one.
    fn other_block(&self, metadata: &Bytes) -> Arc<Proposal> {
        let other = Entry::normal(vec![Bytes::from_static(b"another envelope")]);
        let next = self.engine.applied.next_block(self.engine.applied.index + 1, other);
        let proposed = blocks::assemble(&next);
        let proposed = Proposal { metadata: metadata.clone(), ..proposed };
        Proposal { digest: blocks::digest(&proposed), ..proposed }.into()
    }

    /// A report that claims what it likes about the next block.
    fn false_report(&mut self, honest: &SignedReport) -> SignedReport {
        let mut report = Report::clone(&honest.report);
        let known = self.reports.iter().filter_map(|known| known.report.in_flight.clone()).next();
        match self.rng.range(0, 5) {
            0 => (report.in_flight, report.adopted) = (None, BTreeMap::new()),
            1 => report.last.signatures.clear(),
            2 => {
                // The block beside the report has other data than its header says.
                if let Some(InFlight { proposal, .. }) = &mut report.in_flight {
                    Arc::make_mut(proposal).payload = Bytes::from_static(b"altered");
                }
            }
            _ => {
                report.in_flight = known.or(report.in_flight);
                if let Some(in_flight) = &mut report.in_flight {
                    in_flight.prepared = true;
                    if self.rng.range(0, 2) == 0 {
                        in_flight.proposal = self.other_block(&in_flight.proposal.metadata);
                    }
                    report.adopted.insert(identity(&in_flight.proposal), report.next_view);
                }
            }
        }
        let raw = report.encode();
        let signature = self.sign(Statement::Message(raw.clone()));
        SignedReport { raw, whole: false, signature, report: report.into() }
    }

    /// Another beginning of the view, with some of the reports and a false one.
    fn begin(&mut self, honest: Vec<SignedReport>) -> Vec<Message> {
        for _ in 0..8 {
            let Some(own) = honest.first() else { break };
            let mut reports = vec![self.false_report(own)];
            for report in self.reports.clone() {
                if report.report.next_view == own.report.next_view && self.chance(70) {
                    reports.push(report);
                }
            }
            let contents =
                reports.iter().map(|r| (r.signature.node, Arc::clone(&r.report))).collect();
            if conclude(&contents, own.report.sequence, &self.engine.voters).is_some() {
                return vec![Message::NewView(reports)];
            }
        }
        vec![Message::NewView(honest)]
    }

    /// A beginning of the view in which nobody adopted anything.
    fn forge(&self, mut reports: Vec<SignedReport>) -> Message {
        for signed in &mut reports {
            let mut report = Report::clone(&signed.report);
            (report.in_flight, report.adopted) = (None, BTreeMap::new());
            signed.raw = report.encode();
            signed.report = report.into();
        }
        Message::NewView(reports)
    }

    /// A decided block that nobody signed.
    fn invent(&self) -> Message {
        let (node, slot) = (self.engine.node, self.engine.slot());
        let block = self.other_block(&Metadata { slot, ..Metadata::default() }.encode());
        let sign = |node| {
            let signature = Bytes::from_static(b"forged");
            ConsenterSignature { node, header: Bytes::new(), signature }
        };
        let signatures = self.engine.voters.others(node).into_iter().map(sign).collect();
        self.decided(Decision { proposal: Proposal::clone(&block), signatures })
    }

    /// A block for this node alone. It has the liar's signature several times, or those that the
    /// others give to the honest block.
    fn checkpoint_for(&self, to: NodeId) -> Message {
        let BftEngine { node, applied, round, voters, .. } = &self.engine;
        let (slot, entry) = (self.engine.slot(), Entry::normal(vec![format!("for {to}").into()]));
        let engine_data = Metadata { slot, ..Metadata::default() }.encode();
        let block = ProposedBlock { engine_data, ..applied.next_block(slot.sequence, entry) };
        let proposal = blocks::assemble(&block);
        let sign = |other| match round.proposal().filter(|_| to.is_multiple_of(2)) {
            Some(honest) => blocks::sign(other, &Statement::Proposal(Arc::clone(honest))),
            None => self.sign(Statement::Proposal(proposal.clone().into())),
        };
        let signatures = voters.others(*node).into_iter().map(sign).collect();
        self.decided(Decision { proposal, signatures })
    }

    /// The message with the next block for a node that lacks it.
    fn decided(&self, last: Decision) -> Message {
        let (node, slot) = (self.engine.node, self.engine.slot());
        let (in_flight, adopted) = (None, BTreeMap::new());
        let (next_view, sequence) = (slot.view, slot.sequence);
        let report = Report { next_view, last, sequence, in_flight, adopted };
        Message::ViewData(report.unsigned(node))
    }

    /// The second engine knows the ledger's end and no promise.
    fn renew_twin(&mut self, applied: Applied) {
        let (node, now, seed) = (self.engine.node, self.now, self.rng.draw());
        let spec = Spec { node, applied, records: Vec::new(), start: Start::Join, seed, now };
        self.twin = restore(self.engine.options, spec).ok();
    }

    /// The twin's messages. Its questions get no answer, but for signatures.
    fn run_twin(&mut self, event: Option<Event>) -> Vec<Action> {
        let Some(twin) = &mut self.twin else { return Vec::new() };
        if let Some(event @ Event::Message { .. }) = event {
            let _ = twin.receive(self.now, event);
        }
        let mut sends = Vec::new();
        loop {
            let actions = twin.drain();
            if actions.is_empty() {
                return sends;
            }
            for action in actions {
                let answer = match action {
                    Action::Send { .. } => {
                        sends.push(action);
                        continue;
                    }
                    Action::Examine { ticket, proposal, .. } => {
                        let block = blocks::examine(&proposal, &twin.applied).map(Box::new);
                        Event::Examined { ticket, block }
                    }
                    Action::Sign { ticket, statement } => {
                        let signature = blocks::sign(twin.node, &statement);
                        Event::Signed { ticket, signature }
                    }
                    Action::Verify { ticket, checks } => {
                        Event::Verified { ticket, valid: vec![true; checks.len()] }
                    }
                    _ => continue,
                };
                let _ = twin.receive(self.now, answer);
            }
        }
    }
}

impl Engine for Liar {
    fn receive(&mut self, now: Millis, event: Event) -> Result<(), EngineError> {
        self.now = now;
        if let Event::Message { from, message } = &event {
            self.overhear(*from, message);
        }
        if self.does(Lie::Twin) {
            let sends = self.run_twin(Some(event.clone()));
            self.engine.actions.extend(sends);
        }
        if matches!(event, Event::Propose(_)) && self.does(Lie::Censorship) {
            return Ok(());
        }
        self.engine.receive(now, event)
    }

    fn drain(&mut self) -> Vec<Action> {
        let mut actions = Vec::new();
        for action in self.engine.drain() {
            match &action {
                Action::Deliver(delivered) if self.does(Lie::Twin) => {
                    self.renew_twin(delivered.block.applied());
                }
                _ => {}
            }
            let Action::Send { to, message } = action else {
                actions.push(action);
                continue;
            };
            let digest = self.engine.options.digest;
            let Ok(message) = Message::decode(self.engine.node, message, digest) else { continue };
            for message in self.alter(to, message) {
                let bytes = self.garble(message.encode());
                actions.push(Action::Send { to, message: bytes });
                if self.sent.len() < MEMORY {
                    self.sent.push(message);
                } else {
                    let at = self.rng.range(0, MEMORY as u64) as usize;
                    self.sent[at] = message;
                }
            }
        }
        let may_replay = !self.sent.is_empty() && self.replayed < self.now;
        if self.does(Lie::Replay) && may_replay && self.chance(20) {
            self.replayed = self.now;
            let at = self.rng.range(0, self.sent.len() as u64) as usize;
            self.extra.push(self.sent[at].clone());
        }
        for message in std::mem::take(&mut self.extra) {
            let message = message.encode();
            let others = self.engine.voters.others(self.engine.node);
            let sends = others.into_iter().map(|to| Action::Send { to, message: message.clone() });
            actions.extend(sends);
        }
        actions
    }

    fn wakeup(&self) -> Option<Millis> {
        self.engine.wakeup()
    }

    fn properties(&self) -> Properties {
        self.engine.properties()
    }

    fn status(&self) -> Status {
        self.engine.status()
    }

    fn check_change(&self, next: &ConsenterSet) -> Result<(), ConsenterSetError> {
        self.engine.check_change(next)
    }
}
