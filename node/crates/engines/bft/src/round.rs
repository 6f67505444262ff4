//! The votes of one attempt to decide a block.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::voters::Voters;
use weft_engine::block::{ConsenterSignature, ProposedBlock};
use weft_engine::proposal::Proposal;
use weft_engine::units::{Millis, NodeId};

/// One attempt to decide a block, on one node.
#[derive(Debug, Default)]
pub struct Round {
    pub stage: Stage,
    /// Whether the orderer was asked for this node's signature.
    pub signing: bool,
    /// The block is decided and removes this node, which stays until the others have it: they may
    /// need its votes.
    pub leaving: bool,
    /// Until when this leader's proposal may still be travelling to each node.
    pub in_transit: BTreeMap<NodeId, Millis>,
    /// The digest that each node adopted, this one included.
    pub prepares: BTreeMap<NodeId, String>,
    /// The signature of each node, this one included.
    pub commits: BTreeMap<NodeId, Commit>,
}

/// How far this node is.
#[derive(Debug, Default)]
pub enum Stage {
    /// There is no proposal.
    #[default]
    Open,
    /// The orderer assembles this leader's block.
    Assembling(Box<ProposedBlock>),
    /// The orderer examines the leader's proposal.
    Examining(Arc<Proposal>),
    /// This node adopted the proposal.
    Adopted(Arc<Proposal>, Box<ProposedBlock>),
}

/// A signature over a proposed block.
#[derive(Debug)]
pub struct Commit {
    /// The digest that the signer names.
    pub digest: String,
    /// The signature.
    pub signature: ConsenterSignature,
    /// What is known about it.
    pub check: Check,
}

/// What is known about a signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    /// Nothing.
    None,
    /// The orderer verifies it.
    Asked,
    /// It is valid.
    Valid,
    /// It is not.
    Invalid,
}

/// What the commits for a proposal permit.
#[derive(Debug, PartialEq)]
pub enum Tally {
    /// Further commits are needed, or answers of the orderer.
    Wait,
    /// These signatures would make a quorum if they are valid.
    Verify(Vec<ConsenterSignature>),
    /// A quorum signed.
    Decided(Vec<ConsenterSignature>),
}

impl Round {
    /// Whether there is no proposal.
    pub fn is_open(&self) -> bool {
        matches!(self.stage, Stage::Open)
    }

    /// The proposal, unless this leader's is still assembled.
    pub fn proposal(&self) -> Option<&Arc<Proposal>> {
        match &self.stage {
            Stage::Examining(proposal) | Stage::Adopted(proposal, _) => Some(proposal),
            Stage::Open | Stage::Assembling(_) => None,
        }
    }

    /// Whether a quorum adopted the proposal with this digest.
    pub fn is_prepared(&self, digest: &str, voters: &Voters) -> bool {
        let adopted = self.prepares.iter().filter(|(_, adopted)| *adopted == digest);
        voters.is_quorum(adopted.map(|(node, _)| *node))
    }

    /// Counts the commits for a proposal.
    pub fn tally(&mut self, digest: &str, voters: &Voters) -> Tally {
        let with = |commits: &BTreeMap<NodeId, Commit>, checks: &[Check]| {
            let commits = commits.values().filter(|c| c.digest == digest);
            let commits = commits.filter(|commit| checks.contains(&commit.check));
            commits.map(|commit| commit.signature.clone()).collect::<Vec<_>>()
        };
        let nodes = |signatures: &[ConsenterSignature]| -> Vec<NodeId> {
            signatures.iter().map(|signature| signature.node).collect()
        };
        let valid = with(&self.commits, &[Check::Valid]);
        if voters.is_quorum(nodes(&valid)) {
            return Tally::Decided(valid);
        }
        let possible = with(&self.commits, &[Check::Valid, Check::None]);
        let new = with(&self.commits, &[Check::None]);
        if new.is_empty() || !voters.is_quorum(nodes(&possible)) {
            return Tally::Wait;
        }
        for signature in &new {
            self.check(signature.node, Check::Asked);
        }
        Tally::Verify(new)
    }

    /// Records what is known about a node's signature.
    pub fn check(&mut self, node: NodeId, check: Check) {
        if let Some(commit) = self.commits.get_mut(&node) {
            commit.check = check;
        }
    }
}
