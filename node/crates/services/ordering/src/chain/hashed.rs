//! Envelopes with their data hash, so that a node hashes a block once. Pure.

use bytes::Bytes;
use weft_protos::common::Block;
use weft_types::block;

/// Envelopes whose hash this node has computed or checked.
pub(super) struct Hashed {
    envelopes: Vec<Bytes>,
    data_hash: Bytes,
}

impl Hashed {
    /// The envelopes of a block whose header is known to be right.
    pub fn of(block: &Block) -> Option<Self> {
        let data_hash = block.header.as_ref()?.data_hash.clone();
        Some(Self { envelopes: block::transactions(block).to_vec(), data_hash })
    }

    /// The hash, if these are the envelopes. Comparing them is much cheaper than hashing them.
    pub fn data_hash(&self, envelopes: &[Bytes]) -> Option<Bytes> {
        (self.envelopes == envelopes).then(|| self.data_hash.clone())
    }
}

#[cfg(test)]
mod tests {
    use weft_crypto::Suite;

    use super::*;

    #[test]
    fn other_envelopes_have_no_known_hash() {
        let suite = Suite::P256Sha256;
        let hashed = Hashed::of(&block::new(suite, 1, Bytes::new(), vec!["ab".into()])).unwrap();
        assert_eq!(hashed.data_hash(&["ab".into()]), Some(suite.hash(b"ab").into()));
        assert_eq!(hashed.data_hash(&["ac".into()]), None);
        assert_eq!(hashed.data_hash(&["ab".into(), "c".into()]), None);
    }
}
