//! The orderers in a channel's config: the consensus type with its timing, and the consenters.
//!
//! A consenter has an address and TLS certificates; with most types the orderers give it an id. In
//! a BFT channel the config also has its id and the certificate that it signs blocks with (Fabric:
//! `common/configuration.proto`, `Consenter`), and peers ask for the signatures of a quorum.

use std::collections::BTreeMap;

use weft_config::consensus::StakeConfig;
use weft_config::edit::{self, EditError};
use weft_config::{
    BftConsenter, BftOptions, Bundle, Consensus as Configured, Endpoint, KafkaConfig,
    OrdererConfig, PaxosConfig, RaftConfig, RaftConsenter, RaftOptions, WorkConfig,
};
use weft_protos::common::Config;

use super::desired::{DesiredChannel, DesiredOrderer};
use crate::consensus::{Bft, Consensus, Raft, Stake, whole_millis};
use crate::network::Batch;

/// Ids of BFT consenters that are added to a running channel begin here.
const FIRST_ADDED: u32 = 1000;
/// The first stake of a consenter that this manifest does not describe.
const USUAL_STAKE: u64 = 100;
/// Transactions that an orderer of Fabric holds until they are ordered (`sampleconfig/configtx.yaml`).
const REQUEST_POOL: u64 = 100_000;

/// The consensus type of a new channel, and BFT's consenters, which stand apart from it.
pub(super) fn founded(desired: &DesiredChannel) -> (Configured, Vec<BftConsenter>) {
    let orderers = &desired.orderers;
    let numbered = (1..).zip(orderers).map(|(id, one)| bft_consenter(desired, one, id));
    let numbered: Vec<BftConsenter> = numbered.collect();
    let configured = configured(desired, orderers.iter().map(raft_consenter).collect(), &numbered);
    let numbered = if configured.bft().is_some() { numbered } else { Vec::new() };
    (configured, numbered)
}

/// The wanted type and timing, with those of these consenters that the type has.
fn configured(
    desired: &DesiredChannel,
    consenters: Vec<RaftConsenter>,
    numbered: &[BftConsenter],
) -> Configured {
    match &desired.consensus {
        Consensus::Solo => Configured::Solo,
        Consensus::Raft(raft) => {
            Configured::Raft(RaftConfig { consenters, options: raft_options(raft) })
        }
        Consensus::Bft(bft) => Configured::Bft(bft_options(bft, &desired.batch)),
        Consensus::ProofOfStake(stake) => first_stakes(numbered, stake, desired),
        Consensus::Kafka(kafka) => Configured::Kafka(KafkaConfig {
            consenters,
            brokers: kafka.brokers.clone(),
            topic: kafka.topic(desired.id.as_str()),
            replication_factor: kafka.replication_factor,
        }),
        &Consensus::Paxos(options) => Configured::Paxos(PaxosConfig { consenters, options }),
        &Consensus::ProofOfWork(options) => {
            Configured::ProofOfWork(WorkConfig { consenters, options })
        }
    }
}

/// The settings of a channel that begins to have stakes.
fn first_stakes(listed: &[BftConsenter], wanted: &Stake, desired: &DesiredChannel) -> Configured {
    Configured::ProofOfStake(StakeConfig {
        options: bft_options(&wanted.bft, &desired.batch),
        stakes: listed
            .iter()
            .map(|consenter| {
                (consenter.id, wanted_stake(consenter, desired).unwrap_or(USUAL_STAKE))
            })
            .collect(),
        max_change: wanted.max_change,
        expelled: BTreeMap::new(),
    })
}

fn wanted_stake(listed: &BftConsenter, desired: &DesiredChannel) -> Option<u64> {
    desired.orderers.iter().find(|one| one.endpoint == listed.endpoint).map(|one| one.stake)
}

/// The addresses of a channel's consenters, in the order of its config. None in a Solo channel, whose
/// config does not name its orderer.
pub fn consenters(bundle: &Bundle) -> Vec<Endpoint> {
    let Some(orderer) = bundle.orderer() else { return Vec::new() };
    match orderer.consensus.listed() {
        Some(listed) => listed.iter().map(|one| one.endpoint.clone()).collect(),
        None => {
            bft_consenters(bundle).into_iter().flatten().map(|one| one.endpoint.clone()).collect()
        }
    }
}

/// Whether the channel expelled the orderer at this address, which still has the key that it lied with.
pub fn is_expelled(bundle: &Bundle, desired: &DesiredChannel, at: &Endpoint) -> bool {
    let stake = bundle.orderer().and_then(|orderer| orderer.consensus.stake());
    let orderer = desired.orderers.iter().find(|one| one.endpoint == *at);
    stake
        .zip(orderer)
        .is_some_and(|(stake, one)| stake.bans_key_of(&bft_consenter(desired, one, 0)))
}

/// Whether the config has the certificates of an orderer.
pub(super) fn is_current(
    bundle: &Bundle,
    desired: &DesiredChannel,
    orderer: &DesiredOrderer,
) -> bool {
    if let Some(listed) = bundle.orderer().and_then(|config| config.consensus.listed()) {
        return listed.contains(&raft_consenter(orderer));
    }
    let is = |one: &BftConsenter| *one == bft_consenter(desired, orderer, one.id);
    bft_consenters(bundle).is_none_or(|all| all.iter().any(is))
}

/// Whether the config has the wanted timing and stakes; `None` if its consensus type is another.
pub(super) fn has_timing(config: &OrdererConfig, desired: &DesiredChannel) -> Option<bool> {
    let wanted = with_timing(config, desired);
    (wanted.name() == config.consensus.name()).then(|| wanted == config.consensus)
}

/// Sets the timing of the consensus type, and the next stakes: the first ones, or none any more.
pub(super) fn set_timing(
    config: &mut Config,
    before: &Bundle,
    desired: &DesiredChannel,
) -> Result<(), EditError> {
    let Some(found) = before.orderer() else { return Ok(()) };
    replace_consensus(config, found, &with_timing(found, desired))
}

/// The same, but the options that no manifest can write stay as they are.
pub(super) fn set_writable_timing(
    config: &mut Config,
    found: &OrdererConfig,
    desired: &DesiredChannel,
) -> Result<(), EditError> {
    let mut next = with_timing(found, desired);
    if let Some(present) = found.consensus.bft() {
        copy_unwritable(&mut next, present);
    }
    replace_consensus(config, found, &next)
}

/// A consensus type with Weft's values for the options that no manifest can write.
pub(super) fn writable(mut consensus: Configured) -> Configured {
    let usual = BftOptions { request_pool_size: REQUEST_POOL, ..BftOptions::default() };
    copy_unwritable(&mut consensus, &usual);
    consensus
}

fn copy_unwritable(consensus: &mut Configured, from: &BftOptions) {
    if let Configured::Bft(options) | Configured::ProofOfStake(StakeConfig { options, .. }) =
        consensus
    {
        options.incoming_message_buffer_size = from.incoming_message_buffer_size;
        options.request_pool_size = from.request_pool_size;
        options.collect_timeout = from.collect_timeout;
        options.sync_on_start = from.sync_on_start;
        options.speed_up_view_change = from.speed_up_view_change;
    }
}

fn replace_consensus(
    config: &mut Config,
    found: &OrdererConfig,
    next: &Configured,
) -> Result<(), EditError> {
    match found.consensus.stake().is_some() == next.stake().is_some() {
        true => edit::set_consensus(config, next, &found.consenters),
        false => edit::set_voting(config, next, &found.consenters),
    }
}

/// The wanted type and timing with the present consenters, and their next stakes.
fn with_timing(found: &OrdererConfig, desired: &DesiredChannel) -> Configured {
    if let (Some(stakes), Consensus::ProofOfStake(wanted)) =
        (found.consensus.stake(), &desired.consensus)
    {
        return Configured::ProofOfStake(next_stakes(stakes, &found.consenters, wanted, desired));
    }
    configured(desired, found.consensus.listed().unwrap_or_default().to_vec(), &found.consenters)
}

/// Adds an orderer to the consenters, or replaces the certificates of one that is there.
pub(super) fn put(
    config: &mut Config,
    before: &Bundle,
    desired: &DesiredChannel,
    orderer: &DesiredOrderer,
) -> Result<(), EditError> {
    let at = &orderer.endpoint;
    let Some(present) = bft_consenters(before) else {
        return match consenters(before).contains(at) {
            true => edit::replace_consenter(config, at, &raft_consenter(orderer)),
            false => edit::add_consenter(config, &raft_consenter(orderer)),
        };
    };
    let mut all = present.to_vec();
    match all.iter_mut().find(|one| one.endpoint == *at) {
        Some(one) => *one = bft_consenter(desired, orderer, one.id),
        None => all.push(bft_consenter(desired, orderer, next_id(before, present))),
    }
    set_consenters(config, before, &all, orderer.stake)
}

/// Gives consenters other addresses. They keep their ids, certificates and stakes.
pub(super) fn relocate(
    config: &mut Config,
    before: &Bundle,
    moved: &impl Fn(&Endpoint) -> Option<Endpoint>,
) -> Result<(), EditError> {
    let now_at = |at: &Endpoint| moved(at).unwrap_or_else(|| at.clone());
    if let Some(present) = bft_consenters(before) {
        let all = present
            .iter()
            .map(|one| BftConsenter { endpoint: now_at(&one.endpoint), ..one.clone() });
        return set_consenters(config, before, &all.collect::<Vec<_>>(), 0);
    }
    for one in before.orderer().and_then(|orderer| orderer.consensus.listed()).unwrap_or_default() {
        let next = RaftConsenter { endpoint: now_at(&one.endpoint), ..one.clone() };
        edit::replace_consenter(config, &one.endpoint, &next)?;
    }
    Ok(())
}

/// Removes the consenter at an address.
pub(super) fn remove(config: &mut Config, before: &Bundle, at: &Endpoint) -> Result<(), EditError> {
    let Some(present) = bft_consenters(before) else { return edit::remove_consenter(config, at) };
    let rest: Vec<_> = present.iter().filter(|one| one.endpoint != *at).cloned().collect();
    let Some(found) = before.orderer().and_then(|orderer| orderer.consensus.stake()) else {
        return edit::set_bft_consenters(config, &rest);
    };
    let leaving = present.iter().find(|one| one.endpoint == *at).map(|one| one.id);
    let stake = leaving.and_then(|id| Some((id, *found.stakes.get(&id)?)));
    match stake.filter(|(_, stake)| *stake > found.max_change) {
        None => set_consenters(config, before, &rest, 0),
        // It leaves once its stake is small enough.
        Some((id, stake)) => {
            let mut next = found.clone();
            next.stakes.insert(id, stake - found.max_change);
            edit::set_consensus(config, &Configured::ProofOfStake(next), present)
        }
    }
}

/// Sets the consenters, with their stakes where they have any. A new one begins with no more than
/// one update may add.
fn set_consenters(
    config: &mut Config,
    before: &Bundle,
    all: &[BftConsenter],
    stake_of_new: u64,
) -> Result<(), EditError> {
    let Some(found) = before.orderer().and_then(|orderer| orderer.consensus.stake()) else {
        return edit::set_bft_consenters(config, all);
    };
    let new = stake_of_new.min(found.max_change);
    let stake = |one: &BftConsenter| (one.id, found.stakes.get(&one.id).copied().unwrap_or(new));
    let next = StakeConfig { stakes: all.iter().map(stake).collect(), ..found.clone() };
    edit::set_consensus(config, &Configured::ProofOfStake(next), all)
}

/// The wanted settings, with one stake closer to the wanted one: an update changes one, and not by
/// more than the present config permits.
fn next_stakes(
    found: &StakeConfig,
    listed: &[BftConsenter],
    wanted: &Stake,
    desired: &DesiredChannel,
) -> StakeConfig {
    let mut next = StakeConfig {
        options: bft_options(&wanted.bft, &desired.batch),
        max_change: wanted.max_change,
        ..found.clone()
    };
    let steps = listed.iter().filter_map(|one| {
        let stake = wanted_stake(one, desired)?;
        let (present, most) = (*found.stakes.get(&one.id)?, found.max_change);
        let step = stake.clamp(present.saturating_sub(most), present.saturating_add(most));
        (step != present).then_some((one.id, step))
    });
    next.stakes.extend(steps.take(1));
    next
}

/// The consenters of a channel with a BFT protocol; `None` for a channel of another type.
fn bft_consenters(bundle: &Bundle) -> Option<&[BftConsenter]> {
    let orderer = bundle.orderer()?;
    orderer.consensus.bft().map(|_| orderer.consenters.as_slice())
}

/// The id of the next consenter. No id is used twice: an orderer that lost its ledger may have signed
/// what it no longer knows, and comes back as another one. An update adds one consenter at most, so
/// that the number of the config distinguishes them.
fn next_id(before: &Bundle, present: &[BftConsenter]) -> u32 {
    let sequence = u32::try_from(before.sequence()).unwrap_or(u32::MAX);
    let highest = present.iter().map(|one| one.id).max().unwrap_or(0);
    FIRST_ADDED.saturating_add(sequence).max(highest.saturating_add(1))
}

fn raft_consenter(orderer: &DesiredOrderer) -> RaftConsenter {
    RaftConsenter {
        endpoint: orderer.endpoint.clone(),
        client_tls_cert: orderer.tls_cert.clone(),
        server_tls_cert: orderer.tls_cert.clone(),
    }
}

fn bft_consenter(desired: &DesiredChannel, orderer: &DesiredOrderer, id: u32) -> BftConsenter {
    BftConsenter {
        id,
        endpoint: orderer.endpoint.clone(),
        msp_id: desired.orderer_msp_id.clone(),
        identity: orderer.identity.clone(),
        client_tls_cert: orderer.tls_cert.clone(),
        server_tls_cert: orderer.tls_cert.clone(),
    }
}

fn raft_options(raft: &Raft) -> RaftOptions {
    RaftOptions {
        tick_interval: whole_millis(raft.tick_interval),
        election_tick: raft.election_ticks,
        heartbeat_tick: raft.heartbeat_ticks,
        max_inflight_blocks: raft.max_inflight_blocks,
        snapshot_interval_size: raft.snapshot_interval_bytes,
    }
}

/// The same consensus type with the options that repeat these batches.
pub(super) fn with_batch(consensus: &Configured, batch: &Batch) -> Configured {
    let mut next = consensus.clone();
    if let Configured::Bft(options) | Configured::ProofOfStake(StakeConfig { options, .. }) =
        &mut next
    {
        options.request_batch_max_count = u64::from(batch.max_message_count);
        options.request_batch_max_bytes = u64::from(batch.absolute_max_bytes);
        options.request_batch_max_interval = whole_millis(batch.timeout);
        options.request_max_bytes = u64::from(batch.absolute_max_bytes);
    }
    next
}

/// A consensus type without its consenters, stakes and batches.
pub(super) fn bare(consensus: &Configured) -> Configured {
    let none = Batch {
        timeout: std::time::Duration::ZERO,
        max_message_count: 0,
        absolute_max_bytes: 0,
        preferred_max_bytes: 0,
    };
    let mut bare = with_batch(consensus, &none);
    match &mut bare {
        Configured::Raft(RaftConfig { consenters, .. })
        | Configured::Kafka(KafkaConfig { consenters, .. })
        | Configured::Paxos(PaxosConfig { consenters, .. })
        | Configured::ProofOfWork(WorkConfig { consenters, .. }) => consenters.clear(),
        Configured::ProofOfStake(stake) => {
            stake.stakes.clear();
            stake.expelled.clear();
        }
        _ => {}
    }
    bare
}

/// The options repeat the limits of the channel's batches, as Fabric's orderers expect it.
fn bft_options(bft: &Bft, batch: &Batch) -> BftOptions {
    let largest = u64::from(batch.absolute_max_bytes);
    BftOptions {
        request_batch_max_count: u64::from(batch.max_message_count),
        request_batch_max_bytes: largest,
        request_batch_max_interval: whole_millis(batch.timeout),
        request_max_bytes: largest,
        request_pool_size: REQUEST_POOL,
        request_forward_timeout: whole_millis(bft.request_forward_timeout),
        request_complain_timeout: whole_millis(bft.request_complain_timeout),
        request_auto_remove_timeout: whole_millis(bft.request_auto_remove_timeout),
        view_change_resend_interval: whole_millis(bft.view_change_resend_interval),
        view_change_timeout: whole_millis(bft.view_change_timeout),
        leader_heartbeat_timeout: whole_millis(bft.leader_heartbeat_timeout),
        leader_heartbeat_count: u64::from(bft.leader_heartbeat_count),
        decisions_per_leader: bft.decisions_per_leader.map(u64::from),
        ..BftOptions::default()
    }
}
