//! Failures of a dry run. The texts reach clients.

use weft_base::report;
use weft_endorsing::discovery::analysis::AnalysisError;
use weft_ledger::state::StateError;
use weft_protos::cause::Cause;
use weft_protos::ext::DecodeError;
use weft_validation::lifecycle::DefinitionError;

use crate::endorser::error::RunError;

/// An admitted proposal has no outcome.
#[derive(Debug, thiserror::Error)]
pub(super) enum DryRunError {
    /// They act on the peer itself, such as by joining a channel.
    #[error("failed to do a dry run of {0}: only contracts on a channel have one")]
    NoContract(String),
    #[error("{0}")]
    Run(Box<RunError>),
    #[error("failed to read the present value of a key: {}", report(.0))]
    State(StateError),
    #[error("failed to read the written keys: {}", report(.0))]
    Decode(DecodeError),
    #[error("failed to read the definition of a collection: {}", report(.0))]
    Collection(DefinitionError),
    #[error("failed to derive the endorsers: {0}")]
    Endorsers(AnalysisError),
}

impl DryRunError {
    /// Its kind, for the client.
    pub(super) fn cause(&self) -> Cause {
        match self {
            Self::NoContract(_) | Self::Endorsers(_) => Cause::Invalid,
            Self::Run(error) => error.cause(),
            Self::State(_) | Self::Decode(_) | Self::Collection(_) => Cause::Unavailable,
        }
    }
}
