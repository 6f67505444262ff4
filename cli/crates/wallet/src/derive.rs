//! A tree of P-256 keys from one seed (SLIP 10, which extends BIP 32 to this curve).

use aws_lc_rs::hmac;
use p256::elliptic_curve::sec1::ToSec1Point;
use p256::elliptic_curve::{Group, PrimeField};
use p256::{FieldBytes, NonZeroScalar, ProjectivePoint, PublicKey, Scalar, SecretKey};
use weft_coin::Key;
use zeroize::Zeroizing;

/// Children from this index on cannot be derived from the public key.
pub(crate) const HARDENED: u32 = 1 << 31;

/// The search for addresses in use ends after so many unused ones in a row (BIP 44).
pub const GAP: u32 = 20;

type ChainCode = [u8; 32];

/// A private key from which others derive.
#[derive(Clone)]
pub(crate) struct ExtendedKey {
    pub(crate) secret: SecretKey,
    chain: Zeroizing<ChainCode>,
}

/// A public key from which others derive. With the private key of any one child it gives away those
/// of all children.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ExtendedPublicKey {
    pub(crate) point: PublicKey,
    pub(crate) chain: ChainCode,
}

impl ExtendedKey {
    /// The root of a seed's tree.
    pub(crate) fn master(seed: &[u8]) -> ExtendedKey {
        const CURVE: &[u8] = b"Nist256p1 seed";
        let mut halves = halves(CURVE, &[seed]);
        loop {
            match SecretKey::from_slice(&halves[0]) {
                Ok(secret) => return ExtendedKey { secret, chain: halves[1].into() },
                Err(_) => halves = self::halves(CURVE, &[halves.as_flattened()]),
            }
        }
    }

    pub(crate) fn child(&self, index: u32) -> ExtendedKey {
        let mut parent = Zeroizing::new([0; 33]);
        if index < HARDENED {
            *parent = compress(&self.secret.public_key()).0;
        } else {
            parent[1..].copy_from_slice(&Zeroizing::new(self.secret.to_bytes()));
        }
        let own = Zeroizing::new(self.secret.to_nonzero_scalar());
        let add = |tweak: Scalar| NonZeroScalar::new(tweak + **own).into_option();
        let (secret, chain) = step(&self.chain, &parent, index, add);
        ExtendedKey { secret: secret.into(), chain: chain.into() }
    }

    pub(crate) fn descend(&self, path: &[u32]) -> ExtendedKey {
        path.iter().fold(self.clone(), |key, &index| key.child(index))
    }

    pub(crate) fn public(&self) -> ExtendedPublicKey {
        ExtendedPublicKey { point: self.secret.public_key(), chain: *self.chain }
    }
}

impl ExtendedPublicKey {
    /// The public half of the private key's child, for an index below [`HARDENED`].
    pub(crate) fn child(&self, index: u32) -> Key {
        debug_assert!(index < HARDENED);
        let add = |tweak: Scalar| {
            let sum = ProjectivePoint::mul_by_generator(&tweak) + self.point.to_projective();
            PublicKey::from_affine(sum.to_affine()).ok()
        };
        compress(&step(&self.chain, &compress(&self.point).0, index, add).0)
    }
}

pub(crate) fn compress(point: &PublicKey) -> Key {
    let mut key = [0; 33];
    key.copy_from_slice(point.to_sec1_point(true).as_bytes());
    Key(key)
}

/// A child's key and chain code. Where BIP 32 gives up, about once in 2³² children on this curve,
/// SLIP 10 hashes again.
fn step<K>(
    chain: &ChainCode,
    parent: &[u8; 33],
    index: u32,
    add: impl Fn(Scalar) -> Option<K>,
) -> (K, ChainCode) {
    let index = index.to_be_bytes();
    let mut halves = halves(chain, &[parent, &index]);
    loop {
        match Scalar::from_repr(FieldBytes::from(halves[0])).into_option().and_then(&add) {
            Some(key) => return (key, halves[1]),
            None => halves = self::halves(chain, &[&[1], &halves[1], &index]),
        }
    }
}

/// HMAC-SHA512, split in the middle.
fn halves(key: &[u8], parts: &[&[u8]]) -> Zeroizing<[[u8; 32]; 2]> {
    let mut mac = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA512, key));
    parts.iter().for_each(|part| mac.update(part));
    let mut halves = Zeroizing::new([[0; 32]; 2]);
    halves.as_flattened_mut().copy_from_slice(mac.sign().as_ref());
    halves
}

/// The vectors of SLIP 10 for nist256p1.
#[cfg(test)]
mod tests {
    use super::*;

    const SEED: &str = "000102030405060708090a0b0c0d0e0f";

    fn check(seed: &str, path: &[u32], chain: &str, secret: &str) {
        let master = ExtendedKey::master(&hex::decode(seed).unwrap());
        let key = master.descend(path);
        assert_eq!(hex::encode(*key.chain), chain);
        assert_eq!(hex::encode(key.secret.to_bytes()), secret);
        if let [above @ .., last @ ..HARDENED] = path {
            assert_eq!(master.descend(above).public().child(*last), compress(&key.public().point));
        }
    }

    #[test]
    fn the_first_vector() {
        check(
            SEED,
            &[],
            "beeb672fe4621673f722f38529c07392fecaa61015c80c34f29ce8b41b3cb6ea",
            "612091aaa12e22dd2abef664f8a01a82cae99ad7441b7ef8110424915c268bc2",
        );
        check(
            SEED,
            &[HARDENED, 1, HARDENED + 2, 2, 1_000_000_000],
            "b9b7b82d326bb9cb5b5b121066feea4eb93d5241103c9e7a18aad40f1dde8059",
            "21c4f269ef0a5fd1badf47eeacebeeaa3de22eb8e5b0adcd0f27dd99d34d0119",
        );
    }

    #[test]
    fn the_second_vector() {
        check(
            "fffcf9f6f3f0edeae7e4e1dedbd8d5d2cfccc9c6c3c0bdbab7b4b1aeaba8a5a2\
             9f9c999693908d8a8784817e7b7875726f6c696663605d5a5754514e4b484542",
            &[0, u32::MAX, 1, u32::MAX - 1, 2],
            "3bfb29ee8ac4484f09db09c2079b520ea5616df7820f071a20320366fbe226a7",
            "bb0a77ba01cc31d77205d51d08bd313b979a71ef4de9b062f8958297e746bd67",
        );
    }

    #[test]
    fn a_child_and_a_seed_that_take_a_second_try() {
        check(
            SEED,
            &[HARDENED + 28578, 33941],
            "9e87fe95031f14736774cd82f25fd885065cb7c358c1edf813c72af535e83071",
            "092154eed4af83e078ff9b84322015aefe5769e31270f62c3f66c33888335f3a",
        );
        check(
            "a7305bc8df8d0951f0cb224c0e95d7707cbdf2c6ce7e8d481fec69c7ff5e9446",
            &[],
            "7762f9729fed06121fd13f326884c82f59aa95c57ac492ce8c9654e60efd130c",
            "3b8c18469a4634517d6d0b65448f8e6c62091b45540a1743c5846be55d47d88f",
        );
    }
}
