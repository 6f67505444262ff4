//! The data key of a store, and its form beside the store.

use weft_base::report;
use weft_crypto::{RandomError, random_bytes};
use zeroize::Zeroizing;

use crate::cipher::Cipher;
use crate::scope::Scope;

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
    #[error("its data key is damaged, or of a later version")]
    Unknown,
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
    format!("weft SM4-GCM 1 {scope}\n")
}

impl Header {
    /// Reads the stored form.
    ///
    /// # Errors
    /// [`HeaderError::Unknown`].
    pub fn from_stored(stored: &[u8]) -> Result<Self, HeaderError> {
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
