//! Signatures that this process has made or verified, and that it is about to meet again.
//!
//! That a key has signed a message holds in every channel and under every configuration, so the process
//! has one list, of a fixed size. Whether the key's identity is valid is checked each time.

use std::num::NonZeroUsize;
use std::sync::LazyLock;

use lru::LruCache;
use parking_lot::Mutex;
use weft_crypto::PublicKey;
use weft_crypto::fingerprint::{Fingerprint, FingerprintKey};

/// Those of the last seconds at full load; 1.5 MiB.
const CAPACITY: NonZeroUsize = NonZeroUsize::MIN.saturating_add(16_383);

pub(crate) static KNOWN: LazyLock<KnownSignatures> = LazyLock::new(KnownSignatures::new);

/// The fingerprint of key, message and signature, under the signature's last bytes: an unknown
/// signature costs no pass over its message.
pub(crate) struct KnownSignatures {
    /// Without random bytes nothing is remembered.
    secret: Option<FingerprintKey>,
    known: Mutex<LruCache<[u8; 8], Fingerprint>>,
}

impl KnownSignatures {
    fn new() -> Self {
        let known = Mutex::new(LruCache::sparse(CAPACITY));
        Self { secret: FingerprintKey::generate().ok(), known }
    }

    pub(crate) fn add(&self, key: &PublicKey, message: &[u8], signature: &[u8]) {
        if let Some((end, statement)) =
            signature.last_chunk().zip(self.statement(key, message, signature))
        {
            self.known.lock().put(*end, statement);
        }
    }

    /// Whether it was added. This removes it, so the next call must verify the signature.
    pub(crate) fn take(&self, key: &PublicKey, message: &[u8], signature: &[u8]) -> bool {
        let known = signature.last_chunk::<8>().and_then(|end| self.known.lock().pop(end));
        known.is_some() && known == self.statement(key, message, signature)
    }

    fn statement(&self, key: &PublicKey, message: &[u8], signature: &[u8]) -> Option<Fingerprint> {
        Some(self.secret.as_ref()?.fingerprint(&[key.spki_der(), message, signature]))
    }
}

#[cfg(test)]
mod tests {
    use weft_crypto::PrivateKey;

    use super::*;

    fn key() -> PublicKey {
        PrivateKey::generate().unwrap().public_key().clone()
    }

    #[test]
    fn a_signature_is_known_once_and_for_its_key_and_message_only() {
        let (known, own, other) = (KnownSignatures::new(), key(), key());
        for (key, message, signature, expected) in [
            (&other, "message", "signature", false),
            (&own, "messages", "signature", false),
            (&own, "message", "another", false),
            (&own, "message", "another signature", false),
            (&own, "message", "signature", true),
        ] {
            known.add(&own, b"message", b"signature");
            assert_eq!(known.take(key, message.as_bytes(), signature.as_bytes()), expected);
        }
        assert!(!known.take(&own, b"message", b"signature"));
    }

    #[test]
    fn the_oldest_are_forgotten() {
        let (known, key) = (KnownSignatures::new(), key());
        for number in 0..=CAPACITY.get() {
            known.add(&key, b"", &number.to_le_bytes());
        }
        assert!(!known.take(&key, b"", &0_usize.to_le_bytes()));
        assert!(known.take(&key, b"", &1_usize.to_le_bytes()));
    }
}
