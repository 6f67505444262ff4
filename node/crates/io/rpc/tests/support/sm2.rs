//! Turns what `rcgen` makes with P-256 into SM2, which it lacks: identifiers and points of the two have
//! the same lengths, so they are replaced where they stand. Each key of P-256 stands for one of SM2.

use std::ops::Range;

use rcgen::KeyPair;
use weft_crypto::{Signer as _, der, pem};
use weft_gm::sm2::{Id, SigningKey};

const P256: &[u8] = b"\x2a\x86\x48\xce\x3d\x03\x01\x07";
const SM2: &[u8] = b"\x2a\x81\x1c\xcf\x55\x01\x82\x2d";
const ECDSA_WITH_SHA256: &[u8] = b"\x2a\x86\x48\xce\x3d\x04\x03\x02";
const SM2_WITH_SM3: &[u8] = b"\x2a\x81\x1c\xcf\x55\x01\x83\x75";

pub fn key_pem(key: &KeyPair) -> String {
    pem::encode("PRIVATE KEY", &twin(key).to_pkcs8().unwrap())
}

/// A certificate for the twin of its key. It has to be signed again.
pub fn with_key(certificate: &[u8], key: &KeyPair) -> Vec<u8> {
    let certificate = replace(certificate, P256, SM2);
    replace(&certificate, key.public_key_raw(), twin(key).verifying_key().point())
}

/// A certificate or a revocation list with the signature of the twin of its issuer's key.
pub fn signed_by(made: &[u8], key: &KeyPair) -> Vec<u8> {
    let content = &made[extent(made).start..];
    let signed = replace(&content[..extent(content).end], ECDSA_WITH_SHA256, SM2_WITH_SM3);
    let signature = weft_crypto::sm2::sign(&twin(key), Id::DEFAULT, &signed).unwrap();
    der::sequence([signed, der::sequence([der::oid(SM2_WITH_SM3)]), der::bit_string(&signature)])
}

/// Where the content of the first element of DER lies.
fn extent(der: &[u8]) -> Range<usize> {
    let digits = if der[1] < 0x80 { 1..2 } else { 2..usize::from(der[1] - 0x80) + 2 };
    let start = digits.end;
    start..start + der[digits].iter().fold(0, |length, digit| length << 8 | usize::from(*digit))
}

fn twin(key: &KeyPair) -> SigningKey {
    SigningKey::new(&weft_gm::sm3::hash(&[key.serialized_der()])).unwrap()
}

fn replace(bytes: &[u8], old: &[u8], new: &[u8]) -> Vec<u8> {
    let at = bytes.windows(old.len()).position(|window| window == old).unwrap();
    [&bytes[..at], new, &bytes[at + old.len()..]].concat()
}
