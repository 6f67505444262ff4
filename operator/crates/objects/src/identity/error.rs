//! Errors of identities.

use weft_crypto::{KeyError, LeafUsage};
use weft_model::pki::{CaFault, IssueError};
use weft_types::MspId;

/// Why an identity cannot be issued or kept.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// The orderers' present certificates cannot be checked.
    #[error("failed to plan the change of an orderer's keys")]
    Turn(#[source] weft_model::pki::external::ExternalMspError),
    /// The CAs do not make up an MSP.
    #[error("failed to make the MSP {msp_id} of its CAs")]
    Msp {
        /// The MSP.
        msp_id: MspId,
        /// What is wrong.
        #[source]
        source: CaFault,
    },
    /// The key in the Secret cannot be read. It is kept: it may be the only copy.
    #[error(
        "failed to read {key} of the identity of {subject}: put the key back, or delete the Secret to have a new one issued"
    )]
    Key {
        /// Node or user.
        subject: String,
        /// The key of the Secret's data.
        key: &'static str,
        /// What is wrong.
        #[source]
        source: KeyError,
    },
    /// The key in the Secret is not text.
    #[error(
        "failed to read {key} of the identity of {subject}: it is not UTF-8 text; put the key back, or delete the Secret to have a new one issued"
    )]
    NotText {
        /// Node or user.
        subject: String,
        /// The key of the Secret's data.
        key: &'static str,
    },
    /// A certificate cannot be issued.
    #[error("failed to issue the {} certificate of {subject}", word(*which))]
    Issue {
        /// Node or user.
        subject: String,
        /// Which of its certificates.
        which: LeafUsage,
        /// What is wrong.
        #[source]
        source: IssueError,
    },
    /// A new key cannot be written.
    #[error("failed to write the {} key of {subject}", word(*which))]
    WriteKey {
        /// Node or user.
        subject: String,
        /// Which of its certificates.
        which: LeafUsage,
        /// What is wrong.
        #[source]
        source: KeyError,
    },
}

/// The word for a certificate of that use.
pub(super) fn word(which: LeafUsage) -> &'static str {
    match which {
        LeafUsage::Identity => "signing",
        LeafUsage::Tls => "TLS",
        LeafUsage::Encryption => "encryption",
    }
}
