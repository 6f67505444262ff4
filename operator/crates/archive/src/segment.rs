//! What the index says of a segment.

use serde::{Deserialize, Serialize};
use weft_crypto::sha256;

/// A part of a copy.
#[derive(Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
pub struct Segment {
    /// SHA-256 of what the destination has, hexadecimal.
    pub digest: String,
    /// Its size there.
    pub bytes: u64,
}

impl Segment {
    pub(crate) fn of(sealed: &[u8]) -> Self {
        Self { digest: sha256(sealed).to_string(), bytes: sealed.len() as u64 }
    }
}
