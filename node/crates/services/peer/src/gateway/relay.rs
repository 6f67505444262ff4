//! The events of blocks that this peer lacks, from the other peers of its organization.
//!
//! The client's signed request goes to their gateways as it is, so they check its access themselves.
//! The header [`UNTIL`] names the block at which this peer continues. A gateway that reads it ends
//! the stream there and asks no third one; others ignore it.

use std::collections::VecDeque;
use std::sync::Arc;

use tokio::sync::{Semaphore, SemaphorePermit};
use tonic::{Request, Streaming};
use weft_committer::Channel;
use weft_endorsing::gossip::table::Member;
use weft_endorsing::syscc::QSCC;
use weft_protos::gateway::gateway_client::GatewayClient;
use weft_protos::gateway::{ChaincodeEventsResponse, SignedChaincodeEventsRequest};
use weft_types::BlockNumber;

use super::inner::Inner;

/// The first block that is not wanted, decimal.
const UNTIL: &str = "weft-until";

/// Streams that are relayed at once. Each has a connection, whose window a paused client fills.
static RELAYS: Semaphore = Semaphore::const_new(32);

/// The block before which the stream of a request ends, if another gateway relays it.
pub(super) fn until<T>(request: &Request<T>) -> Option<BlockNumber> {
    request.metadata().get(UNTIL)?.to_str().ok()?.parse().ok()
}

/// One stream's way through the other peers.
pub(super) struct Relay {
    request: SignedChaincodeEventsRequest,
    /// The block at which this peer continues.
    pub(super) until: BlockNumber,
    unasked: VecDeque<Arc<Member>>,
    stream: Option<Streaming<ChaincodeEventsResponse>>,
    _permit: SemaphorePermit<'static>,
}

/// What a relay gives next.
pub(super) enum Relayed {
    /// The events of a block.
    Events(ChaincodeEventsResponse),
    /// There are no more before [`Relay::until`].
    Complete,
    /// No other peer has the rest.
    Failed,
}

impl Relay {
    /// `None` while too many streams are relayed.
    pub(super) fn new(
        gateway: &Inner,
        channel: &Channel,
        request: SignedChaincodeEventsRequest,
        until: BlockNumber,
    ) -> Option<Self> {
        let _permit = RELAYS.try_acquire().ok()?;
        // Events need no installed contract, and every peer has this chaincode.
        let candidates = gateway.candidates(channel, QSCC);
        let mut peers = candidates.of_org(gateway.deps.acl.msp_id(), gateway.turn());
        peers.retain(|peer| !peer.is_self);
        let unasked = gateway.healthy_first(peers).into();
        Some(Self { request, until, unasked, stream: None, _permit })
    }

    /// The next events from block `next` on. Each peer begins where the client asked, so it repeats
    /// what the client has got.
    pub(super) async fn next(
        &mut self,
        gateway: &Inner,
        channel: &Channel,
        next: BlockNumber,
    ) -> Relayed {
        loop {
            let Some(stream) = &mut self.stream else {
                let Some(peer) = self.unasked.pop_front() else { return Relayed::Failed };
                let request = self.request.clone();
                self.stream = open(gateway, channel, &peer, request, self.until).await;
                continue;
            };
            match stream.message().await {
                Ok(Some(response)) if response.block_number < next => {}
                Ok(Some(response)) if response.block_number < self.until => {
                    return Relayed::Events(response);
                }
                Ok(_) => return Relayed::Complete,
                Err(status) => {
                    tracing::debug!(reason = status.message(), "a peer did not relay events");
                    self.stream = None;
                }
            }
        }
    }
}

async fn open(
    gateway: &Inner,
    channel: &Channel,
    peer: &Member,
    signed: SignedChaincodeEventsRequest,
    until: BlockNumber,
) -> Option<Streaming<ChaincodeEventsResponse>> {
    // Not from the pool: a paused client must not hold up proposals.
    let endpoint = gateway.peer_endpoint(channel, peer);
    let transport = gateway.deps.pool.connector().channel(&endpoint).ok()?;
    let limit = gateway.options.max_message_bytes;
    let mut client = GatewayClient::new(transport).max_decoding_message_size(limit);
    let mut request = Request::new(signed);
    request.metadata_mut().insert(UNTIL, until.into());
    let opened = client.chaincode_events(request).await;
    let opened = opened.inspect_err(|status| {
        tracing::debug!(endpoint = %peer.endpoint, reason = status.message(), "a peer did not relay events");
    });
    Some(opened.ok()?.into_inner())
}
