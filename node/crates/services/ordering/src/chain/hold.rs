//! Envelopes in a channel whose leader may lie: every consenter holds those that it accepted in its
//! [`Pool`], and the leader batches from there. All held envelopes are valid under the present
//! configuration, and those of one [`RequestId`] are held and ordered once.
//!
//! Deviations from Fabric: a copy of a held envelope is answered with SUCCESS instead of "request
//! already exists"; every consenter takes forwarded envelopes, not only the leader; the loss of held
//! envelopes is counted.

use bytes::Bytes;
use tracing::warn;
use weft_engine::{Event, NodeId, Status};
use weft_protos::common;

use super::batch::Config;
use super::error::ChainError;
use super::io::{Effect, Submit};
use super::pool::{Pool, RequestId};
use super::state::Core;
use crate::msgprocessor;
use crate::outcome::{Loss, Outcome};
use crate::protocol::{self, PoolOptions};

impl Core {
    /// Begins or continues to hold envelopes, if this consenter's protocol demands it.
    pub(super) fn configure_pool(&mut self) {
        let Some(bundle) = self.bundle.as_ref().filter(|_| self.engine.is_some()) else { return };
        let options = protocol::of(bundle).map(|(protocol, config)| protocol.pool(config));
        let options: Option<PoolOptions> = options.ok().flatten();
        match (&mut self.pool, options) {
            (Some(pool), Some(options)) => pool.set_options(options),
            (None, Some(options)) => self.pool = Some(Pool::new(options)),
            (_, None) => {}
        }
    }

    /// Holds the envelopes that waited for a leader of another consensus type.
    pub(super) fn hold_kept(&mut self) {
        while let Some(submit) = self.pool.is_some().then(|| self.custody.next()).flatten() {
            self.hold(submit);
        }
    }

    /// Holds an envelope until a block has it. The sender of a configuration gets its answer now.
    pub(super) fn hold(&mut self, submit: Submit) {
        if submit.config && submit.sequence < self.sequence() {
            return self.effects.push(Effect::Reprocess(submit));
        }
        let id = match self.check_submit(&submit) {
            Ok(id) => id,
            Err(outcome) => {
                self.release_place(&submit.envelope);
                return self.refuse(submit.reply, outcome);
            }
        };
        self.reply(submit.reply, (common::Status::Success, String::new()));
        let (now, sequence) = (self.now.at, self.sequence());
        if let Some(pool) = &mut self.pool {
            pool.add(id, Submit { reply: None, sequence, ..submit }, now);
        }
    }

    /// Copies cost no check, as a liar may send many.
    fn check_submit(&self, submit: &Submit) -> Result<RequestId, Outcome> {
        let refused =
            |rejection: msgprocessor::Rejection| (rejection.status(), rejection.to_string());
        let parsed = msgprocessor::parse(&submit.envelope).map_err(refused)?;
        let id = RequestId::of(self.published.suite(), &parsed);
        if self.pool.as_ref().is_some_and(|pool| pool.knows(&id)) {
            return Ok(id);
        }
        match submit.config {
            true => self.check_config(&submit.envelope).map(drop)?,
            false if submit.sequence == self.sequence() => {}
            false => self.transaction_check()(&submit.envelope).map_err(refused)?,
        }
        Ok(id)
    }

    /// Validates all held envelopes again, as the configuration has changed.
    pub(super) fn hold_again(&mut self) {
        self.configure_pool();
        let held = self.pool.as_mut().map(Pool::take_all).unwrap_or_default();
        for submit in held {
            self.hold(submit);
        }
    }

    /// Gives up the place of an envelope, if it was held under an earlier config.
    pub(super) fn release_place(&mut self, envelope: &Bytes) {
        if let (Some(pool), Ok(parsed)) = (&mut self.pool, msgprocessor::parse(envelope)) {
            pool.release(&RequestId::of(self.published.suite(), &parsed));
        }
    }

    /// Puts held envelopes into batches, while there is room.
    pub(super) fn batch_held(&mut self) {
        while !self.config_in_flight && self.batcher.has_room() {
            let Some((id, submit)) = self.pool.as_mut().and_then(Pool::next) else { return };
            let (envelope, sequence) = (submit.envelope.clone(), submit.sequence);
            if !submit.config {
                self.batcher.add(envelope, self.now.at);
                continue;
            }
            match self.check_config(&envelope) {
                Ok(change) => {
                    self.batcher.add_config(Config { envelope, change, sequence, reply: None });
                }
                Err(outcome) => {
                    self.pool.iter_mut().for_each(|pool| pool.remove(&id));
                    self.refuse(None, outcome);
                }
            }
        }
    }

    /// Starts to batch from the beginning: proposals of an earlier term may never become blocks.
    /// Whether envelopes are held here.
    pub(super) fn batch_again(&mut self) -> bool {
        let Some(pool) = &mut self.pool else { return false };
        pool.batch_again();
        self.batcher.take_all();
        true
    }

    /// Ends the wait of envelopes: a block has them, or the engine refused them for good.
    pub(super) fn settle_held(&mut self, envelopes: &[Bytes], ordered: bool) {
        let (Some(pool), suite) = (&mut self.pool, self.published.suite()) else { return };
        if ordered {
            pool.excuse(envelopes.iter().map(Bytes::len).sum(), self.now.at);
        }
        for parsed in envelopes.iter().filter_map(|raw| msgprocessor::parse(raw).ok()) {
            let id = RequestId::of(suite, &parsed);
            if ordered { pool.ordered(id) } else { pool.remove(&id) }
        }
    }

    /// Sends the leader what it should have ordered. If that does not help, suspects it, and sends an
    /// envelope to all others: what one consenter alone holds replaces no leader. Other inputs must
    /// not keep this node from it, so it does not rely on [`Input::Time`](super::Input).
    pub(super) fn watch_leader(&mut self) -> Result<(), ChainError> {
        let now = self.now.at;
        let Some(pool) = &mut self.pool else { return Ok(()) };
        if pool.wakeup().is_none_or(|at| at > now) {
            return Ok(());
        }
        let status = self.engine.as_ref().map(|running| running.engine.status());
        if status.as_ref().is_some_and(|status| status.catching_up_to.is_some()) {
            // The blocks may have them.
            pool.restart(now);
        }
        let due = pool.due(now);
        self.drop_envelopes(Loss::Unanswered, due.dropped);
        let Some(Status { node, term, consenters, .. }) = status else { return Ok(()) };
        let Some(leader) = self.leader.filter(|leader| *leader != node) else { return Ok(()) };
        self.forward(due.forward, &[leader]);
        let Some(late) = due.suspect else { return Ok(()) };
        warn!(channel = %self.channel, leader, term, "the leader does not order an envelope");
        let others: Vec<NodeId> = consenters.ids().filter(|id| *id != node).collect();
        self.forward(vec![late], &others);
        self.receive(Event::Suspected { term })
    }

    fn forward(&mut self, envelopes: Vec<(Bytes, u64)>, to: &[NodeId]) {
        for (envelope, sequence) in envelopes {
            for &to in to {
                let (ticket, envelope) = (self.ticket(), envelope.clone());
                self.effects.push(Effect::Forward { ticket, to, envelope, sequence });
            }
        }
    }
}
