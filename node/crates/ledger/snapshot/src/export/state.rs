//! The public state and the hashes of private state, by namespace and key in byte order.

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_ledger::Version;
use weft_ledger::base::LedgerView;
use weft_ledger::kv::column::{HashKey, KeyError, PrivateKey, STATE, STATE_HASHES, StateKey};
use weft_ledger::kv::{Column, Direction, Entries, KeyRange, KvRead, Value as _};
use weft_ledger::state::VersionedValue;

use super::output::{Files, Output};
use crate::error::SnapshotError;
use crate::layout::{CONFIG_KEY, HASHES, HASHES_INFIX, PUBLIC, StateRecord};

/// Records that are read at once. Values can be large.
const CHUNK: usize = 128;

type Record = Result<(Bytes, VersionedValue), SnapshotError>;

pub(super) fn write_public(
    view: &LedgerView,
    output: &mut Output<'_>,
) -> Result<(), SnapshotError> {
    let store = &*view.store;
    let mut namespaces = namespaces(store, STATE.raw(), |stored| {
        let namespace = StateKey::decode(stored)?.namespace;
        Ok((namespace.to_owned(), StateKey::prefix(namespace)))
    })?;
    namespaces.remove("");
    let mut files = output.begin(PUBLIC)?;
    files.counts.number(namespaces.len() as u64 + 1);
    write_namespace(&mut files, "", nameless_records(view)?.into_iter().map(Ok))?;
    for (name, prefix) in namespaces {
        write_namespace(&mut files, &name, records(store, STATE.raw(), prefix))?;
    }
    output.finish(files)
}

pub(super) fn write_hashes(
    view: &LedgerView,
    output: &mut Output<'_>,
) -> Result<(), SnapshotError> {
    let store = &*view.store;
    let namespaces = namespaces(store, STATE_HASHES.raw(), |stored| {
        let HashKey { namespace, collection, .. } = HashKey::decode(stored)?;
        let name = format!("{namespace}{HASHES_INFIX}{collection}");
        Ok((name, PrivateKey::prefix(namespace, collection)))
    })?;
    if namespaces.is_empty() {
        return Ok(());
    }
    let mut files = output.begin(HASHES)?;
    files.counts.number(namespaces.len() as u64);
    for (name, prefix) in namespaces {
        write_namespace(&mut files, &name, records(store, STATE_HASHES.raw(), prefix))?;
    }
    output.finish(files)
}

/// The namespace in which Fabric keeps the config. Other keys can only have come with a snapshot.
fn nameless_records(view: &LedgerView) -> Result<BTreeMap<Bytes, VersionedValue>, SnapshotError> {
    let stored = records(&*view.store, STATE.raw(), StateKey::prefix(""));
    let mut all: BTreeMap<Bytes, VersionedValue> = stored.collect::<Result<_, _>>()?;
    let config = view.ledger.blocks().config_at(&view.tip)?;
    let version = Version::new(config.block, 0);
    let value = VersionedValue { value: config.envelope, metadata: Bytes::new(), version };
    all.insert(CONFIG_KEY.into(), value);
    Ok(all)
}

/// The prefix of each namespace's stored keys, by its name in a snapshot. The store sorts names by
/// their length first, so they are sorted again here.
fn namespaces(
    store: &dyn KvRead,
    column: Column,
    name_and_prefix: impl Fn(&[u8]) -> Result<(String, Vec<u8>), KeyError>,
) -> Result<BTreeMap<String, Vec<u8>>, SnapshotError> {
    let mut found = BTreeMap::new();
    let mut next = Some(Bytes::new());
    while let Some(start) = next {
        let first = store.scan(column, &KeyRange::from(start), Direction::Forward, 1)?.pop();
        let Some((stored, _)) = first else { break };
        let (name, prefix) = name_and_prefix(&stored).map_err(SnapshotError::corrupt)?;
        next = KeyRange::prefix(prefix.clone()).end;
        found.insert(name, prefix);
    }
    Ok(found)
}

/// The records whose stored keys begin with `prefix`, without it.
pub(super) fn records(
    store: &dyn KvRead,
    column: Column,
    prefix: Vec<u8>,
) -> impl Iterator<Item = Record> {
    let prefix_bytes = prefix.len();
    let entries = Entries::new(store, column, KeyRange::prefix(prefix), Direction::Forward, CHUNK);
    entries.map(move |entry| {
        let (key, stored) = entry?;
        let value = VersionedValue::from_stored(stored)
            .map_err(|part| SnapshotError::corrupt(format!("the {part} of a key is malformed")))?;
        Ok((key.slice(prefix_bytes..), value))
    })
}

fn write_namespace(
    files: &mut Files<'_>,
    name: &str,
    records: impl Iterator<Item = Record>,
) -> Result<(), SnapshotError> {
    let mut count = 0;
    for record in records {
        let (key, VersionedValue { value, metadata, version }) = record?;
        let mut ordered = Vec::new();
        version.append_ordered(&mut ordered);
        files.data.message(&StateRecord { key, value, metadata, version: ordered.into() })?;
        count += 1;
    }
    files.counts.bytes(name.as_bytes())?;
    files.counts.number(count);
    Ok(())
}
