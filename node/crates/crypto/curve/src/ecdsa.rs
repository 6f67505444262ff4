//! Verification of ECDSA on P-256 (SEC 1, 4.1.4), for keys that have a table.

use p256::{ecdsa::Signature, elliptic_curve::PrimeField as _};

use crate::{
    Number,
    batch::{Sum, xs_of},
    curves::P256,
    field::{Element, Limbs, limbs},
    point::Affine,
    public::{PublicPoint, Table, TableSize, has_x},
    scalar::Reciprocal,
    tables::Comb,
};

/// Fewer signatures do not pay for the inversions of a batch.
pub const MIN_BATCH: usize = 7;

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
        let table = self.0.table()?;
        let factors = factors(&digest(), signature, &Reciprocal::of(&s_of(signature)));
        Some(table.combination_has_x(&factors, &r_of(signature)))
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

/// The answer to a [`Claim`], and the code that gave it. Each path falls back on a slower one, so a
/// test cannot tell from the answer alone which path it has covered.
#[derive(Debug, Clone, Copy)]
pub struct Verdict {
    /// Whether a table shows the signature to be valid.
    pub is_accepted: bool,
    /// The table that was used.
    pub table: Option<TableSize>,
    /// Whether the sum was computed with others, in vectors.
    pub is_batched: bool,
}

/// For each claim, whether [`EcdsaKey::verifies`] gives `Some(true)`. Many take less time together.
#[must_use]
pub fn accept_all(claims: &[Claim<'_>]) -> Vec<bool> {
    decide_all(claims).iter().map(|verdict| verdict.is_accepted).collect()
}

/// As [`accept_all`], with the path that each claim took.
#[must_use]
pub fn decide_all(claims: &[Claim<'_>]) -> Vec<Verdict> {
    let tables = Vec::from_iter(claims.iter().map(|claim| claim.key.0.table()));
    let all_s = Vec::from_iter(claims.iter().map(|claim| s_of(&claim.signature)));
    let factors: Vec<[Limbs; 2]> = (claims.iter().zip(Reciprocal::of_all(&all_s)))
        .map(|(claim, reciprocal)| factors(&claim.digest, &claim.signature, &reciprocal))
        .collect();
    let mut xs = vec![None; claims.len()];
    compute_xs(&mut xs, &factors, |index| match &tables[index] {
        Some(Table::Small(table)) => Some(table),
        _ => None,
    });
    compute_xs(&mut xs, &factors, |index| match &tables[index] {
        Some(Table::Large(table)) => Some(table),
        _ => None,
    });
    let verdicts = claims.iter().enumerate().map(|(index, claim)| {
        let r = r_of(&claim.signature);
        let is_accepted = match (xs[index], &tables[index]) {
            // Only x is compared.
            (Some(x), _) => has_x(&Affine { x, y: x }.into(), &r),
            (None, Some(table)) => table.combination_has_x(&factors[index], &r),
            (None, None) => false,
        };
        let table = tables[index].as_ref().map(Table::size);
        Verdict { is_accepted, table, is_batched: xs[index].is_some() }
    });
    verdicts.collect()
}

/// Sets the x of the sums that have a table of one size, if they can be computed together.
fn compute_xs<'a, const TEETH: usize>(
    xs: &mut [Option<Element<P256>>],
    factors: &[[Limbs; 2]],
    table_of: impl Fn(usize) -> Option<&'a Comb<P256, TEETH>>,
) {
    let (indices, sums): (Vec<usize>, Vec<Sum<'a, TEETH>>) = (factors.iter().enumerate())
        .filter_map(|(index, factors)| {
            Some((index, Sum { factors: *factors, table: table_of(index)? }))
        })
        .unzip();
    if sums.len() >= MIN_BATCH {
        for (index, x) in indices.into_iter().zip(xs_of(&sums).unwrap_or_default()) {
            xs[index] = Some(x);
        }
    }
}

/// The u and v of u·G + v·P.
fn factors(digest: &Number, signature: &Signature, reciprocal_of_s: &Reciprocal) -> [Limbs; 2] {
    [digest, &r_of(signature)].map(|dividend| reciprocal_of_s.times(&limbs(dividend)))
}

fn r_of(signature: &Signature) -> Number {
    signature.r().to_repr().into()
}

fn s_of(signature: &Signature) -> Limbs {
    limbs(&signature.s().to_repr().into())
}
