//! The private values of a block's transactions: from the transient store, else pulled from other
//! members, else recorded as missing.
//!
//! A transaction's writes to a collection are accepted when their hash is the one in the public
//! read-write set. A peer stores the writes of collections that it is a member of, by the definition
//! before the block. It records the others as missing too, since it can become a member later (see
//! [`crate::reconcile`]). Nothing is recorded for other organizations' implicit collections, whose
//! members never change, nor for collections that are not defined. What the peer has [`kept`] counts
//! without a membership.
//!
//! Writes from which an [`erasure`] has removed a key count as missing, but their other values are stored.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use weft_crypto::Suite;
use weft_ledger::kv::column::{EXPIRY, TRANSIENT};
use weft_ledger::kv::{Batch, KvError};
use weft_ledger::private::{PrivateBatch, PrivateError, WritesKey, WritesProof, ending_with};
use weft_ledger::state::{OverlayState, StateReader};
use weft_ledger::{Ledger, UpdateBatch, Version};
use weft_protos::kvrwset::{KvWrite, KvrwSet};
use weft_types::{BlockNumber, ValidationCode};
use weft_validation::lifecycle::IMPLICIT_COLLECTION;
use weft_validation::transaction::{Checked, Endorsed, Outcome};
use weft_validation::{Collection, PrivatePlan, has_private_writes};

use super::erasure;
use super::exchange::{Found, Wanted, WritesId};
use super::kept::{self, KeptRecord, Kind};
use super::transient::records;

/// The private writes of a block's transactions, as far as this peer has them.
#[derive(Debug, Default)]
pub(crate) struct BlockValues {
    writes: Vec<CollectionWrites>,
    purges: Vec<Purge>,
    singles: Vec<Single>,
    /// Deletions from the transient store.
    done: Batch,
}

/// The writes of a transaction in one collection.
#[derive(Debug)]
struct CollectionWrites {
    id: WritesId,
    proof: WritesProof,
    collection: Collection,
    is_member: bool,
    endorsers: Vec<Bytes>,
    found: Option<Writes>,
}

struct Writes {
    bytes: Bytes,
    set: KvrwSet,
}

/// Values without their transaction's other writes.
#[derive(Debug)]
struct Single {
    namespace: String,
    collection: String,
    values: Vec<KvWrite>,
}

#[derive(Debug)]
struct Purge {
    namespace: String,
    collection: String,
    key_hash: Bytes,
    version: Version,
}

/// Counts of private writes, each of one transaction to one collection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    pub(crate) pulled: u64,
    pub(crate) missing: u64,
    pub(crate) expired: u64,
}

impl std::fmt::Debug for Writes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} bytes", self.bytes.len())
    }
}

impl BlockValues {
    /// Collects the values from the transient store. `holds` decides whether this peer stores the
    /// values of a collection.
    pub(crate) fn collect(
        ledger: &Ledger,
        number: BlockNumber,
        (transactions, codes): (&[Checked], &[ValidationCode]),
        plan: &PrivatePlan,
        holds: &dyn Fn(&Collection) -> bool,
    ) -> Result<Self, KvError> {
        let mut values = Self::default();
        let held = plan.collections.iter().filter(|(_, collection)| holds(collection));
        let held = held.map(|(name, _)| name).collect();
        for ((index, transaction), code) in (0..).zip(transactions).zip(codes) {
            let Outcome::Endorsed(Ok(endorsed)) = &transaction.outcome else { continue };
            // Records under the id of a duplicate belong to the first transaction.
            if !has_private_writes(&endorsed.rwset) || *code == ValidationCode::DuplicateTxid {
                continue;
            }
            let first = values.writes.len();
            if *code == ValidationCode::Valid {
                values.add(
                    ledger.suite(),
                    (number, index),
                    &transaction.tx_id,
                    endorsed,
                    plan,
                    &held,
                );
            }
            values.look_up(ledger, &transaction.tx_id, first)?;
            values.look_up_singles(ledger, endorsed, first)?;
        }
        if !plan.collections.is_empty() {
            for record in kept::of_block(ledger, number) {
                values.take_kept(ledger.suite(), record?, transactions);
            }
        }
        kept::drop_passed(ledger, number, &mut values.done)?;
        Ok(values)
    }

    /// The writes to pull from other members.
    pub(crate) fn wanted(&self) -> Vec<Wanted> {
        let wanted = self.writes.iter().filter(|writes| writes.is_wanted());
        let wanted = wanted.map(|writes| Wanted {
            id: writes.id.clone(),
            collection: writes.collection.clone(),
            proof: writes.proof.clone(),
            endorsers: writes.endorsers.clone(),
        });
        wanted.collect()
    }

    /// Whether there are writes to pull from other members.
    pub(crate) fn wants(&self) -> bool {
        self.writes.iter().any(CollectionWrites::is_wanted)
    }

    /// Accepts writes that other members sent, and returns the number of those that were missing.
    pub(crate) fn accept(&mut self, found: Vec<Found>) -> u64 {
        let mut accepted = 0;
        for Found { id, writes } in found {
            let wanted = self.writes.iter_mut().find(|part| part.id == id);
            if wanted.is_some_and(|wanted| wanted.is_wanted() && wanted.accept(&writes)) {
                accepted += 1;
            }
        }
        accepted
    }

    /// Searches the transient store again: endorsers can have pushed values while the block waited.
    pub(crate) fn collect_again(&mut self, ledger: &Ledger) -> Result<(), KvError> {
        let wanted = self.writes.iter().filter(|writes| writes.is_wanted());
        let mut ids: Vec<_> = wanted.map(|writes| writes.id.tx_id.clone()).collect();
        ids.dedup();
        ids.iter().try_for_each(|tx_id| self.look_up(ledger, tx_id, 0))
    }

    /// All changes of the block to private data, on the store as it is before the block. The caller
    /// holds the lock of [`crate::Channel::writes_private`] until the batch is written.
    pub(crate) fn into_batch(
        self,
        ledger: &Ledger,
        number: BlockNumber,
        updates: &Arc<UpdateBatch>,
        plan: &PrivatePlan,
    ) -> Result<(Batch, Counts), PrivateError> {
        let Self { writes, purges, singles, done: mut batch } = self;
        for key in plan.schedule.iter() {
            batch.put(EXPIRY.raw(), key.clone(), Bytes::new());
        }
        plan.expired.write_to(&mut batch);
        let ending = ending_with(ledger.kv().as_ref(), number).map_err(PrivateError::Store)?;
        let mut counts = Counts::default();
        if writes.is_empty() && purges.is_empty() && ending.is_empty() {
            return Ok((batch, counts));
        }
        if !purges.is_empty() {
            erasure::note_purge(&mut batch, number, weft_rpc::clock::now());
        }
        let state = ledger.state();
        let layers = [Arc::clone(updates), Arc::clone(&plan.expired)];
        let hashes = OverlayState::new(Arc::new(state.clone()), layers);
        let mut private = PrivateBatch::new(&state, &hashes);
        for Purge { namespace, collection, key_hash, version } in purges {
            private.purge(&namespace, &collection, key_hash, version);
        }
        for CollectionWrites { id, collection, is_member, found, .. } in writes {
            let key = WritesKey {
                namespace: &id.namespace,
                collection: &id.collection,
                block: id.block,
                place: id.index,
            };
            match found {
                Some(Writes { bytes, set }) => {
                    private.writes(key, bytes, set, collection.block_to_live)?;
                }
                None if !is_member && id.collection.starts_with(IMPLICIT_COLLECTION) => {}
                None => {
                    private.missing(key, collection.block_to_live);
                    counts.missing += u64::from(is_member);
                }
            }
        }
        for single in singles {
            single.add_to(&mut private, &hashes, plan)?;
        }
        private.end(&ending)?;
        counts.expired = private.ended() as u64;
        batch.extend(private.finish()?);
        Ok((batch, counts))
    }

    fn add(
        &mut self,
        suite: Suite,
        (block, index): (BlockNumber, u32),
        tx_id: &str,
        endorsed: &Endorsed,
        plan: &PrivatePlan,
        held: &BTreeSet<&(String, String)>,
    ) {
        let version = Version::new(block, index.into());
        for part in &endorsed.rwset.namespaces {
            for written in part.collections.iter().filter(|part| !part.private_hash.is_empty()) {
                let (namespace, name) = (part.namespace.clone(), written.collection.clone());
                let purges = written.hashed.hashed_writes.iter().filter(|write| write.is_purge);
                self.purges.extend(purges.clone().map(|write| Purge {
                    namespace: namespace.clone(),
                    collection: name.clone(),
                    key_hash: write.key_hash.clone(),
                    version,
                }));
                let key = (namespace, name);
                let Some(collection) = plan.collections.get(&key) else { continue };
                let is_member = held.contains(&key);
                let (namespace, name) = key;
                let tx_id = tx_id.to_owned();
                // A member that has committed the block has the writes without the purged keys.
                let purged = purges.map(|write| write.key_hash.clone()).collect();
                let hash = written.private_hash.clone();
                self.writes.push(CollectionWrites {
                    id: WritesId { block, index, tx_id, namespace, collection: name },
                    proof: WritesProof::with_purged(suite, hash, &written.hashed, purged),
                    collection: collection.clone(),
                    is_member,
                    endorsers: endorsed.endorsers.iter().map(|e| e.serialized().clone()).collect(),
                    found: None,
                });
            }
        }
    }

    /// Takes a kept record, unless the block has another transaction in its place by now.
    fn take_kept(&mut self, suite: Suite, record: KeptRecord, transactions: &[Checked]) {
        self.done.delete(TRANSIENT, record.key.clone());
        if record.kind == Kind::Value {
            let KeptRecord { namespace, collection, set, .. } = record;
            return self.singles.push(Single { namespace, collection, values: set.writes });
        }
        let Some(written) = record.hashes_in(transactions) else { return };
        let first = self.writes.partition_point(|writes| writes.id.index < record.place);
        let of_transaction = self.writes.iter_mut().skip(first);
        for writes in of_transaction.take_while(|writes| writes.id.index == record.place) {
            let WritesId { namespace, collection, .. } = &writes.id;
            if (namespace, collection) == (&record.namespace, &record.collection) {
                let bytes = record.encoded.clone();
                let set = record.proof(suite, written).read(namespace, collection, bytes.clone());
                writes.found = writes.found.take().or(set.ok().map(|set| Writes { bytes, set }));
            }
        }
    }

    /// Takes the values of a transaction from the transient store, for the writes from `first` on.
    fn look_up(&mut self, ledger: &Ledger, tx_id: &str, first: usize) -> Result<(), KvError> {
        let writes = self.writes.get_mut(first..).unwrap_or_default();
        for record in records(ledger, tx_id) {
            let record = record?;
            for wanted in writes.iter_mut().filter(|w| w.is_wanted() && w.id.tx_id == tx_id) {
                let (namespace, name) = (wanted.id.namespace.clone(), wanted.id.collection.clone());
                // A proposal can be simulated more than once with different results; the hash
                // identifies the one that became the transaction.
                let _ = record.parts(&namespace, &name).any(|bytes| wanted.accept(bytes));
            }
            self.done.delete(TRANSIENT, record.key);
        }
        Ok(())
    }

    /// Takes the single values that the transient store has of a transaction's missing writes, which
    /// begin at `first`.
    fn look_up_singles(
        &mut self,
        ledger: &Ledger,
        endorsed: &Endorsed,
        first: usize,
    ) -> Result<(), KvError> {
        for wanted in self.writes.iter().skip(first).filter(|writes| writes.is_wanted()) {
            let WritesId { tx_id, namespace, collection, .. } = &wanted.id;
            let parts = endorsed.rwset.namespace(namespace).into_iter();
            let parts = parts.flat_map(|part| &part.collections);
            let hashes = parts
                .filter(|part| part.collection == *collection)
                .flat_map(|part| &part.hashed.hashed_writes)
                .map(|write| (write.key_hash.clone(), write.value_hash.clone()));
            let mut proof = WritesProof::of_values(ledger.suite(), hashes.collect());
            let mut values = Vec::new();
            for record in records(ledger, tx_id) {
                for writes in record?.parts(namespace, collection) {
                    values.extend(proof.values_in(writes));
                    proof.take(writes);
                }
            }
            let (namespace, collection) = (namespace.clone(), collection.clone());
            self.singles.push(Single { namespace, collection, values });
        }
        Ok(())
    }
}

impl Single {
    /// Adds the values that the state has after the block. Another one would displace the right one.
    fn add_to(
        self,
        private: &mut PrivateBatch<'_>,
        hashes: &dyn StateReader,
        plan: &PrivatePlan,
    ) -> Result<(), PrivateError> {
        let name = (self.namespace, self.collection);
        let Some(collection) = plan.collections.get(&name) else { return Ok(()) };
        let suite = hashes.suite();
        for write in self.values {
            let hash = hashes.get_hash(&name.0, &name.1, &suite.hash(write.key.as_bytes()));
            let hash = hash.map_err(PrivateError::State)?;
            if hash.is_some_and(|hash| suite.hash(&write.value) == hash.value[..]) {
                private.values(&name.0, &name.1, vec![write], collection.block_to_live);
            }
        }
        Ok(())
    }
}

impl CollectionWrites {
    fn is_wanted(&self) -> bool {
        self.is_member && self.found.is_none()
    }

    /// Stores these writes if they match the hash in the block.
    fn accept(&mut self, bytes: &Bytes) -> bool {
        let WritesId { namespace, collection, .. } = &self.id;
        let set = self.proof.read(namespace, collection, bytes.clone());
        // Others are of another simulation or of a faulty peer; the right ones can still arrive.
        self.found = set.ok().map(|set| Writes { bytes: bytes.clone(), set });
        self.found.is_some()
    }
}
