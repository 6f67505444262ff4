//! Which private values the index has. A collection has a row in `namespaces` while it is stored.

use super::batch::StateKey;
use crate::data::Position;
use crate::error::IndexError;
use crate::sql::{Cell, Connection, Sql};

const OF_COLLECTION: &str = "WHERE channel = ? AND chaincode = ? AND collection = ?";
const ERASE_WRITES: &str =
    "UPDATE writes SET full_key = NULL, value_json = NULL, value_text = NULL, value_bytes = NULL";

/// Starts to store a collection: the values that were written before count as absent. `names` are
/// channel, chaincode and collection.
pub(crate) fn begin(connection: &mut Connection, names: &[Cell; 3]) -> Result<(), IndexError> {
    if connection.first(of_collection("SELECT 1 FROM namespaces", names))?.is_some() {
        return Ok(());
    }
    let mark = of_collection("UPDATE writes SET full_key = ''", names);
    if connection.execute(mark.then("AND valid AND operation = 'put' AND full_key IS NULL"))? > 0 {
        let insert = Sql::new("INSERT INTO namespaces VALUES (?, ?, ?) ON CONFLICT DO NOTHING");
        connection.execute(names.iter().cloned().fold(insert, Sql::bind))?;
    }
    Ok(())
}

/// Stops storing a collection, and erases its values.
pub(crate) fn end(connection: &mut Connection, names: &[Cell; 3]) -> Result<(), IndexError> {
    erase(connection, names, u64::MAX)?;
    connection.execute(of_collection("DELETE FROM namespaces", names)).map(drop)
}

/// Erases what was written to a collection before a block.
pub(crate) fn erase(
    connection: &mut Connection,
    names: &[Cell; 3],
    before_block: u64,
) -> Result<(), IndexError> {
    // The conditions of the index `private_writes`, so that erased rows are not read again.
    const UNERASED: &str = "AND block < ? AND collection <> '' AND full_key IS NOT NULL";
    let state = of_collection("DELETE FROM state", names).then("AND block < ?").bind(before_block);
    let state = state.then("AND key IN (SELECT key FROM writes").then(OF_COLLECTION);
    let state = names.iter().cloned().fold(state, Sql::bind).then(UNERASED).then(")");
    connection.execute(state.bind(before_block))?;
    let writes = of_collection(ERASE_WRITES, names).then(UNERASED);
    connection.execute(writes.bind(before_block)).map(drop)
}

/// Erases the values that a key had before its purge.
pub(super) fn purge(
    connection: &mut Connection,
    channel: &str,
    place: StateKey,
    at: Position,
) -> Result<(), IndexError> {
    let sql = Sql::new(ERASE_WRITES).then(OF_COLLECTION);
    let sql = sql.then("AND key = ? AND (block, position) < (?, ?)").bind(channel);
    let sql = place.into_iter().fold(sql, Sql::bind).bind(at.block).bind(at.position);
    connection.execute(sql).map(drop)
}

fn of_collection(statement: &'static str, names: &[Cell; 3]) -> Sql {
    names.iter().cloned().fold(Sql::new(statement).then(OF_COLLECTION), Sql::bind)
}
