//! The written keys beside their present values, as far as the caller may read them.
//!
//! No contract checks these reads. So they show only what Deliver or `qscc/QueryState` would give
//! the caller: present values need one of those two rights, and private keys and values also the
//! collection's policy.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use weft_config::Bundle;
use weft_endorsing::acl::{Acl, EVENT_BLOCK};
use weft_endorsing::syscc::QSCC;
use weft_ledger::rwset::{CollectionRwSet, NsRwSet, TxRwSet, is_delete, is_hash_delete};
use weft_ledger::state::metadata::{self, Metadata, VALIDATION_PARAMETER};
use weft_ledger::state::{KvState, StateReader, VersionedValue};
use weft_msp::Authenticated;
use weft_msp::policy::dsl;
use weft_protos::dryrun::value::Known;
use weft_protos::dryrun::{Change, MetadataChange, Value};
use weft_protos::ext::decode;
use weft_protos::kvrwset::{KvMetadataEntry, KvrwSet};
use weft_protos::names::QUERY_STATE;
use weft_protos::rwset::TxPvtReadWriteSet;
use weft_validation::collection;

use super::error::DryRunError;
use crate::endorser::admission::Admitted;

/// Counts bytes of the answer, and fails when there are too many.
type Hold<'a> = &'a dyn Fn(usize) -> Result<(), DryRunError>;

const ABSENT: Known = Known::IsAbsent(true);
const WITHHELD: Known = Known::IsWithheld(true);

/// Reads the snapshot of a simulation for its caller. Its methods block.
pub(super) struct Reader<'a> {
    bundle: &'a Bundle,
    state: &'a KvState,
    caller: &'a Authenticated,
    may_read_ledger: bool,
}

/// What a transaction writes to one key.
#[derive(Default)]
struct Written<'a> {
    /// The value, or the hash of a private one.
    value: Option<Known>,
    metadata: Option<&'a [KvMetadataEntry]>,
    is_purge: bool,
}

/// Private keys by their hash, each with its value if that is written.
type PrivateKeys = BTreeMap<Bytes, (String, Option<Bytes>)>;

impl<'a> Reader<'a> {
    pub(super) fn new(
        acl: &Acl,
        bundle: &'a Bundle,
        state: &'a KvState,
        admitted: &'a Admitted,
    ) -> Self {
        let caller = &admitted.creator;
        let may_use = |resource| acl.check_authenticated(bundle, resource, caller, admitted.now);
        let query_state = format!("{QSCC}/{QUERY_STATE}");
        let may_read_ledger = may_use(EVENT_BLOCK).is_ok() || may_use(&query_state).is_ok();
        Self { bundle, state, caller, may_read_ledger }
    }

    pub(super) fn changes(
        &self,
        rwset: &TxRwSet,
        private: Option<&TxPvtReadWriteSet>,
        hold: Hold<'_>,
    ) -> Result<Vec<Change>, DryRunError> {
        let mut changes = Vec::new();
        let mut add = |change: Change| {
            hold(prost::Message::encoded_len(&change))?;
            changes.push(change);
            Ok::<(), DryRunError>(())
        };
        for part in &rwset.namespaces {
            for (key, written) in public_writes(part) {
                add(self.public_change(&part.namespace, key, written)?)?;
            }
            for collection in &part.collections {
                let name = &collection.collection;
                let keys = self.private_keys(&part.namespace, name, private)?;
                for (hash, written) in self.hashed_writes(collection) {
                    let known = keys.get(hash);
                    add(self.private_change((&part.namespace, name), hash, known, written)?)?;
                }
            }
        }
        Ok(changes)
    }

    fn public_change(
        &self,
        chaincode: &str,
        key: &str,
        written: Written<'_>,
    ) -> Result<Change, DryRunError> {
        let present = self.state.get(chaincode, key).map_err(DryRunError::State)?;
        let before = present.as_ref().map_or(ABSENT, |present| Known::Plain(present.value.clone()));
        Ok(Change {
            chaincode: chaincode.to_owned(),
            key: key.to_owned(),
            ..self.change(present.as_ref(), before, written)?
        })
    }

    fn private_change(
        &self,
        (chaincode, collection): (&str, &str),
        hash: &Bytes,
        known: Option<&(String, Option<Bytes>)>,
        mut written: Written<'_>,
    ) -> Result<Change, DryRunError> {
        let present = self.state.get_hash(chaincode, collection, hash);
        let present = present.map_err(DryRunError::State)?;
        let mut before = present.as_ref().map_or(ABSENT, |hash| Known::Hash(hash.value.clone()));
        if let Some((key, value)) = known {
            let held = self.state.get_private(chaincode, collection, key);
            let version = present.as_ref().map(|hash| hash.version);
            // The peer may hold an older value than the one whose hash is on the ledger.
            let held =
                held.map_err(DryRunError::State)?.filter(|held| Some(held.version) == version);
            before = held.map_or(before, |held| Known::Plain(held.value));
            written.value = value.clone().map(Known::Plain).or(written.value);
        }
        Ok(Change {
            chaincode: chaincode.to_owned(),
            collection: collection.to_owned(),
            key: known.map(|(key, _)| key.clone()).unwrap_or_default(),
            key_hash: hash.clone(),
            ..self.change(present.as_ref(), before, written)?
        })
    }

    /// A change without its key.
    fn change(
        &self,
        present: Option<&VersionedValue>,
        before: Known,
        written: Written<'_>,
    ) -> Result<Change, DryRunError> {
        let stored = present.map(|present| metadata::parse(&present.metadata)).transpose();
        let stored = stored.map_err(DryRunError::Decode)?.unwrap_or_default();
        let metadata = written.metadata.map(|entries| self.metadata_changes(&stored, entries));
        Ok(Change {
            before: written.value.is_some().then(|| self.present(before)),
            after: written.value.map(|after| Value { known: Some(after) }),
            is_purge: written.is_purge,
            metadata: metadata.unwrap_or_default(),
            ..Change::default()
        })
    }

    /// A write of metadata replaces all its entries.
    fn metadata_changes(
        &self,
        stored: &Metadata,
        entries: &[KvMetadataEntry],
    ) -> Vec<MetadataChange> {
        let written: Metadata =
            entries.iter().map(|entry| (entry.name.clone(), entry.value.clone())).collect();
        let removed = stored.keys().filter(|_| self.may_read_ledger);
        let names: BTreeSet<&String> = written.keys().chain(removed).collect();
        let change = |name: &String| MetadataChange {
            name: name.clone(),
            before: Some(self.present(entry(name, stored.get(name)))),
            after: Some(Value { known: Some(entry(name, written.get(name))) }),
        };
        names.into_iter().map(change).collect()
    }

    fn present(&self, known: Known) -> Value {
        Value { known: Some(if self.may_read_ledger { known } else { WITHHELD }) }
    }

    /// The written keys of a collection; none unless the caller may read it.
    fn private_keys(
        &self,
        chaincode: &str,
        name: &str,
        private: Option<&TxPvtReadWriteSet>,
    ) -> Result<PrivateKeys, DryRunError> {
        let parts = private.iter().flat_map(|private| &private.ns_pvt_rwset);
        let parts = parts.filter(|part| part.namespace == chaincode);
        let mut parts = parts.flat_map(|part| &part.collection_pvt_rwset);
        let Some(part) = parts.find(|part| part.collection_name == name) else {
            return Ok(PrivateKeys::new());
        };
        let found = collection::find(self.state, self.bundle, chaincode, name);
        let found = found.map_err(DryRunError::Collection)?;
        let is_member = found.is_some_and(|found| found.admits(self.bundle.msps(), self.caller));
        if !is_member || !self.may_read_ledger {
            return Ok(PrivateKeys::new());
        }
        let writes: KvrwSet =
            decode("private writes", part.rwset.clone()).map_err(DryRunError::Decode)?;
        let with_metadata = writes.metadata_writes.into_iter().map(|write| (write.key, None));
        let with_value = writes.writes.into_iter().map(|write| {
            let value = (!is_delete(&write)).then_some(write.value);
            (write.key, value)
        });
        let hashed = |(key, value): (String, Option<Bytes>)| {
            (Bytes::from(self.state.suite().hash(key.as_bytes())), (key, value))
        };
        Ok(with_metadata.chain(with_value).map(hashed).collect())
    }

    fn hashed_writes<'b>(&self, part: &'b CollectionRwSet) -> BTreeMap<&'b Bytes, Written<'b>> {
        let mut all: BTreeMap<&Bytes, Written<'_>> = BTreeMap::new();
        for write in &part.hashed.hashed_writes {
            let written = all.entry(&write.key_hash).or_default();
            written.is_purge = write.is_purge;
            written.value = Some(match is_hash_delete(self.state.suite(), write) {
                true => ABSENT,
                false => Known::Hash(write.value_hash.clone()),
            });
        }
        for write in &part.hashed.metadata_writes {
            all.entry(&write.key_hash).or_default().metadata = Some(&write.entries);
        }
        all
    }
}

fn public_writes(part: &NsRwSet) -> BTreeMap<&str, Written<'_>> {
    let mut all: BTreeMap<&str, Written<'_>> = BTreeMap::new();
    for write in &part.public.writes {
        let value = if is_delete(write) { ABSENT } else { Known::Plain(write.value.clone()) };
        all.entry(&write.key).or_default().value = Some(value);
    }
    for write in &part.public.metadata_writes {
        all.entry(&write.key).or_default().metadata = Some(&write.entries);
    }
    all
}

/// An entry of metadata. An empty policy counts as none, as for the validator.
fn entry(name: &str, value: Option<&Bytes>) -> Known {
    match value {
        Some(value) if name != VALIDATION_PARAMETER => Known::Plain(value.clone()),
        Some(value) if !value.is_empty() => match decode("key policy", value.clone()) {
            Ok(policy) => Known::Plain(dsl::describe(&policy).into()),
            Err(_) => Known::Plain(value.clone()),
        },
        _ => ABSENT,
    }
}
