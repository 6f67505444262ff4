//! The hash SM3 (GB/T 32905-2016), and HMAC over it (RFC 2104).

use multiversion::multiversion;
use zeroize::{Zeroize as _, Zeroizing};

/// The length of a hash in bytes.
pub const LEN: usize = 32;
const BLOCK: usize = 64;
/// The initial value (4.1).
const IV: [u32; 8] = [
    0x7380166f, 0x4914b2b9, 0x172442d7, 0xda8a0600, 0xa96f30bc, 0x163138aa, 0xe38dee4d, 0xb0fb0e4e,
];

/// The hash of the concatenation of `parts`.
#[must_use]
pub fn hash(parts: &[&[u8]]) -> [u8; LEN] {
    Sm3::new().and(parts).finish()
}

/// A hash that takes its input piece by piece.
#[derive(Clone)]
pub struct Sm3 {
    state: [u32; 8],
    /// The input behind the last whole block.
    rest: [u8; BLOCK],
    length: u64,
}

impl Sm3 {
    /// The hash of nothing so far.
    #[must_use]
    pub const fn new() -> Self {
        Self { state: IV, rest: [0; BLOCK], length: 0 }
    }

    /// Appends `data` to the input.
    pub fn update(&mut self, mut data: &[u8]) {
        let waiting = self.waiting();
        self.length += data.len() as u64;
        if waiting > 0 {
            let head;
            (head, data) = data.split_at(data.len().min(BLOCK - waiting));
            self.rest[waiting..][..head.len()].copy_from_slice(head);
            if waiting + head.len() < BLOCK {
                return;
            }
            compress(&mut self.state, &[self.rest]);
        }
        let (blocks, rest) = data.as_chunks();
        compress(&mut self.state, blocks);
        self.rest[..rest.len()].copy_from_slice(rest);
    }

    /// Pads the input (5.2) and returns its hash.
    #[must_use]
    pub fn finish(mut self) -> [u8; LEN] {
        let bits = (self.length * 8).to_be_bytes();
        let zeros = (2 * BLOCK - self.waiting() - 1 - bits.len()) % BLOCK;
        self = self.and(&[&[0x80], &[0; BLOCK][..zeros], &bits]);
        std::array::from_fn(|at| self.state[at / 4].to_be_bytes()[at % 4])
    }

    pub(crate) fn and(mut self, parts: &[&[u8]]) -> Self {
        parts.iter().for_each(|part| self.update(part));
        self
    }

    fn waiting(&self) -> usize {
        (self.length % BLOCK as u64) as usize
    }
}

impl Default for Sm3 {
    fn default() -> Self {
        Self::new()
    }
}

/// The state of an [`Hmac`] is as good as its key.
impl Drop for Sm3 {
    fn drop(&mut self) {
        self.state.zeroize();
        self.rest.zeroize();
    }
}

/// The compression function (5.3). With BMI2 a rotation does not destroy its operand.
#[multiversion(targets("x86_64+bmi1+bmi2"))]
fn compress(state: &mut [u32; 8], blocks: &[[u8; BLOCK]]) {
    for block in blocks {
        let (words, _) = block.as_chunks();
        let mut words = std::array::from_fn(|at| u32::from_be_bytes(words[at]));
        let mut registers = *state;
        // Spelled out, so that every index and constant is known to the compiler.
        macro_rules! rounds {
            ($($j:literal)*) => { $(registers = round::<$j>(registers, &mut words);)* };
        }
        rounds!(0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31);
        rounds!(32 33 34 35 36 37 38 39 40 41 42 43 44 45 46 47 48 49 50 51 52 53 54 55 56 57 58 59);
        rounds!(60 61 62 63);
        *state = std::array::from_fn(|at| state[at] ^ registers[at]);
    }
}

/// Round `J` (5.3.3). `words` has the last 16 words of the expanded message (5.3.2).
#[inline(always)]
fn round<const J: usize>([a, b, c, d, e, f, g, h]: [u32; 8], words: &mut [u32; 16]) -> [u32; 8] {
    let ahead = (J + 4) % 16;
    if J + 4 >= 16 {
        let back = |distance: usize| words[(ahead + 16 - distance) % 16];
        let x = back(16) ^ back(9) ^ back(3).rotate_left(15);
        let p1 = x ^ x.rotate_left(15) ^ x.rotate_left(23);
        words[ahead] = p1 ^ back(13).rotate_left(7) ^ back(6);
    }
    let (constant, ff, gg): (u32, _, _) = match J {
        ..16 => (0x79cc4519, a ^ b ^ c, e ^ f ^ g),
        _ => (0x7a879d8a, (a & (b | c)) | (b & c), g ^ (e & (f ^ g))),
    };
    let (word, a12) = (words[J % 16], a.rotate_left(12));
    let ss1 = a12.wrapping_add(constant.rotate_left(J as u32)).wrapping_add(e).rotate_left(7);
    let tt1 = d.wrapping_add(word ^ words[ahead]).wrapping_add(ff).wrapping_add(ss1 ^ a12);
    let tt2 = h.wrapping_add(word).wrapping_add(gg).wrapping_add(ss1);
    let p0 = tt2 ^ tt2.rotate_left(9) ^ tt2.rotate_left(17);
    [tt1, a, b.rotate_left(9), c, p0, e, f.rotate_left(19), g]
}

/// A key of HMAC-SM3.
#[derive(Clone)]
pub struct Hmac {
    inner: Sm3,
    outer: Sm3,
}

impl Hmac {
    /// A key of any length.
    #[must_use]
    pub fn new(key: &[u8]) -> Self {
        let hashed = Zeroizing::new(hash(&[key]));
        let key = if key.len() > BLOCK { &hashed[..] } else { key };
        let padded = |pad: u8| {
            let mut block = Zeroizing::new([pad; BLOCK]);
            block.iter_mut().zip(key).for_each(|(byte, key)| *byte ^= key);
            Sm3::new().and(&[&block[..]])
        };
        Self { inner: padded(0x36), outer: padded(0x5c) }
    }

    /// The tag of the concatenation of `parts`.
    #[must_use]
    pub fn tag(&self, parts: &[&[u8]]) -> [u8; LEN] {
        self.outer.clone().and(&[&self.inner.clone().and(parts).finish()]).finish()
    }
}
