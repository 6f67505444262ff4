//! The block assembler: header, metadata and signatures of a block (Fabric:
//! `orderer/common/multichannel/blockwriter.go`). Pure.
//!
//! For engines without signatures of their own a block is assembled at delivery, and this orderer
//! signs it. For engines that sign their blocks it is assembled before the decision; the consenters
//! sign the same bytes, and the delivered block has their signatures.

use bytes::Bytes;
use weft_crypto::Suite;
use weft_engine::{ConsenterSignature, ProposedBlock};
use weft_ledger::block_store::Tip;
use weft_protos::common::{Block, BlockHeader, MetadataSignature};
use weft_types::block::metadata::{self, MetadataError, OrdererMetadata};
use weft_types::{Nonce, Signer, block};

use crate::der;

/// A block with its final header, data and metadata, except for the signatures.
#[derive(Clone, Debug, PartialEq)]
pub struct AssembledBlock {
    /// Header and data.
    pub block: Block,
    /// The signed metadata.
    pub metadata: OrdererMetadata,
}

/// Assembles the block that `proposed` becomes behind the chain that ends at `tip`.
/// `consenter_metadata` is the protocol's encoding of its part of the metadata.
#[must_use]
pub fn assemble(
    suite: Suite,
    tip: &Tip,
    proposed: &ProposedBlock,
    consenter_metadata: Bytes,
) -> AssembledBlock {
    let data_hash = block::data_hash(suite, &proposed.entry.envelopes).into();
    assemble_hashed(data_hash, tip, proposed, consenter_metadata)
}

/// As [`assemble`], for envelopes that this node has hashed before.
pub(crate) fn assemble_hashed(
    data_hash: Bytes,
    tip: &Tip,
    proposed: &ProposedBlock,
    consenter_metadata: Bytes,
) -> AssembledBlock {
    debug_assert_eq!(proposed.number, tip.height);
    let last_config = match proposed.entry.is_config() {
        true => proposed.number,
        false => tip.last_config,
    };
    let previous_hash = tip.last_hash.clone();
    let header = BlockHeader { number: proposed.number, previous_hash, data_hash };
    let block = block::with_header(header, proposed.entry.envelopes.clone());
    AssembledBlock { block, metadata: OrdererMetadata { last_config, consenter_metadata } }
}

impl AssembledBlock {
    /// The block with the signature of this orderer, which its creator header names.
    ///
    /// # Errors
    /// [`MetadataError::Sign`] when the key cannot be used.
    pub fn sign(mut self, signer: &dyn Signer, nonce: Nonce) -> Result<Block, MetadataError> {
        metadata::sign(&mut self.block, &self.metadata, signer, nonce)?;
        Ok(self.block)
    }

    /// The block with the signatures of consenters. Each has the consenter's identifier header, out
    /// of the header that the consenters exchange (see [`proposal`](crate::proposal)).
    #[must_use]
    pub fn signed_by(mut self, signatures: &[ConsenterSignature]) -> Block {
        let signatures = signatures.iter().map(|signature| {
            let [identifier_header] = der::fields(&signature.header).unwrap_or_default();
            let signature = signature.signature.clone();
            MetadataSignature { identifier_header, signature, ..MetadataSignature::default() }
        });
        metadata::set_signatures(&mut self.block, &self.metadata, signatures.collect());
        self.block
    }
}

#[cfg(test)]
mod tests {
    use weft_crypto::der;
    use weft_engine::{Applied, ConsenterSet, Entry};
    use weft_protos::common::BlockMetadataIndex;
    use weft_types::SignError;

    use super::*;

    /// A signer whose signature is the signed message.
    struct Echo;

    impl Signer for Echo {
        fn serialized_identity(&self) -> Bytes {
            Bytes::from_static(b"me")
        }

        fn suite(&self) -> Suite {
            Suite::P256Sha256
        }

        fn sign(&self, message: &[u8]) -> Result<Bytes, SignError> {
            Ok(Bytes::copy_from_slice(message))
        }
    }

    fn assembled() -> AssembledBlock {
        let consenters = ConsenterSet::genesis(&[Bytes::from_static(b"a")]).unwrap();
        let applied = Applied { index: 4, height: 2, ..Applied::genesis(consenters) };
        let proposed = applied.next_block(5, Entry::normal(vec![Bytes::from_static(b"tx")]));
        let tip = Tip {
            height: 2,
            last_hash: Bytes::from_static(&[7; 32]),
            previous_hash: Bytes::from_static(&[6; 32]),
            last_config: 1,
        };
        assemble(Suite::P256Sha256, &tip, &proposed, Bytes::from_static(b"c"))
    }

    /// `OrdererBlockMetadata`: last config block 1, consenter metadata `c`.
    const VALUE: &[u8] = b"\x0a\x02\x08\x01\x12\x01c";
    /// The DER of a header: a sequence of number 2, the previous hash and the data hash.
    const HEADER: &[u8] = b"\x30\x47\x02\x01\x02\x04\x20";

    fn slot(block: &Block) -> weft_protos::common::Metadata {
        metadata::get(block, BlockMetadataIndex::Signatures).unwrap()
    }

    #[test]
    fn an_orderer_signs_value_creator_and_header() {
        let block = assembled().sign(&Echo, [9; 24]).unwrap();
        let slot = slot(&block);
        assert_eq!(slot.value, VALUE);
        let [signature] = &slot.signatures[..] else { panic!("one signature") };
        // `SignatureHeader`: creator `me`, then the nonce.
        let creator = [&b"\x0a\x02me\x12\x18"[..], &[9; 24]].concat();
        assert_eq!(signature.signature_header, creator);
        let signed = [VALUE, &creator, HEADER, &[7; 32]].concat();
        assert!(signature.signature.starts_with(&signed));
        assert_eq!(signature.signature.len(), signed.len() + 34);
    }

    #[test]
    fn a_decided_block_names_its_signers_by_identifier() {
        let identifier = [&b"\x08\x03\x12\x18"[..], &[9; 24]].concat();
        let others = [der::octet_string(b"header"), der::octet_string(b"metadata")];
        let header = der::sequence([der::octet_string(&identifier)].iter().chain(&others));
        let signature =
            ConsenterSignature { node: 3, header: header.into(), signature: "s".into() };
        let slot = slot(&assembled().signed_by(&[signature]));
        assert_eq!(slot.value, VALUE);
        let [written] = &slot.signatures[..] else { panic!("one signature") };
        assert!(written.signature_header.is_empty());
        assert_eq!(written.identifier_header, identifier);
        assert_eq!(written.signature, "s");
    }
}
