//! What sets the blocks of a gap apart from new ones: later blocks are indexed already, and what
//! those did must stay. The caller has begun a transaction.

use std::collections::BTreeMap;
use std::ops::Range;

use super::batch::Batch;
use super::totals::add_totals;
use crate::error::IndexError;
use crate::sql::{Connection, Sql};

/// Takes a batch's blocks out of their gap, and counts their transactions.
pub(super) fn claim(connection: &mut Connection, batch: &Batch) -> Result<(), IndexError> {
    let channel = batch.channel.as_str();
    // First, so that the channel's other writers wait.
    connection.execute(add_totals(batch).then("WHERE channel = ?").bind(channel))?;
    let around = Sql::new(
        "SELECT first_block, last_block FROM gaps
         WHERE channel = ? AND first_block <= ? AND last_block + 1 >= ?",
    );
    let gap = connection.first(around.bind(channel).bind(batch.from).bind(batch.height))?;
    let mut gap = gap.ok_or_else(|| IndexError::Overtaken { channel: channel.to_owned() })?;
    let first = gap.number();
    let end = gap.number() + 1;
    let delete = Sql::new("DELETE FROM gaps WHERE channel = ? AND first_block = ?");
    connection.execute(delete.bind(channel).bind(first))?;
    for rest in [first..batch.from, batch.height..end].into_iter().filter(|rest| !rest.is_empty()) {
        let insert = Sql::new("INSERT INTO gaps VALUES (?, ?, ?)");
        connection.execute(insert.bind(channel).bind(rest.start).bind(rest.end - 1))?;
    }
    // No block may have followed the gap yet.
    let end = Sql::new("UPDATE channels SET last_hash = ? WHERE channel = ? AND height = ?");
    connection.execute(end.bind(batch.last_hash.clone()).bind(channel).bind(batch.height)).map(drop)
}

/// Leaves the keys alone that a later block has written, deleted or purged.
pub(super) fn drop_outdated_state(
    connection: &mut Connection,
    batch: &mut Batch,
) -> Result<(), IndexError> {
    let mut current = BTreeMap::new();
    for (place, row) in std::mem::take(&mut batch.state) {
        let later = Sql::new(
            "SELECT block FROM writes WHERE channel = ? AND chaincode = ? AND collection = ?
             AND key = ? AND block >= ? AND valid AND operation <> 'policy' LIMIT 1",
        );
        let later = place.iter().map(String::as_str).fold(later.bind(&*batch.channel), Sql::bind);
        if connection.first(later.bind(batch.height))?.is_none() {
            current.insert(place, row);
        }
    }
    batch.state = current;
    Ok(())
}

/// Erases what these blocks wrote to private keys that a later block has purged.
pub(super) fn erase_purged(
    connection: &mut Connection,
    channel: &str,
    blocks: Range<u64>,
) -> Result<(), IndexError> {
    let sql = Sql::new(
        "UPDATE writes SET full_key = NULL, value_json = NULL, value_text = NULL, value_bytes = NULL
         WHERE channel = ? AND block >= ? AND block < ? AND collection <> '' AND EXISTS (
            SELECT 1 FROM writes later WHERE later.channel = writes.channel
            AND later.chaincode = writes.chaincode AND later.collection = writes.collection
            AND later.key = writes.key AND later.block >= ? AND later.valid
            AND later.operation = 'purge')",
    );
    let sql = sql.bind(channel).bind(blocks.start).bind(blocks.end).bind(blocks.end);
    connection.execute(sql).map(drop)
}

/// Drops the rows that stood for configs whose blocks are indexed now, and gives the checkpoint the
/// newest config, unless a gap may hide a newer one.
pub(super) fn settle_configs(connection: &mut Connection, channel: &str) -> Result<(), IndexError> {
    let replaced = Sql::new(
        "DELETE FROM configs WHERE channel = ? AND time IS NULL AND sequence IN (
            SELECT sequence FROM configs WHERE channel = ? AND time IS NOT NULL)",
    );
    connection.execute(replaced.bind(channel).bind(channel))?;
    let newest = Sql::new("SELECT max(block) FROM configs WHERE channel = ?").bind(channel);
    let Some(newest) = connection.first(newest)?.and_then(|mut row| row.maybe_number()) else {
        return Ok(());
    };
    let update = Sql::new(
        "UPDATE channels SET config_block = ? WHERE channel = ? AND (config_block IS NOT NULL
         OR NOT EXISTS (SELECT 1 FROM gaps WHERE channel = ? AND last_block > ?))",
    );
    connection.execute(update.bind(newest).bind(channel).bind(channel).bind(newest)).map(drop)
}
