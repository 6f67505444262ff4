//! Validation of messages from other nodes before they reach the `raft` crate.
//!
//! The crate trusts its peers: a field that contradicts the log, an unknown enum value or a
//! number near 2⁶⁴ causes a panic. This module checks everything that the crate asserts about a
//! message, so malformed bytes from a consenter are refused and have no other effect. (A consenter
//! that lies consistently can still stop progress: Raft survives crashes, not traitors.)
//!
//! Terms and indices have ceilings, so that no sum overflows. A consenter that invents terms can
//! raise the others' terms to 2⁶² with one message. That is harmless: elections and rejoining work
//! from there, and nodes that were down follow. Beyond that, each message can raise a term by 2³².
//! A node whose term is raised further than the others' no longer accepts their messages and has to
//! rejoin; after 2³⁰ messages, at 2⁶³, no further election is possible.

use bytes::Bytes;
use prost::Message as _;
use raft::eraftpb::{Entry as RaftEntry, Message, MessageType};
use raft::{Raft, StateRole};

use super::log::{Base, Log, block_in};
use super::voters::VoterChange;
use weft_engine::consenter_set::ConsenterSet;
use weft_engine::entry::{EntryError, LoggedBlock};
use weft_engine::error::MessageError;
use weft_engine::units::NodeId;

/// The highest index and height in a message, and the highest term that is accepted at any term of
/// the receiver. Terms grow by one per election and by up to 2³¹ when a node rejoins, the others by
/// one per entry, so no real channel gets there. The rest up to 2⁶⁴ leaves room for every sum with
/// such a number, here and in the `raft` crate.
const CEILING: u64 = 1 << 62;

/// How far a message's term may be beyond the receiver's, above [`CEILING`].
const TERM_STEP: u64 = 1 << 32;

/// The highest term of a message.
const TERM_LIMIT: u64 = 1 << 63;

/// The highest term or index that this engine persists: the highest in a message, plus the amount
/// that a node adds when it campaigns or rejoins.
pub(super) const PERSISTED_LIMIT: u64 = TERM_LIMIT + TERM_STEP;

/// Reads the bytes of a message.
pub(crate) fn decode(bytes: &Bytes, limit: usize) -> Result<Message, MessageError> {
    if bytes.len() > limit {
        return Err(MessageError::TooLarge { size: bytes.len(), limit });
    }
    if bytes.is_empty() {
        return Err(MessageError::Empty);
    }
    Message::decode(&bytes[..]).map_err(|e| MessageError::Undecodable(e.to_string()))
}

/// The state that a message is checked against.
pub(super) struct Guard<'a> {
    pub node: NodeId,
    pub consenters: &'a ConsenterSet,
    pub raft: &'a Raft<Log>,
    /// Whether the node lost its log: then a leader may rightly report commits that the log lacks.
    pub quarantined: bool,
    pub max_entry_bytes: usize,
}

fn implausible(field: &'static str, value: u64) -> MessageError {
    MessageError::Implausible { field, value }
}

fn ensure(valid: bool, field: &'static str, value: u64) -> Result<(), MessageError> {
    if valid { Ok(()) } else { Err(implausible(field, value)) }
}

impl Guard<'_> {
    /// Checks a message, and removes what this node cannot process.
    pub(super) fn check(&self, from: NodeId, message: &mut Message) -> Result<(), MessageError> {
        let kind = MessageType::from_i32(message.msg_type)
            .filter(is_sent_between_nodes)
            .ok_or_else(|| MessageError::Type(message.msg_type.to_string()))?;
        self.check_addresses(from, message, kind)?;
        self.check_term(message.term)?;
        match kind {
            MessageType::MsgAppend => self.check_append(message),
            MessageType::MsgAppendResponse => self.check_append_response(message),
            MessageType::MsgHeartbeat => self.check_heartbeat(message),
            MessageType::MsgSnapshot => self.check_snapshot(message),
            MessageType::MsgTimeoutNow => self.check_timeout_now(message),
            _ => Ok(()),
        }
    }

    fn check_term(&self, term: u64) -> Result<(), MessageError> {
        let limit = self.raft.term.max(CEILING).saturating_add(TERM_STEP).min(TERM_LIMIT);
        ensure(term > 0 && term <= limit, "term", term)
    }

    fn check_addresses(
        &self,
        from: NodeId,
        message: &Message,
        kind: MessageType,
    ) -> Result<(), MessageError> {
        if message.from != from || from == self.node {
            return Err(MessageError::WrongSender { named: message.from });
        }
        if message.to != self.node {
            return Err(MessageError::WrongReceiver { named: message.to });
        }
        // An id that is not assigned here yet may belong to a consenter that a later entry adds.
        // Only that consenter, as the leader, can deliver the entry.
        let newer = from >= self.consenters.next_id() && !is_response(kind);
        let votes = self.raft.prs().conf().voters().contains(from);
        if self.consenters.contains(from) || votes || newer {
            Ok(())
        } else {
            Err(MessageError::UnknownSender)
        }
    }

    fn check_append(&self, message: &mut Message) -> Result<(), MessageError> {
        let Message { index, log_term, term, .. } = *message;
        ensure(index <= CEILING, "index", index)?;
        ensure((index == 0) == (log_term == 0), "log_term", log_term)?;
        ensure(log_term <= term, "log_term", log_term)?;
        let mut previous = (index, log_term.max(1));
        for entry in &mut message.entries {
            self.check_entry(entry)?;
            let next = previous.0.checked_add(1).filter(|next| *next <= CEILING);
            ensure(Some(entry.index) == next, "entries.index", entry.index)?;
            let in_order = entry.term >= previous.1 && entry.term <= term;
            ensure(in_order, "entries.term", entry.term)?;
            previous = (entry.index, entry.term);
        }
        Ok(())
    }

    fn check_entry(&self, entry: &mut RaftEntry) -> Result<(), MessageError> {
        let size = entry.data.len() + entry.context.len();
        if size > self.max_entry_bytes {
            return Err(MessageError::TooLarge { size, limit: self.max_entry_bytes });
        }
        let index = entry.index;
        check_payload(entry).map_err(|reason| MessageError::Entry { index, reason })
    }

    fn check_append_response(&self, message: &Message) -> Result<(), MessageError> {
        ensure(message.request_snapshot == 0, "request_snapshot", message.request_snapshot)?;
        if self.raft.state != StateRole::Leader || message.term != self.raft.term {
            return Ok(());
        }
        // What it answers was in this leader's log, which has only grown since.
        let last = self.raft.raft_log.last_index();
        ensure(message.index <= last, "index", message.index)?;
        ensure(message.reject_hint <= last, "reject_hint", message.reject_hint)
    }

    fn check_heartbeat(&self, message: &mut Message) -> Result<(), MessageError> {
        let last_index = self.raft.raft_log.last_index();
        if message.term < self.raft.term || message.commit <= last_index {
            return Ok(());
        }
        if self.quarantined {
            message.commit = 0;
            return Ok(());
        }
        Err(MessageError::LogLost { commit: message.commit, last_index })
    }

    fn check_snapshot(&self, message: &Message) -> Result<(), MessageError> {
        let snapshot = message.snapshot.clone().unwrap_or_default();
        let base = Base::of(snapshot)
            .map_err(|reason| MessageError::Entry { index: message.index, reason })?;
        ensure(base.index > 0 && base.index <= CEILING, "snapshot.index", base.index)?;
        ensure(base.term > 0 && base.term <= message.term, "snapshot.term", base.term)?;
        ensure(base.height > 0 && base.height <= CEILING, "snapshot.height", base.height)?;
        ensure(base.voters.contains(self.node), "snapshot.voters", self.node)
    }

    fn check_timeout_now(&self, message: &Message) -> Result<(), MessageError> {
        // A late message may arrive when this node has no leader, and one of a later term is from a
        // node that rejoins. A term has one leader.
        let led = message.term == self.raft.term && self.raft.leader_id != raft::INVALID_ID;
        ensure(!led || message.from == self.raft.leader_id, "from", message.from)
    }
}

fn is_sent_between_nodes(kind: &MessageType) -> bool {
    use MessageType as T;
    matches!(
        kind,
        T::MsgAppend
            | T::MsgAppendResponse
            | T::MsgHeartbeat
            | T::MsgHeartbeatResponse
            | T::MsgRequestVote
            | T::MsgRequestVoteResponse
            | T::MsgRequestPreVote
            | T::MsgRequestPreVoteResponse
            | T::MsgSnapshot
            | T::MsgTimeoutNow
    )
}

fn is_response(kind: MessageType) -> bool {
    use MessageType as T;
    matches!(
        kind,
        T::MsgAppendResponse
            | T::MsgHeartbeatResponse
            | T::MsgRequestVoteResponse
            | T::MsgRequestPreVoteResponse
    )
}

fn check_payload(entry: &mut RaftEntry) -> Result<(), EntryError> {
    VoterChange::of(entry)?;
    let block = block_in(entry);
    if block.is_empty() {
        return Ok(());
    }
    // Without a copy: the vector becomes `Bytes` and then a vector again.
    let bytes = Bytes::from(std::mem::take(block));
    let decoded = LoggedBlock::decode(bytes.clone()).map(|_| ());
    *block = Vec::from(bytes);
    decoded
}
