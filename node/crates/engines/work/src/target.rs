//! The number that a block's hash must not exceed.
//!
//! The rules are those of Bitcoin Core's `arith_uint256.cpp` (compact form), `chain.cpp` (work) and
//! `pow.cpp` (retargeting).

use crypto_bigint::{NonZero, U512};

use crate::hash::Hash;

/// One retargeting changes the target by at most this factor.
pub const MAX_FACTOR: u64 = 4;
/// The compact form of the greatest target, which every second hash meets (Bitcoin's `regtest`).
const EASIEST: u32 = 0x207f_ffff;
/// The number of hashes there are.
const HASHES: U512 = U512::ONE.shl_vartime(256);

/// A target that has a compact form: one byte of length, and the three leading bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Target {
    bits: u32,
    /// The number, little-endian like a hash.
    bytes: [u8; 32],
}

impl Target {
    /// Reads the compact form; `None` if the number is zero, negative or longer than a hash.
    #[must_use]
    pub fn from_bits(bits: u32) -> Option<Self> {
        let negative = bits & 0x0080_0000 != 0;
        let number = expand(bits);
        (!negative && (1..=256).contains(&number.bit_width_vartime())).then(|| Self::of(bits))
    }

    /// The target that one in about `hashes` hashes meets; at least one in two.
    #[must_use]
    pub fn of_difficulty(hashes: u64) -> Self {
        Self::rounded(divide(HASHES, U512::from_u64(hashes)).wrapping_sub(&U512::ONE))
    }

    /// The compact form.
    #[must_use]
    pub fn bits(&self) -> u32 {
        self.bits
    }

    /// Whether `hash`, as a number, is at most the target.
    #[must_use]
    pub fn is_met_by(&self, hash: &Hash) -> bool {
        hash.0.iter().rev().le(self.bytes.iter().rev())
    }

    /// The expected number of hashes for a block, 2²⁵⁶ / (target + 1); at most `u128::MAX`.
    #[must_use]
    pub fn work(&self) -> u128 {
        let work = divide(HASHES, expand(self.bits).saturating_add(&U512::ONE));
        u128::from_le_bytes(low_bytes(work.min(U512::from_u128(u128::MAX))))
    }

    /// The target behind a period of blocks that took `actual` instead of `expected`, in any unit.
    #[must_use]
    pub fn retarget(&self, actual: u64, expected: u64) -> Self {
        let actual = actual.clamp(expected / MAX_FACTOR, expected.saturating_mul(MAX_FACTOR));
        let product = expand(self.bits).saturating_mul(&U512::from_u64(actual));
        Self::rounded(divide(product, U512::from_u64(expected)))
    }

    /// Rounds down to a compact form between 1 and the easiest target.
    fn rounded(number: U512) -> Self {
        let number = number.clamp(U512::ONE, expand(EASIEST));
        // The leading bit is the sign.
        let length = number.bit_width_vartime() / 8 + 1;
        let leading = number.unbounded_shl_vartime(24).unbounded_shr_vartime(8 * length);
        Self::of(length << 24 | u32::from_le_bytes(low_bytes(leading)))
    }

    fn of(bits: u32) -> Self {
        Self { bits, bytes: low_bytes(expand(bits)) }
    }
}

/// The magnitude of a compact form; all ones if it is far too long.
fn expand(bits: u32) -> U512 {
    match (bits >> 24, U512::from_u32(bits & 0x007f_ffff)) {
        (length @ ..=48, leading) => leading.shl_vartime(8 * length).shr_vartime(24),
        _ => U512::MAX,
    }
}

/// Rounds down; a division by zero gives all ones.
fn divide(dividend: U512, divisor: U512) -> U512 {
    let divisor = NonZero::new(divisor).into_option();
    divisor.map_or(U512::MAX, |divisor| dividend.wrapping_div_vartime(&divisor))
}

fn low_bytes<const N: usize>(number: U512) -> [u8; N] {
    let mut bytes = [0; N];
    bytes.copy_from_slice(&number.to_le_bytes().as_ref()[..N]);
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Bitcoin's periods that end with blocks 32,255 and 68,543, and one that is too slow.
    #[test]
    fn bitcoins_retargets() {
        let check = |bits, begin: u64, end: u64, next: u32| {
            let target = Target::from_bits(bits).unwrap();
            assert_eq!(target.retarget(end - begin, 14 * 24 * 3600).bits(), next);
        };
        check(0x1d00_ffff, 1_261_130_161, 1_262_152_739, 0x1d00_d86a);
        check(0x1c05_a3f4, 1_279_008_237, 1_279_297_671, 0x1c01_68fd);
        check(0x1c38_7f6f, 1_263_163_443, 1_269_211_443, 0x1d00_e1fd);
        check(EASIEST, 0, u64::MAX, EASIEST);
    }

    #[test]
    fn work_is_the_expected_number_of_hashes() {
        assert_eq!(Target::from_bits(0x1d00_ffff).unwrap().work(), 0x1_0001_0001);
        assert_eq!(Target::from_bits(0x0300_0001).unwrap().work(), u128::MAX);
        let works = [0, 1, 2, 1_000, 4_096].map(|hashes| Target::of_difficulty(hashes).work());
        assert_eq!(works, [2, 2, 2, 1_000, 4_096]);
    }

    #[test]
    fn bits_without_a_target() {
        for bits in [0, 0x0100_3456, 0x0492_3456, 0x2101_0000, 0xff12_3456] {
            assert_eq!(Target::from_bits(bits), None, "{bits:x}");
        }
    }
}
