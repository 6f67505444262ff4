//! The ledger's key-value store on RocksDB: one database for each ledger, one column family for
//! each column.
//!
//! **What a crash leaves.** Every batch is one record of the write-ahead log, so it is stored whole
//! or not at all. A truncated record at the end of the log (the process or the machine stopped
//! during the write) is dropped, and the store opens with the records before it. A complete but
//! corrupt record is damage rather than a crash: the store refuses to open, because dropping the
//! record would drop acknowledged blocks with it. This is RocksDB's recovery mode "tolerate
//! corrupted tail records"; "point in time" would silently go back to the last intact record.
//!
//! ***Detected damage.** The lost end of a closed log shows in the next log and in the manifest,
//! that of the newest log in the record `SYNCED` (`synced.rs`, which states the exact guarantee). A
//! missing log, manifest or table is detected as well. A folder with files but without `CURRENT` is
//! damaged, unless it still has the file `CREATING`, which goes before the first write.
//!
//! **After a failed write** the store stops: the state on disk is unknown, so it acknowledges
//! nothing more until it is opened again.
//!
//! **Memory.** The defaults suit machines with many idle nodes; see [`RocksOptions`].

mod database;
mod erasure;
mod error;
mod families;
mod folder;
mod ingest;
mod options;
mod snapshot;
mod store;
mod synced;
mod wal;

pub use options::{BlockCache, RocksOptions};
pub use store::RocksKv;
