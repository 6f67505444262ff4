//! Whether a node or a client fits a channel's suite.
//!
//! The MSPs and the validation of transactions enforce the suite. These checks come before them, to
//! say what is wrong in one sentence.

use weft_crypto::Suite;
use weft_types::{ChannelId, ParsedHeader, Signer, SuiteError};

use crate::bundle::Bundle;

/// A node could not sign on a channel.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "channel {channel} uses SM2 and SM3, and this node's key is not of SM2: give the node an \
     identity from an SM2 CA"
)]
pub struct NodeSuiteError {
    /// The channel.
    pub channel: ChannelId,
}

impl Bundle {
    /// Checks that the channel takes the kind of key that a node signs with.
    ///
    /// # Errors
    /// [`NodeSuiteError`].
    pub fn check_node(&self, node: &dyn Signer) -> Result<(), NodeSuiteError> {
        match self.takes_key(|| Some(node.suite())) {
            true => Ok(()),
            false => Err(NodeSuiteError { channel: self.channel_id().clone() }),
        }
    }

    /// Checks that the channel takes the kind of key of a serialized identity. One that cannot be read
    /// is left to the MSPs.
    ///
    /// # Errors
    /// [`SuiteError`].
    pub fn check_key(&self, creator: &[u8]) -> Result<(), SuiteError> {
        self.refuse_unless(self.takes_key(|| self.msps().key_suite(creator)))
    }

    /// Checks the creator's key, and that the transaction id is not of another suite. An id of no suite
    /// is left to the caller.
    ///
    /// # Errors
    /// [`SuiteError`].
    pub fn check_suite(&self, header: &ParsedHeader) -> Result<(), SuiteError> {
        self.refuse_unless(header.check_tx_id(self.suite()).is_ok() || header.suite().is_err())?;
        self.check_key(header.creator())
    }

    fn takes_key(&self, key: impl FnOnce() -> Option<Suite>) -> bool {
        self.suite() == Suite::P256Sha256 || key().is_none_or(|key| key == self.suite())
    }

    fn refuse_unless(&self, fits: bool) -> Result<(), SuiteError> {
        let refusal = || SuiteError { channel: self.channel_id().clone(), suite: self.suite() };
        if fits { Ok(()) } else { Err(refusal()) }
    }
}
