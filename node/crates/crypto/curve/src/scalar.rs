//! Quotients of public numbers modulo the order n of P-256's group, by Montgomery's multiplication.

use crate::{
    curves::{Curve as _, P256},
    field::{Limbs, multiply_add, sub},
    inverse::invert,
};

/// −1 / n modulo 2⁶⁴.
const CLEARING: u64 = 0xCCD1_C8AA_EE00_BC4F;
const ONE: Limbs = [1, 0, 0, 0];

/// 2²⁵⁶ divided by a number.
pub struct Reciprocal(Limbs);

impl Reciprocal {
    /// The reciprocals of numbers between 0 and n, both excluded, with one inversion (Montgomery's trick).
    pub fn of_all(numbers: &[Limbs]) -> Vec<Self> {
        let mut all = ONE;
        let mut results = Vec::with_capacity(numbers.len());
        for number in numbers {
            results.push(Self(all));
            all = product(&all, number);
        }
        let mut rest = Self::of(&all).0;
        for (result, number) in results.iter_mut().zip(numbers).rev() {
            result.0 = product(&result.0, &rest);
            rest = product(&rest, number);
        }
        results
    }

    /// The reciprocal of a number between 0 and n, both excluded.
    pub fn of(number: &Limbs) -> Self {
        Self(invert(&product(number, &ONE), &P256::ORDER))
    }

    /// Any `dividend` divided by the number.
    pub fn times(&self, dividend: &Limbs) -> Limbs {
        product(dividend, &self.0)
    }
}

/// `any`·`reduced` / 2²⁵⁶ mod n.
fn product(any: &Limbs, reduced: &Limbs) -> Limbs {
    let mut sum = [0; 4];
    let mut top = 0;
    for word in any {
        let (lower, above) = add_multiple(sum, reduced, *word);
        let (cleared, further) = add_multiple(lower, &P256::ORDER, lower[0].wrapping_mul(CLEARING));
        let upper = u128::from(top) + u128::from(above) + u128::from(further);
        sum = [cleared[1], cleared[2], cleared[3], upper as u64];
        top = (upper >> 64) as u64;
    }
    let (excess, is_below) = sub(sum, P256::ORDER);
    if is_below && top == 0 { sum } else { excess }
}

/// `sum` + `times`·`term`: four words, and the fifth.
#[inline(always)]
fn add_multiple(mut sum: Limbs, term: &Limbs, times: u64) -> (Limbs, u64) {
    let mut carry = 0;
    for (word, term) in sum.iter_mut().zip(term) {
        (*word, carry) = multiply_add(*term, times, *word, carry);
    }
    (sum, carry)
}

#[cfg(test)]
mod tests {
    use p256::elliptic_curve::{PrimeField as _, ops::Reduce};
    use p256::{FieldBytes, Scalar};
    use proptest::prelude::*;

    use super::*;
    use crate::field::{limbs, number, tests::extreme};

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2000))]

        #[test]
        fn quotients_are_those_of_the_library(
            dividend in extreme(),
            divisors in prop::collection::vec(extreme(), 0..4),
        ) {
            let reduced = |words: &Limbs| <Scalar as Reduce<FieldBytes>>::reduce(&number(words).into());
            let words = |scalar: Scalar| limbs(&scalar.to_repr().into());
            let divisors = divisors.iter().map(reduced).filter(|one| *one != Scalar::ZERO);
            let divisors = Vec::from_iter(divisors.flat_map(|one| [one, -one]).map(words));
            for (divisor, together) in divisors.iter().zip(Reciprocal::of_all(&divisors)) {
                let expected = words(reduced(&dividend) * reduced(divisor).invert().unwrap());
                assert_eq!(together.times(&dividend), expected);
                assert_eq!(Reciprocal::of(divisor).times(&dividend), expected);
            }
        }
    }
}
