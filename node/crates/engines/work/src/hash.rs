//! SHA-256 twice, and Bitcoin's Merkle tree.

use std::fmt;

use sha2::{Digest, Sha256};

/// A digest as SHA-256 outputs it. As a number it is little-endian, so it is printed backwards: the
/// zeros of a block's hash come first.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Hash(pub [u8; 32]);

impl Hash {
    /// SHA-256 of SHA-256 of `bytes`.
    #[must_use]
    pub fn of(bytes: &[u8]) -> Self {
        Self(Sha256::digest(Sha256::digest(bytes)).into())
    }

    /// The root of the tree over `leaves`; zeros if there are none.
    ///
    /// A node without a sibling is paired with itself, so a list and that list with its end repeated
    /// have one root (CVE-2012-2459). The caller refuses lists with repetitions.
    #[must_use]
    pub fn merkle_root(leaves: &[Self]) -> Self {
        let mut level = leaves.to_vec();
        while level.len() > 1 {
            let parent = |pair: &[Self]| Self::of(&[pair[0].0, pair[pair.len() - 1].0].concat());
            level = level.chunks(2).map(parent).collect();
        }
        level.first().copied().unwrap_or_default()
    }
}

impl fmt::Display for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().rev().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn hash(text: &str) -> Hash {
        Hash(std::array::from_fn(|at| u8::from_str_radix(&text[62 - 2 * at..][..2], 16).unwrap()))
    }

    #[test]
    fn the_root_of_bitcoins_block_100000() {
        let leaves = [
            "8c14f0db3df150123e6f3dbbf30f8b955a8249b62ac1d1ff16284aefa3d06d87",
            "fff2525b8931402dd09222c50775608f75787bd2b87e56995a7bdd30f79702c4",
            "6359f0868171b1d194cbee1af2f16ea598ae8fad666d9b012c8ed2b79a236ec4",
            "e9a66845e05d5abc0ad04ec80f774a7e585c6e8db975962d069a522137b80c1d",
        ];
        let [a, b, c, d] = leaves.map(hash);
        let root = "f3e94742aca4b5ef85488dc37c06c3282295ffec960994b2c0d5ac2a25a95766";
        assert_eq!(Hash::merkle_root(&[a, b, c, d]).to_string(), root);
        assert_eq!(Hash::merkle_root(&[a]), a);
        assert_eq!(Hash::merkle_root(&[a, b, c]), Hash::merkle_root(&[a, b, c, c]));
    }
}
