//! The algorithms of each suite, under one secret.

use aws_lc_rs::aead::{self, AES_256_GCM, Aad, LessSafeKey, UnboundKey};
use aws_lc_rs::hmac::{self, HMAC_SHA256};
use weft_crypto::Suite;
use weft_gm::{sm3, sm4};
use zeroize::Zeroizing;

/// The output of both HMACs.
pub(crate) type Mac = [u8; 32];
/// The tag of both ciphers.
pub(crate) type Tag = [u8; 16];

/// A secret, from which the keys of single messages are derived.
pub(crate) enum Secret {
    Sha256(Box<hmac::Key>),
    Sm3(Box<sm3::Hmac>),
}

impl Secret {
    pub(crate) fn new(suite: Suite, secret: &[u8]) -> Self {
        match suite {
            Suite::P256Sha256 => Self::Sha256(Box::new(hmac::Key::new(HMAC_SHA256, secret))),
            Suite::Sm2Sm3 => Self::Sm3(Box::new(sm3::Hmac::new(secret))),
        }
    }

    /// The HMAC of the concatenated parts.
    pub(crate) fn mac(&self, parts: &[&[u8]]) -> Mac {
        match self {
            Self::Sha256(key) => {
                let mut context = hmac::Context::with_key(key);
                parts.iter().for_each(|part| context.update(part));
                let tag = context.sign();
                std::array::from_fn(|at| tag.as_ref()[at])
            }
            Self::Sm3(key) => key.tag(parts),
        }
    }

    /// Encrypts in place, under the key that the parts of `name` derive. A name must not be used twice.
    pub(crate) fn seal(&self, name: &[&[u8]], associated: &[u8], data: &mut [u8]) -> Option<Tag> {
        let derived = Zeroizing::new(self.mac(name));
        match self {
            Self::Sha256(_) => {
                let (key, nonce) = aes_gcm(&derived)?;
                let tag =
                    key.seal_in_place_separate_tag(nonce, Aad::from(associated), data).ok()?;
                tag.as_ref().try_into().ok()
            }
            Self::Sm3(_) => {
                let (key, nonce) = sm4_gcm(&derived);
                Some(key.seal(&nonce, associated, data))
            }
        }
    }

    /// The inverse of [`Self::seal`], for the ciphertext followed by its tag.
    pub(crate) fn open(&self, name: &[&[u8]], associated: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
        let derived = Zeroizing::new(self.mac(name));
        let (ciphertext, tag): (_, &Tag) = sealed.split_last_chunk()?;
        match self {
            Self::Sha256(_) => {
                let (key, nonce) = aes_gcm(&derived)?;
                let mut plain = sealed.to_vec();
                key.open_in_place(nonce, Aad::from(associated), &mut plain).ok()?;
                plain.truncate(ciphertext.len());
                Some(plain)
            }
            Self::Sm3(_) => {
                let (key, nonce) = sm4_gcm(&derived);
                let mut plain = ciphertext.to_vec();
                key.open(&nonce, associated, &mut plain, tag).ok().map(|()| plain)
            }
        }
    }
}

/// The key takes all derived bytes. It encrypts one message, so a fixed nonce never repeats under it.
fn aes_gcm(derived: &Mac) -> Option<(LessSafeKey, aead::Nonce)> {
    let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, derived).ok()?);
    Some((key, aead::Nonce::assume_unique_for_key([0; aead::NONCE_LEN])))
}

/// The nonce follows the key in the derived bytes.
fn sm4_gcm(derived: &Mac) -> (sm4::Gcm, sm4::Nonce) {
    let key: Zeroizing<sm4::Key> = Zeroizing::new(std::array::from_fn(|at| derived[at]));
    (sm4::Gcm::new(&key), std::array::from_fn(|at| derived[key.len() + at]))
}
