//! The contract with the orderer: events, and the status.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use weft_engine::{
    Action, Applied, Change, ConsenterSet, ConsenterSetError, Engine, EngineError, Entry, Event,
    Lane, Millis, NodeId, Progress, Properties, Role, Status,
};

use crate::message::Message;
use crate::proposer::Proposer;
use crate::start::check_consenters;
use crate::state::{End, Leader, Office, PaxosEngine};

impl Engine for PaxosEngine {
    fn receive(&mut self, now: Millis, event: Event) -> Result<(), EngineError> {
        match &self.end {
            Some(End::Evicted) => return Err(EngineError::Evicted { node: self.node }),
            Some(End::Broken(what)) => return Err(EngineError::Broken { what: what.clone() }),
            None => self.now = self.now.max(now),
        }
        match event {
            Event::Propose(entry) => self.admit_entry(&entry).and_then(|()| self.propose(entry)),
            Event::Message { from, message } => self
                .take_message(from, &message)
                .map_err(|reason| EngineError::BadMessage { from, reason }),
            Event::CaughtUp { applied } => self.caught_up(applied),
            Event::TransferLeadership { to } => self.transfer_to(to),
            // Heartbeats find out what was lost.
            Event::Tick | Event::Unreachable { .. } => Ok(()),
            Event::Suspected { .. } | Event::Outdated { .. } => Ok(()),
            answer => Err(answer.unsolicited()),
        }
    }

    fn drain(&mut self) -> Vec<Action> {
        if self.end.is_some() { Vec::new() } else { self.actions() }
    }

    fn limit_log(&mut self, bytes: usize) {
        self.options.snapshot_interval_bytes = self.options.snapshot_interval_bytes.min(bytes);
    }

    fn limit_entries(&mut self, bytes: usize) {
        self.options.max_entry_bytes = bytes;
    }

    fn lane(&self, message: &Bytes) -> Lane {
        Message::lane(message)
    }

    fn wakeup(&self) -> Option<Millis> {
        match (&self.end, &self.office) {
            (Some(End::Evicted), _) => None,
            // The next event reports it.
            (Some(End::Broken(_)), _) => Some(self.now),
            (None, Office::Leading(_)) => Some(self.beat),
            (None, Office::Following(_)) if self.quarantine.is_none() => Some(self.deadline),
            (None, _) => Some(self.beat.min(self.deadline)),
        }
    }

    fn properties(&self) -> Properties {
        let election_timeout_ms = self.options.election_timeout_ms;
        Properties { durable_log: true, election_timeout_ms, leaderless: false }
    }

    fn status(&self) -> Status {
        let leader = if let Office::Leading(leader) = &self.office { Some(leader) } else { None };
        let reported = self.office.proposer().map_or(0, Proposer::last_reported);
        Status {
            node: self.node,
            role: self.role(),
            term: self.acceptor.promised(),
            leader: self.leader(),
            accepts_proposals: self.end.is_none() && self.ready_leader().is_ok(),
            committed: self.log.chosen(),
            applied: self.learner.applied(),
            height: self.learner.ledger().height,
            // A leader has proposed over all its own votes, so this is the slot of its last batch.
            last_index: self.log.last().max(reported),
            first_index: self.log.base().slot + 1,
            in_flight: leader.map_or(0, |leader| leader.batches.len()),
            catching_up_to: self.learner.catching_up_to(&self.log),
            leaderless_since: self.leaderless_since,
            followers: leader.map(|leader| self.followers(leader)).unwrap_or_default(),
            consenters: Arc::clone(&self.learner.ledger().consenters),
            leaving: self.leaving.iter().map(|(id, _)| *id).collect(),
        }
    }

    fn check_change(&self, next: &ConsenterSet) -> Result<(), ConsenterSetError> {
        check_consenters(next)?;
        let present = self.acceptors();
        if !matches!(self.office, Office::Leading(_)) {
            // Only a leader knows which of the others are active.
            return present.difference(next).map(|_| ());
        }
        let active: BTreeSet<NodeId> = present.ids().filter(|id| self.is_active(*id)).collect();
        present.check_change(next, &active).map(|_| ())
    }
}

impl PaxosEngine {
    /// A leader hands over instead of proposing its own removal, so that no batch waits at a node
    /// that leaves.
    fn admit_entry(&mut self, entry: &Entry) -> Result<(), EngineError> {
        entry.check().map_err(EngineError::Entry)?;
        let Change::To(next) = entry.change() else { return Ok(()) };
        self.ready_leader()?;
        self.check_change(next).map_err(EngineError::Consenters)?;
        match self.successor().filter(|_| !next.contains(self.node)) {
            Some(to) => {
                self.transfer(to);
                Err(EngineError::Transferring { to })
            }
            None => Ok(()),
        }
    }

    fn caught_up(&mut self, applied: Applied) -> Result<(), EngineError> {
        let (height, expected) = (applied.height, self.learner.catching_up_to(&self.log));
        if expected != Some(height) {
            return Err(EngineError::CatchUpMismatch { height, expected });
        }
        let former = Arc::clone(&self.learner.ledger().consenters);
        self.learner = self.learner.behind(applied).ok_or_else(|| EngineError::Broken {
            what: format!("the consenter metadata of block {} is damaged", height - 1),
        })?;
        self.learner.align(&mut self.log);
        self.reconfigured(&former);
        Ok(())
    }

    fn transfer_to(&mut self, to: Option<NodeId>) -> Result<(), EngineError> {
        let leads = matches!(self.office, Office::Leading(_));
        match to.or_else(|| self.successor()).filter(|_| leads) {
            Some(node) if !self.acceptors().contains(node) => Err(EngineError::NotAVoter { node }),
            to => {
                to.into_iter().for_each(|to| self.transfer(to));
                Ok(())
            }
        }
    }

    fn role(&self) -> Role {
        match self.office {
            _ if matches!(self.end, Some(End::Evicted)) => Role::Evicted,
            _ if self.quarantine.is_some() => Role::Quarantined,
            Office::Following(_) => Role::Follower,
            Office::Probing(..) | Office::Preparing(_) => Role::Candidate,
            Office::Leading(_) => Role::Leader,
        }
    }

    fn followers(&self, leader: &Leader) -> BTreeMap<NodeId, Progress> {
        let progress = |id| {
            let chosen = self.heard.get(&id).map(|heard| heard.chosen);
            let matched = chosen.max(leader.held.get(&id).copied()).unwrap_or_default();
            let needs_snapshot = chosen.is_some_and(|chosen| chosen < self.log.base().slot);
            (id, Progress { matched, active: self.is_active(id), needs_snapshot })
        };
        self.others().into_iter().map(progress).collect()
    }
}
