//! Writes the tables with private values anew, so that no file keeps what their rows no longer have.

use std::time::Duration;

use crate::error::IndexError;
use crate::sql::{Connection, Sql};

/// How often, and after which pause, PostgreSQL is asked whether earlier transactions have ended.
const LOOKS: usize = 30;
const LOOK_PAUSE: Duration = Duration::from_millis(100);

/// Whatever may still read rows that were replaced before the transaction `?`.
const EARLIER_READERS: &str = "SELECT 1 FROM (
    SELECT backend_xid AS held FROM pg_stat_activity
    UNION ALL SELECT backend_xmin FROM pg_stat_activity
        WHERE coalesce(datname, current_database()) = current_database()
    UNION ALL SELECT xmin FROM pg_replication_slots
    UNION ALL SELECT transaction FROM pg_prepared_xacts
    ) h WHERE age(held) > age(CAST(CAST(? AS TEXT) AS xid)) LIMIT 1";

/// It runs outside of a transaction.
pub(crate) fn rewrite(connection: &mut Connection) -> Result<(), IndexError> {
    if connection.is_sqlite() { rewrite_file(connection) } else { rewrite_tables(connection) }
}

fn rewrite_file(connection: &mut Connection) -> Result<(), IndexError> {
    connection.script("VACUUM")?;
    let checkpoint = connection.first(Sql::new("PRAGMA wal_checkpoint(TRUNCATE)"))?;
    match checkpoint.map(|mut row| row.number()) {
        Some(0) => Ok(()),
        _ => Err(IndexError::EarlierReader),
    }
}

/// PostgreSQL reports success if it copies replaced rows for a reader, and if it skips another's table.
fn rewrite_tables(connection: &mut Connection) -> Result<(), IndexError> {
    await_earlier_readers(connection)?;
    let before = files(connection)?;
    // The planner's statistics have samples of the values.
    connection.script("VACUUM (FULL, ANALYZE) writes, state")?;
    match before.iter().zip(files(connection)?).any(|(old, new)| *old == new) {
        true => Err(IndexError::NotOwner),
        false => Ok(()),
    }
}

fn await_earlier_readers(connection: &mut Connection) -> Result<(), IndexError> {
    let now = connection.first(Sql::new("SELECT CAST(txid_current() % 4294967296 AS TEXT)"))?;
    let now = now.map(|mut row| row.text()).unwrap_or_default();
    for _ in 0..LOOKS {
        if connection.first(Sql::new(EARLIER_READERS).bind(now.as_str()))?.is_none() {
            return Ok(());
        }
        std::thread::sleep(LOOK_PAUSE);
    }
    Err(IndexError::EarlierReader)
}

fn files(connection: &mut Connection) -> Result<Vec<String>, IndexError> {
    let sql =
        "SELECT pg_relation_filepath('writes') UNION ALL SELECT pg_relation_filepath('state')";
    connection.all(Sql::new(sql), |row| row.text())
}
