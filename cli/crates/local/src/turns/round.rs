//! One turn of an owner on its shared channels: each channel, then its contracts.
//!
//! A turn continues with what `weft up` has prepared. It issues no certificate, packs no source and
//! leaves the manifest as it is. It first talks to nodes, which may be interrupted at any moment, and
//! then stops and starts programs.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::FutureExt as _;
use tokio::time::Instant;
use weft_converge::chaincode::{ChaincodeState, STRANGERS};
use weft_converge::{Access, Connections, NodeRef};
use weft_model::{Chaincode, Channel, NodeKind, Program};
use weft_plan::Waiting;
use weft_types::ChannelId;

use super::deferred::{Deferred, check_deferred};
use super::logged::{Logged, failed};
use super::news::News;
use crate::channels::driver::{ChannelDriver, Opened};
use crate::channels::standing::{InForce, Standing, chaincode_notes, explained, failure};
use crate::contracts::definition::{Definition, record_committed};
use crate::contracts::indexes::converge_indexes;
use crate::contracts::replacement::Replacement;
use crate::contracts::scaling::Scaling;
use crate::contracts::service::{Move, Service, has_package};
use crate::contracts::source::SourceContract;
use crate::contracts::wanted::{stop_removed_chaincodes, wanted_services};
use crate::directory::lock::Lock;
use crate::directory::records::RecordFile;
use crate::directory::state::{State, package_name};
use crate::error::LocalError;
use crate::manifest::owners::is_shared;
use crate::network::{LocalNetwork, programs};
use crate::nodes::node_ref;
use crate::wait::unless;

/// The rest of a channel on which something waits that no board or config announces.
const SHORT_REST: Duration = Duration::from_secs(2);
/// The rest of a channel without news. Members on Fabric have no board.
pub(crate) const LONG_REST: Duration = Duration::from_secs(10);

/// What turns need of a network's directory. It holds until another `weft` changes that.
pub(crate) struct Round {
    local: LocalNetwork,
    access: Access,
    channels: Vec<Followed>,
    /// The last check of what earlier runs have left, and the time of the next.
    deferred: Deferred,
    deferred_due: Instant,
}

/// A shared channel.
struct Followed {
    channel: Channel,
    /// `None` until its genesis block is here.
    driver: Option<ChannelDriver>,
    contracts: Vec<Contract>,
    /// Why the other contracts cannot be followed.
    unprepared: Vec<Waiting>,
    news: News,
    /// When it gets a turn even without news.
    due: Instant,
    failure: Option<LocalError>,
}

/// A contract whose packages are deployed, or ready to take over.
struct Contract {
    chaincode: Chaincode,
    services: Vec<Service>,
    in_force: InForce,
    has_taken_over: bool,
    /// Whether its indexes were compared and its first call was made.
    is_complete: bool,
}

impl Round {
    /// For all shared channels, or `only` one. The caller has the lock.
    pub(crate) fn new(
        mut local: LocalNetwork,
        connections: Connections,
        only: Option<&ChannelId>,
    ) -> Round {
        debug_assert!(!local.only_plans());
        let mut channels = Vec::new();
        for channel in local.network.channels.clone() {
            if only.is_none_or(|id| *id == channel.id) && is_shared(&local.layout, &channel) {
                channels.push(Followed::new(&mut local, channel));
            }
        }
        let access = local.access_over(connections);
        Round {
            local,
            access,
            channels,
            deferred: Deferred::default(),
            deferred_due: Instant::now(),
        }
    }

    pub(crate) fn state(&self) -> &State {
        &self.local.state
    }

    /// Holds the lock for a turn, or releases it.
    pub(crate) fn set_lock(&mut self, lock: Option<Lock>) {
        self.local.lock = lock;
    }

    /// Whether an orderer that has to restart can be spared.
    pub(crate) fn may_restart(&self) -> bool {
        self.deferred.may_restart
    }

    /// The error of a channel's last turn.
    pub(crate) fn into_failure(self) -> Option<LocalError> {
        self.channels.into_iter().find_map(|followed| followed.failure)
    }

    /// Takes a turn on the channels that are due or have news. Returns whether this round is good for
    /// another one: not after an `interruption` of its calls to nodes, nor in a new phase of a rollover.
    pub(crate) async fn take_turn(
        &mut self,
        logged: &mut Logged,
        interruption: impl Future<Output = ()>,
    ) -> Result<bool, LocalError> {
        let rollovers = self.local.state.rollovers.clone();
        if unless(self.consult(logged).boxed(), interruption).await.is_none() {
            return Ok(false);
        }
        for Followed { channel, contracts, .. } in &mut self.channels {
            for contract in contracts {
                contract.take_over(&mut self.local, channel).await?;
            }
        }
        let retired = std::mem::take(&mut self.deferred.retired);
        if !retired.is_empty() {
            programs::stop_others(&mut self.local.state, self.local.progress.as_ref(), |key| {
                retired.iter().all(|name| name != key)
            })
            .await?;
            self.local.leaving.retain(|node| !retired.contains(&node.name));
            self.local.state.save(&self.local.layout)?;
        }
        Ok(self.local.state.rollovers == rollovers)
    }

    /// Talks to the nodes.
    async fn consult(&mut self, logged: &mut Logged) {
        for followed in &mut self.channels {
            // Polled before the turn, so that a change during the turn is news for the next one.
            let has_news = followed.news.has_any(&followed.channel.id).await;
            if !has_news && Instant::now() < followed.due {
                continue;
            }
            let mut notes = followed.unprepared.clone();
            let turned =
                followed.take_turn(&mut self.local, &self.access, logged, &mut notes).await;
            followed.due = Instant::now() + turned.as_ref().copied().unwrap_or(LONG_REST);
            followed.failure = turned.err();
            // A command returns the failure instead.
            if self.local.takes_turns {
                notes.extend(followed.failure.as_ref().map(failed));
            }
            let subject = format!("channel {}", followed.channel.id);
            logged.update(self.local.progress.as_ref(), &subject, notes);
        }
        if self.local.takes_turns && Instant::now() >= self.deferred_due {
            self.deferred = check_deferred(&mut self.local).await;
            self.deferred_due = Instant::now() + SHORT_REST;
            let notes = std::mem::take(&mut self.deferred.notes);
            let subject = format!("network {}", self.local.network.name);
            logged.update(self.local.progress.as_ref(), &subject, notes);
        }
    }
}

impl Followed {
    fn new(local: &mut LocalNetwork, channel: Channel) -> Followed {
        let mut contracts = Vec::new();
        let mut unprepared = Vec::new();
        for chaincode in &channel.chaincodes {
            match prepared_services(local, &channel, chaincode) {
                Ok(Some(services)) => contracts.push(Contract {
                    chaincode: chaincode.clone(),
                    services,
                    in_force: InForce::No,
                    has_taken_over: false,
                    is_complete: false,
                }),
                Ok(None) => {
                    let name = &chaincode.name;
                    let message = format!("chaincode {name} has undeployed changes: run `weft up`");
                    unprepared.push(Waiting::new("NotDeployed", message));
                }
                Err(error) => unprepared.push(failed(&error)),
            }
        }
        Followed {
            channel,
            driver: None,
            contracts,
            unprepared,
            news: News::default(),
            due: Instant::now(),
            failure: None,
        }
    }

    /// Adds the channel's notes, and returns how long it may rest.
    async fn take_turn(
        &mut self,
        local: &mut LocalNetwork,
        access: &Access,
        logged: &mut Logged,
        notes: &mut Vec<Waiting>,
    ) -> Result<Duration, LocalError> {
        let channel = &self.channel;
        if self.driver.is_none() {
            match resume(local, access, channel).await? {
                Ok(driver) => self.driver = Some(driver),
                Err(waiting) => notes.push(explained(&waiting)),
            }
        }
        let Some(driver) = &mut self.driver else { return Ok(Duration::ZERO) };
        let outcome = driver.step(local, access).await?;
        log_done(local, &outcome.did);
        // A channel that has blocks is never created again. More is not worth a write in each turn.
        if local.known_height(channel) <= 1 {
            local.state.record_height(&local.layout, &channel.id, driver.known_height())?;
        }
        self.news.follow(access, own_nodes(local, channel), &outcome);
        let standing = Standing::of(&outcome);
        let (facts, found) = driver.assess(local, &outcome, &standing);
        notes.extend(found);
        let mut rest = match standing {
            _ if !outcome.did.is_empty() => Duration::ZERO,
            Standing::Passing(_) => SHORT_REST,
            _ => LONG_REST,
        };
        if facts.serves {
            for contract in &mut self.contracts {
                rest = rest.min(contract.take_turn(local, access, channel, logged).await);
            }
        }
        match standing {
            Standing::Failed(fault) => Err(failure(channel, &fault)),
            _ => Ok(rest),
        }
    }
}

impl Contract {
    /// Returns how long it may rest.
    async fn take_turn(
        &mut self,
        local: &LocalNetwork,
        access: &Access,
        channel: &Channel,
        logged: &mut Logged,
    ) -> Duration {
        let chaincode = &self.chaincode;
        let subject = format!("chaincode {}", package_name(channel, chaincode, None));
        let found =
            Definition::new(local, channel, chaincode).converge(access, &self.services).await;
        let outcome = match found {
            Ok(outcome) => outcome,
            Err(error) => {
                logged.update(local.progress.as_ref(), &subject, vec![failed(&error)]);
                return LONG_REST;
            }
        };
        log_done(local, &outcome.did);
        self.in_force = InForce::of(&outcome.state);
        let mut notes = chaincode_notes(&outcome);
        if outcome.state == ChaincodeState::Ready && self.has_taken_over && !self.is_complete {
            converge_indexes(local, channel, chaincode, &self.services).await;
            match Definition::new(local, channel, chaincode).initialize().await {
                Ok(is_new) => {
                    self.is_complete = true;
                    if is_new {
                        local
                            .note(&format!("Initialized {} {}", chaincode.name, chaincode.version));
                    }
                }
                Err(error) => notes.push(failed(&error)),
            }
        }
        logged.update(local.progress.as_ref(), &subject, notes);
        let awaits_first_call = !self.is_complete && !chaincode.init.is_empty();
        match outcome.state {
            _ if !outcome.did.is_empty() => Duration::ZERO,
            ChaincodeState::Behind { .. } => LONG_REST,
            ChaincodeState::Ready | ChaincodeState::Waiting(Waiting { reason: STRANGERS, .. })
                if !awaits_first_call =>
            {
                LONG_REST
            }
            _ => SHORT_REST,
        }
    }

    /// Stops the earlier programs once the definition is in force.
    async fn take_over(
        &mut self,
        local: &mut LocalNetwork,
        channel: &Channel,
    ) -> Result<(), LocalError> {
        if self.has_taken_over || self.in_force == InForce::No {
            return Ok(());
        }
        let chaincode = &self.chaincode;
        let contract = package_name(channel, chaincode, None);
        let before = local.state.clone();
        Replacement::new(local, channel, chaincode).take_over(&self.services).await?;
        Scaling::new(local, channel, chaincode).scale(&self.services).await?;
        if local.state.packages != before.packages {
            local.note(&format!("chaincode {contract}: version {} serves", chaincode.version));
        }
        if self.in_force == InForce::Yes {
            record_committed(local, channel, chaincode);
        }
        stop_removed_chaincodes(local, &BTreeSet::from([contract])).await?;
        if local.state != before {
            local.state.save(&local.layout)?;
        }
        for service in &mut self.services {
            service.next = Move::Keep;
        }
        self.has_taken_over = true;
        Ok(())
    }
}

/// The services of a chaincode; `None` unless `weft up` has prepared exactly their packages.
fn prepared_services(
    local: &mut LocalNetwork,
    channel: &Channel,
    chaincode: &Chaincode,
) -> Result<Option<Vec<Service>>, LocalError> {
    let is_source = matches!(chaincode.program, Program::Source(_));
    if is_source && SourceContract::new(local, channel, chaincode).stored()?.is_none() {
        return Ok(None);
    }
    let services = wanted_services(local, channel, chaincode)?;
    let file = RecordFile::of_chaincode(&local.layout, &channel.id, &chaincode.name)?;
    let is_prepared = services.iter().all(|service| {
        has_package(local, service)
            || file.stored.next_packages.get(&service.name) == Some(&service.package.id)
    });
    Ok(is_prepared.then_some(services))
}

/// The driver of a channel whose genesis block exists. Only `weft up` makes one.
async fn resume(
    local: &mut LocalNetwork,
    access: &Access,
    channel: &Channel,
) -> Result<Opened, LocalError> {
    if channel.sharing.invitation.is_none() && !local.layout.genesis(&channel.id).exists() {
        let what = "it has no genesis block: run `weft up`".to_owned();
        return Err(LocalError::Channel { channel: channel.id.clone(), what });
    }
    let recorded = local.state.channels.len();
    let opened = ChannelDriver::open(local, access, channel).await?;
    // Genesis blocks are recorded before any node joins with one.
    if local.state.channels.len() > recorded {
        local.state.save(&local.layout)?;
    }
    Ok(opened)
}

/// The channel's peers here, then the orderers.
fn own_nodes(local: &LocalNetwork, channel: &Channel) -> Vec<NodeRef> {
    let peers = local.channel_peers(channel).into_iter();
    peers.chain(local.nodes_of(NodeKind::Orderer)).map(node_ref).collect()
}

fn log_done(local: &LocalNetwork, did: &[String]) {
    for sentence in did {
        local.note(sentence);
    }
}
