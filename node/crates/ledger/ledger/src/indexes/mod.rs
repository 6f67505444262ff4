//! The indexes of rich queries. [`weft_query`] says what their entries are; this module stores them.
//!
//! Invariants:
//! - An index has exactly the entries of the keys that it covers. They change in the same write as
//!   the keys, so expiry and purges remove them too.
//! - A new index covers a growing prefix of the keys, recorded with each step of its build. Queries
//!   read it once it covers all.
//! - Indexes are derived from the state, and a backup leaves them out. After a release that does
//!   not know them has written blocks, they are built again.
//! - An index that its chaincode's package lacks is a *leftover*. Queries use it until it is
//!   dropped, and no other index can be dropped.

mod build;
mod catalog;
mod keyspace;
mod update;

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard, RwLock};
use weft_query::IndexDefinition;
use weft_types::BlockNumber;

use self::catalog::Catalog;
pub(crate) use self::catalog::{Index, indexes_of};
pub use self::keyspace::Keyspace;
use crate::kv::{Batch, Durability, Kv, KvError, KvRead, Operation};

/// An index, for people.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexStatus {
    /// The keys that it indexes.
    pub keyspace: Keyspace,
    /// What it indexes.
    pub definition: IndexDefinition,
    /// The number of its entries.
    pub entries: u64,
    /// The bytes of its entries, before compression.
    pub bytes: u64,
    /// While it is built, the number of keys read so far.
    pub keys_read: Option<u64>,
    /// Whether its chaincode's package is known, and lacks it.
    pub is_leftover: bool,
}

/// An index was not dropped.
#[derive(Debug, thiserror::Error)]
pub enum DropError {
    /// It would return at the next restart.
    #[error("the package {package_id} defines it; deploy a package without it first")]
    InPackage {
        /// The chaincode's package.
        package_id: String,
    },
    /// The store cannot be written.
    #[error(transparent)]
    Store(KvError),
}

/// The indexes of a ledger.
pub struct Indexes {
    kv: Arc<dyn Kv>,
    /// Locked from the reading of the state that entries depend on until they are written.
    catalog: Mutex<Catalog>,
    /// For each namespace, the package whose indexes were defined last since the ledger was opened.
    /// It changes only while `catalog` is locked.
    packages: RwLock<HashMap<String, Package>>,
}

/// The package of a chaincode.
struct Package {
    id: String,
    /// The numbers of the indexes that it defines.
    indexes: BTreeSet<u32>,
}

/// A write in preparation. No other can change the state or an index until it is dropped.
pub(crate) struct IndexedWrite<'a> {
    catalog: MutexGuard<'a, Catalog>,
    changed: Vec<Index>,
    height: BlockNumber,
}

impl IndexedWrite<'_> {
    /// Reports that the batch is written.
    pub(crate) fn written(mut self) {
        self.catalog.height = self.height;
        self.changed.drain(..).for_each(|index| self.catalog.set(index));
    }
}

impl Indexes {
    /// The indexes of a store that has `height` blocks.
    pub(crate) fn open(kv: Arc<dyn Kv>, height: BlockNumber) -> Result<Self, KvError> {
        let (catalog, repairs) = Catalog::load(&*kv, height)?;
        if !repairs.is_empty() {
            kv.write(repairs, Durability::Buffered)?;
        }
        Ok(Self { kv, catalog: Mutex::new(catalog), packages: RwLock::default() })
    }

    /// Adds to a batch the deletion of the entries that its changes of `store` make untrue.
    ///
    /// # Errors
    /// Fails when the store cannot be read.
    pub fn remove_outdated(&self, store: &dyn KvRead, batch: &mut Batch) -> Result<(), KvError> {
        let own = batch.len();
        let mut all = batch.clone();
        update::add_entries(store, &self.catalog.lock(), &mut all)?;
        for operation in all.into_operations().into_iter().skip(own) {
            if let Operation::Delete { column, key } = operation {
                batch.delete(column, key);
            }
        }
        Ok(())
    }

    /// Whether [`define`](Self::define) was last called with this package for a namespace.
    pub fn are_of_package(&self, namespace: &str, package_id: &str) -> bool {
        self.packages.read().get(namespace).is_some_and(|last| last.id == package_id)
    }

    /// The package with which [`define`](Self::define) was last called for a namespace.
    pub fn package_of(&self, namespace: &str) -> Option<String> {
        self.packages.read().get(namespace).map(|package| package.id.clone())
    }

    /// Adds the indexes of a chaincode's package, each for a collection or for the public state. An
    /// index replaces an earlier one of its name, and as in Fabric all others stay. New indexes need
    /// [`build_step`](Self::build_step).
    ///
    /// # Errors
    /// Fails when the store cannot be written.
    pub fn define(
        &self,
        namespace: &str,
        package_id: &str,
        definitions: &[(Option<String>, IndexDefinition)],
    ) -> Result<(), KvError> {
        let mut catalog = self.catalog.lock();
        let mut next = catalog.clone();
        let mut batch = Batch::new();
        let mut package = Package { id: package_id.to_owned(), indexes: BTreeSet::new() };
        for (position, (collection, definition)) in definitions.iter().enumerate() {
            let is_replaced = definitions[position + 1..]
                .iter()
                .any(|(other, later)| other == collection && later.has_name_of(definition));
            if !is_replaced {
                let keyspace = Keyspace::new(namespace, collection.as_deref());
                package.indexes.insert(next.define(&keyspace, definition, &mut batch));
            }
        }
        if !batch.is_empty() {
            self.kv.write(batch, Durability::Buffered)?;
        }
        *catalog = next;
        self.packages.write().insert(namespace.to_owned(), package);
        Ok(())
    }

    /// Drops an index that its chaincode's package lacks, and says whether there was one. Queries
    /// that have begun still read it in their snapshots. [`build_step`](Self::build_step) removes
    /// its entries, also after a restart.
    ///
    /// # Errors
    /// [`DropError`]
    pub fn drop_leftover(
        &self,
        keyspace: &Keyspace,
        design: &str,
        name: &str,
    ) -> Result<bool, DropError> {
        let mut catalog = self.catalog.lock();
        let Some(index) = catalog.find(keyspace, design, name).cloned() else { return Ok(false) };
        if let Some(package) = self.packages.read().get(&keyspace.namespace)
            && package.indexes.contains(&index.record.number)
        {
            return Err(DropError::InPackage { package_id: package.id.clone() });
        }
        let mut next = catalog.clone();
        let mut batch = Batch::new();
        next.drop_index(index, &mut batch);
        // Unlike a definition, a drop that a crash loses is not repeated.
        self.kv.write(batch, Durability::Synced).map_err(DropError::Store)?;
        *catalog = next;
        Ok(true)
    }

    /// Takes one short step in building a new index, or in removing a dropped one, while blocks
    /// wait. Returns `false` if there was nothing to do.
    ///
    /// # Errors
    /// Fails when the store cannot be read or written.
    pub fn build_step(&self) -> Result<bool, KvError> {
        let mut catalog = self.catalog.lock();
        let has_worked = build::step(&*self.kv, &mut catalog);
        // A block that waits goes before the next step.
        MutexGuard::unlock_fair(catalog);
        has_worked
    }

    /// Whether [`build_step`](Self::build_step) may have work. It never waits: during a write
    /// the answer is `true`.
    pub fn are_unfinished(&self) -> bool {
        self.catalog.try_lock().is_none_or(|catalog| catalog.indexes().any(Index::is_unfinished))
    }

    /// All indexes, by chaincode and collection, in the order in which they were defined.
    pub fn list(&self) -> Vec<IndexStatus> {
        let catalog = self.catalog.lock();
        let packages = self.packages.read();
        let statuses = catalog.indexes().filter_map(|index| {
            let record = &index.record;
            let package = packages.get(&record.namespace);
            Some(IndexStatus {
                keyspace: index.keyspace(),
                definition: index.definition()?.clone(),
                entries: record.entries,
                bytes: record.bytes,
                keys_read: record.unbuilt_from.as_ref().map(|_| record.keys_read),
                is_leftover: package.is_some_and(|known| !known.indexes.contains(&record.number)),
            })
        });
        let mut statuses: Vec<IndexStatus> = statuses.collect();
        statuses.sort_by(|one, other| one.keyspace.cmp(&other.keyspace));
        statuses
    }

    /// Adds to a batch the entries that follow from its changes of the state. With a block, the
    /// batch makes the ledger `new_height` high.
    pub(crate) fn prepare(
        &self,
        batch: &mut Batch,
        new_height: Option<BlockNumber>,
    ) -> Result<IndexedWrite<'_>, KvError> {
        let catalog = self.catalog.lock();
        let height = new_height.unwrap_or(catalog.height);
        let changed = update::add_entries(&*self.kv, &catalog, batch)?;
        if catalog.indexes().next().is_some() {
            catalog::record_height(batch, height);
        }
        Ok(IndexedWrite { catalog, changed, height })
    }
}
