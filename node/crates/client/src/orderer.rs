//! An orderer: envelopes in, blocks out (Fabric: `orderer/ab.proto`, `AtomicBroadcast`).

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};
use tokio_stream::Stream;
use weft_protos::cause::Cause;
use weft_protos::common::{Block, Envelope};
use weft_protos::link::routing_client::RoutingClient;
use weft_protos::link::{Load, Nothing, Standing};
use weft_protos::orderer::atomic_broadcast_client::AtomicBroadcastClient;
use weft_protos::orderer::seek_info::SeekErrorResponse;
use weft_rpc::clock::now;
use weft_types::seek::{Position, Seek};
use weft_types::{ChannelId, Signer};

use crate::connection::{Connection, MAX_MESSAGE, nonce};
use crate::error::ClientError;
use crate::streams::{Answers, Blocks, accepted, delivered};

/// Timeout for an orderer to accept an envelope or send an existing block.
const PATIENCE: Duration = Duration::from_secs(30);

/// Delay before the next round over all orderers.
const RETRY: Duration = Duration::from_millis(50);

/// One orderer, called in the name of one signer.
#[derive(Clone)]
pub struct Orderer {
    connection: Connection,
    signer: Arc<dyn Signer>,
}

impl Orderer {
    /// The orderer behind `connection`.
    pub fn new(connection: Connection, signer: Arc<dyn Signer>) -> Orderer {
        Orderer { connection, signer }
    }

    /// The orderer's address.
    pub fn address(&self) -> &str {
        self.connection.address()
    }

    /// Sends an envelope and returns when the orderer has accepted it.
    ///
    /// # Errors
    /// [`ClientError::Broadcast`] with the orderer's status.
    pub async fn broadcast(&self, envelope: Envelope) -> Result<(), ClientError> {
        let mut rpc = self.rpc();
        let call = async {
            let mut answers = rpc.broadcast(tokio_stream::once(envelope)).await?.into_inner();
            answers.message().await
        };
        let answer = self
            .within("broadcast", call)
            .await?
            .ok_or_else(|| ClientError::answer(self.address(), "no answer to a broadcast"))?;
        accepted(self.address(), answer)
    }

    /// Sends envelopes on one stream, and returns the stream of their answers.
    ///
    /// # Errors
    /// [`ClientError::Rpc`] when the orderer cannot be reached, [`ClientError::Timeout`].
    pub async fn broadcast_all(
        &self,
        envelopes: impl Stream<Item = Envelope> + Send + 'static,
    ) -> Result<Answers, ClientError> {
        let mut rpc = self.rpc();
        let answers = self.within("broadcast", rpc.broadcast(envelopes)).await?.into_inner();
        Ok(Answers { node: self.address().to_owned(), answers })
    }

    /// One block of a channel that the orderer already has.
    ///
    /// # Errors
    /// [`ClientError::Deliver`] with the orderer's status.
    pub async fn block(&self, channel: &ChannelId, at: Position) -> Result<Block, ClientError> {
        self.first(channel, Seek::one(at)).await
    }

    /// The header and signatures of such a block, whether or not the channel has a leader.
    ///
    /// # Errors
    /// As [`Orderer::block`].
    pub async fn header(&self, channel: &ChannelId, at: Position) -> Result<Block, ClientError> {
        self.first(channel, Seek::header(at)).await
    }

    async fn first(&self, channel: &ChannelId, seek: Seek) -> Result<Block, ClientError> {
        let request = self.seek(seek, channel)?;
        let mut rpc = self.rpc();
        let call = async {
            let mut answers = rpc.deliver(tokio_stream::once(request)).await?.into_inner();
            answers.message().await
        };
        let answer = self.within("deliver", call).await?.and_then(|answer| answer.r#type);
        delivered(self.address(), answer)
    }

    /// The blocks of a channel from a position on, also those to come, whether or not the channel has
    /// a leader.
    ///
    /// # Errors
    /// [`ClientError::Rpc`] when the orderer cannot be reached, [`ClientError::Timeout`].
    pub async fn blocks(&self, channel: &ChannelId, from: Position) -> Result<Blocks, ClientError> {
        let seek = Seek { error_response: SeekErrorResponse::BestEffort, ..Seek::from(from) };
        let request = self.seek(seek, channel)?;
        let mut rpc = self.rpc();
        let call = rpc.deliver(tokio_stream::once(request));
        let answers = self.within("deliver", call).await?.into_inner();
        Ok(Blocks { node: self.address().to_owned(), answers })
    }

    fn seek(&self, seek: Seek, channel: &ChannelId) -> Result<Envelope, ClientError> {
        let hash = self.connection.tls_cert_hash();
        seek.sign(channel, self.signer.as_ref(), now(), nonce()?, hash).map_err(ClientError::Sign)
    }

    /// The channel's newest config block.
    ///
    /// # Errors
    /// As [`Orderer::block`], and [`ClientError::Answer`] for a block without the index.
    pub async fn config_block(&self, channel: &ChannelId) -> Result<Block, ClientError> {
        let newest = self.block(channel, Position::Newest).await?;
        let index = weft_config::block::last_config_index(&newest)
            .map_err(|error| ClientError::answer(self.address(), error))?;
        self.block(channel, Position::Block(index)).await
    }

    /// Whether the orderer leads a channel. The connection has to show a member's TLS certificate.
    /// `None` if the orderer does not say, as Fabric's and those of earlier releases.
    ///
    /// # Errors
    /// [`ClientError::Rpc`], [`ClientError::Timeout`].
    pub async fn leads(&self, channel: &ChannelId) -> Result<Option<bool>, ClientError> {
        let mut rpc = RoutingClient::new(self.connection.channel());
        let call = async {
            match rpc.report(Load { channel: channel.to_string(), ..Load::default() }).await {
                Err(status) if status.code() == tonic::Code::Unimplemented => Ok(None),
                answer => answer.map(|route| route.metadata().get("weft-leads").cloned()),
            }
        };
        Ok(self.within("ask for its role", call).await?.map(|leads| leads == "true"))
    }

    /// The orderer's account of its part in a channel. `None` if it is Fabric's or of an earlier
    /// release, and has no such call.
    ///
    /// # Errors
    /// [`ClientError::Rpc`], also if it lacks the channel or is shown no member's TLS certificate;
    /// [`ClientError::Timeout`].
    pub async fn standing(&self, channel: &ChannelId) -> Result<Option<Standing>, ClientError> {
        let mut rpc = RoutingClient::new(self.connection.channel());
        let withheld = || tonic::Status::not_found("no such channel has the caller's TLS CA");
        let call = async {
            match rpc.survey(Nothing {}).await {
                Err(status) if status.code() == tonic::Code::Unimplemented => Ok(None),
                Err(status) => Err(status),
                Ok(all) => {
                    let standing = all.into_inner().channels.remove(channel.as_str());
                    standing.map(Some).ok_or_else(withheld)
                }
            }
        };
        self.within("ask for its standing", call).await
    }

    /// Sends an envelope to one orderer after the other until one accepts it, as long as a retry
    /// can help: a channel has no leader for a moment after a start or a failure. An orderer that
    /// lacks the channel is passed over.
    ///
    /// # Errors
    /// The last orderer's error, or the first permanent one.
    pub async fn broadcast_to_any(
        orderers: &[Orderer],
        envelope: &Envelope,
    ) -> Result<(), ClientError> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let mut last = ClientError::answer("", "there is no orderer to send to");
            let mut can_retry = false;
            for orderer in orderers {
                match orderer.broadcast(envelope.clone()).await {
                    Ok(()) => return Ok(()),
                    Err(error) if error.can_retry() => {
                        can_retry = true;
                        last = error;
                    }
                    Err(error) if is_without_channel(&error) => last = error,
                    Err(error) => return Err(error),
                }
            }
            if !can_retry || Instant::now() >= deadline {
                return Err(last);
            }
            sleep(RETRY).await;
        }
    }

    async fn within<T>(
        &self,
        what: &'static str,
        call: impl Future<Output = Result<T, tonic::Status>>,
    ) -> Result<T, ClientError> {
        match timeout(PATIENCE, call).await {
            Ok(result) => result.map_err(|status| ClientError::rpc(self.address(), what, status)),
            Err(_) => Err(ClientError::Timeout {
                node: self.address().to_owned(),
                what,
                seconds: PATIENCE.as_secs(),
            }),
        }
    }

    fn rpc(&self) -> AtomicBroadcastClient<tonic::transport::Channel> {
        AtomicBroadcastClient::new(self.connection.channel())
            .max_decoding_message_size(MAX_MESSAGE)
            .max_encoding_message_size(MAX_MESSAGE)
    }
}

fn is_without_channel(error: &ClientError) -> bool {
    error.cause() == Cause::UnknownChannel
}
