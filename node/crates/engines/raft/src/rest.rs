//! A leader without work sends fewer heartbeats. Followers need not know: their timeout is the same.

use raft::StateRole;
use raft::eraftpb::MessageType;
use weft_engine::units::Millis;

use super::engine::RaftEngine;

/// Election timeouts without work after which a leader rests.
const QUIET_TIMEOUTS: u64 = 1;

/// The time between a resting leader's heartbeats, in percent of the election timeout. The remainder
/// is for repeating a lost one.
const PERIOD_PERCENT: u64 = 60;

impl RaftEngine {
    /// When a resting leader sends its next heartbeat; `None` for any other node.
    ///
    /// The times are multiples of the period, so that the channels of a node share their wake-ups and
    /// packets. A heartbeat without its answer is repeated at the usual pace.
    pub(super) fn next_resting_beat(&self) -> Option<Millis> {
        let timeout = self.options.election_timeout_ms();
        let period = timeout.saturating_mul(PERIOD_PERCENT) / 100;
        let usual = self.options.fine_tick_ms() * self.raw.raft.heartbeat_timeout() as u64;
        if period <= usual
            || self.now.since(self.worked) < QUIET_TIMEOUTS * timeout
            || self.has_work()
        {
            return None;
        }
        let is_unanswered =
            self.heard.iter().any(|(node, at)| *at < self.beat && self.is_active(*node));
        Some(self.beat.plus(if is_unanswered { usual } else { period - self.beat.0 % period }))
    }

    /// Notes that this node cannot rest yet.
    pub(super) fn note_work(&mut self) {
        if self.has_work() {
            self.worked = self.now;
        }
    }

    /// Replaces the heartbeats that ticks have queued after the first `queued` messages.
    pub(super) fn thin_heartbeats(&mut self, queued: usize) {
        let Some(due) = self.next_resting_beat() else { return };
        let messages = &mut self.raw.raft.msgs;
        let ticked = messages.split_off(queued.min(messages.len()));
        messages.extend(
            ticked
                .into_iter()
                .filter(|message| message.msg_type != MessageType::MsgHeartbeat as i32),
        );
        if due <= self.now {
            self.raw.ping();
            self.beat = self.now;
        }
    }

    fn has_work(&self) -> bool {
        let raft = &self.raw.raft;
        let last = raft.raft_log.last_index();
        raft.state != StateRole::Leader
            || raft.lead_transferee.is_some()
            || raft.raft_log.applied < last
            || raft
                .prs()
                .iter()
                .any(|(node, progress)| progress.matched < last && self.is_active(*node))
    }
}
