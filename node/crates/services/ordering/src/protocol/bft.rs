//! BFT (`BFT`), with the wire protocol and the metadata of Fabric's SmartBFT. Consenters are
//! identified by their MSP identities, and the configuration has their ids. A block's metadata is the
//! engine's own (`smartbftprotos.ViewMetadata`).
//!
//! `ProofOfStake` is the same protocol with votes weighted by stake, and leaders drawn by it.

use bytes::Bytes;
use weft_bft::{BftEngine, Leaders, Options, ViewChanges};
use weft_config::consensus::{BFT, PROOF_OF_STAKE};
use weft_config::{BftConsenter, OrdererConfig};
use weft_crypto::{Certificate, Suite};
use weft_engine::{
    Applied, Consenter as Voter, ConsenterSet, ConsenterSetError, Engine, NodeId, Proposal,
    ProposedBlock, Spec,
};
use weft_protos::common::HeaderType;
use weft_protos::ext::decode;
use weft_protos::msp::SerializedIdentity;
use weft_settings::OrdererSettings;

use super::consenter::{Consenter, ConsenterLink, NodeIdentity};
use super::contract::{PoolOptions, Protocol, max_entry_bytes, millis};
use super::error::ProtocolError;
use crate::proposal;

/// The first byte of the consenter metadata of Raft and Solo, a wrapper. A channel that changes to
/// BFT ends with such a block. `ViewMetadata` cannot begin like this.
const WRAPPER: u8 = 0x0a;

/// The part of `smartbftprotos.ViewMetadata` that the orderer needs.
#[derive(Clone, PartialEq, prost::Message)]
struct ViewMetadata {
    /// The block's index in the engine's count.
    #[prost(uint64, tag = "2")]
    latest_sequence: u64,
}

/// A consensus type of the BFT engine, by its name in the configuration.
pub(super) struct Bft(&'static str);

/// Every consenter has one vote.
pub(super) const BY_NUMBER: Bft = Bft(BFT);
/// Every consenter has its stake.
pub(super) const BY_STAKE: Bft = Bft(PROOF_OF_STAKE);

impl Protocol for Bft {
    fn name(&self) -> &'static str {
        self.0
    }

    fn engine(&self) -> &'static str {
        BFT
    }

    fn fits(&self, present: &OrdererConfig, next: &OrdererConfig) -> bool {
        let (present, next) = (&present.consensus, &next.consensus);
        present.name() == next.name() && present.bft() == next.bft()
    }

    fn consenters(&self, config: &OrdererConfig) -> Vec<Consenter> {
        config.consenters.iter().map(consenter).collect()
    }

    /// By the key, so that a renewed certificate is accepted (Fabric: `detectSelfID` in
    /// `orderer/consensus/smartbft/consenter.go`).
    fn is_consenter(&self, consenter: &Consenter, node: &NodeIdentity) -> bool {
        let listed = key(&consenter.identity);
        consenter.identity == node.msp_identity
            || (listed.is_some() && listed == key(&node.msp_identity))
    }

    fn next_consenters(
        &self,
        _: &ConsenterSet,
        next: &OrdererConfig,
    ) -> Result<ConsenterSet, ConsenterSetError> {
        consenter_set(next)
    }

    fn signs_streams(&self) -> bool {
        true
    }

    /// Other consenters accept nothing else (Fabric: `verifyRequest` in
    /// `orderer/consensus/smartbft/verifier.go`).
    fn orders(&self, kind: Option<HeaderType>) -> bool {
        kind == Some(HeaderType::EndorserTransaction)
    }

    fn pool(&self, config: &OrdererConfig) -> Option<PoolOptions> {
        let options = config.consensus.bft()?;
        let batch = config.batch_size.max_message_count as usize;
        let capacity = usize::try_from(options.request_pool_size).unwrap_or(usize::MAX);
        let forward = options.request_forward_timeout;
        let suspect = forward.saturating_add(options.request_complain_timeout);
        let drop = suspect.saturating_add(options.request_auto_remove_timeout);
        Some(PoolOptions {
            // With less than two batches, the leader would wait for every block.
            capacity: capacity.max(batch.saturating_mul(2)),
            forward_ms: millis(forward),
            suspect_ms: millis(suspect),
            drop_ms: millis(drop),
        })
    }

    fn encode_metadata(&self, block: &ProposedBlock) -> Bytes {
        block.engine_data.clone()
    }

    fn decode_metadata(
        &self,
        metadata: &Bytes,
        config: &OrdererConfig,
        height: u64,
    ) -> Result<Applied, ProtocolError> {
        let consenters = consenter_set(config).map_err(ProtocolError::Consenters)?.into();
        let engine_data = match metadata.first() {
            Some(&WRAPPER) | None => Bytes::new(),
            Some(_) => metadata.clone(),
        };
        let metadata: ViewMetadata =
            decode("view metadata", engine_data.clone()).map_err(ProtocolError::Metadata)?;
        let index = metadata.latest_sequence;
        Ok(Applied { index, height, consenters, engine_data })
    }

    fn restore(
        &self,
        config: &OrdererConfig,
        _: &OrdererSettings,
        spec: Spec,
    ) -> Result<Box<dyn Engine>, ProtocolError> {
        let unsupported = ProtocolError::Unsupported { kind: config.consensus.name() };
        let options = config.consensus.bft().ok_or(unsupported)?;
        let options = Options {
            digest: digest(config.suite),
            leaders: leaders(config),
            view_changes: view_changes(config),
            heartbeat_timeout_ms: millis(options.leader_heartbeat_timeout),
            heartbeat_count: options.leader_heartbeat_count,
            view_change_resend_ms: millis(options.view_change_resend_interval),
            view_change_timeout_ms: millis(options.view_change_timeout),
        };
        let mut engine = BftEngine::restore(options, spec)
            .map_err(|error| ProtocolError::Restore(error.into()))?;
        engine.limit_entries(max_entry_bytes(config));
        #[cfg(feature = "liar")]
        let engine = super::liar::Liar::new(config.suite, Box::new(engine));
        Ok(Box::new(engine))
    }
}

fn leaders(config: &OrdererConfig) -> Leaders {
    match config.consensus.stake() {
        Some(_) => Leaders::Drawn(random(config.suite)),
        None => config.rotation().map_or(Leaders::Stable, Leaders::Rotating),
    }
}

/// Consenters of one channel have to follow one rule.
fn view_changes(config: &OrdererConfig) -> ViewChanges {
    match config.has_own_view_changes() {
        true => ViewChanges::Own,
        false => ViewChanges::SmartBft,
    }
}

/// The digest of proposals, as a function without state: the engine knows no suite.
fn digest(suite: Suite) -> fn(&Proposal) -> String {
    match suite {
        Suite::P256Sha256 => |of| proposal::digest(Suite::P256Sha256, of),
        Suite::Sm2Sm3 => |of| proposal::digest(Suite::Sm2Sm3, of),
    }
}

/// The hash that draws leaders, in the same form.
fn random(suite: Suite) -> fn(&[&[u8]]) -> [u8; 32] {
    match suite {
        Suite::P256Sha256 => |parts| *Suite::P256Sha256.hash_parts(parts).as_bytes(),
        Suite::Sm2Sm3 => |parts| *Suite::Sm2Sm3.hash_parts(parts).as_bytes(),
    }
}

fn consenter(consenter: &BftConsenter) -> Consenter {
    let BftConsenter { endpoint, client_tls_cert, server_tls_cert, .. } = consenter.clone();
    let link = ConsenterLink { endpoint, client_tls_cert, server_tls_cert };
    Consenter { identity: consenter.msp_identity(), link: Some(link) }
}

/// The consenters with the ids and stakes of the configuration.
fn consenter_set(config: &OrdererConfig) -> Result<ConsenterSet, ConsenterSetError> {
    let stake = config.consensus.stake();
    let voter = |listed: &BftConsenter| Voter {
        id: NodeId::from(listed.id),
        weight: stake.map_or(1, |stake| stake.stakes.get(&listed.id).copied().unwrap_or(0)),
        identity: consenter(listed).identity,
    };
    ConsenterSet::configured(config.consenters.iter().map(voter).collect())
}

/// The MSP and the public key of a serialized identity.
fn key(identity: &Bytes) -> Option<(String, Vec<u8>)> {
    let identity: SerializedIdentity = decode("identity", identity.clone()).ok()?;
    let certificate = Certificate::from_channel_pem(&identity.id_bytes).ok()?;
    Some((identity.mspid, certificate.public_key().spki_der().to_vec()))
}

#[cfg(test)]
mod tests {
    use weft_bft::draw;
    use weft_config::capabilities::{Capabilities, Scope};
    use weft_testkit::Network;
    use weft_testkit::network::bundle;

    use super::*;

    fn config() -> OrdererConfig {
        let bundle = bundle(&Network::new(1, 4).bft_profile("supply"));
        bundle.orderer().unwrap().clone()
    }

    /// Fabric's orderers refuse a channel with Weft's capability.
    #[test]
    fn the_capability_decides_how_views_change() {
        let mut config = config();
        assert_eq!(view_changes(&config), ViewChanges::Own);
        config.capabilities = Capabilities::new(Scope::Orderer, &Default::default()).unwrap();
        assert_eq!(view_changes(&config), ViewChanges::SmartBft);
    }

    #[test]
    fn metadata_is_the_engines_own() {
        let config = config();
        let read = |metadata: &'static [u8]| {
            let applied = BY_NUMBER.decode_metadata(&Bytes::from_static(metadata), &config, 300);
            applied.map(|applied| (applied.index, applied.engine_data))
        };
        // `ViewMetadata`: view 2, sequence 297, one decision before it.
        let metadata = b"\x08\x02\x10\xa9\x02\x18\x01";
        assert_eq!(read(metadata).unwrap(), (297, metadata[..].into()));
        // A genesis block, and the last block that Raft ordered.
        assert_eq!(read(b"").unwrap(), (0, Bytes::new()));
        assert_eq!(read(b"\x0a\x03\x18\xac\x02").unwrap(), (0, Bytes::new()));
        assert!(matches!(read(b"\x10"), Err(ProtocolError::Metadata(_))));
    }

    const STAKES: [(NodeId, u64); 5] = [(1, 400), (4, 300), (5, 200), (8, 99), (9, 1)];

    fn leader(seed: &[u8], number: u64, view: u64) -> NodeId {
        draw(random(Suite::P256Sha256), seed, number, view, STAKES.into_iter()).unwrap()
    }

    /// Computed apart from this code, with Python's `hashlib`.
    #[test]
    fn the_draw_has_one_result() {
        let heights: Vec<_> = (1..=12).map(|number| leader(b"", number, 0)).collect();
        assert_eq!(heights, [4, 1, 1, 4, 1, 8, 8, 4, 1, 1, 5, 4]);
        let views: Vec<_> = (0..12).map(|view| leader(b"seed", 7, view)).collect();
        assert_eq!(views, [5, 4, 5, 8, 8, 1, 5, 1, 1, 1, 4, 8]);
    }

    /// Pearson's chi-squared test with four degrees of freedom: a fair draw stays below 18.47 with
    /// a probability of 999 in 1,000.
    #[test]
    fn a_consenter_leads_in_proportion_to_its_stake() {
        const DRAWS: u64 = 100_000;
        let check = |draws: &mut dyn Iterator<Item = NodeId>| {
            let mut led = std::collections::BTreeMap::new();
            draws.for_each(|leader| *led.entry(leader).or_insert(0.0) += 1.0);
            let deviations = STAKES.map(|(id, stake)| {
                let expected = (DRAWS * stake / 1000) as f64;
                (led.get(&id).unwrap_or(&0.0) - expected).powi(2) / expected
            });
            assert!(deviations.iter().sum::<f64>() < 18.47, "{led:?}");
        };
        let mut seed = [0; 32];
        check(&mut (1..=DRAWS).map(|number| {
            seed = random(Suite::P256Sha256)(&[&seed]);
            leader(&seed, number, 3)
        }));
        check(&mut (0..DRAWS).map(|view| leader(b"seed", 9, view)));
    }

    #[test]
    fn ids_are_those_of_the_configuration() {
        let mut config = config();
        config.consenters[1].id = 9;
        let present = consenter_set(&config).unwrap();
        assert_eq!(present.ids().collect::<Vec<_>>(), [1, 9, 3, 4]);
        config.consenters.remove(0);
        let next = BY_NUMBER.next_consenters(&present, &config).unwrap();
        assert_eq!(next.ids().collect::<Vec<_>>(), [9, 3, 4]);
    }
}
