//! The field of a curve's coordinates, in constant time.
//!
//! An element a is kept as a·2²⁵⁶ mod p, fully reduced (Montgomery, "Modular multiplication without
//! trial division", 1985).

use std::{
    array,
    hint::black_box,
    marker::PhantomData,
    ops::{Add, Mul, Neg, Sub},
};

use crate::Number;

/// A number below 2²⁵⁶, least significant word first.
pub type Limbs = [u64; 4];

/// A prime between 2²⁵⁵ and 2²⁵⁶ whose last 64 bits are ones.
pub trait Prime: Copy + PartialEq + Send + Sync + 'static {
    /// The prime p.
    const P: Limbs;
    /// 2⁵¹² mod p.
    const R2: Limbs;

    /// m·(p + 1) / 2⁶⁴. The primes of the standards have few bits set, so shifts do it.
    fn fold(m: u64) -> Limbs;
}

pub fn limbs(number: &Number) -> Limbs {
    let (words, _) = number.as_chunks();
    array::from_fn(|at| u64::from_be_bytes(words[3 - at]))
}

pub fn number(words: &Limbs) -> Number {
    array::from_fn(|at| words[3 - at / 8].to_be_bytes()[at % 8])
}

/// a + b, and whether it carried.
#[inline(always)]
pub fn add(a: Limbs, b: Limbs) -> (Limbs, bool) {
    chain(a, b, u64::overflowing_add)
}

/// a − b, and whether it borrowed.
#[inline(always)]
pub fn sub(a: Limbs, b: Limbs) -> (Limbs, bool) {
    chain(a, b, u64::overflowing_sub)
}

#[inline(always)]
fn chain(mut a: Limbs, b: Limbs, step: impl Fn(u64, u64) -> (u64, bool)) -> (Limbs, bool) {
    let mut carry = false;
    for at in 0..4 {
        let (word, first) = step(a[at], b[at]);
        let (word, second) = step(word, u64::from(carry));
        (a[at], carry) = (word, first | second);
    }
    (a, carry)
}

/// The two words of a·b + c + d, the lower one first.
#[inline(always)]
pub fn multiply_add(a: u64, b: u64, c: u64, d: u64) -> (u64, u64) {
    let wide = u128::from(a) * u128::from(b) + u128::from(c) + u128::from(d);
    (wide as u64, (wide >> 64) as u64)
}

/// All ones or all zeros: a condition on which the processor does not branch.
#[derive(Clone, Copy)]
pub struct Mask(u64);

impl Mask {
    /// The compiler must not learn that there are only two values, or it branches after all.
    #[inline(always)]
    pub fn new(condition: bool) -> Self {
        Self(black_box(u64::from(condition).wrapping_neg()))
    }

    #[inline(always)]
    fn pick(self, if_set: Limbs, otherwise: Limbs) -> Limbs {
        array::from_fn(|at| otherwise[at] ^ (self.0 & (if_set[at] ^ otherwise[at])))
    }
}

/// An element of the field. Comparing two does not take constant time.
#[derive(Clone, Copy, PartialEq)]
pub struct Element<F>(Limbs, PhantomData<F>);

impl<F: Prime> Element<F> {
    pub const ZERO: Self = Self([0; 4], PhantomData);
    /// 2²⁵⁶ − p.
    pub const ONE: Self = Self([1, !F::P[1], !F::P[2], !F::P[3]], PhantomData);

    /// `None` unless the number is below p.
    pub fn new(number: Limbs) -> Option<Self> {
        sub(number, F::P).1.then(|| Self::constant(number))
    }

    /// A number that is known to be below p.
    pub fn constant(number: Limbs) -> Self {
        Self(number, PhantomData) * Self(F::R2, PhantomData)
    }

    /// The words as they are kept.
    #[inline(always)]
    pub fn words(&self) -> Limbs {
        self.0
    }

    /// The element that is kept as these words, or as these words less p.
    pub fn from_words(words: Limbs) -> Self {
        Self(words, PhantomData) + Self::ZERO
    }

    pub fn to_number(self) -> Number {
        number(&Self::reduce(self.0, [0; 4]).0)
    }

    #[inline(always)]
    pub fn is_zero(self) -> bool {
        self.0[0] | self.0[1] | self.0[2] | self.0[3] == 0
    }

    /// `other` where the mask is set.
    #[inline(always)]
    pub fn or(self, other: Self, mask: Mask) -> Self {
        Self(mask.pick(other.0, self.0), PhantomData)
    }

    /// A number in −p..p, as the result of a subtraction, brought into the field.
    #[inline(always)]
    fn lifted(difference: Limbs, is_negative: bool) -> Self {
        Self(add(difference, Mask::new(is_negative).pick(F::P, [0; 4])).0, PhantomData)
    }

    /// (high·2²⁵⁶ + low) / 2²⁵⁶ mod p, for high < p.
    #[inline(always)]
    fn reduce(mut low: Limbs, high: Limbs) -> Self {
        // Adding m·p, where m is the last word, clears that word, because p ≡ −1 (mod 2⁶⁴).
        for _ in 0..4 {
            low = add([low[1], low[2], low[3], 0], F::fold(low[0])).0;
        }
        Self(low, PhantomData) + Self(high, PhantomData)
    }

    #[inline(always)]
    pub fn double(self) -> Self {
        self + self
    }

    /// Like `self * self`, with each product of two different words computed once.
    #[inline(always)]
    pub fn square(self) -> Self {
        let (a, mut wide) = (self.0, [0; 8]);
        for i in 0..3 {
            let mut carry = 0;
            for j in i + 1..4 {
                (wide[i + j], carry) = multiply_add(a[i], a[j], wide[i + j], carry);
            }
            wide[i + 4] = carry;
        }
        for at in (1..8).rev() {
            wide[at] = wide[at] << 1 | wide[at - 1] >> 63;
        }
        let mut carry = 0;
        for i in 0..4 {
            (wide[2 * i], carry) = multiply_add(a[i], a[i], wide[2 * i], carry);
            (wide[2 * i + 1], carry) = multiply_add(0, 0, wide[2 * i + 1], carry);
        }
        Self::reduce(array::from_fn(|at| wide[at]), array::from_fn(|at| wide[at + 4]))
    }

    /// The inverse, as the power p − 2 (Fermat); zero for zero.
    pub fn invert(self) -> Self {
        let mut powers = [Self::ONE; 16];
        for at in 1..16 {
            powers[at] = powers[at - 1] * self;
        }
        let (exponent, mut result) = (sub(F::P, [2, 0, 0, 0]).0, Self::ONE);
        for at in (0..64).rev() {
            result = (0..4).fold(result, |power, _| power.square());
            result = result * powers[digit(&exponent, at)];
        }
        result
    }
}

/// The hexadecimal digit of `number` that has the weight 16^`at`.
#[inline(always)]
pub fn digit(number: &Limbs, at: usize) -> usize {
    (number[at / 16] >> (at % 16 * 4)) as usize & 15
}

impl<F: Prime> Add for Element<F> {
    type Output = Self;

    #[inline(always)]
    fn add(self, other: Self) -> Self {
        let (sum, carried) = add(self.0, other.0);
        // With the words of p in sight, the compiler breaks up the chain of borrows.
        let (difference, borrowed) = sub(sum, *black_box(&F::P));
        Self::lifted(difference, borrowed & !carried)
    }
}

impl<F: Prime> Sub for Element<F> {
    type Output = Self;

    #[inline(always)]
    fn sub(self, other: Self) -> Self {
        let (difference, borrowed) = sub(self.0, other.0);
        Self::lifted(difference, borrowed)
    }
}

impl<F: Prime> Neg for Element<F> {
    type Output = Self;

    #[inline(always)]
    fn neg(self) -> Self {
        Self::ZERO - self
    }
}

impl<F: Prime> Mul for Element<F> {
    type Output = Self;

    #[inline(always)]
    fn mul(self, other: Self) -> Self {
        let mut low = [0; 4];
        let mut high = [0; 4];
        for (at, word) in self.0.into_iter().enumerate() {
            // Lower and upper words are added in two unbroken chains of carries.
            let products = other.0.map(|factor| multiply_add(word, factor, 0, 0));
            let (sum, carried) = add(high, products.map(|(lower, _)| lower));
            low[at] = sum[0];
            high =
                add([sum[1], sum[2], sum[3], carried.into()], products.map(|(_, upper)| upper)).0;
        }
        Self::reduce(low, high)
    }
}

#[cfg(test)]
pub mod tests {
    use proptest::prelude::*;
    use sm2::elliptic_curve::{PrimeField, hazmat::FieldArithmetic};

    use super::*;
    use crate::curves::{P256, Sm2};

    /// Faults of carries hide from uniform numbers, so most words are extreme.
    pub fn extreme() -> impl Strategy<Value = Limbs> {
        let edges = vec![0, 1, 2, 1 << 32, (1 << 32) - 1, 1 << 63];
        let edge = (prop::sample::select(edges), any::<bool>());
        let edge = edge.prop_map(|(word, is_inverted)| if is_inverted { !word } else { word });
        prop::array::uniform4(prop_oneof![3 => edge, 1 => any::<u64>()])
    }

    fn agrees<F: Prime, Theirs: PrimeField>(a: Limbs, b: Limbs) {
        let below = |number| if sub(number, F::P).1 { number } else { sub(number, F::P).0 };
        let [a, b] = [a, b].map(|words| Element::<F>(below(words), PhantomData));
        let theirs = |ours: Element<F>| {
            assert!(sub(ours.0, F::P).1, "not reduced");
            let mut bytes = Theirs::Repr::default();
            bytes.as_mut().copy_from_slice(&ours.to_number());
            Theirs::from_repr(bytes).unwrap()
        };
        let (x, y) = (theirs(a), theirs(b));
        assert_eq!([a + b, a - b, -a, a * b].map(theirs), [x + y, x - y, -x, x * y]);
        assert_eq!(theirs(a.square()), x * x);
        assert_eq!(theirs(a.invert()), x.invert().unwrap_or(Theirs::ZERO));
        assert!(Element::new(limbs(&a.to_number())) == Some(a));
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(20_000))]

        /// The library's field is fiat-crypto's, which is proved correct.
        #[test]
        fn the_field_of_sm2_agrees_with_the_library(a in extreme(), b in extreme()) {
            agrees::<Sm2, <sm2::Sm2 as FieldArithmetic>::FieldElement>(a, b);
        }

        #[test]
        fn the_field_of_p256_agrees_with_the_library(a in extreme(), b in extreme()) {
            agrees::<P256, <p256::NistP256 as FieldArithmetic>::FieldElement>(a, b);
        }
    }
}
