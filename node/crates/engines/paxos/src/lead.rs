//! The leader: phase 2, and the hand-over.

use std::cmp::Reverse;

use weft_engine::link::SMALL_BYTES;
use weft_engine::{Action, EngineError, Entry, NodeId};

use crate::ballot::Ballot;
use crate::message::{Accept, Accepted, Body, Message};
use crate::state::{Leader, Office, PaxosEngine};
use crate::value::{Link, Slot, Value, page};

impl PaxosEngine {
    /// This node as the leader, if it accepts a batch now.
    pub(crate) fn ready_leader(&self) -> Result<&Leader, EngineError> {
        let Office::Leading(leader) = &self.office else {
            return Err(EngineError::NotLeader { node: self.node, leader: self.leader() });
        };
        let (applied, window) = (self.learner.applied(), self.options.window);
        if let Some((to, _)) = leader.transfer {
            Err(EngineError::Transferring { to })
        } else if !leader.recovered {
            Err(EngineError::LeaderNotReady { term: leader.proposer.ballot() })
        } else if applied < leader.fill {
            Err(EngineError::ConfigInFlight { index: leader.fill.saturating_sub(window) })
        } else if leader.proposer.next() > applied + window {
            let bytes = self.log.since(applied + 1).map(|vote| vote.value.block.len()).sum();
            Err(EngineError::Busy { in_flight: leader.batches.len(), bytes })
        } else {
            Ok(leader)
        }
    }

    /// Proposes a batch behind this leader's last one.
    pub(crate) fn propose(&mut self, entry: Entry) -> Result<(), EngineError> {
        let leader = self.ready_leader()?;
        let (origin, slot) = (leader.proposer.ballot(), leader.proposer.next());
        let own = leader.batches.back().map(|slot| Link { slot: *slot, origin });
        let predecessor = own.unwrap_or_else(|| self.learner.tip());
        let number = self.learner.ledger().height + leader.batches.len() as u64;
        let fill = if entry.is_config() { slot + self.options.window } else { leader.fill };
        let block = entry.into_block(number).encode();
        let (size, limit) = (block.len(), self.options.max_entry_bytes);
        if size > limit {
            return Err(EngineError::EntryTooLarge { size, limit });
        }
        if let Office::Leading(leader) = &mut self.office {
            leader.batches.push_back(slot);
            leader.fill = fill;
        }
        self.issue(Value { origin, predecessor, block: block.into() });
        Ok(())
    }

    /// Issues a proposal for the next slot, and has this node's acceptor vote for it.
    fn issue(&mut self, value: Value) {
        let Office::Leading(Leader { proposer, .. }) = &mut self.office else { return };
        let slot = proposer.propose();
        if self.acceptor.accept(&mut self.log, proposer.ballot(), slot, &[value]) {
            proposer.accepted(self.node, slot, 1);
            self.sync = true;
        }
    }

    /// Proposes recovered values and no-ops as far as the window allows, and marks what is chosen.
    pub(crate) fn fill_and_count(&mut self) {
        let (applied, window) = (self.learner.applied(), self.options.window);
        let effective = self.learner.announced().max(self.learner.effective());
        while let Office::Leading(Leader { proposer, fill, .. }) = &mut self.office {
            let acceptors = &self.learner.ledger().consenters;
            while proposer.take_chosen(acceptors).is_some() {
                self.log.choose_next();
            }
            // New acceptors may have reported more.
            *fill = (*fill).max(proposer.last_reported()).max(effective);
            if proposer.next() > (*fill).min(applied + window) || !proposer.is_prepared(acceptors) {
                return;
            }
            let value = proposer.recover();
            self.issue(value);
        }
    }

    /// Counts votes. The answer to a heartbeat follows those to all proposals before it, so what it
    /// has not accepted by then is sent again.
    pub(crate) fn accepted(&mut self, from: NodeId, ballot: Ballot, accepted: Accepted) {
        let (Accepted { first, count }, is_acceptor) = (accepted, self.acceptors().contains(from));
        let Office::Leading(leader) = &mut self.office else { return };
        let end = first + u64::from(count);
        if leader.proposer.ballot() != ballot || !is_acceptor || end > leader.proposer.next() {
            return;
        }
        if count > 0 {
            leader.proposer.accepted(from, first, count.into());
            let held = leader.held.entry(from).or_default();
            *held = (*held).max(end - 1);
        } else if let Some(missing) = leader.proposer.missing(from).filter(|slot| *slot < first) {
            let again = self.accepts(from, missing, false);
            self.outbox.extend(again);
        }
    }

    /// The messages for all learners: new proposals, news of what is chosen, or a heartbeat.
    pub(crate) fn broadcast(&mut self, heartbeat: bool) -> Vec<Action> {
        let Office::Leading(leader) = &mut self.office else { return Vec::new() };
        let (first, next, chosen) = (leader.sent + 1, leader.proposer.next(), self.log.chosen());
        let is_news = first < next || leader.announced < chosen;
        (leader.sent, leader.announced) = (next - 1, chosen);
        let mut messages = Vec::new();
        for to in self.others().into_iter().chain(self.leaving.map(|(id, _)| id)) {
            if is_news && (first < next || !heartbeat) {
                messages.extend(self.accepts(to, first.max(chosen + 1), false));
            }
            if heartbeat {
                messages.extend(self.accepts(to, next, true));
                messages.extend(self.pulse(to));
            }
        }
        messages
    }

    /// A heartbeat that does not wait for large values that may still travel to a consenter.
    fn pulse(&self, to: NodeId) -> Option<Action> {
        let Office::Leading(leader) = &self.office else { return None };
        let held = leader.held.get(&to).copied().unwrap_or_default();
        let known = self.heard.get(&to).map_or(0, |heard| heard.chosen);
        let mut unanswered_bytes = 0;
        let is_large = self.log.since(held.max(known) + 1).any(|vote| {
            unanswered_bytes += vote.value.size();
            unanswered_bytes > SMALL_BYTES
        });
        // News of chosen slots would have the receiver fetch the values that are on their way.
        let message = Message {
            ballot: self.acceptor.promised(),
            chosen: known.min(self.log.chosen()),
            quarantined: false,
            body: Some(Body::Accept(Accept::pulse(held))),
        };
        is_large.then(|| Action::Send { to, message: message.to_bytes() })
    }

    /// The proposals from slot `first` on, in at least one message.
    fn accepts(&self, to: NodeId, mut first: Slot, heartbeat: bool) -> Vec<Action> {
        let Office::Leading(leader) = &self.office else { return Vec::new() };
        let (next, recovered) = (leader.proposer.next(), leader.recovered);
        let requires = self.learner.effective().saturating_sub(1);
        let held = leader.held.get(&to).copied().unwrap_or_default();
        let mut messages = Vec::new();
        loop {
            let own = self.log.since(first).take_while(|vote| vote.slot < next);
            let own = page(own, |vote| vote.value.size(), self.options.page_bytes);
            let values: Vec<Value> = own.map(|vote| vote.value.clone()).collect();
            let end = first + values.len() as u64;
            let accept = Accept { first, values, requires, heartbeat, recovered, held };
            messages.push(self.message(to, Body::Accept(accept)));
            if end == first || end == next {
                return messages;
            }
            first = end;
        }
    }

    /// Begins a hand-over, if this node leads.
    pub(crate) fn transfer(&mut self, to: NodeId) {
        if let Office::Leading(leader) = &mut self.office
            && to != self.node
            && leader.transfer.is_none_or(|(named, _)| named != to)
        {
            leader.transfer = Some((to, self.now.plus(self.options.election_timeout_ms)));
            self.beat = self.now;
        }
    }

    /// Calls the successor once all proposals are chosen, or gives the hand-over up.
    pub(crate) fn hand_over(&mut self) {
        let Office::Leading(leader) = &mut self.office else { return };
        leader.transfer.take_if(|(_, until)| *until <= self.now);
        if let Some((to, _)) = leader.transfer.filter(|_| leader.proposer.is_idle()) {
            self.send(to, Body::TakeOver(()));
        }
    }

    /// The active acceptor that has learned most.
    pub(crate) fn successor(&self) -> Option<NodeId> {
        let active = self.others().into_iter().filter(|id| self.is_active(*id));
        active.max_by_key(|id| (self.heard.get(id).map(|heard| heard.chosen), Reverse(*id)))
    }
}
