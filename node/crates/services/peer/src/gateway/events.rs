//! `ChaincodeEvents`: the events of a chaincode, block by block, from a position on (Fabric:
//! internal/pkg/gateway/chaincodeevents.go).
//!
//! Blocks are read when the client is ready for more, so little is buffered here. Access is checked
//! again after every change of the channel's configuration, which Fabric's gateway does not do. The
//! events of blocks that this peer lacks come from another one ([`super::relay`]).

use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::watch;
use tonic::Status;
use weft_base::report;
use weft_blocking::blocking;
use weft_committer::{Channel, PublishedBlock};
use weft_crypto::Suite;
use weft_endorsing::acl::GATEWAY_CHAINCODE_EVENTS;
use weft_ledger::BlockStoreError;
use weft_msp::policy::SignedData;
use weft_protos::ext::decode_bounded;
use weft_protos::gateway::{
    ChaincodeEventsRequest, ChaincodeEventsResponse, SignedChaincodeEventsRequest,
};
use weft_protos::orderer::seek_position;
use weft_protos::peer::ChaincodeEvent;
use weft_rpc::budget::{Responder, Responses, Slot};
use weft_types::block::transactions;
use weft_types::{BlockNumber, ParsedEnvelope};

use super::admission::Admission;
use super::inner::Inner;
use super::relay::{Relay, Relayed};

/// The stream of responses.
pub type EventStream = Responses<ChaincodeEventsResponse>;

/// Reads a channel's blocks one after the other.
struct Reader {
    gateway: Arc<Inner>,
    channel: Arc<Channel>,
    signed: SignedData,
    config: watch::Receiver<u64>,
    height: watch::Receiver<u64>,
    next: BlockNumber,
    /// The block before which the stream ends, for a gateway that relays it.
    until: Option<BlockNumber>,
    /// Whether the request gives the same events at another peer, and at a later time.
    is_repeatable: bool,
    /// Whether the transaction that the events follow was committed when the stream began.
    follows_committed: bool,
    /// The relay of the next blocks, with this peer's own error for them.
    relay: Option<(Relay, Status)>,
    filter: Filter,
    _slot: Slot,
}

/// Selects the events of a stream.
#[derive(Clone)]
struct Filter {
    chaincode: String,
    /// Transactions up to this one are skipped; empty once it was reached.
    after: String,
}

impl Inner {
    pub(super) async fn chaincode_events(
        self: &Arc<Self>,
        signed: SignedChaincodeEventsRequest,
        until: Option<BlockNumber>,
        admission: &Admission<'_>,
    ) -> Result<EventStream, Status> {
        if signed.request.is_empty() {
            return Err(Status::invalid_argument("a chaincode events request is required"));
        }
        let decoded = decode_bounded("chaincode events request", signed.request.clone());
        let request: ChaincodeEventsRequest = decoded.map_err(|error| {
            let reason = error.source;
            Status::invalid_argument(format!("invalid chaincode events request: {reason}"))
        })?;
        let channel = self.channel(&request.channel_id).map_err(Status::permission_denied)?;
        let config = channel.config_watch();
        let signed = SignedData {
            data: signed.request,
            identity: request.identity.clone(),
            signature: signed.signature,
        };
        self.check(&channel, GATEWAY_CHAINCODE_EVENTS, &signed)?;
        let slot = admission.slot(Some(&signed.identity))?;
        let committed = blocking(|| block_of_last_seen(&channel, &request)).await?;
        let position =
            request.start_position.as_ref().and_then(|position| position.r#type.as_ref());
        let next = committed.map_or_else(|| start(&channel, position), Ok)?;
        let is_repeatable =
            committed.is_some() || matches!(position, Some(seek_position::Type::Specified(_)));
        let filter =
            Filter { chaincode: request.chaincode_id, after: request.after_transaction_id };
        let reader = Reader {
            gateway: Arc::clone(self),
            height: channel.height_watch(),
            channel,
            signed,
            config,
            next,
            until,
            is_repeatable,
            follows_committed: committed.is_some(),
            relay: None,
            filter,
            _slot: slot,
        };
        let (responder, responses) = Responder::new(admission.call(), 1);
        let shutdown = self.deps.shutdown.clone();
        tokio::spawn(async move {
            let end = tokio::select! {
                end = reader.run(&responder) => end,
                () = responder.closed() => Ok(()),
                () = shutdown.cancelled() => Err(Status::unavailable("the peer is shutting down")),
            };
            if let Err(status) = end {
                responder.fail(status).await;
            }
        });
        Ok(responses)
    }
}

/// The block of the transaction that the events follow, if it is committed. It is 0 if that was before
/// this peer's snapshot, so that the stream begins with a relay.
fn block_of_last_seen(
    channel: &Channel,
    request: &ChaincodeEventsRequest,
) -> Result<Option<BlockNumber>, Status> {
    if request.after_transaction_id.is_empty() {
        return Ok(None);
    }
    match channel.tx_status(&request.after_transaction_id) {
        Ok(known) => Ok(known.map(|known| known.block)),
        Err(BlockStoreError::Gone { .. } | BlockStoreError::Discarded { .. }) => Ok(Some(0)),
        Err(error) => Err(Status::aborted(report(&error))),
    }
}

/// The block at a position.
fn start(channel: &Channel, position: Option<&seek_position::Type>) -> Result<BlockNumber, Status> {
    match position {
        None | Some(seek_position::Type::NextCommit(_)) => Ok(channel.height()),
        Some(seek_position::Type::Specified(block)) => Ok(block.number),
        Some(seek_position::Type::Oldest(_)) => Err(unsupported("Oldest")),
        Some(seek_position::Type::Newest(_)) => Err(unsupported("Newest")),
    }
}

fn unsupported(position: &str) -> Status {
    let message = format!("invalid start position type: *orderer.SeekPosition_{position}");
    Status::invalid_argument(message)
}

impl Reader {
    /// Sends the events of block after block, until `until` or the client is gone.
    async fn run(mut self, responder: &Responder<ChaincodeEventsResponse>) -> Result<(), Status> {
        loop {
            responder.ready().await;
            let Some((response, origin)) = self.response().await? else { return Ok(()) };
            let block_number = response.block_number;
            let again = || origin.read_again(&self.channel, block_number);
            if responder.send(response, again).await.is_err() {
                return Ok(());
            }
        }
    }

    /// The next block that has such events; `None` at `until`.
    async fn response(&mut self) -> Result<Option<(ChaincodeEventsResponse, Origin)>, Status> {
        loop {
            if let Some(response) = self.relayed().await? {
                return Ok(Some((response.clone(), Origin::Relayed(response))));
            }
            if self.until.is_some_and(|until| self.next >= until) {
                return Ok(None);
            }
            self.wait().await?;
            if self.config.has_changed().unwrap_or(false) {
                self.config.mark_unchanged();
                self.gateway.check(&self.channel, GATEWAY_CHAINCODE_EVENTS, &self.signed)?;
            }
            let number = self.next;
            let block = match self.channel.read_block(number).await {
                Ok(block) => block,
                Err(error) => {
                    self.begin_relay(Status::aborted(report(&error)))?;
                    continue;
                }
            };
            let block =
                block.ok_or_else(|| Status::aborted(format!("block {number} is missing")))?;
            self.next += 1;
            let origin = Origin::Stored(self.filter.clone());
            let events = self.filter.events(self.channel.ledger().suite(), &block)?;
            if !events.is_empty() {
                return Ok(Some((
                    ChaincodeEventsResponse { events, block_number: number },
                    origin,
                )));
            }
            // A long search must not starve other tasks.
            tokio::task::yield_now().await;
        }
    }

    /// Turns to other peers for the blocks before those in the store, or returns this peer's `failure`.
    fn begin_relay(&mut self, failure: Status) -> Result<(), Status> {
        let first_kept = self.channel.ledger().blocks().first_kept();
        if self.until.is_some() || !self.is_repeatable || self.next >= first_kept {
            return Err(failure);
        }
        let request = SignedChaincodeEventsRequest {
            request: self.signed.data.clone(),
            signature: self.signed.signature.clone(),
        };
        let Some(relay) = Relay::new(&self.gateway, &self.channel, request, first_kept) else {
            return Err(failure);
        };
        self.relay = Some((relay, failure));
        Ok(())
    }

    /// The next events from another peer; `None` once this peer's own blocks follow.
    async fn relayed(&mut self) -> Result<Option<ChaincodeEventsResponse>, Status> {
        let Some((relay, failure)) = &mut self.relay else { return Ok(None) };
        // Boxed, or every stream would have its size.
        let asked = Box::pin(relay.next(&self.gateway, &self.channel, self.next));
        match asked.await {
            Relayed::Events(response) => {
                self.next = response.block_number + 1;
                Ok(Some(response))
            }
            Relayed::Complete => {
                self.next = relay.until;
                self.relay = None;
                if self.follows_committed {
                    self.filter.after.clear();
                }
                Ok(None)
            }
            Relayed::Failed => Err(failure.clone()),
        }
    }

    /// Waits until the next block is committed.
    async fn wait(&mut self) -> Result<(), Status> {
        let next = self.next;
        let committed = self.height.wait_for(|height| *height > next).await;
        committed.map(drop).map_err(|_| Status::unavailable("the channel is closed"))
    }
}

/// The source of a response, which may have to be made again for a client that paused.
enum Origin {
    /// This peer's block, with the filter as it was before that block.
    Stored(Filter),
    /// Another peer. Few streams are relayed, so they keep their response.
    Relayed(ChaincodeEventsResponse),
}

impl Origin {
    async fn read_again(
        &self,
        channel: &Channel,
        block_number: BlockNumber,
    ) -> Option<ChaincodeEventsResponse> {
        let mut filter = match self {
            Self::Stored(filter) => filter.clone(),
            Self::Relayed(response) => return Some(response.clone()),
        };
        let block = channel.read_block(block_number).await.ok()??;
        let events = filter.events(channel.ledger().suite(), &block).ok()?;
        Some(ChaincodeEventsResponse { events, block_number })
    }
}

impl Filter {
    /// The events of a block's valid transactions, in order.
    fn events(
        &mut self,
        suite: Suite,
        block: &PublishedBlock,
    ) -> Result<Vec<ChaincodeEvent>, Status> {
        let events = block.events(suite);
        let events = events.ok_or_else(|| Status::aborted("a block has no validation codes"))?;
        let mut first = 0;
        if !self.after.is_empty() {
            let is_it = |raw: &Bytes| {
                ParsedEnvelope::parse(raw.clone())
                    .is_ok_and(|envelope| envelope.header().tx_id_text(suite) == self.after)
            };
            let Some(index) = transactions(block.block()).iter().position(is_it) else {
                return Ok(Vec::new());
            };
            first = index + 1;
            self.after.clear();
        }
        let wanted =
            events.iter().filter(|(at, one)| *at >= first && one.chaincode_id == self.chaincode);
        Ok(wanted.map(|(_, event)| event.clone()).collect())
    }
}
