//! What every peer must answer. Pure.
//!
//! The model takes the effect of a write from the client that sent it. From the ledger it takes only
//! the order of the transactions and which of them are valid, and that must agree with every
//! acknowledgement.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use weft_crypto::Suite;
use weft_e2e::script::{Answer, Change, Query, Question, Read, Write, policy_of};
use weft_protos::common::Block;
use weft_types::ParsedEnvelope;
use weft_types::block::{metadata, transactions};

use super::story::Index;
use super::verdict::{Kind, Verdict};

#[derive(Clone)]
pub struct Model {
    suite: Suite,
    /// The writes that an orderer may have got and that are not in `commits`, by their ids.
    sent: BTreeMap<String, Write>,
    /// The block of each acknowledged write.
    acknowledged: BTreeMap<String, u64>,
    /// By collection and key.
    state: BTreeMap<(Option<String>, String), Entry>,
    /// Ids and values of each public key's writes, the oldest first.
    histories: BTreeMap<String, Vec<(String, Option<String>)>>,
    /// The indexes of every package so far, unless they were dropped.
    pub indexes: BTreeSet<Index>,
    pub commits: Vec<Commit>,
    pub chain: Vec<Block>,
}

/// A valid write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Commit {
    pub id: String,
    pub block: u64,
    pub event: String,
}

#[derive(Clone, Default)]
struct Entry {
    value: String,
    policy: Option<Vec<u8>>,
}

impl Model {
    pub fn new(suite: Suite) -> Model {
        Model {
            suite,
            sent: BTreeMap::new(),
            acknowledged: BTreeMap::new(),
            state: BTreeMap::new(),
            histories: BTreeMap::new(),
            indexes: BTreeSet::new(),
            commits: Vec::new(),
            chain: Vec::new(),
        }
    }

    pub fn on_send(&mut self, id: String, write: Write) {
        self.sent.insert(id, write);
    }

    pub fn on_acknowledgement(&mut self, id: String, block: u64) {
        self.acknowledged.insert(id, block);
    }

    /// Takes a peer's next block.
    pub fn on_block(&mut self, block: Block) {
        let codes = metadata::filter(&block);
        for (index, raw) in transactions(&block).iter().enumerate() {
            let id = ParsedEnvelope::parse(raw.clone()).unwrap().header().tx_id_text(self.suite);
            if codes.as_ref().is_some_and(|codes| codes.is_valid(index))
                && let Some(write) = self.sent.remove(&id)
            {
                self.apply(id, write);
            }
        }
        self.chain.push(block);
    }

    pub fn height(&self) -> u64 {
        self.chain.len() as u64
    }

    /// Checks that the chain has every acknowledged write, where the client was told.
    pub fn check_acknowledgements(&self) -> Result<(), Verdict> {
        for (id, block) in &self.acknowledged {
            if !self.commits.iter().any(|commit| commit.id == *id && commit.block == *block) {
                let detail =
                    format!("it was acknowledged in block {block}, and is not valid there");
                return Err(Verdict::new(Kind::LostWrite, id, detail));
            }
        }
        Ok(())
    }

    /// The writes from a block on.
    pub fn commits_from(&self, block: u64) -> &[Commit] {
        &self.commits[self.commits.partition_point(|commit| commit.block < block)..]
    }

    pub fn answer(&self, read: &Read) -> Answer {
        let collection = read.collection.as_deref();
        let entry = |key: &str| self.state.get(&(read.collection.clone(), key.to_owned()));
        match &read.question {
            Question::Value(key) => Answer::Value(entry(key).map(|entry| entry.value.clone())),
            Question::Hash(key) => Answer::Bytes(
                entry(key).map(|entry| self.suite.hash(entry.value.as_bytes()).to_vec()),
            ),
            Question::Policy(key) => {
                Answer::Bytes(entry(key).and_then(|entry| entry.policy.clone()))
            }
            Question::History(key) => {
                let writes = self.histories.get(key).into_iter().flatten();
                Answer::History(writes.rev().cloned().collect())
            }
            Question::Range(start, end) => {
                let mut rows = self.rows(collection);
                rows.retain(|(key, _)| start <= key && key < end);
                Answer::Rows(rows)
            }
            Question::Query(query) => Answer::Rows(self.matches(collection, query)),
        }
    }

    fn apply(&mut self, id: String, write: Write) {
        for (key, change) in write.changes {
            let name = (write.collection.clone(), key.clone());
            let value = match change {
                Change::Put(value) => {
                    self.state.entry(name).or_default().value.clone_from(&value);
                    Some(value)
                }
                Change::Delete | Change::Purge => {
                    self.state.remove(&name);
                    None
                }
                Change::Protect(msp_ids) => {
                    // An absent key takes no policy, and a policy is no part of a history.
                    if let Some(entry) = self.state.get_mut(&name) {
                        entry.policy = Some(policy_of(&msp_ids).to_bytes().to_vec());
                    }
                    continue;
                }
            };
            if write.collection.is_none() {
                self.histories.entry(key).or_default().push((id.clone(), value));
            }
        }
        let block = self.height();
        self.commits.push(Commit { id, block, event: write.event });
    }

    /// In the order of the keys.
    fn rows(&self, collection: Option<&str>) -> Vec<(String, String)> {
        let entries = self.state.iter().filter(|((name, _), _)| name.as_deref() == collection);
        entries.map(|((_, key), entry)| (key.clone(), entry.value.clone())).collect()
    }

    /// In the order of the field's index, if there is one.
    fn matches(&self, collection: Option<&str>, query: &Query) -> Vec<(String, String)> {
        let number = |value: &str| {
            let document: Value = serde_json::from_str(value).unwrap();
            document[&query.field].as_u64()
        };
        let mut rows = self.rows(collection);
        rows.retain(|(_, value)| number(value) > Some(query.above));
        if self
            .indexes
            .iter()
            .any(|index| index.collection == collection && query.field == index.field)
        {
            rows.sort_by_key(|(_, value)| number(value));
        }
        if query.is_sorted {
            rows.reverse();
        }
        rows
    }
}
