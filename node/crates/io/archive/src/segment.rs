//! What the index says of a segment.

use serde::{Deserialize, Serialize};
use weft_crypto::sha256;

/// Segments of the largest backup: 1.25 TiB of records. Its index still has room for them.
pub(crate) const MOST_SEGMENTS: usize = 5 << 16;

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
