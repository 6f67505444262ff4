//! Files with private keys, in the clear or encrypted with a password.
//!
//! An encrypted key is a PEM block `ENCRYPTED PRIVATE KEY` ([`pkcs8`]). A line outside of the block,
//! which other programs skip (RFC 7468, 2), names the file whose first line is the password:
//!
//! ```text
//! Password-File: /run/secrets/password
//! -----BEGIN ENCRYPTED PRIVATE KEY-----
//! ```
//!
//! So nodes, CAs and the command line need no setting for it. A relative path starts at the folder
//! of the key file. As the line names a file to read, key files must come from the owner of the
//! process.

pub mod pkcs8;

use std::io::Read as _;
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use lru::LruCache;
use parking_lot::Mutex;
use weft_crypto::{Digest, pem, sha256_parts};
use zeroize::Zeroizing;

use crate::pkcs8::Pkcs8Error;

/// The beginning of the line that names the password's file.
pub const PASSWORD_FILE: &str = "Password-File:";

/// The most that is read of a file with a key or a password, bytes.
const MAX_SECRET: u16 = u16::MAX;

/// Decrypted keys, by the hash of ciphertext and password. Nodes poll their key files, and
/// deriving a key from a password is slow on purpose.
static DECRYPTED: LazyLock<Mutex<LruCache<Digest, Zeroizing<String>>>> =
    LazyLock::new(|| Mutex::new(LruCache::new(NonZero::<usize>::MIN.saturating_add(63))));

/// A key file cannot be used. No variant holds a password.
#[derive(Debug, thiserror::Error)]
pub enum KeyFileError {
    /// A file cannot be read.
    #[error("failed to read {}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: std::io::Error,
    },
    /// The key is encrypted, and its file names no password.
    #[error("failed to decrypt {}: it names no password; add the line `{PASSWORD_FILE} PATH`", .0.display())]
    NoPassword(PathBuf),
    /// The key file names a pipe, a device or a folder.
    #[error("failed to read a password: {} is not a regular file", .0.display())]
    NotRegular(PathBuf),
    /// The first line of a password's file is empty.
    #[error("failed to read a password: the first line of {} is empty", .0.display())]
    EmptyPassword(PathBuf),
    /// The password is wrong, or the encryption is malformed or unknown.
    #[error("failed to decrypt {} with the password in {}", path.display(), password.display())]
    Decrypt {
        /// The key file.
        path: PathBuf,
        /// The password's file.
        password: PathBuf,
        /// The cause.
        source: Pkcs8Error,
    },
}

/// The text of a key file; of an encrypted key, its PEM in the clear.
///
/// # Errors
/// [`KeyFileError`].
pub fn read(path: &Path) -> Result<Zeroizing<String>, KeyFileError> {
    read_with(path, None)
}

/// As [`read`]; `password` takes the place of the file that the key file names.
///
/// # Errors
/// [`KeyFileError`].
pub fn read_with(path: &Path, password: Option<&Path>) -> Result<Zeroizing<String>, KeyFileError> {
    let text = read_secret(path)?;
    let Ok(encrypted) = pem::parse_first(&text, pkcs8::LABEL) else { return Ok(text) };
    let file = match password {
        Some(file) => file.to_owned(),
        None => named_file(path, &text)?,
    };
    let password = read_password(&file)?;

    let id = sha256_parts([&sha256_parts([&encrypted[..]])[..], password.as_bytes()]);
    if let Some(known) = DECRYPTED.lock().get(&id) {
        return Ok(known.clone());
    }
    let key = pkcs8::decrypt(&encrypted, password.as_bytes()).map_err(|source| {
        KeyFileError::Decrypt { path: path.to_owned(), password: file, source }
    })?;
    let key = Zeroizing::new(pem::encode(pem::PRIVATE_KEY, &key));
    DECRYPTED.lock().put(id, key.clone());
    Ok(key)
}

/// The password's file that the key file `path` names in its `text`.
fn named_file(path: &Path, text: &str) -> Result<PathBuf, KeyFileError> {
    let name = text.lines().find_map(|line| line.strip_prefix(PASSWORD_FILE));
    let name = name.ok_or_else(|| KeyFileError::NoPassword(path.to_owned()))?;
    let file = path.with_file_name(name.trim());
    // It is read at each poll, and a pipe or a terminal would block for good.
    match file.metadata().is_ok_and(|found| !found.is_file()) {
        true => Err(KeyFileError::NotRegular(file)),
        false => Ok(file),
    }
}

/// The first line of a file, as `openssl -passin file:` reads it: a carriage return is part of it.
///
/// # Errors
/// [`KeyFileError::Read`], [`KeyFileError::EmptyPassword`].
pub fn read_password(path: &Path) -> Result<Zeroizing<String>, KeyFileError> {
    match read_secret(path)?.split('\n').next() {
        None | Some("") => Err(KeyFileError::EmptyPassword(path.to_owned())),
        Some(line) => Ok(line.to_owned().into()),
    }
}

/// The first 64 KiB of a text file, in one buffer that is cleared.
///
/// # Errors
/// [`KeyFileError::Read`].
pub fn read_secret(path: &Path) -> Result<Zeroizing<String>, KeyFileError> {
    let mut text = Zeroizing::new(String::with_capacity(MAX_SECRET.into()));
    std::fs::File::open(path)
        .and_then(|file| file.take(MAX_SECRET.into()).read_to_string(&mut text))
        .map_err(|source| KeyFileError::Read { path: path.to_owned(), source })?;
    Ok(text)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn a_password_ends_at_the_line_feed() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "a \r\nb").unwrap();
        assert_eq!(*read_password(file.path()).unwrap(), "a \r");
    }

    #[test]
    fn a_key_file_cannot_name_a_device() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let block = pem::encode(pkcs8::LABEL, &[0]);
        std::fs::write(&file, format!("{PASSWORD_FILE} /dev/zero\n{block}")).unwrap();
        assert!(matches!(read(file.path()), Err(KeyFileError::NotRegular(_))));
        // The user may pass one.
        let given = read_with(file.path(), Some(Path::new("/dev/zero")));
        assert!(matches!(given, Err(KeyFileError::Decrypt { .. })));
    }
}
