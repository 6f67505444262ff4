//! The orderers of each channel, as its configuration lists them.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit, watch};
use tokio::time::{Instant, sleep};
use weft_committer::receive::ServerEndpoint;
use weft_config::Bundle;
use weft_config::consensus::{StakeConfig, bft_quorum};
use weft_protos::gateway::ErrorDetail;
use weft_types::ChannelId;

/// Wait before each retry while an ordering service has no leader.
const RETRY: Duration = Duration::from_millis(50);

/// The orderers of all channels.
#[derive(Default)]
pub(super) struct OrdererCache(Mutex<HashMap<ChannelId, Arc<Orderers>>>);

impl OrdererCache {
    /// The orderers of a channel under its current configuration. Of new ones `first` gives the number
    /// of the one to call first.
    pub(super) fn get(
        &self,
        channel: &ChannelId,
        bundle: &Bundle,
        first: impl FnOnce() -> usize,
    ) -> Arc<Orderers> {
        let mut cache = self.0.lock();
        if let Some(known) = cache.get(channel)
            && known.config == bundle.sequence()
        {
            return Arc::clone(known);
        }
        let orderers = Arc::new(Orderers::new(bundle, first()));
        cache.insert(channel.clone(), Arc::clone(&orderers));
        orderers
    }
}

/// The orderers of a channel.
pub(super) struct Orderers {
    config: u64,
    pub(super) list: Vec<Orderer>,
    /// The votes of those that have to accept a transaction in a BFT channel.
    pub(super) quorum: u64,
    /// The orderer that accepted the last transaction.
    preferred: AtomicUsize,
    pub(super) gate: Gate,
}

impl Orderers {
    fn new(bundle: &Bundle, first: usize) -> Self {
        let all = bundle.dialled_endpoints();
        let owner = |address: &str| {
            let found = all.iter().find(|(_, endpoint)| endpoint.to_string() == address);
            found.and_then(|(owner, _)| *owner).map(ToString::to_string).unwrap_or_default()
        };
        let endpoints = ServerEndpoint::orderers(bundle);
        let (votes, quorum) = votes(bundle, &endpoints, owner);
        let list: Vec<_> = std::iter::zip(endpoints, votes)
            .map(|(endpoint, votes)| Orderer {
                msp_id: owner(&endpoint.address),
                endpoint,
                votes,
                lacked_routing: Mutex::default(),
            })
            .collect();
        let preferred = AtomicUsize::new(first % list.len().max(1));
        Self { config: bundle.sequence(), list, quorum, preferred, gate: Gate::new() }
    }

    /// All orderers by index, the preferred one first.
    pub(super) fn by_preference(&self) -> Vec<usize> {
        let mut order: Vec<_> = (0..self.list.len()).collect();
        let first = self.preferred() % order.len().max(1);
        order.rotate_left(first);
        order
    }

    /// Notes that an orderer accepted a transaction.
    pub(super) fn prefer(&self, index: usize) {
        self.preferred.store(index, Ordering::Relaxed);
    }

    pub(super) fn preferred(&self) -> usize {
        self.preferred.load(Ordering::Relaxed)
    }

    /// Prefers the first of these orderers, unless the preferred one is among them.
    pub(super) fn prefer_among(&self, best: &[usize]) {
        if let Some(first) = best.first().filter(|_| !best.contains(&self.preferred())) {
            self.prefer(*first);
        }
    }

    pub(super) fn addresses(&self, indices: &[usize]) -> Vec<String> {
        indices.iter().map(|index| self.address(*index).to_owned()).collect()
    }

    pub(super) fn address(&self, index: usize) -> &str {
        self.list.get(index).map_or("", |orderer| &orderer.endpoint.address)
    }
}

/// The votes of each orderer, and those of a quorum. Only consenters accept a transaction: a newcomer's
/// orderer is listed before it is one. Where consenters have other addresses for clients than for each
/// other, every orderer may be one. Not so in a consortium, where a member could list addresses to get
/// their votes.
fn votes(
    bundle: &Bundle,
    endpoints: &[ServerEndpoint],
    owner: impl Fn(&str) -> String,
) -> (Vec<u64>, u64) {
    let Some(config) = bundle.orderer() else { return (vec![1; endpoints.len()], 1) };
    let stake = config.consensus.stake();
    let by_address = || {
        let mut votes = vec![0; endpoints.len()];
        let mut unlisted = Vec::new();
        for consenter in &config.consenters {
            let address = consenter.endpoint.to_string();
            let weight = match stake {
                Some(stake) => *stake.stakes.get(&consenter.id)?,
                None => 1,
            };
            match endpoints.iter().position(|endpoint| endpoint.address == address) {
                Some(at) => *votes.get_mut(at)? += weight,
                None => unlisted.push((&consenter.msp_id, weight)),
            }
        }
        let by_number = bft_quorum(config.consenters.len()) as u64;
        let quorum = stake.map_or(by_number, StakeConfig::quorum);
        let lacks_quorum = !unlisted.is_empty() && votes.iter().sum::<u64>() < quorum;
        if lacks_quorum && !weft_config::company::has_records(bundle) {
            return None;
        }
        for (msp_id, weight) in unlisted {
            let mut all = std::iter::zip(endpoints, &mut votes);
            let spare = all.find(|(at, vote)| **vote == 0 && owner(&at.address) == msp_id.as_str());
            if let Some((_, vote)) = spare {
                *vote = weight;
            }
        }
        Some((votes, quorum))
    };
    let voters = endpoints.len().min(config.consenters.len());
    by_address().unwrap_or_else(|| (vec![1; endpoints.len()], bft_quorum(voters) as u64))
}

/// An orderer with the organization that it belongs to.
pub(super) struct Orderer {
    /// When it last answered that it has no service `Routing`.
    pub(super) lacked_routing: Mutex<Option<Instant>>,
    pub(super) endpoint: ServerEndpoint,
    pub(super) votes: u64,
    msp_id: String,
}

impl Orderer {
    /// The failure of this orderer, for the client.
    pub(super) fn detail(&self, message: String) -> ErrorDetail {
        ErrorDetail { address: self.endpoint.address.clone(), msp_id: self.msp_id.clone(), message }
    }
}

/// Admits one retry at a time while no orderer accepts transactions.
pub(super) struct Gate {
    shut: watch::Sender<bool>,
    turn: Semaphore,
}

impl Gate {
    fn new() -> Self {
        Self { shut: watch::Sender::new(false), turn: Semaphore::new(1) }
    }

    /// Waits until the gate is open, or until it is this call's turn to retry.
    pub(super) async fn pass(&self) -> Option<SemaphorePermit<'_>> {
        let mut shut = self.shut.subscribe();
        let opened = async { shut.wait_for(|shut| !shut).await.is_ok() };
        let turn = tokio::select! {
            biased;
            _ = opened => return None,
            turn = self.turn.acquire() => turn.ok(),
        };
        sleep(RETRY).await;
        turn
    }

    pub(super) fn shut(&self) {
        self.shut.send_if_modified(|shut| !std::mem::replace(shut, true));
    }

    pub(super) fn open(&self) {
        self.shut.send_if_modified(|shut| std::mem::replace(shut, false));
    }
}

#[cfg(test)]
mod tests {
    use weft_config::Endpoint;
    use weft_config::genesis::ChannelProfile;
    use weft_testkit::Network;
    use weft_testkit::network::bundle;

    use super::*;

    #[test]
    fn orderers_count_with_their_stakes() {
        let network = Network::new(1, 5);
        let votes = |profile| {
            let orderers = Orderers::new(&bundle(&profile), 0);
            (orderers.list.iter().map(|one| one.votes).collect::<Vec<_>>(), orderers.quorum)
        };
        assert_eq!(votes(network.bft_profile("supply")), (vec![1; 5], 4));
        let stakes = vec![30, 30, 30, 5, 5];
        assert_eq!(votes(network.stake_profile("supply", &stakes)), (stakes, 67));
    }

    #[test]
    fn an_orderer_that_is_no_consenter_does_not_raise_the_quorum() {
        let network = Network::new(1, 3);
        let mut profile = network.bft_profile("supply");
        profile.orderer.consenters.truncate(1);
        let votes = |profile: &ChannelProfile| {
            let orderers = Orderers::new(&bundle(profile), 0);
            (orderers.list.iter().map(|orderer| orderer.votes).collect::<Vec<_>>(), orderers.quorum)
        };
        assert_eq!(votes(&profile), (vec![1, 0, 0], 1));
        profile.orderer.consenters[0].endpoint = Endpoint::new("localhost", 7055);
        assert_eq!(votes(&profile), (vec![1, 1, 1], 1));
    }

    #[test]
    fn an_organization_gets_no_votes_by_listing_other_addresses() {
        let network = Network::new(1, 3);
        let rival = weft_testkit::Org::new("AnotherMSP");
        let listed = Vec::from_iter((1..=64).map(|port| Endpoint::new("localhost", port)));
        let listing =
            weft_config::genesis::OrgProfile::ordering(&rival.msp_id, rival.msp_config(), listed);
        let mut profile = network.bft_profile("supply");
        profile.orderer.orgs.push(listing);
        profile.orderer.consenters.push(weft_testkit::OrdererNode::new(&rival, 3).bft_consenter(4));
        let orderers = Orderers::new(&bundle(&profile), 0);
        let votes = Vec::from_iter(orderers.list.iter().map(|orderer| orderer.votes));
        assert_eq!((votes, orderers.quorum), (vec![1, 0, 0, 1, 1, 1], 3));
    }
}
