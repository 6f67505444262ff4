//! What the next leader collects for its view.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;

use super::message::SignedReport;
use weft_engine::proposal::Proposal;
use weft_engine::units::NodeId;

/// The reports for the view that a node waits for. Only the next leader has those of others.
#[derive(Debug, Default)]
pub struct Reports {
    /// This node's, about the present end of its ledger.
    pub own: Option<SignedReport>,
    /// The others', with whether the signature is valid.
    pub others: BTreeMap<NodeId, (SignedReport, bool)>,
    /// The encoded message that began the present view, for those that missed it.
    pub begun: Option<Bytes>,
}

/// A new view that has to begin with a certain block.
#[derive(Debug)]
pub struct Binding {
    /// The reports that say so.
    pub reports: Vec<SignedReport>,
    /// The block as it was proposed before.
    pub proposal: Arc<Proposal>,
    /// The node that reported it.
    pub reporter: NodeId,
}
