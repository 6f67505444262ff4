//! Why a channel's consensus type cannot be used.

use weft_engine::ConsenterSetError;
use weft_protos::ext::DecodeError;

/// Why a channel's consensus type cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ProtocolError {
    /// The configuration has no orderer group.
    #[error("failed to find the consenters: the configuration has no orderer group")]
    NoOrderer,
    /// This version does not run the type.
    #[error("failed to take part in consensus: type {kind} is not supported by this version")]
    Unsupported {
        /// The consensus type.
        kind: &'static str,
    },
    /// The type is `Kafka`, and this build leaves it out.
    #[error(
        "failed to take part in consensus: this weft-node was built without Kafka; use a build with \
         the cargo feature `kafka`, which is the default"
    )]
    WithoutKafka,
    /// The consenter metadata of a block cannot be decoded.
    #[error("failed to read the consenter metadata of the newest block")]
    Metadata(#[source] DecodeError),
    /// Configuration and metadata do not match.
    #[error("failed to assign the consenters' ids")]
    Consenters(#[source] ConsenterSetError),
    /// The engine stopped at a fork before: [`weft_engine::EngineError::Forked`].
    #[error("{0}")]
    Forked(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The engine cannot be restored.
    #[error("{0}")]
    Restore(#[source] Box<dyn std::error::Error + Send + Sync>),
}
