//! The shared channels of a network, as its own nodes have them. Nothing is locked or written.

use std::path::Path;
use std::sync::Arc;

use futures::future::join_all;
use serde::Serialize;
use tokio::time::timeout;
use weft_api::ProposalStatus;
use weft_client::ClientError;
use weft_config::Bundle;
use weft_converge::chaincode::committed;
use weft_converge::channel::current_config;
use weft_converge::{Access, CALL, LedgerError, NodeRef, proposals};
use weft_model::text::{escaped, report};
use weft_model::{Chaincode, Channel, NodeKind};
use weft_plan::consortium::definitions::{self, Course};
use weft_plan::consortium::{Review, lines, tolerance};
use weft_rpc::clock::now;

use super::desired::desired_channel;
use super::signers::{admins, find_signers};
pub use super::standing::{REFUSED, REFUSED_REMEDY, behind_line};
use crate::directory::layout::Layout;
use crate::directory::records;
use crate::error::LocalError;
use crate::manifest::LocalManifest;
use crate::manifest::owners::is_shared;
use crate::network::LocalNetwork;
use crate::network::reach::own_nodes;
use crate::progress::Silent;

/// A channel with other owners.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SharedChannel {
    /// Its id.
    pub name: String,
    /// MSP ids of its members by the ledger.
    pub members: Vec<String>,
    /// MSP ids of the config's organizations whose administrators sign here, the orderers' included.
    pub own: Vec<String>,
    /// The open proposals.
    pub proposals: Vec<ProposalStatus>,
    /// MSP ids of the organizations whose proposals and decisions may be missing.
    pub unheard: Vec<String>,
    /// The lines to change in a manifest that lags behind the ledger.
    pub behind: Vec<String>,
    /// Whose failure the channel survives.
    pub tolerance: Option<String>,
    /// Who can stop or fork it alone, and which contracts lack endorsers.
    pub warnings: Vec<String>,
    /// Whether its orderers refuse this owner. The other fields are then this owner's last view.
    pub refused: bool,
    /// Why the other fields are incomplete.
    pub problem: Option<String>,
}

/// The shared channels of the recorded manifest.
pub async fn shared_channels(layout: &Layout, read: &LocalManifest) -> Vec<SharedChannel> {
    let mut all = Vec::new();
    for channel in &read.network.channels {
        if !is_shared(layout, channel) {
            continue;
        }
        let mut shared = SharedChannel { name: channel.id.to_string(), ..SharedChannel::default() };
        shared.refused = records::is_refused(layout, &channel.id);
        if !layout.genesis(&channel.id).exists() {
            shared.problem = Some("it has not admitted this owner yet".to_owned());
        } else if let Err(error) = shared.complete(layout, read, channel).await {
            shared.problem = Some(report(&error));
        }
        all.push(shared);
    }
    all
}

impl SharedChannel {
    async fn complete(
        &mut self,
        layout: &Layout,
        read: &LocalManifest,
        channel: &Channel,
    ) -> Result<(), LocalError> {
        let (access, nodes) = own_nodes(layout, &read.network, &channel.id)?;
        let bundle = current_config(&access, &nodes, &channel.id).await?;
        if let Some(application) = bundle.application() {
            self.members = application.msp_ids().map(ToString::to_string).collect();
        }
        let tolerance = tolerance::of(&bundle);
        self.tolerance = Some(tolerance.sentence);
        self.warnings = tolerance.warnings;

        let local = LocalNetwork::recorded(layout, read, Path::new(""), Arc::new(Silent))?;
        let desired = desired_channel(&local, channel)?;
        let (signing, signers) = find_signers(&local, access.clone(), channel, Some(&bundle));
        let record = records::channel(layout, &channel.id);
        let review =
            Review::of(&bundle, &desired, &admins(&signing, &signers), record.as_ref(), now())
                .map_err(LedgerError::from)?;
        self.own = review.own.iter().map(ToString::to_string).collect();
        self.behind = lines::of_settings(&bundle, &desired, &review.behind);

        let mut peers = nodes.clone();
        peers.retain(|node| node.kind == NodeKind::Peer);
        // An orderer does not know which definitions are open.
        let boards = if peers.is_empty() { &nodes } else { &peers };
        let listed = open_proposals(&access, boards, &bundle).await;
        let listed = listed.map_err(LocalError::step("list the proposals"))?;
        let listed = listed.for_owner(&bundle, |msp_id| self.own.iter().any(|own| own == msp_id));
        self.proposals = listed.open.into_iter().map(|open| open.status).collect();
        self.unheard = listed.unheard;
        if !peers.is_empty() {
            self.behind.extend(lagging_definitions(layout, &access, &peers, channel).await?);
            self.warnings.extend(unendorsed(&access, &peers, channel).await);
        }
        Ok(())
    }
}

/// The proposals at the first of these nodes that answers.
pub(crate) async fn open_proposals(
    access: &Access,
    nodes: &[NodeRef],
    bundle: &Bundle,
) -> Result<proposals::Listed, ClientError> {
    let what = "no node of it runs here".to_owned();
    let mut failure = ClientError::Answer { node: bundle.channel_id().to_string(), what };
    for node in nodes {
        let board = access.board(node)?;
        let peer = (node.kind == NodeKind::Peer).then(|| access.peer(node)).transpose()?;
        failure = match timeout(CALL, proposals::list(&board, peer.as_ref(), bundle)).await {
            Ok(Ok(listed)) => return Ok(listed),
            Ok(Err(error)) => error,
            Err(_) => {
                let seconds = CALL.as_secs();
                ClientError::Timeout { node: node.name.clone(), what: "its board", seconds }
            }
        };
    }
    Err(failure)
}

/// The lines to change in the Chaincodes that lag behind their committed definitions.
async fn lagging_definitions(
    layout: &Layout,
    access: &Access,
    peers: &[NodeRef],
    channel: &Channel,
) -> Result<Vec<String>, LedgerError> {
    let mut behind = Vec::new();
    for chaincode in &channel.chaincodes {
        let found = committed(access, peers, &channel.id, &chaincode.name).await?;
        let Some(definition) = found else { continue };
        let record = records::chaincode(layout, &channel.id, &chaincode.name);
        let owners = (true, channel.sharing.decisions.as_slice());
        let reviewed =
            definitions::review(chaincode, Some(&definition), record.as_ref(), owners, now())?;
        if reviewed.course == Course::Behind {
            behind.extend(lines::of_definition(chaincode, &definition));
        }
    }
    Ok(behind)
}

/// A sentence for each committed contract whose calls fail at all of these peers for lack of endorsers.
pub(crate) async fn unendorsed(
    access: &Access,
    peers: &[NodeRef],
    channel: &Channel,
) -> Vec<String> {
    let mut found = Vec::new();
    for Chaincode { name, .. } in &channel.chaincodes {
        let Ok(Some(definition)) = committed(access, peers, &channel.id, name).await else {
            continue;
        };
        let asked = peers.iter().map(|node| async move {
            let call = async { access.peer(node)?.has_endorsers(&channel.id, name).await };
            timeout(CALL, call).await.ok()?.ok()
        });
        match join_all(asked).await.into_iter().flatten().max() {
            Some(true) => continue,
            Some(false) => {}
            None => {
                found.push(format!("no peer here says whether chaincode {name} has its endorsers"));
                continue;
            }
        }
        let version = escaped(&definition.version);
        let mut text = format!(
            "calls of chaincode {name} fail: too few members' peers are up and run version {version}"
        );
        let late = definition.approvals.iter().filter(|(_, has)| !**has);
        let mut late: Vec<&str> = late.map(|(msp_id, _)| msp_id.as_str()).collect();
        late.sort_unstable();
        if !late.is_empty() {
            text += &format!("; not approved by {}", late.join(", "));
        }
        found.push(text);
    }
    found
}
