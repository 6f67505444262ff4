//! Verification of ECDSA on P-256 (SEC 1, 4.1.4), for keys that have a table.

use p256::{
    FieldBytes, Scalar,
    ecdsa::Signature,
    elliptic_curve::{PrimeField as _, ops::Reduce},
};

use crate::{
    Number,
    batch::Batch,
    curves::{Curve as _, P256},
    field::{limbs, number},
    inverse::invert,
    public::{PublicPoint, has_x},
};

/// Fewer signatures do not pay for the inversions of a batch.
const MIN_BATCH: usize = 12;

/// A public key of P-256.
pub struct EcdsaKey(PublicPoint<P256>);

impl EcdsaKey {
    /// `None` unless `point` is on the curve, as the octet 4, x and y (SEC 1, 2.3.3).
    #[must_use]
    pub fn new(point: &[u8]) -> Option<Self> {
        let ([x, y], []) = point.strip_prefix(&[4])?.as_chunks() else { return None };
        PublicPoint::new(x, y).map(Self)
    }

    /// Whether the key has a table at present.
    #[must_use]
    pub fn has_table(&self) -> bool {
        self.0.has_table()
    }

    /// Whether `signature`, with a low or a high s, is this key's over the hash that `digest` computes.
    /// `None` while the key has no table: general libraries are faster then.
    #[must_use]
    pub fn verifies(&self, digest: &dyn Fn() -> Number, signature: &Signature) -> Option<bool> {
        let factors = || factors(digest(), signature, inverse(*signature.s()));
        self.0.has_x_by_table(factors, &signature.r().to_repr().into())
    }
}

/// A signature that is claimed to be a key's over a hash.
pub struct Claim<'a> {
    /// The key.
    pub key: &'a EcdsaKey,
    /// The hash of the message.
    pub digest: Number,
    /// The signature, with a low or a high s.
    pub signature: Signature,
}

/// For each claim, whether [`EcdsaKey::verifies`] gives `Some(true)`. Many take less time together.
#[must_use]
pub fn accept_all(claims: &[Claim<'_>]) -> Vec<bool> {
    if claims.len() < MIN_BATCH {
        let verifies = |claim: &Claim<'_>| claim.key.verifies(&|| claim.digest, &claim.signature);
        return claims.iter().map(|claim| verifies(claim) == Some(true)).collect();
    }
    let mut batch = Batch::new(claims.len());
    for (index, (claim, inverse)) in claims.iter().zip(inverses_of_s(claims)).enumerate() {
        let [u, v] = factors(claim.digest, &claim.signature, inverse).map(|factor| limbs(&factor));
        // Without terms the sum is the point at infinity, which accepts nothing.
        if let Some(columns) = claim.key.0.columns(&v) {
            batch.set(index, &P256::generator().comb().columns(&u), &columns);
        }
    }
    let accepted = claims.iter().zip(batch.sums()).map(|(claim, sum)| {
        sum.is_some_and(|sum| has_x(&sum.into(), &claim.signature.r().to_repr().into()))
    });
    accepted.collect()
}

/// The u and v of u·G + v·P.
fn factors(digest: Number, signature: &Signature, inverse_of_s: Scalar) -> [Number; 2] {
    [reduced(digest), *signature.r()].map(|factor| (factor * inverse_of_s).to_repr().into())
}

/// With one inversion (Montgomery's trick). No s is zero.
fn inverses_of_s(claims: &[Claim<'_>]) -> Vec<Scalar> {
    let mut product = Scalar::ONE;
    let mut results = Vec::with_capacity(claims.len());
    for claim in claims {
        results.push(product);
        product *= *claim.signature.s();
    }
    let mut rest = inverse(product);
    for (result, claim) in results.iter_mut().zip(claims).rev() {
        *result *= rest;
        rest *= *claim.signature.s();
    }
    results
}

fn inverse(nonzero: Scalar) -> Scalar {
    reduced(number(&invert(&limbs(&nonzero.to_repr().into()), &P256::ORDER)))
}

fn reduced(number: Number) -> Scalar {
    <Scalar as Reduce<FieldBytes>>::reduce(&number.into())
}
