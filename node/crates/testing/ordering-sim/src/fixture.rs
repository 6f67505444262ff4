//! The organizations and orderers of all runs of a process, with their keys. All certificates and
//! signatures have the same lengths in every process, so that a run depends on its seed only.

use std::sync::LazyLock;

use bytes::Bytes;
use weft_config::block::bundle_from_block;
use weft_config::consensus::StakeConfig;
use weft_config::genesis::ChannelProfile;
use weft_config::{
    BatchSize, BftOptions, Bundle, Consensus, Endpoint, PaxosConfig, PaxosOptions, RaftConfig,
    RaftConsenter, RaftOptions, capabilities, edit, genesis,
};
use weft_crypto::{Digest, PrivateKey, Suite};
use weft_msp::SigningIdentity;
use weft_protos::common::{Block, Config, Envelope, HeaderType};
use weft_settings::OrdererSettings;
use weft_sim::Rng;
use weft_testkit::clock::{ALWAYS, NOW};
use weft_testkit::network::{Network, OrdererNode};
use weft_testkit::org::identity_of;
use weft_testkit::{Org, tx};
use weft_types::envelope::EnvelopeSpec;
use weft_types::{ChannelId, Nonce, SignError, Signer, Timestamp};

/// Number of orderers with keys.
const HOSTS: u64 = 7;
/// The channel's election timeout, milliseconds.
pub const ELECTION_MS: u64 = 500;
/// Number of draws that surely contains the longest certificate.
const DRAWS: usize = 100;

static NETWORK: LazyLock<Network> = LazyLock::new(|| {
    let orderer_org = org("OrdererMSP");
    let orderers = (0..HOSTS).map(|number| orderer(&orderer_org, number)).collect();
    Network { orderers, orgs: vec![org("Org1MSP")], orderer_org }
});

/// The network.
pub fn network() -> &'static Network {
    &NETWORK
}

/// The first of the longest values among many.
fn longest<T>(make: impl Fn() -> T, length: impl Fn(&T) -> usize) -> T {
    let mut made: Vec<T> = (0..DRAWS).map(|_| make()).collect();
    let longest = made.iter().map(&length).max().unwrap_or_default();
    let place = made.iter().position(|one| length(one) == longest).unwrap_or_default();
    made.swap_remove(place)
}

fn org(name: &str) -> Org {
    let mut org = Org::new(name);
    let authority = |name: String| {
        longest(|| weft_testkit::org::authority(&name), |ca| ca.certificate().der().len())
    };
    org.ca = authority(format!("ca.{name}"));
    org.tls_ca = authority(format!("tlsca.{name}"));
    let of = |role: weft_msp::NodeRole| {
        let make = || org.identity(&format!("{role}0"), role);
        longest(make, |identity| identity.certificate().der().len())
    };
    let (admin, client) = (of(weft_msp::NodeRole::Admin), of(weft_msp::NodeRole::Client));
    (org.admin, org.client) = (admin, client);
    org
}

fn orderer(org: &Org, number: u64) -> OrdererNode {
    let number = u16::try_from(number).unwrap_or_default();
    let node = longest(|| OrdererNode::new(org, number), |node| node.tls.certificate.der().len());
    let issue = || identity_of(key(number), &org.msp_id, &org.ca, &node.name, &["orderer"], ALWAYS);
    OrdererNode { identity: longest(issue, |one| one.certificate().der().len()), ..node }
}

/// An orderer's key is the same in every process, as leaders are drawn with it.
fn key(number: u16) -> PrivateKey {
    let curve = match weft_testkit::suite() {
        Suite::P256Sha256 => "2a8648ce3d030107",
        Suite::Sm2Sm3 => "2a811ccf5501822d",
    };
    // PKCS #8 of a key of the curve, up to its 32 bytes.
    let head = format!("3041020100301306072a8648ce3d02010608{curve}042730250201010420");
    let der = hex::decode(format!("{head}{:064x}", number + 7)).expect("hex");
    PrivateKey::from_der(&der).expect("a key")
}

/// Signs until the signature has a fixed length.
pub struct Steady<'a>(pub &'a SigningIdentity);

impl Signer for Steady<'_> {
    fn serialized_identity(&self) -> Bytes {
        self.0.serialized_identity()
    }

    fn suite(&self) -> Suite {
        self.0.suite()
    }

    fn prove(&self, input: &[u8]) -> Result<(Digest, Bytes), SignError> {
        self.0.prove(input)
    }

    fn sign(&self, message: &[u8]) -> Result<Bytes, SignError> {
        /// The DER of two integers of 32 bytes, one of them with its sign in a byte of its own.
        const LENGTH: usize = 71;
        let mut last = Bytes::new();
        loop {
            let signature = self.0.sign(message)?;
            // A signature that follows from a seed never changes.
            if signature.len() == LENGTH || signature == last {
                return Ok(signature);
            }
            last = signature;
        }
    }
}

/// The channel of all runs.
pub fn channel() -> ChannelId {
    ChannelId::new("supply").expect("a valid channel id")
}

/// The wall clock at a virtual time.
pub fn wall(at: u64) -> Timestamp {
    NOW.saturating_add(std::time::Duration::from_millis(at))
}

/// A nonce.
pub fn nonce(rng: &mut Rng) -> Nonce {
    let mut nonce = Nonce::default();
    for chunk in nonce.chunks_mut(8) {
        let drawn = rng.draw().to_le_bytes();
        chunk.copy_from_slice(&drawn[..chunk.len()]);
    }
    nonce
}

/// The consensus type of a simulated channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Raft.
    Raft,
    /// Paxos.
    Paxos,
    /// BFT.
    Bft,
    /// BFT with the view changes of Fabric's orderers.
    Fabric,
    /// BFT with votes weighted by stake.
    Stake,
    /// Kafka.
    Kafka,
    /// Proof of work.
    Work,
}

/// The stakes of the first orderers, and of those that join later.
const STAKES: [u64; 7] = [10, 9, 8, 7, 6, 5, 4];

impl Kind {
    /// Whether its consenters may lie.
    pub fn is_bft(self) -> bool {
        matches!(self, Self::Bft | Self::Fabric | Self::Stake)
    }

    /// Number of orderers; some of them are the first consenters.
    pub fn hosts(self) -> usize {
        match self {
            Self::Raft | Self::Paxos | Self::Kafka | Self::Work => 6,
            Self::Bft | Self::Fabric | Self::Stake => STAKES.len(),
        }
    }

    /// Whether envelopes go to one elected leader, which is trusted with them.
    pub fn trusts_leader(self) -> bool {
        matches!(self, Self::Raft | Self::Paxos)
    }
}

/// The genesis block of a channel with this number of consenters.
pub fn genesis_block(kind: Kind, consenters: usize) -> Block {
    match kind {
        Kind::Raft => listed_genesis(consenters, raft),
        Kind::Paxos => listed_genesis(consenters, paxos),
        Kind::Kafka => kafka_genesis(consenters),
        Kind::Work => work_genesis(consenters),
        Kind::Bft => bft_genesis(network().bft_profile(channel().as_str()), consenters),
        Kind::Fabric => {
            let mut profile = network().bft_profile(channel().as_str());
            profile.orderer.capabilities.remove(capabilities::BFT);
            bft_genesis(profile, consenters)
        }
        Kind::Stake => {
            bft_genesis(network().stake_profile(channel().as_str(), &STAKES), consenters)
        }
    }
}

fn bft_genesis(mut profile: ChannelProfile, consenters: usize) -> Block {
    let ms = std::time::Duration::from_millis;
    let options = BftOptions {
        request_forward_timeout: ms(ELECTION_MS),
        request_complain_timeout: ms(ELECTION_MS),
        request_auto_remove_timeout: ms(ELECTION_MS * 40),
        view_change_resend_interval: ms(ELECTION_MS / 2),
        view_change_timeout: ms(ELECTION_MS),
        leader_heartbeat_timeout: ms(ELECTION_MS),
        ..BftOptions::default()
    };
    profile.orderer.consenters.truncate(consenters);
    profile.orderer.consensus = match profile.orderer.consensus.stake().cloned() {
        None => Consensus::Bft(options),
        Some(mut stake) => {
            stake.stakes.retain(|id, _| *id as usize <= consenters);
            Consensus::ProofOfStake(StakeConfig { options, ..stake })
        }
    };
    profile.orderer.batch_size = BatchSize { max_message_count: 5, ..BatchSize::default() };
    genesis::block(&profile).expect("the profile is valid")
}

fn listed_genesis(consenters: usize, consensus: fn(Vec<RaftConsenter>) -> Consensus) -> Block {
    let mut network = network().clone();
    network.orderers.truncate(Kind::Raft.hosts());
    let mut profile = network.profile(channel().as_str());
    let consenters = network.orderers.iter().take(consenters).map(OrdererNode::consenter).collect();
    profile.orderer.consensus = consensus(consenters);
    profile.orderer.batch_size = BatchSize { max_message_count: 5, ..BatchSize::default() };
    genesis::block(&profile).expect("the profile is valid")
}

fn raft(consenters: Vec<RaftConsenter>) -> Consensus {
    let options = RaftOptions {
        tick_interval: std::time::Duration::from_millis(ELECTION_MS / 10),
        snapshot_interval_size: 30_000,
        ..RaftOptions::default()
    };
    Consensus::Raft(RaftConfig { consenters, options })
}

fn paxos(consenters: Vec<RaftConsenter>) -> Consensus {
    let options = PaxosOptions {
        heartbeat_interval: std::time::Duration::from_millis(ELECTION_MS / 10),
        election_timeout: std::time::Duration::from_millis(ELECTION_MS),
        snapshot_interval_bytes: 30_000,
        ..PaxosOptions::default()
    };
    Consensus::Paxos(PaxosConfig { consenters, options })
}

fn kafka_genesis(consenters: usize) -> Block {
    let mut network = network().clone();
    network.orderers.truncate(Kind::Kafka.hosts());
    let mut profile =
        network.kafka_profile(channel().as_str(), vec![Endpoint::new("broker", 9092)]);
    if let Consensus::Kafka(kafka) = &mut profile.orderer.consensus {
        kafka.consenters.truncate(consenters);
    }
    profile.orderer.batch_size = BatchSize { max_message_count: 5, ..BatchSize::default() };
    genesis::block(&profile).expect("the profile is valid")
}

/// The block interval of proof of work, milliseconds.
pub const BLOCK_MS: u64 = 200;

fn work_genesis(consenters: usize) -> Block {
    let mut network = network().clone();
    network.orderers.truncate(Kind::Work.hosts());
    let mut profile = network.profile(channel().as_str());
    let options = weft_config::WorkOptions {
        block_interval: std::time::Duration::from_millis(BLOCK_MS),
        confirmations: 16,
        retarget_interval: 16,
        difficulty: consenters as u64 * BLOCK_MS / weft_sim::HASH_MS,
    };
    let consenters = network.orderers.iter().take(consenters).map(OrdererNode::consenter).collect();
    let work = weft_config::WorkConfig { consenters, options };
    profile.orderer.consensus = Consensus::ProofOfWork(work);
    profile.orderer.batch_size = BatchSize { max_message_count: 25, ..BatchSize::default() };
    profile.orderer.batch_timeout = options.block_interval;
    genesis::block(&profile).expect("the profile is valid")
}

/// The bundle of a block that is trusted.
pub fn bundle(block: &Block) -> Bundle {
    bundle_from_block(block).expect("a config block")
}

/// The settings of a node.
pub fn settings(node: &OrdererNode) -> OrdererSettings {
    let mut settings = OrdererSettings {
        external_address: node.endpoint.to_string(),
        ..OrdererSettings::default()
    };
    let replication = &mut settings.cluster.replication;
    replication.pull_timeout = std::time::Duration::from_secs(1);
    replication.retry_interval = std::time::Duration::from_millis(200);
    replication.refresh_interval = std::time::Duration::from_secs(2);
    settings
}

/// A client's envelope that differs from all others.
pub fn envelope(number: u64, padding: usize, rng: &mut Rng) -> Envelope {
    let spec = EnvelopeSpec {
        header_type: HeaderType::EndorserTransaction,
        channel_id: Some(channel()),
        data: format!("tx {number:08} {}", "x".repeat(padding)).into(),
        timestamp: NOW,
        nonce: nonce(rng),
        tls_cert_hash: Bytes::new(),
    };
    spec.sign(&Steady(&network().org(1).client)).expect("an envelope can be signed")
}

/// A config update by all administrators.
pub fn update(bundle: &Bundle, change: impl FnOnce(&mut Config)) -> Envelope {
    let mut changed = bundle.config().clone();
    change(&mut changed);
    let admins: Vec<Steady<'_>> = network().admins().into_iter().map(Steady).collect();
    let signers: Vec<&dyn Signer> = admins.iter().map(|admin| admin as &dyn Signer).collect();
    tx::config_update(bundle, &changed, &signers)
}

/// Adds or removes a consenter.
pub fn change_consenter(config: &mut Config, node: &OrdererNode, add: bool) {
    let endpoint: &Endpoint = &node.endpoint;
    let changed = match add {
        true => edit::add_consenter(config, &node.consenter()),
        false => edit::remove_consenter(config, endpoint),
    };
    changed.expect("a change that fits");
}

/// Changes the options of Paxos, if that is the channel's type.
pub fn change_paxos(bundle: &Bundle, config: &mut Config, change: impl FnOnce(&mut PaxosOptions)) {
    let mut next = bundle.orderer().expect("an orderer group").consensus.clone();
    if let Consensus::Paxos(paxos) = &mut next {
        change(&mut paxos.options);
        edit::set_consensus(config, &next, &[]).expect("a change that fits");
    }
}

/// Adds or removes a consenter of a BFT channel. No id is used twice.
pub fn change_bft_consenter(bundle: &Bundle, config: &mut Config, node: &OrdererNode, add: bool) {
    let mut consenters = bundle.orderer().expect("an orderer group").consenters.clone();
    let updates = u32::try_from(bundle.sequence()).expect("few updates");
    match add {
        true => consenters.push(node.bft_consenter(10 + updates)),
        false => consenters.retain(|consenter| consenter.endpoint != node.endpoint),
    }
    let set = match bundle.orderer().and_then(|orderer| orderer.consensus.stake()) {
        None => edit::set_bft_consenters(config, &consenters),
        Some(present) => {
            let stake = |id| present.stakes.get(&id).copied().unwrap_or(STAKES[0]);
            let stakes = consenters.iter().map(|one| (one.id, stake(one.id))).collect();
            let next = Consensus::ProofOfStake(StakeConfig { stakes, ..present.clone() });
            edit::set_consensus(config, &next, &consenters)
        }
    };
    set.expect("a change that fits");
}

/// How the consenters of a channel with Weft's own view changes vote and lead.
#[derive(Clone, Copy, Debug)]
pub enum Voting {
    /// One vote each, and a stable leader.
    Stable,
    /// One vote each, and another leader after three blocks.
    Rotating,
    /// By stake.
    Stake,
}

/// Changes that.
pub fn change_voting(bundle: &Bundle, config: &mut Config, voting: Voting) {
    let orderer = bundle.orderer().expect("an orderer group");
    let mut options = orderer.consensus.bft().expect("a BFT channel").clone();
    options.decisions_per_leader = matches!(voting, Voting::Rotating).then_some(3);
    // An update has to change something.
    options.request_pool_size += 1;
    let next = match voting {
        Voting::Stable | Voting::Rotating => Consensus::Bft(options),
        Voting::Stake => Consensus::ProofOfStake(StakeConfig {
            options,
            stakes: orderer.consenters.iter().map(|one| one.id).zip(STAKES).collect(),
            max_change: STAKES[0],
            expelled: Default::default(),
        }),
    };
    edit::set_voting(config, &next, &orderer.consenters).expect("a change that fits");
}
