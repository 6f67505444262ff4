//! Actions: what follows from events and from time, in an order that keeps every promise.

use std::sync::Arc;

use weft_engine::{Action, ConsenterSet, Delivered};

use crate::message::Body;
use crate::proposer::majority;
use crate::state::{End, Office, PaxosEngine};
use crate::store::{FORMAT, Head};

/// How often the wait for the answer to a fetch doubles.
const FETCH_DOUBLINGS: u32 = 3;

impl PaxosEngine {
    /// Persist, then send, then deliver. The one exception is the leader's phase 2a: it syncs its own
    /// vote while the others do, unless the messages rely on that very write.
    pub(crate) fn actions(&mut self) -> Vec<Action> {
        // Only slots whose blocks an earlier drain has delivered are dropped.
        self.learner.compact(&mut self.log, &self.options);
        let decides_alone = self.acceptors().quorum() == 1;
        self.check_deadlines();
        let mut results = self.advance();
        self.check_quarantine();
        self.fetch();
        let is_due = self.beat <= self.now;
        let mut actions = self.broadcast(is_due);
        if decides_alone || !self.writer.has_promised(self.acceptor.promised()) {
            self.outbox.append(&mut actions);
        }
        if is_due {
            self.repeat();
        }
        actions.extend(self.persist());
        actions.append(&mut self.outbox);
        actions.append(&mut results);
        actions
    }

    fn check_deadlines(&mut self) {
        let is_over = match self.office {
            Office::Leading(_) => !majority(self.acceptors(), |id| self.is_active(id)),
            _ => true,
        };
        if is_over && self.deadline <= self.now {
            self.campaign(0);
        }
        // A removed consenter gets some time to hear that its successors have chosen a slot.
        let is_settled = self.learner.applied() >= self.learner.effective();
        let later = self.now.plus(self.options.election_timeout_ms);
        self.leaving = self.leaving.map(|(id, until)| (id, if is_settled { until } else { later }));
        self.leaving.take_if(|(_, until)| *until <= self.now);
    }

    /// Proposes, chooses and delivers until nothing moves. Returns what the orderer has to know.
    fn advance(&mut self) -> Vec<Action> {
        let mut results = Vec::new();
        loop {
            if self.is_removed() {
                self.end = Some(End::Evicted);
                results.push(Action::Evicted);
                return results;
            }
            let before = (self.log.chosen(), self.learner.applied(), self.learner.announced());
            if self.deliver(&mut results) {
                // The orderer may end this engine at a config block, so nothing follows it.
                return results;
            }
            self.take_office();
            self.fill_and_count();
            if before == (self.log.chosen(), self.learner.applied(), self.learner.announced()) {
                self.announce(&mut results);
                return results;
            }
        }
    }

    /// Whether this node was removed, and a majority of those that remain knows it.
    fn is_removed(&self) -> bool {
        !self.acceptors().contains(self.node) && self.log.chosen() >= self.learner.effective()
    }

    /// Delivers the blocks that are due, up to a config block. Whether there was one.
    fn deliver(&mut self, results: &mut Vec<Action>) -> bool {
        let former = Arc::clone(&self.learner.ledger().consenters);
        loop {
            let block = match self.learner.next(&self.log, self.options.window) {
                Ok(Some(block)) => block,
                Ok(None) => return false,
                Err(error) => {
                    let slot = self.learner.applied() + 1;
                    self.end = Some(End::Broken(format!("slot {slot} is no block: {error}")));
                    return true;
                }
            };
            if let Office::Leading(leader) = &mut self.office {
                leader.batches.retain(|slot| *slot > block.index);
            }
            let is_config = block.entry.is_config();
            results.push(Action::Deliver(Delivered { block, signatures: Vec::new() }));
            if is_config {
                self.reconfigured(&former);
                return true;
            }
        }
    }

    /// Goes on with the acceptors of the newest block.
    pub(crate) fn reconfigured(&mut self, former: &ConsenterSet) {
        let (present, node) = (Arc::clone(&self.learner.ledger().consenters), self.node);
        // Whoever sees the block may rely on it that this node needs the former acceptors no more.
        (self.sync, self.beat) = (true, self.now);
        self.heard.retain(|id, _| present.contains(*id));
        if let Some(id) = former.ids().find(|id| !present.contains(*id) && *id != node) {
            self.leaving = Some((id, self.now.plus(self.options.election_timeout_ms)));
        }
        match self.office {
            Office::Leading(_) if present.contains(node) => {
                // New acceptors get the time to start.
                self.deadline = self.now.plus(self.options.election_timeout_ms);
            }
            Office::Leading(_) => {
                let last = self.broadcast(false);
                self.outbox.extend(last);
                self.successor().into_iter().for_each(|to| self.send(to, Body::TakeOver(())));
                self.enter(Office::Following(None));
            }
            // A majority of the present acceptors has to see a ballot before it is used.
            Office::Probing(..) | Office::Preparing(_) => self.campaign(0),
            Office::Following(_) => {}
        }
    }

    fn announce(&mut self, results: &mut Vec<Action>) {
        let (leader, term) = (self.leader(), self.acceptor.promised());
        let (known, since) = std::mem::replace(&mut self.announced, (leader, term));
        if known != leader || (leader.is_some() && since != term) {
            results.push(Action::LeaderChanged { leader, term });
        }
        self.leaderless_since =
            self.leaderless_since.or(Some(self.now)).filter(|_| leader.is_none());
        let acceptors = &self.learner.ledger().consenters;
        if let Office::Leading(leader) = &mut self.office
            && !leader.recovered
            && leader.fill <= self.learner.applied()
            && leader.proposer.is_prepared(acceptors)
        {
            leader.recovered = true;
            results.push(Action::Leading { term });
        }
        let height = self.learner.catching_up_to(&self.log);
        if std::mem::replace(&mut self.requested, height) != height {
            results.extend(height.map(|height| Action::CatchUp { from: Vec::new(), height }));
        }
    }

    fn check_quarantine(&mut self) {
        let Some(quarantine) = &mut self.quarantine else { return };
        let acceptors = &self.learner.ledger().consenters;
        if let Some(barrier) = quarantine.barrier(acceptors, self.learner.applied()) {
            self.acceptor.promise(barrier);
        } else if quarantine.is_over(self.log.chosen()) {
            tracing::info!(node = self.node, "has made up for its lost log, and promises again");
            (self.quarantine, self.sync) = (None, true);
        }
    }

    /// Asks a consenter that is ahead, unless an earlier question may still be answered.
    fn fetch(&mut self) {
        let ahead = self.ahead.take().filter(|(_, chosen)| *chosen > self.log.chosen());
        if let Some((to, _)) = ahead.filter(|_| self.may_fetch() && self.next_fetch <= self.now) {
            // Each repeat brings another copy of a page, which delays the first on a slow link.
            let wait_ms =
                self.options.heartbeat_interval_ms << self.open_fetches.min(FETCH_DOUBLINGS);
            self.open_fetches = self.open_fetches.saturating_add(1);
            self.next_fetch = self.now.plus(wait_ms);
            self.send(to, Body::Fetch(self.log.chosen() + 1));
        }
    }

    /// Sends the requests that are repeated until they are answered.
    fn repeat(&mut self) {
        self.beat = self.now.plus(self.options.heartbeat_interval_ms);
        self.canvass();
        self.hand_over();
        if let Some(nonce) = self.quarantine.as_ref().and_then(|state| state.asks()) {
            self.others().into_iter().for_each(|to| self.send(to, Body::Rejoin(nonce)));
        }
    }

    fn persist(&mut self) -> Option<Action> {
        let head = Head {
            version: FORMAT.version(),
            node: self.node,
            promised: self.acceptor.promised(),
            seen: self.acceptor.seen(),
            base: self.log.base(),
            chosen: self.log.chosen(),
            votes: self.log.count(),
            quarantined: self.quarantine.is_some(),
        };
        let sync = std::mem::take(&mut self.sync);
        self.writer.write(head, &mut self.log, sync).map(Action::Persist)
    }
}
