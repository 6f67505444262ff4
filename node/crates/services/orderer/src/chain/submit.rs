//! Envelopes of clients: validation, and their way to the leader.

use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use prost::Message as _;
use weft_config::Bundle;
use weft_ordering::capacity::Capacity;
use weft_ordering::msgprocessor::{Class, Processor, Rejection};
use weft_ordering::outcome::Outcome;
use weft_protos::common::{Envelope, Status};
use weft_rpc::budget::Holder;
use weft_rpc::clock::now;
use weft_types::{ParsedEnvelope, Timestamp};

use super::channel::Channel;
use super::partition;
use super::queue::{Kind, unavailable};
use crate::allowance::Sender;
use crate::answer::Pending;
use crate::budgets::{Claim, Room, Submitter};
use crate::context::nonce;

/// A validated envelope.
pub struct Checked {
    /// Who signed what the client sent, an encoded `msp.SerializedIdentity`.
    pub creator: Bytes,
    /// Whose shares it uses.
    pub(crate) sender: Holder,
    envelope: Envelope,
    class: Class,
    sequence: u64,
    /// For an update that names other Kafka brokers: their check, which takes the network.
    brokers: Option<BoxFuture<'static, Result<(), String>>>,
}

impl Channel {
    /// Validates the envelopes of clients.
    pub(crate) fn processor<'a>(&self, bundle: &'a Bundle, now: Timestamp) -> Processor<'a> {
        Processor::new(bundle, now).recovering(&self.published.context.settings.recovery)
    }

    /// Validates an envelope under the present configuration. `caller` is the holder of its connection.
    ///
    /// # Errors
    /// [`Rejection`].
    pub async fn check(
        &self,
        envelope: ParsedEnvelope,
        class: Class,
        caller: Option<&Holder>,
    ) -> Result<Checked, Rejection> {
        let sender = Holder::signer(envelope.header().creator()).sent_by(caller);
        if class == Class::Normal {
            return self.check_now(&envelope, class, sender);
        }
        let bundle = self.bundle();
        let processor = self.processor(&bundle, now());
        // Anybody can send an earlier update again, which must not cost its signer's time.
        processor.screen_update(&envelope)?;
        let payer = match processor.is_of_administrator(&envelope) {
            true => Sender::Administrators(sender.clone()),
            false => Sender::Others(sender.clone()),
        };
        let allowances = &self.published.context.budgets.allowances;
        allowances.spend(payer, || self.check_now(&envelope, class, sender)).await
    }

    fn check_now(
        &self,
        envelope: &ParsedEnvelope,
        class: Class,
        sender: Holder,
    ) -> Result<Checked, Rejection> {
        let bundle = self.bundle();
        let processor = self.processor(&bundle, now());
        let (sequence, creator) = (bundle.sequence(), envelope.header().creator().clone());
        let context = &self.published.context;
        let capacity = Capacity::of(&bundle, &context.settings);
        let (envelope, brokers) = match class {
            Class::Normal => {
                processor.normal(envelope)?;
                (envelope.to_envelope(), None)
            }
            Class::ConfigUpdate => {
                let signer = context.identity.current();
                let nonce = nonce().map_err(Rejection::Sign)?;
                let configured = processor.config_update(envelope, &*signer, nonce)?;
                capacity.admit_batch_size(&bundle, &configured.next)?;
                (configured.envelope, partition::check_brokers(&bundle, &configured.next, context))
            }
        };
        capacity.admit(&envelope)?;
        Ok(Checked { creator, sender, envelope, class, sequence, brokers })
    }

    /// Whose part of the queues of all channels this sender's envelopes use.
    pub(super) fn submitter(&self, sender: Holder, is_forwarded: bool) -> Submitter {
        let is_of_consortium = weft_config::company::has_records(&self.bundle());
        Submitter { channel: self.id().clone(), sender, is_forwarded, is_of_consortium }
    }

    /// A validated envelope's claim on those queues.
    pub fn claim(&self, checked: &Checked) -> Claim {
        let submitter = self.submitter(checked.sender.clone(), false);
        let is_config = checked.class == Class::ConfigUpdate;
        self.published.context.budgets.claim(submitter, is_config, checked.envelope.encoded_len())
    }

    /// Passes a validated envelope to this node's core, or to the leader if only that one takes
    /// envelopes.
    pub fn submit(self: &Arc<Self>, mut checked: Checked, room: Room) -> Pending<Outcome> {
        let Some(brokers) = checked.brokers.take() else { return self.pass_on(checked, room) };
        // Not the channel itself: its store must close when it stops.
        let channel = Arc::downgrade(self);
        Pending::Later(Box::pin(async move {
            let pending = match (brokers.await, channel.upgrade()) {
                (Err(reason), _) => return (Status::BadRequest, reason),
                (Ok(()), None) => return unavailable("the channel has stopped"),
                (Ok(()), Some(channel)) => channel.pass_on(checked, room),
            };
            pending.get().await
        }))
    }

    pub(super) fn kind(&self, is_config: bool) -> Kind {
        let is_byzantine =
            || self.bundle().orderer().is_some_and(|it| it.consensus.bft().is_some());
        match is_config {
            false => Kind::Transaction,
            true if is_byzantine() => Kind::UrgentConfig,
            true => Kind::Config,
        }
    }

    fn pass_on(self: &Arc<Self>, checked: Checked, room: Room) -> Pending<Outcome> {
        let Checked { envelope, class, sequence, .. } = checked;
        let config = class == Class::ConfigUpdate;
        let (accepts, leader) = {
            let status = self.published.status.borrow();
            (status.accepts, status.leader.filter(|leader| Some(*leader) != status.node))
        };
        match (accepts, leader) {
            (true, _) => self.queue.submit(&envelope, room, self.kind(config), sequence, true),
            (false, Some(leader)) => self.forward(envelope, room, sequence, config, leader),
            (false, None) => {
                let trouble = self.published.status.borrow().trouble.clone();
                let reason = trouble.as_deref().unwrap_or("no leader of the channel is known");
                Pending::Ready(unavailable(reason))
            }
        }
    }
}
