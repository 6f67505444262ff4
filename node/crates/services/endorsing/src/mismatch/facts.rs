//! An endorser's answer as a map from subjects to facts, so that answers compare subject by subject.

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_ledger::rwset::{CollectionRwSet, NsRwSet, TxRwSet, is_delete};
use weft_ledger::state::metadata::VALIDATION_PARAMETER;
use weft_msp::policy::dsl;
use weft_protos::ext::decode;
use weft_protos::kvrwset::range_query_info::ReadsInfo;
use weft_protos::kvrwset::{KvMetadataEntry, RangeQueryInfo, Version};
use weft_protos::peer::{ChaincodeAction, ChaincodeEvent, ProposalResponsePayload};

/// A part of an answer. The order is that of a report.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    ChaincodeVersion,
    Write(Key),
    Metadata(Key),
    Result,
    Status,
    EventName,
    EventPayload,
    Read(Key),
    /// A key that a range query has found.
    Found(Key),
    Range {
        chaincode: String,
        start: String,
        end: String,
    },
}

/// A key of the state.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key {
    Public { chaincode: String, key: String },
    Private { chaincode: String, collection: String, hash: Bytes },
}

/// The content of an answer for one subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Fact {
    /// Bytes that the contract has chosen.
    Value(Bytes),
    /// Text of the peer's, which reveals no value.
    Label(String),
    /// The hash of a private value.
    Hash(Bytes),
    Deleted,
    Purged,
    /// Block and position of the transaction that wrote the key; `None` if the key is absent.
    Version(Option<(u64, u64)>),
    /// The results of a range query: their number, or the hashes that stand for many.
    Range {
        count: usize,
        hashes: Vec<Bytes>,
        is_exhausted: bool,
    },
}

pub(super) type Facts = BTreeMap<Subject, Fact>;

/// The facts of an encoded `ProposalResponsePayload`; `None` if it is malformed.
pub(super) fn read(payload: &Bytes) -> Option<Facts> {
    let payload: ProposalResponsePayload = decode("response payload", payload.clone()).ok()?;
    let action: ChaincodeAction = decode("chaincode action", payload.extension).ok()?;
    let response = action.response.unwrap_or_default();
    let status = format!("{} {}", response.status, response.message);
    let mut facts = Facts::from([
        (Subject::ChaincodeVersion, Fact::Label(action.chaincode_id.unwrap_or_default().version)),
        (Subject::Result, Fact::Value(response.payload)),
        (Subject::Status, Fact::Value(status.into())),
    ]);
    if !action.events.is_empty() {
        let event: ChaincodeEvent = decode("chaincode event", action.events).ok()?;
        facts.insert(Subject::EventName, Fact::Value(event.event_name.into()));
        facts.insert(Subject::EventPayload, Fact::Value(event.payload));
    }
    for part in TxRwSet::parse(action.results).ok()?.namespaces {
        add_namespace(&mut facts, part);
    }
    Some(facts)
}

fn add_namespace(facts: &mut Facts, part: NsRwSet) {
    let chaincode = part.namespace;
    let key = |key: String| Key::Public { chaincode: chaincode.clone(), key };
    for read in part.public.reads {
        facts.insert(Subject::Read(key(read.key)), version(read.version));
    }
    for write in part.public.writes {
        let fact = if is_delete(&write) { Fact::Deleted } else { Fact::Value(write.value) };
        facts.insert(Subject::Write(key(write.key)), fact);
    }
    for write in part.public.metadata_writes {
        facts.insert(Subject::Metadata(key(write.key)), metadata(&write.entries));
    }
    for range in part.public.range_queries_info {
        add_range(facts, &chaincode, range);
    }
    for collection in part.collections {
        add_collection(facts, &chaincode, collection);
    }
}

fn add_range(facts: &mut Facts, chaincode: &str, range: RangeQueryInfo) {
    let (found, hashes) = match range.reads_info {
        Some(ReadsInfo::RawReads(found)) => (found.kv_reads, Vec::new()),
        Some(ReadsInfo::ReadsMerkleHashes(summary)) => (Vec::new(), summary.max_level_hashes),
        None => (Vec::new(), Vec::new()),
    };
    facts.insert(
        Subject::Range {
            chaincode: chaincode.to_owned(),
            start: range.start_key,
            end: range.end_key,
        },
        Fact::Range { count: found.len(), hashes, is_exhausted: range.itr_exhausted },
    );
    for read in found {
        let key = Key::Public { chaincode: chaincode.to_owned(), key: read.key };
        facts.insert(Subject::Found(key), version(read.version));
    }
}

fn add_collection(facts: &mut Facts, chaincode: &str, part: CollectionRwSet) {
    let collection = part.collection;
    let key = |hash: Bytes| Key::Private {
        chaincode: chaincode.to_owned(),
        collection: collection.clone(),
        hash,
    };
    for read in part.hashed.hashed_reads {
        facts.insert(Subject::Read(key(read.key_hash)), version(read.version));
    }
    for write in part.hashed.hashed_writes {
        let fact = match (write.is_purge, write.is_delete) {
            (true, _) => Fact::Purged,
            (false, true) => Fact::Deleted,
            (false, false) => Fact::Hash(write.value_hash),
        };
        facts.insert(Subject::Write(key(write.key_hash)), fact);
    }
    for write in part.hashed.metadata_writes {
        facts.insert(Subject::Metadata(key(write.key_hash)), metadata(&write.entries));
    }
}

fn version(version: Option<Version>) -> Fact {
    Fact::Version(version.map(|version| (version.block_num, version.tx_num)))
}

fn metadata(entries: &[KvMetadataEntry]) -> Fact {
    let text = |entry: &KvMetadataEntry| {
        let policy = (entry.name == VALIDATION_PARAMETER)
            .then(|| decode("key policy", entry.value.clone()).ok());
        match policy.flatten() {
            Some(policy) => format!("policy {}", dsl::describe(&policy)),
            None => format!("{} = {}", entry.name, entry.value.escape_ascii()),
        }
    };
    let entries: Vec<String> = entries.iter().map(text).collect();
    if entries.is_empty() { Fact::Deleted } else { Fact::Value(entries.join(", ").into()) }
}
