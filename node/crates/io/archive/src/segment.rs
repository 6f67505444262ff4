//! What the index says of a segment.

use serde::{Deserialize, Serialize};
use weft_crypto::sha256;

/// Segments of the largest backup: 1.25 TiB of records. Its index still has room for them.
pub(crate) const MOST_SEGMENTS: usize = 5 << 16;

/// A part of a copy.
#[derive(Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Segment {
    /// SHA-256 of what the destination has, hexadecimal.
    pub digest: String,
    /// Its size there.
    pub bytes: u64,
    /// The fingerprint of its records under the key that sealed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<String>,
    /// The store that begins with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub store: Option<String>,
    /// The id of the earlier backup that uploaded it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sealed_for: Option<String>,
}

impl Segment {
    pub(crate) fn of(sealed: &[u8]) -> Self {
        Self { digest: sha256(sealed).to_string(), bytes: sealed.len() as u64, ..Self::default() }
    }

    /// Whether it is new in its backup.
    pub fn is_uploaded(&self) -> bool {
        self.sealed_for.is_none()
    }

    pub(crate) fn matches(&self, sealed: &[u8]) -> bool {
        sealed.len() as u64 == self.bytes && sha256(sealed).to_string() == self.digest
    }
}
