//! The collections of every chaincode definition that was ever committed. Fabric's peers need them
//! to reconcile private data.
//!
//! The ledger has no index of them. But the commit of a definition reads the sequence of the one
//! before it, so the versions in the read sets lead from the newest definition to the first.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message as _;
use weft_ledger::base::LedgerView;
use weft_ledger::kv::column::{STATE, StateKey, place_of};
use weft_ledger::{BlockStore, Version};
use weft_protos::lifecycle::{StateData, state_data};
use weft_types::BlockNumber;
use weft_validation::Recorded;
use weft_validation::lifecycle::NAMESPACE;
use weft_validation::lifecycle::layout::{self, NAMESPACES, SEQUENCE, field_key};

use super::output::Output;
use super::state::records;
use crate::error::SnapshotError;
use crate::layout::{COLLECTIONS, collections_key};

pub(super) fn write(view: &LedgerView, output: &mut Output<'_>) -> Result<(), SnapshotError> {
    let history = history(view)?;
    if history.is_empty() {
        return Ok(());
    }
    let mut files = output.begin(COLLECTIONS)?;
    files.counts.number(history.len() as u64);
    for (key, package) in history {
        files.data.bytes(&key)?;
        files.data.bytes(&package)?;
    }
    output.finish(files)
}

fn history(view: &LedgerView) -> Result<BTreeMap<Vec<u8>, Bytes>, SnapshotError> {
    let blocks = view.ledger.blocks();
    let inherited = blocks.base().map(|base| base.collections.as_slice()).unwrap_or_default();
    let mut history: BTreeMap<Vec<u8>, Bytes> = (inherited.iter())
        .map(|old| (collections_key(&old.chaincode, old.block), old.package.clone()))
        .collect();
    for record in records(&*view.store, STATE.raw(), StateKey::prefix(NAMESPACE)) {
        let (key, sequence) = record?;
        let Some(chaincode) = chaincode_of_sequence(&key) else { continue };
        let own = inherited.iter().filter(|old| old.chaincode == chaincode);
        let mut package = own.max_by_key(|old| old.block).map(|old| old.package.clone());
        for commit in commits(blocks, chaincode, sequence.version)?.into_iter().rev() {
            package = commit.package.or(package);
            if let Some(package) = package.clone().filter(|package| !package.is_empty()) {
                history.insert(collections_key(chaincode, commit.block), package);
            }
        }
    }
    Ok(history)
}

fn chaincode_of_sequence(key: &[u8]) -> Option<&str> {
    let key = str::from_utf8(key).ok()?;
    key.split('/').nth(2).filter(|chaincode| key == field_key(NAMESPACES, chaincode, SEQUENCE))
}

/// The commit of a definition.
struct Commit {
    block: BlockNumber,
    /// Its collections, unless they stayed as they were.
    package: Option<Bytes>,
}

/// A chaincode's commits since the ledger's base, newest first.
fn commits(
    blocks: &BlockStore,
    chaincode: &str,
    newest: Version,
) -> Result<Vec<Commit>, SnapshotError> {
    let sequence_key = field_key(NAMESPACES, chaincode, SEQUENCE);
    let package_key = field_key(NAMESPACES, chaincode, layout::COLLECTIONS);
    let mut commits = Vec::new();
    let mut next = Some(newest);
    while let Some(version) = next.filter(|version| version.block >= blocks.first_committed()) {
        let envelope = blocks.envelope(version.block, place_of(version))?;
        let recorded = Recorded::read(blocks.suite(), envelope);
        let part = recorded.as_ref().and_then(|recorded| recorded.rwset.namespace(NAMESPACE));
        let part = part.ok_or_else(|| {
            SnapshotError::corrupt(format!("transaction {version} defines no chaincode"))
        })?;
        let written = part.public.writes.iter().find(|write| write.key == package_key);
        let package = written.map(|write| field_bytes(write.value.clone()));
        commits.push(Commit { block: version.block, package });
        let read = part.public.reads.iter().find(|read| read.key == sequence_key);
        next = read.and_then(|read| read.version.as_ref()).map(Version::from_proto);
        next = next.filter(|earlier| *earlier < version);
    }
    Ok(commits)
}

/// A malformed field defines no collection that validation would use.
fn field_bytes(stored: Bytes) -> Bytes {
    match StateData::decode(stored).ok().and_then(|field| field.r#type) {
        Some(state_data::Type::Bytes(bytes)) => bytes,
        _ => Bytes::new(),
    }
}
