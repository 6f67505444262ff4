//! The way to a single proposer: probes, phase 1, and giving way to another.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use weft_engine::NodeId;

use crate::ballot::{self, Ballot};
use crate::message::{Body, Probe, Promise};
use crate::proposer::{Proposer, majority};
use crate::state::{Leader, Office, PaxosEngine};
use crate::value::Slot;

impl PaxosEngine {
    /// Gives up the present office, and probes a new ballot if this node may lead.
    pub(crate) fn campaign(&mut self, succeeds: Ballot) {
        let is_behind = self.learner.catching_up_to(&self.log).is_some();
        if is_behind || self.quarantine.is_some() || !self.acceptors().contains(self.node) {
            return self.enter(Office::Following(None));
        }
        let ballot = ballot::after(self.acceptor.seen(), self.node);
        self.acceptor.see(ballot);
        self.enter(Office::Probing(Probe { ballot, succeeds }, BTreeSet::new()));
        self.beat = self.now;
        self.supported(self.node, ballot);
    }

    /// Whether this node probes as the successor that the leader of this ballot named.
    pub(crate) fn succeeds(&self, ballot: Ballot) -> bool {
        matches!(self.office, Office::Probing(probe, _) if probe.succeeds == ballot)
    }

    /// Another acceptor has promised this ballot, so a lower one of this node is hopeless. A probe
    /// finds out whether the higher one has a leader.
    pub(crate) fn give_way(&mut self, promised: Ballot) {
        self.acceptor.see(promised);
        match &self.office {
            Office::Probing(probe, _) if probe.ballot < promised => self.campaign(probe.succeeds),
            Office::Leading(leader) if leader.proposer.ballot() < promised => self.campaign(0),
            // Its rival is as close to leading as it was: overtaking at once could go on for ever.
            Office::Preparing(proposer) if proposer.ballot() < promised => {
                self.office = Office::Following(None);
                let timeout = self.options.election_timeout_ms;
                self.deadline = self.now.plus(self.rng.range(timeout / 4, timeout / 2));
            }
            _ => {}
        }
    }

    /// Answers the probe of a candidate that knows the slots up to `chosen`.
    pub(crate) fn probed(&mut self, from: NodeId, chosen: Slot, probe: Probe) {
        let promised = self.acceptor.promised();
        let is_led = match self.office {
            Office::Following(Some((leader, at))) => leader != from && self.is_recent(at),
            Office::Leading(_) => true,
            _ => false,
        };
        let disturbs = is_led && probe.succeeds != promised;
        let is_behind = chosen + self.options.window < self.log.chosen();
        if disturbs || is_behind || probe.ballot <= promised || self.quarantine.is_some() {
            return self.send(from, Body::Refusal(()));
        }
        self.acceptor.see(probe.ballot);
        self.send_synced(from, Body::Support(probe.ballot));
    }

    /// Counts a supporter; with a majority, phase 1 begins.
    pub(crate) fn supported(&mut self, from: NodeId, ballot: Ballot) {
        let acceptors = &self.learner.ledger().consenters;
        let Office::Probing(probe, supporters) = &mut self.office else { return };
        if probe.ballot != ballot || !acceptors.contains(from) {
            return;
        }
        supporters.insert(from);
        if !majority(acceptors, |id| supporters.contains(&id)) {
            return;
        }
        // Its own promise makes the ballot durable, so that it is never used again.
        let chosen = self.log.chosen();
        let mut proposer = Proposer::new(ballot, chosen + 1);
        while !proposer.has_promise(self.node) {
            let from = proposer.prepare(self.node);
            let Some(own) = self.acceptor.prepare(&self.log, ballot, from, usize::MAX) else {
                return;
            };
            proposer.promised(self.node, chosen, own);
        }
        self.enter(Office::Preparing(proposer));
        self.beat = self.now;
    }

    /// Answers a prepare.
    pub(crate) fn prepared(&mut self, from: NodeId, ballot: Ballot, first: Slot) {
        let (is_new, bytes) = (ballot > self.acceptor.promised(), self.options.page_bytes);
        let promise = match self.quarantine {
            None => self.acceptor.prepare(&self.log, ballot, first, bytes),
            Some(_) => None,
        };
        let Some(promise) = promise else { return self.send(from, Body::Refusal(())) };
        if is_new {
            self.enter(Office::Following(None));
        }
        self.send_synced(from, Body::Promise(promise));
    }

    /// Takes a promise if phase 1 still needs it, and asks for its next page.
    pub(crate) fn promised(&mut self, from: NodeId, ballot: Ballot, chosen: Slot, page: Promise) {
        let (acceptors, more) = (&self.learner.ledger().consenters, page.more);
        let Some(proposer) = self.office.proposer_mut() else { return };
        let is_needed = acceptors.contains(from) && !proposer.is_prepared(acceptors);
        if proposer.ballot() == ballot && is_needed && proposer.promised(from, chosen, page) && more
        {
            let first = proposer.prepare(from);
            self.send(from, Body::Prepare(first));
        }
    }

    /// Sends the probe or the prepare to those whose answer is missing.
    pub(crate) fn canvass(&mut self) {
        let unprepared = self.office.proposer().filter(|one| !one.is_prepared(self.acceptors()));
        let request = |to: NodeId| match (&self.office, unprepared) {
            (Office::Probing(probe, supporters), _) if !supporters.contains(&to) => {
                Some(self.message(to, Body::Probe(*probe)))
            }
            (_, Some(proposer)) if !proposer.has_promise(to) => {
                Some(self.message(to, Body::Prepare(proposer.prepare(to))))
            }
            _ => None,
        };
        let requests: Vec<_> = self.others().into_iter().filter_map(request).collect();
        self.outbox.extend(requests);
    }

    /// Leads once phase 1 is complete. The acceptors are known when all that is chosen is applied.
    pub(crate) fn take_office(&mut self) {
        self.office = match std::mem::replace(&mut self.office, Office::Following(None)) {
            Office::Preparing(proposer)
                if proposer.is_prepared(self.acceptors())
                    && proposer.next() <= self.learner.applied() + self.options.window =>
            {
                self.beat = self.now;
                Office::Leading(Leader {
                    fill: proposer.next().max(proposer.last_reported() + 1),
                    recovered: false,
                    batches: VecDeque::new(),
                    sent: proposer.next() - 1,
                    announced: 0,
                    held: BTreeMap::new(),
                    transfer: None,
                    proposer,
                })
            }
            other => other,
        };
    }
}
