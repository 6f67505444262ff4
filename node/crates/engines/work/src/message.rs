//! What consenters send to each other.

use bytes::Bytes;
use prost::Message as Protobuf;
use weft_engine::MessageError;
use weft_engine::leaderless::Batch;

use crate::block::Block;
use crate::hash::Hash;
use crate::header::{self, Header};
use crate::options::Options;
use crate::pool::WINDOW;
use crate::tree::TRAIL;

/// Bytes of envelopes after which a message takes no further batch or block.
const BYTES: usize = 1 << 20;
/// Bytes of a message besides its envelopes.
const FRAMING: usize = 4 << 20;

/// Where the sender stands; part of every message. A claim, until blocks or headers prove it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Summary {
    /// The number of blocks in its ledger.
    pub ledger: u64,
    /// The mined block that it delivered last.
    pub root: Hash,
    /// The end of its heaviest chain, with height and work.
    pub tip: Hash,
    pub height: u64,
    pub work: u128,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Body {
    /// Sent every tick.
    Heartbeat(Heartbeat),
    /// Batches of the sender.
    Batches(Vec<Batch>),
    /// Blocks that follow each other: a new one, or the answer to a locator.
    Blocks(Vec<Block>),
    /// The blocks that the sender has; asks for those that follow.
    Locator(Vec<Hash>),
    /// The answer if there are none: the sender's chain up to its tip. Not empty, and each header
    /// has its work and names the one before.
    Headers(Vec<Header>),
}

#[derive(Clone, Copy, PartialEq, Eq, Protobuf)]
pub(crate) struct Heartbeat {
    /// The first of the receiver's batches that the sender lacks.
    #[prost(uint64, tag = "1")]
    pub epoch: u64,
    #[prost(uint64, tag = "2")]
    pub sequence: u64,
    /// A random number, new after every start or suspension of the sender.
    #[prost(fixed64, tag = "3")]
    pub challenge: u64,
    /// The receiver's last one: shows that this message did not wait in a queue since before then.
    #[prost(fixed64, tag = "4")]
    pub echo: u64,
}

#[derive(Clone, PartialEq, Protobuf)]
struct Encoded {
    #[prost(uint32, tag = "1")]
    kind: u32,
    #[prost(uint64, tag = "2")]
    ledger: u64,
    #[prost(bytes = "vec", tag = "3")]
    root: Vec<u8>,
    #[prost(bytes = "vec", tag = "4")]
    tip: Vec<u8>,
    #[prost(uint64, tag = "5")]
    height: u64,
    #[prost(bytes = "vec", tag = "6")]
    work: Vec<u8>,
    #[prost(bytes = "bytes", repeated, tag = "7")]
    items: Vec<Bytes>,
}

/// The first items, until they fill a message.
pub(crate) fn fill<'a, T: Clone + 'a>(
    items: impl Iterator<Item = &'a T>,
    size: fn(&T) -> usize,
) -> Vec<T> {
    let mut bytes = 0;
    let fits = |item: &&T| {
        let before = bytes;
        bytes += size(item);
        before < BYTES
    };
    items.take_while(fits).cloned().collect()
}

pub(crate) fn encode(summary: &Summary, body: &Body) -> Bytes {
    let Summary { ledger, root, tip, height, work } = *summary;
    let (kind, items) = match body {
        Body::Heartbeat(heartbeat) => (1, vec![heartbeat.encode_to_vec().into()]),
        Body::Batches(batches) => (2, batches.iter().map(Batch::to_bytes).collect()),
        Body::Blocks(blocks) => (3, blocks.iter().map(Block::to_bytes).collect()),
        Body::Locator(hashes) => (4, hashes.iter().map(|h| h.0.to_vec().into()).collect()),
        Body::Headers(headers) => (5, vec![header::join(headers)]),
    };
    let (root, tip, work) = (root.0.into(), tip.0.into(), work.to_be_bytes().into());
    Encoded { kind, ledger, root, tip, height, work, items }.encode_to_vec().into()
}

pub(crate) fn decode(bytes: Bytes, options: &Options) -> Result<(Summary, Body), MessageError> {
    let largest = options.max_entry_bytes.max(options.max_block_bytes);
    let (size, limit) = (bytes.len(), largest.saturating_add(BYTES + FRAMING));
    if size == 0 {
        return Err(MessageError::Empty);
    } else if size > limit {
        return Err(MessageError::TooLarge { size, limit });
    }
    let Encoded { kind, ledger, root, tip, height, work, items } =
        Encoded::decode(bytes).map_err(undecodable)?;
    if items.len() > WINDOW + options.max_blocks() {
        return Err(MessageError::Implausible { field: "items", value: items.len() as u64 });
    }
    let (root, tip) = (Hash(exactly(&root)?), Hash(exactly(&tip)?));
    let summary = Summary { ledger, root, tip, height, work: u128::from_be_bytes(exactly(&work)?) };
    let body = match kind {
        1 => Body::Heartbeat(Heartbeat::decode(&items.concat()[..]).map_err(undecodable)?),
        2 => Body::Batches(each(items, |item| Batch::from_bytes(item).map_err(undecodable))?),
        3 => Body::Blocks(each(items, |item| Block::from_bytes(item).map_err(undecodable))?),
        4 => Body::Locator(each(items, |item| exactly(&item).map(Hash))?),
        5 => Body::Headers(chain(&items.concat(), &summary, options)?),
        other => return Err(MessageError::Type(other.to_string())),
    };
    Ok((summary, body))
}

/// The blocks that a message carries, each as header and envelopes, for accounts of a simulation.
/// Nothing is verified.
#[must_use]
pub fn blocks_in(message: Bytes) -> Vec<(Header, Vec<Bytes>)> {
    let Ok((_, Body::Blocks(blocks))) = decode(message, &Options::default()) else {
        return Vec::new();
    };
    let envelopes =
        |batches: Vec<Batch>| batches.into_iter().flat_map(|batch| batch.envelopes).collect();
    blocks.into_iter().map(|block| (block.header, envelopes(block.batches))).collect()
}

fn chain(bytes: &[u8], summary: &Summary, options: &Options) -> Result<Vec<Header>, MessageError> {
    let value = (bytes.len() / header::LENGTH) as u64;
    let most = summary.height.min((TRAIL + 1 + options.max_blocks()) as u64);
    let is_chain = |headers: &Vec<Header>| {
        headers.last().is_some_and(|last| last.hash() == summary.tip)
            && headers.windows(2).all(|pair| pair[1].previous == pair[0].hash())
            && headers.iter().all(Header::has_work)
    };
    let headers = (value <= most).then(|| header::split(bytes)).flatten().filter(is_chain);
    headers.ok_or(MessageError::Implausible { field: "headers", value })
}

fn each<T>(
    items: Vec<Bytes>,
    read: fn(Bytes) -> Result<T, MessageError>,
) -> Result<Vec<T>, MessageError> {
    items.into_iter().map(read).collect()
}

fn exactly<const N: usize>(bytes: &[u8]) -> Result<[u8; N], MessageError> {
    bytes.try_into().map_err(|_| undecodable(format!("{} bytes instead of {N}", bytes.len())))
}

fn undecodable(error: impl ToString) -> MessageError {
    MessageError::Undecodable(error.to_string())
}
