//! Errors of a group's objects.

use std::error::Error;

use weft_crypto::{KeyError, SignError};
use weft_objects::conditions::Finding;
use weft_objects::group::NodeError;
use weft_objects::identity::external::ExternalError;
use weft_objects::identity::{CaError, IdentityError};
use weft_types::MspId;

use crate::apply::{ApplyError, Refusals};

/// Why a group's objects cannot be planned or applied.
#[derive(Debug, thiserror::Error)]
pub enum GroupError {
    /// A CA cannot be used.
    #[error(transparent)]
    Ca(#[from] CaError),
    /// The MSP exists under another id, which certificates and channels hold.
    #[error(
        "spec: an MSP id cannot change: the MSP was made as {was}; set it back from {wanted} to {was}"
    )]
    MspId {
        /// The id of the existing MSP.
        was: String,
        /// The one in the spec.
        wanted: MspId,
    },
    /// The bundle of CAs that others run cannot be used.
    #[error("failed to use the ConfigMap {name} of ca.external.bundleRef")]
    Bundle {
        /// Name of the ConfigMap.
        name: String,
        /// What is wrong.
        #[source]
        source: ExternalError,
    },
    /// A certificate cannot be issued.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The signer cannot be used.
    #[error("{}", .0.message)]
    Signer(Finding),
    /// A registrar's secret cannot be drawn.
    #[error(transparent)]
    Random(#[from] weft_crypto::RandomError),
    /// The objects of a node cannot be built.
    #[error(transparent)]
    Node(NodeError),
    /// An object cannot be read or written.
    #[error(transparent)]
    Apply(ApplyError),
}

impl GroupError {
    /// Whether its cause is that the holder of a key did not create it, or did not sign.
    pub(super) fn is_of_key_holder(&self) -> bool {
        let first: &(dyn Error + 'static) = self;
        std::iter::successors(Some(first), |error| (*error).source()).any(|cause| {
            matches!(cause.downcast_ref(), Some(KeyError::Holder(_)))
                || matches!(cause.downcast_ref(), Some(SignError::Holder(_)))
        })
    }
}

impl From<ApplyError> for GroupError {
    fn from(source: ApplyError) -> Self {
        GroupError::Apply(source)
    }
}

/// [`Refusals::pass`] for a step of a group.
///
/// # Errors
/// Every [`GroupError`] that is not the refusal of one object.
pub(super) fn pass<T>(
    refusals: &mut Refusals,
    result: Result<T, GroupError>,
) -> Result<Option<T>, GroupError> {
    match result {
        Err(GroupError::Apply(error)) => Ok(refusals.pass(Err(error))?),
        other => other.map(Some),
    }
}
