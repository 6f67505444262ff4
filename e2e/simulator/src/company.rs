//! One owner: its keys, its manifest, and what its control plane remembers between turns.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::join_all;
use weft_api::ManifestRecord;
use weft_config::Endpoint;
use weft_converge::channel::{self, ChannelInput, ChannelOutcome, ConfigState};
use weft_converge::{Access, Actor, NodeRef, reports};
use weft_model::channel_config::{DesiredChannel, DesiredMember, DesiredOrderer};
use weft_model::sharing::{NewOrdering, Newcomer};
use weft_model::text::report;
use weft_model::{Network, NodeKind};
use weft_msp::NodeRole;
use weft_plan::verdict::{self, Verdict};
use weft_protos::common::Block;
use weft_rpc::tls::TlsIdentity;
use weft_testkit::Org;
use weft_testkit::network::OrdererNode;

use crate::net::{Dialler, Id, SharedNet, Volume};

/// The names of a company's two organizations in its [`Access`].
const ORDERING: &str = "ordering";
const MEMBER: &str = "member";

/// A company's organizations and its manifest.
pub(crate) struct Papers {
    index: usize,
    pub(crate) member: Org,
    pub(crate) ordering: Org,
    pub(crate) manifest: DesiredChannel,
    /// The keys of the manifest's orderers, and of those that it had before.
    keys: Vec<OrdererNode>,
}

impl Papers {
    pub(crate) fn new(index: usize, network: &Network, orderers: usize) -> Self {
        let member = Org::new(&format!("Org{index}MSP"));
        let ordering = Org::new(&format!("Orderer{index}MSP"));
        let own = DesiredMember::new(member.msp_config(), [endpoint("peer", index)], None);
        let members = BTreeMap::from([(member.msp_id.clone(), own)]);
        let (service, channel) = (&network.ordering, &network.channels[0]);
        let mut manifest =
            DesiredChannel::new(service, channel, ordering.msp_config(), Vec::new(), members);
        manifest.suite = weft_testkit::suite();
        manifest.orderer_msp_id = ordering.msp_id.clone();
        manifest.sharing.consents_to_consenters = true;
        let mut papers = Self { index, member, ordering, manifest, keys: Vec::new() };
        papers.set_orderers(orderers);
        papers
    }

    pub(crate) fn set_orderers(&mut self, count: usize) {
        for number in self.keys.len()..count {
            self.keys.push(self.issue(number));
        }
        let desired = |keys: &OrdererNode| DesiredOrderer {
            endpoint: keys.endpoint.clone(),
            tls_cert: keys.tls.cert_pem(),
            identity: keys.identity.certificate().pem().into(),
            stake: 100,
        };
        self.manifest.orderers = self.keys.iter().take(count).map(desired).collect();
    }

    fn issue(&self, number: usize) -> OrdererNode {
        let endpoint = endpoint(&format!("orderer{number}"), self.index);
        let name = endpoint.host.clone();
        let identity = self.ordering.identity(&name, NodeRole::Orderer);
        let tls = self.ordering.tls(&name, &[&name]);
        OrdererNode { name, endpoint, identity, tls }
    }

    /// Its answer to an invitation.
    pub(crate) fn answer(&self) -> Newcomer {
        let ordering = NewOrdering {
            msp_id: self.ordering.msp_id.clone(),
            msp: self.ordering.msp_config(),
            endpoints: self.keys.iter().map(|keys| keys.endpoint.clone()).collect(),
        };
        let msp_id = self.member.msp_id.clone();
        let member = self.manifest.members[&msp_id].clone();
        Newcomer { msp_id, member, ordering: Some(ordering) }
    }
}

fn endpoint(node: &str, company: usize) -> Endpoint {
    Endpoint::new(format!("{node}.company{company}.invalid"), 7050)
}

fn node_ref(kind: NodeKind, org: &Org, endpoint: Endpoint) -> NodeRef {
    let is_orderer = kind == NodeKind::Orderer;
    let host = endpoint.host.clone();
    NodeRef {
        name: host.trim_end_matches(".invalid").to_owned(),
        kind,
        organization: if is_orderer { ORDERING } else { MEMBER }.to_owned(),
        msp_id: org.msp_id.clone(),
        address: endpoint.to_string(),
        endpoint,
        participation: is_orderer.then(|| format!("{host}:7053")),
        operations: Some(format!("{host}:9443")),
        server_name: host,
    }
}

/// An owner whose nodes run.
pub(crate) struct Company {
    pub(crate) papers: Papers,
    pub(crate) access: Access,
    pub(crate) peer: Id,
    /// Its orderers, also surplus ones that are still consenters.
    pub(crate) orderers: Vec<Id>,
    /// The result of its last whole turn.
    pub(crate) outcome: Result<ChannelOutcome, String>,
    net: SharedNet,
    genesis: Option<Block>,
    record: Option<ManifestRecord>,
    known_height: u64,
}

impl Company {
    /// Only the founder has the `genesis` block from the start.
    pub(crate) fn start(papers: Papers, net: &SharedNet, genesis: Option<Block>) -> Self {
        let company = papers.index;
        let mut access = Access::default().through(Arc::new(Dialler { net: net.clone(), company }));
        for (name, org) in [(ORDERING, &papers.ordering), (MEMBER, &papers.member)] {
            let tls = org.tls("admin", &[]);
            let tls = TlsIdentity::from_pem(&tls.cert_pem(), tls.key_pem().as_bytes(), name);
            let admin =
                Actor { signer: Arc::new(org.admin.clone()), tls: tls.expect("valid keys") };
            let roots = vec![org.tls_ca.certificate().clone()];
            access = access.with_organization(name, org.msp_id.clone(), roots, Some(admin));
        }
        let node = node_ref(NodeKind::Peer, &papers.member, endpoint("peer", company));
        let tls = papers.member.tls(&node.name, &[&node.server_name]);
        let peer = net.now().add_peer(company, node, tls.certificate);
        let mut started = Self {
            papers,
            access,
            peer,
            orderers: Vec::new(),
            outcome: Err("it has had no turn".to_owned()),
            net: net.clone(),
            genesis,
            record: None,
            known_height: 0,
        };
        started.deploy();
        started
    }

    pub(crate) fn nodes(&self) -> Vec<Id> {
        self.orderers.iter().copied().chain([self.peer]).collect()
    }

    pub(crate) fn refs(&self, nodes: &[Id]) -> Vec<NodeRef> {
        let net = self.net.now();
        nodes.iter().map(|id| net.machines[*id].node.clone()).collect()
    }

    /// Starts the manifest's new orderers.
    fn deploy(&mut self) {
        let mut net = self.net.now();
        for keys in &self.papers.keys[..self.papers.manifest.orderers.len()] {
            let node = node_ref(NodeKind::Orderer, &self.papers.ordering, keys.endpoint.clone());
            let known = net.at(&node.address);
            let id =
                known.unwrap_or_else(|| net.add_orderer(self.papers.index, node, keys.clone()));
            if !self.orderers.contains(&id) {
                self.orderers.push(id);
                net.set_up(id, true);
            }
        }
    }

    /// One call of `converge`, and what the operator or `weft up` does with its outcome.
    pub(crate) async fn turn(&mut self) {
        self.deploy();
        self.outcome = Box::pin(self.converge()).await;
        let Ok(outcome) = &self.outcome else { return };
        self.record.clone_from(&outcome.record);
        self.known_height = outcome.heights.values().copied().fold(self.known_height, u64::max);
        let mut net = self.net.now();
        let is_removable = |id: &mut Id| outcome.removable.contains(&net.machines[*id].node.name);
        for id in Vec::from_iter(self.orderers.extract_if(.., is_removable)) {
            net.set_up(id, false);
            net.give_volume(id, &Volume::Empty);
        }
    }

    /// Gives one of the manifest's orderers new keys.
    pub(crate) fn replace_keys(&mut self, id: Id) {
        let mut net = self.net.now();
        let is_it = |keys: &OrdererNode| keys.endpoint == net.machines[id].node.endpoint;
        let papers = &mut self.papers;
        let Some(number) = papers.keys.iter().position(is_it) else { return };
        papers.keys[number] = papers.issue(number);
        papers.set_orderers(papers.manifest.orderers.len());
        net.give_keys(id, &papers.keys[number]);
    }

    async fn converge(&mut self) -> Result<ChannelOutcome, String> {
        let desired = &self.papers.manifest;
        if let (None, Some(invitation)) = (&self.genesis, &desired.sharing.invitation) {
            let genesis = channel::invited_genesis(&self.access, &desired.id, invitation, MEMBER);
            self.genesis = Some(genesis.await.map_err(|waiting| waiting.message)?);
        }
        let input = ChannelInput {
            desired,
            genesis: self.genesis.as_ref().ok_or("it has no invitation")?,
            orderers: &self.refs(&self.orderers),
            peers: &self.refs(&[self.peer]),
            snapshot_joins: &BTreeMap::new(),
            ordering: ORDERING,
            signers: &[ORDERING.to_owned(), MEMBER.to_owned()],
            known_height: self.known_height,
            never_created: self.known_height == 0 && desired.sharing.invitation.is_none(),
            record: self.record.as_ref(),
            successor: None,
            accept_loss_at: &[],
        };
        channel::converge(&self.access, &input).await.map_err(|error| report(&error))
    }

    /// What its last turn left undone; `None` if the ledger and the nodes are as the manifest says.
    pub(crate) fn pending(&self) -> Option<String> {
        let outcome = match &self.outcome {
            Ok(outcome) => outcome,
            Err(error) => return Some(error.clone()),
        };
        let ChannelOutcome { config, orderers, peers, fork, did, .. } = outcome;
        let waiting = [orderers, peers, fork].into_iter().flatten().next();
        (*config != ConfigState::InSync || waiting.is_some() || !did.is_empty())
            .then(|| format!("{config:?} {waiting:?} {did:?}"))
    }

    /// The verdict that `weft status` would give.
    pub(crate) async fn verdict(&self) -> Verdict {
        let nodes = self.refs(&self.nodes());
        let asked = nodes
            .iter()
            .map(async |node| reports::witness(node, reports::testimony(&self.access, node).await));
        verdict::of(self.papers.manifest.id.as_str(), &join_all(asked).await, &[])
    }
}
