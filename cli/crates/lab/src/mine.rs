//! Mining one header, with the code of the proof-of-work engine.

use serde::Serialize;
use weft_work::hash::Hash;
use weft_work::header::Header;
use weft_work::target::Target;

/// A header that has its work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Mined {
    /// The 80 bytes in hexadecimal.
    pub header: String,
    /// The same, field by field.
    pub fields: Vec<Field>,
    /// SHA-256 of their SHA-256, in the order in which it is computed.
    pub digest: String,
    /// The same bytes in reverse: the number that must not exceed the target, and the block's name.
    pub hash: String,
    /// The hashes that it took.
    pub tries: u64,
    /// The hashes that it takes on average, but for the rounding of the target.
    pub difficulty: u32,
}

/// A field of a header.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Field {
    /// Its name.
    pub name: &'static str,
    /// Its bytes in hexadecimal. Numbers have the lowest byte first.
    pub bytes: String,
}

/// The fields' names and bytes.
const LAYOUT: [(&str, std::ops::Range<usize>); 6] = [
    ("version", 0..4),
    ("previous", 4..36),
    ("merkle root", 36..68),
    ("time", 68..72),
    ("target", 72..76),
    ("nonce", 76..80),
];

/// Mines a first block whose one transaction is `data`, for a target that one in `difficulty` hashes
/// meets. The time is 0, and advances only when the nonces run out.
#[must_use]
pub fn mine(data: &[u8], difficulty: u32) -> Mined {
    let target = Target::of_difficulty(difficulty.into());
    let (merkle_root, bits) = (Hash::of(data), target.bits());
    let mut header = Header { version: 1, merkle_root, bits, ..Header::default() };
    header.nonce = loop {
        match header.search(0..=u32::MAX) {
            Some(nonce) => break nonce,
            None => header.time += 1,
        }
    };
    let (bytes, hash) = (header.to_bytes(), header.hash());
    Mined {
        header: hex::encode(bytes),
        fields: LAYOUT.map(|(name, at)| Field { name, bytes: hex::encode(&bytes[at]) }).into(),
        digest: hex::encode(hash.0),
        hash: hash.to_string(),
        tries: (u64::from(header.time) << 32 | u64::from(header.nonce)) + 1,
        difficulty,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fields_make_a_header_that_has_its_work() {
        let mined = mine(b"ada pays bob 5", 4_096);
        assert_eq!(
            String::from_iter(mined.fields.into_iter().map(|field| field.bytes)),
            mined.header
        );
        let header = Header::from_bytes(&hex::decode(mined.header).unwrap()).unwrap();
        assert!(header.has_work() && mined.hash.starts_with("000") && mined.digest.ends_with("00"));
        assert_eq!(mined.tries, u64::from(header.nonce) + 1);
    }
}
