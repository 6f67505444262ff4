//! A peer's state and indexes, read without a contract. Fabric's peers lack these functions.

use bytes::Bytes;
use prost::Message;
use weft_protos::cause::Cause;
use weft_protos::inspection::{
    DropIndexResult, Explanation, HotKey, HotKeys, IndexList, IndexName, IndexQuery, StatePage,
    StateQuery,
};
use weft_protos::names::{DROP_INDEX, EXPLAIN_QUERY, GET_HOT_KEYS, LIST_INDEXES, QUERY_STATE};
use weft_types::ChannelId;

use crate::error::ClientError;
use crate::peer::Peer;

/// The signer must be an administrator of the peer's organization, unless the channel's ACLs name a
/// policy for `qscc/QueryState`, `qscc/ExplainQuery` or `qscc/ListIndexes`.
impl Peer {
    /// The keys for which transactions have lately waited at the peer, the most contended first.
    ///
    /// # Errors
    /// [`ClientError::Proposal`], also if the signer is no administrator of the peer.
    pub async fn hot_keys(&self, channel: &ChannelId) -> Result<Vec<HotKey>, ClientError> {
        let answer = self.call(None, "cscc", GET_HOT_KEYS, channel.to_string().into()).await?;
        self.read(answer).map(|HotKeys { keys }| keys)
    }

    /// One page of a rich query.
    ///
    /// # Errors
    /// [`ClientError::Proposal`] when the peer refuses the signer or the query.
    pub async fn query_state(
        &self,
        channel: &ChannelId,
        query: &StateQuery,
    ) -> Result<StatePage, ClientError> {
        self.inspect(channel, QUERY_STATE, query).await
    }

    /// Runs a rich query, and says which index it read and how many rows.
    ///
    /// # Errors
    /// As [`Peer::query_state`].
    pub async fn explain_query(
        &self,
        channel: &ChannelId,
        query: &StateQuery,
    ) -> Result<Explanation, ClientError> {
        self.inspect(channel, EXPLAIN_QUERY, query).await
    }

    /// The peer's indexes of one chaincode, or of all.
    ///
    /// # Errors
    /// As [`Peer::query_state`].
    pub async fn indexes(
        &self,
        channel: &ChannelId,
        chaincode: Option<&str>,
    ) -> Result<IndexList, ClientError> {
        let query = IndexQuery { chaincode: chaincode.unwrap_or_default().to_owned() };
        self.inspect(channel, LIST_INDEXES, &query).await
    }

    /// Drops an index that its chaincode's current package lacks, and says whether the peer had it.
    ///
    /// # Errors
    /// [`ClientError::Proposal`] if the package defines the index, or the signer is no administrator
    /// of the peer. No ACL changes that.
    pub async fn drop_index(
        &self,
        channel: &ChannelId,
        index: &IndexName,
    ) -> Result<bool, ClientError> {
        let args: Vec<Bytes> =
            vec![DROP_INDEX.into(), channel.to_string().into(), index.encode_to_vec().into()];
        let answer = self.call_args(None, "cscc", args).await;
        let answer = answer.map_err(|error| reworded(error, DROP_INDEX))?;
        self.read(answer).map(|DropIndexResult { was_present }| was_present)
    }

    async fn inspect<M: Message + Default>(
        &self,
        channel: &ChannelId,
        function: &'static str,
        argument: &impl Message,
    ) -> Result<M, ClientError> {
        let args: Vec<Bytes> =
            vec![function.into(), channel.to_string().into(), argument.encode_to_vec().into()];
        let answer = self.call_args(Some(channel), "qscc", args).await;
        self.read(answer.map_err(|error| reworded(error, function))?)
    }
}

/// A peer that lacks a function usually says that access is denied, because it has no ACL for it.
fn reworded(mut error: ClientError, function: &str) -> ClientError {
    if let ClientError::Proposal { message, cause: Cause::UnknownFunction, .. } = &mut error {
        *message = format!(
            "the peer has no function {function}: it is a peer of Fabric, or of an earlier release of Weft"
        );
    }
    error
}
