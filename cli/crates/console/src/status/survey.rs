//! Asks a channel's nodes for their heights: the profile's peers, the peers that these know by gossip,
//! and the orderers of the profile and of the channel's config.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::join_all;
use prost::Message as _;
use weft_base::report;
use weft_client::{ClientError, Connection, Member, Operations, Orderer};
use weft_config::{Bundle, Endpoint};
use weft_converge::port;
use weft_crypto::Certificate;
use weft_protos::common::Status;
use weft_protos::msp::SerializedIdentity;
use weft_report::{NodeReport, Role};
use weft_types::seek::Position;
use weft_types::{ChannelId, MspId};

use super::history::History;
use super::{probe, verdict};
use crate::app::App;
use crate::channel::{Channel, NodeKind, NodeState, NodeStatus, Survey};
use crate::network::{Network, within};
use crate::profile::Node;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// The time between two surveys while somebody looks, and otherwise.
const VIEWED_INTERVAL: Duration = Duration::from_secs(2);
const IDLE_INTERVAL: Duration = Duration::from_secs(10);
/// The time after which the orderers and the nodes' certificates are looked up again.
const TARGETS_LIFETIME: Duration = Duration::from_secs(300);

/// The nodes that are asked, for one profile and one config.
struct Targets {
    network: Arc<Network>,
    config_block: Option<u64>,
    found: Instant,
    peers: Vec<Target>,
    orderers: Vec<(Target, Orderer)>,
}

struct Target {
    node: Node,
    is_in_profile: bool,
    certificate: Option<Certificate>,
}

pub(crate) async fn run(app: Arc<App>, channel: Arc<Channel>) {
    tokio::join!(ask_nodes(&app, &channel), probe::run(&app, &channel));
}

async fn ask_nodes(app: &App, channel: &Channel) {
    let mut history = History::default();
    let mut kept: Option<Targets> = None;
    loop {
        let started = Some(Instant::now());
        let indexed_before = channel.height();
        let network = app.network();
        let config = app.index.read(channel.id.as_str(), |reader| reader.config_at(u64::MAX)).await;
        let config = config.ok().flatten();
        let is_current = |targets: &Targets| {
            Arc::ptr_eq(&targets.network, &network)
                && targets.config_block == config.as_ref().map(|(block, _)| *block)
                && targets.found.elapsed() < TARGETS_LIFETIME
        };
        let mut targets = kept
            .take()
            .filter(is_current)
            .unwrap_or_else(|| Targets::new(network, &channel.id, config));
        history.forget_gossiped(|peer| targets.has_peer(&peer.msp_id, &peer.address));
        let nodes = history.complete(targets.ask(&channel.id).await, Instant::now());
        let verdict = verdict::ask(&targets.network, &channel.id, &nodes).await;
        let survey = Survey { nodes, indexed_before, started, verdict };
        if let Some(height) = survey.ledger_height(&targets.network.profile().msp_id) {
            channel.note_ledger_height(height);
        }
        channel.survey.send_replace(Some(Arc::new(survey)));
        kept = Some(targets);
        tokio::time::sleep(VIEWED_INTERVAL).await;
        let _ =
            tokio::time::timeout(IDLE_INTERVAL - VIEWED_INTERVAL, channel.viewed.notified()).await;
    }
}

impl Targets {
    fn new(network: Arc<Network>, channel: &ChannelId, config: Option<(u64, Bundle)>) -> Self {
        let of_profile =
            |node: &Node| Target { node: node.clone(), is_in_profile: true, certificate: None };
        let mut orderers: Vec<Target> = network.profile().orderers.iter().map(of_profile).collect();
        for node in config.iter().flat_map(|(_, bundle)| orderers_of(bundle)) {
            match orderers.iter_mut().find(|known| known.node.is_at(&node.address)) {
                Some(known) => known.node.msp_id = node.msp_id,
                None => orderers.push(Target { node, is_in_profile: false, certificate: None }),
            }
        }
        let connect = |target: Target| {
            let connection = Connection::new(&network.reader.spec(&target.node).ok()?).ok()?;
            Some((target, Orderer::new(connection, network.reader.signer.clone())))
        };
        Self {
            config_block: config.map(|(block, _)| block),
            found: Instant::now(),
            peers: network.peers_of(channel.as_str()).into_iter().map(of_profile).collect(),
            orderers: orderers.into_iter().filter_map(connect).collect(),
            network,
        }
    }

    /// Whether a peer that gossip knows at `endpoint` is one of the profile.
    fn has_peer(&self, msp_id: &str, endpoint: &str) -> bool {
        let mut own = self.peers.iter().filter(|target| target.node.msp_id == msp_id);
        own.any(|target| endpoint.is_empty() || target.node.is_at(endpoint))
    }

    async fn ask(&mut self, channel: &ChannelId) -> Vec<NodeStatus> {
        let network = &self.network;
        let peers = join_all(self.peers.iter_mut().map(|peer| peer.ask_peer(network, channel)));
        let orderers = self.orderers.iter_mut();
        let orderers = join_all(
            orderers.map(|(target, orderer)| target.ask_orderer(network, orderer, channel)),
        );
        let (peers, orderers) = tokio::join!(peers, orderers);
        let mut nodes: Vec<NodeStatus> = peers.into_iter().chain(orderers).flatten().collect();
        let answers = |target: &&Target| {
            nodes.iter().any(|node| node.name == target.node.name && node.answers())
        };
        let Some(peer) =
            self.peers.iter().find(answers).and_then(|target| network.reader.peer(&target.node))
        else {
            return nodes;
        };
        let members =
            within(ANSWER_TIMEOUT, peer.address(), peer.members(channel)).await.unwrap_or_default();
        let is_asked = |member: &Member| self.has_peer(&member.msp_id, &member.endpoint);
        nodes.extend(members.into_iter().filter(|member| !is_asked(member)).map(gossiped));
        nodes
    }
}

impl Target {
    /// `None` for a peer that is not in the channel, and that the profile does not list for it.
    async fn ask_peer(&mut self, network: &Network, channel: &ChannelId) -> Option<NodeStatus> {
        let peer = network.reader.peer(&self.node)?;
        let info = within(ANSWER_TIMEOUT, &self.node.name, peer.chain_info(channel)).await;
        let is_listed =
            network.profile().channels.get(channel.as_str()).is_some_and(|peers| !peers.is_empty());
        if !is_listed && info.as_ref().is_err_and(|error| error.refusal().is_some()) {
            return None;
        }
        Some(self.status(network, NodeKind::Peer, info.map(|info| info.height)).await)
    }

    /// `None` for an orderer of the profile that does not have the channel.
    async fn ask_orderer(
        &mut self,
        network: &Network,
        orderer: &Orderer,
        channel: &ChannelId,
    ) -> Option<NodeStatus> {
        let mut newest =
            within(ANSWER_TIMEOUT, &self.node.name, orderer.block(channel, Position::Newest)).await;
        if self.is_in_profile
            && matches!(newest, Err(ClientError::Deliver { status: Status::NotFound, .. }))
        {
            return None;
        }
        // An orderer without a leader serves no blocks, but it still gives their headers.
        let has_no_leader =
            matches!(newest, Err(ClientError::Deliver { status: Status::ServiceUnavailable, .. }));
        if has_no_leader {
            let header = orderer.header(channel, Position::Newest);
            newest = within(ANSWER_TIMEOUT, &self.node.name, header).await.or(newest);
        }
        let height = newest.map(|block| block.header.unwrap_or_default().number.saturating_add(1));
        let mut status = self.status(network, NodeKind::Orderer, height).await;
        if !status.answers() {
            return Some(status);
        }
        if has_no_leader {
            status.error = Some("it knows no leader, so it orders nothing".to_owned());
        }
        let asked = within(ANSWER_TIMEOUT, &self.node.name, orderer.leads(channel)).await;
        status.is_leader = asked.ok().flatten();
        if let Some(address) = self.node.operations.as_ref().filter(|_| status.is_leader.is_none())
        {
            let report = port::report(&Operations::new(address, ANSWER_TIMEOUT), false).await;
            status.is_leader = report.ok().and_then(|report| leads(&report, channel.as_str()));
        }
        Some(status)
    }

    async fn status(
        &mut self,
        network: &Network,
        kind: NodeKind,
        height: Result<u64, ClientError>,
    ) -> NodeStatus {
        let is_wanted = self.certificate.is_none() && height.is_ok();
        if let Some(spec) = is_wanted.then(|| network.reader.spec(&self.node).ok()).flatten() {
            self.certificate =
                within(ANSWER_TIMEOUT, &self.node.name, spec.served_certificate()).await.ok();
        }
        let has_refused =
            matches!(height, Err(ClientError::Deliver { status: Status::ServiceUnavailable, .. }));
        let state = match &height {
            Ok(_) => NodeState::Up,
            Err(_) if self.is_in_profile || has_refused => NodeState::Down,
            Err(_) => NodeState::Unknown,
        };
        NodeStatus {
            name: self.node.name.clone(),
            kind,
            msp_id: self.node.msp_id.clone(),
            address: self.node.address.clone(),
            state,
            error: height.as_ref().err().map(|error| report(error)),
            is_denied: height.as_ref().is_err_and(ClientError::is_denied),
            height: height.ok(),
            blocks_behind: 0,
            is_leader: None,
            is_asked: true,
            certificate: self.certificate.clone(),
        }
    }
}

pub(crate) fn orderers_of(bundle: &Bundle) -> Vec<Node> {
    let roots_of = |endpoint: &Endpoint| {
        let cas = bundle.orderer_tls_cas(endpoint).into_iter();
        Vec::from_iter(cas.map(|pem| String::from_utf8_lossy(pem))).join("\n")
    };
    let node = |(msp_id, endpoint): (Option<&MspId>, &Endpoint)| Node {
        name: endpoint.to_string(),
        msp_id: msp_id.map(ToString::to_string).unwrap_or_default(),
        address: endpoint.to_string(),
        tls_roots: roots_of(endpoint),
        ..Node::default()
    };
    bundle.orderer_endpoints().into_iter().map(node).collect()
}

fn gossiped(member: Member) -> NodeStatus {
    let identity = SerializedIdentity::decode(member.identity).unwrap_or_default();
    NodeStatus {
        name: member.endpoint.clone(),
        kind: NodeKind::Peer,
        msp_id: member.msp_id,
        address: member.endpoint,
        state: NodeState::Up,
        height: member.height,
        blocks_behind: 0,
        is_leader: None,
        is_asked: false,
        is_denied: false,
        error: None,
        certificate: Certificate::from_channel_pem(&identity.id_bytes).ok(),
    }
}

fn leads(report: &NodeReport, channel: &str) -> Option<bool> {
    Some(report.channels.get(channel)?.standing.as_ref()?.role == Role::Leader)
}
