//! Envelopes of clients and other orderers: validation, and their way to the leader.

use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use prost::Message as _;
use weft_config::Bundle;
use weft_ordering::capacity::Capacity;
use weft_ordering::msgprocessor::{self, Class, Processor, Rejection};
use weft_ordering::outcome::Outcome;
use weft_protos::common::{Envelope, HeaderType, Status};
use weft_rpc::budget::Holder;
use weft_rpc::clock::now;
use weft_types::{ParsedEnvelope, Timestamp};

use super::channel::Channel;
use super::partition;
use super::queue::{NO_ROOM, unavailable};
use crate::answer::Pending;
use crate::budgets::{Claim, Room, Submitter};
use crate::context::nonce;

/// A validated envelope.
pub struct Checked {
    /// Who signed what the client sent, an encoded `msp.SerializedIdentity`.
    pub creator: Bytes,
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

    /// Validates a client's envelope under the present configuration.
    ///
    /// # Errors
    /// [`Rejection`].
    pub fn check(&self, envelope: ParsedEnvelope, class: Class) -> Result<Checked, Rejection> {
        let bundle = self.bundle();
        let processor = self.processor(&bundle, now());
        let (sequence, creator) = (bundle.sequence(), envelope.header().creator().clone());
        let context = &self.published.context;
        let capacity = Capacity::of(&bundle, &context.settings);
        let (envelope, brokers) = match class {
            Class::Normal => {
                processor.normal(&envelope)?;
                (envelope.to_envelope(), None)
            }
            Class::ConfigUpdate => {
                let signer = context.identity.current();
                let nonce = nonce().map_err(Rejection::Sign)?;
                let configured = processor.config_update(&envelope, &*signer, nonce)?;
                capacity.admit_batch_size(&bundle, &configured.next)?;
                (configured.envelope, partition::check_brokers(&bundle, &configured.next, context))
            }
        };
        capacity.admit(&envelope)?;
        Ok(Checked { creator, envelope, class, sequence, brokers })
    }

    /// A validated envelope's claim on the queues of all channels.
    pub fn claim(&self, checked: &Checked) -> Claim {
        let budgets = &self.published.context.budgets;
        budgets.claim(self.submitter(&checked.creator, false), checked.envelope.encoded_len())
    }

    fn submitter(&self, creator: &[u8], is_forwarded: bool) -> Submitter {
        Submitter { channel: self.id().clone(), signer: Holder::signer(creator), is_forwarded }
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

    fn pass_on(self: &Arc<Self>, checked: Checked, room: Room) -> Pending<Outcome> {
        let Checked { envelope, class, sequence, .. } = checked;
        let config = class == Class::ConfigUpdate;
        let (accepts, leader) = {
            let status = self.published.status.borrow();
            (status.accepts, status.leader.filter(|leader| Some(*leader) != status.node))
        };
        match (accepts, leader) {
            (true, _) => self.queue.submit(&envelope, room, config, sequence, true),
            (false, Some(leader)) => self.forward(envelope, room, sequence, config, leader),
            (false, None) => {
                let trouble = self.published.status.borrow().trouble.clone();
                let reason = trouble.as_deref().unwrap_or("no leader of the channel is known");
                Pending::Ready(unavailable(reason))
            }
        }
    }

    /// Accepts an envelope that another consenter forwarded; it is not forwarded again.
    ///
    /// `validated` is the sequence of the configuration under which that consenter has validated it;
    /// `None` if the consenter may lie, so that it is validated here. Well-formedness is always
    /// checked again: peers reject any block with an envelope that lacks a payload or signature, which
    /// would halt the channel. `waits`: whether that consenter waits for the outcome.
    pub(crate) fn accept(
        &self,
        envelope: Envelope,
        validated: Option<u64>,
        waits: bool,
    ) -> Pending<Outcome> {
        if !self.published.status.borrow().accepts {
            return Pending::Ready(unavailable("this orderer does not lead the channel"));
        }
        let refused = |reason: String| Pending::Ready((Status::BadRequest, reason));
        let parsed = match ParsedEnvelope::from_envelope(envelope) {
            Ok(parsed) => parsed,
            Err(error) => return refused(Rejection::Malformed(error).to_string()),
        };
        if parsed.signature.is_empty() {
            return refused("the forwarded envelope has no signature".to_owned());
        }
        let config = parsed.header().header_type() == Some(HeaderType::Config);
        let sequence = match validated.map_or_else(|| self.validate(&parsed, config), Ok) {
            Ok(sequence) => sequence,
            Err(rejection) => return refused(rejection.to_string()),
        };
        // A wait here would fill the window of the connection, which consensus needs too.
        let submitter = self.submitter(parsed.header().creator(), true);
        let envelope = parsed.to_envelope();
        // Fabric's follower has answered SUCCESS and never sends an envelope again, so only the
        // channel's own limit may refuse it.
        let is_acknowledged = validated.is_some() && !waits;
        let bytes = if is_acknowledged { 0 } else { envelope.encoded_len() };
        match self.published.context.budgets.claim(submitter, bytes).now() {
            Some(room) => self.queue.submit(&envelope, room, config, sequence, waits),
            None => Pending::Ready(unavailable(NO_ROOM)),
        }
    }

    /// Validates another consenter's envelope under the present configuration, and returns its
    /// sequence. This takes the time of the consenter's stream, not that of the channel.
    fn validate(&self, envelope: &ParsedEnvelope, config: bool) -> Result<u64, Rejection> {
        let bundle = self.bundle();
        let processor = Processor::new(&bundle, now()).of_consenters();
        if config {
            processor.config(envelope)?;
            return Ok(bundle.sequence());
        }
        match msgprocessor::classify(envelope)? {
            Class::Normal => processor.normal(envelope)?,
            Class::ConfigUpdate => return Err(Rejection::Direct { kind: "CONFIG_UPDATE" }),
        }
        Ok(bundle.sequence())
    }
}
