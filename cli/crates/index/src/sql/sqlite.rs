//! The embedded database.

use std::path::Path;
use std::time::{Duration, Instant};

use rusqlite::config::DbConfig;
use rusqlite::types::{Assign, ToSql, ValueRef};
use rusqlite::{Connection, Result, params_from_iter};

use super::cell::Cell;
use super::purpose::{Purpose, READ_TIMEOUT};

/// How long to wait for another program that has the file locked.
const BUSY_TIMEOUT: Duration = Duration::from_secs(30);
/// Steps of SQLite's virtual machine between two looks at the time.
const STEPS_PER_LOOK: i32 = 100_000;
const CACHED_STATEMENTS: usize = 64;

/// Readers do not wait for the writer in a write-ahead log. Every commit is synced, for the audit
/// log's sake. Erased private values are overwritten. The log is copied into the file at 128 MiB,
/// so that a page which many batches change is copied once.
const WRITER_PRAGMAS: &str = "
    PRAGMA journal_mode = WAL;
    PRAGMA synchronous = FULL;
    PRAGMA secure_delete = ON;
    PRAGMA cache_size = -12288;
    PRAGMA wal_autocheckpoint = 32768;
    PRAGMA journal_size_limit = 134217728;";
const READER_PRAGMAS: &str = "PRAGMA query_only = ON; PRAGMA cache_size = -1024;";

pub(crate) struct Sqlite {
    connection: Connection,
    purpose: Purpose,
}

impl Sqlite {
    pub(super) fn open(path: &Path, purpose: Purpose) -> Result<Self> {
        let connection = Connection::open(path)?;
        connection.busy_timeout(BUSY_TIMEOUT)?;
        connection.set_prepared_statement_cache_capacity(CACHED_STATEMENTS);
        // Otherwise SQLite compiles a statement again whenever a parameter of a range gets a value.
        connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
        connection.execute_batch(match purpose {
            Purpose::Read => READER_PRAGMAS,
            Purpose::Write => WRITER_PRAGMAS,
        })?;
        Ok(Self { connection, purpose })
    }

    pub(super) fn script(&mut self, text: &str) -> Result<()> {
        self.connection.execute_batch(text)
    }

    pub(super) fn execute(&mut self, text: &str, parameters: &[Cell]) -> Result<u64> {
        let mut statement = self.connection.prepare_cached(text)?;
        statement.execute(params_from_iter(parameters)).map(|changed| changed as u64)
    }

    pub(super) fn insert(&mut self, text: &str, rows: &[Vec<Cell>]) -> Result<()> {
        let mut statement = self.connection.prepare_cached(text)?;
        rows.iter().try_for_each(|row| statement.execute(params_from_iter(row)).map(drop))
    }

    /// Passes rows to `take` while it returns `true`.
    pub(super) fn query(
        &mut self,
        text: &str,
        parameters: &[Cell],
        mut take: impl FnMut(Vec<Cell>) -> bool,
    ) -> Result<()> {
        if self.purpose == Purpose::Read {
            let deadline = Instant::now() + READ_TIMEOUT;
            let is_late = move || Instant::now() > deadline;
            self.connection.progress_handler(STEPS_PER_LOOK, Some(is_late))?;
        }
        let mut statement = self.connection.prepare_cached(text)?;
        let columns = statement.column_count();
        let mut rows = statement.query(params_from_iter(parameters))?;
        while let Some(row) = rows.next()? {
            let cells = (0..columns).map(|column| row.get_ref(column).map(cell));
            if !take(cells.collect::<Result<_>>()?) {
                break;
            }
        }
        Ok(())
    }
}

fn cell(value: ValueRef<'_>) -> Cell {
    match value {
        ValueRef::Null | ValueRef::Real(_) => Cell::Null,
        ValueRef::Integer(number) => Cell::Int(number),
        ValueRef::Text(text) => Cell::Text(String::from_utf8_lossy(text).into_owned()),
        ValueRef::Blob(bytes) => Cell::Bytes(bytes.to_vec()),
    }
}

impl ToSql for Cell {
    fn to_sql(&self, parameter: Assign) -> Result<()> {
        match self {
            Cell::Null => parameter.assign_null(),
            Cell::Bool(flag) => parameter.assign_int((*flag).into()),
            Cell::Int(number) => parameter.assign_int(*number),
            Cell::Text(text) => parameter.assign_transient_text(text),
            Cell::Bytes(bytes) => parameter.assign_transient_blob(bytes),
            Cell::Time(time) => parameter.assign_transient_text(time.to_string()),
        }
    }
}
