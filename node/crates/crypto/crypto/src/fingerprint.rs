//! Recognizes bytes that this process has seen, several times faster than SHA-256 would.
//!
//! A fingerprint is GHASH under a random key. Two different inputs of n blocks of 16 bytes collide with
//! a probability of at most n / 2¹²⁸, however they are chosen (McGrew and Viega, "The Security and
//! Performance of the Galois/Counter Mode of Operation", 2004). That holds only while fingerprints are
//! secret, so nothing can be done with one but to compare it.
//!
//! That use of GHASH is our own design. So in a process [without key tables](crate::limit_key_tables),
//! a fingerprint is the first half of AWS-LC's HMAC-SHA-256 instead.

use aws_lc_rs::hmac;
use ghash::GHash;
use ghash::universal_hash::UniversalHash as _;

use crate::random::{RandomError, system_bytes};

/// Stands for a list of byte strings, under one [`FingerprintKey`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Fingerprint(u128);

/// The secret behind fingerprints.
pub struct FingerprintKey {
    ghash: GHash,
    hmac: hmac::Key,
}

impl FingerprintKey {
    /// A new key.
    ///
    /// # Errors
    /// [`RandomError`].
    pub fn generate() -> Result<Self, RandomError> {
        let ghash = GHash::new(&system_bytes::<16>()?.into());
        let hmac = hmac::Key::new(hmac::HMAC_SHA256, &system_bytes::<32>()?);
        Ok(Self { ghash, hmac })
    }

    /// The fingerprint of `parts`, with their boundaries.
    #[must_use]
    pub fn fingerprint(&self, parts: &[&[u8]]) -> Fingerprint {
        if weft_curve::allows_tables() { self.by_ghash(parts) } else { self.by_hmac(parts) }
    }

    fn by_hmac(&self, parts: &[&[u8]]) -> Fingerprint {
        let mut state = hmac::Context::with_key(&self.hmac);
        for part in parts {
            state.update(&(part.len() as u64).to_le_bytes());
            state.update(part);
        }
        let tag = state.sign();
        Fingerprint(u128::from_le_bytes(std::array::from_fn(|index| tag.as_ref()[index])))
    }

    fn by_ghash(&self, parts: &[&[u8]]) -> Fingerprint {
        let mut state = self.ghash.clone();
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
                assert_eq!(key.by_hmac(one) == key.by_hmac(other), one == other);
            }
        }
        let other_key = FingerprintKey::generate().unwrap();
        assert!(other_key.fingerprint(lists[0]) != key.fingerprint(lists[0]));
        assert!(other_key.by_hmac(lists[0]) != key.by_hmac(lists[0]));
        assert!(key.fingerprint(lists[0]) == key.by_ghash(lists[0]));
    }
}
