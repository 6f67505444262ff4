//! The operator's changes to the running nodes of a network, without a cluster: a channel and a
//! chaincode of their own on the nodes of a local network.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod chaincodes;
mod conformance;
mod removal;
mod rivals;
mod whole_channel;

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::{Instant, sleep};
use weft_api::{ManifestRecord, PolicyOverrides};
use weft_config::genesis;
use weft_config::{AnchorPeer, Endpoint};
use weft_converge::channel::{self, ChannelInput, ChannelOutcome, ConfigState, Retained};
use weft_converge::quorum::Quorums;
use weft_converge::rollover::Goal;
use weft_converge::update::{self, UpdateState};
use weft_converge::{Access, Connections, NodeRef};
use weft_e2e::LocalNetwork;
use weft_local::certificates::access::{ADMIN, load_actor};
use weft_local::certificates::material::load_tls_roots;
use weft_local::directory::layout::ORDERING;
use weft_local::nodes::{HOST, Node};
use weft_model::channel_config::{DesiredChannel, DesiredMember, DesiredOrderer};
use weft_model::pki::rollover::Phase;
use weft_model::{self as model, Batch, Bft, Consensus, NodeKind, Raft};
use weft_msp::{Msp, folder::FolderParts};
use weft_protos::common::Block;
use weft_testkit::suite;
use weft_types::{ChannelId, MspId, Timestamp};

use crate::support::pause_since;

const BASIC: &str = include_str!("../../examples/basic.yaml");
/// Longest wait for something that should happen.
const PATIENCE: Duration = Duration::from_secs(60);

/// The example with this many orderers, and without its contract.
fn manifest(orderers: usize) -> String {
    let (network, _) = BASIC.rsplit_once("---").unwrap();
    network.replacen("replicas: 3", &format!("replicas: {orderers}"), 1)
}

/// A local network whose nodes serve a second channel, which the operator's code looks after.
struct Case {
    network: LocalNetwork,
    nodes: Vec<Node>,
    access: Access,
    desired: DesiredChannel,
    genesis: Block,
    known_height: u64,
}

/// Known organizations: the TLS roots of all, the administrators of those named.
pub fn access(network: &LocalNetwork, nodes: &[Node], admins: &[&str]) -> Access {
    let layout = network.layout();
    let organizations: BTreeMap<&str, &MspId> =
        nodes.iter().map(|node| (node.organization.as_str(), &node.msp_id)).collect();
    organizations.into_iter().fold(
        Access::new(Connections::default()),
        |access, (organization, msp_id)| {
            let roots = load_tls_roots(&layout, organization).unwrap();
            let known = admins.contains(&organization);
            let admin = known.then(|| load_actor(&layout, organization, ADMIN, msp_id).unwrap());
            access.with_organization(organization, msp_id.clone(), roots, admin)
        },
    )
}

fn endpoint(node: &Node) -> Endpoint {
    Endpoint::new(HOST, node.grpc)
}

pub fn node_ref(node: &Node) -> NodeRef {
    let orderer = node.kind == NodeKind::Orderer;
    NodeRef {
        name: node.name.clone(),
        kind: if orderer { NodeKind::Orderer } else { NodeKind::Peer },
        organization: node.organization.clone(),
        msp_id: node.msp_id.clone(),
        endpoint: endpoint(node),
        address: node.address(),
        server_name: HOST.to_owned(),
        participation: orderer.then(|| node.participation()),
        operations: Some(format!("{HOST}:{}", node.operations)),
    }
}

fn desired_orderer(node: &Node) -> DesiredOrderer {
    let read = |path| Bytes::from(std::fs::read(path).unwrap());
    let (tls_cert, identity) = (read(node.tls_cert()), read(node.sign_cert()));
    DesiredOrderer { endpoint: endpoint(node), tls_cert, identity, stake: 100 }
}

const RAFT: Consensus = Consensus::Raft(Raft {
    tick_interval: Duration::from_millis(100),
    election_ticks: 10,
    heartbeat_ticks: 1,
    max_inflight_blocks: 5,
    snapshot_interval_bytes: 16 * 1024 * 1024,
});

const BFT: Consensus = Consensus::Bft(Bft {
    leader_heartbeat_timeout: Duration::from_secs(2),
    leader_heartbeat_count: 10,
    view_change_timeout: Duration::from_secs(5),
    view_change_resend_interval: Duration::from_secs(1),
    request_forward_timeout: Duration::from_secs(1),
    request_complain_timeout: Duration::from_secs(5),
    request_auto_remove_timeout: Duration::from_secs(60),
    decisions_per_leader: None,
});

fn desired(
    network: &LocalNetwork,
    nodes: &[Node],
    consensus: Consensus,
    orderers: usize,
) -> DesiredChannel {
    let msp = |node: &Node| {
        let folder = network.dir().join(&node.organization).join("msp");
        weft_msp_folder::load_definition(&folder, &node.msp_id).unwrap()
    };
    let of = |kind| nodes.iter().filter(move |node| node.kind == kind);
    let first = of(NodeKind::Orderer).next().unwrap();
    let member = |node: &Node| {
        let anchor = AnchorPeer { host: HOST.to_owned(), port: i32::from(node.grpc) };
        (node.msp_id.clone(), DesiredMember { msp: msp(node), anchor_peers: vec![anchor] })
    };
    DesiredChannel {
        suite: suite(),
        id: ChannelId::new("ledger").unwrap(),
        consensus,
        orderer_msp_id: first.msp_id.clone(),
        orderer_msp: msp(first),
        orderers: of(NodeKind::Orderer).take(orderers).map(desired_orderer).collect(),
        batch: Batch {
            timeout: Duration::from_millis(500),
            max_message_count: 100,
            absolute_max_bytes: 1024 * 1024,
            preferred_max_bytes: 512 * 1024,
        },
        members: of(NodeKind::Peer).map(member).collect(),
        policies: PolicyOverrides::default(),
        acls: BTreeMap::new(),
        sharing: Default::default(),
    }
}

impl Case {
    /// A network of `running` orderers, `wanted` of which are consenters of the channel at first.
    async fn start(running: usize, wanted: usize, admins: &[&str]) -> Case {
        Case::start_with(RAFT, &manifest(running), wanted, admins).await
    }

    async fn start_with(
        consensus: Consensus,
        manifest: &str,
        wanted: usize,
        admins: &[&str],
    ) -> Case {
        let network = LocalNetwork::start(manifest).await.unwrap();
        let nodes = network.nodes().unwrap();
        let access = access(&network, &nodes, admins);
        let desired = desired(&network, &nodes, consensus, wanted);
        let now = Timestamp::from_system_time(SystemTime::now());
        let genesis = genesis::block(&desired.profile(now).unwrap()).unwrap();
        Case { network, nodes, access, desired, genesis, known_height: 0 }
    }

    fn of(&self, kind: NodeKind) -> Vec<NodeRef> {
        self.nodes.iter().filter(|node| node.kind == kind).map(node_ref).collect()
    }

    fn want_orderers(&mut self, names: &[&str]) {
        let orderers = self.nodes.iter().filter(|node| names.contains(&node.name.as_str()));
        self.desired.orderers = orderers.map(desired_orderer).collect();
    }

    async fn once(&self) -> ChannelOutcome {
        self.once_with(&self.desired, None).await
    }

    async fn once_with(
        &self,
        desired: &DesiredChannel,
        record: Option<&ManifestRecord>,
    ) -> ChannelOutcome {
        let (orderers, all) = (self.of(NodeKind::Orderer), self.of(NodeKind::Peer));
        let here = |node: &NodeRef| self.access.admin(&node.organization).is_some();
        let peers: Vec<NodeRef> = all.into_iter().filter(here).collect();
        let mut signers: Vec<String> = peers.iter().map(|node| node.organization.clone()).collect();
        signers.push(ORDERING.to_owned());
        let input = ChannelInput {
            desired,
            genesis: &self.genesis,
            orderers: &orderers,
            peers: &peers,
            snapshot_joins: &Default::default(),
            ordering: ORDERING,
            signers: &signers,
            known_height: self.known_height,
            never_created: self.known_height == 0,
            record,
            successor: None,
            accept_loss_at: &[],
        };
        channel::converge(&self.access, &input).await.unwrap()
    }

    /// Again and again, as a controller does, until `done`; with everything that was done.
    async fn until(
        &mut self,
        what: &str,
        done: impl Fn(&ChannelOutcome) -> bool,
    ) -> (ChannelOutcome, Vec<String>) {
        let began = Instant::now();
        let mut did = Vec::new();
        loop {
            let outcome = self.once().await;
            let height = outcome.heights.values().copied().max().unwrap_or(0);
            self.known_height = self.known_height.max(height);
            did.extend(outcome.did.iter().cloned());
            if done(&outcome) {
                return (outcome, did);
            }
            let (state, peers) = (&outcome.config, &outcome.peers);
            assert!(began.elapsed() < PATIENCE, "{what}: {state:?} {peers:?} {did:#?}");
            tokio::join!(sleep(Duration::from_millis(100)), pause_since(began));
        }
    }

    async fn settle(&mut self, what: &str) -> (ChannelOutcome, Vec<String>) {
        let in_sync = |outcome: &ChannelOutcome| {
            outcome.config == ConfigState::InSync && outcome.peers.is_none()
        };
        self.until(what, in_sync).await
    }

    /// Gives the one signature that a change must lack; what was done before, and what it was given for.
    async fn sign_as_org2(&mut self) -> [Vec<String>; 2] {
        let needs = |one: &ChannelOutcome| matches!(one.config, ConfigState::NeedsSignatures(_));
        let (outcome, before) = self.until("a signature is missing", needs).await;
        let ConfigState::NeedsSignatures(needed) = outcome.config else { panic!("not needed") };
        assert_eq!(needed.missing, ["Org2MSP"]);
        let org2 = MspId::new("Org2MSP").unwrap();
        let other = load_actor(&self.network.layout(), "org2", ADMIN, &org2).unwrap();
        let (mut signed, orderers) = (needed.signed, self.of(NodeKind::Orderer));
        let unsigned =
            update::advance(&self.access, (&orderers, ORDERING), &self.desired.id, signed.clone());
        let Ok(UpdateState::Open { changes, .. }) = unsigned.await else {
            panic!("it is not open")
        };
        signed.sign(&other.signer).unwrap();
        let advance = || {
            update::advance(&self.access, (&orderers, ORDERING), &self.desired.id, signed.clone())
        };
        let deadline = Instant::now() + PATIENCE;
        while !matches!(advance().await, Ok(UpdateState::Applied)) {
            assert!(Instant::now() < deadline, "{:?}", advance().await);
            sleep(Duration::from_millis(100)).await;
        }
        let in_sync = |outcome: &ChannelOutcome| outcome.config == ConfigState::InSync;
        self.until("it is signed", in_sync).await;
        [before, changes]
    }

    /// Kills an orderer, deletes its volume and starts it again.
    async fn lose_volume(&self, name: &str) {
        self.network.kill(name).await.unwrap();
        let node = self.nodes.iter().find(|node| node.name == name).unwrap();
        std::fs::remove_dir_all(node.folder.join("data")).unwrap();
        self.network.up().await.unwrap();
    }
}

#[track_caller]
fn order(did: &[String], expected: &[&str]) {
    let mut rest = did.iter();
    for text in expected {
        assert!(rest.any(|one| one.contains(text)), "{text:?} is not in its place: {did:#?}");
    }
}

/// Orderers join, lose everything, return and leave; a channel of three grows to four and shrinks
/// again, and orders throughout.
#[tokio::test(flavor = "multi_thread")]
async fn orderers_come_go_and_lose_their_volumes() {
    let mut case = Case::start(4, 3, &[ORDERING, "org1", "org2"]).await;
    let (begun, did) = case.settle("the channel begins").await;
    assert_eq!(begun.consenters, ["orderer0", "orderer1", "orderer2"]);
    assert_eq!(did.len(), 5, "three orderers and two peers join: {did:#?}");
    assert!(!begun.joined.contains("orderer3"));
    let again = case.once().await;
    assert_eq!((again.did, again.config), (Vec::new(), ConfigState::InSync));

    case.want_orderers(&["orderer0", "orderer1", "orderer2", "orderer3"]);
    let (grown, did) = case.settle("a fourth orderer").await;
    order(&did, &["Joined orderer3", "Added orderer3 to the consenters"]);
    assert_eq!(grown.consenters.len(), 4);

    case.lose_volume("orderer1").await;
    let (healed, did) = case.settle("an orderer without its volume").await;
    let steps = ["Removed orderer1", "Joined orderer1", "Added orderer1"];
    order(&did, &steps);
    assert!(did.iter().any(|one| one.contains("lost its ledger")), "{did:#?}");
    assert_eq!(healed.consenters.len(), 4);

    case.want_orderers(&["orderer0", "orderer1", "orderer2"]);
    let (shrunk, _) = case.settle("three orderers again").await;
    assert_eq!(shrunk.removable, ["orderer3"]);
    let orderers = case.of(NodeKind::Orderer);
    let last = orderers.iter().find(|node| node.name == "orderer3").unwrap();
    let id = case.desired.id.clone();
    let listed = channel::is_consenter(&case.access, &orderers, &id, &last.endpoint);
    assert!(!listed.await.unwrap());
    assert!(channel::leave(&case.access, last, &id).await.unwrap());
    assert!(!channel::leave(&case.access, last, &id).await.unwrap());

    // Two of three are no quorum of two once one of them is down.
    case.network.kill("orderer0").await.unwrap();
    case.want_orderers(&["orderer0", "orderer1"]);
    let refused = |outcome: &ChannelOutcome| matches!(&outcome.config, ConfigState::Refused(refused) if refused.reason == "QuorumAtRisk");
    case.until("a removal that costs the quorum", refused).await;
    case.network.up().await.unwrap();
    let (two, _) = case.settle("two orderers").await;
    assert_eq!(two.consenters, ["orderer0", "orderer1"]);
    let leader = two.leader.unwrap();
    assert!(two.observation.leads(&leader) && two.term.unwrap() > 0);
    assert!(two.observation.orderers.values().all(|facts| facts.healthy));
}

/// A BFT channel of four grows to five, and an orderer that lost everything returns as another one.
#[tokio::test(flavor = "multi_thread")]
async fn orderers_of_a_bft_channel_come_and_lose_their_volumes() {
    let mut case = Case::start_with(BFT, &manifest(5), 4, &[ORDERING, "org1", "org2"]).await;
    let (begun, _) = case.settle("the channel begins").await;
    assert_eq!(begun.consenters.len(), 4);
    case.want_orderers(&["orderer0", "orderer1", "orderer2", "orderer3", "orderer4"]);
    let (_, did) = case.settle("a fifth orderer").await;
    order(&did, &["Joined orderer4", "Added orderer4 to the consenters"]);
    case.lose_volume("orderer1").await;
    let (healed, did) = case.settle("an orderer without its volume").await;
    order(&did, &["Removed orderer1", "Joined orderer1", "Added orderer1"]);
    assert_eq!(healed.consenters.len(), 5);
}

/// Nobody describes the channel any more: its consenters follow the network's orderers all the same.
#[tokio::test(flavor = "multi_thread")]
async fn a_retained_channel_loses_surplus_orderers_and_nothing_else() {
    let mut case = Case::start(3, 3, &[ORDERING, "org1", "org2"]).await;
    case.settle("the channel begins").await;
    case.desired.batch.max_message_count = 7;
    case.settle("a config that is not that of the genesis block").await;
    let service = model::Ordering {
        msp_id: case.desired.orderer_msp_id.clone(),
        consensus: case.desired.consensus.clone(),
        replicas: 1,
        stakes: vec![100],
        shared: false,
        external: None,
        certificates: model::Certificates {
            suite: suite(),
            tls_suite: suite(),
            encryption: false,
            duration: Duration::from_secs(1),
            renew_before: Duration::ZERO,
            ca_duration: Duration::from_secs(2),
        },
        ca: weft_api::CaSpec::default(),
        node: weft_api::NodeSpec::default(),
    };
    let retained = Retained {
        id: &case.desired.id,
        genesis: &case.genesis,
        service: &service,
        wanted: &case.desired.orderers[..1],
        orderers: &case.of(NodeKind::Orderer),
        ordering: ORDERING,
    };
    let deadline = Instant::now() + PATIENCE;
    let mut did = Vec::new();
    let outcome = loop {
        let outcome = channel::keep_consenters(&case.access, &retained).await.unwrap();
        did.extend(outcome.did.iter().cloned());
        if outcome.config == ConfigState::InSync {
            break outcome;
        }
        assert!(Instant::now() < deadline, "{:?} {did:#?}", outcome.config);
        sleep(Duration::from_millis(100)).await;
    };
    assert_eq!(outcome.consenters, ["orderer0"]);
    assert_eq!(did.len(), 2, "two are removed: {did:#?}");
    order(&did, &["from the consenters", "from the consenters"]);
}

/// A channel that is known to have had blocks is not begun a second time.
#[tokio::test(flavor = "multi_thread")]
async fn a_channel_that_every_orderer_has_lost_is_not_begun_anew() {
    let mut case = Case::start(1, 1, &[ORDERING, "org1", "org2"]).await;
    case.settle("the channel begins").await;
    case.desired.batch.max_message_count = 7;
    let (outcome, did) = case.settle("a second block").await;
    order(&did, &["set the batch size"]);
    assert_eq!((outcome.sequence, case.known_height), (Some(1), 2));
    let orderers = case.of(NodeKind::Orderer);
    assert!(channel::leave(&case.access, &orderers[0], &case.desired.id).await.unwrap());
    let outcome = case.once().await;
    let ConfigState::Refused(refused) = outcome.config else { panic!("{:?}", outcome.config) };
    assert_eq!(refused.reason, "LedgerLost");
}

/// An MSP carries the revocations, and a consenter's entry its renewed certificate.
#[tokio::test(flavor = "multi_thread")]
async fn a_refused_setting_holds_back_no_msp_and_no_consenter() {
    let mut case = Case::start(2, 1, &[ORDERING, "org1", "org2"]).await;
    case.settle("the channel begins").await;
    case.desired.batch.absolute_max_bytes = 2000;
    case.desired.batch.preferred_max_bytes = 1000;
    let other_roots = case.desired.orderer_msp.tls_root_certs.clone();
    let member = case.desired.members.values_mut().next().unwrap();
    member.msp.tls_root_certs.extend(other_roots);
    case.want_orderers(&["orderer0", "orderer1"]);
    let is_refused = |outcome: &ChannelOutcome| {
        let ConfigState::Waiting(waiting) = &outcome.config else { return false };
        waiting.reason == "UpdateRefused" && waiting.message.contains("leaves no room")
    };
    let (_, did) = case.until("only the batch size is left", is_refused).await;
    order(&did, &["redefine the MSP of Org1MSP", "Added orderer1"]);
}

/// What those here may change is changed; the rest waits for a signature and takes it.
#[tokio::test(flavor = "multi_thread")]
async fn a_change_that_others_have_to_agree_to_waits_for_their_signature() {
    let mut case = Case::start(1, 1, &[ORDERING, "org1"]).await;
    case.settle("the channel begins").await;
    case.desired.batch.max_message_count = 7;
    case.desired.policies.endorsement = Some("ANY Endorsement".to_owned());
    let [before, after] = case.sign_as_org2().await;
    order(&before, &["set the batch size"]);
    order(&after, &["set policy /Channel/Application/Endorsement"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_roll_over_waits_for_a_signature_from_elsewhere_and_for_nodes_that_are_down() {
    let mut case = Case::start(1, 1, &[ORDERING, "org1"]).await;
    // The overlap keeps it in its first phase. The genesis block still has the old MSP.
    let rolling =
        manifest(1).replace("Id: Org2MSP", "Id: Org2MSP\n  ca: {rollover: {generation: 1}}");
    case.network.apply(&rolling).await.unwrap();
    case.settle("the channel begins").await;
    case.desired = desired(&case.network, &case.nodes, RAFT, 1);

    let msp_id = &MspId::new("Org2MSP").unwrap();
    let roots = Msp::new(&case.desired.members[msp_id].msp).unwrap().cas().cloned().collect();
    let msp = &FolderParts { roots, ..FolderParts::default() };
    // This phase compares the set of CAs alone, whatever each is for.
    let goal = Goal { phase: Phase::Trusting, msp_id, msp, issuing: [&msp.roots[0]; 2] };
    let reports = async |case: &Case, expected: Result<(), &str>| {
        let nodes: Vec<_> = case.nodes.iter().map(node_ref).collect();
        let deadline = Instant::now() + PATIENCE;
        loop {
            let found = goal.is_reached(&case.access, &nodes, &[]).await;
            let found = found.map_err(|missing| missing.message);
            if found == expected.map_err(str::to_owned) {
                break;
            }
            assert!(Instant::now() < deadline, "{found:?}, not {expected:?}");
            sleep(Duration::from_millis(100)).await;
        }
    };
    reports(&case, Err("channel ledger does not have the changed MSP yet")).await;
    let [_, after] = case.sign_as_org2().await;
    order(&after, &["add to /Channel/Application/Org2MSP/MSP.rootCerts"]);
    reports(&case, Ok(())).await;
    for node in ["peer0.org2", "orderer0"] {
        case.network.kill(node).await.unwrap();
        reports(&case, Err(&format!("{node} does not answer"))).await;
    }
    case.network.up().await.unwrap();
    reports(&case, Ok(())).await;
}

/// The config replaces reissued certificates one after the other; a hanging node delays only
/// itself.
#[tokio::test(flavor = "multi_thread")]
async fn renewed_certificates_are_exchanged_and_a_hanging_node_is_left_out() {
    let mut case = Case::start(3, 3, &[ORDERING, "org1", "org2"]).await;
    case.settle("the channel begins").await;
    let certificates = "spec:\n  certificates: {duration: 9000h, renewBefore: 8999h59m59s, caDuration: 99999h}\n  ordering:";
    case.network.apply(&manifest(3).replacen("spec:\n  ordering:", certificates, 1)).await.unwrap();
    case.want_orderers(&["orderer0", "orderer1", "orderer2"]);
    let (renewed, did) = case.settle("renewed certificates").await;
    let replaced = did.iter().filter(|one| one.starts_with("Replaced the certificates")).count();
    assert_eq!(replaced, 3, "{did:#?}");
    let wanted: Vec<(String, weft_crypto::Digest)> = (case.nodes.iter())
        .filter(|node| node.kind == NodeKind::Orderer)
        .zip(&case.desired.orderers)
        .map(|(node, orderer)| {
            let pem = std::str::from_utf8(&orderer.tls_cert).unwrap();
            let wanted = weft_crypto::Certificate::from_pem(pem).unwrap().fingerprint();
            (node.name.clone(), wanted)
        })
        .collect();
    // Running nodes load renewed certificates at their next check.
    crate::support::eventually("the certificates of the config to be served", || async {
        let seen = weft_converge::observe::observe(&case.access, &case.of(NodeKind::Orderer)).await;
        wanted.iter().all(|(node, wanted)| seen.orderers[node].served_tls == Some(*wanted))
    })
    .await;

    let process = case.network.state().unwrap().processes["orderer2"];
    let pid = Pid::from_raw(i32::try_from(process.pid).unwrap()).unwrap();
    kill_process(pid, Signal::STOP).unwrap();
    case.desired.batch.max_message_count = 7;
    let changed = |outcome: &ChannelOutcome| outcome.config == ConfigState::InSync;
    let (outcome, _) = case.until("a change beside a hanging node", changed).await;
    assert_eq!(outcome.sequence, Some(renewed.sequence.unwrap() + 1));
    let facts = &outcome.observation.orderers["orderer2"];
    assert!(facts.channels.is_none() && facts.problem.is_some());
    let orderers = case.of(NodeKind::Orderer);
    let quorums = Quorums::of(&case.access, &orderers, &outcome.observation).await;
    assert!(quorums.may_stop("orderer0").is_err());
    kill_process(pid, Signal::CONT).unwrap();
    case.settle("it goes on").await;
}
