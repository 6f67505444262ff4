//! Inverses of public numbers modulo an odd prime, by division steps (Bernstein and Yang, "Fast
//! constant-time gcd computation and modular inversion", 2019). Runs of steps are taken at once, so the
//! time depends on the number. The library's inversion takes a quarter of a whole verification.

use std::array;

use crate::field::Limbs;

/// The bits of a digit, and the steps of a round.
const BITS: u32 = 62;
const DIGIT_MASK: i64 = (1 << BITS) - 1;
/// Enough for the 741 steps that the paper proves for 256 bits.
const MAX_ROUNDS: usize = 12;
/// Most bits that one addition clears.
const CLEARED_BITS: u32 = 6;

/// Digits, the least significant first. Only the last one has a sign.
type Wide = [i64; 5];
/// The factors of a linear combination of two numbers.
type Row = [i64; 2];

/// The inverse of a `number` between 0 and the `prime`, both excluded.
pub fn invert(number: &Limbs, prime: &Limbs) -> Limbs {
    let prime = widen(prime);
    let clearing = negated_inverse(prime[0], 5);
    // Each remainder is its factor times the number, modulo the prime.
    let mut remainders = [prime, widen(number)];
    let mut factors = [[0; 5], [1, 0, 0, 0, 0]];
    let mut delta = 1;
    for _ in 0..MAX_ROUNDS {
        let rows = round(&mut delta, remainders[0][0], remainders[1][0]);
        remainders = rows.map(|row| combine(row, &remainders, &[0; 5], 0));
        factors = rows.map(|row| combine(row, &factors, &prime, clearing));
        if remainders[1] == [0; 5] {
            break;
        }
    }
    // The last remainder is 1 or −1, and its factor at most 13 primes from 0.
    let mut inverse = add_multiple([0; 5], &factors[0], remainders[0][4] | 1);
    while inverse[4] >= 0 {
        inverse = add_multiple(inverse, &prime, -1);
    }
    while inverse[4] < 0 {
        inverse = add_multiple(inverse, &prime, 1);
    }
    array::from_fn(|at| (inverse[at] >> (2 * at) | inverse[at + 1] << (62 - 2 * at)) as u64)
}

/// The combinations that [`BITS`] steps make of an `odd` remainder and the `other`, by their last digits.
fn round(delta: &mut i64, odd: i64, other: i64) -> [Row; 2] {
    // A digit, and the row that leads to it.
    let mut odd = [odd, 1, 0];
    let mut other = [other, 0, 1];
    let mut left = BITS;
    loop {
        let halvings = (other[0] | 1 << left).trailing_zeros();
        other[0] >>= halvings;
        odd[1] <<= halvings;
        odd[2] <<= halvings;
        *delta += i64::from(halvings);
        left -= halvings;
        if left == 0 {
            return [[odd[1], odd[2]], [other[1], other[2]]];
        }
        if *delta > 0 {
            *delta = -*delta;
            (odd, other) = (other, odd.map(i64::wrapping_neg));
        }
        // So many steps follow without a swap.
        let steps = (1 - *delta).min(left.min(CLEARED_BITS).into());
        let multiple = other[0].wrapping_mul(negated_inverse(odd[0], 1)) & ((1 << steps) - 1);
        other = array::from_fn(|at| other[at].wrapping_add(odd[at].wrapping_mul(multiple)));
    }
}

/// The last 3·2^`doublings` bits of −1 / `odd`, by Newton's method.
#[inline(always)]
fn negated_inverse(odd: i64, doublings: u32) -> i64 {
    let refine = |known: i64, _| known.wrapping_mul(odd.wrapping_mul(known).wrapping_add(2));
    (0..doublings).fold(odd.wrapping_neg(), refine)
}

/// The combination of a `pair`, divided by 2⁶² after a multiple of `modulus` has cleared its last digit.
#[inline(always)]
fn combine(row: Row, pair: &[Wide; 2], modulus: &Wide, clearing: i64) -> Wide {
    let product = |one: i64, other: i64| i128::from(one) * i128::from(other);
    let digit = |at: usize| product(row[0], pair[0][at]) + product(row[1], pair[1][at]);
    let multiple = (digit(0) as i64).wrapping_mul(clearing) & DIGIT_MASK;
    let mut carry = (digit(0) + product(multiple, modulus[0])) >> BITS;
    let mut result = [0; 5];
    for at in 1..5 {
        carry += digit(at) + product(multiple, modulus[at]);
        result[at - 1] = carry as i64 & DIGIT_MASK;
        carry >>= BITS;
    }
    result[4] = carry as i64;
    result
}

/// `sign` is 1 or −1.
fn add_multiple(sum: Wide, term: &Wide, sign: i64) -> Wide {
    let mut carry = 0;
    array::from_fn(|at| {
        let digit = sum[at] + sign * term[at] + carry;
        carry = digit >> BITS;
        if at < 4 { digit & DIGIT_MASK } else { digit }
    })
}

fn widen(number: &Limbs) -> Wide {
    array::from_fn(|at| {
        let low = at.checked_sub(1).map_or(0, |below| number[below] >> (64 - 2 * at));
        let high = number.get(at).map_or(0, |word| word << (2 * at));
        (low | high) as i64 & DIGIT_MASK
    })
}

#[cfg(test)]
mod tests {
    use p256::Scalar;
    use p256::elliptic_curve::PrimeField as _;
    use proptest::prelude::*;

    use super::*;
    use crate::curves::{Curve as _, P256};
    use crate::field::{limbs, number};

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(20_000))]

        #[test]
        fn inverses_are_those_of_the_library(
            words in prop::array::uniform4(prop_oneof![0..3_u64, Just(u64::MAX), any::<u64>()]),
        ) {
            let scalar = Scalar::from_repr(number(&words).into()).unwrap_or(Scalar::ONE);
            let words = |scalar: Scalar| limbs(&scalar.to_repr().into());
            for scalar in [scalar, -scalar].into_iter().filter(|scalar| *scalar != Scalar::ZERO) {
                assert_eq!(invert(&words(scalar), &P256::ORDER), words(scalar.invert().unwrap()));
            }
        }
    }
}
