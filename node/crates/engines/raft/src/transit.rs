//! Large entries that a leader has sent and a follower has not acknowledged.
//!
//! The `raft` crate takes an answered heartbeat as the sign that earlier entries have arrived or are
//! lost, and sends them again. But heartbeats overtake entries, and the copies would fill a slow
//! link. So a copy goes out as a *check*: an append without entries, which follows the original in its
//! lane. The follower acknowledges it if it has the original. Only a refusal leads to a real copy.

use std::collections::BTreeMap;

use raft::eraftpb::{Message, MessageType};
use weft_engine::link::SMALL_BYTES;
use weft_engine::units::{Index, Millis, NodeId};

/// The last large append to each follower, until it is answered.
#[derive(Debug, Default)]
pub(super) struct Transit(BTreeMap<NodeId, Sent>);

#[derive(Debug)]
struct Sent {
    term: u64,
    last: Index,
    /// When it was sent or last checked; `None` if its link has failed since.
    checked: Option<Millis>,
}

impl Transit {
    /// Notes a message that is about to be sent, and turns a copy into a check.
    pub(super) fn on_send(&mut self, message: &mut Message, now: Millis) {
        let bytes: usize = message.entries.iter().map(|entry| entry.data.len()).sum();
        let Some(last) = message.entries.last().filter(|_| bytes > SMALL_BYTES) else { return };
        let sent = self.0.get(&message.to).filter(|sent| sent.term == message.term);
        if sent.is_some_and(|sent| last.index <= sent.last) {
            message.index = last.index;
            message.log_term = last.term;
            message.entries.clear();
        } else {
            let sent = Sent { term: message.term, last: last.index, checked: Some(now) };
            self.0.insert(message.to, sent);
        }
    }

    /// The entries may be lost with their link, so the next answer to a heartbeat causes a check.
    pub(super) fn on_unreachable(&mut self, node: NodeId) {
        if let Some(sent) = self.0.get_mut(&node) {
            sent.checked = None;
        }
    }

    /// Notes a follower's message. Returns whether it answers a heartbeat that may have overtaken
    /// entries, except once in `check_interval_ms`.
    pub(super) fn on_answer(
        &mut self,
        message: &Message,
        now: Millis,
        check_interval_ms: u64,
    ) -> bool {
        let sent = self.0.get_mut(&message.from).filter(|sent| sent.term == message.term);
        let Some(sent) = sent else { return false };
        match MessageType::from_i32(message.msg_type) {
            Some(MessageType::MsgHeartbeatResponse) => {
                if sent.checked.is_some_and(|at| now.since(at) < check_interval_ms) {
                    return true;
                }
                sent.checked = Some(now);
            }
            Some(MessageType::MsgAppendResponse) => {
                // The refusal of a later entry may be older than what was sent last.
                let is_lost = message.reject && message.index <= sent.last;
                let has_arrived = !message.reject && message.index >= sent.last;
                if is_lost || has_arrived {
                    self.0.remove(&message.from);
                }
            }
            _ => {}
        }
        false
    }
}
