//! Column families that are created by their first write. Each costs memory, and most channels use few.

use std::sync::Arc;

use parking_lot::Mutex;
use rocksdb::{BoundColumnFamily, DBWithThreadMode, MultiThreaded};
use weft_ledger::kv::column::{
    BLOCK_HASHES, BLOCKS, CHAIN, ORDERER_COLUMNS, PEER_COLUMNS, TRANSACTIONS, TREES,
};
use weft_ledger::kv::{Batch, Column, KvError, Operation};

use crate::error;
use crate::options::RocksOptions;

/// A database whose families can be created while it is shared.
pub(crate) type Db = DBWithThreadMode<MultiThreaded>;

pub(crate) type Family<'a> = Arc<BoundColumnFamily<'a>>;

/// What a join writes. An orderer writes only the first three.
const WRITTEN_BY_A_JOIN: [Column; 5] =
    [CHAIN, BLOCKS.raw(), BLOCK_HASHES.raw(), TRANSACTIONS.raw(), TREES.raw()];

/// The columns that had no family when their database was opened.
pub(crate) struct LateFamilies {
    columns: Vec<Column>,
    creating: Mutex<()>,
}

impl LateFamilies {
    /// Also returns the other columns, which are opened or created at once.
    pub(crate) fn split(columns: &[Column], stored: &[String]) -> (Self, Vec<Column>) {
        let joined =
            if columns == ORDERER_COLUMNS { &WRITTEN_BY_A_JOIN[..3] } else { &WRITTEN_BY_A_JOIN };
        let (late, early) = columns.iter().partition(|column| {
            PEER_COLUMNS.contains(column)
                && !joined.contains(column)
                && !stored.iter().any(|name| name == column.name())
        });
        (Self { columns: late, creating: Mutex::new(()) }, early)
    }

    /// RocksDB drops the logged writes of a family that a damaged manifest has lost, without an error.
    pub(crate) fn check(&self, db: &Db) -> Result<(), KvError> {
        for column in &self.columns {
            if db.get(mark_of(*column)).map_err(|source| error::open(db.path(), source))?.is_some()
            {
                let what = format!("{} has lost its column {column}", db.path().display());
                return Err(KvError::Corrupt { what });
            }
        }
        Ok(())
    }

    /// A column's family; `None` if nothing was ever written to it.
    pub(crate) fn find<'a>(
        &self,
        db: &'a Db,
        column: Column,
    ) -> Result<Option<Family<'a>>, KvError> {
        match db.cf_handle(column.name()) {
            None if !self.columns.contains(&column) => Err(KvError::UnknownColumn { column }),
            found => Ok(found),
        }
    }

    /// The columns that need a family before a batch is written.
    pub(crate) fn needed_by(&self, db: &Db, batch: &Batch) -> Vec<Column> {
        let mut written = Vec::new();
        for operation in batch.operations() {
            if let Operation::Put { column, .. } = operation
                && !written.contains(column)
            {
                written.push(*column);
            }
        }
        written.retain(|column| matches!(self.find(db, *column), Ok(None)));
        written
    }

    /// Creates a column's family, unless another writer has.
    pub(crate) fn create(
        &self,
        db: &Db,
        column: Column,
        options: &RocksOptions,
    ) -> Result<(), rocksdb::Error> {
        let _creating = self.creating.lock();
        if matches!(self.find(db, column), Ok(None)) {
            db.create_cf(column.name(), &options.column(column))?;
            db.put(mark_of(column), [])?;
        }
        Ok(())
    }
}

fn mark_of(column: Column) -> String {
    format!("weft/column/{column}")
}
