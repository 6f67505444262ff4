//! A channel of running nodes: created, joined, its config updated to what is wanted.
//!
//! One call of [`converge`] does as much as can be done now, in this order: orderers join, the
//! config is changed update by update, peers of members join. It reads the state of the nodes first,
//! and may be interrupted anywhere. Its caller keeps one thing between calls: the record of the manifest.
//! An owner's changed MSPs are sent before any node of another owner is asked.

mod addresses;
mod collected;
mod consortium;
mod definitions;
mod elsewhere;
mod forks;
mod newest;
mod others;
mod outdated;
mod peers;
mod retained;
mod run;
mod snapshots;
#[cfg(test)]
mod tests;
mod updates;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub(crate) use elsewhere::config_orderers;
pub use elsewhere::{anchor_peers, invited_genesis, is_genesis};
pub use forks::{FORKED, find_fork};
use futures::FutureExt as _;
use futures::future::{join, join_all};
pub(crate) use newest::{read_config, read_later};
pub(crate) use others::{Others, header, own_config};
use outdated::Ledgers;
use peers::first_blocks;
pub use retained::{Retained, keep_consenters};
pub use run::{ChannelInput, ChannelOutcome, ConfigState};
use run::{Progress, Run, hash_of, members_of};
pub use snapshots::JOINING_BY_SNAPSHOT;
use tokio::time::Instant;
use updates::Edited;
use weft_config::{Bundle, Endpoint, block as config_block};
use weft_model::channel_config::{self, Edit, seats, succession};
use weft_types::ChannelId;
use weft_types::seek::Position;

use super::LedgerError;
use super::nodes::Command;
use super::observe::observe_channel;
use crate::access::Access;
use crate::node_ref::NodeRef;
use weft_plan::Waiting;
use weft_plan::consenters::{self, Chain, Standing, Step};
use weft_plan::consortium::{Review, lines, seating};
use weft_plan::facts::PeerFacts;
use weft_plan::joining::{self, Joins, Known, With};
pub use weft_plan::signatures::{NeedsSignatures, SignedUpdate};

/// How long one call makes changes before it leaves the rest to the next.
const BUDGET: Duration = Duration::from_secs(8);

/// Does everything that is possible now.
///
/// # Errors
/// [`LedgerError`] for a failure that does not pass by itself. What nodes refuse or do not answer
/// is part of the outcome.
pub async fn converge(
    access: &Access,
    input: &ChannelInput<'_>,
) -> Result<ChannelOutcome, LedgerError> {
    converge_with(access, input, &[]).await
}

/// The same with signatures that the caller has `collected` by other means. They travel with the
/// proposal that they sign, for as long as somebody makes it.
///
/// # Errors
/// As [`converge`].
pub async fn converge_with(
    access: &Access,
    input: &ChannelInput<'_>,
    collected: &[SignedUpdate],
) -> Result<ChannelOutcome, LedgerError> {
    let first = config_block::bundle_from_block(input.genesis);
    let is_adopted = input.record.is_some_and(|record| record.adopted)
        || first.is_ok_and(|first| input.desired.has_other_founder(&first));
    let adopted = is_adopted.then(|| input.desired.adopted());
    let desired = adopted.as_ref().unwrap_or(input.desired);
    let mut run =
        Run { collected, ..Run::start(access, ChannelInput { desired, ..*input }).await? };
    Box::pin(run.send_msps_first()).await;
    // Other owners' silent peers are found while their silent orderers are waited for.
    let nodes = [input.orderers, input.peers].concat();
    let Others { access, peers, .. } = Others::of(&run.access, run.bundle(), &nodes);
    let mut probes = Vec::new();
    for peer in &peers {
        probes.push(header(&access, peer, &input.desired.id, Position::Newest).map(drop));
    }
    join(join_all(probes), Box::pin(finish(run))).await.1
}

/// The part of a call that needs the answers of all owners' nodes.
async fn finish(mut run: Run<'_>) -> Result<ChannelOutcome, LedgerError> {
    let id = run.id;
    run.ask_others().await;
    let held = run.held().await;
    let mut run = run.holding(held.as_ref());
    let comparison = run.comparison();
    let changes = async {
        let config = run.change().await?;
        run.follow_definitions().await;
        let peers = run.join_peers().await;
        run.ledgers().name_peers().await;
        Ok::<_, LedgerError>((config, peers))
    };
    // Side by side, so that a member that hangs costs its timeout once.
    let (changed, conflicts) = join(Box::pin(changes), comparison.run()).await;
    let (config, peers) = changed?;
    let addresses = run.address_notice(held.as_ref());
    let mut outcome = ChannelOutcome { addresses, ..run.outcome(config, peers)? };
    conflicts.add_to(&mut outcome, id);
    Ok(outcome)
}

/// Makes an orderer leave a channel and delete its ledger of it; `false` when it had not joined.
///
/// # Errors
/// [`LedgerError::Node`].
pub async fn leave(
    access: &Access,
    orderer: &NodeRef,
    channel: &ChannelId,
) -> Result<bool, LedgerError> {
    let step = || LedgerError::node(format!("remove {} from channel {channel}", orderer.name));
    let call = async {
        let orderer = access.node(orderer)?;
        if orderer.channel(channel).await?.is_none() {
            return Ok(false);
        }
        orderer.command(channel, Command::Leave).await.map(|()| true)
    };
    access.within(orderer, "leaving the channel", call).await.map_err(step())
}

/// Whether the config on the ledger names a consenter at an endpoint.
///
/// # Errors
/// [`LedgerError::Node`] with the answer of one orderer, when none returns the config.
pub async fn is_consenter(
    access: &Access,
    orderers: &[NodeRef],
    channel: &ChannelId,
    endpoint: &Endpoint,
) -> Result<bool, LedgerError> {
    let current = current_config(access, orderers, channel).await?;
    Ok(channel_config::consenters(&current).contains(endpoint))
}

/// The newest config of a channel that any of these orderers has.
///
/// # Errors
/// [`LedgerError::Node`] with the answer of one orderer, when none returns it.
pub async fn current_config(
    access: &Access,
    orderers: &[NodeRef],
    channel: &ChannelId,
) -> Result<Bundle, LedgerError> {
    let failed = LedgerError::node(format!("read the config of channel {channel}"));
    let orderers: Vec<&NodeRef> = orderers.iter().collect();
    Ok(read_config(access, &orderers, channel).await.map_err(failed)?.bundle)
}

impl<'a> Run<'a> {
    /// Asks the nodes here.
    async fn start(access: &Access, input: ChannelInput<'a>) -> Result<Run<'a>, LedgerError> {
        let id = &input.desired.id;
        let founders = config_block::bundle_from_block(input.genesis).map_err(|source| {
            LedgerError::Genesis { channel: id.clone(), source: source.into() }
        })?;
        let number = input.genesis.header.as_ref().map_or(0, |header| header.number);
        if number > 0 {
            return Err(LedgerError::NotFirst { channel: id.clone(), number });
        }
        let deadline = Instant::now() + BUDGET;
        let mut nodes = [input.orderers, input.peers].concat();
        nodes.retain(|node| node.organization != super::ELSEWHERE);
        let roots =
            input.desired.sharing.invitation.iter().flat_map(|invitation| &invitation.tls_roots);
        let access =
            access.asking_elsewhere(input.ordering, roots.cloned().collect()).for_one_turn();
        let seen = observe_channel(&access, &nodes, id).await;
        let genesis_hash = hash_of(input.genesis);
        let peers_genesis = first_blocks(&access, input.peers, &seen, id).await;
        let mut run = Run {
            access,
            asking: input.ordering,
            input,
            id,
            founders,
            genesis_hash,
            peers_genesis,
            seen,
            elsewhere: Vec::new(),
            current: None,
            has_own_config: false,
            review: None,
            boards: None,
            proposals: Vec::new(),
            proposed: None,
            collected: &[],
            trouble: None,
            did: Vec::new(),
            newly_joined: Vec::new(),
            deadline,
            consenters_only: false,
            joining: BTreeMap::new(),
        };
        run.set_aside();
        run.read().await;
        // The config here says in whose name, and under which CAs, the others are asked.
        run.trust_config();
        Ok(run)
    }

    /// Changes one thing after the other.
    async fn change(&mut self) -> Result<ConfigState, LedgerError> {
        loop {
            match self.step().await? {
                Progress::Settled(state) => return Ok(state),
                Progress::Changed if Instant::now() < self.deadline => self.refresh().await,
                Progress::Changed => {
                    let waiting = Waiting::new("ChangingConfig", "more changes follow");
                    return Ok(ConfigState::Waiting(waiting));
                }
            }
        }
    }

    async fn step(&mut self) -> Result<Progress, LedgerError> {
        if let Some(waiting) = self.exclusion() {
            return Ok(waiting.into());
        }
        let desired = self.input.desired;
        let orders_alone = desired.orders_alone(self.bundle());
        if let Some(bundle) = self.current.as_ref().map(|current| current.bundle.clone()) {
            if let Some(to) = self.input.successor
                && let Some(next) = succession::hand_over(&bundle, to)?
            {
                return self.send_config(&bundle, &next, "Handed the ordering over").await;
            }
            // First of all: under its earlier address an orderer would count as another one.
            if orders_alone
                && let Some(next) =
                    succession::relocate(&bundle, desired, |at| self.access.moved(at))?
            {
                return self
                    .send_config(&bundle, &next, "Gave the consenters their new addresses")
                    .await;
            }
        }
        let standings = self.standings();
        if let Some(progress) = self.ledgers().renew(&standings).await {
            return Ok(self.after_renewal(progress));
        }
        // Only an organization of the channel gets its blocks.
        if desired.own_ordering(self.bundle()).is_some() {
            match self.joins(&standings) {
                Joins::Wait(waiting) => return Ok(waiting.into()),
                Joins::Refuse(refused) => {
                    return Ok(Progress::Settled(ConfigState::Refused(refused)));
                }
                Joins::Join(joins) => {
                    if self.join_orderers(&joins).await {
                        return Ok(Progress::Changed);
                    }
                }
            }
        }
        let is_served = self.orderers().any(|node| self.chain(node).is_some());
        let Some(current) = self.current.as_ref().filter(|_| is_served) else {
            // Such as an orderer's reason for refusing to join.
            let why = self.seen.orderers.values().find_map(|facts| facts.problem.as_deref());
            let why = why.map(|why| format!(": {why}")).unwrap_or_default();
            let message = format!("no orderer returns the config{why}");
            return Ok(Waiting::new("OrderersNotReady", message).into());
        };
        let bundle = current.bundle.clone();
        let seatable = self.seatable(&standings);
        if self.consenters_only {
            if !orders_alone {
                return self.consult_on_consenters(&bundle, &seatable).await;
            }
            return self.order(&bundle, &seatable, ConfigState::InSync).await;
        }
        let last = self.review.as_ref().map(|review| &review.record).or(self.input.record);
        let review = Review::of(&bundle, desired, &self.admins(), last, self.access.now())?;
        self.review = Some(review.clone());
        // What this owner can change alone comes first: a revocation waits for no vote.
        let own = match self.edit(&bundle, review.direct.clone(), &standings).await? {
            Edited::Sent(progress) => return Ok(progress),
            Edited::Needs(needed) => Some(ConfigState::NeedsSignatures(needed)),
            Edited::Withheld(waiting) => Some(ConfigState::Waiting(waiting)),
            Edited::Nothing => None,
        };
        let shared = match self.consult(&bundle, &review, &seatable).await? {
            Progress::Changed => return Ok(Progress::Changed),
            Progress::Settled(state) => state,
        };
        self.order(&bundle, &seatable, own.unwrap_or(shared)).await
    }

    /// Takes the next step of an owner that decides on the orderers alone. `rest` is the state of the
    /// config once nothing is left to do.
    async fn order(
        &mut self,
        bundle: &Bundle,
        standings: &[Standing],
        rest: ConfigState,
    ) -> Result<Progress, LedgerError> {
        let desired = self.input.desired;
        if !desired.orders_alone(bundle) {
            return Ok(Progress::Settled(rest));
        }
        match consenters::decide(standings, desired.consensus.quorum(), self.height()) {
            Step::Wait(waiting) => Ok(waiting.into()),
            Step::Refuse(refused) => Ok(Progress::Settled(ConfigState::Refused(refused))),
            Step::Change { edit, why } => self.change_consenters(bundle, &edit, why).await,
            Step::Done => match succession::retire(bundle, desired)? {
                Some(next) => {
                    self.send_config(bundle, &next, "Removed the earlier orderer organization")
                        .await
                }
                None => Ok(Progress::Settled(rest)),
            },
        }
    }

    fn ledgers(&self) -> Ledgers<'_> {
        Ledgers { access: &self.access, input: self.input, bundle: self.bundle(), seen: &self.seen }
    }

    fn after_renewal(&mut self, renewed: Result<String, Waiting>) -> Progress {
        match renewed {
            Ok(done) => {
                self.did.push(done);
                Progress::Changed
            }
            Err(waiting) => waiting.into(),
        }
    }

    fn chain_at(&self, node: &NodeRef) -> Chain {
        let channel = self.id.as_str();
        let Some(facts) = self.seen.orderers.get(&node.name) else { return Chain::Unknown };
        if let Some(genesis) = facts.foreign.get(channel) {
            return Chain::Foreign(genesis.clone());
        }
        match facts.channels.as_ref().map(|channels| channels.get(channel)) {
            None => Chain::Unknown,
            Some(None) => Chain::Missing,
            Some(Some(chain)) => Chain::Has(chain.clone()),
        }
    }

    fn joins(&self, standings: &[Standing]) -> Joins {
        let channel = self.id.as_str();
        let peers =
            self.input.peers.iter().map(|node| (&node.name, self.seen.peers.get(&node.name)));
        let silent = |facts: Option<&PeerFacts>| {
            let heights = facts.and_then(|facts| facts.heights.as_ref());
            // A node that has joined and reports no height may have any.
            heights.is_none_or(|heights| heights.get(channel) == Some(&0))
        };
        let silent: Vec<String> =
            peers.filter(|(_, facts)| silent(*facts)).map(|(name, _)| name.clone()).collect();
        let known = Known {
            recorded: self.input.known_height,
            at_peers: self.seen.height_at_peers(channel),
            silent_peers: &silent,
            never_created: self.input.never_created,
        };
        joining::decide(standings, known)
    }

    /// Every orderer that runs, is wanted or is a consenter.
    fn standings(&self) -> Vec<Standing> {
        let bundle = self.bundle();
        let consenters = channel_config::consenters(bundle);
        let stale = channel_config::consenter_differences(bundle, self.input.desired);
        let standing = |name: String, endpoint: &Endpoint, here, chain| {
            let wanted = self.is_wanted(endpoint);
            Standing {
                name,
                endpoint: endpoint.clone(),
                here,
                wanted,
                // A channel that names no consenters has the one orderer that is wanted.
                listed: consenters.contains(endpoint) || (consenters.is_empty() && wanted),
                current_certificates: !stale.contains(&Edit::ReplaceConsenter(endpoint.clone())),
                expelled: channel_config::is_expelled(bundle, self.input.desired, endpoint),
                chain,
            }
        };
        let mut all: Vec<Standing> = Vec::new();
        for node in self.orderers() {
            let chain = self.chain_at(node);
            all.push(standing(node.name.clone(), &node.endpoint, self.runs(node), chain));
        }
        let wanted = self.input.desired.orderers.iter().map(|one| &one.endpoint);
        for endpoint in consenters.iter().chain(wanted) {
            if !all.iter().any(|one| one.endpoint == *endpoint) {
                all.push(standing(endpoint.to_string(), endpoint, true, Chain::Unknown));
            }
        }
        all
    }

    /// The orderers here whose certificates need no change of the config.
    fn recognized(&self, standings: &[Standing]) -> BTreeSet<String> {
        let Some(current) = &self.current else { return BTreeSet::new() };
        let desired = self.input.desired;
        let is_shared = !desired.orders_alone(&current.bundle);
        let listed = seats::consenters(&current.bundle);
        let is_recognized = |standing: &&Standing| {
            let wanted =
                desired.orderers.iter().find(|orderer| orderer.endpoint == standing.endpoint);
            let pinned = listed.iter().find(|consenter| consenter.endpoint == standing.endpoint);
            pinned.zip(wanted).is_some_and(|(pinned, wanted)| match is_shared {
                true => seating::has_same_keys(pinned, wanted),
                false => standing.current_certificates,
            })
        };
        standings.iter().filter(is_recognized).map(|standing| standing.name.clone()).collect()
    }

    /// Whether any has joined.
    async fn join_orderers(&mut self, joins: &[(String, With)]) -> bool {
        let newest = self.current.as_ref().map(|current| &current.block);
        let access = &self.access;
        let input = self.input;
        let joining = joins.iter().filter_map(|(name, with)| {
            let node = input.orderers.iter().find(|node| node.name == *name)?;
            let block = match with {
                With::Genesis => input.genesis,
                With::Newest => newest?,
            };
            Some(async move {
                let call = async { access.node(node)?.join(block).await };
                (node.name.clone(), access.within(node, "joining the channel", call).await)
            })
        });
        let joined = join_all(joining).await;
        let mut any = false;
        for (name, result) in joined {
            match result {
                Ok(_) => {
                    any = true;
                    self.has_joined(name);
                }
                Err(error) => self.note(&name, &error),
            }
        }
        any
    }

    fn outcome(
        self,
        config: ConfigState,
        peers: Option<Waiting>,
    ) -> Result<ChannelOutcome, LedgerError> {
        let config = match (config, self.trouble.clone()) {
            (ConfigState::InSync, Some(why)) => {
                ConfigState::Waiting(Waiting::new("ApprovalFailed", why))
            }
            (config, _) => config,
        };
        let standings = self.standings();
        let orderers = consenters::troubles(&standings);
        let recognized = self.recognized(&standings);
        let channel = self.id.as_str();
        let bundle = self.current.as_ref().map(|current| &current.bundle);
        let consenters = bundle.map(channel_config::consenters).unwrap_or_default();
        let name = |at: &Endpoint| {
            let node = self.input.orderers.iter().find(|node| node.endpoint == *at);
            node.map_or_else(|| at.to_string(), |node| node.name.clone())
        };
        let removable = self.input.orderers.iter().filter(|node| {
            bundle.is_some()
                && !self.is_wanted(&node.endpoint)
                && !consenters.contains(&node.endpoint)
        });
        let heights = self.seen.heights(channel);
        let has_leader = self.input.desired.consensus.has_leader();
        let review = self.review.as_ref();
        let behind = review
            .zip(bundle)
            .map(|(review, bundle)| lines::of_settings(bundle, self.input.desired, &review.behind));
        Ok(ChannelOutcome {
            record: review.map(|review| &review.record).or(self.input.record).cloned(),
            behind: behind.unwrap_or_default(),
            proposals: self.proposals.iter().map(|open| open.status.clone()).collect(),
            unheard: self.unheard(),
            own: review.map(|review| review.own.clone()).unwrap_or_default(),
            addresses: None,
            bundle: bundle.cloned(),
            config,
            orderers,
            peers,
            fork: None,
            recognized,
            sequence: bundle.map(Bundle::sequence),
            members: bundle.map(members_of).unwrap_or_default(),
            consenters: consenters.iter().map(name).collect(),
            leader: self.seen.leader(channel).filter(|_| has_leader).map(str::to_owned),
            term: self.seen.term(channel).filter(|_| has_leader),
            joined: heights.keys().cloned().collect(),
            heights,
            removable: removable.map(|node| node.name.clone()).collect(),
            proposed: self.proposed,
            did: self.did,
            newly_joined: self.newly_joined,
            observation: self.seen,
        })
    }
}
