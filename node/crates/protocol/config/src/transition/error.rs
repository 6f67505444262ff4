//! Why a configuration may not follow another.

use weft_types::MspId;

use super::tls::CertificateFault;
use crate::{
    capabilities,
    element::{ElementPath, PathError},
    endpoint::Endpoint,
    keys,
};

/// A configuration that may not follow the present one.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TransitionError {
    /// The ledger's hash changes.
    #[error("failed to follow: /Channel/HashingAlgorithm is {hash} and cannot change")]
    Suite {
        /// The present hash.
        hash: &'static str,
    },
    /// A group was removed.
    #[error("failed to follow: the group /Channel/{group} may not be removed")]
    GroupRemoved {
        /// Its name.
        group: &'static str,
    },
    /// An organization's MSP id changed.
    #[error("failed to follow: {path} changes its MSP id from {from} to {to}")]
    MspId {
        /// The organization's group.
        path: String,
        /// The present id.
        from: MspId,
        /// The new id.
        to: MspId,
    },
    /// The channel's capabilities do not allow another consensus type or state.
    #[error(
        "failed to follow: changing the consensus type or state needs capability V1_4_2 or later"
    )]
    NoMigration,
    /// The state changes together with something else.
    #[error("failed to follow: the consensus state must change alone, but {path} changes too")]
    StateNotAlone {
        /// The other changed element.
        path: ElementPath,
    },
    /// The state changes together with type or settings.
    #[error("failed to follow: the consensus state must change alone, but {field} changes too")]
    StateWith {
        /// `type` or `metadata`.
        field: &'static str,
    },
    /// The consensus type changes outside maintenance.
    #[error(
        "failed to follow: consensus type {from} may become {to} only in maintenance, before and after"
    )]
    TypeOutsideMaintenance {
        /// The present type.
        from: &'static str,
        /// The new type.
        to: &'static str,
    },
    /// The change from one consensus type to the other is not supported.
    #[error(
        "failed to follow: consensus type {from} cannot become {to}; only etcdraft can become BFT, \
         and BFT and ProofOfStake each other"
    )]
    TypeChange {
        /// The present type.
        from: &'static str,
        /// The new type.
        to: &'static str,
    },
    /// A setting changes that a channel keeps for ever.
    #[error("failed to follow: the {field} of a {kind} channel cannot change")]
    Fixed {
        /// The consensus type.
        kind: &'static str,
        /// The setting.
        field: &'static str,
    },
    /// The consenters change together with the weights of their votes.
    #[error(
        "failed to follow: consensus type {from} may become {to} only with the same consenters"
    )]
    TypeWithConsenters {
        /// The present type.
        from: &'static str,
        /// The new type.
        to: &'static str,
    },
    /// After the change to BFT the consenters differ from those of Raft.
    #[error(
        "failed to follow: consenter {endpoint} of the Raft cluster is not the same in the BFT cluster"
    )]
    MembersDiffer {
        /// The consenter.
        endpoint: Endpoint,
    },
    /// After the change to BFT the number of consenters differs.
    #[error("failed to follow: {raft} Raft consenters cannot become {bft} BFT consenters")]
    MemberCount {
        /// Number of Raft consenters.
        raft: usize,
        /// Number of BFT consenters.
        bft: usize,
    },
    /// More than one consenter is added, or more than one removed.
    #[error(
        "failed to follow: {added} consenters are added and {removed} removed; one of each at most"
    )]
    SeveralConsenters {
        /// Number of added consenters.
        added: usize,
        /// Number of removed consenters.
        removed: usize,
    },
    /// The other consenters would refuse a consenter's TLS certificate.
    #[error("failed to follow: the {which} TLS certificate of consenter {endpoint} {reason}")]
    Certificate {
        /// `client` or `server`.
        which: &'static str,
        /// The consenter.
        endpoint: Endpoint,
        /// The reason.
        reason: CertificateFault,
    },
    /// The block validation policy is not a quorum of the BFT consenters.
    #[error(
        "failed to follow: {} is not the quorum of the consenters",
        keys::BLOCK_VALIDATION_PATH
    )]
    BlockValidation,
    /// The stakes of several consenters change.
    #[error("failed to follow: the stakes of {count} consenters change; one update changes one")]
    SeveralStakes {
        /// Their number.
        count: usize,
    },
    /// A stake changes by too much.
    #[error(
        "failed to follow: the stake of consenter {consenter} changes by {by}, more than the {limit} \
         of one update; change it in steps"
    )]
    StakeChange {
        /// The consenter's id.
        consenter: u32,
        /// The difference.
        by: u64,
        /// The most that the present configuration permits.
        limit: u64,
    },
    /// The rules by which BFT consenters change views would differ from one to the next.
    #[error(
        "failed to follow: the rules of view changes cannot change; a BFT channel has orderer \
         capability {name} for ever or never, and ProofOfStake counts as having it"
    )]
    ViewChanges {
        /// The capability.
        name: &'static str,
    },
    /// Administrators change who was expelled.
    #[error(
        "failed to follow: only evidence adds to the expelled consenters, and nothing removes one"
    )]
    Expelled,
    /// Rotation of the leader is configured where it cannot work.
    #[error(
        "failed to follow: the lead rotates only with type BFT and orderer capability {}",
        capabilities::BFT
    )]
    LeaderRotation,
    /// The configuration contains an invalid name.
    #[error("failed to compare the configurations")]
    Path {
        /// The cause.
        source: PathError,
    },
}
