//! A seed under a passphrase: Argon2id (RFC 9106) makes the key of AES-256-GCM.

use argon2::{Algorithm, Argon2, Block, Params, Version};
use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use serde::{Deserialize, Serialize};
use weft_coin::Hex;
use weft_crypto::{RandomError, random_bytes};
use zeroize::{Zeroize, Zeroizing};

/// The seed of a mnemonic (BIP 39).
pub(crate) type Seed = Zeroizing<[u8; 64]>;

/// The second recommendation of RFC 9106, section 4.
const COST: Cost = Cost { kibibytes: 64 * 1024, passes: 3, lanes: 4 };
/// What a file may ask for.
const MAX_COST: Cost = Cost { kibibytes: 2 * 1024 * 1024, passes: 16, lanes: 16 };

/// A seed that cannot be sealed or opened.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum SealError {
    /// The system has no random numbers.
    #[error("failed to seal the keys")]
    Random(#[source] RandomError),
    /// The passphrase is empty.
    #[error("the passphrase is empty")]
    Empty,
    /// The file's parameters are too small for Argon2id, or would exhaust the machine.
    #[error("the cost of the passphrase's hash is out of range")]
    Cost,
    /// The cipher refuses.
    #[error("the passphrase is wrong, or the file was altered")]
    Cipher,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(crate) struct Sealed {
    argon2id: Cost,
    salt: Hex<[u8; 16]>,
    nonce: Hex<[u8; 12]>,
    aes256_gcm: Hex<([u8; 64], [u8; 16])>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Cost {
    kibibytes: u32,
    passes: u32,
    lanes: u32,
}

impl Sealed {
    /// Seals `seed`. It opens only beside the same `context`.
    pub(crate) fn new(seed: &Seed, passphrase: &str, context: &[u8]) -> Result<Sealed, SealError> {
        if passphrase.is_empty() {
            return Err(SealError::Empty);
        }
        let salt = random_bytes().map_err(SealError::Random)?;
        let nonce = random_bytes().map_err(SealError::Random)?;
        let (key, mut text) = (COST.key(passphrase, &salt)?, seed.clone());
        let once = Nonce::assume_unique_for_key(nonce);
        let tag = key.seal_in_place_separate_tag(once, Aad::from(context), &mut *text);
        let tag = tag.ok().and_then(|tag| tag.as_ref().try_into().ok()).ok_or(SealError::Cipher)?;
        Ok(Sealed {
            argon2id: COST,
            salt: Hex(salt),
            nonce: Hex(nonce),
            aes256_gcm: Hex((*text, tag)),
        })
    }

    pub(crate) fn open(&self, passphrase: &str, context: &[u8]) -> Result<Seed, SealError> {
        let key = self.argon2id.key(passphrase, &self.salt.0)?;
        let (Hex((text, tag)), mut seed) = (&self.aes256_gcm, Seed::new([0; 64]));
        let nonce = Nonce::assume_unique_for_key(self.nonce.0);
        let opened = key.open_separate_gather(nonce, Aad::from(context), text, tag, &mut *seed);
        opened.map(|()| seed).map_err(|_| SealError::Cipher)
    }
}

impl Cost {
    fn key(self, passphrase: &str, salt: &[u8]) -> Result<LessSafeKey, SealError> {
        let Cost { kibibytes, passes, lanes } = self;
        if kibibytes > MAX_COST.kibibytes || passes > MAX_COST.passes || lanes > MAX_COST.lanes {
            return Err(SealError::Cost);
        }
        let params = Params::new(kibibytes, passes, lanes, None).map_err(|_| SealError::Cost)?;
        let mut memory = vec![Block::default(); params.block_count()];
        let mut key = Zeroizing::new([0; 32]);
        let hashed = Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
            .hash_password_into_with_memory(passphrase.as_bytes(), salt, &mut *key, &mut memory);
        // The key follows from the last blocks.
        memory.iter_mut().for_each(|block| block.as_mut().zeroize());
        hashed.map_err(|_| SealError::Cost)?;
        UnboundKey::new(&AES_256_GCM, &*key).map(LessSafeKey::new).map_err(|_| SealError::Cipher)
    }
}
