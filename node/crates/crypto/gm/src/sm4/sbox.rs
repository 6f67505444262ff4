//! The S-box as a circuit of logic gates. A table would show the key to all who share the cache.
//!
//! The box is A·(A·x + c)⁻¹ + c in GF(2⁸) (Liu and others, "Analysis of the SMS4 block cipher", 2007).
//! The inverse is cheap in a tower of fields with normal bases, GF(((2²)²)²) (Canright, "A very compact
//! S-box for AES", 2005). The changes of basis are merged with A; of all bases and scalings these have
//! the fewest ones.

use std::array;

/// 32 bytes side by side: word i has bit i of each of them.
pub type Planes = [u32; 8];

/// The rows of the matrices into the tower and out of it, with the constants that are added.
const INTO_TOWER: ([u8; 8], u8) = ([0x0c, 0x81, 0xcc, 0x78, 0x29, 0xb0, 0x44, 0x02], 0x0b);
const FROM_TOWER: ([u8; 8], u8) = ([0x8c, 0x50, 0xd0, 0x04, 0x57, 0x39, 0x43, 0x02], 0xd3);
/// Squaring in GF(2⁴), times the norm of the basis of GF(2⁸).
const SQUARE_AND_SCALE: ([u8; 4], u8) = ([0x7, 0xe, 0x3, 0x2], 0);

type Gf4 = [u32; 2];
type Gf16 = [u32; 4];

/// The S-box on each of the bytes.
#[inline(always)]
pub fn substitute(bytes: Planes) -> Planes {
    let [a, b, c, d, e, f, g, h] = affine(INTO_TOWER, bytes);
    let (low, high) = ([a, b, c, d], [e, f, g, h]);
    let norm = sum(affine(SQUARE_AND_SCALE, sum(low, high)), product16(low, high));
    let inverse = inverse16(norm);
    let ([a, b, c, d], [e, f, g, h]) = (product16(inverse, high), product16(inverse, low));
    affine(FROM_TOWER, [a, b, c, d, e, f, g, h])
}

#[inline(always)]
fn affine<const N: usize>((rows, constant): ([u8; N], u8), bits: [u32; N]) -> [u32; N] {
    let mask = |byte: u8, bit: usize| u32::from(byte >> bit & 1).wrapping_neg();
    let mut image = [0; N];
    for i in 0..N {
        image[i] = mask(constant, i);
        for (j, bit) in bits.into_iter().enumerate() {
            image[i] ^= bit & mask(rows[i], j);
        }
    }
    image
}

#[inline(always)]
fn sum<const N: usize>(a: [u32; N], b: [u32; N]) -> [u32; N] {
    array::from_fn(|at| a[at] ^ b[at])
}

#[inline(always)]
fn inverse16([a, b, c, d]: Gf16) -> Gf16 {
    let (low, high) = ([a, b], [c, d]);
    let inverse = square4(sum(scale4(square4(sum(low, high))), product4(low, high)));
    let ([a, b], [c, d]) = (product4(inverse, high), product4(inverse, low));
    [a, b, c, d]
}

#[inline(always)]
fn product16([a, b, c, d]: Gf16, [e, f, g, h]: Gf16) -> Gf16 {
    let shared = scale4(product4([a ^ c, b ^ d], [e ^ g, f ^ h]));
    let [a, b] = sum(product4([a, b], [e, f]), shared);
    let [c, d] = sum(product4([c, d], [g, h]), shared);
    [a, b, c, d]
}

#[inline(always)]
fn product4([a, b]: Gf4, [c, d]: Gf4) -> Gf4 {
    let shared = (a ^ b) & (c ^ d);
    [(a & c) ^ shared, (b & d) ^ shared]
}

/// In GF(2²) the square is also the inverse.
#[inline(always)]
fn square4([a, b]: Gf4) -> Gf4 {
    [b, a]
}

/// Times the norm of the basis of GF(2⁴).
#[inline(always)]
fn scale4([a, b]: Gf4) -> Gf4 {
    [a ^ b, a]
}
