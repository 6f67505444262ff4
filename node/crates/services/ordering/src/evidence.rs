//! Watches over the consenters of a BFT channel: whether one signs two blocks of which only one can
//! be next. Pure. What proves that, and why no honest consenter can be convicted, is the subject of
//! [`weft_config::evidence`].
//!
//! This node compares the votes that it sees anyway: those that other consenters send to it, and
//! those in final blocks. A liar that wants two groups of honest consenters to decide different
//! blocks has to vote for both, and a consenter of the group that fails sees both votes: one in its
//! messages, and the other one in the block that was decided. Votes that two orderers see one each
//! prove nothing to either.
//!
//! In a plain BFT channel, operators get a report and decide. Where votes are weighted by stake, the
//! channel expels the liar ([`weft_config::update::expulsion`]).
//!
//! **Bounds.** Votes are kept for the newest blocks, and a few of each consenter. A vote is
//! verified only if it contradicts another one, a few times for each block: honest consenters cause
//! no work, and a liar only little.

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_config::Bundle;
use weft_config::evidence::{Equivocation, Vote};
use weft_engine::NodeId;
use weft_ledger::block_store::Tip;
use weft_protos::common::{Block, BlockHeader, BlockMetadataIndex};
use weft_protos::evidence::SignedHeader;
use weft_protos::ext::decode;
use weft_types::BlockNumber;
use weft_types::block::metadata;

use crate::der::{fields, number};

/// The most votes that are kept of one consenter. Honest ones give one in a view.
const MOST_VOTES: usize = 8;
/// How often votes of one consenter are verified between two blocks.
const MOST_CHECKS: u32 = 8;
/// The most bytes of a message with a vote.
const MOST_BYTES: usize = 4096;
/// The first byte of a `smartbftprotos.Message` that is a vote.
const COMMIT: u8 = 0x1a;

/// The part of `smartbftprotos.Message` with a vote.
#[derive(Clone, PartialEq, prost::Message)]
struct Message {
    #[prost(message, optional, tag = "3")]
    commit: Option<Commit>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Commit {
    #[prost(message, optional, tag = "4")]
    signature: Option<Signature>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Signature {
    #[prost(bytes = "bytes", tag = "2")]
    value: Bytes,
    #[prost(bytes = "bytes", tag = "3")]
    msg: Bytes,
}

/// What is known about one consenter.
#[derive(Default)]
struct Known {
    /// The first vote for a block number in a view.
    votes: BTreeMap<(BlockNumber, u64), Vote>,
    /// How often votes were verified since the newest block.
    checks: u32,
}

/// The votes of the other consenters, and the evidence in them.
#[derive(Default)]
pub struct Witness {
    known: BTreeMap<u32, Known>,
    proved: BTreeMap<u32, Equivocation>,
}

impl Witness {
    /// Continues with stored evidence, as far as it is against present consenters.
    pub fn new(stored: Vec<Equivocation>, bundle: Option<&Bundle>) -> Self {
        let proved = stored.into_iter().map(|found| (found.consenter(), found)).collect();
        let mut witness = Self { proved, ..Self::default() };
        bundle.into_iter().for_each(|bundle| witness.adopt(bundle));
        witness
    }

    /// The evidence against present consenters.
    pub fn proved(&self) -> impl Iterator<Item = &Equivocation> {
        self.proved.values()
    }

    /// Forgets consenters that the configuration does not list any more.
    pub fn adopt(&mut self, bundle: &Bundle) {
        self.proved.retain(|_, found| found.verify(bundle).is_ok());
        let consenters = bundle.orderer().map_or(&[][..], |orderer| &orderer.consenters);
        self.known.retain(|id, _| consenters.iter().any(|consenter| consenter.id == *id));
    }

    /// Another consenter sends a message. Returns new evidence. `tip` is the end of the chain, and
    /// `view` the present one.
    pub fn hear(
        &mut self,
        bundle: &Bundle,
        (tip, view): (&Tip, u64),
        from: NodeId,
        message: &Bytes,
    ) -> Option<Equivocation> {
        if message.first() != Some(&COMMIT) || message.len() > MOST_BYTES {
            return None;
        }
        let vote = vote_in(message).filter(|vote| NodeId::from(vote.consenter) == from)?;
        self.compare(bundle, (tip, view), vote)
    }

    /// A block is final. Returns new evidence. `tip` is the end of the chain with this block.
    pub fn see(&mut self, bundle: &Bundle, tip: &Tip, block: &Block) -> Vec<Equivocation> {
        for known in self.known.values_mut() {
            known.checks = 0;
            known.votes.retain(|_, vote| may_follow(tip, &vote.header));
        }
        let votes = votes_on(block);
        votes.into_iter().filter_map(|vote| self.compare(bundle, (tip, vote.view), vote)).collect()
    }

    fn compare(
        &mut self,
        bundle: &Bundle,
        (tip, view): (&Tip, u64),
        vote: Vote,
    ) -> Option<Equivocation> {
        let consenter = vote.consenter;
        let listed = &bundle.orderer()?.consenters;
        let counts = listed.iter().any(|listed| listed.id == consenter);
        if !counts || self.proved.contains_key(&consenter) || !may_follow(tip, &vote.header) {
            return None;
        }
        let known = self.known.entry(consenter).or_default();
        let place = (vote.header.number, vote.view);
        let Some(first) = known.votes.get(&place) else {
            known.add(place, vote, view);
            return None;
        };
        if !first.contradicts(&vote) || known.checks >= MOST_CHECKS {
            return None;
        }
        known.checks += 1;
        if first.verify(bundle).is_err() {
            known.votes.insert(place, vote);
            return None;
        }
        let found = Equivocation::new(first.clone(), vote).ok()?;
        found.verify(bundle).ok()?;
        // A copy: votes may be slices of whole blocks.
        let found = Equivocation::decode(found.encode()).ok()?;
        self.known.remove(&consenter);
        self.proved.insert(consenter, found.clone());
        Some(found)
    }
}

impl Known {
    /// Keeps the votes of the views around the present one: a liar must not displace them by
    /// others.
    fn add(&mut self, place: (BlockNumber, u64), vote: Vote, view: u64) {
        self.votes.insert(place, vote);
        if self.votes.len() > MOST_VOTES {
            let farthest = self.votes.keys().copied().max_by_key(|(_, of)| of.abs_diff(view));
            farthest.map(|place| self.votes.remove(&place));
        }
    }
}

/// Whether a block with this header can be the newest one, the next one, or the one behind that.
fn may_follow(tip: &Tip, header: &BlockHeader) -> bool {
    match header.number.checked_sub(tip.height) {
        None => header.number + 1 == tip.height && header.previous_hash == tip.previous_hash,
        Some(0) => header.previous_hash == tip.last_hash,
        Some(ahead) => ahead == 1,
    }
}

/// The vote in a message between consenters.
fn vote_in(message: &Bytes) -> Option<Vote> {
    let read: Message = decode("consensus message", message.clone()).ok()?;
    let Signature { value: signature, msg } = read.commit?.signature?;
    let [identifier_header, header, metadata] = fields(&msg)?;
    let [position, previous_hash, data_hash] = fields(&header)?;
    let header = Some(BlockHeader { number: number(&position)?, previous_hash, data_hash });
    Vote::read(SignedHeader { header, metadata, identifier_header, signature }).ok()
}

/// The votes in a block's metadata.
fn votes_on(block: &Block) -> Vec<Vote> {
    let Ok(slot) = metadata::get(block, BlockMetadataIndex::Signatures) else { return Vec::new() };
    let signatures = slot.signatures.into_iter();
    let signed = signatures.map(|signature| SignedHeader {
        header: block.header.clone(),
        metadata: slot.value.clone(),
        identifier_header: signature.identifier_header,
        signature: signature.signature,
    });
    signed.filter_map(|signed| Vote::read(signed).ok()).collect()
}
