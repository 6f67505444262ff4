//! Finds out where a channel's contracts run.
//!
//! A peer's report tells without touching the contract, so it comes first. Otherwise the contract
//! is asked for its metadata: any answer of its own, also a refusal, proves that it runs. Peers outside
//! the profile, and those that have not started the contract yet, are asked only if its policy needs them.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::StreamExt as _;
use futures::future::join_all;
use parking_lot::Mutex;
use prost::Message as _;
use weft_base::report;
use weft_client::{Call, Cause, ClientError, Operations, Peer, lifecycle};
use weft_config::Bundle;
use weft_converge::port;
use weft_msp::policy::application::{ApplicationPolicy, DEFAULT_ENDORSEMENT};
use weft_protos::common::SignaturePolicyEnvelope;
use weft_protos::lifecycle::query_chaincode_definitions_result::ChaincodeDefinition;
use weft_protos::lifecycle::{QueryChaincodeDefinitionsResult, chaincode_source};
use weft_protos::names::LIFECYCLE;
use weft_report::{NodeReport, Origin};
use weft_types::ChannelId;

use crate::app::App;
use crate::channel::{Channel, NodeKind, NodeStatus, Survey};
use crate::network::{Network, within};
use crate::running::{self, Availability, ContractAtPeer, Contracts, ProcessState};

/// A stop is known after one interval and two attempts: within 20 seconds.
const INTERVAL: Duration = Duration::from_secs(8);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// A peer logs each call that it cannot run, so such an answer is kept while nothing depends on it.
const QUIET_FOR: Duration = Duration::from_secs(60);
const ASKED_AT_ONCE: usize = 16;
const GET_METADATA: &str = "org.hyperledger.fabric:GetMetadata";

/// What is known of a contract at one peer.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Seen {
    Running,
    Stopped(String),
    PeerDown,
    NotInstalled(String),
    /// The peer starts it with its first call.
    NotStarted,
    /// The peer does not pass the call on to it.
    Withheld(String),
    /// Its process ended during the call, as some do at a function that they do not know.
    Ended,
}

/// A contract's name and sequence, and who is asked.
type Subject = (String, i64, String);

/// What one round leaves to the next.
#[derive(Default)]
struct Memory {
    answers: HashMap<Subject, (Instant, Seen)>,
    /// The peers that do not tell the console's identity which package they run.
    secretive: HashSet<String>,
    /// By contract. Until one has survived the question, it is asked at one peer at a time.
    turns: HashMap<String, Arc<tokio::sync::Mutex<()>>>,
}

impl Memory {
    /// The last answer, if it is recent. Once a peer that has refused runs the contract, the other
    /// peers' refusals are out of date too: an init call counts at all of them.
    fn recall(&mut self, subject: &Subject, measured: Option<&Seen>) -> Option<Seen> {
        let (at, seen) = self.answers.get(subject)?.clone();
        let is_refusal = |seen: &Seen| matches!(seen, Seen::Withheld(_) | Seen::NotInstalled(_));
        if is_refusal(&seen) && measured == Some(&Seen::Running) {
            self.answers.retain(|(name, ..), (_, seen)| *name != subject.0 || !is_refusal(seen));
            return None;
        }
        (at.elapsed() < QUIET_FOR).then_some(seen)
    }
}

/// A peer of the profile.
struct Asked<'a> {
    status: &'a NodeStatus,
    peer: &'a Peer,
    /// Its report, if it is Weft's and that can be read.
    report: Option<NodeReport>,
}

struct Round<'a> {
    channel: &'a ChannelId,
    survey: &'a Survey,
    bundle: Option<Bundle>,
    /// The organization's own first.
    peers: Vec<Asked<'a>>,
    memory: &'a Mutex<Memory>,
}

pub(super) async fn run(app: &App, channel: &Channel) {
    let memory = Mutex::default();
    let _ = channel.survey.subscribe().wait_for(Option::is_some).await.map(drop);
    loop {
        let config = app.index.read(channel.id.as_str(), |reader| reader.config_at(u64::MAX)).await;
        let bundle = config.ok().flatten().map(|(_, bundle)| bundle);
        let network = app.network();
        let survey = channel.survey();
        let peers = peers_of(channel, &network, &survey).await;
        let round = Round { channel: &channel.id, survey: &survey, bundle, peers, memory: &memory };
        let contracts = round.all().await;
        channel.contracts.send_replace(Some(Arc::new(contracts)));
        tokio::time::sleep(RETRY_PAUSE).await;
        let rest = INTERVAL.saturating_sub(RETRY_PAUSE);
        let _ = tokio::time::timeout(rest, channel.contract_ran.notified()).await;
    }
}

async fn peers_of<'a>(
    channel: &Channel,
    network: &'a Network,
    survey: &'a Survey,
) -> Vec<Asked<'a>> {
    let mut asking = Vec::new();
    for node in network.peers_of(channel.id.as_str()) {
        let Some((status, peer)) = survey.peer(&node.name).zip(network.reader.peer(node)) else {
            continue;
        };
        let address = node.operations.as_ref().filter(|_| status.answers());
        asking.push(async move { Asked { status, peer, report: read_report(address).await } });
    }
    join_all(asking).await
}

async fn read_report(address: Option<&String>) -> Option<NodeReport> {
    let report = port::report(&Operations::new(address?, ANSWER_TIMEOUT), false).await.ok()?;
    (report.origin != Origin::FabricMetrics).then_some(report)
}

impl Round<'_> {
    async fn all(&self) -> Contracts {
        let Some((gateway, defined)) = self.definitions().await else { return Contracts::new() };
        self.memory.lock().answers.retain(|(name, sequence, _), _| {
            defined.iter().any(|one| one.name == *name && one.sequence == *sequence)
        });
        let asking: Vec<_> = defined.iter().map(|one| self.contract(gateway, one)).collect();
        futures::stream::iter(asking).buffer_unordered(ASKED_AT_ONCE).collect().await
    }

    /// The first peer that lists the definitions, and its list.
    async fn definitions(&self) -> Option<(&Peer, Vec<ChaincodeDefinition>)> {
        for Asked { status, peer, .. } in self.peers.iter().filter(|one| one.status.answers()) {
            let function = "QueryChaincodeDefinitions";
            let list = peer.call(Some(self.channel), LIFECYCLE, function, Bytes::new());
            let Ok(answer) = within(ANSWER_TIMEOUT, &status.name, list).await else { continue };
            if let Ok(found) = QueryChaincodeDefinitionsResult::decode(answer) {
                return Some((peer, found.chaincode_definitions));
            }
        }
        None
    }

    async fn contract(&self, gateway: &Peer, of: &ChaincodeDefinition) -> (String, Availability) {
        let policy = self.policy(of);
        let first = join_all(self.peers.iter().map(|asked| self.look(asked, of))).await;
        let mut peers: Vec<_> = (self.peers.iter().zip(&first))
            .map(|(asked, (seen, _))| seen.at(&asked.status.name, &asked.status.msp_id))
            .collect();
        let needed = running::lacking(policy.as_ref(), &peers, &[ProcessState::Running]);
        let needed = needed.unwrap_or_default();
        let mut spared = Vec::new();
        for ((asked, (_, is_spared)), entry) in self.peers.iter().zip(&first).zip(&mut peers) {
            if *is_spared && needed.contains(&asked.status.msp_id) {
                spared.push(async move {
                    *entry = self.at_peer(asked, of).await.at(&entry.name, &entry.msp_id);
                });
            }
        }
        let others = needed.iter().filter(|msp_id| self.has_other_peers(msp_id));
        let others = join_all(others.map(|msp_id| self.at_organization(gateway, of, msp_id)));
        let (_, others) = tokio::join!(join_all(spared), others);
        peers.extend(others);
        (of.name.clone(), Availability::new(policy.as_ref(), peers))
    }

    fn policy(&self, of: &ChaincodeDefinition) -> Option<SignaturePolicyEnvelope> {
        let path = match ApplicationPolicy::decode(of.validation_parameter.clone()) {
            Ok(ApplicationPolicy::Signature(policy)) => return Some(policy),
            Ok(ApplicationPolicy::ChannelReference(path)) => path,
            Err(_) => DEFAULT_ENDORSEMENT.to_owned(),
        };
        self.bundle.as_ref()?.policies().get(&path).ok()?.to_envelope().ok()
    }

    /// Whether an organization may have peers that the profile lacks.
    fn has_other_peers(&self, msp_id: &str) -> bool {
        let mut known = self.known_peers(msp_id).peekable();
        known.peek().is_none() || known.any(|peer| !peer.is_asked)
    }

    fn known_peers(&self, msp_id: &str) -> impl Iterator<Item = &NodeStatus> {
        let peers = self.survey.nodes.iter().filter(|node| node.kind == NodeKind::Peer);
        peers.filter(move |peer| peer.msp_id == msp_id)
    }

    /// Also whether the peer was spared a call that would tell more.
    async fn look(&self, asked: &Asked<'_>, of: &ChaincodeDefinition) -> (Seen, bool) {
        if !asked.status.answers() {
            return (Seen::PeerDown, false);
        }
        let measured = self.by_report(asked, of).await;
        let subject = (of.name.clone(), of.sequence, asked.status.name.clone());
        let recent = self.memory.lock().recall(&subject, measured.as_ref());
        match (measured, recent) {
            (None | Some(Seen::NotStarted), Some(seen @ Seen::Withheld(_))) => (seen, false),
            (None | Some(Seen::NotStarted), Some(seen @ Seen::NotInstalled(_))) => (seen, true),
            (Some(Seen::NotStarted), _) => (Seen::NotStarted, true),
            (Some(seen), _) => (seen, false),
            (None, _) => (self.at_peer(asked, of).await, false),
        }
    }

    async fn by_report(&self, asked: &Asked<'_>, of: &ChaincodeDefinition) -> Option<Seen> {
        let name = &asked.status.name;
        let report = asked.report.as_ref()?;
        if self.memory.lock().secretive.contains(name) {
            return None;
        }
        let approved = lifecycle::approved(asked.peer, self.channel, &of.name, of.sequence);
        let Some(approved) = within(ANSWER_TIMEOUT, name, approved).await.ok()? else {
            // A peer that runs the contract has an approval, so it has refused the question.
            let subject = (of.name.clone(), of.sequence, name.clone());
            let mut memory = self.memory.lock();
            if memory.answers.get(&subject).is_some_and(|(_, seen)| *seen == Seen::Running) {
                memory.secretive.insert(name.clone());
            }
            return None;
        };
        match approved.source?.r#type? {
            chaincode_source::Type::LocalPackage(package) => of_report(report, &package.package_id),
            chaincode_source::Type::Unavailable(_) => {
                Some(Seen::NotInstalled("the organization has approved no package".to_owned()))
            }
        }
    }

    /// A dry run stays at the peer and signs nothing. Fabric's peers have none, and get a proposal.
    async fn at_peer(&self, asked: &Asked<'_>, of: &ChaincodeDefinition) -> Seen {
        let peer = asked.peer;
        let ask = || async move {
            match peer.gateway(self.channel).dry_run(question(of)).await {
                Err(error @ ClientError::Rpc { .. }) if error.refusal().is_some() => peer
                    .call(Some(self.channel), &of.name, GET_METADATA, Bytes::new())
                    .await
                    .map(drop),
                answer => answer.map(drop),
            }
        };
        self.call(of, &asked.status.name, ask).await
    }

    async fn at_organization(
        &self,
        gateway: &Peer,
        of: &ChaincodeDefinition,
        msp_id: &str,
    ) -> ContractAtPeer {
        let ask = || async move {
            gateway
                .gateway(self.channel)
                .evaluate(question(of).endorsed_by([msp_id]))
                .await
                .map(drop)
        };
        let seen = self.call(of, msp_id, ask).await;
        let known: Vec<_> = self.known_peers(msp_id).collect();
        let are_down = !known.is_empty() && !known.iter().any(|peer| peer.answers());
        let seen = if are_down && seen != Seen::Running { Seen::PeerDown } else { seen };
        seen.at(msp_id, msp_id)
    }

    /// One failure may be a restart, so there is a second attempt.
    async fn call<F>(&self, of: &ChaincodeDefinition, who: &str, ask: impl Fn() -> F) -> Seen
    where
        F: Future<Output = Result<(), ClientError>>,
    {
        let turns = self.memory.lock().turns.entry(of.name.clone()).or_default().clone();
        let turn = turns.lock().await;
        // What ends a contract's process at one peer would end it at the others too.
        if self.has_seen(of, &Seen::Ended) {
            return Seen::Ended;
        }
        let has_survived = self.has_seen(of, &Seen::Running);
        let _turn = (!has_survived).then_some(turn);
        let mut seen = of_answer(within(ANSWER_TIMEOUT, who, ask()).await);
        if matches!(seen, Seen::Stopped(_)) {
            tokio::time::sleep(RETRY_PAUSE).await;
            seen = of_answer(within(ANSWER_TIMEOUT, who, ask()).await);
        }
        let subject = (of.name.clone(), of.sequence, who.to_owned());
        // A contract that has survived the question before has ended for another reason.
        if seen == Seen::Ended && has_survived {
            return Seen::Stopped("its process has ended".to_owned());
        }
        if !matches!(seen, Seen::Stopped(_)) {
            self.memory.lock().answers.insert(subject, (Instant::now(), seen.clone()));
        }
        seen
    }

    fn has_seen(&self, of: &ChaincodeDefinition, wanted: &Seen) -> bool {
        let memory = self.memory.lock();
        memory.answers.iter().any(|((name, ..), (_, seen))| *name == of.name && seen == wanted)
    }
}

fn question(of: &ChaincodeDefinition) -> Call {
    Call::new(&of.name, GET_METADATA, [""; 0])
}

/// `None` where only a call can tell: a peer connects again when it is called.
fn of_report(report: &NodeReport, package_id: &str) -> Option<Seen> {
    let contract = report.contracts.get(package_id).copied().unwrap_or_default();
    if contract.is_unresponsive {
        Some(Seen::Stopped("it does not answer the peer".to_owned()))
    } else if contract.connections > Some(0) {
        Some(Seen::Running)
    } else if contract.connections.is_some() || contract.launch_failures > 0 {
        None
    } else {
        Some(Seen::NotStarted)
    }
}

/// Only the contract's own answer proves that it runs.
fn of_answer(answer: Result<(), ClientError>) -> Seen {
    let Err(error) = answer else { return Seen::Running };
    match error.cause() {
        Cause::Contract => Seen::Running,
        Cause::NotInitialized => Seen::Withheld("it waits for its init call".to_owned()),
        Cause::NotInstalled => Seen::NotInstalled(report(&error)),
        Cause::ContractEnded => Seen::Ended,
        cause if cause.is_refusal() => Seen::Withheld(report(&error)),
        _ => Seen::Stopped(report(&error)),
    }
}

impl Seen {
    fn at(&self, name: &str, msp_id: &str) -> ContractAtPeer {
        let (state, error) = match self {
            Self::Running => (ProcessState::Running, None),
            Self::Stopped(text) => (ProcessState::Stopped, Some(text.as_str())),
            Self::PeerDown => (ProcessState::Stopped, Some("the peer does not answer")),
            Self::NotInstalled(text) => (ProcessState::NotInstalled, Some(text.as_str())),
            Self::NotStarted => (ProcessState::Unknown, Some("the peer has not started it yet")),
            Self::Withheld(text) => (ProcessState::Unknown, Some(text.as_str())),
            Self::Ended => (
                ProcessState::Unknown,
                Some("it ended when it was asked for its metadata, and is not asked again"),
            ),
        };
        ContractAtPeer {
            name: name.to_owned(),
            msp_id: msp_id.to_owned(),
            state,
            error: error.map(str::to_owned),
            is_peer_down: *self == Self::PeerDown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(message: &str) -> Seen {
        of_answer(Err(ClientError::Proposal {
            node: "peer0:7051".to_owned(),
            chaincode: "asset".to_owned(),
            status: 500,
            message: message.to_owned(),
            cause: Cause::read(0, message, Cause::Contract),
        }))
    }

    #[test]
    fn refusals_are_forgotten_at_all_peers_once_the_contract_has_run() {
        let subject = |name: &str, peer: &str| (name.to_owned(), 1, peer.to_owned());
        let all = [subject("asset", "own"), subject("asset", "other"), subject("coin", "own")];
        for refusal in [Seen::Withheld("no init".to_owned()), Seen::NotInstalled("no".to_owned())] {
            let mut memory = Memory::default();
            memory.answers.extend(all.clone().map(|one| (one, (Instant::now(), refusal.clone()))));
            assert_eq!(memory.recall(&all[0], None), Some(refusal.clone()));
            memory.recall(&all[0], Some(&Seen::Running));
            let recalled = all.each_ref().map(|one| memory.recall(one, None));
            assert_eq!(recalled, [None, None, Some(refusal)]);
        }
    }

    #[test]
    fn only_the_contracts_own_refusal_proves_that_it_runs() {
        let simulation = "error in simulation: failed to execute transaction 1f";
        assert_eq!(refused("no such function"), Seen::Running);
        let down = refused(&format!("{simulation}: could not launch chaincode asset:2e"));
        assert!(matches!(down, Seen::Stopped(_)));
        let ended = refused(&format!("{simulation}: error sending: chaincode stream terminated"));
        assert_eq!(ended, Seen::Ended);
        let new = refused(&format!("{simulation}: not initialized, must call as init first"));
        assert!(matches!(new, Seen::Withheld(_)));
        let absent = refused("make sure the chaincode asset has been successfully defined on ch");
        assert!(matches!(absent, Seen::NotInstalled(_)));
    }

    #[test]
    fn a_report_spares_a_call_unless_the_contract_has_gone() {
        let of = |text: &str| of_report(&weft_plan::measured::report(text), "a:1");
        assert_eq!(of("chaincode_connections{chaincode=\"a:1\"} 2"), Some(Seen::Running));
        assert_eq!(of("chaincode_connections{chaincode=\"a:0\"} 2"), Some(Seen::NotStarted));
        assert_eq!(of("chaincode_connections{chaincode=\"a:1\"} 0"), None);
        assert_eq!(of("chaincode_launch_failures{chaincode=\"a:1\"} 1"), None);
        let hung = "chaincode_connections{chaincode=\"a:1\"} 1\n\
            chaincode_unresponsive{chaincode=\"a:1\"} 1";
        assert!(matches!(of(hung), Some(Seen::Stopped(_))));
    }
}
