//! The rules of a remote signer's settings.

use std::path::Path;

use super::{Check, resolve, resolve_tls};
use crate::{Settings, SettingsError, SignerSettings, SignerVault};

impl Settings for SignerSettings {
    fn validate(&self) -> Result<(), SettingsError> {
        let mut check = Check::default();
        check.address("listen", &self.listen);
        check.tls(&self.tls);
        check.operations(&self.operations);
        check.limits(&self.limits);
        check.logging(&self.logging);
        let has_store = check.key_store(self);
        if !(self.client_keys && self.keys.is_empty()) {
            check.names("keys", self.keys.iter().map(|key| key.name.as_str()).collect());
        }
        for (index, key) in self.keys.iter().enumerate() {
            if !has_store {
                check.set(&format!("keys[{index}].key"), &key.key);
            }
            check.filled(&format!("keys[{index}].clients"), &key.clients);
        }
        check.finish()
    }

    fn resolve_paths(&mut self, base: &Path) {
        let keys = self.keys.iter_mut().map(|one| &mut one.key);
        resolve(base, keys.chain([&mut self.logging.file.path]));
        resolve(base, [&mut self.pkcs11.module, &mut self.pkcs11.pin_file]);
        resolve(base, self.vault.root_cas.iter_mut().chain([&mut self.vault.token_file]));
        resolve_tls(base, &mut self.tls, &mut self.operations);
    }
}

impl Check {
    /// Returns whether a signer has Vault or a token.
    fn key_store(&mut self, settings: &SignerSettings) -> bool {
        let SignerSettings { vault, pkcs11, .. } = settings;
        let (has_vault, has_token) =
            (!vault.address.is_empty(), !pkcs11.module.as_os_str().is_empty());
        if has_vault {
            self.set("vault.tokenFile", &vault.token_file);
            self.text("vault.mount", &vault.mount);
            if !SignerVault::is_protected(&vault.address) {
                self.problem("vault.address", SignerVault::UNPROTECTED);
            }
        }
        if has_token {
            self.text("pkcs11.token", &pkcs11.token);
            self.set("pkcs11.pinFile", &pkcs11.pin_file);
        }
        if has_vault && has_token {
            self.problem("pkcs11.module", "excludes vault.address");
        }
        if settings.client_keys && !has_vault && !has_token {
            self.problem("clientKeys", "needs vault.address or pkcs11.module");
        }
        has_vault || has_token
    }
}
