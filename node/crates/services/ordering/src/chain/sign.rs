//! Proposed blocks, for engines that sign what they decide: writing them, examining those of other
//! consenters, and signatures.

use std::sync::Arc;

use bytes::Bytes;
use tracing::warn;
use weft_engine::{Change, ConsenterSignature, Entry, Event, Proposal, ProposedBlock, Statement};
use weft_msp::ValidAt;
use weft_types::block;

use super::error::ChainError;
use super::hashed::Hashed;
use super::io::{Effect, Ticket};
use super::pool::RequestId;
use super::state::Core;
use crate::assembler::{self, AssembledBlock};
use crate::blockcutter;
use crate::consenters;
use crate::msgprocessor::{self, Rejection};
use crate::proposal::{self, ProposalError};
use crate::protocol::{self, ProtocolError};

/// Why the block in a proposal may not be the next one.
#[derive(Debug, thiserror::Error)]
enum Refusal {
    #[error("{0}")]
    Malformed(#[source] ProposalError),
    #[error("failed to read its metadata: {0}")]
    Metadata(#[source] ProtocolError),
    #[error("it follows configuration {found}, and {present} is in force")]
    Sequence { found: u64, present: u64 },
    #[error("it does not continue the chain")]
    Chain,
    #[error("its {0} envelopes exceed the batch size")]
    Size(usize),
    #[error("envelope {index}: {rejection}")]
    Envelope {
        index: usize,
        #[source]
        rejection: Rejection,
    },
    #[error("its configuration may not follow: {0}")]
    Config(String),
    #[error("the channel is not ready")]
    NotReady,
}

impl Core {
    /// The block that `proposed` becomes behind the present end of the chain.
    pub(super) fn assemble(&self, proposed: &ProposedBlock) -> Result<AssembledBlock, ChainError> {
        let envelopes = &proposed.entry.envelopes;
        let known = self.hashed.as_ref().and_then(|hashed| hashed.data_hash(envelopes));
        let hash = || block::data_hash(self.published.suite(), envelopes).into();
        self.assemble_hashed(proposed, known.unwrap_or_else(hash))
    }

    pub(super) fn assemble_hashed(
        &self,
        proposed: &ProposedBlock,
        data_hash: Bytes,
    ) -> Result<AssembledBlock, ChainError> {
        let number = proposed.number;
        if number != self.tip.height {
            let what = format!("the chain has {} blocks", self.tip.height);
            return Err(ChainError::Block { number, what });
        }
        let bundle = self.bundle.as_ref().ok_or(ChainError::NotJoined)?;
        let (protocol, _) = protocol::of(bundle).map_err(ChainError::Protocol)?;
        let metadata = protocol.encode_metadata(proposed);
        Ok(assembler::assemble_hashed(data_hash, &self.tip, proposed, metadata))
    }

    pub(super) fn write_proposal(
        &mut self,
        ticket: Ticket,
        block: &ProposedBlock,
    ) -> Result<(), ChainError> {
        let assembled = self.assemble(block)?;
        let proposal =
            Arc::new(proposal::write(self.published.suite(), &assembled, self.sequence()));
        self.well_formed = Some(proposal.clone());
        self.hashed = Hashed::of(&assembled.block);
        self.receive(Event::Assembled { ticket, proposal })
    }

    pub(super) fn examine(
        &mut self,
        ticket: Ticket,
        proposal: Arc<Proposal>,
        admitted: bool,
    ) -> Result<(), ChainError> {
        let block = match self.next_block_in(&proposal, admitted) {
            Ok((block, hashed)) => {
                self.well_formed = Some(proposal);
                self.hashed = Some(hashed);
                Some(Box::new(block))
            }
            Err(refusal) => {
                warn!(channel = %self.channel, %refusal, "refused the block of another consenter");
                None
            }
        };
        self.receive(Event::Examined { ticket, block })
    }

    /// Why this node refuses a proposal, if it does.
    #[cfg(feature = "sim")]
    pub fn refusal(&self, proposal: &Proposal) -> Option<String> {
        self.next_block_in(proposal, false).err().map(|refusal| refusal.to_string())
    }

    /// The block in another consenter's proposal, if this node could have proposed it: it is what
    /// this node assembles from the same envelopes, all of which may be ordered now. Certificates
    /// count as they were issued, so that all honest consenters come to the same result. `admitted`:
    /// whether an honest one accepted the transactions.
    fn next_block_in(
        &self,
        proposal: &Proposal,
        admitted: bool,
    ) -> Result<(ProposedBlock, Hashed), Refusal> {
        let (bundle, running) =
            self.bundle.as_ref().zip(self.engine.as_ref()).ok_or(Refusal::NotReady)?;
        let (found, present) = (proposal.config_sequence, bundle.sequence());
        if found != present {
            return Err(Refusal::Sequence { found, present });
        }
        let read = proposal::read(bundle.suite(), proposal).map_err(Refusal::Malformed)?;
        let envelopes = block::transactions(&read.block);
        let limits = bundle.orderer().ok_or(Refusal::NotReady)?.batch_size;
        if !blockcutter::fits_block(&limits, envelopes) {
            return Err(Refusal::Size(envelopes.len()));
        }
        let (number, engine_data) = (self.tip.height, proposal.metadata.clone());
        let applied = consenters::applied(bundle, &read.metadata.consenter_metadata, number + 1);
        let index = applied.map_err(Refusal::Metadata)?.index;
        let entry = self.entry_of(envelopes, admitted)?;
        let consenters = match entry.change() {
            Change::None => running.engine.status().consenters,
            Change::To(next) => Arc::new(next.clone()),
        };
        let next = ProposedBlock { number, index, entry, consenters, engine_data };
        // Reading has checked the header's hash.
        let hashed = Hashed::of(&read.block).ok_or(Refusal::Chain)?;
        let data_hash = hashed.data_hash(&next.entry.envelopes).ok_or(Refusal::Chain)?;
        match self.assemble_hashed(&next, data_hash) {
            Ok(assembled) if assembled == read => Ok((next, hashed)),
            _ => Err(Refusal::Chain),
        }
    }

    /// The entry of these envelopes, if all may be ordered under the present configuration.
    fn entry_of(&self, envelopes: &[Bytes], admitted: bool) -> Result<Entry, Refusal> {
        if let ([config], true) = (envelopes, block::is_config(envelopes)) {
            let change =
                self.check_config(config).map_err(|(_, reason)| Refusal::Config(reason))?;
            return Ok(Entry::config(config.clone(), change));
        }
        let unchecked = if admitted { &[] } else { envelopes };
        match (self.cores)(unchecked, &self.transaction_check()) {
            None => Ok(Entry::normal(envelopes.to_vec())),
            Some((index, rejection)) => Err(Refusal::Envelope { index, rejection }),
        }
    }

    /// Checks whether a transaction may be ordered under the present configuration. This node checked
    /// those that it holds when it accepted them.
    pub(super) fn transaction_check(&self) -> impl Fn(&Bytes) -> Result<(), Rejection> + Sync {
        let (bundle, pool) = (&self.published, self.pool.as_ref());
        let processor = self.processor(bundle);
        move |envelope| {
            let parsed = msgprocessor::parse(envelope)?;
            let id = RequestId::of(bundle.suite(), &parsed);
            let held = pool.is_some_and(|pool| pool.holds(&id, envelope));
            if held { Ok(()) } else { processor.normal(&parsed) }
        }
    }

    pub(super) fn sign(&mut self, ticket: Ticket, statement: Statement) {
        let Some(node) = self.node() else { return };
        if !self.is_well_formed(&statement) {
            return warn!(channel = %self.channel, "refused to sign a malformed proposal");
        }
        let statement = match statement {
            Statement::Seed(last) => Statement::Seed(self.seed_input(&last)),
            other => other,
        };
        self.effects.push(Effect::Sign { ticket, node, statement });
    }

    pub(super) fn verify(
        &mut self,
        ticket: Ticket,
        checks: &[(Statement, ConsenterSignature)],
    ) -> Result<(), ChainError> {
        let valid = checks.iter().map(|(statement, signature)| {
            self.is_well_formed(statement) && self.is_signed(statement, signature)
        });
        let valid = valid.collect();
        self.receive(Event::Verified { ticket, valid })
    }

    /// Whether the statement is no proposal, or one with the only encoding of its block. A signature
    /// covers the header and not the other bytes.
    fn is_well_formed(&mut self, statement: &Statement) -> bool {
        let Statement::Proposal(proposal) = statement else { return true };
        if self.well_formed.as_ref() == Some(proposal) {
            return true;
        }
        let well_formed = proposal::read(self.published.suite(), proposal).is_ok();
        if well_formed {
            self.well_formed = Some(proposal.clone());
        }
        well_formed
    }

    /// Whether the signature is by a present consenter, whose identity is an MSP identity.
    fn is_signed(&self, statement: &Statement, signature: &ConsenterSignature) -> bool {
        let Some((running, bundle)) = self.engine.as_ref().zip(self.bundle.as_ref()) else {
            return false;
        };
        let consenters = running.engine.status().consenters;
        let identity = consenters
            .get(signature.node)
            .and_then(|consenter| bundle.msps().deserialize_identity(&consenter.identity).ok())
            .filter(|identity| identity.validate(ValidAt::Issuance).is_ok());
        let Some(identity) = identity else { return false };
        if let Statement::Seed(last) = statement {
            let key = identity.certificate().public_key();
            let number = key.random(&self.seed_input(last), &signature.signature);
            return number.is_ok_and(|number| number[..] == signature.header[..]);
        }
        proposal::signed_bytes(statement, signature)
            .is_some_and(|signed| identity.verify(&signed, &signature.signature).is_ok())
    }

    /// What the next seed is made from. Consenters may have one key for several channels, where the
    /// leaders would be the same.
    fn seed_input(&self, last: &Bytes) -> Bytes {
        [self.channel.as_str().as_bytes(), &[0], last].concat().into()
    }

    /// Reports the newest block as it was decided, under the configuration before it.
    pub(super) fn recall(&mut self, ticket: Ticket) -> Result<(), ChainError> {
        let newest = self.newest.as_ref().ok_or(ChainError::NotJoined)?;
        let configures = u64::from(self.tip.last_config + 1 == self.tip.height);
        let sequence = self.sequence().saturating_sub(configures);
        let decision = proposal::decided(self.published.suite(), newest, sequence)
            .map_err(ChainError::Metadata)?;
        self.receive(Event::Recalled { ticket, decision })
    }
}
