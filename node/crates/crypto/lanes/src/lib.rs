//! SHA-256 of several messages at once, in the lanes of vector registers.
//!
//! This serves x86 processors without SHA instructions, such as Intel's servers before Ice Lake.
//! There, hashing is the largest cost of committing a block.

mod compress;

pub use compress::LANES;
use compress::{BLOCK_BYTES, Block, INITIAL, compress};

/// The padding ends with the message's length in bits.
const LENGTH_BYTES: usize = 8;

/// Whether full lanes are faster on this processor than one message after another.
#[must_use]
pub fn are_faster() -> bool {
    #[cfg(target_arch = "x86_64")]
    return is_x86_feature_detected!("avx2") && !is_x86_feature_detected!("sha");
    #[cfg(not(target_arch = "x86_64"))]
    false
}

/// The hash of each message, which is the concatenation of its parts. The longest sets the time.
#[must_use]
pub fn sha256(messages: [&[&[u8]]; LANES]) -> [[u8; 32]; LANES] {
    let mut lanes = messages.map(Padded::new);
    let counts = lanes.each_ref().map(|lane| lane.blocks);
    let mut state = INITIAL.map(|word| [word; LANES]);
    let mut digests = [[0; 32]; LANES];
    for index in 0..counts.into_iter().max().unwrap_or(0) {
        compress(&mut state, &lanes.each_mut().map(|lane| lane.next_block(index)));
        for lane in (0..LANES).filter(|lane| counts[*lane] == index + 1) {
            let words = state.map(|words| words[lane].to_be_bytes());
            digests[lane].copy_from_slice(words.as_flattened());
        }
    }
    digests
}

/// Reads the blocks of a message with its padding (FIPS 180-4, 5.1.1), then blocks of zeros.
struct Padded<'a> {
    unread: &'a [u8],
    later_parts: &'a [&'a [u8]],
    length: usize,
    blocks: usize,
    /// A block that is not contiguous in one part.
    joined: Block,
}

impl<'a> Padded<'a> {
    fn new(parts: &'a [&'a [u8]]) -> Self {
        let length: usize = parts.iter().map(|part| part.len()).sum();
        let blocks = (length + 1 + LENGTH_BYTES).div_ceil(BLOCK_BYTES);
        Self { unread: &[], later_parts: parts, length, blocks, joined: [0; BLOCK_BYTES] }
    }

    #[inline(always)]
    fn next_block(&mut self, index: usize) -> &Block {
        let Some((block, rest)) = self.unread.split_first_chunk() else { return self.join(index) };
        self.unread = rest;
        block
    }

    fn join(&mut self, index: usize) -> &Block {
        self.joined = [0; BLOCK_BYTES];
        let mut filled = 0;
        while filled < BLOCK_BYTES {
            if self.unread.is_empty() {
                let Some(part) = self.later_parts.split_off_first() else { break };
                self.unread = part;
            }
            let (taken, rest) = self.unread.split_at(self.unread.len().min(BLOCK_BYTES - filled));
            self.joined[filled..][..taken.len()].copy_from_slice(taken);
            filled += taken.len();
            self.unread = rest;
        }
        if index == self.length / BLOCK_BYTES {
            self.joined[filled] = 0x80;
        }
        if index + 1 == self.blocks {
            let bits = 8 * self.length as u64;
            self.joined[BLOCK_BYTES - LENGTH_BYTES..].copy_from_slice(&bits.to_be_bytes());
        }
        &self.joined
    }
}

#[cfg(test)]
mod tests {
    use sha2::{Digest as _, Sha256};

    use super::*;

    #[test]
    fn every_length_and_split_gives_the_standard_hash() {
        let bytes = Vec::from_iter((0..32u8).flat_map(|seed| Sha256::digest([seed])));
        for length in 0..=3 * BLOCK_BYTES {
            for split in 0..=length {
                let messages: [[&[u8]; 3]; LANES] = std::array::from_fn(|lane| {
                    let extra = (lane + split) % LANES * 37;
                    let (head, tail) = bytes[lane..][..length + extra].split_at(split);
                    [head, &[], tail]
                });
                let expected = messages.map(|parts| Sha256::digest(parts.concat()).0);
                let found = sha256(messages.each_ref().map(|parts| &parts[..]));
                assert_eq!(found, expected, "length {length}, split at {split}");
            }
        }
    }
}
