//! One turn of an owner on its shared channels: each channel, then its contracts.
//!
//! A turn continues with what `weft up` has prepared. It issues no certificate, packs no source and
//! leaves the manifest as it is. It first talks to nodes, which may be interrupted at any moment, and
//! then stops and starts programs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::FutureExt as _;
use tokio::time::Instant;
use weft_converge::chaincode::{ChaincodeState, STRANGERS};
use weft_converge::channel::JOINING_BY_SNAPSHOT;
use weft_converge::{Access, Connections, NodeRef};
use weft_model::text::{escaped, report};
use weft_model::{Chaincode, Channel, NodeKind, Program};
use weft_plan::Waiting;
use weft_types::ChannelId;

use super::chaincodes::{Move, Service};
use super::channels::Founded;
use super::deferred::Deferred;
use super::error::LocalError;
use super::lock::Lock;
use super::news::News;
use super::nodes::node_ref;
use super::owners::is_shared;
use super::progress::Progress;
use super::records::RecordFile;
use super::runner::Runner;
use super::shared_channels::failure;
use super::standing::{InForce, Standing, chaincode_notes, explained};
use super::state::{State, package_name};
use super::wait::unless;

/// The rest of a channel on which something waits that no board or config announces.
const SHORT_REST: Duration = Duration::from_secs(2);
/// The rest of a channel without news. Members on Fabric have no board.
pub(super) const LONG_REST: Duration = Duration::from_secs(10);
/// Reasons whose messages count blocks or bytes, and so differ from turn to turn.
const COUNTING: [&str; 2] = ["CatchingUp", JOINING_BY_SNAPSHOT];

/// The notes that were logged and still hold, by subject.
#[derive(Default)]
pub(super) struct Logged(BTreeMap<String, BTreeSet<String>>);

impl Logged {
    /// Logs a subject's present notes that it did not have last time.
    pub(super) fn update(&mut self, progress: &dyn Progress, subject: &str, notes: Vec<Waiting>) {
        let earlier = self.0.remove(subject).unwrap_or_default();
        let mut present = BTreeSet::new();
        for Waiting { reason, message } in notes {
            let key = if COUNTING.contains(&reason) { reason.to_owned() } else { message.clone() };
            if !earlier.contains(&key) {
                let text = message.strip_prefix(&format!("{subject}: ")).unwrap_or(&message);
                progress.note(&format!("{subject}: {text}"));
            }
            present.insert(key);
        }
        self.0.insert(subject.to_owned(), present);
    }
}

/// An error as a note.
pub(super) fn failed(error: &LocalError) -> Waiting {
    Waiting::new("Failed", escaped(&report(error)))
}

/// What turns need of a network's directory. It holds until another `weft` changes that.
pub(super) struct Round {
    runner: Runner,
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
    founded: Option<Founded>,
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
    /// For all shared channels, or `only` one. The runner has the lock.
    pub(super) fn new(
        mut runner: Runner,
        connections: Connections,
        only: Option<&ChannelId>,
    ) -> Round {
        debug_assert!(!runner.only_plans());
        let mut channels = Vec::new();
        for channel in runner.network.channels.clone() {
            if only.is_none_or(|id| *id == channel.id) && is_shared(&runner.layout, &channel) {
                channels.push(Followed::new(&mut runner, channel));
            }
        }
        let access = runner.access_over(connections);
        Round {
            runner,
            access,
            channels,
            deferred: Deferred::default(),
            deferred_due: Instant::now(),
        }
    }

    pub(super) fn state(&self) -> &State {
        &self.runner.state
    }

    /// Holds the lock for a turn, or releases it.
    pub(super) fn set_lock(&mut self, lock: Option<Lock>) {
        self.runner.lock = lock;
    }

    /// Whether an orderer that has to restart can be spared.
    pub(super) fn may_restart(&self) -> bool {
        self.deferred.may_restart
    }

    /// The error of a channel's last turn.
    pub(super) fn into_failure(self) -> Option<LocalError> {
        self.channels.into_iter().find_map(|followed| followed.failure)
    }

    /// Takes a turn on the channels that are due or have news. Returns whether this round is good for
    /// another one: not after an `interruption` of its calls to nodes, nor in a new phase of a rollover.
    pub(super) async fn take_turn(
        &mut self,
        logged: &mut Logged,
        interruption: impl Future<Output = ()>,
    ) -> Result<bool, LocalError> {
        let rollovers = self.runner.state.rollovers.clone();
        if unless(self.consult(logged).boxed(), interruption).await.is_none() {
            return Ok(false);
        }
        for Followed { channel, contracts, .. } in &mut self.channels {
            for contract in contracts {
                contract.take_over(&mut self.runner, channel).await?;
            }
        }
        let retired = std::mem::take(&mut self.deferred.retired);
        if !retired.is_empty() {
            self.runner.stop_others(|key| retired.iter().all(|name| name != key)).await?;
            self.runner.leaving.retain(|node| !retired.contains(&node.name));
            self.runner.state.save(&self.runner.layout)?;
        }
        Ok(self.runner.state.rollovers == rollovers)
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
                followed.take_turn(&mut self.runner, &self.access, logged, &mut notes).await;
            followed.due = Instant::now() + turned.as_ref().copied().unwrap_or(LONG_REST);
            followed.failure = turned.err();
            // A command returns the failure instead.
            if self.runner.takes_turns {
                notes.extend(followed.failure.as_ref().map(failed));
            }
            let subject = format!("channel {}", followed.channel.id);
            logged.update(self.runner.progress.as_ref(), &subject, notes);
        }
        if self.runner.takes_turns && Instant::now() >= self.deferred_due {
            self.deferred = self.runner.check_deferred().await;
            self.deferred_due = Instant::now() + SHORT_REST;
            let notes = std::mem::take(&mut self.deferred.notes);
            let subject = format!("network {}", self.runner.network.name);
            logged.update(self.runner.progress.as_ref(), &subject, notes);
        }
    }
}

impl Followed {
    fn new(runner: &mut Runner, channel: Channel) -> Followed {
        let mut contracts = Vec::new();
        let mut unprepared = Vec::new();
        for chaincode in &channel.chaincodes {
            match prepared_services(runner, &channel, chaincode) {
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
            founded: None,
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
        runner: &mut Runner,
        access: &Access,
        logged: &mut Logged,
        notes: &mut Vec<Waiting>,
    ) -> Result<Duration, LocalError> {
        let channel = &self.channel;
        if self.founded.is_none() {
            match runner.fetch_genesis(access, channel).await? {
                Some(waiting) => notes.push(explained(&waiting)),
                None => self.founded = Some(existing(runner, channel)?),
            }
        }
        let Some(founded) = &self.founded else { return Ok(Duration::ZERO) };
        let known_height = runner.known_height(channel);
        let outcome = runner.converge(access, channel, founded, known_height).await?;
        log_done(runner, &outcome.did);
        // A channel that has blocks is never created again. More is not worth a write in each turn.
        if known_height <= 1 {
            let height = runner.own_heights(&outcome).into_iter().map(|(_, height)| height).max();
            runner.state.record_height(&runner.layout, &channel.id, height.unwrap_or(0))?;
        }
        self.news.follow(access, own_nodes(runner, channel), &outcome);
        let standing = Standing::of(&outcome);
        let (facts, found) = runner.assess(channel, founded, &outcome, &standing);
        notes.extend(found);
        let mut rest = match standing {
            _ if !outcome.did.is_empty() => Duration::ZERO,
            Standing::Passing(_) => SHORT_REST,
            _ => LONG_REST,
        };
        if facts.serves {
            for contract in &mut self.contracts {
                rest = rest.min(contract.take_turn(runner, access, channel, logged).await);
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
        runner: &Runner,
        access: &Access,
        channel: &Channel,
        logged: &mut Logged,
    ) -> Duration {
        let chaincode = &self.chaincode;
        let subject = format!("chaincode {}", package_name(channel, chaincode, None));
        let found = runner.converge_chaincode(access, channel, chaincode, &self.services).await;
        let outcome = match found {
            Ok(outcome) => outcome,
            Err(error) => {
                logged.update(runner.progress.as_ref(), &subject, vec![failed(&error)]);
                return LONG_REST;
            }
        };
        log_done(runner, &outcome.did);
        self.in_force = InForce::of(&outcome.state);
        let mut notes = chaincode_notes(&outcome);
        if outcome.state == ChaincodeState::Ready && self.has_taken_over && !self.is_complete {
            runner.converge_indexes(channel, chaincode, &self.services).await;
            match runner.initialize(channel, chaincode).await {
                Ok(is_new) => {
                    self.is_complete = true;
                    if is_new {
                        runner
                            .note(&format!("Initialized {} {}", chaincode.name, chaincode.version));
                    }
                }
                Err(error) => notes.push(failed(&error)),
            }
        }
        logged.update(runner.progress.as_ref(), &subject, notes);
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
        runner: &mut Runner,
        channel: &Channel,
    ) -> Result<(), LocalError> {
        if self.has_taken_over || self.in_force == InForce::No {
            return Ok(());
        }
        let chaincode = &self.chaincode;
        let contract = package_name(channel, chaincode, None);
        let before = runner.state.clone();
        runner.take_over(channel, chaincode, &self.services).await?;
        runner.scale(channel, chaincode, &self.services).await?;
        if runner.state.packages != before.packages {
            runner.note(&format!("chaincode {contract}: version {} serves", chaincode.version));
        }
        if self.in_force == InForce::Yes {
            runner.record_committed(channel, chaincode);
        }
        runner.stop_removed_chaincodes(&BTreeSet::from([contract])).await?;
        if runner.state != before {
            runner.state.save(&runner.layout)?;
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
    runner: &mut Runner,
    channel: &Channel,
    chaincode: &Chaincode,
) -> Result<Option<Vec<Service>>, LocalError> {
    let is_source = matches!(chaincode.program, Program::Source(_));
    if is_source && runner.stored_source(channel, chaincode)?.is_none() {
        return Ok(None);
    }
    let services = runner.services(channel, chaincode)?;
    let file = RecordFile::of_chaincode(&runner.layout, &channel.id, &chaincode.name)?;
    let is_prepared = services.iter().all(|service| {
        runner.has_package(service)
            || file.stored.next_packages.get(&service.name) == Some(&service.package.id)
    });
    Ok(is_prepared.then_some(services))
}

/// A channel with the genesis block that is here. Only `weft up` makes one.
fn existing(runner: &mut Runner, channel: &Channel) -> Result<Founded, LocalError> {
    if !runner.layout.genesis(&channel.id).exists() {
        let what = "it has no genesis block: run `weft up`".to_owned();
        return Err(LocalError::Channel { channel: channel.id.clone(), what });
    }
    let is_recorded = runner.state.channels.contains_key(channel.id.as_str());
    let founded = runner.found(channel)?;
    // Genesis blocks are recorded before any node joins with one.
    if !is_recorded {
        runner.state.save(&runner.layout)?;
    }
    Ok(founded)
}

/// The channel's peers here, then the orderers.
fn own_nodes(runner: &Runner, channel: &Channel) -> Vec<NodeRef> {
    let peers = runner.channel_peers(channel).into_iter();
    peers.chain(runner.nodes_of(NodeKind::Orderer)).map(node_ref).collect()
}

fn log_done(runner: &Runner, did: &[String]) {
    for sentence in did {
        runner.note(sentence);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    #[derive(Default)]
    struct Notes(Mutex<Vec<String>>);

    impl Progress for Notes {
        fn done(&self, _subject: &str, _outcome: &str, _took: Duration) {}

        fn note(&self, text: &str) {
            self.0.lock().unwrap().push(text.to_owned());
        }
    }

    #[test]
    fn a_note_is_logged_when_it_begins_to_hold() {
        let notes = Notes::default();
        let mut logged = Logged::default();
        let down = || vec![Waiting::new("NoQuorum", "down")];
        let lag = |message: &str| vec![Waiting::new("CatchingUp", message)];
        for present in [down(), down(), lag("1 of 9"), lag("2 of 9"), down()] {
            logged.update(&notes, "channel a", present);
            logged.update(&notes, "channel b", Vec::new());
        }
        let expected = ["channel a: down", "channel a: 1 of 9", "channel a: down"];
        assert_eq!(*notes.0.lock().unwrap(), expected);
    }
}
