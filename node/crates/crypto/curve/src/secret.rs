//! Multiples of the generator by a secret.

use multiversion::multiversion;

use crate::{
    Number,
    curves::Curve,
    field::{Limbs, Mask, digit, limbs},
    point::{Affine, Jacobian},
};

/// The coordinates x and y of k·G, in constant time. `k` must be at least 1 and below the order of
/// the group.
#[must_use]
pub fn secret_multiple<C: Curve>(k: &Number) -> [Number; 2] {
    let Affine { x, y } = sum_of_places::<C>(&limbs(k)).to_affine();
    [x.to_number(), y.to_number()]
}

/// The sum of the lower places is less than any point of the next one, and together they are at most
/// k. So the two are never equal or opposite, and the chord is right but for zeros.
#[multiversion(targets("x86_64+avx2+bmi1+bmi2"))]
fn sum_of_places<C: Curve>(k: &Limbs) -> Jacobian<C> {
    let mut sum = Jacobian::INFINITY;
    for (at, place) in C::generator().windows().places().iter().enumerate() {
        let digit = digit(k, at);
        // Every entry is read, so that the cache does not show which one is taken.
        let mut entry = place[0];
        for (factor, other) in (1..).zip(place) {
            let is_it = Mask::new(factor == digit);
            entry = Affine { x: entry.x.or(other.x, is_it), y: entry.y.or(other.y, is_it) };
        }
        let next = sum.chord(&entry).or(&entry.into(), Mask::new(sum.z.is_zero()));
        sum = next.or(&sum, Mask::new(digit == 0));
    }
    sum
}
