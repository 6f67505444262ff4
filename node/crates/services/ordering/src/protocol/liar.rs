//! A consenter that lies, for tests of whole networks: the feature `liar` builds an orderer that is
//! one in every BFT channel. `weft_bft::testing` has more ways to lie, for the
//! simulation.
//!
//! - As the leader, it proposes another valid block to the last consenter than to the rest, and signs
//!   both.
//! - Otherwise it votes for an unknown block in front of that consenter.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use weft_crypto::Suite;
use weft_engine::{
    Action, ConsenterSet, ConsenterSetError, ConsenterSignature, Engine, EngineError, Event,
    Millis, NodeId, Properties, Proposal, Statement, Status,
};
use weft_types::block;

use crate::proposal;

/// The ticket of the signature under the other block. An engine counts its own from 0.
const TICKET: u64 = u64::MAX;

/// What is altered of SmartBFT's messages (`smartbftprotos/messages.proto`).
#[derive(Clone, PartialEq, prost::Message)]
struct Message {
    #[prost(message, optional, tag = "1")]
    pre_prepare: Option<PrePrepare>,
    #[prost(message, optional, tag = "2")]
    prepare: Option<Vote>,
    #[prost(message, optional, tag = "3")]
    commit: Option<Vote>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PrePrepare {
    #[prost(uint64, tag = "1")]
    view: u64,
    #[prost(uint64, tag = "2")]
    sequence: u64,
    #[prost(message, optional, tag = "3")]
    block: Option<Block>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Block {
    #[prost(bytes = "bytes", tag = "1")]
    header: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    payload: Bytes,
    #[prost(bytes = "bytes", tag = "3")]
    metadata: Bytes,
    #[prost(uint64, tag = "4")]
    config_sequence: u64,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Vote {
    #[prost(uint64, tag = "1")]
    view: u64,
    #[prost(uint64, tag = "2")]
    sequence: u64,
    #[prost(string, tag = "3")]
    digest: String,
    #[prost(message, optional, tag = "4")]
    signature: Option<Signature>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Signature {
    #[prost(uint64, tag = "1")]
    signer: u64,
    #[prost(bytes = "bytes", tag = "2")]
    value: Bytes,
    #[prost(bytes = "bytes", tag = "3")]
    header: Bytes,
}

/// An honest engine whose messages are altered.
pub(crate) struct Liar {
    suite: Suite,
    engine: Box<dyn Engine>,
    /// The vote for the other block that it proposed last, still without a signature.
    other: Option<Vote>,
    extra: Vec<Action>,
}

impl Liar {
    pub(crate) fn new(suite: Suite, engine: Box<dyn Engine>) -> Self {
        tracing::warn!("this orderer lies: it was built for tests");
        Self { suite, engine, other: None, extra: Vec::new() }
    }

    /// The one that is lied to. The rest is a quorum, so that it signs the honest block, too.
    fn deceived(&self) -> Option<NodeId> {
        let Status { node, consenters, .. } = self.engine.status();
        consenters.ids().filter(|id| *id != node).last()
    }

    fn alter(&mut self, message: Bytes) -> Bytes {
        let Ok(read) = Message::decode(message.clone()) else { return message };
        let altered = match read {
            Message { pre_prepare: Some(honest), .. } => {
                let other = self.propose(honest);
                other.map(|other| Message { pre_prepare: Some(other), ..Message::default() })
            }
            Message { prepare: Some(vote), .. } => {
                let prepare = Some(self.vote(vote));
                Some(Message { prepare, ..Message::default() })
            }
            Message { commit: Some(vote), .. } => {
                let commit = Some(self.vote(vote));
                Some(Message { commit, ..Message::default() })
            }
            _ => None,
        };
        altered.map_or(message, |altered| altered.encode_to_vec().into())
    }

    /// Another block in place of the proposed one, which is signed as well.
    fn propose(&mut self, honest: PrePrepare) -> Option<PrePrepare> {
        let PrePrepare { view, sequence, block } = honest;
        let other = Arc::new(another(self.suite, block?)?);
        let digest = other.digest.clone();
        let vote = Vote { view, sequence, digest, signature: None };
        if self.other.replace(vote.clone()) != Some(vote) {
            tracing::warn!(sequence, "proposes two blocks");
            let statement = Statement::Proposal(other.clone());
            self.extra.push(Action::Sign { ticket: TICKET, statement });
        }
        let Proposal { header, payload, metadata, config_sequence, .. } = Proposal::clone(&other);
        let block = Some(Block { header, payload, metadata, config_sequence });
        Some(PrePrepare { view, sequence, block })
    }

    fn vote(&self, honest: Vote) -> Vote {
        let at = (honest.view, honest.sequence);
        match &self.other {
            Some(other) if (other.view, other.sequence) == at => other.clone(),
            _ => Vote { digest: honest.digest.chars().rev().collect(), ..honest },
        }
    }

    fn send_vote(&mut self, signature: ConsenterSignature) {
        let Some(vote) = self.other.clone() else { return };
        let ConsenterSignature { node: signer, header, signature: value } = signature;
        let signature = Some(Signature { signer, value, header });
        let commit = Some(Vote { signature, ..vote });
        let message = Bytes::from(Message { commit, ..Message::default() }.encode_to_vec());
        self.extra.extend(self.deceived().map(|to| Action::Send { to, message }));
    }
}

/// A block with the same transactions in another order. That of a single one has it twice.
fn another(suite: Suite, block: Block) -> Option<Proposal> {
    let Block { header, payload, metadata, config_sequence } = block;
    let digest = String::new();
    let honest = Proposal { header, payload, metadata, config_sequence, digest };
    let honest = Proposal { digest: proposal::digest(suite, &honest), ..honest };
    let mut assembled = proposal::read(suite, &honest).ok()?;
    let data = &mut assembled.block.data.as_mut()?.data;
    if block::is_config(data) {
        return None;
    }
    match data.len() {
        1 => data.extend_from_within(..),
        _ => data.reverse(),
    }
    let hash = block::data_hash(suite, data);
    assembled.block.header.as_mut()?.data_hash = hash.into();
    Some(proposal::write(suite, &assembled, config_sequence))
}

impl Engine for Liar {
    fn receive(&mut self, now: Millis, event: Event) -> Result<(), EngineError> {
        match event {
            Event::Signed { ticket: TICKET, signature } => {
                self.send_vote(signature);
                Ok(())
            }
            event => self.engine.receive(now, event),
        }
    }

    fn drain(&mut self) -> Vec<Action> {
        let deceived = self.deceived();
        let mut actions = self.engine.drain();
        for action in &mut actions {
            if let Action::Send { to, message } = action
                && deceived == Some(*to)
            {
                *message = self.alter(std::mem::take(message));
            }
        }
        actions.append(&mut self.extra);
        actions
    }

    fn limit_entries(&mut self, bytes: usize) {
        self.engine.limit_entries(bytes);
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
