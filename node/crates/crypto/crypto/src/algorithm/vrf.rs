//! The verifiable random function ECVRF-P256-SHA256-TAI (RFC 9381, 5), and the same construction
//! with SM2's curve and SM3, for which there is no standard.
//!
//! The key is that of the signatures. A proof is a Schnorr signature over hashes that begin with
//! the function's own octets, so neither can stand for the other.

use std::marker::PhantomData;

use aws_lc_rs::hmac;
use p256::elliptic_curve::{
    Field as _, PrimeField,
    group::{Group, GroupEncoding},
};
use zeroize::{Zeroize, Zeroizing};

use crate::{digest::Digest, suite::Suite};

/// Lengths in bytes of a compressed point and of the challenge. The rest of a proof is a scalar.
const POINT: usize = 33;
const CHALLENGE: usize = 16;
const LENGTH: usize = POINT + CHALLENGE + 32;

type Secret = Zeroizing<Vec<u8>>;

/// The function on the curve whose points are `G`.
pub struct Function<G> {
    /// The octet of the function in every hash (RFC 9381, 5.5).
    octet: u8,
    suite: Suite,
    hmac: fn(key: &[u8], message: &[u8]) -> Vec<u8>,
    curve: PhantomData<G>,
}

pub const P256: Function<p256::ProjectivePoint> = Function {
    octet: 0x01,
    suite: Suite::P256Sha256,
    hmac: |key, message| {
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), message).as_ref().into()
    },
    curve: PhantomData,
};

pub const SM2: Function<sm2::ProjectivePoint> = Function {
    octet: 0xf1,
    suite: Suite::Sm2Sm3,
    hmac: |key, message| weft_gm::sm3::Hmac::new(key).tag(&[message]).into(),
    curve: PhantomData,
};

impl<G: Group<Scalar: Zeroize> + GroupEncoding> Function<G> {
    /// The output for `input`, and a proof (ECVRF_prove). The same key and input give the same proof;
    /// others are valid, too, but lead to the same output.
    pub fn prove(&self, secret_bytes: &[u8], input: &[u8]) -> Option<(Digest, Vec<u8>)> {
        let secret = Zeroizing::new(scalar::<G::Scalar>(secret_bytes)?);
        let public = G::generator() * *secret;
        let base = self.on_curve(&public, input)?;
        let gamma = base * *secret;
        let nonce = Zeroizing::new(self.nonce(secret_bytes, &compressed(&base)));
        let challenge =
            self.challenge(&[public, base, gamma, G::generator() * *nonce, base * *nonce])?;
        let response = (*nonce + G::Scalar::from_u128(challenge) * *secret).to_repr();
        let proof = [&compressed(&gamma)[..], &challenge.to_be_bytes(), response.as_ref()].concat();
        Some((self.output(&gamma), proof))
    }

    /// The output for `input` (ECVRF_verify); `None` if the proof is not valid. A key has one output
    /// for an input, however its holder chose the key.
    pub fn verify(&self, public: &[u8], input: &[u8], proof: &[u8]) -> Option<Digest> {
        if proof.len() != LENGTH {
            return None;
        }
        let (gamma, numbers) = proof.split_at(POINT);
        let (claimed, response) = numbers.split_at(CHALLENGE);
        let (public, gamma) = (point::<G>(public)?, point::<G>(gamma)?);
        let claimed = u128::from_be_bytes(claimed.try_into().ok()?);
        let (factor, response) = (G::Scalar::from_u128(claimed), scalar::<G::Scalar>(response)?);
        let base = self.on_curve(&public, input)?;
        let first = G::generator() * response - public * factor;
        let second = base * response - gamma * factor;
        let is_valid = self.challenge(&[public, base, gamma, first, second])? == claimed;
        is_valid.then(|| self.output(&gamma))
    }

    /// One of the function's hashes, which differ in their second octet.
    fn hash(&self, purpose: u8, content: &[u8]) -> Digest {
        self.suite.hash_parts([&[self.octet, purpose], content, &[0x00]])
    }

    /// The output that belongs to the first point of a proof (ECVRF_proof_to_hash).
    fn output(&self, gamma: &G) -> Digest {
        self.hash(0x03, &compressed(gamma))
    }

    /// A point for which nobody knows the logarithm (5.4.1.1, "try and increment").
    fn on_curve(&self, public: &G, input: &[u8]) -> Option<G> {
        let public = compressed(public);
        (0..=u8::MAX).find_map(|attempt| {
            let hash = self.hash(0x01, &[&public, input, &[attempt]].concat());
            point(&[&[0x02], &hash[..]].concat())
        })
    }

    /// The first half of a hash over points (5.4.3).
    fn challenge(&self, points: &[G; 5]) -> Option<u128> {
        let hash = self.hash(0x02, &points.iter().flat_map(compressed).collect::<Vec<_>>());
        Some(u128::from_be_bytes(hash.get(..CHALLENGE)?.try_into().ok()?))
    }

    /// The secret number of one proof (5.4.2.1; RFC 6979, 3.2).
    fn nonce(&self, secret: &[u8], message: &[u8]) -> G::Scalar {
        let mac = |key: &[u8], parts: &[&[u8]]| {
            Secret::new((self.hmac)(key, &Secret::new(parts.concat())))
        };
        let append =
            |number, byte: &u8| number * G::Scalar::from(256) + G::Scalar::from(u64::from(*byte));
        let hash = self.suite.hash(message).iter().fold(G::Scalar::ZERO, append).to_repr();
        let (mut key, mut value) = (Secret::new(vec![0; 32]), Secret::new(vec![1; 32]));
        for round in [0, 1] {
            key = mac(&key, &[&value, &[round], secret, hash.as_ref()]);
            value = mac(&key, &[&value]);
        }
        loop {
            value = mac(&key, &[&value]);
            match scalar(&value).filter(|number| *number != G::Scalar::ZERO) {
                Some(number) => return number,
                None => {
                    key = mac(&key, &[&value, &[0]]);
                    value = mac(&key, &[&value]);
                }
            }
        }
    }
}

/// A number below the order of the curve.
fn scalar<S: PrimeField>(bytes: &[u8]) -> Option<S> {
    S::from_repr(filled(bytes)?).into()
}

/// A point other than the neutral one (SEC 1, 2.3.4). The library reads further forms, too.
fn point<G: GroupEncoding>(bytes: &[u8]) -> Option<G> {
    let compressed = match bytes {
        [0x02 | 0x03, ..] => bytes.to_vec(),
        // A public key, which was found to be on the curve when it was read.
        [0x04, x_and_y @ .., last] if bytes.len() == 2 * POINT - 1 => {
            [&[0x02 | last & 1], x_and_y.get(..POINT - 1)?].concat()
        }
        _ => return None,
    };
    G::from_bytes(&filled(&compressed)?).into()
}

/// The neutral point is all zeros; no honest proof has it.
fn compressed<G: GroupEncoding>(point: &G) -> Vec<u8> {
    point.to_bytes().as_ref().to_vec()
}

/// `bytes` as an array of the library's, if they have its length.
fn filled<A: Default + AsMut<[u8]>>(bytes: &[u8]) -> Option<A> {
    let mut array = A::default();
    (array.as_mut().len() == bytes.len()).then(|| array.as_mut().copy_from_slice(bytes))?;
    Some(array)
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
            let (number, found) = P256.prove(&secret, input.as_bytes()).unwrap();
            assert_eq!((hex::encode(&found), number.to_string()), (proof.into(), output.into()));
            let public =
                p256::ProjectivePoint::GENERATOR * scalar::<p256::Scalar>(&secret).unwrap();
            let found = P256.verify(&compressed(&public), input.as_bytes(), &found).unwrap();
            assert_eq!(found.to_string(), output);
        }
    }

    fn nothing_else_is_a_proof<G: Group<Scalar: Zeroize> + GroupEncoding>(function: &Function<G>) {
        let secret = hex::decode(EXAMPLES[0][0]).unwrap();
        let public = compressed(&(G::generator() * scalar::<G::Scalar>(&secret).unwrap()));
        let (output, proof) = function.prove(&secret, b"sample").unwrap();
        let verify = |proof: &[u8]| function.verify(&public, b"sample", proof);
        assert_eq!(verify(&proof), Some(output));
        assert_eq!(function.verify(&public, b"other", &proof), None);
        assert_eq!(function.verify(&compressed(&G::generator()), b"sample", &proof), None);
        assert_eq!(function.verify(&[0], b"sample", &proof), None);
        for at in 0..LENGTH {
            let mut changed = proof.clone();
            changed[at] ^= 1;
            assert_eq!(verify(&changed), None, "byte {at}");
        }
        for length in [0, 1, LENGTH - 1] {
            assert_eq!(verify(&proof[..length]), None);
        }
        assert_eq!(verify(&[&proof[..], &[0]].concat()), None);
        // Half of all points have a "compact" form, with the octet 5: it would be a second draw.
        for input in 0..16 {
            let (_, mut proof) = function.prove(&secret, &[input]).unwrap();
            proof[0] = 0x05;
            assert_eq!(function.verify(&public, &[input], &proof), None);
        }
    }

    #[test]
    fn nothing_else_is_a_proof_on_either_curve() {
        nothing_else_is_a_proof(&P256);
        nothing_else_is_a_proof(&SM2);
    }
}
