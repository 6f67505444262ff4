//! The state of a channel for the rest of the orderer.

use weft_channels::Cure;
use weft_config::evidence::Equivocation;
use weft_engine::NodeId;

use crate::consenters::Relation;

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
            failure,
        }
    }
}
