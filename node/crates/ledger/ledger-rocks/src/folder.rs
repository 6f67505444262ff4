//! The folder of a database: detects an existing one and creates a new one.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use rocksdb::Options;
use weft_files::durable;
use weft_ledger::kv::KvError;

use crate::families::Db;
use crate::{error, wal};

/// Prefix of the name of an incomplete database. No channel's name has upper case.
const BEING_MADE: &str = "NEW-";

/// Marks a directory whose database may still be created. It goes before the first write.
const CREATING: &str = "CREATING";

/// Whether there is no database: no folder, or an empty one. An entry in the folder, or a failure
/// to read it, never leads to a new database.
pub(crate) fn is_absent(path: &Path) -> Result<bool, KvError> {
    match fs::read_dir(path) {
        Ok(mut entries) => Ok(entries.next().is_none()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(true),
        Err(error) => Err(error::folder(path, error)),
    }
}

/// Fills a directory under a temporary name and renames it when it is complete. A crash leaves the
/// whole directory or none under the final name. The database comes afterwards: it cannot be renamed
/// while it is open, and opening it is most of the cost of a join.
pub(crate) fn make(path: &Path, fill: impl FnOnce(&Path) -> io::Result<()>) -> Result<(), KvError> {
    let parent = durable::parent(path);
    let mut name = std::ffi::OsString::from(BEING_MADE);
    name.push(path.file_name().unwrap_or_default());
    let beside = parent.join(name);
    private_folder(parent).map_err(|error| error::folder(parent, error))?;
    match fs::remove_dir_all(&beside) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            return Err(error::folder(&beside, error));
        }
        _ => private_folder(&beside).map_err(|error| error::folder(&beside, error))?,
    }
    fill(&beside)
        .and_then(|()| fs::write(beside.join(CREATING), []))
        .map_err(|error| error::folder(&beside, error))?;
    durable::publish_directory(&beside, path).map_err(|error| error::folder(path, error))
}

/// Removes a database whose creation was cut off before its first log. RocksDB names a database in
/// `CURRENT` earlier than that, and would refuse it for good as one that has lost its logs.
pub(crate) fn discard_if_never_begun(path: &Path) -> Result<(), KvError> {
    if !path.join(CREATING).exists() || !path.join("CURRENT").exists() {
        return Ok(());
    }
    for entry in fs::read_dir(path).map_err(|error| error::folder(path, error))? {
        let file = entry.map_err(|error| error::folder(path, error))?.path();
        if file.extension().is_some_and(|end| end == "log" || end == "sst" || end == "blob") {
            return Ok(());
        }
    }
    // It takes the database's lock, and leaves the files that are not RocksDB's.
    Db::destroy(&Options::default(), path).map_err(|source| error::open(path, source))
}

/// Whether [`make`] made the directory, and RocksDB has not completed a database in it.
pub(crate) fn awaits_database(path: &Path) -> Result<bool, KvError> {
    let has = |name: &str| path.join(name).try_exists().map_err(|error| error::folder(path, error));
    Ok(has(CREATING)? && !has("CURRENT")?)
}

/// From now on a missing database is damage. The record of synced writes follows, and syncs the
/// directory.
pub(crate) fn end_creation(path: &Path) -> Result<(), KvError> {
    match fs::remove_file(path.join(CREATING)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error::folder(path, error)),
        _ => Ok(()),
    }
}

/// Only the owner may read a ledger.
fn private_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// The columns of an existing database.
pub(crate) fn stored_columns(path: &Path) -> Result<Vec<String>, KvError> {
    let current = path.join("CURRENT");
    match fs::metadata(&current) {
        Ok(_) => {}
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let what = format!(
                "{} holds files of a database and no CURRENT: move it away and join the channel \
                 again, or restore a peer or CA server from a backup; never start one orderer from \
                 an old copy",
                path.display()
            );
            return Err(KvError::Corrupt { what });
        }
        Err(error) => return Err(error::folder(&current, error)),
    }
    Db::list_cf(&Options::default(), path).map_err(|source| error::open(path, source))
}

/// Checks the logs for headers that would trap RocksDB in an endless loop. RocksDB itself checks
/// that no log is missing.
pub(crate) fn check_logs(path: &Path) -> Result<(), KvError> {
    for entry in fs::read_dir(path).map_err(|error| error::folder(path, error))? {
        let file = entry.map_err(|error| error::folder(path, error))?.path();
        if file.extension().is_none_or(|end| end != "log") {
            continue;
        }
        let found = wal::first_recycled(&file).map_err(|error| error::folder(&file, error))?;
        if let Some(offset) = found {
            let what = format!("{}: the record at {offset} is damaged", file.display());
            return Err(KvError::Corrupt { what });
        }
    }
    Ok(())
}

/// Checks that no table is missing. RocksDB opens only a few at first, and would miss the others
/// when they are read, perhaps years later.
pub(crate) fn check_tables(path: &Path, db: &Db) -> Result<(), KvError> {
    let tables = || -> Result<BTreeSet<PathBuf>, KvError> {
        let live = db.live_files().map_err(|source| error::open(path, source))?;
        Ok(live.iter().map(|table| path.join(table.name.trim_start_matches('/'))).collect())
    };
    let mut absent = tables()?;
    absent.retain(|table| !table.exists());
    // A compaction may have replaced some of them meanwhile.
    match absent.intersection(&tables()?).next() {
        Some(table) => Err(KvError::Corrupt { what: format!("{} is missing", table.display()) }),
        None => Ok(()),
    }
}
