//! Why a proof is refused, or cannot be made.

use weft_base::format::JsonError;
use weft_config::block::BlockError;
use weft_msp::PolicyError;
use weft_types::BlockNumber;
use weft_validation::BlockRefused;

/// The error of a step that can fail in many ways.
pub(crate) type Cause = Box<dyn std::error::Error + Send + Sync>;

/// A proof is refused.
#[derive(Debug, thiserror::Error)]
pub enum ProofError {
    /// The file is no proof, or has a newer format.
    #[error("failed to read the proof")]
    Form(#[source] JsonError),
    /// The trusted block is no genesis block.
    #[error("failed to read the genesis block")]
    Genesis(#[source] Cause),
    /// The genesis block is that of another channel.
    #[error("failed to verify the proof: it is of channel {found:?}, not of {expected}")]
    Channel {
        /// The proof's channel.
        found: String,
        /// That of the genesis block.
        expected: String,
    },
    /// Peers would refuse a config block.
    #[error("failed to follow the configs")]
    Config(#[source] Box<BlockRefused>),
    /// A block among the configs is none, or does not come after the one before.
    #[error("failed to follow the configs: block {number} is not a later config block")]
    Order {
        /// The block.
        number: BlockNumber,
    },
    /// The proof ends before a config that the verifier knows of.
    #[error("failed to follow the configs: they end at sequence {found}, before {wanted}")]
    Stale {
        /// The sequence of its newest config.
        found: u64,
        /// The least that is demanded.
        wanted: u64,
    },
    /// The proof lacks the config that the orderers name.
    #[error(
        "failed to follow the configs: block {number} names config block {named}, and the newest \
         one up to it in the proof is {newest}"
    )]
    LastConfig {
        /// The block.
        number: BlockNumber,
        /// Its last config, by its orderers.
        named: BlockNumber,
        /// Its last config, by the proof.
        newest: BlockNumber,
    },
    /// A signature on a block is malformed, invalid, or not of a member.
    #[error("failed to verify the orderers' signatures on block {number}")]
    Signature {
        /// The block.
        number: BlockNumber,
        /// The fault.
        source: Cause,
    },
    /// The signatures on a block are not enough.
    #[error("failed to verify the orderers' signatures")]
    Quorum(#[source] Box<BlockError>),
    /// A peer's signature is invalid, or not of a member.
    #[error("failed to verify the peers' statements: that of {msp_id:?}")]
    Statement {
        /// The organization that it names.
        msp_id: String,
        /// The fault.
        source: Cause,
    },
    /// The statements are not enough.
    #[error("failed to verify the peers' statements")]
    Policy(#[source] Box<PolicyError>),
    /// A demanded organization is not in the channel.
    #[error("failed to verify the peers' statements: {msp_id:?} is no member of the channel")]
    Stranger {
        /// The organization.
        msp_id: String,
    },
    /// The path has not the shape of that leaf's.
    #[error("failed to verify the path: it is not that of leaf {index} among {size}")]
    Shape {
        /// The transaction's place.
        index: usize,
        /// The number of leaves.
        size: usize,
    },
    /// The transaction, its code or a sibling is not the tree's.
    #[error("failed to verify the path: transaction and code do not lead to the signed root")]
    Root,
    /// The id is not the envelope's.
    #[error("failed to verify the transaction's id: its envelope has {found:?}")]
    Id {
        /// The envelope's.
        found: String,
    },
}

/// A proof cannot be made.
#[derive(Debug, thiserror::Error)]
pub enum MakeError {
    /// The ledger does not have the transaction, in the words of `GetTransactionByID`.
    #[error("failed to prove a transaction: no such transaction ID [{id}] in index")]
    Unknown {
        /// The id.
        id: String,
    },
    /// A part cannot be read or signed.
    #[error("failed to {step}")]
    Part {
        /// The failed step.
        step: &'static str,
        /// The cause.
        source: Cause,
    },
    /// Two peers have different ledgers.
    #[error("failed to join the statements: the peers disagree about {what}")]
    Disagreement {
        /// The first difference.
        what: &'static str,
    },
}
