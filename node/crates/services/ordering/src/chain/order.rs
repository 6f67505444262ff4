//! Envelopes: into batches and to the engine if this node leads, to the leader if another node
//! does, and into custody while there is no leader.

use bytes::Bytes;
use tracing::{debug, info, warn};
use weft_config::Bundle;
use weft_engine::{Change, Engine, Entry, Event, Hashes, Severity};
use weft_protos::common::{BlockHeader, Status};
use weft_types::block;

use super::batch::{Config, DataHash, Proposal};
use super::error::ChainError;
use super::io::{Answer, Effect, Submit, Ticket};
use super::state::Core;
use super::watch::is_expulsion;
use crate::capacity::Capacity;
use crate::msgprocessor::{self, Processor, Rejection};
use crate::outcome::{Loss, Outcome};
use crate::protocol;

fn leadership_lost() -> Outcome {
    (Status::ServiceUnavailable, "leadership was lost".to_owned())
}

/// An entry that shares no bytes with the queue. Those count in the orderer's budget for as long as they
/// exist, and the newest block stays in memory until the next one. An engine with a log of blocks makes
/// its own copy, and one that refuses the entry keeps nothing.
fn detached(entry: Entry, engine: &dyn Engine) -> Entry {
    if engine.properties().durable_log || !engine.status().accepts_proposals {
        return entry;
    }
    let copies = entry.envelopes.iter().map(|envelope| Bytes::copy_from_slice(envelope)).collect();
    Entry { envelopes: copies, ..entry }
}

impl Core {
    /// Whether this node can add an envelope to a batch.
    pub(super) fn has_room(&self) -> bool {
        !self.config_in_flight && self.batcher.has_room() && !self.custody.has_waiting()
    }

    pub(super) fn leads_or_follows(&self) -> bool {
        self.leading || self.leader.is_some()
    }

    pub(super) fn submit(&mut self, submit: Submit) {
        if self.pool.is_some() {
            self.hold(submit);
        } else if self.leading && self.has_room() {
            self.order(submit);
        } else if submit.reply.is_some() && !self.leading {
            self.reply(submit.reply, leadership_lost());
        } else {
            self.custody.keep(submit, self.now.at);
        }
    }

    /// Orders or forwards waiting envelopes, if there is a leader.
    pub(super) fn release(&mut self) {
        if self.leading {
            self.batch_held();
            while !self.config_in_flight && self.batcher.has_room() {
                let Some(submit) = self.custody.next() else { return };
                self.order(submit);
            }
        } else if let Some(to) = self.leader {
            while let Some((envelope, sequence)) = self.custody.send(self.tickets + 1, self.now.at)
            {
                let ticket = self.ticket();
                self.effects.push(Effect::Forward { ticket, to, envelope, sequence });
            }
        }
    }

    pub(super) fn answered(&mut self, ticket: Ticket, answer: Answer) {
        if let Some(loss) = self.custody.answered(ticket, answer, self.now.at) {
            self.drop_envelopes(loss, 1);
        }
    }

    /// Drops envelopes that waited too long for a leader.
    pub(super) fn expire(&mut self) {
        let late = self.custody.expired(self.now.at);
        let gone = self.custody.gave_up(self.now.at) && !self.leads_or_follows();
        for (submit, loss) in late {
            self.lose(submit, loss);
        }
        while let Some((submit, loss)) = gone.then(|| self.custody.next_lost()).flatten() {
            self.lose(submit, loss);
        }
    }

    fn lose(&mut self, submit: Submit, loss: Loss) {
        match submit.reply {
            Some(_) => self.reply(submit.reply, leadership_lost()),
            None => self.drop_envelopes(loss, 1),
        }
    }

    pub(super) fn drop_envelopes(&mut self, loss: Loss, count: usize) {
        if count > 0 {
            let (channel, reason) = (&self.channel, loss.as_str());
            warn!(%channel, reason, count, "dropped accepted envelopes");
            self.effects.push(Effect::Dropped(loss, count));
        }
    }

    pub(super) fn reply(&mut self, to: Option<Ticket>, outcome: Outcome) {
        self.effects.extend(to.map(|to| Effect::Reply(to, outcome)));
    }

    pub(super) fn sequence(&self) -> u64 {
        self.bundle.as_ref().map_or(0, |bundle| bundle.sequence())
    }

    /// Adds an envelope to a batch.
    fn order(&mut self, submit: Submit) {
        match submit.config {
            true => self.order_config(submit),
            false => self.order_normal(submit),
        }
    }

    fn order_normal(&mut self, submit: Submit) {
        let Some(bundle) = &self.bundle else { return };
        if submit.sequence < bundle.sequence() {
            let processor =
                Processor::new(bundle, self.now.wall).recovering(&self.settings.recovery);
            let checked =
                msgprocessor::parse(&submit.envelope).and_then(|parsed| processor.normal(&parsed));
            if let Err(rejection) = checked {
                info!(channel = %self.channel, %rejection, "the new configuration refuses an envelope");
                return self.drop_envelopes(Loss::Refused, 1);
            }
        }
        self.batcher.add(submit.envelope, self.now.at);
    }

    fn order_config(&mut self, submit: Submit) {
        if submit.sequence < self.sequence() {
            return self.effects.push(Effect::Reprocess(submit));
        }
        match self.check_config(&submit.envelope) {
            Ok(change) => {
                let Submit { envelope, sequence, reply, .. } = submit;
                self.batcher.add_config(Config { envelope, change, sequence, reply });
            }
            Err(outcome) => self.refuse(submit.reply, outcome),
        }
    }

    /// Refuses an envelope: answers its sender, or counts the loss if the sender has an answer.
    pub(super) fn refuse(&mut self, reply: Option<Ticket>, outcome: Outcome) {
        info!(channel = %self.channel, reason = outcome.1, "refused an envelope");
        match reply {
            Some(_) => self.reply(reply, outcome),
            None => self.drop_envelopes(Loss::Refused, 1),
        }
    }

    pub(super) fn reprocessed(&mut self, submit: Submit, result: Result<(Bytes, u64), Outcome>) {
        if result.is_err() {
            self.release_place(&submit.envelope);
        }
        match result {
            Ok((envelope, sequence)) => self.submit(Submit { envelope, sequence, ..submit }),
            // Another orderer's came first, or this node tries again.
            Err((_, reason)) if is_expulsion(&submit.envelope) => {
                debug!(channel = %self.channel, reason, "expels nobody");
            }
            Err(outcome) => self.refuse(submit.reply, outcome),
        }
    }

    /// Validates envelopes that were accepted before.
    pub(super) fn processor<'a>(&self, bundle: &'a Bundle) -> Processor<'a> {
        let processor = Processor::new(bundle, self.now.wall).recovering(&self.settings.recovery);
        if self.pool.is_some() { processor.of_consenters() } else { processor }
    }

    /// The effect of a configuration on the consenters, if it may follow the present one.
    pub(super) fn check_config(&self, envelope: &Bytes) -> Result<Change, Outcome> {
        let refused = |rejection: Rejection| (rejection.status(), rejection.to_string());
        let invalid = |error: &dyn std::error::Error| (Status::BadRequest, error.to_string());
        let missing = || (Status::ServiceUnavailable, "the channel is not ready".to_owned());
        let bundle = self.bundle.as_ref().ok_or_else(missing)?;
        let running = self.engine.as_ref().ok_or_else(missing)?;
        block::check_transactions(self.tip.height, std::slice::from_ref(envelope))
            .map_err(|error| invalid(&error))?;
        let parsed = msgprocessor::parse(envelope).map_err(refused)?;
        let next = self.processor(bundle).config(&parsed).map_err(refused)?;
        let (protocol, config) = protocol::of(&next).map_err(|error| invalid(&error))?;
        if protocol.name() != running.protocol.name() {
            // The next engine starts with the consenters that the configuration names.
            return Ok(Change::None);
        }
        let present = running.engine.status().consenters;
        let wanted = protocol.next_consenters(&present, config);
        let wanted = wanted.map_err(|error| invalid(&error))?;
        running.engine.check_change(&wanted).map_err(|error| invalid(&error))?;
        Ok(present.change_to(&wanted))
    }

    /// After a loss of leadership, accepted envelopes that were not proposed wait for the next
    /// leader.
    pub(super) fn lose_leadership(&mut self) {
        self.leading = false;
        self.config_in_flight = false;
        if !self.batch_again() {
            self.unbatch(false);
        }
    }

    /// Without a leader, another consenter's configuration may come before this node's batches. They
    /// are validated again then.
    pub(super) fn unbatch_if_leaderless(&mut self) {
        if self.is_leaderless() {
            self.unbatch(true);
        }
    }

    /// Puts what was not proposed back into custody. A sender that waits is refused unless this node
    /// `leads` on.
    fn unbatch(&mut self, leads: bool) {
        let sequence = self.sequence();
        let taken = self.batcher.take_all();
        for envelope in taken.envelopes {
            let submit = Submit { envelope, config: false, sequence, reply: None };
            self.custody.keep(submit, self.now.at);
        }
        for Config { envelope, sequence, reply, .. } in taken.configs {
            if reply.is_some() && !leads {
                self.reply(reply, leadership_lost());
            } else {
                let submit = Submit { envelope, config: true, sequence, reply };
                self.custody.keep(submit, self.now.at);
            }
        }
    }

    pub(super) fn cut_and_propose(&mut self) -> Result<(), ChainError> {
        let Some(running) = self.engine.as_ref().filter(|_| self.leading) else { return Ok(()) };
        let status = running.engine.status();
        let needs_hashes = running.engine.properties().durable_log;
        // Where every consenter proposes, the engine forms the blocks at its own pace.
        let pipelines = status.accepts_proposals && !self.is_leaderless();
        let in_flight = Some(status.in_flight).filter(|count| *count == 0 || pipelines);
        match self.stopping {
            Some(_) => self.batcher.cut_now(self.now.at),
            None => self.batcher.cut_if_due(self.now.at, in_flight),
        }
        if needs_hashes {
            self.request_hashes();
        }
        while let Some(proposal) = self.batcher.next() {
            if !self.propose(proposal)? {
                break;
            }
        }
        Ok(())
    }

    fn request_hashes(&mut self) {
        while let Some(envelopes) = self.batcher.request_hash(self.tickets + 1) {
            let ticket = self.ticket();
            self.effects.push(Effect::Hash { ticket, suite: self.published.suite(), envelopes });
        }
    }

    /// Proposes; `false` if the engine accepts no more proposals for now.
    fn propose(&mut self, proposal: Proposal) -> Result<bool, ChainError> {
        let (now, present) = (self.now.at, self.sequence());
        debug_assert!(!self.config_in_flight, "a config entry has to be applied first");
        let (entry, sequence, config) = match proposal.clone() {
            Proposal::Normal(envelopes, _) => (Entry::normal(envelopes), present, false),
            Proposal::Config(Config { envelope, sequence, .. }) if sequence < present => {
                // Another configuration was ordered meanwhile.
                let Proposal::Config(Config { reply, .. }) = proposal else { return Ok(false) };
                let submit = Submit { envelope, config: true, sequence, reply };
                self.effects.push(Effect::Reprocess(submit));
                return Ok(true);
            }
            Proposal::Config(Config { envelope, change, sequence, .. }) => {
                (Entry::config(envelope, change), sequence, true)
            }
        };
        let envelopes = entry.envelopes.clone();
        let (hashes, header_hash) = self.hashes(&proposal, &envelopes);
        let data_hash = Some(hashes.data.clone()).filter(|hash| !hash.is_empty());
        let Some(running) = &mut self.engine else { return Ok(false) };
        let entry = detached(Entry { hashes, ..entry }, &*running.engine);
        match running.engine.receive(now, Event::Propose(entry)) {
            Ok(()) => {
                self.proposed_hash = header_hash;
                self.batcher.on_proposed(envelopes.iter().map(Bytes::len).sum(), now);
                let index = running.engine.status().last_index;
                // A leaderless engine keeps its proposals itself, and refuses more behind a config.
                if self.is_leaderless() {
                    self.custody.entrust(envelopes, config);
                } else {
                    if self.pool.is_none() {
                        self.custody.proposed(index, envelopes, data_hash, config, sequence);
                    }
                    self.config_in_flight |= config;
                }
                self.reply(proposal.reply(), (Status::Success, String::new()));
                Ok(true)
            }
            Err(error) if error.severity() == Severity::Stop => Err(ChainError::Engine(error)),
            Err(error) if error.severity() == Severity::Retry => {
                self.batcher.put_back(proposal);
                Ok(false)
            }
            Err(error) => {
                warn!(channel = %self.channel, %error, "the engine refused a batch");
                self.settle_held(&envelopes, false);
                match proposal.reply() {
                    Some(_) => {
                        self.reply(proposal.reply(), (Status::BadRequest, error.to_string()))
                    }
                    None => self.drop_envelopes(Loss::Refused, envelopes.len()),
                }
                Ok(true)
            }
        }
    }

    /// The hashes in the header of the block that this leader proposes next, and that of the header;
    /// empty for an engine whose log does not hold blocks.
    fn hashes(&self, proposal: &Proposal, envelopes: &[Bytes]) -> (Hashes, Bytes) {
        let engine = self.engine.as_ref().map(|running| &running.engine);
        let Some(engine) = engine.filter(|engine| engine.properties().durable_log) else {
            return Default::default();
        };
        let in_flight = engine.status().in_flight as u64;
        let previous = if in_flight == 0 { &self.tip.last_hash } else { &self.proposed_hash };
        let (suite, number) = (self.published.suite(), self.tip.height + in_flight);
        let data_hash = match proposal {
            Proposal::Normal(_, DataHash::Known(hash)) => hash.clone(),
            _ => block::data_hash(suite, envelopes).into(),
        };
        let header = BlockHeader { number, previous_hash: previous.clone(), data_hash };
        let hash = block::header_hash(suite, &header).into();
        (Hashes { previous: header.previous_hash, data: header.data_hash }, hash)
    }

    /// This node's proposals that the engine's log does not contain any more wait for a leader
    /// again.
    pub(super) fn find_superseded(&mut self) {
        let Some(running) = self.engine.as_ref().filter(|_| self.custody.has_proposed()) else {
            return;
        };
        let status = running.engine.status();
        if status.catching_up_to.is_none() {
            self.custody.applied(status.applied, self.now.at);
        }
    }

    pub(super) fn adopt_limits(&mut self, bundle: &Bundle) {
        let Some(orderer) = bundle.orderer() else { return };
        let capacity = Capacity::of(bundle, &self.settings);
        let size = capacity.limit(orderer.batch_size);
        self.batcher.configure(orderer);
        self.batcher.limit(size, capacity.largest_batch(orderer.batch_size));
        if let Some(running) = &mut self.engine {
            running.engine.limit_entries(protocol::max_entry_bytes(orderer));
            let (envelopes, bytes) = (size.max_message_count, size.preferred_max_bytes);
            running.engine.limit_blocks(envelopes as usize, bytes as usize);
        }
    }
}
