//! What each message does.

use bytes::Bytes;
use weft_engine::{MessageError, NodeId};

use crate::ballot::Ballot;
use crate::learner::Learner;
use crate::message::{Accept, Accepted, Body, Message, Seen, plausible};
use crate::state::{Heard, Office, PaxosEngine};
use crate::value::{Slot, Snapshot};

impl PaxosEngine {
    pub(crate) fn take_message(&mut self, from: NodeId, bytes: &Bytes) -> Result<(), MessageError> {
        let message = Message::parse(from, bytes, self.options.max_message_bytes())?;
        self.admit(from, &message)?;
        let Message { ballot, chosen, quarantined, body: Some(body) } = message else {
            return Ok(());
        };
        if self.acceptors().contains(from) {
            self.heard.insert(from, Heard { at: self.now, chosen, quarantined });
        }
        if chosen > self.log.chosen() {
            self.ahead = Some((from, chosen));
        }
        self.dispatch(from, ballot, chosen, body);
        self.give_way(ballot);
        Ok(())
    }

    /// Checks a message against this node's state.
    fn admit(&self, from: NodeId, message: &Message) -> Result<(), MessageError> {
        // A node that is behind does not know the consenters that were added since.
        let is_known = self.acceptors().contains(from) || from >= self.acceptors().next_id();
        if from == self.node || !(is_known || self.leaving.is_some_and(|(id, _)| id == from)) {
            return Err(MessageError::UnknownSender);
        }
        let last_index = self.log.last();
        let is_current = message.ballot >= self.acceptor.promised() && self.quarantine.is_none();
        match &message.body {
            Some(Body::Accept(accept)) if is_current && accept.held > last_index => {
                Err(MessageError::LogLost { commit: accept.held, last_index })
            }
            Some(Body::Snapshot(Snapshot { slot, height })) if *slot > self.log.chosen() => {
                plausible("height", *height, *height >= self.learner.ledger().height)
            }
            _ => Ok(()),
        }
    }

    fn dispatch(&mut self, from: NodeId, ballot: Ballot, chosen: Slot, body: Body) {
        match body {
            Body::Probe(probe) => self.probed(from, chosen, probe),
            Body::Support(probed) => self.supported(from, probed),
            Body::Prepare(first) => self.prepared(from, ballot, first),
            Body::Promise(promise) => self.promised(from, ballot, chosen, promise),
            Body::Accept(accept) => self.accept(from, ballot, chosen, &accept),
            Body::Accepted(accepted) => self.accepted(from, ballot, accepted),
            Body::Fetch(first) if first <= self.log.chosen() => {
                self.send(from, Learner::teach(&self.log, first, self.options.page_bytes));
            }
            Body::Chosen(values) if self.may_fetch() => {
                let before = self.log.chosen();
                Learner::learn(&mut self.log, values);
                self.learned(before);
            }
            Body::Snapshot(base) if self.may_fetch() && base.slot > self.log.chosen() => {
                let before = self.log.chosen();
                self.log.truncate(base);
                self.learner.align(&mut self.log);
                self.learned(before);
            }
            Body::TakeOver(()) if ballot == self.acceptor.promised() && !self.succeeds(ballot) => {
                self.campaign(ballot);
            }
            Body::Rejoin(nonce) if self.quarantine.is_none() => {
                self.send(from, Body::Seen(Seen { nonce, ballot: self.acceptor.seen() }));
            }
            Body::Seen(seen) if self.acceptors().contains(from) => {
                self.quarantine.iter_mut().for_each(|state| state.answered(from, chosen, seen));
            }
            // A refusal says all in the fields that every message has.
            _ => {}
        }
    }

    /// Follows the leader of this ballot, learns what it says is chosen, and votes.
    fn accept(&mut self, from: NodeId, ballot: Ballot, chosen: Slot, accept: &Accept) {
        let Accept { first, ref values, requires, heartbeat, recovered, .. } = *accept;
        let has_forgotten = self.quarantine.as_ref().is_some_and(|state| state.asks().is_some());
        if has_forgotten {
            return self.enter(Office::Following(Some((from, self.now))));
        }
        if !self.acceptor.promise(ballot) {
            return self.send(from, Body::Refusal(()));
        }
        // A successor keeps probing while its leader keeps the others waiting.
        if !self.succeeds(ballot) {
            self.enter(Office::Following(Some((from, self.now))));
        }
        if let Some(quarantine) = self.quarantine.as_mut().filter(|_| recovered) {
            quarantine.recovered(chosen);
        }
        self.learner.confirm(&mut self.log, ballot, chosen);
        let (known, count) = (self.log.chosen(), values.len() as u32);
        let is_near = first + u64::from(count) <= known + 1 + self.options.reach();
        if count > 0 && is_near && requires <= known {
            if self.acceptor.accept(&mut self.log, ballot, first, values) {
                self.send_synced(from, Body::Accepted(Accepted { first, count }));
            }
        } else if heartbeat {
            self.send(from, Body::Accepted(Accepted { first, count: 0 }));
        }
    }

    /// Goes on after an answer to a fetch, before which the slots up to `before` were known.
    fn learned(&mut self, before: Slot) {
        let chosen = self.log.chosen();
        if chosen == before {
            return;
        }
        (self.sync, self.next_fetch) = (true, self.now);
        self.open_fetches = 0;
        self.office.proposer_mut().into_iter().for_each(|proposer| proposer.skip(chosen));
        let follows = matches!(self.office, Office::Following(_));
        if !follows && self.learner.catching_up_to(&self.log).is_some() {
            self.enter(Office::Following(None));
        }
    }
}
