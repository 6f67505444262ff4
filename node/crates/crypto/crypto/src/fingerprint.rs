//! Recognizes bytes that this process has seen, several times faster than SHA-256 would.
//!
//! A fingerprint is GHASH under a random key. Two different inputs of n blocks of 16 bytes collide with
//! a probability of at most n / 2¹²⁸, however they are chosen (McGrew and Viega, "The Security and
//! Performance of the Galois/Counter Mode of Operation", 2004). That holds only while fingerprints are
//! secret, so nothing can be done with one but to compare it.

use ghash::GHash;
use ghash::universal_hash::UniversalHash as _;

use crate::random::{RandomError, random_bytes};

/// Stands for a list of byte strings, under one [`FingerprintKey`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Fingerprint(u128);

/// The secret behind fingerprints.
pub struct FingerprintKey(GHash);

impl FingerprintKey {
    /// A new key.
    ///
    /// # Errors
    /// [`RandomError`].
    pub fn generate() -> Result<Self, RandomError> {
        Ok(Self(GHash::new(&random_bytes::<16>()?.into())))
    }

    /// The fingerprint of `parts`, with their boundaries.
    #[must_use]
    pub fn fingerprint(&self, parts: &[&[u8]]) -> Fingerprint {
        let mut state = self.0.clone();
        for part in parts {
            state.update_padded(part);
            // Never zero, as GHASH ignores leading zeros.
            state.update_padded(&(part.len() as u128 + 1).to_le_bytes());
        }
        Fingerprint(u128::from_le_bytes(state.finalize().into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zeros_boundaries_and_the_key_all_count() {
        let key = FingerprintKey::generate().unwrap();
        let lists: [&[&[u8]]; 7] =
            [&[b"ab"], &[b"a", b"b"], &[b"", b"ab"], &[b"ab\0"], &[&[0; 16]], &[&[0; 32]], &[]];
        for one in lists {
            for other in lists {
                assert_eq!(key.fingerprint(one) == key.fingerprint(other), one == other);
            }
        }
        let other_key = FingerprintKey::generate().unwrap();
        assert!(other_key.fingerprint(lists[0]) != key.fingerprint(lists[0]));
    }
}
