//! The persisted log: its format, and its validation when it is read.
//!
//! | Key | Value |
//! | --- | --- |
//! | `h` | the [`Head`] |
//! | `v` + slot, 8 bytes big-endian | a [`Vote`] |
//!
//! Writes of one [`Persist`] are atomic, so a contradiction means damage and is refused: an acceptor
//! that guessed could break a promise.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message as _;
use weft_base::{Format, FormatError};
use weft_engine::{ConsenterSetError, LogWrite, NodeId, Persist};

use crate::ballot::Ballot;
use crate::log::Log;
use crate::message::LARGEST;
use crate::options::OptionsError;
use crate::value::{Slot, Snapshot, Vote};

/// The format that this version writes.
pub(crate) const FORMAT: Format = Format::new("the Paxos log", 1);
const HEAD: &[u8] = b"h";

/// All that a consenter persists besides its votes.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Head {
    /// The format.
    #[prost(uint64, tag = "1")]
    pub version: u64,
    /// The consenter.
    #[prost(uint64, tag = "2")]
    pub node: NodeId,
    /// The highest ballot that it has promised.
    #[prost(uint64, tag = "3")]
    pub promised: Ballot,
    /// The highest ballot that it has seen.
    #[prost(uint64, tag = "4")]
    pub seen: Ballot,
    /// The part of the log that was dropped.
    #[prost(message, required, tag = "5")]
    pub base: Snapshot,
    /// All slots up to this one are chosen.
    #[prost(uint64, tag = "6")]
    pub chosen: Slot,
    /// The number of votes, by which a missing one is noticed: gaps are normal.
    #[prost(uint64, tag = "7")]
    pub votes: u64,
    /// Whether it lost an earlier log and has not made up for it.
    #[prost(bool, tag = "8")]
    pub quarantined: bool,
}

/// The fields that every version of [`Head`] keeps.
#[derive(Clone, PartialEq, prost::Message)]
struct Stamp {
    #[prost(uint64, tag = "1")]
    version: u64,
    /// The version of Weft, from version 2 on.
    #[prost(string, optional, tag = "15")]
    written_by: Option<String>,
}

/// Why an engine cannot be made from what is persisted.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The options are not usable.
    #[error("failed to start paxos: bad options")]
    Options(#[source] OptionsError),
    /// A consenter's weight or id is out of range.
    #[error("failed to start paxos: bad consenters")]
    Consenters(#[source] ConsenterSetError),
    /// This node is not a consenter of the channel.
    #[error("failed to start paxos: node {0} is not a consenter")]
    NotAConsenter(NodeId),
    /// The node ran before. Start it with [`Start::Rejoin`](weft_engine::Start::Rejoin) if its
    /// log is lost for good.
    #[error("failed to start paxos: node {0} ran before but has no log")]
    LogMissing(NodeId),
    /// A new channel has the genesis block only.
    #[error("failed to start paxos: a channel of height {0} cannot be bootstrapped")]
    NotFresh(u64),
    /// No other node knows what the only consenter has forgotten.
    #[error("failed to start paxos: node {0} is the only consenter and cannot rejoin")]
    SoleConsenter(NodeId),
    /// The log belongs to another node.
    #[error("failed to start paxos: the log belongs to node {0}")]
    WrongNode(NodeId),
    /// A newer Weft wrote the log.
    #[error("failed to start paxos: {0}")]
    Version(#[source] FormatError),
    /// A record is missing, does not decode or contradicts the others.
    #[error("failed to start paxos: the log is damaged: {0}")]
    Damaged(String),
    /// The newest block does not say where the log continues.
    #[error("failed to start paxos: the consenter metadata of the newest block is damaged")]
    Metadata,
}

/// Reads the records of `node`.
pub(crate) fn read(node: NodeId, records: &[(Bytes, Bytes)]) -> Result<(Head, Log), RestoreError> {
    let damaged = RestoreError::Damaged;
    let (heads, rest): (Vec<_>, Vec<_>) = records.iter().partition(|(key, _)| key == HEAD);
    let (_, head) = heads.first().ok_or_else(|| damaged("it has no head".into()))?;
    let stamp = Stamp::decode(head.clone()).map_err(|error| damaged(error.to_string()))?;
    FORMAT.check(stamp.version, stamp.written_by.as_deref()).map_err(RestoreError::Version)?;
    let head = Head::decode(head.clone()).map_err(|error| damaged(error.to_string()))?;
    if head.node != node {
        return Err(RestoreError::WrongNode(head.node));
    }
    let Head { promised, seen, base, chosen, .. } = head;
    if promised > seen || base.slot > chosen || chosen.max(base.height) >= LARGEST {
        return Err(damaged("its head contradicts itself".into()));
    }
    let mut votes = BTreeMap::new();
    for (found, value) in rest {
        let fits = |vote: &Vote| {
            let slots = base.slot + 1..LARGEST;
            key(vote.slot) == found && slots.contains(&vote.slot) && vote.ballot <= promised
        };
        let vote = Vote::decode(value.clone()).ok().filter(fits);
        let vote = vote.ok_or_else(|| damaged(format!("record {:02x?} is no vote", &found[..])))?;
        votes.insert(vote.slot, vote);
    }
    let known = votes.range(..=chosen).count() as u64;
    if votes.len() as u64 != head.votes || known != chosen - base.slot {
        return Err(damaged(format!("it has {} votes instead of {}", votes.len(), head.votes)));
    }
    Ok((head, Log::new(base, chosen, votes)))
}

/// Turns changes into writes.
#[derive(Debug, Default)]
pub(crate) struct Writer {
    written: Head,
    /// Whether all writes are known to be durable.
    synced: bool,
}

impl Writer {
    /// Whether this promise was written, which is never done without a sync.
    pub fn has_promised(&self, ballot: Ballot) -> bool {
        self.written.promised == ballot
    }

    /// The changes since the last call, if there is anything to do. With `sync`, all earlier ones
    /// become durable as well.
    pub fn write(&mut self, head: Head, log: &mut Log, sync: bool) -> Option<Persist> {
        let changed = log.take_changed();
        let sync = sync || !self.has_promised(head.promised);
        if changed.is_empty() && head == self.written && (self.synced || !sync) {
            return None;
        }
        (self.written, self.synced) = (head, sync);
        let vote = |slot| match log.get(slot) {
            Some(vote) => LogWrite::Put { key: key(slot), value: vote.encode_to_vec().into() },
            None => LogWrite::Delete { key: key(slot) },
        };
        let head = LogWrite::Put { key: HEAD.into(), value: head.encode_to_vec().into() };
        Some(Persist { writes: changed.into_iter().map(vote).chain([head]).collect(), sync })
    }
}

fn key(slot: Slot) -> Bytes {
    [&b"v"[..], &slot.to_be_bytes()].concat().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_newer_log_is_reported_as_newer_whatever_its_head_has() {
        let stamp = Stamp { version: 2, written_by: Some("9.0.0".to_owned()) };
        // Field 2 as bytes, which version 1 has as a number.
        let head = [stamp.encode_to_vec(), vec![0x12, 0]].concat();
        let error = read(1, &[(HEAD.into(), head.into())]).err().unwrap();
        assert!(error.to_string().contains("use Weft 9.0.0"), "{error}");
    }
}
