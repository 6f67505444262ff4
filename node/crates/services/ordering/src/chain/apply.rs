//! The engine's actions, and blocks of other orderers.

use std::sync::Arc;

use bytes::Bytes;
use tracing::{debug, info};
use weft_config::Bundle;
use weft_config::block as config_block;
use weft_crypto::Suite;
use weft_engine::{Action, Delivered, Entry, Event, Hashes, NodeId, Persist, ProposedBlock};
use weft_ledger::block_store::Tip;
use weft_ledger::kv::Durability;
use weft_msp::ValidAt;
use weft_protos::common::Block;
use weft_types::{BlockNumber, block};

use super::error::ChainError;
use super::io::{Effect, Ticket};
use super::state::Core;
use super::stored::consenter_metadata;
use crate::assembler::AssembledBlock;
use crate::consenters;
use crate::pull::{ChainEnd, Pulled};
use crate::store::LogOwner;

pub(super) fn number_of(block: &Block) -> BlockNumber {
    block.header.as_ref().map_or(0, |header| header.number)
}

/// Checks that a block from the log has the header that its leader gave it. Otherwise other orderers
/// would have another chain.
fn check_hashes(proposed: &ProposedBlock, assembled: &AssembledBlock) -> Result<(), ChainError> {
    let Hashes { previous, data } = &proposed.entry.hashes;
    let header = assembled.block.header.clone().unwrap_or_default();
    let same = *previous == header.previous_hash && *data == header.data_hash;
    if same || proposed.entry.hashes == Hashes::default() {
        return Ok(());
    }
    Err(another_header(proposed.number))
}

pub(super) fn another_header(number: BlockNumber) -> ChainError {
    ChainError::Block { number, what: "its leader proposed another header".to_owned() }
}

impl Core {
    pub(super) fn act(&mut self, action: Action) -> Result<(), ChainError> {
        match action {
            // The engine's earlier action has ended it.
            _ if self.is_suspended => {}
            Action::Persist(persist) => self.persist(persist),
            Action::Send { to, message } => {
                let lane = self.engine.as_ref().map(|running| running.engine.lane(&message));
                self.effects.push(Effect::Send { to, lane: lane.unwrap_or_default(), message });
            }
            Action::Partition(request) => self.effects.push(Effect::Partition(request)),
            Action::Deliver(delivered) => self.write(delivered)?,
            Action::Returned(entry) => self.custody.recall(entry.envelopes, self.now.at),
            Action::CatchUp { height, .. } => self.catch_up(height)?,
            Action::Mine(puzzle) => self.effects.push(Effect::Mine(puzzle)),
            Action::LookAhead => self.look_ahead(),
            Action::LeaderChanged { leader, term } => self.leader_changed(leader, term),
            Action::Leading { term } => {
                if self.led.replace(term) != Some(term) {
                    info!(channel = %self.channel, term, "leads the channel");
                }
                self.leading = true;
                if let Some(bundle) = self.bundle.clone() {
                    self.adopt_limits(&bundle);
                }
                self.batch_again();
                // All entries from before this term are written.
                self.config_in_flight = false;
            }
            Action::Evicted => {
                info!(channel = %self.channel, "was removed from the consenters");
                self.leave_cluster();
            }
            Action::Assemble { ticket, block } => self.write_proposal(ticket, &block)?,
            Action::Examine { ticket, proposal, admitted } => {
                self.examine(ticket, proposal, admitted)?;
            }
            Action::Sign { ticket, statement } => self.sign(ticket, statement),
            Action::Verify { ticket, checks } => self.verify(ticket, &checks)?,
            Action::Recall { ticket } => self.recall(ticket)?,
        }
        Ok(())
    }

    fn persist(&mut self, persist: Persist) {
        let unrecorded = self.engine.as_mut().filter(|running| !running.recorded);
        let owner = unrecorded.map(|running| {
            running.recorded = true;
            let (node, protocol) =
                (running.engine.status().node, running.protocol.name().to_owned());
            LogOwner { node, protocol }
        });
        self.effects.push(Effect::Persist { persist, owner });
    }

    fn leader_changed(&mut self, leader: Option<NodeId>, term: u64) {
        let is_new = std::mem::replace(&mut self.term, term) != term;
        if is_new || leader.is_none() || self.leader.is_none() {
            info!(channel = %self.channel, ?leader, term, "the leader changed");
            self.effects.push(Effect::LeaderChanged);
            self.set_leader(leader);
        } else {
            // Leaders that take turns pass the lead on within a term, and envelopes keep their age.
            debug!(channel = %self.channel, ?leader, term, "it is another consenter's turn");
            self.leader = leader;
        }
        if leader.is_none() || leader != self.node() {
            self.lose_leadership();
        }
    }

    pub(super) fn set_leader(&mut self, leader: Option<NodeId>) {
        self.leader = leader;
        self.custody.led(self.now.at, leader.is_some());
        if let Some(pool) = &mut self.pool {
            pool.restart(self.now.at);
        }
    }

    /// Writes a final block.
    fn write(&mut self, delivered: Delivered) -> Result<(), ChainError> {
        let Delivered { block: proposed, signatures } = delivered;
        let (assembled, unchecked) = self.assemble_final(&proposed)?;
        check_hashes(&proposed, &assembled)?;
        if self.refuses(&assembled.block) {
            return Ok(());
        }
        let next = match (proposed.entry.is_config(), &self.bundle) {
            (true, Some(bundle)) => {
                let next = config_block::next_bundle(bundle, &assembled.block, ValidAt::Issuance);
                let number = proposed.number;
                let refused = |error: config_block::BlockError| ChainError::Block {
                    number,
                    what: weft_base::report(&error),
                };
                Some(next.map_err(refused)?)
            }
            _ => None,
        };
        let engine = self.engine.as_ref().map(|running| running.engine.properties());
        let durability = match engine.is_some_and(|properties| properties.durable_log) {
            true => Durability::Buffered,
            false => Durability::Synced,
        };
        self.batcher.on_block(self.now.at);
        self.custody.ordered(proposed.index, &proposed.entry.envelopes, self.now.at);
        self.custody.written(&proposed.entry.envelopes);
        self.settle_held(&proposed.entry.envelopes, true);
        let metadata = assembled.metadata.consenter_metadata.clone();
        self.extend(assembled.clone().signed_by(&signatures), metadata, proposed.entry.is_config());
        self.effects.push(Effect::Append { block: assembled, signatures, durability, unchecked });
        if let Some(next) = next {
            self.config_in_flight = false;
            self.adopt(next);
        }
        Ok(())
    }

    /// Leaves the check of another leader's data hash to the block's writer, who runs beside the core.
    /// A configuration takes effect at once, so it is checked here.
    fn assemble_final(
        &self,
        proposed: &ProposedBlock,
    ) -> Result<(AssembledBlock, Option<Suite>), ChainError> {
        let Entry { envelopes, hashes, .. } = &proposed.entry;
        if let Some(own) = self.custody.data_hash(envelopes) {
            Ok((self.assemble_hashed(proposed, own)?, None))
        } else if hashes.data.is_empty() || proposed.entry.is_config() {
            Ok((self.assemble(proposed)?, None))
        } else {
            Ok((self.assemble_hashed(proposed, hashes.data.clone())?, Some(self.published.suite())))
        }
    }

    /// Writes a block as if the engine had delivered it.
    #[cfg(feature = "sim")]
    pub fn deliver(&mut self, block: ProposedBlock) -> Result<(), ChainError> {
        self.write(Delivered { block, signatures: Vec::new() })
    }

    /// Continues from this block as the end of the chain.
    fn extend(&mut self, block: Block, metadata: Bytes, config: bool) {
        let (number, header) = (number_of(&block), block.header.clone().unwrap_or_default());
        debug_assert_eq!(number, self.tip.height);
        self.offered.take_if(|(offered, _)| *offered == header);
        self.tip = Tip {
            height: number + 1,
            last_hash: block::header_hash(self.published.suite(), &header).into(),
            previous_hash: header.previous_hash,
            last_config: if config { number } else { self.tip.last_config },
        };
        self.metadata = metadata;
        self.hashed = None;
        self.see(&block);
        self.newest = Some(block);
    }

    /// Puts the configuration after the newest block into force.
    fn adopt(&mut self, next: Bundle) {
        info!(channel = %self.channel, sequence = next.sequence(), "adopted a configuration");
        self.unbatch_if_leaderless();
        self.adopt_limits(&next);
        self.witness.adopt(&next);
        let next = Arc::new(next);
        self.bundle = Some(next.clone());
        let before = std::mem::replace(&mut self.published, next.clone());
        self.effects.push(Effect::Adopt(next.clone()));
        self.compare_keys();
        self.end_unfit_engine(&before, &next);
        self.hold_again();
        self.reconsider = true;
    }

    /// Fetches blocks that are no longer in the engine's log.
    fn catch_up(&mut self, height: BlockNumber) -> Result<(), ChainError> {
        if self.tip.height >= height {
            return self.caught_up();
        }
        info!(channel = %self.channel, height, "catches up from other orderers' blocks");
        self.pull(Some(height));
        Ok(())
    }

    fn caught_up(&mut self) -> Result<(), ChainError> {
        let Some(bundle) = &self.bundle else { return Ok(()) };
        let applied = consenters::applied(bundle, &self.metadata, self.tip.height);
        let applied = applied.map_err(ChainError::Protocol)?;
        self.receive(Event::CaughtUp { applied })
    }

    pub(super) fn chain_end(&self) -> ChainEnd {
        let bundle = self.bundle.as_deref().cloned();
        ChainEnd { height: self.tip.height, last_hash: self.tip.last_hash.clone(), bundle }
    }

    pub(super) fn pull(&mut self, until: Option<BlockNumber>) {
        let (ticket, from) = (self.ticket(), self.chain_end());
        self.pulling = Some((ticket, until));
        let trusted = self.published.clone();
        self.effects.push(Effect::Pull { ticket, from, until, trusted });
    }

    pub(super) fn stop_pulling(&mut self) {
        if self.pulling.take().is_some() {
            self.effects.push(Effect::StopPulling);
        }
    }

    pub(super) fn pulls(&self, ticket: Ticket) -> bool {
        self.pulling.is_some_and(|(present, _)| present == ticket)
    }

    /// Appends a block of another orderer.
    pub(super) fn pulled(&mut self, ticket: Ticket, pulled: Pulled) -> Result<(), ChainError> {
        let number = number_of(&pulled.block);
        if !self.pulls(ticket) || number != self.tip.height || self.refuses(&pulled.block) {
            return Ok(());
        }
        self.copy(pulled)?;
        let reached = self.pulling.is_some_and(|(_, until)| until == Some(number + 1));
        if reached && self.engine.is_some() { self.pull_ended(ticket) } else { Ok(()) }
    }

    /// Appends the next block, which is verified.
    pub(super) fn copy(&mut self, pulled: Pulled) -> Result<(), ChainError> {
        let Pulled { block, next } = pulled;
        let number = number_of(&block);
        self.check_join_block(&block)?;
        let metadata = consenter_metadata(&block).map_err(ChainError::Metadata)?;
        self.extend(block.clone(), metadata, next.is_some());
        let envelopes = block::transactions(&block).to_vec();
        self.custody.written(&envelopes);
        self.settle_held(&envelopes, true);
        // Where leaders take turns, this node may lead before these blocks and behind them.
        if self.batch_again() {
            self.config_in_flight = false;
        }
        self.effects.push(Effect::Copy(block));
        if let Some(next) = next {
            self.adopt(next);
        }
        self.settle_proposals(&envelopes)?;
        if self.join_block.as_ref().is_some_and(|join| number_of(join) <= number) {
            self.join_block = None;
            self.effects.push(Effect::JoinBlock(None));
            self.reconsider = true;
        }
        Ok(())
    }

    /// Compares this node's proposals with the newest block, which another orderer gave.
    fn settle_proposals(&mut self, envelopes: &[Bytes]) -> Result<(), ChainError> {
        let Some(bundle) = self.bundle.as_ref().filter(|_| self.custody.has_proposed()) else {
            return Ok(());
        };
        let applied = consenters::applied(bundle, &self.metadata, self.tip.height);
        let applied = applied.map_err(ChainError::Protocol)?;
        self.custody.ordered(applied.index, envelopes, self.now.at);
        Ok(())
    }

    /// Checks that the chain leads to the very block that an administrator trusted.
    fn check_join_block(&self, block: &Block) -> Result<(), ChainError> {
        let Some(join) = self.join_block.as_ref() else { return Ok(()) };
        let (number, expected) = (number_of(block), number_of(join));
        if number == expected && block.header != join.header {
            return Err(ChainError::JoinBlock { number });
        }
        Ok(())
    }

    pub(super) fn pull_ended(&mut self, ticket: Ticket) -> Result<(), ChainError> {
        if !self.pulls(ticket) {
            return Ok(());
        }
        let until = self.pulling.and_then(|(_, until)| until);
        self.stop_pulling();
        let height = self.tip.height;
        match until {
            Some(until) if until == height && self.engine.is_some() => self.caught_up(),
            Some(until) if self.engine.is_some() => {
                self.pull(Some(until));
                Ok(())
            }
            _ => {
                self.reconsider = true;
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use weft_engine::{Applied, ConsenterSet};

    use super::*;
    use crate::assembler::assemble;

    #[test]
    fn a_block_has_the_header_that_its_leader_proposed() {
        let consenters = ConsenterSet::genesis(&["a".into()]).unwrap();
        let tip = Tip {
            height: 1,
            last_hash: "last".into(),
            previous_hash: Bytes::new(),
            last_config: 0,
        };
        let check = |change: &dyn Fn(&mut Hashes)| {
            let entry = Entry::normal(vec!["envelope".into()]);
            let mut proposed = Applied::genesis(consenters.clone()).next_block(1, entry);
            let assembled = assemble(Suite::P256Sha256, &tip, &proposed, Bytes::new());
            let header = assembled.block.header.clone().unwrap();
            let mut hashes = Hashes { previous: header.previous_hash, data: header.data_hash };
            change(&mut hashes);
            proposed.entry.hashes = hashes;
            check_hashes(&proposed, &assembled)
        };
        check(&|_| {}).unwrap();
        check(&|hashes| *hashes = Hashes::default()).unwrap();
        check(&|hashes| hashes.previous = "other".into()).unwrap_err();
        check(&|hashes| hashes.data = "other".into()).unwrap_err();
    }
}
