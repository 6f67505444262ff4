//! Ed25519 (RFC 8032). Without the key, nobody makes a second form of a signature.

use aws_lc_rs::signature::{
    ED25519, ED25519_PUBLIC_KEY_LEN, Ed25519KeyPair, KeyPair as _, ParsedPublicKey,
};
use zeroize::Zeroizing;

use crate::{
    scheme::Scheme,
    signer::{KeyError, KeyPair, Malleability, SignError, SignatureError, Signer, Verifier},
};

pub(super) fn generate() -> Result<KeyPair, KeyError> {
    Ed25519KeyPair::generate().map(with_public).map_err(|_| KeyError::Generate)
}

pub(super) fn read(der: &[u8]) -> Option<KeyPair> {
    Ed25519KeyPair::from_pkcs8(der).map(with_public).ok()
}

fn with_public(pair: Ed25519KeyPair) -> KeyPair {
    let bits = pair.public_key().as_ref().to_vec();
    (Box::new(Private(pair)), bits)
}

pub(super) fn verifier(bits: &[u8]) -> Result<Box<dyn Verifier>, KeyError> {
    // The library would also take a whole SubjectPublicKeyInfo.
    match ParsedPublicKey::new(&ED25519, bits) {
        Ok(key) if bits.len() == ED25519_PUBLIC_KEY_LEN => Ok(Box::new(Public(key))),
        _ => Err(KeyError::Public { reason: "not the 32 bytes of an Ed25519 key".to_owned() }),
    }
}

struct Private(Ed25519KeyPair);

impl Signer for Private {
    fn sign(&self, scheme: Scheme, message: &[u8]) -> Result<Vec<u8>, SignError> {
        let signature = self.0.try_sign(message).ok().filter(|_| scheme == Scheme::Ed25519);
        Ok(signature.ok_or(SignError::Failed)?.as_ref().to_vec())
    }

    fn to_pkcs8(&self) -> Result<Zeroizing<Vec<u8>>, KeyError> {
        let document = self.0.to_pkcs8v1().map_err(|_| KeyError::Encode)?;
        Ok(Zeroizing::new(document.as_ref().to_vec()))
    }
}

struct Public(ParsedPublicKey);

impl Verifier for Public {
    fn verify(
        &self,
        scheme: Scheme,
        message: &[u8],
        signature: &[u8],
        _: Malleability,
    ) -> Result<(), SignatureError> {
        let holds = scheme == Scheme::Ed25519 && self.0.verify_sig(message, signature).is_ok();
        holds.then_some(()).ok_or(SignatureError::Mismatch)
    }
}
