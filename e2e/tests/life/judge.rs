//! Compares what status says with what works.
//!
//! A round asks status, and then tries everything. A node learns of a lost segment only by reading it,
//! so a failure counts if the next round's status is ready again, and the failure is still there.

use std::cell::RefCell;
use std::time::Duration;

use anyhow::ensure;
use futures::future::{join, join_all};
use tokio::time::{Instant, sleep};
use weft_client::{Call, Peer};
use weft_e2e::script::{Answer, Question, Read};
use weft_local::nodes::Node;

use super::client::Client;
use super::manifest::{CHANNEL, MSP_IDS};
use super::model::Model;
use super::network::Network;
use super::reads::Reader;
use super::status::Status;
use super::story::{ORG1, ORG1_PEERS, ORG2, ORG2_PEER, Setup};
use super::verdict::{Kind, PATIENCE, Verdict, within};

/// A failure that passes sooner is one of status alone: [`Kind::ReadyEarly`].
const LASTING: Duration = Duration::from_secs(8);
/// The pause after a round doubles from the first to the longest.
const FIRST_PAUSE: Duration = Duration::from_millis(200);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

pub struct Judge<'a> {
    network: &'a Network,
    client: &'a Client<'a>,
    /// One of each kind. A life goes on after most, so that one fault does not hide the next.
    verdicts: RefCell<Vec<Verdict>>,
}

/// When a trial ends, if nothing fails.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Demand {
    /// Status says that the whole network is ready.
    Ready,
    /// At once: something is broken, and status must only not hide it.
    Honest,
}

impl<'a> Judge<'a> {
    pub fn new(network: &'a Network, client: &'a Client<'a>) -> Judge<'a> {
        Judge { network, client, verdicts: RefCell::default() }
    }

    pub fn verdicts(&self) -> Vec<Verdict> {
        self.verdicts.borrow().clone()
    }

    pub fn pronounce(&self, verdict: Verdict) {
        if !self.has_pronounced(verdict.kind) {
            eprintln!("verdict: {verdict}");
            self.verdicts.borrow_mut().push(verdict);
        }
    }

    /// An error is a verdict after which the life cannot go on.
    pub async fn try_network(&self, setup: &Setup, demand: Demand) -> Result<(), Verdict> {
        let began = Instant::now();
        let mut pause = FIRST_PAUSE;
        let mut must_read = true;
        let mut earlier: Vec<Verdict> = Vec::new();
        let mut confirmed: Option<(Verdict, Instant)> = None;
        loop {
            let (status, failures) = Box::pin(self.round(setup, must_read)).await?;
            let mut repeated = failures.clone();
            repeated.retain(|failure| {
                let is_same =
                    |seen: &Verdict| seen.kind == failure.kind && seen.subject == failure.subject;
                earlier.iter().any(is_same)
            });
            if let Some(failure) = repeated.first() {
                let (_, since) = confirmed.get_or_insert_with(|| (failure.clone(), Instant::now()));
                if since.elapsed() > LASTING {
                    self.pronounce_lasting(repeated).await;
                    return Ok(());
                }
            } else if let Some((failure, _)) = confirmed.take() {
                self.pronounce(Verdict { kind: Kind::ReadyEarly, ..failure });
            }
            if failures.is_empty() && (status.is_ready() || demand == Demand::Honest) {
                return Ok(());
            }
            if began.elapsed() > PATIENCE && earlier.is_empty() && failures.is_empty() {
                return Err(Verdict::new(Kind::NeverReady, "status", status));
            }
            self.drop_differing_leftovers(setup, &status).await;
            must_read = !failures.is_empty();
            earlier = failures;
            sleep(pause).await;
            pause = LONGEST_PAUSE.min(2 * pause);
        }
    }

    /// Returns what status said, and what failed although status vouched for it. Wrong answers are
    /// pronounced at once. Without `must_read`, a network that is not ready is left alone.
    async fn round(
        &self,
        setup: &Setup,
        must_read: bool,
    ) -> Result<(Status, Vec<Verdict>), Verdict> {
        self.client.settle().await?;
        let model = self.client.model.borrow().clone();
        let printed = self.network.status().await;
        let printed =
            printed.map_err(|error| Verdict::new(Kind::CommandFailed, "status", error))?;
        let status = Status::read(&printed, model.height());
        let mut found = Vec::new();
        if must_read || status.is_ready() {
            found = self.read_all(setup, &model, &status).await;
        }
        if status.is_ready() {
            found.extend(self.commit_all(&model).await);
            let proved = within(PATIENCE, self.prove(&model)).await;
            found.extend(
                proved.err().map(|error| Verdict::new(Kind::ProofFailed, ORG2_PEER, error)),
            );
        } else {
            eprintln!("status: {status}");
        }
        let mut failures = Vec::new();
        for verdict in found {
            if matches!(verdict.kind, Kind::WrongAnswer | Kind::WrongOrder) {
                self.pronounce(verdict);
            } else if !self.has_pronounced(verdict.kind) {
                failures.push(verdict);
            }
        }
        if let Some(first) = failures.first() {
            eprintln!("failed: {first}");
        }
        Ok((status, failures))
    }

    async fn read_all(&self, setup: &Setup, model: &Model, status: &Status) -> Vec<Verdict> {
        let clients = self.network.clients();
        let peers = clients.peers.iter();
        let peers = peers.map(|(node, peer)| self.reader(model, status, node).of_peer(peer, setup));
        let orderers = clients.orderers.iter();
        let orderers =
            orderers.map(|(node, orderer)| self.reader(model, status, node).of_orderer(orderer));
        let (of_peers, of_orderers) = join(join_all(peers), join_all(orderers)).await;
        of_peers.into_iter().chain(of_orderers).flatten().collect()
    }

    fn reader<'b>(&'b self, model: &'b Model, status: &Status, node: &'b Node) -> Reader<'b> {
        Reader { network: self.network, model, node, is_ready: status.is_ready_at(&node.name) }
    }

    /// Every peer endorses a query's rows together with the other organization, and then every
    /// organization commits a write.
    async fn commit_all(&self, model: &Model) -> Vec<Verdict> {
        let clients = self.network.clients();
        let mut outcomes = Vec::new();
        for (node, peer) in &clients.peers {
            outcomes.push((node.name.as_str(), within(PATIENCE, self.report(peer, model)).await));
        }
        for name in [ORG1_PEERS[0], ORG2_PEER] {
            let write = self.client.writes.borrow_mut().public_put();
            let committed =
                within(PATIENCE, self.client.commit(clients.peer(name), write, &[])).await;
            outcomes.push((name, committed.map(drop)));
        }
        let verdicts = outcomes.into_iter().filter_map(|(name, outcome)| {
            let error = format!("{:#}", outcome.err()?);
            let is_mismatch = error.contains("ProposalResponsePayloads do not match");
            let kind = if is_mismatch { Kind::EndorsementsDiffer } else { Kind::CommitFailed };
            Some(Verdict::new(kind, name, error))
        });
        verdicts.collect()
    }

    async fn report(&self, peer: &Peer, model: &Model) -> anyhow::Result<()> {
        let write = self.client.writes.borrow_mut().report();
        let question = Question::Query(write.query.clone().unwrap());
        let expected = model.answer(&Read { collection: None, question });
        let result = self.client.commit(peer, write, &MSP_IDS).await?;
        let rows: Answer = serde_json::from_slice(&result)?;
        ensure!(rows == expected, "it returns {rows:?} instead of {expected:?}");
        Ok(())
    }

    /// Proves the oldest write that a peer of each organization has.
    async fn prove(&self, model: &Model) -> anyhow::Result<()> {
        let first = self.network.first_block_of(ORG1).await?;
        let Some(commit) = model.commits_from(first).first() else { return Ok(()) };
        // A gateway begins with each peer of the channel in turn, and one proof takes one turn.
        let clients = self.network.clients();
        let gateway = clients.peer(ORG2_PEER).gateway(&self.network.channel);
        for _ in &clients.peers {
            let statement = Call::new("qscc", "GetTransactionProof", [CHANNEL, commit.id.as_str()]);
            gateway.evaluate(statement.endorsed_by([MSP_IDS[0]])).await?;
        }
        self.network.ask(&["proof", "tx", commit.id.as_str(), "--org", ORG2]).await?;
        Ok(())
    }

    /// Follows the advice of status, as an administrator would.
    async fn drop_differing_leftovers(&self, setup: &Setup, status: &Status) {
        let packaged = setup.indexes();
        let indexes = self.client.model.borrow().indexes.clone();
        for index in indexes.iter().filter(|index| !packaged.contains(*index)) {
            let name = index.name();
            if !status.says_differs(&name) {
                continue;
            }
            match self.network.ask(&["index", "drop", name.as_str()]).await {
                Ok(_) => {
                    self.client.model.borrow_mut().indexes.remove(index);
                }
                Err(error) => eprintln!("failed to drop {name}: {error:#}"),
            }
        }
    }

    async fn pronounce_lasting(&self, failures: Vec<Verdict>) {
        for mut failure in failures {
            if failure.kind == Kind::PrivateUnreported {
                let gauges = self.network.gauges(&failure.subject, ["private_data_lacking"]).await;
                if gauges.is_ok_and(|[lacking]| lacking > 0) {
                    failure.kind = Kind::PrivateStuck;
                }
            }
            self.pronounce(failure);
        }
    }

    fn has_pronounced(&self, kind: Kind) -> bool {
        self.verdicts.borrow().iter().any(|verdict| verdict.kind == kind)
    }
}
