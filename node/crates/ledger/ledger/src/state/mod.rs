//! State: the present value of every key of every namespace.
//!
//! A namespace is a chaincode's name. Its public keys, the hashes of its private keys and the
//! private keys themselves are three separate maps.

pub mod composite;
pub mod metadata;
pub(crate) mod overlay;
mod reader;

use crate::kv::KvError;
pub use crate::kv::column::VersionedValue;

pub use overlay::OverlayState;
pub use reader::{KvState, StateReader};

/// A key found in a range, with its value.
pub type StateEntry = (String, VersionedValue);

/// A failure to read state.
#[derive(Clone, Debug, thiserror::Error)]
pub enum StateError {
    /// The store below failed.
    #[error("failed to {step}")]
    Store {
        /// The failed step.
        step: &'static str,
        /// The cause.
        source: KvError,
    },
    /// A stored record is malformed.
    #[error("failed to decode a record of namespace {namespace:?}: {reason}")]
    Corrupt {
        /// The namespace.
        namespace: String,
        /// The record's fault.
        reason: &'static str,
    },
}

impl StateError {
    /// Whether the same call can succeed later without a repair of the data.
    pub fn can_retry(&self) -> bool {
        matches!(self, Self::Store { source, .. } if source.can_retry())
    }
}
