//! Verifies many signatures of the ledger together.

use weft_curve::Claim;
pub use weft_curve::MIN_BATCH;

use crate::hash::sha256;
use crate::key::PublicKey;
use crate::{Digest, Suite};

/// As [`Suite::hash_parts`] for each message.
#[must_use]
pub fn hash_all<const PARTS: usize>(suite: Suite, messages: &[[&[u8]; PARTS]]) -> Vec<Digest> {
    messages.iter().map(|parts| suite.hash_parts(parts)).collect()
}

/// A signature that is still to be verified.
#[derive(Clone, Copy)]
pub struct Signed<'a> {
    /// The key that is said to have made it.
    pub key: &'a PublicKey,
    /// The signed bytes.
    pub message: &'a [u8],
    /// The signature.
    pub signature: &'a [u8],
}

/// For each signature, whether [`PublicKey::verify`] accepts it. Each is decided by its own equation;
/// P-256 keys with a table only share inversions.
#[must_use]
pub fn verify_all(all: &[Signed<'_>]) -> Vec<bool> {
    let verifies = |one: &Signed<'_>| one.key.verify(one.message, one.signature).is_ok();
    all.iter().zip(accept_all(all)).map(|(one, is_accepted)| is_accepted || verifies(one)).collect()
}

/// For each signature, whether its key has a table that shows it to be valid. The others can be valid too.
#[must_use]
pub fn accept_all(all: &[Signed<'_>]) -> Vec<bool> {
    let (indices, tabled): (Vec<usize>, Vec<_>) = (all.iter().enumerate())
        .filter_map(|(index, one)| Some((index, one.key.for_table(one.signature)?)))
        .unzip();
    let digests = indices.iter().map(|index| sha256(all[*index].message));
    let claims: Vec<Claim<'_>> = (tabled.into_iter().zip(digests))
        .map(|((key, signature), digest)| Claim { key, signature, digest: *digest.as_bytes() })
        .collect();
    let mut valid = vec![false; all.len()];
    for (index, is_accepted) in indices.into_iter().zip(weft_curve::accept_all(&claims)) {
        valid[index] = is_accepted;
    }
    valid
}
