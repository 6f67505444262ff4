//! Errors of the lifecycle's functions.

use weft_ledger::SimulationError;
use weft_ledger::state::StateError;
use weft_validation::lifecycle::collections::CollectionError;
use weft_validation::lifecycle::layout::LayoutError;

/// A function has failed. The messages reach clients, who know Fabric's.
#[derive(Debug, thiserror::Error)]
pub enum FunctionError {
    /// The chaincode has no definition.
    #[error("namespace {0} is not defined")]
    NotDefined(String),
    /// The name is malformed.
    #[error(
        "error validating chaincode definition: invalid chaincode name '{0}'. Names can only consist of alphanumerics, '_', and '-' and can only begin with alphanumerics"
    )]
    Name(String),
    /// The name is taken.
    #[error(
        "error validating chaincode definition: chaincode name '{0}' is the name of a system chaincode"
    )]
    SystemName(String),
    /// The version is malformed.
    #[error(
        "error validating chaincode definition: invalid chaincode version '{0}'. Versions can only consist of alphanumerics, '_', '-', '+', and '.'"
    )]
    Version(String),
    /// The collections are invalid.
    #[error("error validating chaincode definition: {0}")]
    Collections(#[source] CollectionError),
    /// The policy is malformed.
    #[error("error validating chaincode definition: invalid endorsement policy: {0}")]
    Policy(#[source] weft_msp::policy::application::ApplicationPolicyError),
    /// The channel has no default policy.
    #[error(
        "could not set defaults for chaincode definition in channel {channel}: policy '{policy}' must be defined for channel '{channel}' before chaincode operations can be attempted"
    )]
    NoDefaultPolicy {
        /// The channel.
        channel: String,
        /// Path of the policy.
        policy: &'static str,
    },
    /// The sequence is not the next one.
    #[error("requested sequence is {requested}, but new definition must be sequence {next}")]
    NotNext {
        /// The requested sequence.
        requested: i64,
        /// The next sequence.
        next: i64,
    },
    /// Sequences begin at 1.
    #[error("requested sequence is 0, but first definable sequence number is 1")]
    Zero,
    /// The sequence is older than the current one.
    #[error("currently defined sequence {current} is larger than requested sequence {requested}")]
    Past {
        /// The sequence that is defined.
        current: i64,
        /// The requested sequence.
        requested: i64,
    },
    /// The sequence is too far ahead.
    #[error(
        "requested sequence {requested} is larger than the next available sequence number {next}"
    )]
    Ahead {
        /// The requested sequence.
        requested: i64,
        /// The next sequence.
        next: i64,
    },
    /// The definition exists with other parameters.
    #[error(
        "attempted to redefine the current committed sequence ({sequence}) for namespace {name} with different parameters: {difference}"
    )]
    Different {
        /// The sequence.
        sequence: i64,
        /// The chaincode.
        name: String,
        /// The difference.
        difference: String,
    },
    /// The organization has approved the current definition already.
    #[error(
        "attempted to redefine the current committed sequence ({sequence}) for namespace {name}"
    )]
    Unchanged {
        /// The sequence.
        sequence: i64,
        /// The chaincode.
        name: String,
    },
    /// The organization has approved the next definition already.
    #[error(
        "attempted to redefine uncommitted sequence ({sequence}) for namespace {name} with unchanged content"
    )]
    UnchangedNext {
        /// The sequence.
        sequence: i64,
        /// The chaincode.
        name: String,
    },
    /// The peer's organization has not approved the definition.
    #[error("chaincode definition not agreed to by this org ({0})")]
    NotAgreed(String),
    /// The peer's organization is not of the channel.
    #[error("this peer's organization ({0}) is not a member of the channel")]
    NotMember(String),
    /// There is no such approval.
    #[error(
        "could not fetch approved chaincode definition (name: '{name}', sequence: '{sequence}') on channel '{channel}'"
    )]
    NotApproved {
        /// The chaincode.
        name: String,
        /// The sequence.
        sequence: i64,
        /// The channel.
        channel: String,
    },
    /// Stored data cannot be read.
    #[error("{0}")]
    Layout(#[source] LayoutError),
    /// A query failed.
    #[error("could not iterate over range: {0}")]
    Range(#[source] StateError),
    /// A private query failed.
    #[error("could not iterate over range: {0}")]
    PrivateRange(#[source] SimulationError),
}

impl FunctionError {
    /// Whether the answer has status 404 instead of 500.
    #[must_use]
    pub fn is_not_found(&self) -> bool {
        matches!(self, Self::NotDefined(_))
    }
}
