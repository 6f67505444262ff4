//! The validated network: parsed types, every rule between them checked.

use std::collections::BTreeMap;
use std::time::Duration;

use weft_api::{
    BlockSource, CaSpec, ConsoleSpec, CryptoSuite, EncryptionSpec, ExternalOrdering,
    ExternalOrganization, NodeSpec, PolicyOverrides, UserSpec,
};
use weft_crypto::Suite;
use weft_package::IndexFile;
use weft_protos::common::SignaturePolicyEnvelope;
use weft_settings::AddressOverride;
use weft_types::{ChannelId, MspId};

use crate::consensus::Consensus;
use crate::sharing::Sharing;

/// The suite that a manifest names.
pub fn suite_of(crypto: CryptoSuite) -> Suite {
    match crypto {
        CryptoSuite::P256 => Suite::P256Sha256,
        CryptoSuite::Gm => Suite::Sm2Sm3,
    }
}

/// How a manifest names a suite.
pub fn crypto_of(suite: Suite) -> CryptoSuite {
    match suite {
        Suite::P256Sha256 => CryptoSuite::P256,
        Suite::Sm2Sm3 => CryptoSuite::Gm,
    }
}

/// What a node does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NodeKind {
    /// Orders transactions.
    Orderer,
    /// Endorses and keeps ledgers.
    Peer,
}

impl NodeKind {
    /// The word that `weft-node` takes.
    pub fn word(self) -> &'static str {
        match self {
            NodeKind::Orderer => "orderer",
            NodeKind::Peer => "peer",
        }
    }
}

/// A network with everything that names it.
#[derive(Clone, Debug, PartialEq)]
pub struct Network {
    /// Name of the `LedgerNetwork`.
    pub name: String,
    /// The ordering service.
    pub ordering: Ordering,
    /// Whether the programs that work for it must do without Weft's tables of keys.
    pub library_cryptography: bool,
    /// Where other owners' nodes are dialled, if not where they announce.
    pub addresses: Vec<AddressOverride>,
    /// Member organizations, in the manifest's order.
    pub organizations: Vec<Organization>,
    /// Channels, in the manifest's order.
    pub channels: Vec<Channel>,
}

/// The ordering service.
#[derive(Clone, Debug, PartialEq)]
pub struct Ordering {
    /// MSP of the organization that runs the orderers.
    pub msp_id: MspId,
    /// How they agree.
    pub consensus: Consensus,
    /// How many there are.
    pub replicas: u32,
    /// The stake of each, where votes are weighted by it.
    pub stakes: Vec<u64>,
    /// Lifetimes of the orderers' certificates.
    pub certificates: Certificates,
    /// Where the CAs of that organization come from.
    pub ca: CaSpec,
    /// How they run.
    pub node: NodeSpec,
    /// Whether other owners run consenters of the same channels.
    pub shared: bool,
    /// The service of another owner that orders the channels, or is to.
    pub external: Option<ExternalOrdering>,
}

/// Kinds and lifetimes of certificates, parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Certificates {
    /// The suite of the CAs for identities.
    pub suite: Suite,
    /// The suite of the CAs for TLS.
    pub tls_suite: Suite,
    /// Whether nodes and users get a certificate for encryption as well.
    pub encryption: bool,
    /// Lifetime of a leaf.
    pub duration: Duration,
    /// How long before it expires a leaf is renewed.
    pub renew_before: Duration,
    /// Lifetime of a CA.
    pub ca_duration: Duration,
}

/// A member.
#[derive(Clone, Debug, PartialEq)]
pub struct Organization {
    /// Name of the `Organization`.
    pub name: String,
    /// Its MSP.
    pub msp_id: MspId,
    /// How many peers it runs here; none if it is external.
    pub peers: u32,
    /// Its users, each with an identity; `admin` is always the first.
    pub users: Vec<UserSpec>,
    /// Lifetimes of its certificates.
    pub certificates: Certificates,
    /// How its peers run.
    pub node: NodeSpec,
    /// How its peers encrypt their ledgers.
    pub encryption: Option<EncryptionSpec>,
    /// How its peers join channels by snapshots, if they do.
    pub snapshot_join: Option<SnapshotJoin>,
    /// Where its peers take blocks from.
    pub block_source: BlockSource,
    /// Whether it runs elsewhere.
    pub external: Option<ExternalOrganization>,
    /// Where its CAs come from.
    pub ca: CaSpec,
    /// Its console in a cluster.
    pub console: Option<ConsoleSpec>,
}

impl Organization {
    /// How one of its peers runs. A mode in its own `config` comes before that of the block source.
    pub fn peer_spec(&self, index: u32) -> NodeSpec {
        let mut spec = self.node.clone();
        let mode = match self.block_source {
            BlockSource::Orderers => return spec,
            BlockSource::ElectedLeader => "elected",
            BlockSource::StaticLeader if index == 0 => "leader",
            BlockSource::StaticLeader => "follower",
        };
        spec.config.entry("deliverClient.mode".to_owned()).or_insert_with(|| mode.to_owned());
        spec
    }
}

/// How an organization's peers join channels by snapshots.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SnapshotJoin {
    /// Who must report the hash of another organization's snapshot; none is used without it.
    pub policy: Option<SignaturePolicyEnvelope>,
    /// The MSP ids that the policy names.
    pub reporters: Vec<String>,
}

impl SnapshotJoin {
    /// Whether the policy names an organization.
    pub fn names(&self, msp_id: &MspId) -> bool {
        self.reporters.iter().any(|reporter| reporter == msp_id.as_str())
    }
}

/// When blocks are cut, parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Batch {
    /// The longest wait.
    pub timeout: Duration,
    /// Most transactions in a block.
    pub max_message_count: u32,
    /// Largest transaction, bytes.
    pub absolute_max_bytes: u32,
    /// Size past which a block is cut, bytes.
    pub preferred_max_bytes: u32,
}

/// A channel.
#[derive(Clone, Debug, PartialEq)]
pub struct Channel {
    /// Its id.
    pub id: ChannelId,
    /// The suite of its ledger.
    pub suite: Suite,
    /// Names of its member organizations; each is in [`Network::organizations`].
    pub organizations: Vec<String>,
    /// When blocks are cut.
    pub batch: Batch,
    /// Policies that differ from the defaults.
    pub policies: PolicyOverrides,
    /// ACLs that differ from the defaults.
    pub acls: BTreeMap<String, String>,
    /// How it is shared with other owners.
    pub sharing: Sharing,
    /// Its contracts, in the manifest's order.
    pub chaincodes: Vec<Chaincode>,
}

/// A contract.
#[derive(Clone, Debug, PartialEq)]
pub struct Chaincode {
    /// Its name on the channel.
    pub name: String,
    /// Its version.
    pub version: String,
    /// The suite of its packages' ids: the network's, as a package belongs to no channel.
    pub package_suite: Suite,
    /// What runs it.
    pub program: Program,
    /// How peers dial it, if they do.
    pub link: Link,
    /// Whether the compiled output in its source directory runs as it is.
    pub prebuilt: bool,
    /// Directory in which a command runs, relative to the manifest.
    pub working_dir: Option<String>,
    /// Whether all organizations have one package, and with it one program if that is a service. One
    /// for each is the default of services that are started here.
    pub shared: bool,
    /// Time for a program that is started here to listen.
    pub startup_timeout: Duration,
    /// Environment besides what the runner sets.
    pub env: Vec<(String, String)>,
    /// Who must endorse.
    pub endorsement: Endorsement,
    /// Whether `Init` comes first.
    pub init_required: bool,
    /// Function and arguments of that first call; empty when a client makes it.
    pub init: Vec<String>,
    /// Its collections of private data, in the manifest's order.
    pub collections: Vec<Collection>,
    /// The indexes that the manifest declares, as files of its package.
    pub indexes: Vec<IndexFile>,
    /// Whether peers drop the indexes that its package lacks.
    pub drops_leftover_indexes: bool,
    /// Processes of each of its programs. No package and no definition depends on it.
    pub replicas: u32,
}

/// A collection of private data.
#[derive(Clone, Debug, PartialEq)]
pub struct Collection {
    /// Its name within the contract.
    pub name: String,
    /// Whose peers hold the values: an `OR` of members of the channel.
    pub members: SignaturePolicyEnvelope,
    /// Other peers that must have the values before an endorsement succeeds.
    pub required_peers: i32,
    /// Other peers that an endorser sends the values to, at most.
    pub maximum_peers: i32,
    /// Blocks after which the values are dropped; 0 keeps them.
    pub block_to_live: u64,
    /// Whether only clients of members may read.
    pub member_only_read: bool,
    /// Whether only clients of members may write.
    pub member_only_write: bool,
    /// Who must endorse what writes into it, where that is not the contract's policy.
    pub endorsement: Option<Endorsement>,
}

/// What runs a contract.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Program {
    /// A program and its arguments, started as a service.
    Command(Vec<String>),
    /// A service that already listens at `host:port`.
    Address(String),
    /// A container image.
    Image(String),
    /// Processes that run elsewhere and register with the peers.
    Registers,
    /// A directory with source, relative to the manifest. Each peer builds and runs it.
    Source(String),
    /// The id of a package that a member's peer has. Pods run it, one for each peer.
    Package(String),
}

/// How peers dial a contract.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Link {
    /// Without TLS.
    Plain,
    /// With mutual TLS.
    Tls {
        /// PEM: the CAs of the contract's certificate, where they are not the members' own.
        root_cas: Option<String>,
    },
}

/// Who must endorse a contract's transactions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Endorsement {
    /// A policy of the channel, by path.
    ChannelPolicy(String),
    /// Policy text that parsed.
    Signature(String),
}

impl Network {
    /// The organizations whose peers join channels by snapshots.
    pub fn snapshot_joins(&self) -> BTreeMap<MspId, SnapshotJoin> {
        let all = self.organizations.iter();
        all.filter_map(|one| Some((one.msp_id.clone(), one.snapshot_join.clone()?))).collect()
    }

    /// The suite of its nodes' identities.
    pub fn suite(&self) -> Suite {
        self.ordering.certificates.suite
    }

    /// The organization of that name.
    pub fn organization(&self, name: &str) -> Option<&Organization> {
        self.organizations.iter().find(|organization| organization.name == name)
    }

    /// Whom the packages of a chaincode are for, each with a program behind it: every member that runs
    /// peers here, or `None` for one that all members share.
    pub fn served<'a>(
        &'a self,
        channel: &Channel,
        chaincode: &Chaincode,
    ) -> Vec<Option<&'a Organization>> {
        if chaincode.shared {
            return vec![None];
        }
        let runs_peers =
            |one: &&Organization| one.peers > 0 && channel.organizations.contains(&one.name);
        self.organizations.iter().filter(runs_peers).map(Some).collect()
    }

    /// The MSP id of a channel's member, where a single one runs here. Partners run their own programs.
    pub fn only_member(&self, channel: &Channel) -> Option<&MspId> {
        let members = channel.organizations.iter().filter_map(|name| self.organization(name));
        let mut own = members.filter(|member| member.external.is_none());
        let first = own.next()?;
        own.next().is_none().then_some(&first.msp_id)
    }
}
