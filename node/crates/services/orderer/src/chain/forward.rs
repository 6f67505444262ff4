//! A client's envelope while the leader has not answered yet.
//!
//! A leader that hangs does not answer, and the consenters replace it long before a call to it
//! times out. So a forwarded envelope follows the leadership: if another node leads before the
//! first one has answered, it is forwarded there. The first leader may have ordered it as well; of
//! two copies one is valid, as a transaction id is used once (Fabric: DUPLICATE_TXID). SUCCESS
//! means that the answering node has the envelope in its queue. A config envelope is not forwarded
//! again: if the first leader has ordered it, the next one refuses it, and its sender would mistake
//! that for the outcome.

use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;
use weft_engine::{NodeId, transfer_ms};
use weft_ordering::chain::ChannelStatus;
use weft_ordering::outcome::Outcome;
use weft_protos::common::{Envelope, Status};
use weft_protos::orderer::{SubmitRequest, SubmitResponse};

use super::channel::Channel;
use super::queue::unavailable;
use crate::answer::Pending;
use crate::budgets::{Room, SMALL_MESSAGE_BYTES};
use crate::links::Submitted;

const IN_DOUBT: &str =
    "the leader changed before it answered; check whether the update is in force";

/// An envelope without an answer. The reference to the channel is weak, so that the channel's end
/// does not wait for clients.
struct Forwarded {
    channel: Weak<Channel>,
    status: watch::Receiver<ChannelStatus>,
    envelope: Envelope,
    room: Room,
    sequence: u64,
    config: bool,
}

/// The first event.
enum First {
    Answer(Outcome),
    /// Another node leads; `None` if it is this one.
    Leader(Option<NodeId>),
    Closed,
}

impl Channel {
    /// Forwards an envelope to the leader, and to the next one if the leader changes before it
    /// answers.
    pub(super) fn forward(
        self: &Arc<Self>,
        envelope: Envelope,
        room: Room,
        sequence: u64,
        config: bool,
        leader: NodeId,
    ) -> Pending<Outcome> {
        let Some(answer) = self.forward_to(leader, &envelope, sequence) else {
            return Pending::Ready(unavailable("the leader cannot be reached"));
        };
        let (channel, status) = (Arc::downgrade(self), self.watch_status());
        let is_small = envelope.payload.len() <= SMALL_MESSAGE_BYTES;
        let transfer = Duration::from_millis(transfer_ms(envelope.payload.len()));
        let forwarded = Forwarded { channel, status, envelope, room, sequence, config };
        let limit = self.published.context.settings.cluster.rpc_timeout.saturating_add(transfer);
        let outcome = async move {
            let answered = timeout(limit, forwarded.follow(leader, answer)).await;
            answered.unwrap_or_else(|_| unavailable("the leader did not answer in time"))
        };
        if is_small {
            return Pending::Later(Box::pin(outcome));
        }
        // An outcome is polled only when its stream wants the answer. A task frees the room as soon
        // as the leader has answered, which is worth its cost for a large envelope.
        let task = AbortOnDropHandle::new(self.published.context.runtime.spawn(outcome));
        Pending::Later(Box::pin(async move {
            task.await.unwrap_or_else(|_| unavailable("the orderer is stopping"))
        }))
    }

    fn forward_to(&self, leader: NodeId, envelope: &Envelope, sequence: u64) -> Option<Submitted> {
        let request = SubmitRequest {
            channel: self.id().as_str().to_owned(),
            last_validation_seq: sequence,
            payload: Some(envelope.clone()),
        };
        self.published.cluster.load().links.submit(leader, request)
    }
}

impl Forwarded {
    async fn follow(mut self, mut leader: NodeId, mut answer: Submitted) -> Outcome {
        loop {
            let first = tokio::select! {
                biased;
                answer = &mut answer => First::Answer(outcome(answer.ok())),
                first = next_leader(&mut self.status, leader) => first,
            };
            let next = match first {
                First::Answer(outcome) => return outcome,
                First::Closed => return unavailable("the channel has stopped"),
                First::Leader(_) if self.config => return unavailable(IN_DOUBT),
                First::Leader(None) => return self.enqueue().get().await,
                First::Leader(Some(next)) => next,
            };
            let Some(again) = self.forward_to(next) else {
                return unavailable("the new leader cannot be reached");
            };
            (leader, answer) = (next, again);
        }
    }

    fn enqueue(self) -> Pending<Outcome> {
        let Self { envelope, room, config, sequence, .. } = self;
        match self.channel.upgrade() {
            Some(channel) => {
                channel.queue.submit(&envelope, room, channel.kind(config), sequence, true)
            }
            None => Pending::Ready(unavailable("the channel has stopped")),
        }
    }

    fn forward_to(&self, leader: NodeId) -> Option<Submitted> {
        self.channel.upgrade()?.forward_to(leader, &self.envelope, self.sequence)
    }
}

fn outcome(answer: Option<SubmitResponse>) -> Outcome {
    let Some(answer) = answer else { return unavailable("the connection to the leader was lost") };
    (Status::try_from(answer.status).unwrap_or(Status::Unknown), answer.info)
}

/// Waits until another node leads and accepts envelopes, as far as this node knows.
async fn next_leader(status: &mut watch::Receiver<ChannelStatus>, than: NodeId) -> First {
    let other = |status: &ChannelStatus| match status.leader {
        _ if status.failure.is_some() => Some(First::Closed),
        _ if status.accepts => Some(First::Leader(None)),
        Some(leader) if leader != than && Some(leader) != status.node => {
            Some(First::Leader(Some(leader)))
        }
        _ => None,
    };
    let changed = status.wait_for(|status| other(status).is_some()).await;
    changed.ok().and_then(|status| other(&status)).unwrap_or(First::Closed)
}
