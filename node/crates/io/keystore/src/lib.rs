//! Where private keys are: in files, in PKCS#11 tokens, at remote signers.
//!
//! A key file holds the key as PEM, perhaps [encrypted](weft_keyfile), or in its place one URI that
//! says who holds it:
//!
//! ```text
//! pkcs11:token=weft;object=peer0?module-path=/usr/lib/softhsm/libsofthsm2.so&pin-source=/run/pin
//! signer:address=signer.example:7060;key=peer0?root=ca.crt&cert=client.crt&cert-key=client.key
//! ```
//!
//! It may also hold a [reference](weft_crypto::reference) to a key that a signer has created.
//!
//! So nodes, CAs and the command line need no setting for it. Relative paths start at the folder of
//! the key file. A URI names code to load and files to read: it must come from the owner of the
//! process, like a settings file.
//!
//! The keys that encrypt ledgers are in files or tokens as well: [`WrappingKeys`].

mod calls;
mod error;
mod pkcs11;
mod remote;
mod service;
mod store;
mod token_gcm;
mod uri;
mod vault;
mod wrapping;

use std::path::Path;

use weft_crypto::PrivateKey;
use weft_crypto::reference::KeyReference;

pub use error::KeystoreError;
pub use remote::{create_key, open_reference};
pub use service::{ServedKey, SignerService};
pub use store::KeyStore;
use uri::Uri;
pub use wrapping::WrappingKeys;

/// The key that a file holds or names. It blocks while a token or a signer is asked.
///
/// # Errors
/// [`KeystoreError`].
pub fn open(path: &Path) -> Result<PrivateKey, KeystoreError> {
    let text = weft_keyfile::read(path)?;
    if let Some(reference) = KeyReference::parse(&text)? {
        return open_reference(&reference, &reference.access.address);
    }
    let folder = path.parent().unwrap_or(path);
    match text.trim().split_once(':') {
        Some(("pkcs11", rest)) => pkcs11::open(Uri::parse(rest, folder)?),
        Some(("signer", rest)) => remote::open(Uri::parse(rest, folder)?),
        _ => Ok(PrivateKey::from_pkcs8_pem(&text)?),
    }
}
