//! The store.

use std::io;
use std::path::Path;
use std::sync::{Arc, LazyLock};

use bytes::Bytes;
use parking_lot::{Mutex, RwLock};
use rayon::{ThreadPool, ThreadPoolBuilder};
use rocksdb::{Options, ReadOptions, WriteBatch, WriteOptions};
use weft_ledger::kv::{
    Batch, Bulk, Column, Direction, Durability, Entry, KeyRange, Kv, KvError, KvRead,
};

use crate::database::Database;
use crate::families::{Db, LateFamilies};
use crate::options::{Absent, RocksOptions};
use crate::snapshot::Newest;
use crate::synced::{self, Synced};
use crate::{erasure, error, folder, ingest};

/// A database in a folder.
pub struct RocksKv {
    database: Arc<Database>,
    options: RocksOptions,
    newest: Newest,
    /// The record of the last synced write.
    synced: Synced,
    /// Held during a sync of the log.
    syncing: Mutex<()>,
    /// The first failed write, which stopped the store.
    stopped: RwLock<Option<String>>,
}

impl RocksKv {
    /// Opens the database in the folder `path` with these columns, or creates it if the folder is
    /// missing or empty. New columns are added; stored columns that are not named are kept.
    ///
    /// # Errors
    /// Fails when another process has it open, the folder cannot be used, or the database is
    /// damaged or has a newer format. See the crate's page on crashes.
    pub fn open(
        path: impl AsRef<Path>,
        columns: &[Column],
        options: RocksOptions,
    ) -> Result<Arc<Self>, KvError> {
        Self::open_marked(path, columns, options, |_| Ok(()))
    }

    /// As [`Self::open`]. In a new folder `mark` writes files that identify it, before the folder
    /// gets its name.
    ///
    /// # Errors
    /// As [`Self::open`], and when `mark` fails.
    pub fn open_marked(
        path: impl AsRef<Path>,
        columns: &[Column],
        options: RocksOptions,
        mark: impl FnOnce(&Path) -> io::Result<()> + Send,
    ) -> Result<Arc<Self>, KvError> {
        let path = path.as_ref();
        if !folder::is_absent(path)? {
            return Self::open_existing(path, columns, options);
        }
        on_creating_thread(|| {
            folder::make(path, mark)?;
            Self::open_existing(path, columns, options)
        })
    }

    fn open_existing(
        path: &Path,
        columns: &[Column],
        options: RocksOptions,
    ) -> Result<Arc<Self>, KvError> {
        Self::check_format(path)?;
        folder::discard_if_never_begun(path)?;
        let (absent, stored) = match folder::awaits_database(path)? {
            true => (Absent::Make, Vec::new()),
            false => (Absent::Refuse, folder::stored_columns(path)?),
        };
        folder::check_logs(path)?;
        let (late, early) = LateFamilies::split(columns, &stored);
        let mut families = options.columns(&early);
        for name in stored {
            if !columns.iter().any(|column| column.name() == name) {
                families.push(rocksdb::ColumnFamilyDescriptor::new(name, Options::default()));
            }
        }
        // Read first, as opening a database writes to its folder.
        let record = Synced::open(path).map_err(|source| error::record(path, source))?;
        let db = Db::open_cf_descriptors(&options.database(absent), path, families)
            .map_err(|source| error::open(path, source))?;
        folder::end_creation(path)?;
        folder::check_tables(path, &db)?;
        let synced = check_synced(path, &db, record)?;
        late.check(&db)?;
        let database = Arc::new(Database { db, late });
        Ok(Arc::new(Self {
            database,
            options,
            newest: Newest::default(),
            synced,
            syncing: Mutex::new(()),
            stopped: RwLock::new(None),
        }))
    }

    /// Checks that this program reads the format of the store in `path`, without opening the store
    /// and without writing.
    ///
    /// # Errors
    /// [`KvError::Format`] for a newer format, [`KvError::Open`] if the directory cannot be read.
    pub fn check_format(path: &Path) -> Result<(), KvError> {
        let (found, writer) =
            synced::read_version(path).map_err(|source| error::folder(path, source))?;
        synced::FORMAT
            .check(found, writer.as_deref())
            .map_err(|source| KvError::Format { store: path.display().to_string(), source })
    }

    fn check_running(&self) -> Result<(), KvError> {
        match self.stopped.read().clone() {
            Some(reason) => Err(KvError::Stopped { reason }),
            None => Ok(()),
        }
    }

    fn create_family(&self, column: Column) -> Result<(), KvError> {
        self.check_running()?;
        weft_blocking::wait(|| self.database.late.create(&self.database.db, column, &self.options))
            .map_err(|failure| self.stop(failure.to_string(), error::write(failure)))
    }

    fn stop(&self, reason: String, failure: KvError) -> KvError {
        *self.stopped.write() = Some(reason);
        failure
    }

    /// Writes a batch and, if requested, syncs it. Every operation of a batch takes one sequence
    /// number, in the order of the log. After a synced write, all numbers up to the one before the
    /// write plus its operations are on disk, whatever other threads write.
    fn write_batch(&self, batch: WriteBatch, durability: Durability) -> Result<(), KvError> {
        let mut options = WriteOptions::default();
        options.set_sync(durability == Durability::Synced);
        let sequence = self.database.db.latest_sequence_number() + batch.len() as u64;
        self.database
            .db
            .write_opt(batch, &options)
            .map_err(|failure| self.stop(failure.to_string(), error::write(failure)))?;
        if durability == Durability::Synced {
            self.record_synced(sequence)?;
        }
        Ok(())
    }

    /// Syncs the log beside the queue of writes. A write has its sequence numbers only once it is in
    /// the log, so the sync covers all numbers from before it. Callers that wait for one sync share the
    /// next.
    fn sync_log(&self) -> Result<(), KvError> {
        let needed = self.database.db.latest_sequence_number();
        let _syncing = self.syncing.lock();
        if self.synced.sequence() >= needed {
            return Ok(());
        }
        // After a failed sync, another one may succeed although the writes are lost.
        self.check_running()?;
        let sequence = self.database.db.latest_sequence_number();
        let synced = self.database.db.flush_wal(true);
        synced.map_err(|failure| self.stop(failure.to_string(), error::write(failure)))?;
        self.record_synced(sequence)
    }

    fn record_synced(&self, sequence: u64) -> Result<(), KvError> {
        let advanced = self.synced.advance(sequence);
        advanced.map_err(|failure| self.stop(failure.to_string(), error::advance(failure)))
    }
}

/// Creating a database briefly takes more memory than the database keeps, and the allocator retains
/// that for each thread. So many joins at once share two threads.
fn on_creating_thread<T: Send>(create: impl FnOnce() -> T + Send) -> T {
    static THREADS: LazyLock<Option<ThreadPool>> = LazyLock::new(|| {
        ThreadPoolBuilder::new().num_threads(2).thread_name(|_| "new-store".to_owned()).build().ok()
    });
    match &*THREADS {
        Some(threads) => threads.install(create),
        None => create(),
    }
}

/// Marks a database that has a record of synced writes.
const HAS_RECORD: &[u8] = b"weft/synced";

/// A new database, or one of an earlier version, gets its record first and its mark second.
fn begin_record(path: &Path, db: &Db) -> Result<(), KvError> {
    Synced::create(path, db.latest_sequence_number())
        .map_err(|source| error::record(path, source))?;
    mark(db)
}

/// From now on a database without a record is damaged.
fn mark(db: &Db) -> Result<(), KvError> {
    let mut options = WriteOptions::default();
    options.set_sync(true);
    db.put_opt(HAS_RECORD, [], &options).map_err(error::write)
}

/// Compares the recovered sequence number with the last synced one.
fn check_synced(path: &Path, db: &Db, record: Option<Synced>) -> Result<Synced, KvError> {
    let marked = db.get(HAS_RECORD).map_err(|source| error::open(path, source))?.is_some();
    let store = path.display();
    let record = match record {
        Some(record) => record,
        None if marked => {
            let what = format!("{store} has lost {}: its end cannot be known", synced::NAME);
            return Err(KvError::Corrupt { what });
        }
        None => {
            begin_record(path, db)?;
            let made = Synced::open(path).map_err(|source| error::record(path, source))?;
            let gone = || error::record(path, std::io::ErrorKind::NotFound.into());
            return made.ok_or_else(gone);
        }
    };
    let (found, synced) = (db.latest_sequence_number(), record.sequence());
    if found < synced {
        let what = format!(
            "{store}: the write-ahead log ends at write {found}, but writes up to {synced} were \
             synced; move its directory away and join the channel again, or restore a peer or CA \
             server from a backup; never start one orderer from an old copy"
        );
        return Err(KvError::Corrupt { what });
    }
    if !marked {
        mark(db)?;
    }
    Ok(record)
}

impl Kv for RocksKv {
    fn snapshot(&self) -> Arc<dyn KvRead> {
        self.newest.get(&self.database)
    }

    fn write(&self, batch: Batch, durability: Durability) -> Result<(), KvError> {
        for column in self.database.late.needed_by(&self.database.db, &batch) {
            self.create_family(column)?;
        }
        let batch = self.database.batch(&batch)?;
        self.check_running()?;
        weft_blocking::wait(|| self.write_batch(batch, durability))
    }

    fn sync(&self) -> Result<(), KvError> {
        self.check_running()?;
        weft_blocking::wait(|| self.sync_log())
    }

    fn reclaim(&self, column: Column, end: &[u8]) {
        self.database.compact(column, end);
    }

    fn sequence(&self) -> u64 {
        self.database.db.latest_sequence_number()
    }

    fn erase(&self, columns: &[Column], sequence: u64) -> Result<bool, KvError> {
        self.check_running()?;
        weft_blocking::wait(|| erasure::erase(&self.database, columns, sequence))
    }

    fn load(&self, bulk: &Bulk) -> Result<(), KvError> {
        if !ingest::fits(bulk) {
            return self.write(bulk.to_batch(), Durability::Buffered);
        }
        let column = bulk.column();
        self.create_family(column)?;
        let family = &self.database.family(column)?.ok_or(KvError::UnknownColumn { column })?;
        let options = self.options.column(column);
        weft_blocking::wait(|| ingest::ingest(&self.database.db, family, &options, bulk))
            .map_err(|failure| self.stop(failure.to_string(), error::write(failure)))
    }
}

impl KvRead for RocksKv {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Bytes>, KvError> {
        self.database.get(column, key, ReadOptions::default())
    }

    fn multi_get(&self, column: Column, keys: &[&[u8]]) -> Result<Vec<Option<Bytes>>, KvError> {
        self.database.multi_get(column, keys, &ReadOptions::default())
    }

    fn scan(
        &self,
        column: Column,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Entry>, KvError> {
        self.database.scan(column, range, direction, limit, ReadOptions::default())
    }
}
