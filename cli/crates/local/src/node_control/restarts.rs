//! Restarts and removals of orderers on which other owners count. One that has to wait is no failure:
//! a later run does it. This run may be the one that approves the removal of a dead member.

use std::time::Duration;

use weft_converge::NodeRef;
use weft_converge::observe::observe;
use weft_converge::quorum::Quorums;
use weft_model::NodeKind;
use weft_model::text::escaped;
use weft_plan::Refused;

use crate::files;
use crate::network::{LocalNetwork, programs};
use crate::nodes::{Node, node_ref};
use crate::wait::Patience;

/// Time for an orderer that has just started to take part again.
const REJOIN_PATIENCE: Duration = Duration::from_secs(15);

/// Which orderers may restart or stop now.
pub(crate) struct Restarts<'a> {
    local: &'a LocalNetwork,
}

impl<'a> Restarts<'a> {
    pub(crate) fn new(local: &'a LocalNetwork) -> Self {
        Self { local }
    }

    /// Whether a node should restart, and must not now. `after_start` gives time to the nodes that this
    /// run has started. Otherwise the restart is announced to the other owners, and has to follow.
    pub(crate) async fn defers_restart(&self, node: &Node, after_start: bool) -> bool {
        if !self.restarts_in_turn(node) || !self.needs_restart(node) {
            return false;
        }
        let access = self.local.ledger_access();
        let orderers = self.all_orderers();
        let limit = if after_start { REJOIN_PATIENCE } else { Duration::ZERO };
        let mut patience = Patience::new(limit);
        loop {
            let quorums = Quorums::ask(&access, &orderers).await;
            let Err(refused) = quorums.claim_turn(&node.name).await else { return false };
            if !patience.lasts().await {
                self.note_deferral(node, &refused);
                return true;
            }
        }
    }

    /// Whether a run could restart a node now.
    pub(crate) async fn could_restart(&self, node: &Node) -> bool {
        if !self.restarts_in_turn(node) {
            return true;
        }
        let quorums = Quorums::ask(&self.local.ledger_access(), &self.all_orderers()).await;
        let checked = quorums.check_turn(&node.name).await;
        checked.inspect_err(|refused| self.note_deferral(node, refused)).is_ok()
    }

    fn restarts_in_turn(&self, node: &Node) -> bool {
        self.local.network.ordering.shared && node.kind == NodeKind::Orderer
    }

    fn note_deferral(&self, node: &Node, refused: &Refused) {
        self.local.note(&format!("{} restarts later: {}", node.name, escaped(&refused.message)));
    }

    /// The surplus orderers that keep running, because a channel still has them as consenters.
    pub(crate) async fn needed_surplus(&self) -> Vec<String> {
        if self.local.leaving.is_empty() {
            return Vec::new();
        }
        let access = self.local.ledger_access();
        let orderers = self.all_orderers();
        let seen = observe(&access, &orderers).await;
        let quorums = Quorums::of(&access, &orderers, &seen).await;
        let is_shared = self.local.network.ordering.shared;
        let mut needed = Vec::new();
        for name in self.local.leaving.iter().map(|node| &node.name) {
            let mut channels = quorums.channels_of(name);
            channels.retain(|id| {
                self.local.network.channels.iter().any(|channel| channel.id.as_str() == *id)
            });
            if is_shared {
                channels.extend(quorums.shared_channels_of(name));
            }
            let why = match channels.first() {
                Some(channel) => format!("it is still a consenter of channel {channel}"),
                None if is_shared && self.local.is_running(name) && !seen.answered(name) => {
                    "it does not answer, and may be a consenter".to_owned()
                }
                None => continue,
            };
            self.local.note(&format!("{name} keeps running: {why}"));
            needed.push(name.clone());
        }
        needed
    }

    /// Whether a node runs with other settings, or another program, than it should have.
    pub(crate) fn needs_restart(&self, node: &Node) -> bool {
        let written = files::read_text(&node.settings_file()).ok().flatten();
        let is_current = written == node.settings().ok()
            && programs::is_current(&self.local.state, &node.name, &self.local.node_process(node));
        self.local.is_running(&node.name) && !is_current
    }

    fn all_orderers(&self) -> Vec<NodeRef> {
        self.local.nodes_of(NodeKind::Orderer).chain(&self.local.leaving).map(node_ref).collect()
    }
}
