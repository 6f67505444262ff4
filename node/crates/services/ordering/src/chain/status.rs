//! The state of a channel for the rest of the orderer.

use std::sync::Arc;

use weft_channels::Cure;
use weft_config::PeerAddress;
use weft_config::evidence::Equivocation;
use weft_engine::NodeId;
use weft_types::BlockNumber;

use crate::consenters::Relation;

/// Why an orderer orders nothing while its ledger may be an old copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Doubt {
    /// It waits a few seconds for its peers' answers, or for a block that they have shown.
    #[error("it compares its ledger with the peers")]
    Asking,
    /// Neither its log nor another orderer has given it that block.
    #[error("its ledger is an old copy: a peer has block {block}")]
    Outdated {
        /// The block's number.
        block: BlockNumber,
    },
    /// Its administrator gives it the later blocks.
    #[error("it is suspended until it has the blocks that its ledger lacks")]
    Suspended,
}

impl Doubt {
    /// The doubt as others learn of it.
    pub fn reported(self) -> weft_report::Doubt {
        match self {
            Self::Asking => weft_report::Doubt::Asking,
            Self::Outdated { .. } => weft_report::Doubt::Outdated,
            Self::Suspended => weft_report::Doubt::Suspended,
        }
    }
}

/// The state of a channel for the participation API, health checks and routing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChannelStatus {
    /// The role of this orderer in the channel.
    pub relation: Relation,
    /// This orderer's id in the cluster, if it is a consenter.
    pub node: Option<NodeId>,
    /// The leader, if known.
    pub leader: Option<NodeId>,
    /// The engine's term.
    pub term: u64,
    /// Whether this orderer leads and accepts envelopes.
    pub leading: bool,
    /// Whether its core takes envelopes, of clients and forwarded ones: the leader of a channel whose
    /// leader is trusted, otherwise every consenter.
    pub accepts: bool,
    /// Whether it still fetches blocks up to the join block.
    pub onboarding: bool,
    /// The proof against each consenter that signed two blocks.
    pub equivocations: Vec<Equivocation>,
    /// Why this orderer orders nothing at present, if its engine knows. It keeps trying.
    pub trouble: Option<String>,
    /// Whether the config has other keys for it, so that the others refuse its votes.
    pub has_unlisted_keys: bool,
    /// Whether its ledger is in doubt.
    pub doubt: Option<Doubt>,
    /// The peers that it compares its ledger with.
    pub peers: Arc<[PeerAddress]>,
    /// The number of an offered block that it lacks.
    pub offered: Option<BlockNumber>,
    /// Whether that block should have come by now.
    pub is_offer_overdue: bool,
    /// Why the channel stopped, and what can help.
    pub failure: Option<(String, Cure)>,
}

impl ChannelStatus {
    /// The status before consensus starts.
    pub fn new(relation: Relation, onboarding: bool) -> Self {
        let (node, leader, failure) = (None, None, None);
        let (leading, accepts) = (false, false);
        let equivocations = Vec::new();
        Self {
            relation,
            node,
            leader,
            term: 0,
            leading,
            accepts,
            onboarding,
            equivocations,
            trouble: None,
            has_unlisted_keys: false,
            doubt: None,
            peers: Arc::default(),
            offered: None,
            is_offer_overdue: false,
            failure,
        }
    }
}
