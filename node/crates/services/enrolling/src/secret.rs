//! Enrollment secrets, which are kept as salted hashes alone (Argon2id, RFC 9106).

use argon2::{Algorithm, Argon2, Block, Params, Version};
use aws_lc_rs::constant_time::verify_slices_are_equal;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use weft_crypto::random_bytes;
use zeroize::Zeroizing;

use crate::error::Refusal;

/// The memory of hashes that are done. The allocator would keep it for each thread, and seldom use it
/// again: guesses would grow the process by hundreds of megabytes.
static SPARE: Mutex<Vec<Vec<Block>>> = Mutex::new(Vec::new());

/// The effort of one guess.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cost {
    kibibytes: u32,
    passes: u32,
}

impl Cost {
    /// For a secret that somebody chose (OWASP, Password Storage Cheat Sheet).
    pub(crate) const CHOSEN: Self = Self { kibibytes: 19 * 1024, passes: 2 };
    /// For one of [`generate_secret`]: 128 random bits are beyond guessing at any speed.
    pub(crate) const GENERATED: Self = Self { kibibytes: 8, passes: 1 };

    fn hash(self, secret: &str, salt: &str) -> Result<String, Refusal> {
        let (mut hash, mut memory) = ([0; 32], SPARE.lock().pop().unwrap_or_default());
        memory.resize(memory.len().max(self.kibibytes as usize), Block::default());
        Params::new(self.kibibytes, self.passes, 1, None)
            .map(|params| Argon2::new(Algorithm::Argon2id, Version::V0x13, params))
            .and_then(|argon| {
                let (secret, salt) = (secret.as_bytes(), salt.as_bytes());
                argon.hash_password_into_with_memory(secret, salt, &mut hash, &mut memory)
            })
            .map_err(|_| Refusal::Secret)?;
        SPARE.lock().push(memory);
        Ok(hex::encode(hash))
    }
}

/// A new secret of 32 hexadecimal digits.
///
/// # Errors
/// [`Refusal::Secret`].
pub fn generate_secret() -> Result<Zeroizing<String>, Refusal> {
    Ok(hex::encode(random_bytes::<16>().map_err(|_| Refusal::Secret)?).into())
}

/// What is kept of a secret.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SecretHash {
    cost: Cost,
    salt: String,
    hash: String,
}

impl SecretHash {
    pub(crate) fn new(secret: &str, cost: Cost) -> Result<Self, Refusal> {
        let salt = generate_secret()?.to_string();
        Ok(Self { cost, hash: cost.hash(secret, &salt)?, salt })
    }
}

/// Whether `secret` is the one that is `kept`. A no takes about the same time whatever is kept, and
/// if nothing is.
pub(crate) fn verify(kept: Option<&SecretHash>, secret: &str) -> Result<bool, Refusal> {
    if let Some(SecretHash { cost, salt, hash }) = kept {
        let is_right =
            verify_slices_are_equal(cost.hash(secret, salt)?.as_bytes(), hash.as_bytes()).is_ok();
        if is_right || *cost == Cost::CHOSEN {
            return Ok(is_right);
        }
    }
    SecretHash::new(secret, Cost::CHOSEN).map(|_| false)
}
