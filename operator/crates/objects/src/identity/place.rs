//! Where the keys of a group's CAs, nodes and administrators are: in their Secrets, or at a signer. A
//! Secret then has a [`KeyReference`] in place of the key.

use std::fmt;
use std::sync::Arc;

use weft_crypto::reference::KeyReference;
use weft_crypto::{KeyError, LeafUsage, PrivateKey, Scheme, SignError, Signer, Suite};
use weft_model::pki::{self, IssueError, Leaf, Role};
use zeroize::Zeroizing;

/// A group's signer. Its calls block.
pub trait KeyService: Send + Sync {
    /// Has a key of P-256 generated for a holder. It is the same key until a Secret has it.
    ///
    /// # Errors
    /// [`KeyError::Holder`].
    fn create(&self, holder: &str) -> Result<KeyReference, KeyError>;

    /// The key of a reference.
    ///
    /// # Errors
    /// [`KeyError::Holder`].
    fn open(&self, reference: &KeyReference) -> Result<PrivateKey, KeyError>;
}

/// By default, new keys go into Secrets, and the key of a reference does not sign.
#[derive(Clone, Default)]
pub struct KeyPlace(Option<Arc<dyn KeyService>>);

impl fmt::Debug for KeyPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_some() { "at a signer" } else { "in Secrets" })
    }
}

impl KeyPlace {
    /// At a signer.
    pub fn at(signer: impl KeyService + 'static) -> Self {
        Self(Some(Arc::new(signer)))
    }

    /// Whether a signer holds the key of this certificate. SDKs need the keys of other users, and TLS
    /// libraries need TLS keys.
    pub fn is_for_signer(leaf: &Leaf) -> bool {
        leaf.usage == LeafUsage::Identity && leaf.role != Role::Client
    }

    /// Reads a key, or a reference to one, from a Secret.
    ///
    /// # Errors
    /// [`KeyError`].
    pub fn read(&self, text: &str) -> Result<PrivateKey, KeyError> {
        match (KeyReference::parse(text)?, &self.0) {
            (None, _) => PrivateKey::from_pkcs8_pem(text),
            (Some(reference), Some(signer)) => signer.open(&reference),
            (Some(reference), None) => {
                Ok(PrivateKey::held_by(Unreached(reference.to_text()?), reference.public))
            }
        }
    }

    pub(super) fn new_key(&self, holder: &str, suite: Suite) -> Result<PrivateKey, IssueError> {
        let Some(signer) = &self.0 else { return pki::new_key(suite) };
        if suite != Suite::P256Sha256 {
            let refusal = KeyError::Holder("a signer creates only keys of P256".to_owned());
            return Err(IssueError::Key(refusal));
        }
        signer.create(holder).and_then(|created| signer.open(&created)).map_err(IssueError::Key)
    }

    pub(super) fn new_key_for(&self, leaf: &Leaf, suite: Suite) -> Result<PrivateKey, IssueError> {
        match Self::is_for_signer(leaf) {
            true => self.new_key(&leaf.common_name, suite),
            false => pki::new_key(suite),
        }
    }
}

/// A key whose signer is not at hand. A renewal needs only its public half.
struct Unreached(Zeroizing<String>);

impl Signer for Unreached {
    fn sign(&self, _: Scheme, _: &[u8]) -> Result<Vec<u8>, SignError> {
        Err(SignError::Holder("the key is at a signer, and the group has none".to_owned()))
    }

    fn reference(&self) -> Option<Zeroizing<String>> {
        Some(self.0.clone())
    }
}
