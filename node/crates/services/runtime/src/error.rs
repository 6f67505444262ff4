//! Errors of invocations. The texts reach clients; those that Fabric's clients and tests know are
//! Fabric's (core/chaincode/chaincode_support.go, handler.go).

use std::sync::Arc;
use std::time::Duration;

use weft_protos::cause::Cause;

use crate::host::HostError;
use crate::package::PackageError;

/// An invocation failed without a response.
#[derive(Debug, thiserror::Error)]
#[error("failed to execute transaction {tx_id}: {source}")]
pub struct ChaincodeError {
    /// The transaction.
    pub tx_id: String,
    /// The cause.
    #[source]
    pub source: ExecuteError,
}

impl ChaincodeError {
    /// Its kind, for the client.
    #[must_use]
    pub fn cause(&self) -> Cause {
        match &self.source {
            ExecuteError::Invocation(refusal) | ExecuteError::System(refusal) => refusal.cause,
            ExecuteError::StreamTerminated | ExecuteError::InstanceLost => Cause::ContractEnded,
            ExecuteError::Failure(_) => Cause::Contract,
            ExecuteError::TooLarge { .. } | ExecuteError::TooDeep { .. } => Cause::Invalid,
            ExecuteError::Launch { .. }
            | ExecuteError::DuplicateTransaction { .. }
            | ExecuteError::Timeout
            | ExecuteError::Response(_) => Cause::Unavailable,
        }
    }

    /// Whether a retry of the proposal can succeed, later or at another peer.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match &self.source {
            ExecuteError::Launch { source, .. } => source.is_transient(),
            ExecuteError::Timeout | ExecuteError::StreamTerminated | ExecuteError::InstanceLost => {
                true
            }
            _ => false,
        }
    }
}

/// The failed step.
#[derive(Debug, thiserror::Error)]
pub enum ExecuteError {
    /// The chaincode does not exist, or cannot be called in this way.
    #[error("invalid invocation: {0}")]
    Invocation(#[source] HostError),
    /// A system chaincode refused.
    #[error("{0}")]
    System(#[source] HostError),
    /// There is no connection to the contract.
    #[error("could not launch chaincode {package_id}: {source}")]
    Launch {
        /// Its package.
        package_id: String,
        /// The cause.
        #[source]
        source: Arc<LaunchError>,
    },
    /// The contract is executing a transaction of this id, as when a chain of calls returns to a contract
    /// that is part of it.
    #[error("error sending: txid: {tx_id}({channel}) exists")]
    DuplicateTransaction {
        /// The transaction.
        tx_id: String,
        /// Its channel.
        channel: String,
    },
    /// The contract did not answer in time.
    #[error("error sending: timeout expired while executing transaction")]
    Timeout,
    /// The connection to the contract ended.
    #[error("error sending: chaincode stream terminated")]
    StreamTerminated,
    /// The same, for one of several instances. The call may run again, on a new state.
    #[error("error sending: chaincode stream terminated")]
    InstanceLost,
    /// The contract answered with a failure.
    #[error("transaction returned with failure: {0}")]
    Failure(String),
    /// The contract's response is malformed.
    #[error("failed to unmarshal response: {0}")]
    Response(#[source] weft_protos::ext::DecodeError),
    /// The message to the contract is larger than the limit.
    #[error("message of {size} bytes to the chaincode is larger than the limit of {limit} bytes")]
    TooLarge {
        /// Its size in bytes.
        size: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// The calls from contract to contract are nested too deeply.
    #[error("chaincode calls are nested more than {limit} deep")]
    TooDeep {
        /// The limit.
        limit: usize,
    },
}

/// A connection to a contract could not be established.
#[derive(Debug, thiserror::Error)]
pub enum LaunchError {
    /// Its package is not installed.
    #[error("chaincode install package '{0}' not found")]
    NotInstalled(String),
    /// Its package cannot be read.
    #[error("failed to read the chaincode package: {0}")]
    Package(#[source] PackageError),
    /// Its TLS settings cannot be used.
    #[error("failed to use the TLS settings of connection.json: {0}")]
    Tls(#[source] tonic::transport::Error),
    /// Its `root_cert` cannot be used beside the peer's own certificate.
    #[error("failed to use the TLS settings of connection.json: {0}")]
    Roots(#[source] weft_rpc::tls::TlsError),
    /// It asks for a peer's certificate, and this runtime belongs to no peer.
    #[error("failed to dial the contract: connection.json asks for a peer's TLS certificate")]
    NoPeerTls,
    /// The address in `connection.json` cannot be used.
    #[error("failed to use the address {address:?} of connection.json: {reason}")]
    Address {
        /// The address.
        address: String,
        /// The fault.
        reason: String,
    },
    /// The server did not accept a connection.
    #[error("failed to connect to the chaincode server at {address}: {reason}")]
    Connect {
        /// Address of the server.
        address: String,
        /// The cause.
        reason: String,
    },
    /// It did not register as it should.
    #[error("failed to register the chaincode at {address}: {reason}")]
    Handshake {
        /// Its address.
        address: String,
        /// The cause.
        reason: String,
    },
    /// It did not register in time.
    #[error("the chaincode has not registered with this peer within {0:?}")]
    NotRegistered(Duration),
    /// The peer failed to build or start it, or it exited before it registered.
    #[error("{0}")]
    Process(String),
    /// The peer is building or starting it.
    #[error("the contract is still being built or started after {0:?}; try again")]
    Starting(Duration),
    /// The runtime is shutting down.
    #[error("the peer is shutting down")]
    Shutdown,
}

impl LaunchError {
    /// Whether a retry can succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Connect { .. }
                | Self::Handshake { .. }
                | Self::NotRegistered(_)
                | Self::Process(_)
                | Self::Starting(_)
        )
    }
}
