//! The file of a proof: JSON, with bytes in lower-case hexadecimal digits.

use bytes::Bytes;
use prost::Message as _;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use weft_base::format::{Format, Stamped};
use weft_crypto::Suite;
use weft_ledger::merkle;
use weft_protos::common::{
    Block, BlockData, BlockHeader, BlockMetadataIndex, Metadata, MetadataSignature,
};
use weft_types::BlockNumber;
use weft_types::block::{self, metadata};

use crate::error::ProofError;

const FORMAT: Format = Format::new("the proof", 1);

/// That a transaction is in a channel's ledger, and with which validation code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Proof {
    /// The channel.
    pub channel: String,
    /// The transaction.
    pub transaction: Transaction,
    /// The siblings on the way from its leaf up to the root.
    pub path: Vec<Step>,
    /// The tree of its block.
    pub tree: Tree,
    /// Its block, without the transactions.
    pub block: SignedHeader,
    /// The peers that vouch for the tree.
    pub statements: Vec<Statement>,
    /// Every config block after the genesis block, oldest first.
    pub configs: Vec<ConfigBlock>,
}

/// A committed transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Transaction {
    /// The id in its envelope.
    pub id: String,
    /// Its place in the block, from 0.
    pub index: usize,
    /// Its validation code; 0 is `VALID`.
    pub code: u8,
    /// Its `common.Envelope`, as it stands in the block.
    pub envelope: Hex,
}

/// A sibling on a path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// Where it stands: `left` or `right`.
    #[serde(with = "Side")]
    pub side: merkle::Side,
    /// Its hash.
    pub hash: Hex,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "merkle::Side", rename_all = "lowercase")]
enum Side {
    Left,
    Right,
}

/// A block's [Merkle tree](merkle).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tree {
    /// The number of leaves.
    pub size: usize,
    /// The root.
    pub root: Hex,
    /// The hash over the roots and commit hashes of all blocks up to this one.
    pub chain: Hex,
}

/// A block's header, and the orderers' signatures on it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct SignedHeader {
    /// The block's number.
    pub number: BlockNumber,
    /// The hash of the header before.
    pub previous_hash: Hex,
    /// The hash of the concatenated transactions.
    pub data_hash: Hex,
    /// The `common.OrdererBlockMetadata`, which names the newest config block.
    pub metadata: Hex,
    /// The signatures, each over metadata, its own header, and the DER of the three fields above.
    pub signatures: Vec<OrdererSignature>,
}

/// An orderer's signature on a block.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct OrdererSignature {
    /// Whether `header` is a `common.IdentifierHeader`, with the number of a BFT consenter; else it is a
    /// `common.SignatureHeader`, with a certificate.
    pub by_number: bool,
    /// The signer.
    pub header: Hex,
    /// The signature.
    pub signature: Hex,
}

/// A peer's word for a block's tree.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Statement {
    /// The peer's organization.
    pub msp_id: String,
    /// Its certificate, PEM.
    pub certificate: String,
    /// Its signature over [`Proof::message`].
    pub signature: Hex,
}

/// A config block, without the metadata that nobody signs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ConfigBlock {
    /// Its header.
    pub block: SignedHeader,
    /// Its only transaction.
    pub envelope: Hex,
}

impl Proof {
    /// Reads a file. Nothing is verified.
    ///
    /// # Errors
    /// [`ProofError::Form`] with the line and the column, or with the Weft that reads a newer format.
    pub fn from_json(json: &[u8]) -> Result<Self, ProofError> {
        FORMAT.read_json(json).map_err(ProofError::Form)
    }

    /// What is written to a file or sent to a client. Version 1 is not stated, because released
    /// verifiers refuse unknown fields.
    pub fn stamped(&self) -> Stamped<'_, Self> {
        FORMAT.stamp_after_first(self)
    }

    /// The text that a peer signs. It names the signer, so that no byte of a statement can be changed.
    ///
    /// Whatever else a peer signs is a protocol buffer, and none begins with `w`: that is wire type 7.
    pub fn message(&self, suite: Suite, msp_id: &str, certificate: &str) -> String {
        let Self { channel, block, tree: Tree { size, root, chain }, .. } = self;
        let (number, header) = (block.number, block::header_hash(suite, &block.header()));
        format!(
            "weft block statement 1\nchannel {channel}\nblock {number}\nheader {header}\n\
             leaves {size}\nroot {root}\nchain {chain}\nsigner {msp_id}\n{certificate}"
        )
    }
}

impl SignedHeader {
    pub(crate) fn header(&self) -> BlockHeader {
        let (previous_hash, data_hash) = (self.previous_hash.0.clone(), self.data_hash.0.clone());
        BlockHeader { number: self.number, previous_hash, data_hash }
    }

    /// The block of this header, with `data` as its transactions.
    pub(crate) fn to_block(&self, data: Vec<Bytes>) -> Block {
        let signatures = self.signatures.iter().map(OrdererSignature::to_message).collect();
        let slot = Metadata { value: self.metadata.0.clone(), signatures }.encode_to_vec();
        let (header, data) = (Some(self.header()), Some(BlockData { data }));
        let mut block = Block { header, data, metadata: None };
        metadata::set_slot(&mut block, BlockMetadataIndex::Signatures, slot.into());
        block
    }
}

impl OrdererSignature {
    fn to_message(&self) -> MetadataSignature {
        let (own, none) = (self.header.0.clone(), Bytes::new());
        let (identifier_header, signature_header) =
            if self.by_number { (own, none) } else { (none, own) };
        let signature = self.signature.0.clone();
        MetadataSignature { signature_header, signature, identifier_header }
    }
}

impl From<MetadataSignature> for OrdererSignature {
    fn from(one: MetadataSignature) -> Self {
        let by_number = one.signature_header.is_empty();
        let header = if by_number { one.identifier_header } else { one.signature_header };
        Self { by_number, header: Hex(header), signature: Hex(one.signature) }
    }
}

/// Bytes. Capital digits are refused, so that they have one form only.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hex(pub Bytes);

impl std::fmt::Display for Hex {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&hex::encode(&self.0))
    }
}

impl Serialize for Hex {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Hex {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        match hex::decode(&text) {
            Ok(bytes) if !text.bytes().any(|byte| byte.is_ascii_uppercase()) => {
                Ok(Self(bytes.into()))
            }
            _ => Err(D::Error::custom("expected pairs of lower-case hexadecimal digits")),
        }
    }
}
