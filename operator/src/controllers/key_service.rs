//! How the operator reaches a group's signer. It dials the signer's Service, and never an address from a
//! Secret.

use weft_crypto::reference::{KeyReference, SignerAccess};
use weft_crypto::{KeyError, PrivateKey};
use weft_model::text::report;
use weft_objects::identity::{KeyPlace, KeyService, SignerCa};
use weft_objects::names::{Group, port};

use super::context::{Context, Unstored};
use super::stores::find;

/// The signer of one group.
#[derive(Clone)]
pub struct GroupSigner {
    ca: SignerCa,
    dialled: String,
    unstored: Unstored,
}

/// Where the existing keys of a group are. The cache may lag, so it does not say where new ones belong.
pub fn cached(context: &Context, namespace: &str, group: &Group) -> KeyPlace {
    let secret = find(&context.stores.secrets, namespace, &group.signer_tls());
    let ca = secret.and_then(|secret| SignerCa::read(group, secret.data.as_ref()?).ok());
    ca.map(|ca| KeyPlace::at(GroupSigner::new(context, namespace, group, ca))).unwrap_or_default()
}

impl GroupSigner {
    /// The signer with this CA.
    pub fn new(context: &Context, namespace: &str, group: &Group, ca: SignerCa) -> Self {
        let host = context.stores.host_of(namespace, &group.signer());
        let dialled = format!("{host}:{}", port::SIGNER);
        Self { ca, dialled, unstored: context.unstored_keys.clone() }
    }

    /// Notes the references that Secrets have. Their holders get another key the next time.
    pub fn note_stored(&self, references: &[KeyReference]) {
        let is_stored = |access: &SignerAccess| {
            references.iter().any(|one| one.access.certificate == access.certificate)
        };
        self.unstored.lock().retain(|_, access| !is_stored(access));
    }

    /// A key that no certificate has. It is created once.
    ///
    /// # Errors
    /// [`KeyError::Holder`].
    pub fn key_for_checks(&self) -> Result<KeyReference, KeyError> {
        Ok(weft_keystore::create_key(self.ca.own_access().clone(), &self.dialled)?)
    }
}

impl KeyService for GroupSigner {
    fn create(&self, holder: &str) -> Result<KeyReference, KeyError> {
        let new = self.ca.admit(holder).map_err(|error| KeyError::Holder(report(&error)))?;
        let slot = (new.root.fingerprint(), holder.to_owned());
        let access = self.unstored.lock().entry(slot).or_insert(new).clone();
        Ok(weft_keystore::create_key(access, &self.dialled)?)
    }

    fn open(&self, reference: &KeyReference) -> Result<PrivateKey, KeyError> {
        Ok(weft_keystore::open_reference(reference, &self.dialled)?)
    }
}
