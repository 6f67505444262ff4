//! Removes purged private values from the database's files.
//!
//! Indexing a purge clears its key's rows, but both databases leave copies in the unused parts of their
//! pages. That holds for SQLite's `secure_delete` too. So the tables are written anew.

use crate::error::IndexError;
use crate::read::Reader;
use crate::sql::{Cell, Connection, Sql};

impl Reader<'_> {
    /// No file of the index has a value that a block below this number has purged. `None` if the
    /// index stores no collection of the channel.
    ///
    /// # Errors
    /// When the database fails.
    pub fn erased_below(&mut self) -> Result<Option<u64>, IndexError> {
        Ok(self.erasure()?.map(|erasure| erasure.first_purge.unwrap_or(erasure.known_below)))
    }

    pub(crate) fn erasure(&mut self) -> Result<Option<Erasure>, IndexError> {
        // First, so that the purges of all these blocks are found.
        let checkpoint = self.checkpoint()?;
        let mut spaces = self.all_spaces()?;
        spaces.retain(|space| space.collection.is_some());
        if spaces.is_empty() {
            return Ok(None);
        }
        // A gap may hide a purge of what the blocks before it wrote.
        let gap = checkpoint.gaps.iter().map(|gap| gap.first_block).find(|first| *first > 0);
        let known_below = gap.unwrap_or(checkpoint.height);
        let noted = self.sql("SELECT erased_below FROM erasures WHERE channel = ?");
        let noted = self.connection.first(noted)?.map_or(0, |mut row| row.number());
        let mut purges = Vec::new();
        for space in spaces {
            // The first conditions are those of the index `deletions`.
            let sql = self.sql(
                "SELECT block FROM writes WHERE valid AND operation IN ('delete', 'purge')
                 AND channel = ? AND chaincode = ? AND collection = ? AND block >= ? AND block < ?
                 AND operation = 'purge' ORDER BY block LIMIT 1",
            );
            let sql = sql.bind(Cell::name(&space.chaincode));
            let sql = sql.bind(Cell::name(&space.collection.unwrap_or_default()));
            let found = self.connection.first(sql.bind(noted).bind(known_below))?;
            purges.extend(found.map(|mut row| row.number()));
        }
        Ok(Some(Erasure { noted, known_below, first_purge: purges.into_iter().min() }))
    }
}

/// How far a channel's purges are erased.
pub(crate) struct Erasure {
    /// The stored mark, from which on purges are searched.
    noted: u64,
    /// The index has every purge below this block that concerns its values.
    known_below: u64,
    /// The first purge that is not erased.
    first_purge: Option<u64>,
}

/// Erases the indexed purges of a channel, outside of a transaction. Returns whether there were any.
pub(crate) fn erase(connection: &mut Connection, channel: &str) -> Result<bool, IndexError> {
    let Some(erasure) = Reader::new(connection, channel).erasure()? else { return Ok(false) };
    if erasure.first_purge.is_some() {
        rewrite(connection)?;
    }
    if erasure.known_below > erasure.noted {
        let note = Sql::new(
            "INSERT INTO erasures VALUES (?, ?)
             ON CONFLICT (channel) DO UPDATE SET erased_below = excluded.erased_below",
        );
        let note = note.bind(channel).bind(erasure.known_below);
        connection.transaction(|connection| connection.execute(note))?;
    }
    Ok(erasure.first_purge.is_some())
}

/// Writes the tables with private values anew, outside of a transaction.
pub(crate) fn rewrite(connection: &mut Connection) -> Result<(), IndexError> {
    if !connection.is_sqlite() {
        // The planner's statistics have samples of the values.
        return connection.script("VACUUM (FULL, ANALYZE) writes, state");
    }
    connection.script("VACUUM")?;
    let checkpoint = connection.first(Sql::new("PRAGMA wal_checkpoint(TRUNCATE)"))?;
    match checkpoint.map(|mut row| row.number()) {
        Some(0) => Ok(()),
        _ => Err(IndexError::LogInUse),
    }
}
