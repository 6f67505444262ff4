//! A peer's snapshots. Requests and cancellations are Fabric's calls; the others are Weft's own.

use bytes::Bytes;
use prost::Message as _;
use weft_protos::common::SignatureHeader;
use weft_protos::names::{
    DELETE_SNAPSHOT, GET_SNAPSHOT_JOIN, JOIN_FROM_PEER, LIST_SNAPSHOTS, READ_SNAPSHOT,
};
use weft_protos::peer::snapshot_client::SnapshotClient;
use weft_protos::peer::{SignedSnapshotRequest, SnapshotRequest};
use weft_protos::snapshots::{JoinRequest, JoinStatus, Listing, ReadRequest};
use weft_types::ChannelId;

use crate::connection::nonce;
use crate::error::ClientError;
use crate::peer::Peer;

impl Peer {
    /// Asks for a snapshot after a block; 0 stands for the newest one.
    ///
    /// # Errors
    /// [`ClientError::Rpc`] with the peer's refusal.
    pub async fn request_snapshot(
        &self,
        channel: &ChannelId,
        block: u64,
    ) -> Result<(), ClientError> {
        let request = self.sign_snapshot_request(channel, block)?;
        let answer = SnapshotClient::new(self.connection().channel()).generate(request).await;
        answer
            .map(drop)
            .map_err(|status| ClientError::rpc(self.address(), "snapshot request", status))
    }

    /// Takes back the request for a block that has not come yet.
    ///
    /// # Errors
    /// [`ClientError::Rpc`] with the peer's refusal.
    pub async fn cancel_snapshot(
        &self,
        channel: &ChannelId,
        block: u64,
    ) -> Result<(), ClientError> {
        let request = self.sign_snapshot_request(channel, block)?;
        let answer = SnapshotClient::new(self.connection().channel()).cancel(request).await;
        answer.map(drop).map_err(|status| ClientError::rpc(self.address(), "cancellation", status))
    }

    /// The completed, pending and failed snapshots of a channel.
    ///
    /// # Errors
    /// [`ClientError::Proposal`].
    pub async fn snapshots(&self, channel: &ChannelId) -> Result<Listing, ClientError> {
        let name = Bytes::from(channel.to_string());
        self.read(self.call(Some(channel), "qscc", LIST_SNAPSHOTS, name).await?)
    }

    /// The next part of a snapshot's file; empty at its end.
    ///
    /// # Errors
    /// [`ClientError::Proposal`].
    pub async fn read_snapshot(
        &self,
        channel: &ChannelId,
        request: &ReadRequest,
    ) -> Result<Bytes, ClientError> {
        let args =
            vec![READ_SNAPSHOT.into(), channel.to_string().into(), request.encode_to_vec().into()];
        self.call_args(Some(channel), "qscc", args).await
    }

    /// Deletes a completed snapshot.
    ///
    /// # Errors
    /// [`ClientError::Proposal`].
    pub async fn delete_snapshot(
        &self,
        channel: &ChannelId,
        block: u64,
    ) -> Result<(), ClientError> {
        let args =
            vec![DELETE_SNAPSHOT.into(), channel.to_string().into(), block.to_string().into()];
        self.call_args(None, "cscc", args).await.map(drop)
    }

    /// Has the peer join a channel by another peer's snapshot. A long join goes on after this
    /// returns: see [`snapshot_join`](Self::snapshot_join).
    ///
    /// # Errors
    /// [`ClientError::Proposal`].
    pub async fn join_from_peer(&self, request: &JoinRequest) -> Result<(), ClientError> {
        self.call(None, "cscc", JOIN_FROM_PEER, request.encode_to_vec().into()).await.map(drop)
    }

    /// The peer's latest join of a channel by a snapshot; all defaults if there was none.
    ///
    /// # Errors
    /// [`ClientError::Proposal`].
    pub async fn snapshot_join(&self, channel: &ChannelId) -> Result<JoinStatus, ClientError> {
        self.read(self.call(None, "cscc", GET_SNAPSHOT_JOIN, channel.to_string().into()).await?)
    }

    fn sign_snapshot_request(
        &self,
        channel: &ChannelId,
        block_number: u64,
    ) -> Result<SignedSnapshotRequest, ClientError> {
        let creator = self.signer().serialized_identity();
        let header = SignatureHeader { creator, nonce: Bytes::copy_from_slice(&nonce()?) };
        let channel_id = channel.to_string();
        let request = SnapshotRequest { signature_header: Some(header), channel_id, block_number };
        let request = Bytes::from(request.encode_to_vec());
        let signature = self.signer().sign(&request).map_err(ClientError::Sign)?;
        Ok(SignedSnapshotRequest { request, signature })
    }
}
