//! Signatures with SM2: those of a handshake, and those of certificates and revocation lists.
//!
//! The two differ in the signer's identifier (RFC 8998, 3.2.1), so neither passes for the other.

use std::fmt;
use std::sync::Arc;

use rustls::crypto::{KeyProvider, WebPkiSupportedAlgorithms};
use rustls::pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, PrivateKeyDer,
    SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer,
};
use rustls::sign::{Signer, SigningKey, public_key_to_spki};
use rustls::{Error, SignatureAlgorithm, SignatureScheme};
use weft_crypto::der;
use weft_gm::sm2::{self, Id, VerifyingKey};
use zeroize::Zeroizing;

/// The signature scheme (RFC 8998, 2).
pub const SM2SIG_SM3: SignatureScheme = SignatureScheme::Unknown(0x0708);

/// What verifies chains and revocation lists (`all`), and handshakes (`mapping`).
pub const ALGORITHMS: WebPkiSupportedAlgorithms = WebPkiSupportedAlgorithms {
    all: &[
        &Verifier { id: Id::DEFAULT, algorithm: SM2_WITH_SM3 },
        &Verifier { id: Id::DEFAULT, algorithm: SM2_WITH_SM3_AND_NULL },
    ],
    mapping: &[(SM2SIG_SM3, &[&Verifier { id: Id::TLS, algorithm: SM2_WITH_SM3 }])],
};

/// id-ecPublicKey, 1.2.840.10045.2.1, on the curve 1.2.156.10197.1.301.
const SM2_KEY: AlgorithmIdentifier = AlgorithmIdentifier::from_slice(
    b"\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\x06\x08\x2a\x81\x1c\xcf\x55\x01\x82\x2d",
);
/// 1.2.156.10197.1.501.
const SM2_WITH_SM3: &[u8] = b"\x06\x08\x2a\x81\x1c\xcf\x55\x01\x83\x75";
/// The same with the parameter NULL, which some CAs write.
const SM2_WITH_SM3_AND_NULL: &[u8] = b"\x06\x08\x2a\x81\x1c\xcf\x55\x01\x83\x75\x05\x00";

/// Whether a certificate is for a key of SM2; `false` if it cannot be read.
#[must_use]
pub fn has_sm2_key(certificate: &CertificateDer<'_>) -> bool {
    webpki::anchor_from_trusted_cert(certificate)
        .is_ok_and(|read| read.subject_public_key_info.starts_with(&der::sequence([SM2_KEY])))
}

#[derive(Debug)]
struct Verifier {
    id: Id<'static>,
    algorithm: &'static [u8],
}

impl SignatureVerificationAlgorithm for Verifier {
    fn verify_signature(
        &self,
        point: &[u8],
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), InvalidSignature> {
        let key = VerifyingKey::new(point).ok_or(InvalidSignature)?;
        weft_crypto::sm2::verify(&key, self.id, message, signature).map_err(|_| InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        SM2_KEY
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        AlgorithmIdentifier::from_slice(self.algorithm)
    }
}

#[derive(Debug)]
pub(crate) struct Keys;

impl KeyProvider for Keys {
    fn load_private_key(&self, der: PrivateKeyDer<'static>) -> Result<Arc<dyn SigningKey>, Error> {
        let key = weft_crypto::sm2::read(Zeroizing::new(der).secret_der());
        let key = key.ok_or_else(|| Error::General("the key is not one of SM2".to_owned()))?;
        Ok(Arc::new(Key(Arc::new(key))))
    }
}

/// A private key that signs handshakes. `Debug` omits it.
#[derive(Clone)]
struct Key(Arc<sm2::SigningKey>);

impl SigningKey for Key {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        offered.contains(&SM2SIG_SM3).then(|| Box::new(self.clone()) as _)
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        Some(public_key_to_spki(&SM2_KEY, self.0.verifying_key().point()))
    }

    /// A number for private use (RFC 5246, 12) that no suite of TLS 1.2 signs with.
    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::Unknown(0xff)
    }
}

impl Signer for Key {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, Error> {
        weft_crypto::sm2::sign(&self.0, Id::TLS, message).map_err(|_| Error::FailedToGetRandomBytes)
    }

    fn scheme(&self) -> SignatureScheme {
        SM2SIG_SM3
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Key").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn key() -> Key {
        Key(Arc::new(sm2::SigningKey::new(&[7; 32]).unwrap()))
    }

    /// Whether a signature passes in a handshake, and whether in a certificate.
    fn passes(point: &[u8], signature: &[u8]) -> [bool; 2] {
        [ALGORITHMS.mapping[0].1, ALGORITHMS.all].map(|algorithms| {
            algorithms.iter().any(|one| one.verify_signature(point, b"signed", signature).is_ok())
        })
    }

    #[test]
    fn a_signature_counts_only_where_its_identifier_belongs() {
        let key = key();
        let point = key.0.verifying_key().point();
        for (id, expected) in [
            ("TLSv1.3+GM+Cipher+Suite", [true, false]),
            ("1234567812345678", [false, true]),
            ("", [false, false]),
        ] {
            let signature =
                weft_crypto::sm2::sign(&key.0, Id::new(id.as_bytes()).unwrap(), b"signed");
            assert_eq!(passes(point, &signature.unwrap()), expected, "{id}");
        }
        assert_eq!(passes(point, &key.sign(b"signed").unwrap()), [true, false]);
        assert_eq!(passes(point, &key.sign(b"other").unwrap()), [false, false]);
    }

    #[test]
    fn a_key_signs_with_its_own_scheme_alone_and_does_not_print() {
        assert!(key().choose_scheme(&[SignatureScheme::ECDSA_NISTP256_SHA256]).is_none());
        assert_eq!(format!("{:?}", key().choose_scheme(&[0x0708.into()]).unwrap()), "Key { .. }");
    }

    proptest! {
        #[test]
        fn other_bytes_are_no_signature_point_key_or_certificate(bytes in vec(any::<u8>(), 0..140)) {
            let key = key();
            prop_assert_eq!(passes(key.0.verifying_key().point(), &bytes), [false; 2]);
            prop_assert_eq!(passes(&bytes, &key.sign(b"signed").unwrap()), [false; 2]);
            prop_assert!(!has_sm2_key(&bytes.as_slice().into()));
            prop_assert!(Keys.load_private_key(PrivateKeyDer::Pkcs8(bytes.into())).is_err());
        }
    }
}
