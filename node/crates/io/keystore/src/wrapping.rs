//! The user's keys that wrap the data keys of ledgers.

use std::path::Path;

use weft_encryption::{FileKey, WrappingKey};
use weft_keyfile::read_secret;
use zeroize::Zeroizing;

use crate::error::KeystoreError;
use crate::pkcs11;
use crate::uri::Uri;

/// The keys of one file, which has one in each line: at least 32 hexadecimal digits, or the
/// `pkcs11:` URI of an AES key. The first is the current one, the others are its predecessors.
pub struct WrappingKeys {
    current: Box<dyn WrappingKey>,
    earlier: Vec<Box<dyn WrappingKey>>,
}

impl WrappingKeys {
    /// Reads the file. It blocks while a token is asked.
    ///
    /// # Errors
    /// [`KeystoreError`].
    pub fn open(path: &Path) -> Result<Self, KeystoreError> {
        let text = read_secret(path)?;
        let lines = (1..).zip(text.lines().map(str::trim)).filter(|(_, line)| !line.is_empty());
        let mut keys = lines.map(|(number, line)| match line.strip_prefix("pkcs11:") {
            Some(uri) => pkcs11::open_secret(Uri::parse(uri, path.parent().unwrap_or(path))?),
            None => from_digits(line).ok_or(KeystoreError::WrappingKey { line: number }),
        });
        let current = keys.next().ok_or(KeystoreError::WrappingKey { line: 1 })??;
        Ok(Self { current, earlier: keys.collect::<Result<_, _>>()? })
    }

    /// The key that wraps.
    #[must_use]
    pub fn current(&self) -> &dyn WrappingKey {
        &*self.current
    }

    /// The keys that unwrap, the current one first.
    pub fn all(&self) -> impl Iterator<Item = &dyn WrappingKey> {
        [&self.current].into_iter().chain(&self.earlier).map(|key| &**key as &dyn WrappingKey)
    }
}

fn from_digits(digits: &str) -> Option<Box<dyn WrappingKey>> {
    let mut secret = Zeroizing::new(vec![0; digits.len() / 2]);
    hex::decode_to_slice(digits, &mut secret).ok()?;
    Some(Box::new(FileKey::new(&secret)?))
}
