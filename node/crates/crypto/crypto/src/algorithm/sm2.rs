//! Keys and signatures of SM2 in the encodings of X.509, and for TLS, whose signatures have another
//! identifier than [`PrivateKey`](crate::PrivateKey)'s.

use sm2::{
    SecretKey, Sm2,
    elliptic_curve::ALGORITHM_OID,
    pkcs8::{
        AssociatedOid as _, PrivateKeyInfoRef,
        der::{AnyRef, Decode as _, SliceReader, asn1::UintRef},
    },
};
use weft_gm::sm2::{Id, Signature, SigningKey, VerifyingKey};
use zeroize::Zeroizing;

use super::vrf;
use crate::{
    der,
    digest::Digest,
    random::random_bytes,
    scheme::Scheme,
    signer::{KeyError, KeyPair, Malleability, SignError, SignatureError, Signer, Verifier},
};

/// A new random key.
///
/// # Errors
/// [`KeyError::Generate`].
pub fn generate() -> Result<SigningKey, KeyError> {
    loop {
        let number = Zeroizing::new(random_bytes().map_err(|_| KeyError::Generate)?);
        if let Some(key) = SigningKey::new(&number) {
            return Ok(key);
        }
    }
}

/// Reads a PKCS#8 PrivateKeyInfo or a SEC 1 ECPrivateKey; `None` if it is not of SM2.
#[must_use]
pub fn read(der: &[u8]) -> Option<SigningKey> {
    let sec1 = match PrivateKeyInfoRef::from_der(der) {
        // Early versions of OpenSSL 3 name the curve as the algorithm too.
        Ok(info) => match info.algorithm.oids().ok()? {
            (ALGORITHM_OID | Sm2::OID, Some(Sm2::OID)) => info.private_key.as_bytes(),
            _ => return None,
        },
        Err(_) => der,
    };
    let key = SecretKey::from_sec1_der(sec1).ok()?;
    SigningKey::new(&Zeroizing::new(key.to_bytes().into()))
}

/// Signs `message` as `id`: DER of r and s (GB/T 35276-2017, 7.3).
///
/// # Errors
/// [`SignError::Failed`] without randomness.
pub fn sign(key: &SigningKey, id: Id<'_>, message: &[u8]) -> Result<Vec<u8>, SignError> {
    let random = Zeroizing::new(random_bytes().map_err(|_| SignError::Failed)?);
    let signature = key.sign(&key.verifying_key().digest(id, message), &random);
    Ok(Scheme::Sm2Sm3.encode(signature.as_flattened()))
}

/// Checks what [`sign`] returns. Any s counts, but only in the one encoding that DER allows.
///
/// # Errors
/// [`SignatureError`].
pub fn verify(
    key: &VerifyingKey,
    id: Id<'_>,
    message: &[u8],
    signature: &[u8],
) -> Result<(), SignatureError> {
    let signature = numbers(signature).ok_or(SignatureError::Malformed)?;
    key.verifies(&key.digest(id, message), &signature).then_some(()).ok_or(SignatureError::Mismatch)
}

fn numbers(signature: &[u8]) -> Option<Signature> {
    let mut numbers = Signature::default();
    let mut reader = SliceReader::new(AnyRef::from_der(signature).ok()?.value()).ok()?;
    for to in &mut numbers {
        let from = UintRef::decode(&mut reader).ok()?;
        let start = to.len().checked_sub(from.as_bytes().len())?;
        to.get_mut(start..)?.copy_from_slice(from.as_bytes());
    }
    // Another tag, or bytes behind the numbers, would be a second form of the signature.
    (Scheme::Sm2Sm3.encode(numbers.as_flattened()) == signature).then_some(numbers)
}

pub(super) fn pair(key: SigningKey) -> KeyPair {
    let point = key.verifying_key().point().to_vec();
    (Box::new(key), point)
}

pub(super) fn verifier(point: &[u8]) -> Result<Box<dyn Verifier>, KeyError> {
    let reason = || "not an uncompressed point of its curve".to_owned();
    Ok(Box::new(VerifyingKey::new(point).ok_or_else(|| KeyError::Public { reason: reason() })?))
}

impl Signer for SigningKey {
    fn sign(&self, scheme: Scheme, message: &[u8]) -> Result<Vec<u8>, SignError> {
        match scheme {
            Scheme::Sm2Sm3 => sign(self, Id::DEFAULT, message),
            _ => Err(SignError::Failed),
        }
    }

    fn prove(&self, input: &[u8]) -> Result<(Digest, Vec<u8>), SignError> {
        vrf::SM2.prove(&*self.secret(), input).ok_or(SignError::Failed)
    }

    /// RFC 5958, 2, around RFC 5915, 3.
    fn to_pkcs8(&self) -> Result<Zeroizing<Vec<u8>>, KeyError> {
        let sequence =
            |parts: [&[u8]; 3]| Zeroizing::new(der::element(0x30, &Zeroizing::new(parts.concat())));
        let octets = |content: &[u8]| Zeroizing::new(der::octet_string(content));
        let point = der::context_constructed(1, &der::bit_string(self.verifying_key().point()));
        let key = sequence([&der::integer(1), &octets(&*self.secret()), &point]);
        let algorithm = [ALGORITHM_OID, Sm2::OID].map(|oid| der::oid(oid.as_bytes()));
        Ok(sequence([&der::integer(0), &der::sequence(algorithm), &octets(&key)]))
    }
}

impl Verifier for VerifyingKey {
    fn verify(
        &self,
        scheme: Scheme,
        message: &[u8],
        signature: &[u8],
        rule: Malleability,
    ) -> Result<(), SignatureError> {
        // Only certificates and the like are verified twice: a forged transaction must stay cheap.
        let has_empty_id = || {
            rule == Malleability::Accept
                && Id::new(b"").is_some_and(|id| verify(self, id, message, signature).is_ok())
        };
        match scheme {
            Scheme::Sm2Sm3 => verify(self, Id::DEFAULT, message, signature)
                .map_err(|error| if has_empty_id() { SignatureError::EmptyId } else { error }),
            _ => Err(SignatureError::Mismatch),
        }
    }

    fn random(&self, input: &[u8], proof: &[u8]) -> Result<Digest, SignatureError> {
        vrf::SM2.verify(self.point(), input, proof).ok_or(SignatureError::Mismatch)
    }
}
