//! RSA, for CAs and TLS certificates. As in Fabric, an RSA key signs nothing on the ledger.

use std::ops::RangeInclusive;

use aws_lc_rs::{
    encoding::{AsDer, Pkcs8V1Der},
    rand::SystemRandom,
    rsa::KeySize,
    signature::{self as lc, KeyPair as _, RsaKeyPair, RsaParameters, UnparsedPublicKey},
};
use x509_parser::{prelude::FromDer as _, public_key::RSAPublicKey};
use zeroize::Zeroizing;

use crate::{
    der,
    scheme::{RsaScheme, Scheme},
    signer::{KeyError, KeyPair, Malleability, SignError, SignatureError, Signer, Verifier},
};

/// The sizes that aws-lc verifies with every scheme. The upper limit bounds the work of one check.
const MODULUS_BITS: RangeInclusive<u32> = 2048..=8192;
/// The public exponents that Go's `crypto/rsa` verifies with, if they are odd.
const EXPONENTS: RangeInclusive<u64> = 3..=0x7fff_ffff;

pub(super) fn generate() -> Result<KeyPair, KeyError> {
    RsaKeyPair::generate(KeySize::Rsa2048).map(with_public).map_err(|_| KeyError::Generate)
}

/// Reads a PKCS#8 PrivateKeyInfo or a PKCS#1 RSAPrivateKey.
pub(super) fn read(der: &[u8]) -> Option<KeyPair> {
    RsaKeyPair::from_pkcs8(der).or_else(|_| RsaKeyPair::from_der(der)).map(with_public).ok()
}

fn with_public(pair: RsaKeyPair) -> KeyPair {
    let bits = pair.public_key().as_ref().to_vec();
    (Box::new(Private(pair)), bits)
}

/// Reads an RSAPublicKey (RFC 8017, A.1.1).
pub(super) fn verifier(bits: &[u8]) -> Result<Box<dyn Verifier>, KeyError> {
    let refused = |reason: String| KeyError::Public { reason };
    let malformed = || refused("not the DER of an RSA key".to_owned());
    let (_, key) = RSAPublicKey::from_der(bits).map_err(|_| malformed())?;
    // Keys are compared by their bits, so each must have one encoding.
    if der::sequence([key.modulus, key.exponent].map(der::unsigned_integer)) != bits {
        return Err(malformed());
    }
    if !key.try_exponent().is_ok_and(|exponent| exponent % 2 == 1 && EXPONENTS.contains(&exponent))
    {
        let (least, most) = EXPONENTS.into_inner();
        return Err(refused(format!("an RSA exponent must be odd, from {least} to {most}")));
    }
    let size = RsaParameters::public_modulus_len(bits).map_err(|_| malformed())?;
    if !MODULUS_BITS.contains(&size) {
        let (least, most) = MODULUS_BITS.into_inner();
        return Err(refused(format!("an RSA key needs {least} to {most} bits, not {size}")));
    }
    Ok(Box::new(Public(bits.to_vec())))
}

struct Private(RsaKeyPair);

impl Signer for Private {
    fn sign(&self, scheme: Scheme, message: &[u8]) -> Result<Vec<u8>, SignError> {
        if scheme != Scheme::Rsa(RsaScheme::Sha256) {
            return Err(SignError::Failed);
        }
        let mut signature = vec![0; self.0.public_modulus_len()];
        self.0
            .sign(&lc::RSA_PKCS1_SHA256, &SystemRandom::new(), message, &mut signature)
            .map_err(|_| SignError::Failed)?;
        Ok(signature)
    }

    fn to_pkcs8(&self) -> Result<Zeroizing<Vec<u8>>, KeyError> {
        let document: Pkcs8V1Der<'static> = self.0.as_der().map_err(|_| KeyError::Encode)?;
        Ok(Zeroizing::new(document.as_ref().to_vec()))
    }
}

/// An encoded RSAPublicKey. It is parsed for each signature, as MSPs cache their results.
struct Public(Vec<u8>);

impl Verifier for Public {
    fn verify(
        &self,
        scheme: Scheme,
        message: &[u8],
        signature: &[u8],
        _: Malleability,
    ) -> Result<(), SignatureError> {
        let Scheme::Rsa(scheme) = scheme else { return Err(SignatureError::Mismatch) };
        let parameters: &'static RsaParameters = match scheme {
            RsaScheme::Sha1 => &lc::RSA_PKCS1_2048_8192_SHA1_FOR_LEGACY_USE_ONLY,
            RsaScheme::Sha256 => &lc::RSA_PKCS1_2048_8192_SHA256,
            RsaScheme::Sha384 => &lc::RSA_PKCS1_2048_8192_SHA384,
            RsaScheme::Sha512 => &lc::RSA_PKCS1_2048_8192_SHA512,
            RsaScheme::PssSha256 => &lc::RSA_PSS_2048_8192_SHA256,
            RsaScheme::PssSha384 => &lc::RSA_PSS_2048_8192_SHA384,
            RsaScheme::PssSha512 => &lc::RSA_PSS_2048_8192_SHA512,
        };
        UnparsedPublicKey::new(parameters, &self.0)
            .verify(message, signature)
            .map_err(|_| SignatureError::Mismatch)
    }
}
