//! The ordering service as a source of blocks.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::{StreamExt, unfold};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel as Transport;
use weft_config::Bundle;
use weft_msp::CurrentIdentity;
use weft_protos::codec::BoundedCodec;
use weft_protos::common::{Block, Envelope, Status};
use weft_protos::link::routing_client::RoutingClient;
use weft_protos::link::{Nothing, Offer};
use weft_protos::orderer::{DeliverResponse, deliver_response};
use weft_rpc::clock;
use weft_rpc::connect::{Connector, Endpoint, Inflow};
use weft_rpc::tls::ReloadingTls;
use weft_types::seek::Seek;
use weft_types::{ChannelId, SignError};

use super::shared::{Ends, SharedConnections};
use super::source::{BlockSource, BlockStream, ServerEndpoint, SourceError};

/// Blocks that are decoded while the one before is verified.
const AHEAD: usize = 1;

/// Headers that nobody reads would fill the window of a shared connection, so their stream ends.
const MAX_UNREAD: Duration = Duration::from_secs(1);

/// The orderers of a channel, over `orderer.AtomicBroadcast/Deliver`.
pub struct Orderers {
    /// Connects to them.
    pub connector: Connector,
    /// The peer's TLS: requests name its certificate.
    pub tls: ReloadingTls,
    /// Signs requests.
    pub identity: CurrentIdentity,
    /// Largest message accepted from an orderer, bytes.
    pub max_message_bytes: usize,
    /// The connections of the streams of headers.
    pub shared: SharedConnections,
}

/// A service that sends blocks. Both take the same request, and their answers have the same form.
#[derive(Clone, Copy, Debug)]
pub(super) enum Service {
    Orderer,
    Peer,
}

impl Service {
    fn method(self) -> PathAndQuery {
        PathAndQuery::from_static(match self {
            Self::Orderer => "/orderer.AtomicBroadcast/Deliver",
            Self::Peer => "/protos.Deliver/Deliver",
        })
    }

    fn node(self) -> &'static str {
        match self {
            Self::Orderer => "orderer",
            Self::Peer => "peer",
        }
    }
}

/// The reason for which an orderer's stream has failed.
#[derive(Debug, thiserror::Error)]
enum StreamError {
    #[error("failed to make the request")]
    Random(#[source] weft_crypto::RandomError),
    #[error("failed to sign the request")]
    Sign(#[source] SignError),
    #[error("{}: {}", .0.code(), .0.message())]
    Call(Box<tonic::Status>),
    #[error("the {} answered {}", .0.node(), status_name(*.1))]
    Status(Service, i32),
    #[error("the {} ended the stream", .0.node())]
    Ended(Service),
    #[error("the {} sent an empty response", .0.node())]
    Empty(Service),
}

impl From<StreamError> for SourceError {
    fn from(error: StreamError) -> Self {
        match error {
            StreamError::Status(_, status) if status == i32::from(Status::Forbidden) => {
                Self::Forbidden(error.into())
            }
            _ => Self::Stream(error.into()),
        }
    }
}

fn status_name(status: i32) -> String {
    Status::try_from(status).map_or_else(|_| status.to_string(), |s| s.as_str_name().to_owned())
}

#[async_trait]
impl BlockSource for Orderers {
    fn endpoints(&self, config: &Bundle) -> Vec<ServerEndpoint> {
        ServerEndpoint::orderers(config)
    }

    async fn disowns(&self, channel: &ChannelId, orderer: &ServerEndpoint) -> bool {
        let Ok(transport) = self.connector.connect(&self.endpoint(orderer)).await else {
            return false;
        };
        let standings = RoutingClient::new(transport).survey(Nothing {}).await;
        standings
            .is_ok_and(|standings| !standings.get_ref().channels.contains_key(channel.as_str()))
    }

    async fn compare(
        &self,
        channel: &ChannelId,
        orderer: &ServerEndpoint,
        block: Block,
    ) -> Option<bool> {
        let transport = self.connector.connect(&self.endpoint(orderer)).await.ok()?;
        let offer = Offer { channel: channel.to_string(), block: Some(block) };
        Some(RoutingClient::new(transport).compare(offer).await.ok()?.get_ref().has_previous)
    }

    async fn open(
        &self,
        channel: &ChannelId,
        orderer: &ServerEndpoint,
        seek: Seek,
    ) -> Result<BlockStream, SourceError> {
        self.open_at(Service::Orderer, channel, orderer, seek).await
    }
}

impl Orderers {
    pub(super) async fn open_at(
        &self,
        service: Service,
        channel: &ChannelId,
        server: &ServerEndpoint,
        seek: Seek,
    ) -> Result<BlockStream, SourceError> {
        let shown = self.tls.identity().map(|shown| Bytes::copy_from_slice(&shown.leaf_sha256()));
        let certificate = shown.unwrap_or_default();
        let is_shared = seek == Seek::headers();
        let ends = Ends { server: server.clone(), certificate: certificate.clone() };
        let (transport, inflow) = match is_shared {
            true => (self.share(ends).await?, Inflow::default()),
            false => self.connect(server).await?,
        };
        let request = self.request(channel, seek, certificate)?;
        let client = Grpc::new(Transport::clone(&transport))
            .max_decoding_message_size(self.max_message_bytes);
        let (found, blocks) = mpsc::channel(AHEAD);
        // The stream has a task of its own: gRPC in Go sends the head of an answer only together with
        // its first message.
        let reader = Reader(tokio::spawn(async move {
            let Err(end) = read(client, service, request, &found, is_shared).await else { return };
            drop(transport);
            // The caller can have dropped the stream.
            let _ = found.send(Err(end.into())).await;
        }));
        let blocks = unfold((blocks, reader), |(mut blocks, reader)| async move {
            let next = blocks.recv().await?;
            Some((next, (blocks, reader)))
        });
        Ok(BlockStream { blocks: blocks.boxed(), inflow })
    }

    fn endpoint(&self, server: &ServerEndpoint) -> Endpoint {
        // A peer that is behind has a config from before the orderers' roots were rolled over.
        let roots = [server.roots.clone(), self.connector.tls().roots_of_files()].concat();
        Endpoint::with_roots(&server.address, roots)
    }

    async fn connect(
        &self,
        server: &ServerEndpoint,
    ) -> Result<(Arc<Transport>, Inflow), SourceError> {
        let connected = self.connector.connect_for_blocks(&self.endpoint(server)).await;
        let (transport, inflow) = connected.map_err(|error| SourceError::Connect(error.into()))?;
        Ok((Arc::new(transport), inflow))
    }

    async fn share(&self, ends: Ends) -> Result<Arc<Transport>, SourceError> {
        if let Some(transport) = self.shared.find(&ends, Instant::now()) {
            return Ok(transport);
        }
        let transport = self.connector.connect(&self.endpoint(&ends.server)).await;
        let transport = Arc::new(transport.map_err(|error| SourceError::Connect(error.into()))?);
        self.shared.add(ends, &transport, Instant::now());
        Ok(transport)
    }

    /// A signed request. It uses the current identity, which can be renewed.
    fn request(
        &self,
        channel: &ChannelId,
        seek: Seek,
        certificate: Bytes,
    ) -> Result<Envelope, StreamError> {
        let nonce = weft_crypto::random_bytes().map_err(StreamError::Random)?;
        let now = clock::now();
        seek.sign(channel, &*self.identity.current(), now, nonce, certificate)
            .map_err(StreamError::Sign)
    }
}

/// The task that reads a stream, which ends with it.
struct Reader(JoinHandle<()>);

impl Drop for Reader {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Passes blocks on until the stream ends, or is dropped (which is no error).
async fn read(
    mut client: Grpc<Transport>,
    service: Service,
    request: Envelope,
    found: &mpsc::Sender<Result<Block, SourceError>>,
    is_shared: bool,
) -> Result<(), StreamError> {
    // The request side stays open: some servers end a stream whose client has ended its side.
    let (requests, outgoing) = mpsc::channel(1);
    // The queue is empty, so there is room.
    let _ = requests.try_send(request);
    let call = |status| StreamError::Call(Box::new(status));
    client.ready().await.map_err(|error| call(tonic::Status::unavailable(error.to_string())))?;
    let outgoing = tonic::Request::new(ReceiverStream::new(outgoing));
    let codec = BoundedCodec::<Envelope, DeliverResponse>::default();
    let answer = client.streaming(outgoing, service.method(), codec).await.map_err(call)?;
    let mut responses = answer.into_inner();
    while let Some(response) = responses.message().await.map_err(call)? {
        let block = match response.r#type {
            Some(deliver_response::Type::Block(block)) => block,
            Some(deliver_response::Type::Status(status)) => {
                return Err(StreamError::Status(service, status));
            }
            None => return Err(StreamError::Empty(service)),
        };
        let is_taken = match is_shared {
            true => found.send_timeout(Ok(block), MAX_UNREAD).await.is_ok(),
            false => found.send(Ok(block)).await.is_ok(),
        };
        if !is_taken {
            return Ok(());
        }
    }
    Err(StreamError::Ended(service))
}
