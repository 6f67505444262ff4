//! Sealing: AES-256-GCM under a key of its own for every message, derived by HKDF-SHA-256 (RFC 5869) from
//! the user's key, a random salt and the backup's id. The salt precedes the ciphertext.

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::hkdf::{HKDF_SHA256, Salt};
use aws_lc_rs::hmac;
use zeroize::Zeroizing;

use crate::error::ArchiveError;

const SALT: usize = 32;

/// The user's keys: the first seals, and any opens.
#[derive(Clone)]
pub struct Keys(Vec<Zeroizing<Vec<u8>>>);

impl Keys {
    /// Reads lines of 32 or more hexadecimal digits.
    ///
    /// # Errors
    /// [`ArchiveError::Keys`].
    pub fn parse(text: &str) -> Result<Keys, ArchiveError> {
        let key = |line| hex::decode(line).ok().map(Zeroizing::new).filter(|key| key.len() >= 16);
        let keys: Option<Vec<_>> = text.split_whitespace().map(key).collect();
        keys.filter(|keys| !keys.is_empty()).map(Keys).ok_or(ArchiveError::Keys)
    }

    /// Each key by itself.
    pub(crate) fn each(&self) -> impl Iterator<Item = Keys> {
        self.0.iter().map(|key| Keys(vec![key.clone()]))
    }

    /// Compresses and seals a part of the backup of that id.
    pub(crate) fn seal(&self, id: &str, plain: &[u8]) -> Result<Vec<u8>, Unspecified> {
        let mut salt = [0; SALT];
        aws_lc_rs::rand::fill(&mut salt)?;
        let mut sealed = lz4_flex::block::compress_prepend_size(plain);
        let key = derive(self.0.first().ok_or(Unspecified)?, &salt, id)?;
        key.seal_in_place_append_tag(only_nonce(), Aad::empty(), &mut sealed)?;
        Ok([&salt[..], &sealed].concat())
    }

    /// Names content under the first key, hexadecimal. Without the key, nobody finds two contents of one name.
    pub(crate) fn fingerprint(&self, content: &[u8]) -> String {
        let key =
            hmac::Key::new(hmac::HMAC_SHA256, self.0.first().map_or(&[], |key| key.as_slice()));
        hex::encode(&hmac::sign(&key, content).as_ref()[..16])
    }

    /// The reverse of sealing; `None` if no key fits.
    pub(crate) fn open(&self, id: &str, sealed: &[u8]) -> Option<Vec<u8>> {
        let (salt, sealed) = sealed.split_at_checked(SALT)?;
        self.0.iter().find_map(|key| {
            let (key, mut buffer) = (derive(key, salt, id).ok()?, sealed.to_vec());
            let packed = key.open_in_place(only_nonce(), Aad::empty(), &mut buffer).ok()?;
            lz4_flex::block::decompress_size_prepended(packed).ok()
        })
    }
}

fn derive(key: &[u8], salt: &[u8], id: &str) -> Result<LessSafeKey, Unspecified> {
    let (secret, info) =
        (Salt::new(HKDF_SHA256, salt).extract(key), [b"weft backup ", id.as_bytes()]);
    Ok(LessSafeKey::new(UnboundKey::from(secret.expand(&info, &AES_256_GCM)?)))
}

/// Each key seals one message.
fn only_nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; 12])
}
