//! One authenticated stream to another peer, for both directions.
//!
//! Whichever side has opened it, either one sends requests on it and answers those of the other; an
//! answer has the nonce of its request (Fabric: gossip/comm/conn.go, ack_publisher). A link uses one
//! identity of this peer. A request on behalf of a channel goes only to a peer that the channel's MSPs
//! accept at that moment.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::oneshot;
use weft_endorsing::gossip::message::PkiId;
use weft_protos::gossip::gossip_message::Content;
use weft_protos::gossip::{Envelope, GossipMessage};
use weft_types::ChannelId;

use super::remote::Remote;
use super::scope::Scope;
use super::stream::{Held, OpenError, Outbox, SendError};

/// Most pending requests of one link.
const MAX_PENDING: usize = 1024;

/// A peer did not answer.
#[derive(Debug, thiserror::Error)]
pub(super) enum RequestError {
    #[error("{0}")]
    Open(#[source] OpenError),
    #[error("{0}")]
    Send(#[source] SendError),
    #[error("who answers is no peer of the channel")]
    Stranger,
    #[error("no answer in time")]
    Timeout,
}

impl RequestError {
    /// Whether another link can help.
    pub(super) fn can_retry(&self) -> bool {
        match self {
            Self::Open(error) => error.can_retry(),
            Self::Send(SendError::Closed) => true,
            Self::Send(SendError::Busy) | Self::Stranger | Self::Timeout => false,
        }
    }
}

/// A request on behalf of a channel.
pub(super) struct Request<'a> {
    pub(super) scope: Scope,
    pub(super) nonce: u64,
    pub(super) message: &'a Envelope,
}

pub(super) struct Link {
    pub(super) remote: Remote,
    /// This peer's id on the stream.
    pub(super) own_id: PkiId,
    /// Whether this peer has opened the stream.
    pub(super) opened_here: bool,
    outbox: Outbox,
    state: Mutex<State>,
    pub(super) signs: Mutex<Signs>,
}

/// What the other side has shown on a link of its part in passing on blocks.
#[derive(Default)]
pub(super) struct Signs {
    /// When it last declared itself the leader of each channel.
    pub(super) declared: BTreeMap<ChannelId, Instant>,
    /// The channels of which it has pushed a block.
    pub(super) pushes: BTreeSet<ChannelId>,
    /// Whether it has begun one of the periodic pulls that only Fabric's peers make.
    pub(super) wants_pushes: bool,
}

struct State {
    /// Requests without an answer, by nonce.
    pending: BTreeMap<u64, oneshot::Sender<Content>>,
    open: bool,
    used: Instant,
    heard: Instant,
}

/// Removes a request when its caller has the answer or has given up.
struct PendingRequest<'a> {
    state: &'a Mutex<State>,
    nonce: u64,
}

impl Drop for PendingRequest<'_> {
    fn drop(&mut self) {
        self.state.lock().pending.remove(&self.nonce);
    }
}

impl Link {
    pub(super) fn new(remote: Remote, own_id: PkiId, opened_here: bool, outbox: Outbox) -> Self {
        let now = Instant::now();
        let state = State { pending: BTreeMap::new(), open: true, used: now, heard: now };
        Self {
            remote,
            own_id,
            opened_here,
            outbox,
            state: Mutex::new(state),
            signs: Mutex::default(),
        }
    }

    pub(super) fn is_open(&self) -> bool {
        self.state.lock().open && !self.outbox.closing.is_cancelled()
    }

    /// Whether no request is pending, and none was sent for `idle`.
    pub(super) fn is_idle(&self, idle: Duration) -> bool {
        let state = self.state.lock();
        state.pending.is_empty() && state.used.elapsed() >= idle
    }

    /// Time since the last message of the other side.
    pub(super) fn silence(&self) -> Duration {
        self.state.lock().heard.elapsed()
    }

    /// Accepts no more requests of this peer, and ends those that are pending.
    pub(super) fn end_requests(&self) {
        let mut state = self.state.lock();
        state.open = false;
        state.pending.clear();
    }

    pub(super) fn close(&self) {
        self.end_requests();
        self.outbox.closing.cancel();
    }

    /// Returns when the link is closed.
    pub(super) async fn closed(&self) {
        self.outbox.closing.cancelled().await;
    }

    /// Sends a message that has no answer, or one without a nonce.
    pub(super) fn send(&self, message: Envelope) -> Result<(), SendError> {
        self.state.lock().used = Instant::now();
        self.outbox.send(message)
    }

    pub(super) fn answer(&self, message: Envelope, held: Held) -> Result<(), SendError> {
        self.outbox.answer(message, held)
    }

    /// Sends a request and waits for the answer with its nonce.
    pub(super) async fn request(&self, request: &Request<'_>) -> Result<Content, RequestError> {
        if !request.scope.includes(&self.remote.identity) {
            return Err(RequestError::Stranger);
        }
        let nonce = request.nonce;
        let (sender, answer) = oneshot::channel();
        {
            let mut state = self.state.lock();
            if !state.open {
                return Err(RequestError::Send(SendError::Closed));
            }
            if state.pending.len() >= MAX_PENDING {
                return Err(RequestError::Send(SendError::Busy));
            }
            state.pending.insert(nonce, sender);
        }
        let _pending = PendingRequest { state: &self.state, nonce };
        self.send(request.message.clone()).map_err(RequestError::Send)?;
        answer.await.map_err(|_| RequestError::Send(SendError::Closed))
    }

    /// Passes an answer to the caller that waits for it. Returns every other message.
    pub(super) fn settle(&self, message: GossipMessage) -> Option<GossipMessage> {
        let mut state = self.state.lock();
        state.heard = Instant::now();
        if !matches!(message.content, Some(Content::Ack(_) | Content::PrivateRes(_))) {
            return Some(message);
        }
        if let (Some(request), Some(content)) =
            (state.pending.remove(&message.nonce), message.content)
        {
            // The caller can have given up.
            let _ = request.send(content);
        }
        None
    }
}
