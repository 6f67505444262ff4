//! The normal case: a leader proposes a block, and a quorum signs it.

use std::sync::Arc;

use super::engine::{BftEngine, Question};
use super::message::{Message, Metadata, identity, seed_of};
use super::round::{Check, Commit, Stage, Tally};
use weft_engine::block::{ConsenterSignature, ProposedBlock};
use weft_engine::consenter_set::Change;
use weft_engine::engine::{Action, Engine, Statement};
use weft_engine::entry::Entry;
use weft_engine::error::{EngineError, MessageError};
use weft_engine::link::transfer_ms;
use weft_engine::proposal::Proposal;
use weft_engine::units::NodeId;

/// Operators name this target in log filters.
const LOG_TARGET: &str = "weft_consensus::bft::agreement";

impl BftEngine {
    /// The leader's part: a batch becomes a proposal.
    pub(super) fn propose(&mut self, entry: Entry) -> Result<(), EngineError> {
        entry.check().map_err(EngineError::Entry)?;
        if !self.leads() {
            return Err(EngineError::NotLeader { node: self.node, leader: self.leader() });
        }
        let (size, limit) = (entry.size(), self.limit);
        if size > limit {
            return Err(EngineError::EntryTooLarge { size, limit });
        }
        if let Change::To(next) = entry.change() {
            self.check_change(next).map_err(EngineError::Consenters)?;
        }
        let ready = self.leading == Some(self.promises.view) && self.has_seed();
        if !ready || self.catch_up.is_some() {
            return Err(EngineError::LeaderNotReady { term: self.promises.view });
        }
        match &self.round.stage {
            Stage::Open => self.assemble(entry),
            Stage::Assembling(block) | Stage::Adopted(_, block) if block.entry.is_config() => {
                return Err(EngineError::ConfigInFlight { index: block.index });
            }
            _ => return Err(EngineError::Busy { in_flight: 1, bytes: size }),
        }
        Ok(())
    }

    pub(super) fn assemble(&mut self, entry: Entry) {
        let block = self.applied.next_block(self.slot().sequence, entry);
        let block = ProposedBlock { engine_data: self.metadata().encode(), ..block };
        self.round.stage = Stage::Assembling(Box::new(block.clone()));
        self.ask(Question::Own, |ticket| Action::Assemble { ticket, block });
    }

    /// The metadata of the next block in the present view.
    fn metadata(&self) -> Metadata {
        let slot = self.slot();
        let first =
            self.promises.entrance.as_ref().map_or(slot.sequence, |entrance| entrance.first);
        // Only SmartBFT needs the number. Leaders that take turns could begin one view behind
        // different blocks, and would disagree on it.
        let decisions = if self.is_smart() { slot.sequence.saturating_sub(first) } else { 0 };
        Metadata { slot, decisions, seed: self.next_seed.clone() }
    }

    pub(super) fn assembled(&mut self, proposal: Arc<Proposal>) {
        if let Stage::Assembling(block) = std::mem::take(&mut self.round.stage) {
            debug_assert!(self.bound().is_none_or(|bound| *bound == identity(&proposal)));
            self.adopt(proposal, block);
        }
    }

    /// The leader's proposal arrives. A node examines one in a slot.
    pub(super) fn pre_prepare(
        &mut self,
        from: NodeId,
        proposal: Arc<Proposal>,
    ) -> Result<(), MessageError> {
        if self.finishing.is_some() {
            // It repeats the proposal that this node signs already.
            return Ok(());
        }
        if Some(from) != self.leader() {
            return Err(MessageError::Type("a proposal of a node that does not lead".into()));
        }
        if self.promises.mute {
            return Ok(());
        }
        match self.round.proposal() {
            None => {}
            // The leader may not have received this node's votes.
            Some(known) if known.digest == proposal.digest => {
                self.repeat_votes(&[from]);
                return Ok(());
            }
            Some(known) => {
                let (first, second) = (&known.digest, &proposal.digest);
                tracing::warn!(target: LOG_TARGET, node = self.node, from, %first, %second, "the leader equivocates");
                self.complain("it equivocates");
                return Ok(());
            }
        }
        let seed = seed_of(&proposal);
        let giver = self.options.leaders.are_drawn().then_some(from);
        let follows = match self.bound() {
            Some(bound) => *bound == identity(&proposal),
            None => seed.as_ref().map(|seed| seed.node) == giver,
        };
        if !follows || proposal.metadata != (Metadata { seed, ..self.metadata() }).encode() {
            self.complain("its proposal is not the one that is due");
            return Ok(());
        }
        self.examine(proposal);
        Ok(())
    }

    /// Asks for the block in the proposal of the present slot, once its seed is verified.
    pub(super) fn examine(&mut self, proposal: Arc<Proposal>) {
        self.round.stage = Stage::Examining(Arc::clone(&proposal));
        match seed_of(&proposal) {
            Some(seed) => self.verify_seed(seed),
            None => self.examine_block(proposal),
        }
    }

    pub(super) fn examine_block(&mut self, proposal: Arc<Proposal>) {
        let admitted = self.bound().is_some() || self.promises.adopted_in(self.slot()).is_some();
        let examine = |ticket| Action::Examine { ticket, proposal, admitted };
        self.ask(Question::Proposal, examine);
    }

    pub(super) fn examined(&mut self, block: Option<Box<ProposedBlock>>) {
        match (std::mem::take(&mut self.round.stage), block) {
            (Stage::Examining(proposal), Some(block)) => self.adopt(proposal, block),
            (Stage::Examining(proposal), None) => {
                // It stays the only one of this slot.
                self.round.stage = Stage::Examining(proposal);
                self.complain("its proposal is not acceptable");
            }
            (stage, _) => self.round.stage = stage,
        }
    }

    /// Adopts the proposal of the present slot, or adopts it again after a restart.
    fn adopt(&mut self, proposal: Arc<Proposal>, block: Box<ProposedBlock>) {
        let slot = self.slot();
        if self.promises.adopted_in(slot).is_none() {
            self.promises.adopt(slot, &proposal);
            self.save();
        }
        let digest = proposal.digest.clone();
        self.round.stage = Stage::Adopted(Arc::clone(&proposal), block);
        if self.leads() {
            self.send_proposal(proposal, self.voters.others(self.node));
        }
        self.round.prepares.insert(self.node, digest.clone());
        self.broadcast(&Message::Prepare { slot, digest });
        match self.promises.signed_in(slot).cloned() {
            Some(signature) => self.vote(signature),
            None => self.try_sign(),
        }
        self.try_decide();
    }

    /// Another node adopted a proposal.
    pub(super) fn prepare(&mut self, from: NodeId, digest: String) {
        let first = self.round.prepares.entry(from).or_insert_with(|| digest.clone());
        if *first != digest {
            let node = self.node;
            tracing::warn!(target: LOG_TARGET, node, from, %first, second = %digest, "it adopts two blocks");
        }
        self.try_sign();
    }

    /// Signs the block once a quorum adopted it.
    fn try_sign(&mut self) {
        let Stage::Adopted(proposal, _) = &self.round.stage else { return };
        let signs = self.round.signing || self.round.commits.contains_key(&self.node);
        if signs || !self.round.is_prepared(&proposal.digest, &self.voters) {
            return;
        }
        self.round.signing = true;
        let statement = Statement::Proposal(Arc::clone(proposal));
        self.ask(Question::Vote, |ticket| Action::Sign { ticket, statement });
    }

    pub(super) fn signed(&mut self, signature: ConsenterSignature) {
        if matches!(self.round.stage, Stage::Adopted(..)) {
            self.promises.prepare(signature.clone());
            self.save();
            self.vote(signature);
            self.try_decide();
        }
    }

    /// Sends this node's signature, which is durable.
    pub(super) fn vote(&mut self, signature: ConsenterSignature) {
        let Some(digest) = self.round.proposal().map(|proposal| proposal.digest.clone()) else {
            return;
        };
        let slot = self.slot();
        let commit = Commit { digest, signature, check: Check::Valid };
        let (digest, signature) = (commit.digest.clone(), commit.signature.clone());
        self.round.commits.insert(self.node, commit);
        self.broadcast(&Message::Commit { slot, digest, signature });
    }

    /// Another node signed a block.
    pub(super) fn commit(&mut self, digest: String, signature: ConsenterSignature) {
        let from = signature.node;
        match self.round.commits.get(&from).map(|first| first.digest.clone()) {
            None => {
                let commit = Commit { digest, signature, check: Check::None };
                self.round.commits.insert(from, commit);
                self.try_decide();
            }
            Some(first) if first != digest => {
                let node = self.node;
                tracing::warn!(target: LOG_TARGET, node, from, %first, second = %digest, "it signs two blocks");
            }
            Some(_) => {}
        }
    }

    /// Delivers the block once a quorum signed it. The signatures are verified when they are
    /// enough.
    pub(super) fn try_decide(&mut self) {
        let Stage::Adopted(proposal, block) = &self.round.stage else { return };
        let (proposal, block) = (Arc::clone(proposal), block.clone());
        match self.round.tally(&proposal.digest, &self.voters) {
            Tally::Wait => {}
            Tally::Decided(_) if self.is_needed_for(&block) => self.round.leaving = true,
            Tally::Decided(signatures) => self.deliver(*block, signatures),
            Tally::Verify(signatures) => {
                let nodes = signatures.iter().map(|signature| signature.node).collect();
                let statement = Statement::Proposal(proposal);
                let checks = signatures.into_iter().map(|s| (statement.clone(), s)).collect();
                self.ask(Question::Commits(nodes), |ticket| Action::Verify { ticket, checks });
            }
        }
    }

    /// Whether a decided block removes this node, and fewer than a quorum of the others have it.
    fn is_needed_for(&self, block: &ProposedBlock) -> bool {
        let rest = self.options.voters(&block.consenters);
        !rest.contains(self.node) && rest.reached_by_quorum(&self.sequences) < block.index
    }

    pub(super) fn verified(&mut self, nodes: &[NodeId], valid: &[bool]) {
        for (node, valid) in nodes.iter().zip(valid) {
            if !valid {
                tracing::warn!(target: LOG_TARGET, node = self.node, from = node, "its signature is invalid");
            }
            self.round.check(*node, if *valid { Check::Valid } else { Check::Invalid });
        }
        self.try_decide();
    }

    /// Sends this node's votes of the present slot again.
    pub(super) fn repeat_votes(&mut self, to: &[NodeId]) {
        let slot = self.slot();
        let Stage::Adopted(proposal, _) = &self.round.stage else { return };
        let prepare = Message::Prepare { slot, digest: proposal.digest.clone() };
        let commit = self.own_commit();
        for to in to {
            self.send(*to, &prepare);
            commit.iter().for_each(|commit| self.send(*to, commit));
        }
    }

    /// This node's signature for the block of the present slot.
    pub(super) fn own_commit(&self) -> Option<Message> {
        let Commit { digest, signature, .. } = self.round.commits.get(&self.node)?;
        let (digest, signature) = (digest.clone(), signature.clone());
        Some(Message::Commit { slot: self.slot(), digest, signature })
    }

    /// Sends this leader's proposal again to those that have not adopted it. On a slow link, an early
    /// copy would only delay the next block.
    pub(super) fn repeat_proposal(&mut self) {
        let Stage::Adopted(proposal, _) = &self.round.stage else { return };
        let now = self.clock.now();
        let mut missing = self.voters.others(self.node);
        missing.retain(|node| !self.round.prepares.contains_key(node));
        missing.retain(|node| self.round.in_transit.get(node).is_none_or(|until| *until <= now));
        self.send_proposal(Arc::clone(proposal), missing);
    }

    fn send_proposal(&mut self, proposal: Arc<Proposal>, nodes: Vec<NodeId>) {
        if nodes.is_empty() {
            return;
        }
        let message = Message::PrePrepare { slot: self.slot(), proposal }.encode();
        let arrival = self.clock.now().plus(transfer_ms(message.len()));
        for to in nodes {
            self.round.in_transit.insert(to, arrival);
            self.actions.push(Action::Send { to, message: message.clone() });
        }
    }
}
