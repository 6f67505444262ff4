//! Errors of proposals. The texts reach clients, who know Fabric's.

use std::sync::Arc;
use std::time::Duration;

use tonic::Status;
use tonic::metadata::MetadataValue;
use weft_base::report;
use weft_committer::Fork;
use weft_endorsing::acl::AclError;
use weft_endorsing::interest::InterestError;
use weft_endorsing::lifecycle::SourcesError;
use weft_ledger::kv::KvError;
use weft_protos::cause::Cause;
use weft_runtime::{ChaincodeError, StateError};
use weft_types::proposal::ProposalError;
use weft_types::{SignError, SuiteError, Timestamp};
use weft_validation::lifecycle::layout::LayoutError;

use super::distribution::DistributionError;

/// A proposal is refused.
#[derive(Debug, thiserror::Error)]
pub enum EndorserError {
    /// Too many concurrent proposals. A retry can succeed, here or at another peer.
    #[error("too many requests for /protos.Endorser, exceeding concurrency limit ({limit})")]
    Busy {
        /// The limit.
        limit: usize,
    },
    /// The results of the creator's organization take all the memory that it may use. A retry can
    /// succeed, here or at another peer.
    #[error("too many bytes of results are being endorsed at this peer: {0}")]
    NoMemory(#[source] weft_base::shares::Exhausted),
    /// Its simulation was discarded, as it collides with another transaction. Only gateways see this.
    /// It names no key, as the key may be private. Gateways of 0.2.0 know this text.
    #[error("the transaction collides with another one")]
    Collision,
    /// A gateway has delegated it, and this peer's answer would not be as good as the gateway's own.
    #[error("this peer declines the delegated proposal")]
    Declined,
    /// It is malformed.
    #[error("error validating proposal: {}", report(.0))]
    Proposal(#[source] ProposalError),
    /// Its time is too far from the peer's.
    #[error(
        "request unauthorized due to incorrect timestamp {proposal}, peer time {peer}, peer.authentication.timewindow {window:?}"
    )]
    Time {
        /// The proposal's time.
        proposal: String,
        /// The peer's time.
        peer: Timestamp,
        /// The largest difference allowed.
        window: Duration,
    },
    /// This peer has not joined the channel.
    #[error("channel '{channel}' not found")]
    UnknownChannel {
        /// The channel.
        channel: String,
    },
    /// The creator's key or the transaction's id does not fit the channel.
    #[error(transparent)]
    Suite(#[from] SuiteError),
    /// The creator is malformed, or its organization is not of the channel.
    #[error(
        "error validating proposal: access denied: channel [{channel}] creator org unknown, creator is malformed"
    )]
    UnknownCreator {
        /// The channel.
        channel: String,
    },
    /// The creator's certificate has expired.
    #[error("proposal client identity expired")]
    Expired,
    /// The creator is invalid, or its signature is; the text does not reveal which.
    #[error("error validating proposal: access denied: channel [{channel}] creator org [{msp_id}]")]
    Denied {
        /// The channel.
        channel: String,
        /// The creator's organization.
        msp_id: String,
    },
    /// The transaction is on the ledger.
    #[error("duplicate transaction found [{tx_id}]. Creator [{creator}]")]
    Duplicate {
        /// The transaction.
        tx_id: String,
        /// The creator, in hexadecimal.
        creator: String,
    },
    /// The creator may not propose.
    #[error("{0}")]
    Access(#[source] AclError),
    /// The ledger cannot be read.
    #[error("failed to look up the transaction: {0}")]
    Ledger(#[source] weft_ledger::BlockStoreError),
}

impl EndorserError {
    /// Its kind, for the client.
    #[must_use]
    pub fn cause(&self) -> Cause {
        match self {
            Self::Collision => Cause::Collision,
            Self::UnknownCreator { .. } | Self::Expired | Self::Denied { .. } | Self::Access(_) => {
                Cause::Denied
            }
            Self::Proposal(_) | Self::Suite(_) => Cause::Invalid,
            // A new proposal has another id and time.
            Self::Time { .. }
            | Self::Duplicate { .. }
            | Self::Busy { .. }
            | Self::NoMemory(_)
            | Self::Declined
            | Self::UnknownChannel { .. }
            | Self::Ledger(_) => Cause::Unavailable,
        }
    }
}

impl From<EndorserError> for Status {
    /// Fabric answers all but overload with UNKNOWN.
    fn from(error: EndorserError) -> Self {
        error.cause().stated_in(match error {
            EndorserError::Busy { .. } | EndorserError::NoMemory(_) => {
                Self::resource_exhausted(error.to_string())
            }
            EndorserError::Collision => Self::aborted(error.to_string()),
            EndorserError::Suite(error) => {
                let mut status = Self::unknown(error.to_string());
                let hash = MetadataValue::from_static(error.suite.hash_name());
                status.metadata_mut().insert(SuiteError::METADATA, hash);
                status
            }
            error => Self::unknown(error.to_string()),
        })
    }
}

/// An admitted proposal could not be endorsed.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The chaincode is not defined, or this peer cannot execute it.
    #[error(
        "make sure the chaincode {chaincode} has been successfully defined on channel {channel} and try again: {source}"
    )]
    Undefined {
        /// The chaincode.
        chaincode: String,
        /// The channel.
        channel: String,
        /// The cause.
        source: Box<ResolveError>,
    },
    /// The channel has forked, so this peer's state may not be the channel's.
    #[error("failed to endorse: {0}")]
    Forked(#[source] Arc<Fork>),
    /// The ledger is shorter than before a rollback.
    #[error("failed to endorse: {0}")]
    Rewound(#[source] weft_committer::Rewound),
    /// The orderers refuse this peer, so its state stays behind the channel's.
    #[error("failed to endorse: {0}")]
    Excluded(#[source] weft_config::relation::Refusal),
    /// The chaincode gave no response.
    #[error("error in simulation: {0}")]
    Simulation(#[source] ChaincodeError),
    /// The peer has no memory for the result.
    #[error("failed to hold the result: {0}")]
    NoMemory(#[source] weft_base::shares::Exhausted),
    /// The required endorsements cannot be determined.
    #[error("failed to determine the required endorsements: {0}")]
    Interest(#[source] InterestError),
    /// Private values could not be stored.
    #[error("failed to store private values: {0}")]
    Store(#[source] KvError),
    /// Private values could not be pushed to other members of their collections.
    #[error("error in simulation: {0}")]
    Distribution(#[source] DistributionError),
    /// The peer could not sign.
    #[error("endorsing with plugin failed: {0}")]
    Sign(#[source] SignError),
}

impl RunError {
    /// Its kind, for the client.
    #[must_use]
    pub fn cause(&self) -> Cause {
        match self {
            Self::Undefined { .. } => Cause::NotInstalled,
            Self::Simulation(error) => error.cause(),
            _ => Cause::Unavailable,
        }
    }
}

/// A chaincode that cannot be called. The texts reach clients, who know Fabric's.
#[derive(Debug, thiserror::Error)]
pub enum ResolveError {
    /// The proposal names no channel.
    #[error("could not get channel config for channel ''")]
    NoChannel,
    /// This peer has not joined the channel.
    #[error("could not get channel config for channel '{0}'")]
    UnknownChannel(String),
    /// The sequence of its definition cannot be read.
    #[error("could not get current sequence for chaincode '{chaincode}': {source}")]
    Sequence {
        /// The chaincode.
        chaincode: String,
        /// The cause.
        source: LayoutError,
    },
    /// It is not defined, or this peer cannot execute it.
    #[error("{0}")]
    Sources(#[source] SourcesError),
    /// The mark of its initialization cannot be read.
    #[error("could not get 'initialized' key: {0}")]
    Initialized(#[source] StateError),
    /// The mark of its initialization cannot be written.
    #[error("could not set 'initialized' key: {0}")]
    Initialize(#[source] StateError),
    /// It needs no initialization.
    #[error("chaincode '{0}' does not require initialization but called as init")]
    NoInit(String),
    /// It is initialized.
    #[error("chaincode '{0}' is already initialized but called as init")]
    AlreadyInitialized(String),
    /// It is not initialized.
    #[error("chaincode '{0}' has not been initialized for this version, must call as init first")]
    NotInitialized(String),
}
