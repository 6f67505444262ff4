//! A peer's blocks as a stream (Fabric: `peer/events.proto`, `Deliver`).

use prost::{Message, Name};
use tonic::Streaming;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use weft_protos::codec::BoundedCodec;
use weft_protos::common::{Block, Envelope, Status};
use weft_protos::orderer::DeliverResponse;
use weft_protos::peer::{self, BlockAndPrivateData, deliver_response::Type};
use weft_rpc::clock::now;
use weft_types::ChannelId;
use weft_types::seek::{Position, Seek};

use crate::connection::{MAX_MESSAGE, nonce};
use crate::error::ClientError;
use crate::peer::Peer;
use crate::streams::{self, Blocks};

const DELIVER: &str = "/protos.Deliver/Deliver";
const DELIVER_WITH_PRIVATE_DATA: &str = "/protos.Deliver/DeliverWithPrivateData";

/// The blocks of [`Peer::follow`].
pub struct PeerBlocks {
    node: String,
    answers: Streaming<peer::DeliverResponse>,
}

impl PeerBlocks {
    /// Waits for the next block. A call that is cancelled loses none.
    ///
    /// # Errors
    /// [`ClientError::Deliver`] with the peer's status, [`ClientError::Rpc`] when the stream breaks.
    pub async fn next(&mut self) -> Result<BlockAndPrivateData, ClientError> {
        match streams::next(&self.node, "deliver", &mut self.answers).await?.r#type {
            Some(Type::BlockAndPrivateData(both)) => Ok(both),
            Some(Type::Block(block)) => {
                Ok(BlockAndPrivateData { block: Some(block), ..BlockAndPrivateData::default() })
            }
            Some(Type::Status(status)) => Err(ClientError::Deliver {
                node: self.node.clone(),
                status: Status::try_from(status).unwrap_or(Status::Unknown),
            }),
            _ => Err(ClientError::answer(&self.node, "neither a block nor a status")),
        }
    }
}

impl Peer {
    /// The blocks of a channel from a position on, also those to come.
    ///
    /// # Errors
    /// [`ClientError::Rpc`] when the peer cannot be reached.
    pub async fn blocks(&self, channel: &ChannelId, from: Position) -> Result<Blocks, ClientError> {
        self.deliver(channel, Seek::from(from)).await
    }

    /// The header and signatures of one block that the peer has.
    ///
    /// # Errors
    /// [`ClientError::Deliver`] with the peer's status, [`ClientError::Rpc`] when it cannot be reached.
    pub async fn header(&self, channel: &ChannelId, at: Position) -> Result<Block, ClientError> {
        self.deliver(channel, Seek::header(at)).await?.next().await
    }

    /// The block from which on the peer serves all. It is not 0 after a join by a snapshot, or after
    /// pruning without an archive.
    ///
    /// # Errors
    /// When the peer does not return that block.
    pub async fn first_block(&self, channel: &ChannelId) -> Result<u64, ClientError> {
        match self.deliver(channel, Seek::one(Position::Oldest)).await?.next().await {
            // No block has followed the snapshot yet.
            Err(ClientError::Deliver { status: Status::NotFound, .. }) => {
                Ok(self.chain_info(channel).await?.height)
            }
            oldest => Ok(oldest?.header.unwrap_or_default().number),
        }
    }

    /// As [`Peer::blocks`], with the private data that the signer may read if `with_private_data`.
    ///
    /// # Errors
    /// [`ClientError::Rpc`] when the peer cannot be reached.
    pub async fn follow(
        &self,
        channel: &ChannelId,
        from: Position,
        with_private_data: bool,
    ) -> Result<PeerBlocks, ClientError> {
        let method = if with_private_data { DELIVER_WITH_PRIVATE_DATA } else { DELIVER };
        let answers = self.open(channel, Seek::from(from), method).await?;
        Ok(PeerBlocks { node: self.address().to_owned(), answers })
    }

    async fn deliver(&self, channel: &ChannelId, seek: Seek) -> Result<Blocks, ClientError> {
        // A peer's answers with a block or a status have the form of an orderer's.
        let answers = self.open::<DeliverResponse>(channel, seek, DELIVER).await?;
        Ok(Blocks { node: self.address().to_owned(), answers })
    }

    async fn open<Answer: Message + Name + Default + 'static>(
        &self,
        channel: &ChannelId,
        seek: Seek,
        method: &'static str,
    ) -> Result<Streaming<Answer>, ClientError> {
        let connection = self.connection();
        let request =
            seek.sign(channel, &*self.signer, now(), nonce()?, connection.tls_cert_hash());
        let request = tonic::Request::new(tokio_stream::once(request.map_err(ClientError::Sign)?));
        let failed = |status| ClientError::rpc(self.address(), "deliver", status);
        let mut rpc = Grpc::new(connection.channel()).max_decoding_message_size(MAX_MESSAGE);
        rpc.ready().await.map_err(|error| failed(tonic::Status::unavailable(error.to_string())))?;
        let codec = BoundedCodec::<Envelope, Answer>::default();
        let method = PathAndQuery::from_static(method);
        Ok(rpc.streaming(request, method, codec).await.map_err(failed)?.into_inner())
    }
}
