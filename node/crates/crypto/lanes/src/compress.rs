//! The compression function (FIPS 180-4, 6.2.2). The compiler turns each loop over the lanes into
//! vector instructions.

use multiversion::multiversion;

/// The number of messages that are hashed at once: the words of an AVX2 register.
pub const LANES: usize = 8;
pub(crate) const BLOCK_BYTES: usize = 64;
const ROUNDS: usize = 64;

/// One word of each lane.
pub(crate) type Words = [u32; LANES];
pub(crate) type Block = [u8; BLOCK_BYTES];

pub(crate) const INITIAL: [u32; 8] = [
    0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19,
];
const CONSTANTS: [u32; ROUNDS] = [
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
];

/// Adds one block to each lane of `state`.
#[multiversion(targets("x86_64+avx2"))]
pub(crate) fn compress(state: &mut [Words; 8], blocks: &[&Block; LANES]) {
    let mut schedule = [[0; LANES]; 16];
    for (lane, block) in blocks.iter().enumerate() {
        for (words, bytes) in schedule.iter_mut().zip(block.as_chunks().0) {
            words[lane] = u32::from_be_bytes(*bytes);
        }
    }
    let mut variables = *state;
    let (quarters, _) = CONSTANTS.as_chunks();
    run_rounds::<false>(&mut variables, &mut schedule, &quarters[0]);
    for constants in &quarters[1..] {
        run_rounds::<true>(&mut variables, &mut schedule, constants);
    }
    for (words, added) in state.iter_mut().zip(variables) {
        for (word, added) in words.iter_mut().zip(added) {
            *word = word.wrapping_add(added);
        }
    }
}

/// Sixteen rounds. They are written out, because only an innermost loop is vectorized.
#[inline(always)]
fn run_rounds<const EXPANDS: bool>(
    variables: &mut [Words; 8],
    schedule: &mut [Words; 16],
    constants: &[u32; 16],
) {
    for lane in 0..LANES {
        let mut own = [0; 8];
        for (word, words) in own.iter_mut().zip(&*variables) {
            *word = words[lane];
        }
        macro_rules! rounds {
            ($($index:literal)*) => {$(
                if EXPANDS {
                    schedule[$index][lane] = next_word(schedule, $index, lane);
                }
                own = round(own, constants[$index].wrapping_add(schedule[$index][lane]));
            )*};
        }
        rounds!(0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15);
        for (word, words) in own.iter().zip(&mut *variables) {
            words[lane] = *word;
        }
    }
}

/// The word that replaces the oldest of the schedule's last sixteen.
#[inline(always)]
fn next_word(schedule: &[Words; 16], oldest: usize, lane: usize) -> u32 {
    schedule[oldest][lane]
        .wrapping_add(small_sigma(schedule[(oldest + 1) % 16][lane], [7, 18, 3]))
        .wrapping_add(schedule[(oldest + 9) % 16][lane])
        .wrapping_add(small_sigma(schedule[(oldest + 14) % 16][lane], [17, 19, 10]))
}

#[inline(always)]
fn round([a, b, c, d, e, f, g, h]: [u32; 8], input: u32) -> [u32; 8] {
    let first =
        h.wrapping_add(input).wrapping_add(choose(e, f, g)).wrapping_add(big_sigma(e, [6, 11, 25]));
    let second = majority(a, b, c).wrapping_add(big_sigma(a, [2, 13, 22]));
    [first.wrapping_add(second), a, b, c, d.wrapping_add(first), e, f, g]
}

#[inline(always)]
fn choose(x: u32, y: u32, z: u32) -> u32 {
    z ^ (x & (y ^ z))
}

#[inline(always)]
fn majority(x: u32, y: u32, z: u32) -> u32 {
    choose(y ^ z, x, y)
}

#[inline(always)]
fn small_sigma(x: u32, bits: [u32; 3]) -> u32 {
    x.rotate_right(bits[0]) ^ x.rotate_right(bits[1]) ^ (x >> bits[2])
}

#[inline(always)]
fn big_sigma(x: u32, bits: [u32; 3]) -> u32 {
    x.rotate_right(bits[0]) ^ x.rotate_right(bits[1]) ^ x.rotate_right(bits[2])
}
