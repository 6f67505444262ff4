//! Verifies many signatures of the ledger together.

use crate::key::PublicKey;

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
    let (indices, claims): (Vec<usize>, Vec<_>) = (all.iter().enumerate())
        .filter_map(|(index, one)| Some((index, one.key.claim(one.message, one.signature)?)))
        .unzip();
    let mut valid = vec![false; all.len()];
    for (index, is_accepted) in indices.into_iter().zip(weft_curve::accept_all(&claims)) {
        valid[index] = is_accepted;
    }
    // A table only accepts.
    for (is_valid, one) in valid.iter_mut().zip(all) {
        *is_valid = *is_valid || one.key.verify(one.message, one.signature).is_ok();
    }
    valid
}
