//! The peer around the runtime.

use async_trait::async_trait;
use weft_protos::cause::Cause;
use weft_protos::peer;

use crate::state::{BlockingState, StateAccess};

/// A refusal by the peer. Its text reaches the contract and the client.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct HostError {
    /// The refusal in words.
    pub message: String,
    /// Its kind.
    pub cause: Cause,
}

impl HostError {
    /// A refusal with this text, which may not last.
    pub fn new(message: impl Into<String>) -> Self {
        Self { message: message.into(), cause: Cause::Unavailable }
    }
}

/// The implementation of a chaincode.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// A system chaincode, part of the peer.
    System,
    /// A contract.
    Contract {
        /// Id of its package, `label:hash`; in development mode also `name:version`.
        package_id: String,
        /// Whether this call is the initialization that its definition requires.
        init: bool,
    },
}

/// The access of a transaction to a collection of private data on this peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CollectionAccess {
    /// Whether the proposal's creator may read values.
    pub may_read: bool,
    /// Whether the proposal's creator may write.
    pub may_write: bool,
    /// Whether this peer holds the values, as the peers of members do.
    pub held: bool,
}

/// The peer around the runtime. Methods that are not `async` may read the store, so async code calls them
/// through [`weft_blocking`].
#[async_trait]
pub trait Host: Send + Sync {
    /// Finds the implementation of `chaincode` on `channel`. Records the reads of its definition in
    /// `state`, and checks that a required initialization is the first call, and the only one (Fabric:
    /// core/chaincode/chaincode_support.go CheckInvocation).
    ///
    /// # Errors
    /// Fails for an unknown chaincode and against the rules of initialization.
    fn resolve(
        &self,
        channel: &str,
        chaincode: &str,
        is_init: bool,
        state: &mut dyn StateAccess,
    ) -> Result<Target, HostError>;

    /// Checks that contracts may call `chaincode` on `channel` for the proposal's creator (the access
    /// rule `peer/ChaincodeToChaincode`). It does not apply to system chaincodes.
    ///
    /// # Errors
    /// Fails where the call is not allowed.
    fn check_call(
        &self,
        channel: &str,
        chaincode: &str,
        proposal: Option<&peer::SignedProposal>,
    ) -> Result<(), HostError>;

    /// Counts bytes that a contract writes or returns.
    ///
    /// # Errors
    /// Fails where the peer has no memory for them. It then endorses no result of the proposal.
    fn hold(&self, bytes: usize) -> Result<(), HostError> {
        let _ = bytes;
        Ok(())
    }

    /// Whether `chaincode` is a system chaincode.
    fn is_system(&self, chaincode: &str) -> bool;

    /// State of another channel for a call across channels. Its writes are dropped.
    ///
    /// # Errors
    /// Fails for a channel that this peer has not joined.
    fn open_state(&self, channel: &str, tx_id: &str) -> Result<Box<BlockingState>, HostError>;

    /// Executes a system chaincode for a contract.
    ///
    /// # Errors
    /// Fails where it cannot be called from a contract.
    async fn invoke_system(
        &self,
        channel: &str,
        tx_id: &str,
        chaincode: &str,
        input: &peer::ChaincodeInput,
        proposal: Option<&peer::SignedProposal>,
        state: &mut BlockingState,
    ) -> Result<peer::Response, HostError>;

    /// Whether the channel's capabilities allow endorsement policies of keys (V1_3 and later).
    fn key_level_endorsement(&self, channel: &str) -> bool;

    /// Whether the channel's capabilities allow private data to be purged (V2_5 and later).
    fn purges_private_data(&self, channel: &str) -> bool;

    /// The access of this transaction to a collection of `chaincode`; `None` if it does not exist.
    /// Records the reads of the chaincode's definition in `state`, which every transaction with private
    /// data has (Fabric: core/common/privdata/store.go, RetrieveReadWritePermission).
    ///
    /// # Errors
    /// Fails where the definition cannot be read.
    fn collection(
        &self,
        channel: &str,
        chaincode: &str,
        collection: &str,
        state: &mut dyn StateAccess,
    ) -> Result<Option<CollectionAccess>, HostError>;
}
