//! The data key of a store, and its form beside the store.

use weft_base::{Format, FormatError, report};
use weft_crypto::{RandomError, random_bytes};
use zeroize::Zeroizing;

use crate::cipher::Cipher;
use crate::scope::Scope;

const FORMAT: Format = Format::new("the data key", 1);

/// The failure of a [`WrappingKey`].
pub type WrapError = Box<dyn std::error::Error + Send + Sync>;

/// A key of the user's that encrypts data keys. It may be outside of the process.
pub trait WrappingKey: Send + Sync {
    /// Encrypts `key`, and authenticates it together with `associated`.
    ///
    /// # Errors
    /// The failure of the key's holder.
    fn wrap_key(&self, associated: &[u8], key: &[u8]) -> Result<Vec<u8>, WrapError>;

    /// The inverse; `None` if another key has wrapped it, or anything was changed.
    ///
    /// # Errors
    /// The failure of the key's holder.
    fn unwrap_key(
        &self,
        associated: &[u8],
        wrapped: &[u8],
    ) -> Result<Option<Zeroizing<Vec<u8>>>, WrapError>;
}

/// A wrapping key whose bytes the process has read. It encrypts as data keys do.
pub struct FileKey(Cipher);

impl FileKey {
    /// The key of these random bytes; `None` for fewer than 16.
    #[must_use]
    pub fn new(secret: &[u8]) -> Option<Self> {
        (secret.len() >= 16).then(|| Self(Cipher::new(secret)))
    }
}

impl WrappingKey for FileKey {
    fn wrap_key(&self, associated: &[u8], key: &[u8]) -> Result<Vec<u8>, WrapError> {
        Ok(self.0.seal(associated, key)?)
    }

    fn unwrap_key(
        &self,
        associated: &[u8],
        wrapped: &[u8],
    ) -> Result<Option<Zeroizing<Vec<u8>>>, WrapError> {
        Ok(self.0.open(associated, wrapped).map(Zeroizing::new))
    }
}

/// A data key cannot be created or recovered.
#[derive(Debug, thiserror::Error)]
pub enum HeaderError {
    /// The bytes are not a header.
    #[error("its data key is damaged")]
    Unknown,
    /// A newer Weft wrote the header.
    #[error(transparent)]
    Format(FormatError),
    /// No key unwraps the data key.
    #[error("none of the keys decrypts its data key")]
    WrongKey,
    /// The holder of a key failed.
    #[error("the holder of a key failed: {}", report(.0.as_ref()))]
    Holder(WrapError),
    /// There is no new key.
    #[error(transparent)]
    Random(RandomError),
}

/// The secret of one store, and what it encrypts.
pub struct DataKey {
    pub(crate) scope: Scope,
    pub(crate) secret: Zeroizing<Vec<u8>>,
}

impl DataKey {
    /// 256 random bits for a new store.
    ///
    /// # Errors
    /// [`HeaderError::Random`].
    pub fn generate(scope: Scope) -> Result<Self, HeaderError> {
        let secret = Zeroizing::new(random_bytes::<32>().map_err(HeaderError::Random)?);
        Ok(Self { scope, secret: secret.to_vec().into() })
    }

    /// Its header under a key of the user's.
    ///
    /// # Errors
    /// [`HeaderError::Holder`].
    pub fn wrap(&self, key: &dyn WrappingKey) -> Result<Header, HeaderError> {
        let wrapped = key.wrap_key(first_line(self.scope).as_bytes(), &self.secret);
        Ok(Header { scope: self.scope, wrapped: wrapped.map_err(HeaderError::Holder)? })
    }
}

/// A wrapped data key. Stored: a line with the version and the scope, then the wrapped key, whose
/// tag covers that line.
#[derive(Clone, Debug)]
pub struct Header {
    scope: Scope,
    wrapped: Vec<u8>,
}

fn first_line(scope: Scope) -> String {
    format!("weft SM4-GCM {} {scope}\n", FORMAT.version())
}

/// The first line of every version has the words `weft CIPHER VERSION SCOPE`. From version 2 on,
/// the version of Weft follows.
fn check_version(stored: &[u8]) -> Result<(), HeaderError> {
    let line = stored.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let line = String::from_utf8_lossy(line);
    let words: Vec<&str> = line.split(' ').collect();
    let ["weft", _cipher, version, ..] = words[..] else { return Err(HeaderError::Unknown) };
    let found = version.parse().map_err(|_| HeaderError::Unknown)?;
    FORMAT.check(found, words.get(4).copied()).map_err(HeaderError::Format)
}

impl Header {
    /// Reads the stored form.
    ///
    /// # Errors
    /// [`HeaderError::Format`], [`HeaderError::Unknown`].
    pub fn from_stored(stored: &[u8]) -> Result<Self, HeaderError> {
        check_version(stored)?;
        let read = |scope| {
            let wrapped = stored.strip_prefix(first_line(scope).as_bytes())?;
            Some(Self { scope, wrapped: wrapped.to_vec() })
        };
        [Scope::PrivateData, Scope::All].into_iter().find_map(read).ok_or(HeaderError::Unknown)
    }

    /// The stored form.
    #[must_use]
    pub fn to_stored(&self) -> Vec<u8> {
        [first_line(self.scope).as_bytes(), &self.wrapped].concat()
    }

    /// What the data key encrypts.
    #[must_use]
    pub fn scope(&self) -> Scope {
        self.scope
    }

    /// The data key, and the position of the first of `keys` that unwraps it.
    ///
    /// # Errors
    /// [`HeaderError::WrongKey`], [`HeaderError::Holder`].
    pub fn open<'a>(
        &self,
        keys: impl IntoIterator<Item = &'a dyn WrappingKey>,
    ) -> Result<(DataKey, usize), HeaderError> {
        for (position, key) in keys.into_iter().enumerate() {
            let found = key.unwrap_key(first_line(self.scope).as_bytes(), &self.wrapped);
            if let Some(secret) = found.map_err(HeaderError::Holder)? {
                return Ok((DataKey { scope: self.scope, secret }, position));
            }
        }
        Err(HeaderError::WrongKey)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_newer_header_differs_from_a_damaged_one() {
        let newer = Header::from_stored(b"weft AES-GCM 2 all 9.0.0\n\xff\x00").unwrap_err();
        assert!(newer.to_string().contains("use Weft 9.0.0"), "{newer}");
        for damaged in [&b""[..], b"weft SM4-GCM x all\n", b"weft SM4-GCM 1 some\n"] {
            assert!(matches!(Header::from_stored(damaged), Err(HeaderError::Unknown)));
        }
    }
}
