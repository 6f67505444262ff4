//! The partition of a channel that Kafka orders: the engine's requests, executed at the brokers that
//! the channel's configuration names.

use std::sync::Arc;

use futures::future::BoxFuture;
use weft_brokers::{Session, Topic};
use weft_config::{Bundle, Consensus};
use weft_engine::partition::{Fault, Reply, Request};
use weft_ordering::chain::{Input, Ticket};

use super::published::Published;
use crate::context::Context;

/// Bytes of a record besides its envelopes, at most.
const FRAMING: usize = 1 << 20;

/// The session of a channel's engine, if it has one.
pub(super) struct Partition {
    channel: Arc<Published>,
    open: Option<Open>,
}

struct Open {
    ticket: Ticket,
    topic: Topic,
    session: Session,
}

impl Partition {
    pub fn new(channel: Arc<Published>) -> Self {
        Self { channel, open: None }
    }

    pub fn execute(&mut self, request: Request) {
        let Published { id, context, .. } = &*self.channel;
        match request {
            Request::Open { ticket, from, create } => {
                let (access, runtime) = (context.settings.kafka.clone(), context.runtime.clone());
                self.open = topic_of(&self.channel.bundle()).map(|topic| {
                    let session = Session::open(topic.clone(), access, from, create, runtime);
                    Open { ticket, topic, session }
                });
            }
            Request::Append(record) => {
                context.metrics.kafka_appended.with_label_values(&[id.as_str()]).inc();
                self.open.iter().for_each(|open| open.session.append(&record));
            }
            Request::Close => self.open = None,
        }
    }

    /// Ends a session that does not fit this configuration, so that the engine begins another one.
    pub fn adopt(&mut self, bundle: &Bundle) -> Option<Input> {
        let open = self.open.take_if(|open| Some(&open.topic) != topic_of(bundle).as_ref())?;
        let fault = Fault::Unavailable("the channel's configuration has changed".into());
        Some(Input::Partition(open.ticket, Reply::Failed(fault)))
    }

    /// The next reply.
    pub async fn next(&mut self) -> Input {
        if let Some(Open { ticket, session, .. }) = &mut self.open
            && let (ticket, Some(reply)) = (*ticket, session.next().await)
        {
            return self.counted(ticket, reply);
        }
        std::future::pending().await
    }

    /// The next reply, if it is there already.
    pub fn try_next(&mut self) -> Option<Input> {
        let open = self.open.as_mut()?;
        let (ticket, reply) = (open.ticket, open.session.try_next()?);
        Some(self.counted(ticket, reply))
    }

    fn counted(&self, ticket: Ticket, reply: Reply) -> Input {
        let (channel, metrics) = (self.channel.id.as_str(), &self.channel.context.metrics);
        match &reply {
            Reply::Opened { .. } => {}
            Reply::Record { .. } => metrics.kafka_read.with_label_values(&[channel]).inc(),
            Reply::Failed(fault) => {
                metrics.kafka_faults.with_label_values(&[channel, fault.as_str()]).inc();
            }
        }
        Input::Partition(ticket, reply)
    }
}

/// The check of the brokers that an update names, if they are other ones than before. Its error is
/// the reason for the update's sender.
pub(super) fn check_brokers(
    present: &Bundle,
    next: &Bundle,
    context: &Context,
) -> Option<BoxFuture<'static, Result<(), String>>> {
    let present = topic_of(present);
    let is_new = |next: &Topic| present.as_ref().is_none_or(|old| old.brokers != next.brokers);
    let next = topic_of(next).filter(is_new)?;
    let access = context.settings.kafka.clone();
    Some(Box::pin(async move {
        let check = move || weft_brokers::check_brokers(present.as_ref(), &next, &access);
        let checked =
            tokio::task::spawn_blocking(check).await.map_err(|error| error.to_string())?;
        checked.map_err(|error| error.to_string())
    }))
}

fn topic_of(bundle: &Bundle) -> Option<Topic> {
    let orderer = bundle.orderer()?;
    let Consensus::Kafka(kafka) = &orderer.consensus else { return None };
    let size = orderer.batch_size;
    Some(Topic {
        brokers: kafka.brokers.iter().map(ToString::to_string).collect(),
        name: kafka.topic.clone(),
        replication_factor: kafka.replication_factor,
        record_bytes: size.absolute_max_bytes.max(size.preferred_max_bytes) as usize + FRAMING,
    })
}
