//! A peer's blocks as a stream (Fabric: `peer/events.proto`, `Deliver`).

use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use weft_protos::codec::BoundedCodec;
use weft_protos::common::{Envelope, Status};
use weft_protos::orderer::DeliverResponse;
use weft_rpc::clock::now;
use weft_types::ChannelId;
use weft_types::seek::{Position, Seek};

use crate::connection::{MAX_MESSAGE, nonce};
use crate::error::ClientError;
use crate::peer::Peer;
use crate::streams::Blocks;

impl Peer {
    /// The blocks of a channel from a position on, also those to come.
    ///
    /// # Errors
    /// [`ClientError::Rpc`] when the peer cannot be reached.
    pub async fn blocks(&self, channel: &ChannelId, from: Position) -> Result<Blocks, ClientError> {
        self.deliver(channel, Seek::from(from)).await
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

    async fn deliver(&self, channel: &ChannelId, seek: Seek) -> Result<Blocks, ClientError> {
        let connection = self.connection();
        let request =
            seek.sign(channel, &*self.signer, now(), nonce()?, connection.tls_cert_hash());
        let request = tonic::Request::new(tokio_stream::once(request.map_err(ClientError::Sign)?));
        let failed = |status| ClientError::rpc(self.address(), "deliver", status);
        let mut rpc = Grpc::new(connection.channel()).max_decoding_message_size(MAX_MESSAGE);
        rpc.ready().await.map_err(|error| failed(tonic::Status::unavailable(error.to_string())))?;
        // A peer's answers with a block or a status have the form of an orderer's.
        let codec = BoundedCodec::<Envelope, DeliverResponse>::default();
        let method = PathAndQuery::from_static("/protos.Deliver/Deliver");
        let answers = rpc.streaming(request, method, codec).await.map_err(failed)?.into_inner();
        Ok(Blocks { node: self.address().to_owned(), answers })
    }
}
