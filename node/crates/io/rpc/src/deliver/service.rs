//! The service, which starts a session for each call.

use std::sync::Arc;

use futures::Stream;
use tonic::{Request, Response, Status, Streaming};
use weft_protos::common::Envelope;

use super::options::DeliverOptions;
use super::session::{Client, Session};
use super::{DeliverSource, DeliverStream, Reply};
use crate::budget::{Call, Refusals, Responder, Slots};
use crate::listen::PeerInfo;

/// Serves Deliver calls. Clones share the source and the limits.
pub struct DeliverService<S> {
    source: Arc<S>,
    options: DeliverOptions,
    slots: Slots,
}

impl<S> Clone for DeliverService<S> {
    fn clone(&self) -> Self {
        Self {
            source: self.source.clone(),
            options: self.options.clone(),
            slots: self.slots.clone(),
        }
    }
}

impl<S> std::fmt::Debug for DeliverService<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DeliverService").field("options", &self.options).finish_non_exhaustive()
    }
}

impl<S: DeliverSource> DeliverService<S> {
    /// A service over the channels of `source`.
    pub fn new(source: Arc<S>, options: DeliverOptions) -> Self {
        let slots = Slots::new("deliver_streams", options.max_streams);
        Self { source, options, slots }
    }

    /// Counts calls that find no slot.
    #[must_use]
    pub fn counted(self, refusals: &Refusals) -> Self {
        Self { slots: self.slots.counted(refusals), ..self }
    }

    /// Serves a gRPC call. It takes a slot when its first request is authorized.
    ///
    /// # Errors
    /// None; a failure ends the stream.
    pub fn handle<R: Reply<S::Channel>>(
        &self,
        request: Request<Streaming<Envelope>>,
        reply: R,
    ) -> Result<Response<DeliverStream<R::Message>>, Status> {
        let client = Client {
            peer: PeerInfo::of(&request).cloned(),
            call: Call::of(&request).cloned(),
            slots: self.slots.clone(),
        };
        Ok(Response::new(self.start(client, request.into_inner(), reply)))
    }

    /// Serves requests from any stream, in a task that ends when the responses are dropped. Must be
    /// called within a tokio runtime.
    pub fn serve<I, R>(
        &self,
        peer: Option<PeerInfo>,
        requests: I,
        reply: R,
    ) -> DeliverStream<R::Message>
    where
        I: Stream<Item = Result<Envelope, Status>> + Send + 'static,
        R: Reply<S::Channel>,
    {
        self.start(Client { peer, call: None, slots: self.slots.clone() }, requests, reply)
    }

    fn start<I, R>(&self, client: Client, requests: I, reply: R) -> DeliverStream<R::Message>
    where
        I: Stream<Item = Result<Envelope, Status>> + Send + 'static,
        R: Reply<S::Channel>,
    {
        let (sender, responses) = Responder::new(client.call.clone(), self.options.buffer);
        let session = Session {
            source: self.source.clone(),
            options: self.options.clone(),
            client,
            reply,
            sender,
        };
        tokio::spawn(session.run(requests));
        responses
    }
}
