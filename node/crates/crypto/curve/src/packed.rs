//! Several elements of P-256's field at once, in loops that compile to vector instructions. For public
//! numbers only.
//!
//! An element a is kept as a number that is a·2²⁶¹ modulo p, in nine digits of 29 bits: the products of
//! two digits then add up in 64 bits without carries. Numbers are not fully reduced. A *factor* has no
//! negative digit and is below 2²⁵⁸; products and differences are factors.

use std::array;

use multiversion::multiversion;

use crate::{
    curves::P256,
    field::{Element, Limbs},
};

/// The elements in a [`Packed`].
pub const LANES: usize = 8;

const DIGITS: usize = 9;
const BITS: usize = 29;
const MASK: u64 = (1 << BITS) - 1;
/// The bits of the last digit that are below 2²⁵⁶.
const TOP_BITS: usize = 256 - (DIGITS - 1) * BITS;
/// An [`Element`] is kept times 2²⁵⁶, so its words are shifted by this much.
const SCALE_BITS: usize = DIGITS * BITS - 256;

/// A loop over the digits, written out. The compiler vectorizes innermost loops, which must be those
/// over the lanes.
macro_rules! for_each_digit {
    ($at:ident, $body:block) => {
        for_each_digit!($at, $body, 0 1 2 3 4 5 6 7 8)
    };
    ($at:ident, $body:block, $($index:literal)*) => {{
        $({
            let $at: usize = $index;
            $body
        })*
    }};
}

/// Each digit of all elements, the least significant digit first.
#[derive(Clone, Copy)]
pub struct Packed([[i32; LANES]; DIGITS]);

impl Packed {
    pub const ZERO: Self = Self([[0; LANES]; DIGITS]);

    /// The element of each lane, negated where `is_negative` is set. The result is no factor.
    #[inline(always)]
    pub fn new(element: impl Fn(usize) -> Element<P256>, is_negative: &[bool; LANES]) -> Self {
        let mut words = [[0; LANES]; 4];
        for lane in 0..LANES {
            for (words, word) in words.iter_mut().zip(element(lane).words()) {
                words[lane] = word;
            }
        }
        split(&words, is_negative)
    }

    /// The elements as a factor.
    pub fn factor(elements: &[Element<P256>; LANES]) -> Self {
        difference(&Self::new(|lane| elements[lane], &[false; LANES]), &Self::ZERO, &Self::ZERO)
    }

    /// The elements of a factor.
    pub fn elements(&self) -> [Element<P256>; LANES] {
        // 2²⁵⁶ − p is below 2²²⁴, so the product is below p + 2²²¹, and fits four words.
        let one: [u64; DIGITS] =
            array::from_fn(|at| digit(&Element::<P256>::ONE.words(), at * BITS));
        let rescaled = product(self, &Self(one.map(|digit| [digit as i32; LANES])));
        array::from_fn(|lane| {
            let mut words = [0; 5];
            for (at, digits) in rescaled.0.iter().enumerate() {
                let shifted = u128::from(digits[lane].cast_unsigned()) << (at * BITS % 64);
                words[at * BITS / 64] |= shifted as u64;
                words[at * BITS / 64 + 1] |= (shifted >> 64) as u64;
            }
            Element::from_words(array::from_fn(|at| words[at]))
        })
    }
}

/// The digit of a number that begins at bit `start`.
#[inline(always)]
fn digit(words: &Limbs, start: usize) -> u64 {
    let low = words[start / 64] >> (start % 64);
    let high = words.get(start / 64 + 1).map_or(0, |word| word << 1 << (63 - start % 64));
    (low | high) & MASK
}

#[multiversion(targets("x86_64+avx2"))]
fn split(words: &[[u64; LANES]; 4], is_negative: &[bool; LANES]) -> Packed {
    let mut result = Packed::ZERO;
    for (lane, is_negative) in is_negative.iter().enumerate() {
        let sign = -i32::from(*is_negative);
        let words: Limbs = array::from_fn(|at| words[at][lane]);
        for (at, lanes) in result.0.iter_mut().enumerate() {
            let digit = match (at * BITS).checked_sub(SCALE_BITS) {
                Some(start) => digit(&words, start),
                None => words[0] << SCALE_BITS & MASK,
            };
            lanes[lane] = (digit as i32 ^ sign) - sign;
        }
    }
    result
}

/// `minuend` − `first` − `second`.
#[multiversion(targets("x86_64+avx2"))]
pub fn difference(minuend: &Packed, first: &Packed, second: &Packed) -> Packed {
    let mut result = Packed::ZERO;
    for lane in 0..LANES {
        let mut digits: [i32; DIGITS] =
            array::from_fn(|at| minuend.0[at][lane] - first.0[at][lane] - second.0[at][lane]);
        // Subtracting so many times p = 2²⁵⁶ − 2²²⁴ + 2¹⁹² + 2⁹⁶ − 1 leaves about 2²⁵⁶ to 2²⁵⁷.
        let times = (digits[8] >> TOP_BITS) - 1;
        digits[8] -= times << TOP_BITS;
        digits[7] += times << (224 % BITS);
        digits[6] -= times << (192 % BITS);
        digits[3] -= times << (96 % BITS);
        digits[0] += times;
        for at in 0..DIGITS - 1 {
            digits[at + 1] += digits[at] >> BITS;
            result.0[at][lane] = digits[at] & MASK as i32;
        }
        result.0[8][lane] = digits[8];
    }
    result
}

/// The product of two factors.
#[multiversion(targets("x86_64+avx2"))]
pub fn product(one: &Packed, other: &Packed) -> Packed {
    let mut result = Packed::ZERO;
    for lane in 0..LANES {
        let mut wide = [0; 2 * DIGITS];
        for_each_digit!(i, {
            for_each_digit!(j, {
                wide[i + j] += widened(one.0[i][lane]) * widened(other.0[j][lane]);
            });
        });
        reduce(wide, &mut result, lane);
    }
    result
}

/// Like a [`product`] of equal factors, with each product of two different digits computed once.
#[multiversion(targets("x86_64+avx2"))]
pub fn square(factor: &Packed) -> Packed {
    let mut result = Packed::ZERO;
    for lane in 0..LANES {
        let mut wide = [0; 2 * DIGITS];
        for_each_digit!(i, {
            for_each_digit!(j, {
                if i <= j {
                    let times = if i == j { 1 } else { 2 };
                    wide[i + j] += widened(times * factor.0[i][lane]) * widened(factor.0[j][lane]);
                }
            });
        });
        reduce(wide, &mut result, lane);
    }
    result
}

#[inline(always)]
fn widened(digit: i32) -> u64 {
    digit.cast_unsigned().into()
}

/// Divides by 2²⁶¹ modulo p, and stores the digits in a lane.
#[inline(always)]
fn reduce(mut wide: [u64; 2 * DIGITS], result: &mut Packed, lane: usize) {
    // Adding m·p, where m is the last digit, clears that digit, because p ≡ −1 (mod 2²⁹).
    for_each_digit!(at, {
        let m = wide[at] & MASK;
        wide[at + 1] += wide[at] >> BITS;
        wide[at + 3] += m << (96 % BITS);
        wide[at + 6] += m << (192 % BITS);
        wide[at + 7] += m * ((1 << BITS) - (1 << (224 % BITS)));
        wide[at + 8] += m * ((1 << TOP_BITS) - 1);
    });
    let mut sum = 0;
    for_each_digit!(at, {
        sum = wide[DIGITS + at] + (sum >> BITS);
        result.0[at][lane] = (sum & MASK) as i32;
    });
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::field::tests::extreme;

    /// The words of each lane, and whether it is negated.
    fn operand() -> impl Strategy<Value = ([Limbs; LANES], [bool; LANES])> {
        (prop::array::uniform(extreme()), any::<[bool; LANES]>())
    }

    fn assert_factor(packed: &Packed, expected: impl Fn(usize) -> Element<P256>) {
        assert!(packed.0.as_flattened().iter().all(|digit| (0..1 << BITS).contains(digit)));
        assert!(packed.0[DIGITS - 1].iter().all(|digit| digit >> TOP_BITS < 4));
        assert!(packed.elements() == array::from_fn(expected));
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(5000))]

        #[test]
        fn lanes_agree_with_single_elements(operands in prop::array::uniform3(operand())) {
            let [a, b, c] = operands.map(|(words, is_negative)| {
                let element = |lane: usize| Element::<P256>::from_words(words[lane]);
                let value = |lane: usize| if is_negative[lane] { -element(lane) } else { element(lane) };
                (Packed::new(element, &is_negative), array::from_fn::<_, LANES, _>(value))
            });
            let first = difference(&a.0, &b.0, &c.0);
            let of_first = |lane: usize| a.1[lane] - b.1[lane] - c.1[lane];
            assert_factor(&first, of_first);
            let second = Packed::factor(&b.1);
            assert_factor(&second, |lane| b.1[lane]);
            assert_factor(&product(&first, &second), |lane| of_first(lane) * b.1[lane]);
            assert_factor(&square(&first), |lane| of_first(lane).square());
            assert_factor(&difference(&first, &first, &Packed::ZERO), |_| Element::ZERO);
        }
    }
}
