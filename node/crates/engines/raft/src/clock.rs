//! Time: ticks of the `raft` crate, and what is due without an event.

use std::collections::BTreeSet;

use raft::{ProgressState, SnapshotStatus, StateRole};

use super::elections::{Backlog, Lateness};
use super::engine::RaftEngine;
use super::store::Quarantine;
use weft_engine::engine::{Engine as _, Event};
use weft_engine::units::{Millis, NodeId};

impl RaftEngine {
    pub(super) fn redraw_timeout(&mut self) {
        self.timeout.redraw(&self.options, &mut self.raw.raft, self.now);
    }

    /// Lets the time pass up to an event.
    pub(super) fn advance_time(&mut self, now: Millis, event: &Event) {
        let limit = match self.raw.raft.state {
            StateRole::Leader => self.most_ticks_of_leader(now),
            _ => self.most_ticks_before(event),
        };
        self.now = self.now.max(now);
        let queued = self.raw.raft.msgs.len();
        self.tick_raft(limit);
        self.thin_heartbeats(queued);
        self.campaign_early();
    }

    /// A leader that was busy finds its followers' answers waiting. They were not silent then, so the
    /// time after its wake-up does not count, unless it has outlasted every follower's timeout.
    fn most_ticks_of_leader(&self, now: Millis) -> u64 {
        let step = self.options.fine_tick_ms();
        let due = (now.since(self.ticked) / step) as usize;
        let may_be_late = due > self.raw.raft.heartbeat_timeout()
            && due <= self.options.fine_max_election_ticks();
        let wakeup = may_be_late.then(|| self.wakeup()).flatten();
        wakeup.map_or(u64::MAX, |wakeup| wakeup.since(self.ticked).div_ceil(step))
    }

    /// A follower that was busy finds its leader's messages waiting. The leader was not silent then, so
    /// the time before such a message stops short of the election timeout.
    fn most_ticks_before(&self, event: &Event) -> u64 {
        match event {
            Event::Message { from, .. } if self.leader() == Some(*from) => {
                self.timeout.ticks().saturating_sub(self.raw.raft.election_elapsed + 1) as u64
            }
            _ => u64::MAX,
        }
    }

    fn tick_raft(&mut self, limit: u64) {
        let step = self.options.fine_tick_ms();
        let due = self.now.since(self.ticked) / step;
        // A process that was suspended does not catch up on all the time it missed.
        let most = self.options.fine_max_election_ticks() as u64;
        if due > most {
            self.ticked = self.now;
        } else {
            self.ticked = self.ticked.plus(due * step);
        }
        if due == 0 {
            return;
        }
        self.flush_ready();
        if let Err(what) = self.count_consenters() {
            self.broken = Some(what);
        }
        if self.quarantine == Quarantine::None {
            for _ in 0..due.min(most).min(limit) {
                self.raw.tick();
                self.redraw_timeout();
            }
        }
        self.step_down_if_late();
        self.retry_snapshots();
    }

    fn campaign_early(&mut self) {
        let Some(early) = &mut self.early else { return };
        if self.raw.raft.leader_id != raft::INVALID_ID || early.is_over(self.now) {
            self.early = None;
            return;
        }
        let may = self.quarantine == Quarantine::None && self.raw.raft.promotable();
        // A pre-vote can be repeated at no cost, but a candidate would void the votes on their way.
        if !early.is_due(self.now) || !may || self.raw.raft.state == StateRole::Candidate {
            return;
        }
        self.flush_ready();
        self.raw.raft.election_elapsed = 0;
        // An error would mean that the message is from another node.
        let _ = self.raw.campaign();
        self.redraw_timeout();
    }

    /// A leader whose messages arrive late but steadily keeps its followers, although nothing gets
    /// committed in time. So it steps down by itself.
    fn step_down_if_late(&mut self) {
        let raft = &self.raw.raft;
        if raft.state != StateRole::Leader {
            return self.lateness = Lateness::default();
        }
        let (committed, last) = (raft.raft_log.committed, raft.raft_log.last_index());
        let is_much = self.in_flight.bytes() > self.options.max_append_bytes;
        let uncommitted = (committed + 1..=last).filter_map(|index| raft.store().entry(index));
        let bytes = uncommitted.map(|entry| entry.data.len()).sum();
        let late = self.lateness.record(self.now, &Backlog { committed, last, bytes, is_much });
        if late >= self.options.lateness_limit_ms() {
            let term = raft.term;
            self.raw.raft.become_follower(term, raft::INVALID_ID);
            self.redraw_timeout();
        }
    }

    /// Advances the ready state before anything that may start an election: the `raft` crate
    /// asserts that a new leader's entries are stable. Safe, because actions run in order.
    pub(super) fn flush_ready(&mut self) {
        if !self.raw.raft.raft_log.unstable_entries().is_empty() {
            self.process();
        }
    }

    /// Sends a lost snapshot again after an election timeout.
    fn retry_snapshots(&mut self) {
        let pending: BTreeSet<NodeId> = match self.raw.raft.state {
            StateRole::Leader => self
                .raw
                .raft
                .prs()
                .iter()
                .filter(|(_, progress)| progress.state == ProgressState::Snapshot)
                .map(|(id, _)| *id)
                .collect(),
            _ => BTreeSet::new(),
        };
        self.snapshots_since.retain(|id, _| pending.contains(id));
        for id in pending {
            let since = *self.snapshots_since.entry(id).or_insert(self.now);
            if self.now.since(since) >= self.options.election_timeout_ms() {
                self.snapshots_since.remove(&id);
                self.raw.report_snapshot(id, SnapshotStatus::Failure);
            }
        }
    }
}
