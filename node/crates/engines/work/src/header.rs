//! Bitcoin's block header, and the search for its nonce.

use std::ops::RangeInclusive;

use bytes::{Buf, Bytes};

use crate::hash::Hash;
use crate::target::Target;

/// The length of an encoded header in bytes.
pub const LENGTH: usize = 80;

/// What is mined. The encoding has the fields in this order, numbers little-endian.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Header {
    /// The version of the rules.
    pub version: u32,
    /// The hash of the header before.
    pub previous: Hash,
    /// The [root](Hash::merkle_root) over the block's content.
    pub merkle_root: Hash,
    /// The time stamp. Bitcoin: seconds since 1970.
    pub time: u32,
    /// The compact form of the [`Target`].
    pub bits: u32,
    /// The number that miners vary.
    pub nonce: u32,
}

impl Header {
    /// The encoding.
    #[must_use]
    pub fn to_bytes(&self) -> [u8; LENGTH] {
        let mut bytes = [0; LENGTH];
        bytes[..4].copy_from_slice(&self.version.to_le_bytes());
        bytes[4..36].copy_from_slice(&self.previous.0);
        bytes[36..68].copy_from_slice(&self.merkle_root.0);
        bytes[68..72].copy_from_slice(&self.time.to_le_bytes());
        bytes[72..76].copy_from_slice(&self.bits.to_le_bytes());
        bytes[76..].copy_from_slice(&self.nonce.to_le_bytes());
        bytes
    }

    /// Decodes a header; `None` unless there are [`LENGTH`] bytes.
    #[must_use]
    pub fn from_bytes(mut bytes: &[u8]) -> Option<Self> {
        let mut header = (bytes.len() == LENGTH).then(Self::default)?;
        header.version = bytes.get_u32_le();
        bytes.copy_to_slice(&mut header.previous.0);
        bytes.copy_to_slice(&mut header.merkle_root.0);
        header.time = bytes.get_u32_le();
        header.bits = bytes.get_u32_le();
        header.nonce = bytes.get_u32_le();
        Some(header)
    }

    /// The block's name: the hash of the encoding.
    #[must_use]
    pub fn hash(&self) -> Hash {
        Hash::of(&self.to_bytes())
    }

    /// Whether the hash meets the target that the header names.
    #[must_use]
    pub fn has_work(&self) -> bool {
        Target::from_bits(self.bits).is_some_and(|target| target.is_met_by(&self.hash()))
    }

    /// The first of `nonces` with which the header [has its work](Self::has_work).
    #[must_use]
    pub fn search(&self, mut nonces: RangeInclusive<u32>) -> Option<u32> {
        let (target, mut bytes) = (Target::from_bits(self.bits)?, self.to_bytes());
        nonces.find(|nonce| {
            bytes[76..].copy_from_slice(&nonce.to_le_bytes());
            target.is_met_by(&Hash::of(&bytes))
        })
    }
}

/// The encodings, one after the other.
pub(crate) fn join(headers: &[Header]) -> Bytes {
    headers.iter().flat_map(Header::to_bytes).collect()
}

/// The reverse of [`join`].
pub(crate) fn split(bytes: &[u8]) -> Option<Vec<Header>> {
    bytes.chunks(LENGTH).map(Header::from_bytes).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hash::tests::hash;

    #[test]
    fn bitcoins_genesis_block() {
        let header = Header {
            version: 1,
            previous: Hash::default(),
            merkle_root: hash("4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b"),
            time: 1_231_006_505,
            bits: 0x1d00_ffff,
            nonce: 2_083_236_893,
        };
        let name = "000000000019d6689c085ae165831e934ff763ae46a2a6c172b3f1b60a8ce26f";
        assert_eq!(header.hash().to_string(), name);
        assert_eq!(Header::from_bytes(&header.to_bytes()), Some(header));
        assert_eq!(Header::from_bytes(&header.to_bytes()[1..]), None);
        let unmined = Header { nonce: 0, ..header };
        assert!(header.has_work() && !unmined.has_work());
        assert_eq!(unmined.search(2_083_236_000..=u32::MAX), Some(header.nonce));
        assert_eq!(unmined.search(0..=999), None);
    }
}
