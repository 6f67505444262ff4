//! Verification of ECDSA on P-256 (SEC 1, 4.1.4), for keys that have a table.

use p256::{
    FieldBytes, Scalar,
    ecdsa::Signature,
    elliptic_curve::{PrimeField as _, ops::Reduce},
};

use crate::{
    Number,
    curves::{Curve as _, P256},
    field::{limbs, number},
    inverse::invert,
    public::PublicPoint,
};

/// A public key of P-256.
pub struct EcdsaKey(PublicPoint<P256>);

impl EcdsaKey {
    /// `None` unless `point` is on the curve, as the octet 4, x and y (SEC 1, 2.3.3).
    #[must_use]
    pub fn new(point: &[u8]) -> Option<Self> {
        let ([x, y], []) = point.strip_prefix(&[4])?.as_chunks() else { return None };
        PublicPoint::new(x, y).map(Self)
    }

    /// Whether `signature`, with a low or a high s, is this key's over the hash that `digest` computes.
    /// `None` while the key has no table: general libraries are faster then.
    #[must_use]
    pub fn verifies(&self, digest: &dyn Fn() -> Number, signature: &Signature) -> Option<bool> {
        let (r, s) = signature.split_scalars();
        let factors = || {
            let e = <Scalar as Reduce<FieldBytes>>::reduce(&digest().into());
            let inverse = number(&invert(&limbs(&s.to_repr().into()), &P256::ORDER));
            let inverse = <Scalar as Reduce<FieldBytes>>::reduce(&inverse.into());
            [e, *r].map(|factor| (factor * inverse).to_repr().into())
        };
        self.0.has_x_by_table(factors, &r.to_repr().into())
    }
}
