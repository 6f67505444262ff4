//! Where a signer finds and creates the keys that have no file.

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use weft_crypto::PrivateKey;
use weft_settings::{SignerSettings, SignerToken};

use crate::error::KeystoreError;
use crate::pkcs11;
use crate::vault::Vault;

/// Vault's transit engine, or a PKCS#11 token. A key is opened at its first use, so that a signer starts
/// while they are away.
pub struct KeyStore {
    place: Place,
    opened: Mutex<HashMap<String, PrivateKey>>,
}

enum Place {
    Vault(Arc<Vault>),
    Token(SignerToken),
}

impl fmt::Debug for KeyStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KeyStore").finish_non_exhaustive()
    }
}

impl KeyStore {
    /// The store that the settings name, if any.
    ///
    /// # Errors
    /// [`KeystoreError`] if the CAs of Vault's certificate cannot be read.
    pub fn of(settings: &SignerSettings) -> Result<Option<Self>, KeystoreError> {
        let place = if !settings.vault.address.is_empty() {
            Place::Vault(Vault::new(settings.vault.clone())?)
        } else if !settings.pkcs11.module.as_os_str().is_empty() {
            Place::Token(settings.pkcs11.clone())
        } else {
            return Ok(None);
        };
        Ok(Some(Self { place, opened: Mutex::default() }))
    }

    pub(crate) fn open(&self, name: &str) -> Result<PrivateKey, KeystoreError> {
        if let Some(key) = self.opened.lock().get(name) {
            return Ok(key.clone());
        }
        let key = match &self.place {
            Place::Vault(vault) => vault.open(name)?,
            Place::Token(token) => pkcs11::open_labelled(token, name)?,
        };
        self.opened.lock().insert(name.to_owned(), key.clone());
        Ok(key)
    }

    /// Creates a key of P-256, unless one has this name.
    pub(crate) fn create(&self, name: &str) -> Result<PrivateKey, KeystoreError> {
        match &self.place {
            Place::Vault(vault) => vault.create(name)?,
            Place::Token(token) => pkcs11::create(token, name)?,
        }
        self.open(name)
    }
}
