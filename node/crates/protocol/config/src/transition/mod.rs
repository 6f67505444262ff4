//! The rules for a configuration that follows another one.
//!
//! [`check`] contains the rules that every node applies to a config block. [`check_consensus`]
//! contains those that orderers apply before they order an update. Ids and the quorum of the next
//! consenters are checked by the ordering engine.

mod error;
mod tls;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use weft_types::Timestamp;

pub use error::TransitionError;
pub use tls::CertificateFault;

use self::tls::{TlsCas, orphaned};
use crate::{
    bundle::Bundle,
    capabilities,
    consensus::{BftConsenter, Consensus, RaftConsenter, StakeConfig},
    element::{self, ElementKind, ElementPath},
    keys,
    orderer::{ConsensusState, OrdererConfig},
    org::Organization,
};

/// The rules that every node applies. Fabric: `ValidateNew` in `common/channelconfig/bundle.go`.
///
/// # Errors
/// Fails when `next` may not follow `current`.
pub fn check(current: &Bundle, next: &Bundle) -> Result<(), TransitionError> {
    if current.suite() != next.suite() {
        return Err(TransitionError::Suite { hash: current.suite().hash_name() });
    }
    if let Some(orderer) = current.orderer() {
        let next_orderer =
            next.orderer().ok_or(TransitionError::GroupRemoved { group: keys::ORDERER })?;
        let type_changes = orderer.consensus.name() != next_orderer.consensus.name();
        if type_changes && !current.capabilities().org_endpoints() {
            return Err(TransitionError::NoMigration);
        }
        let org = |name: &String| orderer.orgs.get(name).map(|org| &org.org);
        let next_orgs = next_orderer.orgs.iter().map(|(name, next)| (name, &next.org));
        same_msp_ids(keys::ORDERER, next_orgs, org)?;
    }
    if let Some(application) = current.application() {
        let next =
            next.application().ok_or(TransitionError::GroupRemoved { group: keys::APPLICATION })?;
        let org = |name: &String| application.orgs.get(name).map(|org| &org.org);
        let next_orgs = next.orgs.iter().map(|(name, next)| (name, &next.org));
        same_msp_ids(keys::APPLICATION, next_orgs, org)?;
    }
    Ok(())
}

/// The rule for updates of administrators: they neither expel a consenter as a liar nor pardon one,
/// as long as the channel has stakes.
///
/// # Errors
/// [`TransitionError::Expelled`].
pub fn check_expelled(current: &Bundle, next: &Bundle) -> Result<(), TransitionError> {
    let of = |bundle: &Bundle| Some(bundle.orderer()?.consensus.stake()?.expelled.clone());
    let stay = of(next).is_none_or(|after| after == of(current).unwrap_or_default());
    if stay { Ok(()) } else { Err(TransitionError::Expelled) }
}

fn same_msp_ids<'a>(
    group: &str,
    next: impl Iterator<Item = (&'a String, &'a Organization)>,
    current: impl Fn(&String) -> Option<&'a Organization>,
) -> Result<(), TransitionError> {
    for (name, next) in next {
        match current(name) {
            Some(org) if org.msp_id != next.msp_id => {
                return Err(TransitionError::MspId {
                    path: format!("/{}/{group}/{name}", keys::CHANNEL),
                    from: org.msp_id.clone(),
                    to: next.msp_id.clone(),
                });
            }
            _ => {}
        }
    }
    Ok(())
}

/// The rules that orderers apply before they order an update. Fabric:
/// `orderer/common/msgprocessor/maintenancefilter.go`, `ValidateConsensusMetadata` in
/// `orderer/consensus/etcdraft/chain.go`, `orderer/consensus/smartbft/configverifier.go`.
///
/// `now` is the present time: new certificates of consenters must be valid. Certificates that stay
/// are checked only if the update changes the CAs, and never for expiry, so that an expired
/// certificate does not block other updates, least of all the one that replaces it.
///
/// # Errors
/// Fails where a rule is broken.
pub fn check_consensus(
    current: &Bundle,
    next: &Bundle,
    now: Timestamp,
) -> Result<(), TransitionError> {
    let removed = TransitionError::GroupRemoved { group: keys::ORDERER };
    let Some(before) = current.orderer() else { return Ok(()) };
    let after = next.orderer().ok_or(removed)?;
    let type_changes = before.consensus.name() != after.consensus.name();
    let state_changes = before.state != after.state;
    if (type_changes || state_changes) && !before.capabilities.consensus_migration() {
        return Err(TransitionError::NoMigration);
    }
    if state_changes {
        check_state_alone(current, next, before, after)?;
    }
    if type_changes {
        check_type_change(before, after)?;
    }
    check_bft(next, after)?;
    check_fixed(&before.consensus, &after.consensus)?;
    if let Some((old, new)) = before.consensus.listed().zip(after.consensus.listed()) {
        return check_listed(before, after, old, new, now);
    }
    match (&before.consensus, &after.consensus) {
        (Consensus::Bft(_), Consensus::Bft(_)) => {
            same_view_changes(before, after)?;
            one_changes(before, after)
        }
        (Consensus::ProofOfStake(old), Consensus::ProofOfStake(new)) => {
            one_changes(before, after)?;
            check_stakes(old, new)
        }
        _ => Ok(()),
    }
}

fn check_state_alone(
    current: &Bundle,
    next: &Bundle,
    before: &OrdererConfig,
    after: &OrdererConfig,
) -> Result<(), TransitionError> {
    if before.consensus.name() != after.consensus.name() {
        return Err(TransitionError::StateWith { field: "type" });
    }
    if before.consensus_metadata != after.consensus_metadata {
        return Err(TransitionError::StateWith { field: "metadata" });
    }
    let path = format!("/{}/{}/{}", keys::CHANNEL, keys::ORDERER, keys::CONSENSUS_TYPE);
    let allowed = ElementPath { kind: ElementKind::Value, path };
    match changed_elements(current, next)?.into_iter().find(|path| *path != allowed) {
        Some(path) => Err(TransitionError::StateNotAlone { path }),
        None => Ok(()),
    }
}

/// Elements that were added or removed, or have another version.
fn changed_elements(
    current: &Bundle,
    next: &Bundle,
) -> Result<BTreeSet<ElementPath>, TransitionError> {
    let versions = |bundle: &Bundle| -> Result<BTreeMap<ElementPath, u64>, TransitionError> {
        let elements = element::flatten(bundle.config().channel_group.as_ref())
            .map_err(|source| TransitionError::Path { source })?;
        Ok(elements.into_iter().map(|(path, element)| (path, element.version())).collect())
    };
    let (before, after) = (versions(current)?, versions(next)?);
    let paths = before.keys().chain(after.keys());
    Ok(paths.filter(|path| before.get(*path) != after.get(*path)).cloned().collect())
}

fn check_type_change(before: &OrdererConfig, after: &OrdererConfig) -> Result<(), TransitionError> {
    let (from, to) = (before.consensus.name(), after.consensus.name());
    if before.consensus.bft().is_some() && after.consensus.bft().is_some() {
        // Only the weights of the votes change, so the channel need not pause.
        same_view_changes(before, after)?;
        let same = before.consenters == after.consenters;
        return if same { Ok(()) } else { Err(TransitionError::TypeWithConsenters { from, to }) };
    }
    // Maintenance would not help, so it is not asked for.
    let never = |kind: &Consensus| kind.listed().is_some() && kind.raft().is_none();
    if never(&before.consensus) || never(&after.consensus) {
        return Err(TransitionError::TypeChange { from, to });
    }
    let states = [before.state, after.state];
    if states.contains(&ConsensusState::Normal) {
        return Err(TransitionError::TypeOutsideMaintenance { from, to });
    }
    let (Consensus::Raft(raft), Consensus::Bft(_)) = (&before.consensus, &after.consensus) else {
        return Err(TransitionError::TypeChange { from, to });
    };
    let (raft, bft) = (&raft.consenters, &after.consenters);
    if raft.len() != bft.len() {
        return Err(TransitionError::MemberCount { raft: raft.len(), bft: bft.len() });
    }
    let same = |raft: &RaftConsenter, bft: &BftConsenter| {
        raft.endpoint == bft.endpoint
            && raft.server_tls_cert == bft.server_tls_cert
            && raft.client_tls_cert == bft.client_tls_cert
    };
    match raft.iter().find(|raft| !bft.iter().any(|bft| same(raft, bft))) {
        Some(missing) => Err(TransitionError::MembersDiffer { endpoint: missing.endpoint.clone() }),
        None => Ok(()),
    }
}

fn same_view_changes(before: &OrdererConfig, after: &OrdererConfig) -> Result<(), TransitionError> {
    match before.has_own_view_changes() == after.has_own_view_changes() {
        true => Ok(()),
        false => Err(TransitionError::ViewChanges { name: capabilities::BFT }),
    }
}

fn check_bft(next: &Bundle, after: &OrdererConfig) -> Result<(), TransitionError> {
    let Some(options) = after.consensus.bft() else { return Ok(()) };
    if options.decisions_per_leader.is_some() && after.rotation().is_none() {
        return Err(TransitionError::LeaderRotation);
    }
    let root = next.config().channel_group.as_ref();
    let orderer = root.and_then(|root| root.groups.get(keys::ORDERER));
    let policy = orderer
        .and_then(|group| group.policies.get(keys::BLOCK_VALIDATION))
        .and_then(|policy| policy.policy.as_ref());
    match policy == after.consensus.block_validation(&after.consenters).as_ref() {
        true => Ok(()),
        false => Err(TransitionError::BlockValidation),
    }
}

fn one_changes(before: &OrdererConfig, after: &OrdererConfig) -> Result<(), TransitionError> {
    let key = |consenter: &BftConsenter| consenter.client_tls_cert.clone();
    predecessors(&before.consenters, &after.consenters, key).map(drop)
}

/// One stake changes at a time, and by no more than the present configuration permits. A consenter
/// that comes or goes had or has none. One that is expelled loses its stake at once.
fn check_stakes(old: &StakeConfig, new: &StakeConfig) -> Result<(), TransitionError> {
    let of = |config: &StakeConfig, id| config.stakes.get(id).copied().unwrap_or(0);
    let ids: BTreeSet<&u32> = old.stakes.keys().chain(new.stakes.keys()).collect();
    let ids = ids.into_iter().filter(|id| !new.expelled.contains_key(id));
    let changes = ids.map(|id| (*id, of(old, id).abs_diff(of(new, id))));
    let changes: Vec<(u32, u64)> = changes.filter(|(_, by)| *by > 0).collect();
    match changes[..] {
        [] => Ok(()),
        [(_, by)] if by <= old.max_change => Ok(()),
        [(consenter, by)] => {
            Err(TransitionError::StakeChange { consenter, by, limit: old.max_change })
        }
        _ => Err(TransitionError::SeveralStakes { count: changes.len() }),
    }
}

/// The settings by which the entries that are in a log already were chosen or are found.
fn check_fixed(old: &Consensus, new: &Consensus) -> Result<(), TransitionError> {
    let field = match (old, new) {
        (Consensus::Kafka(old), Consensus::Kafka(new)) if old.topic != new.topic => "topic",
        (Consensus::Kafka(old), Consensus::Kafka(new))
            if old.replication_factor != new.replication_factor =>
        {
            "replication factor"
        }
        (Consensus::Paxos(old), Consensus::Paxos(new))
            if old.options.window != new.options.window =>
        {
            "window"
        }
        (Consensus::ProofOfWork(old), Consensus::ProofOfWork(new))
            if old.options != new.options =>
        {
            "options"
        }
        _ => return Ok(()),
    };
    Err(TransitionError::Fixed { kind: new.name(), field })
}

fn check_listed(
    before: &OrdererConfig,
    after: &OrdererConfig,
    old: &[RaftConsenter],
    new: &[RaftConsenter],
    now: Timestamp,
) -> Result<(), TransitionError> {
    let key = |consenter: &RaftConsenter| consenter.client_tls_cert.clone();
    let predecessors = predecessors(old, new, key)?;
    let (trusted_before, trusted_after) = (TlsCas::of(before), TlsCas::of(after));
    for (consenter, previous) in new.iter().zip(predecessors) {
        let certificates = [
            ("client", &consenter.client_tls_cert, previous.map(|old| &old.client_tls_cert)),
            ("server", &consenter.server_tls_cert, previous.map(|old| &old.server_tls_cert)),
        ];
        for (which, pem, old_pem) in certificates {
            let fault = if old_pem == Some(pem) {
                orphaned(&trusted_before, &trusted_after, pem)
            } else {
                trusted_after.fault(pem, Some(now))
            };
            if let Some(reason) = fault {
                let endpoint = consenter.endpoint.clone();
                return Err(TransitionError::Certificate { which, endpoint, reason });
            }
        }
    }
    Ok(())
}

/// For each consenter of the new list the one of the old list that it continues: the one with the
/// same key, or the one that it replaces. At most one may be added and one removed (Fabric:
/// `orderer/consensus/etcdraft/membership.go`).
fn predecessors<'a, T>(
    old: &'a [T],
    new: &[T],
    key: impl Fn(&T) -> Bytes,
) -> Result<Vec<Option<&'a T>>, TransitionError> {
    let in_old = |consenter: &T| old.iter().find(|one| key(one) == key(consenter));
    let kept: Vec<Option<&T>> = new.iter().map(in_old).collect();
    let added = kept.iter().filter(|kept| kept.is_none()).count();
    let is_removed = |one: &&'a T| !new.iter().any(|other| key(other) == key(one));
    let removed: Vec<&T> = old.iter().filter(is_removed).collect();
    if added > 1 || removed.len() > 1 {
        return Err(TransitionError::SeveralConsenters { added, removed: removed.len() });
    }
    Ok(kept.into_iter().map(|kept| kept.or(removed.first().copied())).collect())
}
