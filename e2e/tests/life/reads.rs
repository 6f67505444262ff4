//! Asks one node for every kind of read, and compares its answers with the model.
//!
//! A wrong answer is always a fault. An error is one if status says that the node is ready, unless the
//! read needs a block from before the peer's snapshot.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::pin::pin;
use std::time::Duration;

use futures::TryStreamExt;
use tokio::time::timeout;
use weft_client::{Block, Blocks, ClientError, Orderer, Peer, Position, TxId, ValidationCode};
use weft_e2e::script::{Answer, Question, READ, Read};
use weft_local::nodes::Node;
use weft_model::NodeKind;
use weft_model::text::report;
use weft_protos::orderer::{SeekPosition, SeekSpecified, seek_position};
use weft_types::block::metadata;

use super::manifest::CHAINCODE;
use super::model::{Commit, Model};
use super::network::Network;
use super::story::{ORG1, OWN, RANK, SIZE, Setup};
use super::verdict::{Kind, Verdict};
use super::writes::{KEYS, RANGE, query};

const READ_TIMEOUT: Duration = Duration::from_secs(20);

pub struct Reader<'a> {
    pub network: &'a Network,
    pub model: &'a Model,
    pub node: &'a Node,
    pub is_ready: bool,
}

enum Flaw {
    Wrong(String),
    /// The right rows in another order, which a peer may give while status warns of its indexes.
    Order(String),
    Refused(String),
}

impl From<ClientError> for Flaw {
    fn from(error: ClientError) -> Flaw {
        Flaw::Refused(report(&error))
    }
}

impl Reader<'_> {
    pub async fn of_orderer(self, orderer: &Orderer) -> Vec<Verdict> {
        let delivered = async {
            let blocks = orderer.blocks(&self.network.channel, Position::Block(0)).await?;
            self.chain(blocks, 0).await
        };
        Vec::from_iter(self.judge("Deliver", true, bounded(delivered).await))
    }

    pub async fn of_peer(self, peer: &Peer, setup: &Setup) -> Vec<Verdict> {
        let first = match self.network.first_block(peer).await {
            Ok(first) => first,
            Err(error) => {
                let refused = Err(Flaw::Refused(format!("{error:#}")));
                return Vec::from_iter(self.judge("its height", true, refused));
            }
        };
        let mut verdicts = self.contract(peer, self.state_reads(setup), true).await;
        let histories = KEYS.map(|key| read(None, Question::History(key.to_owned())));
        verdicts.extend(self.contract(peer, histories.to_vec(), first == 0).await);
        for start in BTreeSet::from([0, first]) {
            let is_owed = start == first;
            let blocks = bounded(self.delivered(peer, start)).await;
            verdicts.extend(self.judge(&format!("Deliver from {start}"), is_owed, blocks));
            let events = bounded(self.events(peer, start)).await;
            verdicts.extend(self.judge(&format!("events from {start}"), is_owed, events));
        }
        let commits = &self.model.commits;
        for commit in [commits.first(), commits.last()].into_iter().flatten() {
            let found = bounded(self.transaction(peer, commit)).await;
            let what = format!("the transaction in block {}", commit.block);
            verdicts.extend(self.judge(&what, commit.block >= first, found));
        }
        verdicts
    }

    fn state_reads(&self, setup: &Setup) -> Vec<Read> {
        let mut reads = Vec::new();
        for space in setup.spaces() {
            let keys = || KEYS.into_iter().map(str::to_owned);
            let mut questions: Vec<Question> = keys().map(Question::Policy).collect();
            if space.is_some() {
                questions.extend(keys().map(Question::Hash));
            }
            if space != Some(OWN) || self.node.organization == ORG1 {
                questions.extend(keys().map(Question::Value));
                questions.push(Question::Range(RANGE.0.to_owned(), RANGE.1.to_owned()));
                questions.extend([SIZE, RANK].map(|field| Question::Query(query(field, false))));
            }
            reads.extend(questions.into_iter().map(|question| read(space, question)));
        }
        let public = self.model.indexes.iter().filter(|index| index.collection.is_none());
        reads.extend(public.map(|index| read(None, Question::Query(query(index.field, true)))));
        reads
    }

    /// Reads by one proposal to the peer's endorser, for which no other peer can answer.
    async fn contract(&self, peer: &Peer, reads: Vec<Read>, is_owed: bool) -> Vec<Verdict> {
        let script = serde_json::to_vec(&reads).unwrap();
        let call = peer.call(Some(&self.network.channel), CHAINCODE, READ, script.into());
        let answers: Vec<Answer> = match bounded(async { call.await.map_err(Flaw::from) }).await {
            Ok(answers) => serde_json::from_slice(&answers).unwrap(),
            Err(flaw) => return Vec::from_iter(self.judge("a proposal", is_owed, Err(flaw))),
        };
        assert_eq!(answers.len(), reads.len());
        let verdicts = reads.iter().zip(answers).filter_map(|(read, answer)| {
            self.judge(&format!("{read:?}"), is_owed, self.compare(read, answer))
        });
        verdicts.collect()
    }

    fn compare(&self, read: &Read, answer: Answer) -> Result<(), Flaw> {
        let expected = self.model.answer(read);
        let is_unsorted = matches!(&read.question, Question::Query(query) if !query.is_sorted);
        match (answer, expected) {
            (Answer::Refused(error), _) => Err(Flaw::Refused(error)),
            (Answer::Rows(rows), Answer::Rows(expected)) if is_unsorted && rows != expected => {
                same(BTreeSet::from_iter(&rows), BTreeSet::from_iter(&expected))?;
                same(rows.len(), expected.len())?;
                Err(Flaw::Order(format!("{rows:?} instead of {expected:?}")))
            }
            (answer, expected) => same(answer, expected),
        }
    }

    async fn delivered(&self, peer: &Peer, start: u64) -> Result<(), Flaw> {
        if start >= self.model.height() {
            return Ok(());
        }
        self.chain(peer.blocks(&self.network.channel, Position::Block(start)).await?, start).await
    }

    async fn chain(&self, mut blocks: Blocks, start: u64) -> Result<(), Flaw> {
        for number in start..self.model.height() {
            self.block(&blocks.next().await?, number)?;
        }
        Ok(())
    }

    /// Orderers sign their own copies, and have no validation codes.
    fn block(&self, block: &Block, number: u64) -> Result<(), Flaw> {
        let expected = &self.model.chain[number as usize];
        let codes = |block: &Block| metadata::filter(block).map(|codes| codes.into_bytes());
        let has_codes = self.node.kind == NodeKind::Orderer || codes(block) == codes(expected);
        if block.header == expected.header && block.data == expected.data && has_codes {
            return Ok(());
        }
        Err(Flaw::Wrong(format!("another block {number}")))
    }

    async fn events(&self, peer: &Peer, start: u64) -> Result<(), Flaw> {
        let mut expected = self.model.commits_from(start).iter().peekable();
        if expected.peek().is_none() {
            return Ok(());
        }
        let position = seek_position::Type::Specified(SeekSpecified { number: start });
        let position = SeekPosition { r#type: Some(position) };
        let gateway = peer.gateway(&self.network.channel);
        let mut responses = pin!(gateway.chaincode_events(CHAINCODE, Some(position)).await?);
        while expected.peek().is_some() {
            let response = responses.try_next().await?;
            let response = response.ok_or_else(|| Flaw::Wrong("the stream ends".to_owned()))?;
            let block = response.block_number;
            for event in response.events {
                let found = Commit { id: event.tx_id, block, event: event.event_name };
                same(Some(&found), expected.next())?;
            }
        }
        Ok(())
    }

    async fn transaction(&self, peer: &Peer, commit: &Commit) -> Result<(), Flaw> {
        let channel = &self.network.channel;
        self.block(&peer.block(channel, commit.block).await?, commit.block)?;
        self.block(&peer.block_of(channel, &commit.id).await?, commit.block)?;
        let id: TxId = commit.id.parse().unwrap();
        let status = peer.gateway(channel).commit_status(&id).await?;
        same(status, (ValidationCode::Valid, commit.block))
    }

    fn judge(&self, what: &str, is_owed: bool, outcome: Result<(), Flaw>) -> Option<Verdict> {
        let (kind, detail) = match outcome.err()? {
            Flaw::Wrong(detail) => (Kind::WrongAnswer, detail),
            Flaw::Order(detail) if self.is_ready => (Kind::WrongOrder, detail),
            Flaw::Refused(error) if self.is_ready && is_owed => (kind_of(&error), error),
            Flaw::Order(_) | Flaw::Refused(_) => return None,
        };
        Some(Verdict::new(kind, &self.node.name, format!("{what}: {detail}")))
    }
}

fn kind_of(error: &str) -> Kind {
    if error.contains("matching public hash version is not available") {
        Kind::PrivateUnreported
    } else if error.contains("archive") || error.contains("SERVICE_UNAVAILABLE") {
        // The status is all that Deliver says of an archived block.
        Kind::ArchiveUnreported
    } else {
        Kind::ReadFailed
    }
}

fn read(collection: Option<&str>, question: Question) -> Read {
    Read { collection: collection.map(str::to_owned), question }
}

fn same<T: Debug + PartialEq>(found: T, expected: T) -> Result<(), Flaw> {
    if found == expected {
        return Ok(());
    }
    Err(Flaw::Wrong(format!("{found:?} instead of {expected:?}")))
}

async fn bounded<T>(read: impl Future<Output = Result<T, Flaw>>) -> Result<T, Flaw> {
    let answer = timeout(READ_TIMEOUT, Box::pin(read)).await;
    answer.unwrap_or_else(|_| Err(Flaw::Refused(format!("no answer in {READ_TIMEOUT:?}"))))
}
