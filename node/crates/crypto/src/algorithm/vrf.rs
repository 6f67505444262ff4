//! The verifiable random function ECVRF-P256-SHA256-TAI (RFC 9381, 5).
//!
//! The key is that of the signatures. A proof is a Schnorr signature over hashes that begin with
//! the function's own octets, so neither can stand for the other.

use aws_lc_rs::hmac;
use p256::elliptic_curve::sec1::{FromSec1Point, ToSec1Point};
use p256::elliptic_curve::{PrimeField, ops::Reduce};
use p256::{FieldBytes, ProjectivePoint, Scalar};
use zeroize::Zeroizing;

use crate::{digest::Digest, hash::sha256_parts};

/// The octet of this function in every hash (RFC 9381, 5.5).
const SUITE: u8 = 0x01;
/// Lengths in bytes of a compressed point and of the challenge. The rest of a proof is a scalar.
const POINT: usize = 33;
const CHALLENGE: usize = 16;
const LENGTH: usize = POINT + CHALLENGE + 32;

/// The output for `input`, and a proof (ECVRF_prove). The same key and input give the same proof;
/// others are valid, too, but lead to the same output.
pub fn prove(secret: &[u8], input: &[u8]) -> Option<(Digest, Vec<u8>)> {
    let secret = Zeroizing::new(scalar(secret)?);
    let public = ProjectivePoint::GENERATOR * *secret;
    let base = on_curve(&public, input)?;
    let gamma = base * *secret;
    let nonce = Zeroizing::new(nonce(&secret, &compressed(&base))?);
    let commitments = [ProjectivePoint::GENERATOR * *nonce, base * *nonce];
    let challenge = challenge(&[public, base, gamma, commitments[0], commitments[1]])?;
    let response = *nonce + Scalar::from_u128(challenge) * *secret;
    let gamma = compressed(&gamma);
    let proof = [&gamma[..], &challenge.to_be_bytes(), &response.to_repr()].concat();
    Some((output(&gamma), proof))
}

/// The output for `input` (ECVRF_verify); `None` if the proof is not valid. A key has one output
/// for an input, however its holder chose the key.
pub fn verify(public: &[u8], input: &[u8], proof: &[u8]) -> Option<Digest> {
    if proof.len() != LENGTH {
        return None;
    }
    let (gamma_bytes, numbers) = proof.split_at(POINT);
    let (claimed, response) = numbers.split_at(CHALLENGE);
    let (public, gamma) = (point(public)?, point(gamma_bytes)?);
    let claimed = u128::from_be_bytes(claimed.try_into().ok()?);
    let (factor, response) = (Scalar::from_u128(claimed), scalar(response)?);
    let base = on_curve(&public, input)?;
    let first = ProjectivePoint::GENERATOR * response - public * factor;
    let second = base * response - gamma * factor;
    let is_valid = challenge(&[public, base, gamma, first, second])? == claimed;
    is_valid.then(|| output(gamma_bytes))
}

/// The output that belongs to the first point of a proof (ECVRF_proof_to_hash).
fn output(gamma: &[u8]) -> Digest {
    sha256_parts([&[SUITE, 0x03], gamma, &[0x00]])
}

/// A point for which nobody knows the logarithm (5.4.1.1, "try and increment").
fn on_curve(public: &ProjectivePoint, input: &[u8]) -> Option<ProjectivePoint> {
    let public = compressed(public);
    (0..=u8::MAX).find_map(|attempt| {
        let hash = sha256_parts([&[SUITE, 0x01][..], &public, input, &[attempt, 0x00]]);
        point(&[&[0x02], &hash[..]].concat())
    })
}

/// The first half of a hash over points (5.4.3).
fn challenge(points: &[ProjectivePoint; 5]) -> Option<u128> {
    let points: Vec<u8> = points.iter().flat_map(compressed).collect();
    let hash = sha256_parts([&[SUITE, 0x02][..], &points, &[0x00]]);
    Some(u128::from_be_bytes(hash.get(..CHALLENGE)?.try_into().ok()?))
}

/// The secret number of one proof (5.4.2.1; RFC 6979, 3.2).
fn nonce(secret: &Scalar, message: &[u8]) -> Option<Scalar> {
    let mac = |key: &[u8], parts: &[&[u8]]| {
        let mut context = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, key));
        parts.iter().for_each(|part| context.update(part));
        Zeroizing::new(context.sign().as_ref().to_vec())
    };
    let secret = Zeroizing::new(secret.to_repr().to_vec());
    let hash = FieldBytes::try_from(&sha256_parts([message])[..]).ok()?;
    let hash = <Scalar as Reduce<FieldBytes>>::reduce(&hash).to_repr();
    let (mut key, mut value) = (Zeroizing::new(vec![0; 32]), Zeroizing::new(vec![1; 32]));
    for round in [0, 1] {
        key = mac(&key, &[&value, &[round], &secret, &hash]);
        value = mac(&key, &[&value]);
    }
    loop {
        value = mac(&key, &[&value]);
        match scalar(&value).filter(|number| *number != Scalar::ZERO) {
            Some(number) => return Some(number),
            None => {
                key = mac(&key, &[&value, &[0]]);
                value = mac(&key, &[&value]);
            }
        }
    }
}

/// A number below the order of the curve.
fn scalar(bytes: &[u8]) -> Option<Scalar> {
    Scalar::from_repr(FieldBytes::try_from(bytes).ok()?).into()
}

/// A point other than the neutral one, which has an encoding of another length.
fn point(bytes: &[u8]) -> Option<ProjectivePoint> {
    ProjectivePoint::from_sec1_bytes(bytes).ok().filter(|_| bytes.len() >= POINT)
}

fn compressed(point: &ProjectivePoint) -> [u8; POINT] {
    let mut bytes = [0; POINT];
    // The neutral point is shorter; no honest proof has it.
    let encoded = point.to_sec1_point(true);
    bytes.iter_mut().zip(encoded.as_bytes()).for_each(|(to, from)| *to = *from);
    bytes
}

#[cfg(test)]
#[allow(clippy::unwrap_used, clippy::indexing_slicing)]
mod tests {
    use super::*;

    /// Private key, input, proof and output: RFC 9381, appendix B.1.
    const EXAMPLES: [[&str; 4]; 2] = [
        [
            "c9afa9d845ba75166b5c215767b1d6934e50c3db36e89b127b8a622b120f6721",
            "sample",
            "035b5c726e8c0e2c488a107c600578ee75cb702343c153cb1eb8dec77f4b5071b4a53f0a46f018bc2c56e5\
             8d383f2305e0975972c26feea0eb122fe7893c15af376b33edf7de17c6ea056d4d82de6bc02f",
            "a3ad7b0ef73d8fc6655053ea22f9bede8c743f08bbed3d38821f0e16474b505e",
        ],
        [
            "c9afa9d845ba75166b5c215767b1d6934e50c3db36e89b127b8a622b120f6721",
            "test",
            "034dac60aba508ba0c01aa9be80377ebd7562c4a52d74722e0abae7dc3080ddb56c19e067b15a8a8174905\
             b13617804534214f935b94c2287f797e393eb0816969d864f37625b443f30f1a5a33f2b3c854",
            "a284f94ceec2ff4b3794629da7cbafa49121972671b466cab4ce170aa365f26d",
        ],
    ];

    #[test]
    fn examples_of_the_standard() {
        for [secret, input, proof, output] in EXAMPLES {
            let secret = hex::decode(secret).unwrap();
            let (number, found) = prove(&secret, input.as_bytes()).unwrap();
            assert_eq!((hex::encode(&found), number.to_string()), (proof.into(), output.into()));
            let public = ProjectivePoint::GENERATOR * scalar(&secret).unwrap();
            let found = verify(&compressed(&public), input.as_bytes(), &found).unwrap();
            assert_eq!(found.to_string(), output);
        }
    }

    #[test]
    fn nothing_else_is_a_proof() {
        let secret = hex::decode(EXAMPLES[0][0]).unwrap();
        let public = compressed(&(ProjectivePoint::GENERATOR * scalar(&secret).unwrap()));
        let (_, proof) = prove(&secret, b"sample").unwrap();
        assert_eq!(verify(&public, b"other", &proof), None);
        assert_eq!(verify(&compressed(&ProjectivePoint::GENERATOR), b"sample", &proof), None);
        for at in 0..LENGTH {
            let mut changed = proof.clone();
            changed[at] ^= 1;
            assert_eq!(verify(&public, b"sample", &changed), None, "byte {at}");
        }
        for length in [0, 1, LENGTH - 1] {
            assert_eq!(verify(&public, b"sample", &proof[..length]), None);
        }
        assert_eq!(verify(&public, b"sample", &[&proof[..], &[0]].concat()), None);
        assert_eq!(verify(&[0], b"sample", &proof), None);
    }
}
