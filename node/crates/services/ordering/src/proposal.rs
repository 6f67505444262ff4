//! Blocks as the consenters of a BFT channel exchange and sign them before they are final (Fabric:
//! `orderer/consensus/smartbft/{assembler,signature,signer,verifier}.go`). All structures are DER:
//!
//! ```text
//! header            { INTEGER number, OCTET STRING previous hash, OCTET STRING data hash }
//! payload           { OCTET STRING BlockData, OCTET STRING BlockMetadata }
//! digest            the hash of { payload, header, metadata, INTEGER config sequence }, hexadecimal
//! signature.header  { OCTET STRING IdentifierHeader, header, OCTET STRING OrdererBlockMetadata }
//! ```
//!
//! A signature covers `OrdererBlockMetadata`, `IdentifierHeader` and header, one behind the other, as
//! in the final block. It covers the envelopes by their hash in the header.
//!
//! A proposal has one encoding: [`read`] refuses any other. So two consenters that hold proposals
//! with the same header and metadata write the same block.

use bytes::Bytes;
use prost::Message as _;
use weft_crypto::{Suite, der};
use weft_engine::{ConsenterSignature, Decision, NodeId, Proposal, Statement};
use weft_protos::common::{
    Block, BlockData, BlockHeader, BlockMetadata, BlockMetadataIndex, IdentifierHeader, Metadata,
};
use weft_protos::ext::{DecodeError, decode, decode_bounded};
use weft_types::block::metadata::{self, MetadataError, OrdererMetadata};
use weft_types::block::{self, BlockError};
use weft_types::{Nonce, SignError, Signer};

use crate::assembler::AssembledBlock;
use crate::der::{fields, number};

/// Why a proposal, or a signature over it, cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ProposalError {
    /// A field is not the DER that it should be.
    #[error("failed to read a proposal: its {field} is malformed")]
    Der {
        /// `header` or `payload`.
        field: &'static str,
    },
    /// Data or metadata cannot be decoded.
    #[error("failed to read a proposal: {0}")]
    Decode(#[source] DecodeError),
    /// The orderers' statement in the metadata cannot be decoded.
    #[error("failed to read a proposal: {0}")]
    Metadata(#[source] MetadataError),
    /// Header and data do not form a block.
    #[error("failed to read a proposal: {0}")]
    Block(#[source] BlockError),
    /// The block has another encoding.
    #[error("failed to read a proposal: its bytes are not those that its block encodes to")]
    Encoding,
    /// The consenter's id is larger than a block can name.
    #[error("failed to sign a proposal: consenter id {0} is too large")]
    Identifier(NodeId),
    /// The key cannot be used.
    #[error("{0}")]
    Sign(#[source] SignError),
}

/// The proposal of a block whose envelopes were validated under the configuration with this
/// sequence.
#[must_use]
pub fn write(suite: Suite, assembled: &AssembledBlock, config_sequence: u64) -> Proposal {
    let AssembledBlock { block, metadata } = assembled;
    let mut block = block.clone();
    metadata::set_unsigned(&mut block, metadata);
    let Block { header, data, metadata: slots } = block;
    let proposal = Proposal {
        header: block::header_bytes(&header.unwrap_or_default()).into(),
        payload: encode_payload(&data.unwrap_or_default(), &slots.unwrap_or_default()),
        metadata: metadata.consenter_metadata.clone(),
        config_sequence,
        digest: String::new(),
    };
    Proposal { digest: digest(suite, &proposal), ..proposal }
}

/// Copies the envelopes once.
fn encode_payload(data: &BlockData, slots: &BlockMetadata) -> Bytes {
    let slots = der::octet_string(&slots.encode_to_vec());
    let data_start = der::octet_string_start(data.encoded_len());
    let length = data_start.len() + data.encoded_len() + slots.len();
    let mut payload = der::sequence_start(length);
    payload.reserve_exact(length);
    payload.extend(data_start);
    data.encode_raw(&mut payload);
    payload.extend(slots);
    payload.into()
}

/// The digest of a proposal's other fields, by the channel's hash (SmartBFT: `types.Proposal`).
#[must_use]
pub fn digest(suite: Suite, proposal: &Proposal) -> String {
    let Proposal { header, payload, metadata, config_sequence, .. } = proposal;
    let payload_start = der::octet_string_start(payload.len());
    let sequence = der::integer(*config_sequence);
    let rest = der::concat([der::octet_string(header), der::octet_string(metadata), sequence]);
    let start = der::sequence_start(payload_start.len() + payload.len() + rest.len());
    suite.hash_parts([&start[..], &payload_start, payload, &rest]).to_string()
}

/// The block in another consenter's proposal. Checks the block by itself ([`block::check`]), and that
/// [`write()`] makes the same proposal from it.
///
/// # Errors
/// [`ProposalError`].
pub fn read(suite: Suite, proposal: &Proposal) -> Result<AssembledBlock, ProposalError> {
    let [data, slots] = payload(proposal)?;
    let data: BlockData = decode_bounded("block data", data).map_err(ProposalError::Decode)?;
    let value = statement_in(slots)?;
    let block = Block {
        header: Some(header(proposal)?),
        data: Some(data),
        metadata: Some(BlockMetadata { metadata: vec![Bytes::new(); block::METADATA_SLOTS] }),
    };
    block::check(suite, &block).map_err(ProposalError::Block)?;
    let metadata = OrdererMetadata::from_value(value).map_err(ProposalError::Metadata)?;
    let assembled = AssembledBlock { block, metadata };
    match write(suite, &assembled, proposal.config_sequence) == *proposal {
        true => Ok(assembled),
        false => Err(ProposalError::Encoding),
    }
}

fn header(proposal: &Proposal) -> Result<BlockHeader, ProposalError> {
    let malformed = ProposalError::Der { field: "header" };
    let header = fields(&proposal.header).and_then(|[position, previous_hash, data_hash]| {
        Some(BlockHeader { number: number(&position)?, previous_hash, data_hash })
    });
    header.ok_or(malformed)
}

/// The encoded data and metadata.
fn payload(proposal: &Proposal) -> Result<[Bytes; 2], ProposalError> {
    fields(&proposal.payload).ok_or(ProposalError::Der { field: "payload" })
}

/// The orderers' statement (`OrdererBlockMetadata`) in encoded block metadata.
fn statement_in(slots: Bytes) -> Result<Bytes, ProposalError> {
    let slots: BlockMetadata =
        decode_bounded("block metadata", slots).map_err(ProposalError::Decode)?;
    let slot = slots.metadata.into_iter().nth(BlockMetadataIndex::Signatures as usize);
    let slot: Metadata =
        decode("metadata", slot.unwrap_or_default()).map_err(ProposalError::Decode)?;
    Ok(slot.value)
}

/// Signs as the consenter `node`.
///
/// # Errors
/// [`ProposalError`].
pub fn sign(
    statement: &Statement,
    node: NodeId,
    signer: &dyn Signer,
    nonce: Nonce,
) -> Result<ConsenterSignature, ProposalError> {
    let sign = |bytes: &[u8]| signer.sign(bytes).map_err(ProposalError::Sign);
    let proposal = match statement {
        Statement::Proposal(proposal) => proposal,
        Statement::Seed(input) => {
            let (number, signature) = signer.prove(input).map_err(ProposalError::Sign)?;
            return Ok(ConsenterSignature { node, header: number.into(), signature });
        }
        Statement::Message(message) => {
            return Ok(ConsenterSignature {
                node,
                header: Bytes::new(),
                signature: sign(message)?,
            });
        }
    };
    let identifier = u32::try_from(node).map_err(|_| ProposalError::Identifier(node))?;
    let nonce = Bytes::copy_from_slice(&nonce);
    let identifier = IdentifierHeader { identifier, nonce }.encode_to_vec();
    let [_, slots] = payload(proposal)?;
    let metadata = statement_in(slots)?;
    let signature = sign(&[&metadata[..], &identifier, &proposal.header].concat())?;
    let header = signature_header(&identifier, &proposal.header, &metadata);
    Ok(ConsenterSignature { node, header, signature })
}

fn signature_header(identifier: &[u8], header: &[u8], metadata: &[u8]) -> Bytes {
    der::sequence([identifier, header, metadata].map(der::octet_string)).into()
}

/// The bytes under a consenter's signature; `None` if it is over another statement, or names another
/// signer. The proposal has to be one that [`read`] accepts.
#[must_use]
pub fn signed_bytes(statement: &Statement, signature: &ConsenterSignature) -> Option<Bytes> {
    let proposal = match statement {
        Statement::Proposal(proposal) => proposal,
        // It has a proof of another kind.
        Statement::Seed(_) => return None,
        Statement::Message(message) => {
            return signature.header.is_empty().then(|| message.clone());
        }
    };
    let [_, slots] = payload(proposal).ok()?;
    let metadata = statement_in(slots).ok()?;
    let [identifier] = fields(&signature.header)?;
    let signer: IdentifierHeader = decode("identifier header", identifier.clone()).ok()?;
    let bound = signature_header(&identifier, &proposal.header, &metadata) == signature.header;
    (bound && NodeId::from(signer.identifier) == signature.node)
        .then(|| [&metadata[..], &identifier, &proposal.header].concat().into())
}

/// A final block as the proposal that was decided, with its signatures. `config_sequence` is that of
/// the configuration before it. A block from before the channel's BFT time has no signatures that
/// count here.
///
/// # Errors
/// [`MetadataError`] if the block has no statement of its orderers.
pub fn decided(
    suite: Suite,
    block: &Block,
    config_sequence: u64,
) -> Result<Decision, MetadataError> {
    let slot = metadata::get(block, BlockMetadataIndex::Signatures)?;
    let metadata = OrdererMetadata::from_value(slot.value.clone())?;
    let proposal =
        write(suite, &AssembledBlock { block: block.clone(), metadata }, config_sequence);
    let signatures = slot.signatures.into_iter().filter_map(|signature| {
        let identifier = signature.identifier_header;
        let signer: IdentifierHeader = decode("identifier header", identifier.clone()).ok()?;
        let header = signature_header(&identifier, &proposal.header, &slot.value);
        let node = NodeId::from(signer.identifier);
        (node > 0).then_some(ConsenterSignature { node, header, signature: signature.signature })
    });
    Ok(Decision { signatures: signatures.collect(), proposal })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use weft_engine::{Applied, ConsenterSet, Entry, ProposedBlock};
    use weft_ledger::block_store::Tip;

    use super::*;
    use crate::assembler::assemble;

    // Made by Fabric 3: `smartbft.Assembler` and `Signer`, and the SIGNATURES slot as `BFTChain`
    // writes it. Block 300 with two envelopes, config block 3, config sequence 200, consenter 3, whose
    // signature is what it signs.
    const HEADER: &str = "30480202012c04205017cbb780d83b5cf37d19068bf02aecc0342a7191bfebc0b72667771f0656770420929e\
         fed2116643ee4d8f4767037c3b7561535a7db690bb8265be8ad31b379caa";
    const PAYLOAD: &str = "304104200a0e0a090a040a0208031201611201730a0e0a090a040a020803120162120173041d0a0f0a0d0a02\
         08031207080210a90218010a040a0208030a000a000a00";
    const METADATA: &str = "080210a9021801";
    const DIGEST: &str = "f2b8aa951c28860477df0668ce3fa21021097b7ff8355edb80993bb82fc7864b";
    const MESSAGE: &str = "3079041c080312184d1123b18de0ab8d214ada42053b5381e2370e9519e89d5c044a30480202012c04205017\
         cbb780d83b5cf37d19068bf02aecc0342a7191bfebc0b72667771f0656770420929efed2116643ee4d8f4767\
         037c3b7561535a7db690bb8265be8ad31b379caa040d0a0208031207080210a9021801";
    const SIGNED: &str = "0a0208031207080210a9021801080312184d1123b18de0ab8d214ada42053b5381e2370e9519e89d5c304802\
         02012c04205017cbb780d83b5cf37d19068bf02aecc0342a7191bfebc0b72667771f0656770420929efed211\
         6643ee4d8f4767037c3b7561535a7db690bb8265be8ad31b379caa";
    const SLOT: &str = "0a0d0a0208031207080210a902180112211201761a1c080312184d1123b18de0ab8d214ada42053b5381e237\
         0e9519e89d5c";
    const ENVELOPES: [&str; 2] = ["0a090a040a020803120161120173", "0a090a040a020803120162120173"];
    const NONCE: &str = "4d1123b18de0ab8d214ada42053b5381e2370e9519e89d5c";

    fn bytes(text: &str) -> Bytes {
        hex::decode(text).unwrap().into()
    }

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
        let suite = Suite::P256Sha256;
        let sevens = Bytes::from_static(&[7; 32]);
        let last =
            BlockHeader { number: 299, previous_hash: sevens.clone(), data_hash: sevens.clone() };
        let last_hash = block::header_hash(suite, &last).into();
        let tip = Tip { height: 300, last_hash, previous_hash: sevens, last_config: 3 };
        let consenters = ConsenterSet::genesis(&["a".into()]).unwrap();
        let applied = Applied { index: 296, height: 300, ..Applied::genesis(consenters) };
        let entry = Entry::normal(ENVELOPES.iter().map(|envelope| bytes(envelope)).collect());
        let proposed: ProposedBlock = applied.next_block(297, entry);
        assemble(suite, &tip, &proposed, bytes(METADATA))
    }

    fn proposal() -> Proposal {
        write(Suite::P256Sha256, &assembled(), 200)
    }

    fn signature(statement: &Statement) -> ConsenterSignature {
        let nonce = bytes(NONCE)[..].try_into().unwrap();
        sign(statement, 3, &Echo, nonce).unwrap()
    }

    #[test]
    fn a_proposal_has_the_bytes_of_fabric() {
        let expected = Proposal {
            header: bytes(HEADER),
            payload: bytes(PAYLOAD),
            metadata: bytes(METADATA),
            config_sequence: 200,
            digest: DIGEST.to_owned(),
        };
        assert_eq!(proposal(), expected);
        assert_eq!(read(Suite::P256Sha256, &expected).unwrap(), assembled());
    }

    #[test]
    fn a_signature_has_the_bytes_of_fabric() {
        let statement = Statement::Proposal(Arc::new(proposal()));
        let signature = signature(&statement);
        assert_eq!((signature.node, &signature.header), (3, &bytes(MESSAGE)));
        assert_eq!(signature.signature, bytes(SIGNED));
        assert_eq!(signed_bytes(&statement, &signature), Some(bytes(SIGNED)));
        let written = ConsenterSignature { signature: "v".into(), ..signature };
        let block = assembled().signed_by(&[written]);
        assert_eq!(metadata::slot(&block, BlockMetadataIndex::Signatures), bytes(SLOT));
    }

    #[test]
    fn no_byte_of_a_proposal_can_change() {
        let good = proposal();
        let check = |change: &dyn Fn(&mut Proposal)| {
            let mut changed = good.clone();
            change(&mut changed);
            changed.digest = digest(Suite::P256Sha256, &changed);
            read(Suite::P256Sha256, &changed).unwrap_err();
        };
        let flipped = |bytes: &Bytes, at: usize| {
            let mut bytes = bytes.to_vec();
            bytes[at] ^= 1;
            Bytes::from(bytes)
        };
        (0..good.payload.len()).for_each(|at| check(&|p| p.payload = flipped(&p.payload, at)));
        (0..good.metadata.len()).for_each(|at| check(&|p| p.metadata = flipped(&p.metadata, at)));
        // The number and the previous hash are checked against the chain.
        let data_hash = good.header.len() - Suite::P256Sha256.hash(b"").len();
        (data_hash..good.header.len()).for_each(|at| check(&|p| p.header = flipped(&p.header, at)));
        check(&|p| p.payload = [&p.payload[..], b"x"].concat().into());
        check(&|p| p.header = Bytes::new());
        let renamed = Proposal { digest: String::new(), ..good };
        assert!(matches!(read(Suite::P256Sha256, &renamed), Err(ProposalError::Encoding)));
    }

    #[test]
    fn a_signature_counts_for_its_signer_and_its_proposal_only() {
        let statement = Statement::Proposal(Arc::new(proposal()));
        let signature = signature(&statement);
        let by_other = ConsenterSignature { node: 4, ..signature.clone() };
        assert_eq!(signed_bytes(&statement, &by_other), None);
        let mut other = assembled();
        other.metadata.last_config = 4;
        let other = Statement::Proposal(Arc::new(write(Suite::P256Sha256, &other, 200)));
        assert_eq!(signed_bytes(&other, &signature), None);
        let message = Statement::Message("m".into());
        assert_eq!(signed_bytes(&message, &signature), None);
        let over_message = self::signature(&message);
        assert_eq!(signed_bytes(&message, &over_message), Some("m".into()));
        assert_eq!(signed_bytes(&statement, &over_message), None);
    }

    #[test]
    fn a_final_block_is_the_proposal_with_its_signatures() {
        let proposal = proposal();
        let signatures = vec![signature(&Statement::Proposal(Arc::new(proposal.clone())))];
        let block = assembled().signed_by(&signatures);
        assert_eq!(
            decided(Suite::P256Sha256, &block, 200).unwrap(),
            Decision { proposal, signatures }
        );
        let by_raft = assembled().sign(&Echo, [1; 24]).unwrap();
        assert!(decided(Suite::P256Sha256, &by_raft, 200).unwrap().signatures.is_empty());
    }

    #[test]
    fn a_final_block_has_the_digest_that_was_voted_for() {
        for &suite in Suite::ALL {
            let block = assembled().signed_by(&[]);
            let recalled = decided(suite, &block, 200).unwrap().proposal;
            assert_eq!(recalled.digest, write(suite, &assembled(), 200).digest);
        }
    }
}
