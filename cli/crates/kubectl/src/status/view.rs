//! What `status` shows, collected from objects and pods. Pure.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use serde::Serialize;
use weft_api::{
    Chaincode, Channel, ChannelStatus, Condition, CryptoSuite, LedgerNetwork, Organization,
};
use weft_objects::conditions::kind;
use weft_objects::names::{Group, component};

use super::super::objects::{Objects, contract};
use super::super::pods;
use super::super::times::parse;
use super::cas::{self, ExpiringCa};
use super::sharing::{self, SharedChannel};

/// A network and everything that names it.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct NetworkView {
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub network: String,
    /// The suite of its CAs and nodes.
    pub crypto: CryptoSuite,
    /// `True`, `False` or `Unknown`.
    pub ready: String,
    /// A summary in one sentence.
    pub message: Option<String>,
    /// Why a channel cannot commit, by its condition `CanCommit`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stopped: Option<String>,
    /// Orderers ready and wanted, as `3/3`.
    pub orderers: Option<String>,
    /// The node that leads.
    pub leader: Option<String>,
    /// Term of Raft, or view of BFT.
    pub term: Option<u64>,
    /// Each node.
    pub nodes: Vec<NodeView>,
    /// Each member.
    pub organizations: Vec<OrganizationView>,
    /// Each channel.
    pub channels: Vec<ChannelView>,
    /// Each contract.
    pub chaincodes: Vec<ChaincodeView>,
    /// The channels that have other owners.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub shared_channels: Vec<SharedChannel>,
    /// Conditions that are not `True`.
    pub problems: Vec<ProblemView>,
    /// The CAs that have to be replaced.
    pub expiring_cas: Vec<ExpiringCa>,
    /// When the first certificate expires, RFC 3339.
    pub soonest_expiry: Option<String>,
    /// Whose certificate that is.
    pub soonest_expiry_of: Option<String>,
}

/// A node.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct NodeView {
    /// Its name.
    pub name: String,
    /// `orderer` or `peer`.
    pub kind: &'static str,
    /// What its pod does or waits for; `no pod`, or `None` when pods could not be seen.
    pub state: Option<String>,
    /// Number of restarts.
    pub restarts: Option<i32>,
    /// Whether it leads the ordering service.
    pub leads: bool,
    /// Ledger by channel.
    pub ledgers: Vec<LedgerView>,
}

/// A ledger of a node.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct LedgerView {
    /// The channel.
    pub channel: String,
    /// Number of blocks; `None` when the node did not report it.
    pub height: Option<u64>,
    /// Number of blocks behind the furthest node.
    pub lag: Option<u64>,
    /// Whether the height is known to be an earlier one: the node is down, or the operator does not ask it.
    pub stale: bool,
    /// What the node lacks, such as early blocks or private data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lacks: Option<String>,
}

/// A member.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct OrganizationView {
    /// Its name.
    pub name: String,
    /// Its MSP id.
    pub msp_id: String,
    /// Whether its nodes and keys are elsewhere.
    pub external: bool,
    /// Peers ready and wanted.
    pub peers: Option<String>,
    /// `True`, `False` or `Unknown`.
    pub ready: String,
    /// When its first certificate expires, RFC 3339.
    pub soonest_expiry: Option<String>,
}

/// A channel.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ChannelView {
    /// Its id.
    pub name: String,
    /// The suite of its ledger.
    pub crypto: Option<String>,
    /// Names of its members.
    pub organizations: Vec<String>,
    /// Number of blocks of the furthest peer.
    pub height: Option<u64>,
    /// Whether the operator does not ask its nodes at present, so that the height is an earlier one.
    pub stale: bool,
    /// When the operator last changed its status, with the heights; RFC 3339.
    pub recorded_at: Option<String>,
    /// Sequence of its config.
    pub config_sequence: Option<u64>,
    /// Whether the config is what the spec says: `True`, `False` or `Unknown`.
    pub in_sync: String,
    /// `True`, `False` or `Unknown`.
    pub ready: String,
}

/// A contract on a channel.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ChaincodeView {
    /// Its name on the channel.
    pub name: String,
    /// The channel.
    pub channel: String,
    /// Its version.
    pub version: String,
    /// Sequence of its committed definition.
    pub sequence: Option<i64>,
    /// MSP ids of the organizations that have approved.
    pub approved: Vec<String>,
    /// MSP ids of those that have not.
    pub unapproved: Vec<String>,
    /// `True`, `False` or `Unknown`.
    pub ready: String,
}

/// A condition that is not `True`.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ProblemView {
    /// Kind and name of the object.
    pub object: String,
    /// Type of the condition.
    pub condition: String,
    /// `False` or `Unknown`.
    pub status: String,
    /// One word.
    pub reason: String,
    /// One sentence.
    pub message: String,
    /// Since when, RFC 3339.
    pub since: Option<String>,
}

/// Each network of a namespace. `now` in seconds since 1970.
pub(super) fn networks(objects: &Objects, pods: &[Pod], now: i64) -> Vec<NetworkView> {
    objects.networks.iter().map(|network| view(network, objects, pods, now)).collect()
}

fn view(network: &LedgerNetwork, objects: &Objects, pods: &[Pod], now: i64) -> NetworkView {
    let name = network.name_any();
    let status = network.status.clone().unwrap_or_default();
    let parts = Parts::of(&name, objects);
    let soonest = soonest_expiry(&name, status.soonest_expiry.as_ref(), &parts.organizations);
    NetworkView {
        namespace: objects.namespace.clone(),
        ready: word(&status.conditions, kind::READY),
        nodes: nodes(network, &parts, status.leader.as_deref(), pods),
        organizations: parts.organizations.iter().map(|one| organization(one)).collect(),
        channels: parts.channels.iter().map(|one| channel(one)).collect(),
        chaincodes: parts.chaincodes.iter().map(|one| chaincode(one)).collect(),
        shared_channels: sharing::of(network, &parts.organizations, &parts.channels),
        problems: problems(network, &parts, &status.conditions),
        expiring_cas: cas::expiring(network, &parts.organizations, now),
        message: status.message,
        stopped: parts.channels.iter().find_map(|channel| stopped(channel)),
        orderers: status.orderers,
        leader: status.leader,
        term: status.term,
        soonest_expiry_of: soonest.as_ref().map(|(_, group)| group.clone()),
        soonest_expiry: soonest.map(|(end, _)| end),
        network: name,
        crypto: network.spec.crypto,
    }
}

/// What names a network.
struct Parts<'a> {
    organizations: Vec<&'a Organization>,
    channels: Vec<&'a Channel>,
    chaincodes: Vec<&'a Chaincode>,
}

impl<'a> Parts<'a> {
    fn of(network: &str, objects: &'a Objects) -> Parts<'a> {
        let organizations = objects.organizations.iter();
        let channels = objects.channels.iter();
        let channels: Vec<&Channel> =
            channels.filter(|one| one.spec.network_ref == network).collect();
        let is_here = |one: &&Chaincode| {
            channels.iter().any(|channel| channel.name_any() == one.spec.channel_ref)
        };
        Parts {
            organizations: organizations.filter(|one| one.spec.network_ref == network).collect(),
            chaincodes: objects.chaincodes.iter().filter(is_here).collect(),
            channels,
        }
    }
}

fn nodes(
    network: &LedgerNetwork,
    parts: &Parts<'_>,
    leader: Option<&str>,
    pods: &[Pod],
) -> Vec<NodeView> {
    let ordering = Group::Ordering(network.name_any());
    let orderers = (0..network.spec.ordering.replicas).map(|index| {
        let name = ordering.node(index);
        let leads = leader == Some(&name);
        let ledgers = orderer_ledgers(&name, &parts.channels);
        node(name, component::ORDERER, leads, ledgers, pods)
    });
    let own = parts.organizations.iter().filter(|member| member.spec.external.is_none());
    let peers = own.flat_map(|organization| {
        let group = Group::Organization(organization.name_any());
        (0..organization.spec.peers.replicas).map(move |index| {
            let name = group.node(index);
            let ledgers = ledgers(&name, &organization.name_any(), &parts.channels);
            node(name, component::PEER, false, ledgers, pods)
        })
    });
    orderers.chain(peers).collect()
}

fn node(
    name: String,
    kind: &'static str,
    leads: bool,
    mut ledgers: Vec<LedgerView>,
    pods: &[Pod],
) -> NodeView {
    let pod = pods.iter().find(|pod| pods::node(pod) == Some(&name));
    let state = match pod {
        Some(pod) => Some(pods::state(pod)),
        None if pods.is_empty() => None,
        None => Some("no pod".to_owned()),
    };
    if state.is_some() && !pod.is_some_and(pods::is_ready) {
        for ledger in &mut ledgers {
            ledger.stale = ledger.height.is_some();
        }
    }
    NodeView { name, kind, state, restarts: pod.map(pods::restarts), leads, ledgers }
}

/// The ledgers of a peer, those channels of its organization included that it does not report.
fn ledgers(node: &str, organization: &str, channels: &[&Channel]) -> Vec<LedgerView> {
    let is_member = |channel: &&&Channel| {
        channel.spec.organizations.iter().any(|member| member == organization)
    };
    let own = |channel: &&Channel| {
        ledger(channel, node, heights(channel, |status| &status.peer_heights).get(node).copied())
    };
    channels.iter().filter(is_member).map(own).collect()
}

/// The ledgers of an orderer, for channels with reported heights.
fn orderer_ledgers(node: &str, channels: &[&Channel]) -> Vec<LedgerView> {
    let own = |channel: &&Channel| {
        let heights = heights(channel, |status| &status.orderer_heights);
        (!heights.is_empty()).then(|| ledger(channel, node, heights.get(node).copied()))
    };
    channels.iter().filter_map(own).collect()
}

fn heights(
    channel: &Channel,
    of: impl Fn(&ChannelStatus) -> &BTreeMap<String, u64>,
) -> BTreeMap<String, u64> {
    channel.status.as_ref().map(|status| of(status).clone()).unwrap_or_default()
}

fn ledger(channel: &Channel, node: &str, height: Option<u64>) -> LedgerView {
    let peers = heights(channel, |status| &status.peer_heights);
    let orderers = heights(channel, |status| &status.orderer_heights);
    let highest = peers.values().chain(orderers.values()).max().copied();
    LedgerView {
        channel: channel.name_any(),
        height,
        lag: height.zip(highest).map(|(height, highest)| highest - height),
        stale: height.is_some() && is_held(channel),
        lacks: channel.status.as_ref().and_then(|status| status.lacks.get(node).cloned()),
    }
}

/// A channel that is paused, hibernated or invalid keeps its last heights, and has no condition about its
/// peers.
fn is_held(channel: &Channel) -> bool {
    channel.status.as_ref().is_some_and(|status| {
        word(&status.conditions, kind::READY) != "True"
            && status.conditions.iter().all(|one| one.type_ != kind::PEERS)
    })
}

fn stopped(channel: &Channel) -> Option<String> {
    let conditions = &channel.status.as_ref()?.conditions;
    let stops = |one: &&Condition| {
        one.status == "False" && (one.type_ == kind::CAN_COMMIT || one.reason == "Hibernated")
    };
    conditions.iter().find(stops).map(|condition| condition.message.clone())
}

fn recorded_at(channel: &Channel) -> Option<String> {
    let writes = channel.managed_fields().iter();
    let writes = writes.filter(|one| one.subresource.as_deref() == Some("status"));
    writes.filter_map(|one| Some(one.time.as_ref()?.0)).max().map(|time| time.to_string())
}

fn organization(organization: &Organization) -> OrganizationView {
    let status = organization.status.clone().unwrap_or_default();
    OrganizationView {
        name: organization.name_any(),
        msp_id: organization.spec.msp_id.clone(),
        external: organization.spec.external.is_some(),
        peers: status.peers,
        ready: word(&status.conditions, kind::READY),
        soonest_expiry: status.soonest_expiry,
    }
}

fn channel(channel: &Channel) -> ChannelView {
    let status = channel.status.clone().unwrap_or_default();
    ChannelView {
        name: channel.name_any(),
        organizations: channel.spec.organizations.clone(),
        crypto: status.crypto.clone(),
        height: status.height,
        stale: status.height.is_some() && is_held(channel),
        recorded_at: recorded_at(channel),
        config_sequence: status.config_sequence,
        in_sync: word(&status.conditions, kind::CONFIG),
        ready: word(&status.conditions, kind::READY),
    }
}

fn chaincode(chaincode: &Chaincode) -> ChaincodeView {
    let status = chaincode.status.clone().unwrap_or_default();
    let (approved, unapproved): (Vec<_>, Vec<_>) =
        status.approvals.into_iter().partition(|(_, approved)| *approved);
    let ids = |all: Vec<(String, bool)>| all.into_iter().map(|(msp_id, _)| msp_id).collect();
    ChaincodeView {
        name: contract(chaincode),
        channel: chaincode.spec.channel_ref.clone(),
        version: chaincode.spec.version.clone(),
        sequence: status.sequence,
        approved: ids(approved),
        unapproved: ids(unapproved),
        ready: word(&status.conditions, kind::READY),
    }
}

fn soonest_expiry(
    network: &str,
    ordering: Option<&String>,
    organizations: &[&Organization],
) -> Option<(String, String)> {
    let ordering = ordering.map(|end| (end.clone(), Group::Ordering(network.to_owned()).name()));
    let members = organizations.iter().filter_map(|one| {
        let end = one.status.as_ref()?.soonest_expiry.clone()?;
        Some((end, one.name_any()))
    });
    let dated = members.chain(ordering).filter_map(|found| Some((parse(&found.0)?, found)));
    dated.min().map(|(_, found)| found)
}

/// The condition's status; `Unknown` before the first report.
fn word(conditions: &[Condition], kind: &str) -> String {
    let found = conditions.iter().find(|one| one.type_ == kind);
    found.map_or_else(|| "Unknown".to_owned(), |one| one.status.clone())
}

fn problems(network: &LedgerNetwork, parts: &Parts<'_>, own: &[Condition]) -> Vec<ProblemView> {
    let mut all = not_true(&format!("LedgerNetwork {}", network.name_any()), own);
    for one in &parts.organizations {
        let conditions = one.status.as_ref().map(|status| status.conditions.as_slice());
        all.extend(not_true(
            &format!("Organization {}", one.name_any()),
            conditions.unwrap_or(&[]),
        ));
    }
    for one in &parts.channels {
        let conditions = one.status.as_ref().map(|status| status.conditions.as_slice());
        all.extend(not_true(&format!("Channel {}", one.name_any()), conditions.unwrap_or(&[])));
    }
    for one in &parts.chaincodes {
        let conditions = one.status.as_ref().map(|status| status.conditions.as_slice());
        all.extend(not_true(&format!("Chaincode {}", one.name_any()), conditions.unwrap_or(&[])));
    }
    all
}

/// Conditions that are not `True`. `Ready` is left out when it repeats another one.
fn not_true(object: &str, conditions: &[Condition]) -> Vec<ProblemView> {
    let bad = || conditions.iter().filter(|one| one.status != "True");
    let is_reported = |ready: &Condition| {
        bad().any(|one| one.type_ != kind::READY && one.message == ready.message)
    };
    bad()
        .filter(|one| one.type_ != kind::READY || !is_reported(one))
        .map(|one| ProblemView {
            object: object.to_owned(),
            condition: one.type_.clone(),
            status: one.status.clone(),
            reason: one.reason.clone(),
            message: one.message.clone(),
            since: Some(one.last_transition_time.0.to_string()),
        })
        .collect()
}

#[cfg(test)]
#[path = "view_tests.rs"]
mod tests;
