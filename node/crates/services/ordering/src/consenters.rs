//! The consenters of a channel, as its configuration and the newest block name them. Pure.

use std::collections::{BTreeMap, HashMap};

use bytes::Bytes;
use weft_config::{Bundle, Endpoint};
use weft_engine::{Applied, ConsenterSet, NodeId};

use crate::protocol::{self, Consenter, NodeIdentity, ProtocolError};

/// The role of an orderer in a channel (Fabric: `orderer/common/types`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Relation {
    /// It is one of the consenters.
    Consenter,
    /// It replicates blocks.
    Follower,
    /// The channel has no cluster.
    Other,
}

impl Relation {
    /// The role of a node in a channel with this configuration.
    #[must_use]
    pub fn of(bundle: &Bundle, node: &NodeIdentity) -> Self {
        let Ok((protocol, config)) = protocol::of(bundle) else { return Self::Follower };
        let mut consenters = protocol.consenters(config).into_iter();
        match consenters.any(|consenter| protocol.is_consenter(&consenter, node)) {
            true if is_cluster(bundle) => Self::Consenter,
            true => Self::Other,
            false => Self::Follower,
        }
    }

    /// The name in the participation API.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Consenter => "consenter",
            Self::Follower => "follower",
            Self::Other => "other",
        }
    }
}

/// The consenters of a configuration, in its order; none if this version does not run its consensus
/// type.
#[must_use]
pub fn listed(bundle: &Bundle) -> Vec<Consenter> {
    protocol::of(bundle).map_or(Vec::new(), |(protocol, config)| protocol.consenters(config))
}

/// Whether several orderers can order the channel.
#[must_use]
pub fn is_cluster(bundle: &Bundle) -> bool {
    listed(bundle).iter().any(|consenter| consenter.link.is_some())
}

/// The identities of the consenters, in the order of the configuration.
///
/// # Errors
/// [`ProtocolError::Unsupported`], [`ProtocolError::NoOrderer`].
pub fn identities(bundle: &Bundle) -> Result<Vec<Bytes>, ProtocolError> {
    let (protocol, config) = protocol::of(bundle)?;
    Ok(protocol.consenters(config).into_iter().map(|consenter| consenter.identity).collect())
}

/// The end of a ledger of this height, by the consenter metadata of its newest block and the
/// configuration after it.
///
/// # Errors
/// [`ProtocolError`].
pub fn applied(bundle: &Bundle, metadata: &Bytes, height: u64) -> Result<Applied, ProtocolError> {
    let (protocol, config) = protocol::of(bundle)?;
    protocol.decode_metadata(metadata, config, height)
}

/// This node's id, if it is one of the consenters.
#[must_use]
pub fn own_id(bundle: &Bundle, consenters: &ConsenterSet, node: &NodeIdentity) -> Option<NodeId> {
    let (protocol, config) = protocol::of(bundle).ok()?;
    let listed = protocol.consenters(config);
    let own = listed.iter().find(|consenter| protocol.is_consenter(consenter, node))?;
    consenters.id_of(&own.identity)
}

/// A consenter as the others reach and authenticate it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    /// Its address.
    pub endpoint: Endpoint,
    /// Its certificate as a server, PEM.
    pub server_tls_cert: Bytes,
    /// Its serialized MSP identity, if it authenticates its streams by a signature of it
    /// (`orderer.ClusterNodeService`); `None` if the key of its TLS certificate does
    /// (`orderer.Cluster`).
    pub identity: Option<Bytes>,
}

/// The consenters of a cluster by id, and their ids by TLS key. Empty in a channel without a
/// cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterView {
    nodes: BTreeMap<NodeId, Node>,
    ids: HashMap<Vec<u8>, NodeId>,
}

impl ClusterView {
    /// The view under a configuration with these ids. Consenters with an unreadable certificate are
    /// left out; the configuration's own checks refuse those.
    #[must_use]
    pub fn new(bundle: &Bundle, consenters: &ConsenterSet) -> Self {
        let mut view = Self::default();
        let signs = protocol::of(bundle).is_ok_and(|(protocol, _)| protocol.signs_streams());
        for Consenter { identity, link } in listed(bundle) {
            let (Some(id), Some(link)) = (consenters.id_of(&identity), link) else { continue };
            let Ok(key) = link.client_key() else { continue };
            let (endpoint, server_tls_cert) = (link.endpoint, link.server_tls_cert);
            let node = Node { endpoint, server_tls_cert, identity: signs.then_some(identity) };
            view.nodes.insert(id, node);
            view.ids.insert(key, id);
        }
        view
    }

    /// Adds the consenters of a later configuration: their later addresses, and their later keys in
    /// addition to the present ones.
    pub fn add_later(&mut self, later: ClusterView) {
        self.nodes.extend(later.nodes);
        self.ids.extend(later.ids);
    }

    /// Keeps these consenters of an earlier view.
    pub fn keep(&mut self, earlier: &ClusterView, ids: &[NodeId]) {
        let kept = |id: &NodeId| ids.contains(id);
        let nodes = earlier.nodes.iter().filter(|(id, _)| kept(id));
        self.nodes.extend(nodes.map(|(id, node)| (*id, node.clone())));
        let keys = earlier.ids.iter().filter(|(_, id)| kept(id));
        self.ids.extend(keys.map(|(key, id)| (key.clone(), *id)));
    }

    /// The consenter with this TLS key.
    #[must_use]
    pub fn id_of(&self, key: &[u8]) -> Option<NodeId> {
        self.ids.get(key).copied()
    }

    /// The consenter with this id.
    #[must_use]
    pub fn node(&self, id: NodeId) -> Option<&Node> {
        self.nodes.get(&id)
    }

    /// All consenters by id.
    #[must_use]
    pub fn nodes(&self) -> &BTreeMap<NodeId, Node> {
        &self.nodes
    }
}

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use weft_config::Consensus;
    use weft_crypto::{LeafProfile, LeafUsage, Name};
    use weft_protos::msp::SerializedIdentity;
    use weft_testkit::Network;
    use weft_testkit::clock::ALWAYS;
    use weft_testkit::network::{OrdererNode, bundle};
    use weft_types::Signer as _;

    use super::*;

    fn identity(node: &OrdererNode) -> NodeIdentity {
        NodeIdentity {
            tls_key: node.tls.certificate.public_key().spki_der().to_vec(),
            msp_identity: node.identity.serialized_identity(),
        }
    }

    #[test]
    fn a_raft_consenter_is_recognised_by_its_tls_key() {
        let network = Network::new(1, 3);
        let bundle = network.bundle("supply");
        let applied = applied(&bundle, &Bytes::new(), 1).unwrap();
        let second = identity(&network.orderers[1]);
        assert_eq!(own_id(&bundle, &applied.consenters, &second), Some(2));
        assert_eq!(Relation::of(&bundle, &second), Relation::Consenter);
        let renewed = NodeIdentity { msp_identity: Bytes::from_static(b"renewed"), ..second };
        assert_eq!(Relation::of(&bundle, &renewed), Relation::Consenter);
        let other = identity(&OrdererNode::new(&network.orderer_org, 3));
        assert_eq!(own_id(&bundle, &applied.consenters, &other), None);
        assert_eq!(Relation::of(&bundle, &other), Relation::Follower);
    }

    #[test]
    fn a_consenter_that_signs_blocks_is_recognised_by_its_msp_identity() {
        let network = Network::new(1, 4);
        let bundle = bundle(&network.bft_profile("supply"));
        let applied = applied(&bundle, &Bytes::new(), 1).unwrap();
        let second = identity(&network.orderers[1]);
        assert_eq!(own_id(&bundle, &applied.consenters, &second), Some(2));
        let renewed = NodeIdentity { tls_key: vec![1], ..second.clone() };
        assert_eq!(Relation::of(&bundle, &renewed), Relation::Consenter);
        let profile = LeafProfile {
            name: Name::common("renewed"),
            sans: Vec::new(),
            usage: LeafUsage::Identity,
            validity: ALWAYS,
            attributes: Vec::new(),
        };
        let old = &network.orderers[1].identity;
        let certificate = network.orderer_org.ca.issue(old.certificate().public_key(), &profile);
        let id_bytes = certificate.unwrap().pem().into();
        let renewed = SerializedIdentity { mspid: old.msp_id().to_string(), id_bytes };
        let msp_identity = renewed.encode_to_vec().into();
        let renewed = NodeIdentity { msp_identity, ..second.clone() };
        assert_eq!(own_id(&bundle, &applied.consenters, &renewed), Some(2));
        let other = NodeIdentity { msp_identity: Bytes::from_static(b"other"), ..second };
        assert_eq!(Relation::of(&bundle, &other), Relation::Follower);
    }

    #[test]
    fn a_solo_channel_has_no_cluster() {
        let network = Network::new(1, 1);
        let bundle = bundle(&network.solo_profile("supply"));
        assert_eq!(bundle.orderer().unwrap().consensus, Consensus::Solo);
        let applied = applied(&bundle, &Bytes::new(), 1).unwrap();
        let anybody = NodeIdentity::default();
        assert_eq!(own_id(&bundle, &applied.consenters, &anybody), Some(1));
        assert_eq!(Relation::of(&bundle, &anybody), Relation::Other);
        assert_eq!(ClusterView::new(&bundle, &applied.consenters), ClusterView::default());
    }

    #[test]
    fn a_view_accepts_present_and_later_keys() {
        let mut network = Network::new(1, 2);
        let key = |network: &Network| identity(&network.orderers[1]).tls_key;
        let view = |network: &Network| {
            let bundle = network.bundle("supply");
            let applied = applied(&bundle, &Bytes::new(), 1).unwrap();
            ClusterView::new(&bundle, &applied.consenters)
        };
        let (mut present, old) = (view(&network), key(&network));
        network.orderers[1].tls = network.orderer_org.tls("orderer1", &["orderer1"]);
        let (later, new) = (view(&network), key(&network));
        assert_eq!((present.id_of(&old), present.id_of(&new)), (Some(2), None));
        let server = later.node(2).unwrap().clone();
        present.add_later(later);
        assert_eq!((present.id_of(&old), present.id_of(&new)), (Some(2), Some(2)));
        assert_eq!(present.node(2), Some(&server));
    }

    #[test]
    fn a_view_keeps_consenters_that_still_vote() {
        let network = Network::new(1, 3);
        let bundle = network.bundle("supply");
        let all = applied(&bundle, &Bytes::new(), 1).unwrap().consenters;
        let before = ClusterView::new(&bundle, &all);
        let two = identities(&bundle).unwrap();
        let mut view = ClusterView::new(&bundle, &ConsenterSet::genesis(&two[..2]).unwrap());
        assert_eq!(view.nodes().len(), 2);
        view.keep(&before, &[]);
        assert_eq!(view.nodes().len(), 2);
        view.keep(&before, &[3]);
        assert_eq!(view, before);
    }
}
