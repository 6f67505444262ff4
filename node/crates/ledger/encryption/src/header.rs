//! The data key of a store, and its form beside the store.

use weft_base::format::WEFT_VERSION;
use weft_base::{Format, FormatError, report};
use weft_crypto::{RandomError, Suite, random_bytes};
use zeroize::Zeroizing;

use crate::cipher::Cipher;
use crate::scope::Scope;

const FORMAT: Format = Format::new("the data key", 2);

/// The failure of a [`WrappingKey`].
pub type WrapError = Box<dyn std::error::Error + Send + Sync>;

/// A key of the user's that encrypts data keys. It may be outside of the process.
pub trait WrappingKey: Send + Sync {
    /// Encrypts `key`, and authenticates it together with `associated`. A holder that has several
    /// ciphers uses that of `suite`.
    ///
    /// # Errors
    /// The failure of the key's holder.
    fn wrap_key(&self, suite: Suite, associated: &[u8], key: &[u8]) -> Result<Vec<u8>, WrapError>;

    /// The inverse; `None` if another key has wrapped it, or anything was changed.
    ///
    /// # Errors
    /// The failure of the key's holder.
    fn unwrap_key(
        &self,
        suite: Suite,
        associated: &[u8],
        wrapped: &[u8],
    ) -> Result<Option<Zeroizing<Vec<u8>>>, WrapError>;
}

/// A wrapping key whose bytes the process has read. It encrypts as data keys do.
pub struct FileKey(Zeroizing<Vec<u8>>);

impl FileKey {
    /// The key of these random bytes; `None` for fewer than 16.
    #[must_use]
    pub fn new(secret: &[u8]) -> Option<Self> {
        (secret.len() >= 16).then(|| Self(secret.to_vec().into()))
    }
}

impl WrappingKey for FileKey {
    fn wrap_key(&self, suite: Suite, associated: &[u8], key: &[u8]) -> Result<Vec<u8>, WrapError> {
        Ok(Cipher::new(suite, &self.0).seal(associated, key)?)
    }

    fn unwrap_key(
        &self,
        suite: Suite,
        associated: &[u8],
        wrapped: &[u8],
    ) -> Result<Option<Zeroizing<Vec<u8>>>, WrapError> {
        Ok(Cipher::new(suite, &self.0).open(associated, wrapped).map(Zeroizing::new))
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
    pub(crate) suite: Suite,
    pub(crate) scope: Scope,
    pub(crate) secret: Zeroizing<Vec<u8>>,
}

impl DataKey {
    /// 256 random bits for a new store.
    ///
    /// # Errors
    /// [`HeaderError::Random`].
    pub fn generate(suite: Suite, scope: Scope) -> Result<Self, HeaderError> {
        let secret = Zeroizing::new(random_bytes::<32>().map_err(HeaderError::Random)?);
        Ok(Self { suite, scope, secret: secret.to_vec().into() })
    }

    /// Its header under a key of the user's.
    ///
    /// # Errors
    /// [`HeaderError::Holder`].
    pub fn wrap(&self, key: &dyn WrappingKey) -> Result<Header, HeaderError> {
        let Self { suite, scope, .. } = *self;
        let line = match suite {
            Suite::P256Sha256 => format!("{} {WEFT_VERSION}\n", beginning(suite, scope)),
            Suite::Sm2Sm3 => format!("{}\n", beginning(suite, scope)),
        };
        let wrapped = key.wrap_key(suite, line.as_bytes(), &self.secret);
        Ok(Header { suite, scope, line, wrapped: wrapped.map_err(HeaderError::Holder)? })
    }
}

/// A wrapped data key. Stored: a line with the cipher, the version and the scope, then the wrapped
/// key, whose tag covers that line.
#[derive(Clone, Debug)]
pub struct Header {
    suite: Suite,
    scope: Scope,
    /// With its line feed.
    line: String,
    wrapped: Vec<u8>,
}

/// The first four words of the line. Version 2 differs from version 1 only in its cipher.
fn beginning(suite: Suite, scope: Scope) -> String {
    match suite {
        Suite::P256Sha256 => format!("weft AES-256-GCM 2 {scope}"),
        Suite::Sm2Sm3 => format!("weft SM4-GCM 1 {scope}"),
    }
}

/// The first line of every version has the words `weft CIPHER VERSION SCOPE`. From version 2 on,
/// the version of Weft follows.
fn check_version(words: &[&str]) -> Result<(), HeaderError> {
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
        let end = stored.iter().position(|byte| *byte == b'\n').ok_or(HeaderError::Unknown)?;
        let (line, wrapped) = stored.split_at(end + 1);
        let line = String::from_utf8_lossy(line).into_owned();
        let words: Vec<&str> = line.trim_end().split(' ').collect();
        check_version(&words)?;
        let found = words.get(..4).unwrap_or_default().join(" ");
        let mut kinds = Suite::ALL.iter().flat_map(|suite| Scope::ALL.map(|scope| (*suite, scope)));
        let kind = kinds.find(|(suite, scope)| beginning(*suite, *scope) == found);
        let (suite, scope) = kind.ok_or(HeaderError::Unknown)?;
        Ok(Self { suite, scope, line, wrapped: wrapped.to_vec() })
    }

    /// The stored form.
    #[must_use]
    pub fn to_stored(&self) -> Vec<u8> {
        [self.line.as_bytes(), &self.wrapped].concat()
    }

    /// The suite whose algorithms encrypt the store.
    #[must_use]
    pub fn suite(&self) -> Suite {
        self.suite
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
            let found = key.unwrap_key(self.suite, self.line.as_bytes(), &self.wrapped);
            if let Some(secret) = found.map_err(HeaderError::Holder)? {
                return Ok((DataKey { suite: self.suite, scope: self.scope, secret }, position));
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
        let newer = Header::from_stored(b"weft AES-GCM 3 all 9.0.0\n\xff\x00").unwrap_err();
        assert!(newer.to_string().contains("use Weft 9.0.0"), "{newer}");
        for damaged in
            [&b""[..], b"weft SM4-GCM x all\n", b"weft SM4-GCM 1 some\n", b"weft DES 2 all 0.3.0\n"]
        {
            assert!(matches!(Header::from_stored(damaged), Err(HeaderError::Unknown)));
        }
    }
}
