//! The block cipher, on many blocks at once (bitslicing: Biham, "A fast new DES implementation in
//! software", 1997).
//!
//! Eight blocks make a lane: one word of each, 32 bytes, is one [`Planes`]. The loops over the lanes
//! are what the compiler turns into vector instructions.

use std::array;

use multiversion::multiversion;
use zeroize::{Zeroize as _, Zeroizing};

use super::sbox::{Planes, substitute};

/// One block.
pub type Block = [u8; 16];
/// The blocks that take as long as a single one.
pub type Batch = [Block; BATCH];
/// Their number.
pub const BATCH: usize = 8 * LANES;
const LANES: usize = 8;

/// The system parameter (7.3).
const FK: [u32; 4] = [0xa3b1bac6, 0x56aa3350, 0x677d9197, 0xb27022dc];

/// The 32 round keys, each repeated for the eight blocks of a lane.
pub struct RoundKeys([Planes; 32]);

impl RoundKeys {
    /// The key expansion (7.3).
    pub fn for_encryption(key: &[u8; 16]) -> Self {
        let (words, _) = key.as_chunks();
        let mut k = Zeroizing::new(FK);
        k.iter_mut().zip(words).for_each(|(k, word)| *k ^= u32::from_be_bytes(*word));
        Self(array::from_fn(|i| {
            let ck = u32::from_be_bytes(array::from_fn(|j| ((4 * i + j) * 7) as u8));
            let b = transpose(substitute(transpose([k[1] ^ k[2] ^ k[3] ^ ck; 8])))[0];
            *k = [k[1], k[2], k[3], k[0] ^ b ^ b.rotate_left(13) ^ b.rotate_left(23)];
            transpose([k[3]; 8])
        }))
    }

    /// Decryption is encryption with the keys in reverse (7.2).
    pub fn for_decryption(key: &[u8; 16]) -> Self {
        let mut keys = Self::for_encryption(key);
        keys.0.reverse();
        keys
    }

    /// Encrypts or decrypts each block (7.1).
    pub fn apply(&self, blocks: &mut Batch) {
        rounds(&self.0, blocks);
    }
}

impl Drop for RoundKeys {
    fn drop(&mut self) {
        self.0.zeroize();
    }
}

/// One word of all blocks, by plane and then by lane.
type Word = [[u32; LANES]; 8];

/// Applies a function of [`Planes`] to a word. A function that took the other as an argument would not
/// have it inlined, and nothing would be vectorized.
macro_rules! in_each_lane {
    ($word:expr, $step:ident) => {
        for lane in 0..LANES {
            let planes = $step(array::from_fn(|plane| $word[plane][lane]));
            for plane in 0..8 {
                $word[plane][lane] = planes[plane];
            }
        }
    };
}

#[multiversion(targets("x86_64+avx2"))]
fn rounds(keys: &[Planes; 32], blocks: &mut Batch) {
    let mut words = [[[0; LANES]; 8]; 4];
    for (i, word) in words.iter_mut().enumerate() {
        for (to, block) in word.as_flattened_mut().iter_mut().zip(blocks.iter()) {
            *to = u32::from_be_bytes(block.as_chunks().0[i]);
        }
        in_each_lane!(word, transpose);
    }
    for (i, key) in keys.iter().enumerate() {
        let mut mixed: Word = [[0; LANES]; 8];
        let [x1, x2, x3] = [&words[(i + 1) % 4], &words[(i + 2) % 4], &words[(i + 3) % 4]];
        for plane in 0..8 {
            for lane in 0..LANES {
                mixed[plane][lane] =
                    x1[plane][lane] ^ x2[plane][lane] ^ x3[plane][lane] ^ key[plane];
            }
        }
        in_each_lane!(mixed, mix);
        for (x0, mixed) in words[i % 4].as_flattened_mut().iter_mut().zip(mixed.as_flattened()) {
            *x0 ^= mixed;
        }
    }
    for (i, word) in words.iter_mut().rev().enumerate() {
        in_each_lane!(word, transpose);
        for (from, block) in word.as_flattened().iter().zip(blocks.iter_mut()) {
            block.as_chunks_mut().0[i] = from.to_be_bytes();
        }
    }
}

/// The transformation T (6.2): the S-box, then B ⊕ (B ⋘ 24) ⊕ ((B ⊕ (B ⋘ 8) ⊕ (B ⋘ 16)) ⋘ 2).
#[inline(always)]
fn mix(word: Planes) -> Planes {
    let b = substitute(word);
    let mut mixed = [0; 8];
    for plane in 0..8 {
        // A rotation by two bits takes each plane two further, and the last two into the next byte.
        let from = b[(plane + 6) % 8];
        let three = from ^ from.rotate_left(8) ^ from.rotate_left(16);
        let three = if plane < 2 { three.rotate_left(8) } else { three };
        mixed[plane] = b[plane] ^ b[plane].rotate_left(24) ^ three;
    }
    mixed
}

/// From eight words to their planes, and back: in each of the four bytes, a matrix of 8 × 8 bits.
#[inline(always)]
fn transpose(mut words: [u32; 8]) -> Planes {
    for (distance, mask) in [(1, 0x5555_5555), (2, 0x3333_3333), (4, 0x0f0f_0f0f)] {
        for low in 0..8 {
            if low & distance == 0 {
                let swapped = (words[low] >> distance ^ words[low | distance]) & mask;
                words[low | distance] ^= swapped;
                words[low] ^= swapped << distance;
            }
        }
    }
    words
}
