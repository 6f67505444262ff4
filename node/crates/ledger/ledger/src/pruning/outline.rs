//! Splits a segment into what every node of the channel has, and its [`Outline`]; and joins both again.
//!
//! Another node has the headers and the transactions, with signatures of its own. It cannot vouch for
//! a peer's validation codes, commit hashes, tree chain or history, so these come from the outline.

use std::collections::{HashMap, HashSet};

use bytes::Bytes;
use prost::Message as _;
use weft_crypto::{Digest, Suite};
use weft_protos::common::Block;
use weft_protos::common::BlockMetadataIndex::{CommitHash, TransactionsFilter};
use weft_protos::ext::decode;
use weft_types::block::{self, metadata};
use weft_types::transaction::ParsedTransaction;
use weft_types::{BlockNumber, ParsedEnvelope};

use crate::archive::{ArchivedBlock, Overwrite, Segment};
use crate::kv::column::Outline;
use crate::rwset::TxRwSet;
use crate::{Version, trees};

/// A namespace and a key.
type Name = (String, String);

/// `None` if a block is malformed, which no committed one is.
pub(super) fn outline_of(suite: Suite, segment: &Segment) -> Option<Outline> {
    let tree_chain = segment.blocks.first()?.tree_chain.clone();
    let mut outline = Outline { tree_chain, ..Outline::default() };
    let mut written: HashSet<Name> = HashSet::new();
    let mut hashes = Vec::new();
    for (number, archived) in (segment.first..).zip(&segment.blocks) {
        let block: Block = decode("block", archived.encoded.clone()).ok()?;
        let header_hash = block::header_hash(suite, block.header.as_ref()?);
        let unsigned = ArchivedBlock { encoded: header_hash.into(), ..archived.clone() };
        hashes.push(suite.hash(&unsigned.encode_to_vec()));
        outline.codes.push(metadata::slot(&block, TransactionsFilter));
        outline.commit_hashes.push(metadata::slot(&block, CommitHash));

        let links: HashMap<(u64, Name), Version> =
            unsigned.overwrites.into_iter().filter_map(link_of).collect();
        for (version, name) in writes(suite, number, &block) {
            if written.insert(name.clone()) {
                let earlier = links.get(&(version.tx, name)).copied();
                let earlier = earlier.unwrap_or(Version::new(segment.first, 0));
                outline.earlier_distances.push(segment.first.checked_sub(earlier.block)?);
                outline.earlier_txs.push(earlier.tx);
            }
        }
    }
    for slots in [&mut outline.codes, &mut outline.commit_hashes] {
        while slots.last().is_some_and(Bytes::is_empty) {
            slots.pop();
        }
    }
    outline.digest = suite.hash_parts(hashes).into();
    Some(outline)
}

/// The segment of these blocks. It is the outlined one if [`outline_of`] returns the same outline.
pub(super) fn segment_of(
    suite: Suite,
    first: BlockNumber,
    blocks: Vec<Block>,
    outline: &Outline,
) -> Segment {
    let links = outline.earlier_distances.iter().zip(&outline.earlier_txs);
    let mut before_segment = links.map(|(distance, tx)| {
        (*distance > 0).then(|| Version::new(first.saturating_sub(*distance), *tx))
    });
    // The last write of each key, and the write before it.
    let mut written: HashMap<Name, (Version, Option<Version>)> = HashMap::new();
    let mut tree_chain = Digest::try_from(&*outline.tree_chain).ok();
    let mut segment = Segment { first, blocks: Vec::new() };
    for (position, mut block) in blocks.into_iter().enumerate() {
        for (index, slots) in
            [(TransactionsFilter, &outline.codes), (CommitHash, &outline.commit_hashes)]
        {
            let own = slots.get(position).cloned().unwrap_or_default();
            if metadata::slot(&block, index) != own {
                metadata::set_slot(&mut block, index, own);
            }
        }
        if position > 0 {
            tree_chain = tree_chain.and_then(|previous| chain_after(suite, &block, previous));
        }
        let mut overwrites = Vec::new();
        for (version, name) in writes(suite, first + position as u64, &block) {
            let earlier = match written.get(&name) {
                Some((last, before)) if *last == version => *before,
                Some((last, _)) => Some(*last),
                None => before_segment.next().flatten(),
            };
            written.insert(name.clone(), (version, earlier));
            if earlier.is_some() {
                let (namespace, key) = name;
                let earlier = earlier.map(Version::to_proto);
                overwrites.push(Overwrite { namespace, key, tx: version.tx, earlier });
            }
        }
        segment.blocks.push(ArchivedBlock {
            encoded: block.encode_to_vec().into(),
            tree_chain: tree_chain.map(Bytes::from).unwrap_or_default(),
            overwrites,
        });
    }
    segment
}

fn link_of(write: Overwrite) -> Option<((u64, Name), Version)> {
    let earlier = Version::from_proto(write.earlier.as_ref()?);
    Some(((write.tx, (write.namespace, write.key)), earlier))
}

fn chain_after(suite: Suite, block: &Block, previous: Digest) -> Option<Digest> {
    let codes = metadata::filter(block)?;
    let commit_hash = metadata::commit_hash(block).ok()?;
    Some(trees::Unchained::of(suite, block, &codes).after(Some(previous), &commit_hash).chain)
}

/// The public writes of a block's valid transactions, in order.
fn writes(suite: Suite, number: BlockNumber, block: &Block) -> Vec<(Version, Name)> {
    let mut found = Vec::new();
    for (version, rwset) in valid_results(suite, number, block) {
        for part in &rwset.namespaces {
            for write in &part.public.writes {
                found.push((version, (part.namespace.clone(), write.key.clone())));
            }
        }
    }
    found
}

pub(super) fn valid_results(
    suite: Suite,
    number: BlockNumber,
    block: &Block,
) -> impl Iterator<Item = (Version, TxRwSet)> {
    let codes = metadata::filter(block);
    block::transactions(block).iter().enumerate().filter_map(move |(position, raw)| {
        codes.as_ref().filter(|codes| codes.is_valid(position))?;
        let envelope = ParsedEnvelope::parse(raw.clone()).ok()?;
        let transaction = ParsedTransaction::parse(suite, &envelope.payload).ok()?;
        let rwset = TxRwSet::parse(transaction.action.results).ok()?;
        Some((Version::new(number, position as u64), rwset))
    })
}
