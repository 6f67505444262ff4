//! Removes purged private values from the database's files.
//!
//! Indexing a purge clears its key's rows, but both databases leave copies in the unused parts of their
//! pages. That holds for SQLite's `secure_delete` too. So the tables are written anew.

use std::ops::Range;

use crate::error::IndexError;
use crate::read::{Reader, Space};
use crate::rewrite::rewrite;
use crate::sql::{Cell, Connection, Sql};

/// A channel's row of `erasures`.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Marks {
    /// The purges of all earlier blocks are erased.
    erased_below: u64,
    /// So are those of the earlier blocks that were indexed then. It is higher while the index has a gap.
    searched_below: u64,
    /// Whether the files may have values of a collection that is no longer stored.
    is_due: bool,
}

/// How far a channel's purges are erased.
struct Erasure {
    stored: Marks,
    /// The marks after an erasure now.
    next: Marks,
    /// The first purge that is not erased.
    first_purge: Option<u64>,
}

impl Reader<'_> {
    /// No file of the index has a value that a block below this number has purged. `None` if the
    /// index stores no collection of the channel.
    ///
    /// # Errors
    /// When the database fails.
    pub fn erased_below(&mut self) -> Result<Option<u64>, IndexError> {
        let below = |one: Erasure| one.first_purge.unwrap_or(u64::MAX).min(one.next.erased_below);
        Ok(self.erasure()?.map(below))
    }

    fn erasure(&mut self) -> Result<Option<Erasure>, IndexError> {
        // First, so that the purges of all these blocks are found.
        let checkpoint = self.checkpoint()?;
        let mut spaces = self.all_spaces()?;
        spaces.retain(|space| space.collection.is_some());
        let stored = self.marks()?;
        if spaces.is_empty() && !stored.is_due {
            return Ok(None);
        }
        // A gap may hide a purge of what the blocks before it wrote.
        let gap = checkpoint.gaps.iter().map(|gap| gap.first_block).find(|first| *first > 0);
        let erased_below = gap.unwrap_or(checkpoint.height);
        let next = Marks { erased_below, searched_below: checkpoint.height, is_due: false };
        let mut purges = Vec::from_iter(stored.is_due.then_some(0));
        for space in &spaces {
            let before_gap = stored.erased_below..erased_below;
            let behind_gap = stored.searched_below.max(erased_below)..checkpoint.height;
            purges.extend(self.first_purge(space, before_gap)?);
            purges.extend(self.first_purge(space, behind_gap)?);
        }
        Ok(Some(Erasure { stored, next, first_purge: purges.into_iter().min() }))
    }

    fn marks(&mut self) -> Result<Marks, IndexError> {
        let sql =
            self.sql("SELECT erased_below, searched_below, is_due FROM erasures WHERE channel = ?");
        Ok(self.connection.first(sql)?.map_or_else(Marks::default, |mut row| Marks {
            erased_below: row.number(),
            searched_below: row.number(),
            is_due: row.flag(),
        }))
    }

    fn first_purge(
        &mut self,
        space: &Space,
        blocks: Range<u64>,
    ) -> Result<Option<u64>, IndexError> {
        // The first conditions are those of the index `deletions`.
        let sql = self.sql(
            "SELECT block FROM writes WHERE valid AND operation IN ('delete', 'purge')
             AND channel = ? AND chaincode = ? AND collection = ? AND block >= ? AND block < ?
             AND operation = 'purge' ORDER BY block LIMIT 1",
        );
        let sql = space.bind(sql).bind(blocks.start).bind(blocks.end);
        Ok(self.connection.first(sql)?.map(|mut row| row.number()))
    }
}

/// Makes the next [`erase`] write the tables anew. It belongs in the transaction that clears values.
pub(crate) fn demand(connection: &mut Connection, channel: Cell) -> Result<(), IndexError> {
    let sql = Sql::new(
        "INSERT INTO erasures VALUES (?, 0, 0, TRUE) ON CONFLICT (channel) DO UPDATE SET is_due = TRUE",
    );
    connection.execute(sql.bind(channel)).map(drop)
}

/// Erases what is due in a channel, outside of a transaction. Returns whether there was anything.
pub(crate) fn erase(connection: &mut Connection, channel: &str) -> Result<bool, IndexError> {
    let Some(erasure) = Reader::new(connection, channel).erasure()? else { return Ok(false) };
    let Erasure { stored, next, first_purge } = erasure;
    if first_purge.is_some() {
        rewrite(connection)?;
    }
    if next != stored {
        // Another console on this database may have demanded a rewrite meanwhile.
        let note = Sql::new(
            "INSERT INTO erasures VALUES (?, ?, ?, FALSE) ON CONFLICT (channel) DO UPDATE SET
             erased_below = excluded.erased_below, searched_below = excluded.searched_below,
             is_due = erasures.is_due AND ?",
        );
        let note = note.bind(channel).bind(next.erased_below).bind(next.searched_below);
        connection.transaction(|connection| connection.execute(note.bind(!stored.is_due)))?;
    }
    Ok(first_purge.is_some())
}
