//! The nodes of a local network: their names, addresses, settings and programs. Pure, but that
//! [`State`] assigns the ports.

mod addresses;
pub mod evidence;
pub mod hangs;
pub mod peer_contracts;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use weft_base::address::HostPort;
use weft_config::Endpoint;
use weft_converge::NodeRef;
use weft_model::addresses::{Addresses, check_reuse, shortcuts};
use weft_model::node_settings::{self, NodeSettingsError, whole_file, with_overrides};
use weft_model::pki::{self, Leaf};
use weft_model::{Network, NodeKind, Organization};
use weft_settings::{
    AddressOverride, Encryption, OrdererSettings, PeerSettings, SourceMode, Storage,
};
use weft_types::MspId;

use self::addresses::{
    announce, bound_host, certified_hosts, keep_host, listener, public_host, removed_orderers,
};
use crate::directory::layout::{Layout, ORDERING};
use crate::directory::state::State;
use crate::error::state::StateError;
use crate::manifest::owners::own_organizations;
pub use addresses::HOST;

/// A node of a local network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    /// Its name, which no other node of the network has: `orderer0`, `peer0.org1`.
    pub name: String,
    /// Orderer or peer.
    pub kind: NodeKind,
    /// Folder name of its organization.
    pub organization: String,
    /// Its organization's MSP.
    pub msp_id: MspId,
    /// Port of its gRPC services.
    pub grpc: u16,
    /// Port of `/metrics` and the other operations.
    pub operations: u16,
    /// An orderer's participation API, or a peer's listener for contracts that dial it.
    pub extra: u16,
    /// Its folder.
    pub folder: PathBuf,
    /// The directory of its network.
    pub network_dir: PathBuf,
    /// The file with the present roots of the orderers' TLS certificates.
    pub ordering_roots: PathBuf,
    /// Hosts besides this machine's by which it is reached.
    pub hosts: Vec<String>,
    /// Its public addresses.
    pub addresses: Addresses,
    /// The ways to the network's other nodes past their public addresses, then `spec.addresses`.
    pub shortcuts: Vec<AddressOverride>,
    /// Log filter, when the manifest names one.
    pub log_level: Option<String>,
    /// A peer's encryption of its ledgers.
    pub encryption: Encryption,
    /// Its pruning.
    pub storage: Storage,
    /// Settings that the manifest overrides, by dotted path.
    pub overrides: BTreeMap<String, String>,
}

impl Node {
    /// What channel configs and discovery announce: its public address, or else where it listens.
    pub fn endpoint(&self) -> Endpoint {
        self.addresses.present.clone().unwrap_or_else(|| self.direct())
    }

    /// `host:port` at which this machine dials its gRPC services.
    pub fn address(&self) -> String {
        self.direct().to_string()
    }

    fn direct(&self) -> Endpoint {
        Endpoint::new(self.host_of("listen"), self.grpc)
    }

    /// `host:port` of `/metrics` and the other operations.
    pub fn operations_address(&self) -> String {
        self.socket("operations.listen", self.operations)
    }

    /// `host:port` of its three listeners, for a plain connection: gRPC, operations and the extra one.
    pub fn sockets(&self) -> [String; 3] {
        let grpc = self.socket("listen", self.grpc);
        [grpc, self.operations_address(), self.socket(self.extra_setting(), self.extra)]
    }

    fn socket(&self, setting: &str, port: u16) -> String {
        let host = self.overrides.get(setting).and_then(|listen| bound_host(listen));
        Endpoint::new(host.unwrap_or("127.0.0.1"), port).to_string()
    }

    fn host_of(&self, setting: &str) -> &str {
        public_host(self.overrides.get(setting).map(String::as_str))
    }

    fn extra_setting(&self) -> &'static str {
        match self.kind {
            NodeKind::Orderer => "participation.listen",
            NodeKind::Peer => "chaincode.listen",
        }
    }

    /// `host:port` of an orderer's participation API.
    pub fn participation(&self) -> String {
        Endpoint::new(self.host_of("participation.listen"), self.extra).to_string()
    }

    /// `host:port` at which a peer takes contracts that register.
    pub fn contracts(&self) -> String {
        Endpoint::new(self.host_of("chaincode.listen"), self.extra).to_string()
    }

    /// The two certificates that it needs.
    pub fn leaves(&self) -> [Leaf; 2] {
        let own = [HOST, &self.name, "127.0.0.1"].into_iter().map(str::to_owned);
        let mut hosts: Vec<String> = own.chain(self.hosts.iter().cloned()).collect();
        let bound = [self.host_of("listen"), self.host_of(self.extra_setting())];
        for name in bound.into_iter().chain(certified_hosts(&self.addresses, &self.tls_cert())) {
            if !hosts.iter().any(|host| host == name) {
                hosts.push(name.to_owned());
            }
        }
        pki::node_leaves(&self.name, self.kind, hosts)
    }

    /// The node's settings file.
    pub fn settings_file(&self) -> PathBuf {
        self.folder.join("node.yaml")
    }

    /// The node's log.
    pub fn log(&self) -> PathBuf {
        self.folder.join("node.log")
    }

    /// The directory of its ledgers and packages.
    pub fn data_dir(&self) -> PathBuf {
        self.folder.join(self.overrides.get("dataDir").map_or("data", String::as_str))
    }

    /// The certificate that it signs with.
    pub fn sign_cert(&self) -> PathBuf {
        self.folder.join("msp/signcerts/cert.pem")
    }

    /// Whether the user has put a certificate of another name there, which is never reissued.
    pub(crate) fn brings_identity(&self) -> bool {
        let pem = std::fs::read_to_string(self.sign_cert()).ok();
        let found = pem.and_then(|pem| weft_crypto::Certificate::from_pem(&pem).ok());
        found.is_some_and(|found| found.subject_cn() != Some(self.name.as_str()))
    }

    /// Its TLS certificate.
    pub fn tls_cert(&self) -> PathBuf {
        self.folder.join("tls/server.crt")
    }

    /// Its TLS key.
    pub fn tls_key(&self) -> PathBuf {
        self.folder.join("tls/server.key")
    }

    /// The root of its organization's TLS certificates.
    pub fn tls_root(&self) -> PathBuf {
        self.folder.join("tls/ca.crt")
    }

    /// The text of its settings file. Peers find each other through the channels' anchor peers, so
    /// that only a node's shortcuts depend on which others there are.
    ///
    /// # Errors
    /// [`NodeSettingsError`] names the field or the override at fault.
    pub fn settings(&self) -> Result<String, NodeSettingsError> {
        match self.kind {
            NodeKind::Orderer => {
                whole_file(&with_overrides(&self.orderer_settings(), &self.overrides)?)
            }
            NodeKind::Peer => whole_file(&with_overrides(&self.peer_settings(), &self.overrides)?),
        }
    }

    fn orderer_settings(&self) -> OrdererSettings {
        let mut settings = OrdererSettings {
            listen: listen(self.grpc),
            external_address: self.endpoint().to_string(),
            address_overrides: self.shortcuts.clone(),
            data_dir: self.folder.join("data"),
            storage: self.storage.clone(),
            ..OrdererSettings::default()
        };
        settings.msp.id = self.msp_id.to_string();
        settings.msp.dir = self.folder.join("msp");
        settings.tls.cert = self.tls_cert();
        settings.tls.key = self.tls_key();
        settings.tls.root_cas = vec![self.tls_root()];
        settings.operations.listen = listen(self.operations);
        settings.participation.listen = listen(self.extra);
        settings.logging.file.path = self.log();
        if let Some(level) = &self.log_level {
            settings.logging.spec.clone_from(level);
        }
        settings
    }

    fn peer_settings(&self) -> PeerSettings {
        let mut settings = PeerSettings {
            listen: listen(self.grpc),
            external_address: self.endpoint().to_string(),
            address_overrides: self.shortcuts.clone(),
            data_dir: self.folder.join("data"),
            encryption: self.encryption.clone(),
            storage: self.storage.clone(),
            ..PeerSettings::default()
        };
        settings.msp.id = self.msp_id.to_string();
        settings.msp.dir = self.folder.join("msp");
        settings.tls.cert = self.tls_cert();
        settings.tls.key = self.tls_key();
        settings.tls.root_cas = vec![self.tls_root()];
        settings.operations.listen = listen(self.operations);
        settings.chaincode.listen = listen(self.extra);
        // Contracts are always the organization's own, whichever clients the node accepts.
        settings.chaincode.client_root_cas = vec![self.tls_root()];
        settings.tls.client_root_cas = vec![self.tls_root()];
        settings.operations.tls.client_root_cas = vec![self.tls_root()];
        let layout = Layout::new(self.network_dir.clone());
        // Also when `weft up` itself runs in a pod: no operator starts contracts for these peers.
        settings.chaincode.source.mode = SourceMode::Build;
        settings.chaincode.source.trusted_packages = layout.trusted_packages();
        settings.chaincode.source.trusted_cache = layout.build_cache();
        // It has the keys of all nodes and users, not only this peer's.
        settings.chaincode.source.hidden_paths = vec![self.network_dir.clone()];
        // A genesis block does not have the roots to which the orderers have rolled over since.
        settings.tls.root_cas.push(self.ordering_roots.clone());
        settings.logging.file.path = self.log();
        if let Some(level) = &self.log_level {
            settings.logging.spec.clone_from(level);
        }
        settings
    }
}

/// All nodes of the network: orderers first, then each organization's peers.
///
/// # Errors
/// [`StateError`] when no port is left for a new node, or the manifest gives one to two nodes.
pub fn nodes(
    network: &Network,
    layout: &Layout,
    state: &mut State,
) -> Result<Vec<Node>, StateError> {
    let mut nodes = Vec::new();
    for index in 0..network.ordering.replicas {
        nodes.push(orderer(network, index, layout, state)?);
    }
    for organization in own_organizations(network) {
        for index in 0..organization.peers {
            nodes.push(peer(organization, index, layout, state)?);
        }
    }
    check_ports(&nodes)?;
    connect(network, &mut nodes, &removed_orderers(state, network.ordering.replicas))?;
    Ok(nodes)
}

/// Gives the nodes their shortcuts. Orderers dial no peers.
fn connect(
    network: &Network,
    nodes: &mut [Node],
    removed: &[(Endpoint, Addresses)],
) -> Result<(), StateError> {
    let orderers = nodes.iter().filter(|node| node.kind == NodeKind::Orderer);
    let named: Vec<_> = orderers.map(|node| (node.name.as_str(), &node.addresses)).collect();
    check_reuse(&named).map_err(StateError::AddressTaken)?;
    let [to_orderers, to_all] = [false, true].map(|with_peers| {
        let dialled = nodes.iter().filter(|node| with_peers || node.kind == NodeKind::Orderer);
        let mut each: Vec<_> = dialled.map(|node| (node.direct(), &node.addresses)).collect();
        each.extend(removed.iter().map(|(direct, former)| (direct.clone(), former)));
        shortcuts(&each, network.addresses.clone())
    });
    for node in nodes {
        node.shortcuts.clone_from(if node.kind == NodeKind::Peer { &to_all } else { &to_orderers });
    }
    Ok(())
}

fn check_ports(nodes: &[Node]) -> Result<(), StateError> {
    let mut taken: BTreeMap<u16, String> = BTreeMap::new();
    for node in nodes {
        let extra = match node.kind {
            NodeKind::Orderer => "participation",
            NodeKind::Peer => "contracts",
        };
        let ports = [node.grpc, node.operations, node.extra];
        for (port, purpose) in ports.into_iter().zip(["clients", "operations", extra]) {
            let one = format!("{} ({purpose})", node.name);
            if let Some(other) = taken.insert(port, one.clone()) {
                return Err(StateError::SamePort { port, one: other, other: one });
            }
        }
    }
    Ok(())
}

/// Orderers that run and that the network no longer has: they stay consenters until the others
/// have removed them.
///
/// # Errors
/// As [`nodes`].
pub fn leaving_orderers(
    network: &Network,
    layout: &Layout,
    state: &mut State,
) -> Result<Vec<Node>, StateError> {
    let running = state.processes.iter().filter(|(_, process)| process.is_running());
    let indices: Vec<u32> = running
        .filter_map(|(name, _)| name.strip_prefix("orderer")?.parse().ok())
        .filter(|index| *index >= network.ordering.replicas)
        .collect();
    indices.into_iter().map(|index| orderer(network, index, layout, state)).collect()
}

fn orderer(
    network: &Network,
    index: u32,
    layout: &Layout,
    state: &mut State,
) -> Result<Node, StateError> {
    let name = format!("orderer{index}");
    let spec = &network.ordering.node;
    let addresses = announce(state, spec, &name, index);
    let mut ports = Ports { overrides: spec.config.clone(), node: &name, index, state };
    let before = ports.state.ports.get(&format!("{name}/grpc")).copied();
    let grpc = ports.grpc(&addresses)?;
    if let Some(found) = before.filter(|found| *found != grpc && !ports.state.channels.is_empty()) {
        return Err(StateError::PortFixed { node: name, found, wanted: grpc });
    }
    let host = public_host(ports.overrides.get("listen").map(String::as_str));
    keep_host(ports.state, &name, host, grpc, before.is_some())?;
    Ok(Node {
        kind: NodeKind::Orderer,
        organization: ORDERING.to_owned(),
        msp_id: network.ordering.msp_id.clone(),
        grpc,
        operations: ports.port("operations", "operations.listen")?,
        extra: ports.port("participation", "participation.listen")?,
        folder: layout.node(ORDERING, &name),
        network_dir: layout.root().to_owned(),
        ordering_roots: layout.tls_roots(ORDERING),
        hosts: spec.hosts.clone(),
        addresses,
        shortcuts: Vec::new(),
        log_level: spec.log_level.clone(),
        encryption: Encryption::default(),
        storage: storage(spec, layout, ORDERING),
        overrides: ports.overrides,
        name,
    })
}

fn peer(
    organization: &Organization,
    index: u32,
    layout: &Layout,
    state: &mut State,
) -> Result<Node, StateError> {
    let name = format!("peer{index}.{}", organization.name);
    let spec = organization.peer_spec(index);
    let addresses = announce(state, &spec, &name, index);
    let mut ports = Ports { overrides: spec.config.clone(), node: &name, index, state };
    Ok(Node {
        kind: NodeKind::Peer,
        organization: organization.name.clone(),
        msp_id: organization.msp_id.clone(),
        grpc: ports.grpc(&addresses)?,
        operations: ports.port("operations", "operations.listen")?,
        extra: ports.port("chaincode", "chaincode.listen")?,
        folder: layout.node(&organization.name, &name),
        network_dir: layout.root().to_owned(),
        ordering_roots: layout.tls_roots(ORDERING),
        hosts: spec.hosts.clone(),
        addresses,
        shortcuts: Vec::new(),
        log_level: spec.log_level.clone(),
        storage: storage(&spec, layout, &organization.name),
        encryption: node_settings::encryption(organization.encryption.as_ref(), |secret| {
            layout.secret(&organization.name, secret)
        }),
        overrides: ports.overrides,
        name,
    })
}

pub(crate) fn storage(spec: &weft_api::NodeSpec, layout: &Layout, organization: &str) -> Storage {
    let archives = layout.organization(organization).join("archives");
    weft_model::storage::settings(
        spec,
        |secret| layout.secret(organization, secret),
        |claim| archives.join(claim),
    )
}

/// The ports of one node of a group.
struct Ports<'a> {
    /// The group's settings, which become the node's.
    overrides: BTreeMap<String, String>,
    node: &'a str,
    index: u32,
    state: &'a mut State,
}

impl Ports<'_> {
    /// The port of the gRPC services: from the setting `listen`, or else from the public address.
    fn grpc(&mut self, addresses: &Addresses) -> Result<u16, StateError> {
        let address = addresses.present.as_ref().filter(|_| !self.overrides.contains_key("listen"));
        let Some(address) = address else { return self.port("grpc", "listen") };
        self.overrides.insert("listen".to_owned(), listener(address));
        self.state.ports.insert(format!("{}/grpc", self.node), address.port);
        Ok(address.port)
    }

    /// The port that the manifest gives by a setting such as `listen: 127.0.0.1:7051`, one more for
    /// each further node of the group; else one that was free when it was first asked for.
    fn port(&mut self, purpose: &str, setting: &str) -> Result<u16, StateError> {
        let record = format!("{}/{purpose}", self.node);
        let given = self.overrides.get(setting).and_then(|listen| HostPort::parse(listen));
        // What is no port is reported by the check of all settings.
        let Some(given) = given else {
            return self.state.port(&record);
        };
        let port = match (given.port, u16::try_from(self.index)) {
            // 0 is any port.
            (0, _) | (_, Err(_)) => self.state.port(&record)?,
            (first, Ok(index)) => u16::saturating_add(first, index),
        };
        let listen = given.with_port(port);
        self.overrides.insert(setting.to_owned(), listen);
        self.state.ports.insert(record, port);
        Ok(port)
    }
}

pub(crate) fn listen(port: u16) -> String {
    format!("127.0.0.1:{port}")
}

/// The program that runs nodes: beside `weft` itself, or on the path.
pub fn node_program(weft: &Path) -> PathBuf {
    beside(weft, "weft-node")
}

/// A program of that name beside `weft`, or the bare name for the path to find.
pub fn beside(weft: &Path, name: &str) -> PathBuf {
    let candidate = weft.with_file_name(name);
    if candidate.is_file() { candidate } else { PathBuf::from(name) }
}

/// A node as the shared driver knows it.
pub(crate) fn node_ref(node: &Node) -> NodeRef {
    NodeRef {
        name: node.name.clone(),
        kind: node.kind,
        organization: node.organization.clone(),
        msp_id: node.msp_id.clone(),
        endpoint: node.endpoint(),
        address: node.address(),
        server_name: HOST.to_owned(),
        participation: (node.kind == NodeKind::Orderer).then(|| node.participation()),
        operations: Some(node.operations_address()),
    }
}

#[cfg(test)]
mod address_tests;
#[cfg(test)]
mod tests;
