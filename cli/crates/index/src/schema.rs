//! Creates the tables, and migrates those of an earlier version.

use weft_base::Format;
use weft_base::format::WEFT_VERSION;

use crate::error::IndexError;
use crate::sql::{Connection, Sql};

/// The script at place `n` turns version `n` into `n + 1`. A released script never changes.
const MIGRATIONS: &[&str] = &[include_str!("schema.sql"), include_str!("schema_2.sql")];

/// What is no part of a version. The releases without these indexes keep them current all the same, and
/// a row of `erasures` stays true while they add blocks.
const ADDITIONS: &str = "CREATE INDEX IF NOT EXISTS deletions
    ON writes (channel, chaincode, collection, block, position, number, time, key)
    WHERE valid AND operation IN ('delete', 'purge');
    CREATE INDEX IF NOT EXISTS webhook_creations ON console_audit (channel)
    WHERE action = 'create-webhook';
    CREATE TABLE IF NOT EXISTS erasures (channel TEXT PRIMARY KEY, erased_below BIGINT NOT NULL,
    searched_below BIGINT NOT NULL, is_due BOOLEAN NOT NULL)";

/// Stands in a script for the days from 1970 to a transaction, which each database writes differently.
const DAY_OF_TRANSACTION: &str = "day_of(t.time)";

/// A number of our own among PostgreSQL's advisory locks: "weft" in ASCII.
const MIGRATION_LOCK: i64 = 0x7765_6674;

/// Brings the database to the newest version, in one transaction.
pub(crate) fn migrate(connection: &mut Connection) -> Result<(), IndexError> {
    migrate_by(connection, MIGRATIONS)?;
    connection
        .transaction(|connection| lock(connection).and_then(|()| connection.script(ADDITIONS)))
}

/// Makes other consoles on the database wait for the end of this transaction.
fn lock(connection: &mut Connection) -> Result<(), IndexError> {
    match connection.is_sqlite() {
        true => Ok(()),
        false => connection.script(&format!("SELECT pg_advisory_xact_lock({MIGRATION_LOCK})")),
    }
}

fn migrate_by(connection: &mut Connection, scripts: &[&str]) -> Result<(), IndexError> {
    let format = Format::new("the console's index", scripts.len() as u64);
    connection.transaction(|connection| {
        let is_sqlite = connection.is_sqlite();
        lock(connection)?;
        connection.script(
            "CREATE TABLE IF NOT EXISTS schema_version (version BIGINT NOT NULL, written_by TEXT NOT NULL)",
        )?;
        let stored = connection.first(Sql::new("SELECT version, written_by FROM schema_version"))?;
        let mut version = 0;
        if let Some(mut row) = stored {
            version = row.number();
            format.check(version, Some(&row.text())).map_err(IndexError::Format)?;
        }
        if version == format.version() {
            return Ok(());
        }
        for script in scripts.iter().skip(version as usize) {
            connection.script(&if is_sqlite { for_sqlite(script) } else { for_postgres(script) })?;
        }
        connection.script("DELETE FROM schema_version")?;
        let stamp = Sql::new("INSERT INTO schema_version VALUES (?, ?)");
        connection.execute(stamp.bind(format.version()).bind(WEFT_VERSION)).map(drop)
    })
}

/// SQLite would give the other types numeric affinity, and so rewrite text that looks like a number.
fn for_sqlite(script: &str) -> String {
    let types = [
        (" BIGSERIAL", " INTEGER"),
        (" JSON", " TEXT"),
        (" TIMESTAMPTZ", " TEXT"),
        (" BYTEA", " BLOB"),
        (DAY_OF_TRANSACTION, "unixepoch(t.time) / 86400"),
    ];
    types.iter().fold(script.to_owned(), |script, (from, to)| script.replace(from, to))
}

/// Keys sort by their bytes, as on the ledger, whatever the database's locale is.
fn for_postgres(script: &str) -> String {
    let day = "CAST(floor(extract(epoch FROM t.time) / 86400) AS BIGINT)";
    script.replace(" TEXT", r#" TEXT COLLATE "C""#).replace(DAY_OF_TRANSACTION, day)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sql::{Location, Purpose};

    const FIRST: &str = "CREATE TABLE t (a TEXT); INSERT INTO t VALUES ('kept')";
    const SECOND: &str = "ALTER TABLE t ADD COLUMN b BIGINT DEFAULT 7";

    fn open(directory: &tempfile::TempDir) -> Connection {
        let location = Location::Sqlite(directory.path().join("index.db"));
        Connection::open(&location, Purpose::Write).unwrap()
    }

    #[test]
    fn an_earlier_version_is_migrated_once_and_whole() {
        let directory = tempfile::tempdir().unwrap();
        let mut connection = open(&directory);
        migrate_by(&mut connection, &[FIRST]).unwrap();
        migrate_by(&mut connection, &[FIRST, SECOND, "not SQL"]).unwrap_err();
        for _ in 0..2 {
            migrate_by(&mut connection, &[FIRST, SECOND]).unwrap();
        }
        let mut row = connection.first(Sql::new("SELECT a, b FROM t")).unwrap().unwrap();
        assert_eq!((row.text().as_str(), row.number()), ("kept", 7));
    }

    #[test]
    fn a_newer_version_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let mut connection = open(&directory);
        migrate_by(&mut connection, &[FIRST, SECOND]).unwrap();
        let error = migrate_by(&mut connection, &[FIRST]).unwrap_err().to_string();
        assert!(error.starts_with("the console's index has format version 2"), "{error}");
    }
}
