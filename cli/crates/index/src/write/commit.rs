//! Writes a batch. The caller has begun a transaction.

use super::batch::{Batch, Counts, StateKey, Table};
use super::totals::add_totals;
use super::{backfill, private};
use crate::error::IndexError;
use crate::sql::{Cell, Connection, Insert, Sql};

const KEEP_FIRST: &str = "ON CONFLICT DO NOTHING";

const STATE: Insert = Insert {
    into: "INSERT INTO state",
    conflict: "ON CONFLICT (channel, chaincode, collection, key) DO UPDATE SET
        block = excluded.block, position = excluded.position, time = excluded.time,
        value_json = excluded.value_json, value_text = excluded.value_text,
        value_bytes = excluded.value_bytes",
};
const NAMESPACES: Insert = Insert { into: "INSERT INTO namespaces", conflict: KEEP_FIRST };
const APPROVALS: Insert = Insert {
    into: "INSERT INTO approvals",
    conflict: "ON CONFLICT (channel, chaincode, sequence, msp_id) DO UPDATE SET
        version = excluded.version, block = excluded.block, position = excluded.position,
        definition = excluded.definition WHERE excluded.block >= approvals.block",
};
const ACTIVITY: Insert = Insert {
    into: "INSERT INTO activity",
    conflict: "ON CONFLICT (channel, second) DO UPDATE SET
        transactions = activity.transactions + excluded.transactions,
        invalid = activity.invalid + excluded.invalid, timed = activity.timed + excluded.timed,
        latency_ms = activity.latency_ms + excluded.latency_ms",
};

/// A row without a time stands for a config whose block was in a gap.
const CONFIGS: &str = "ON CONFLICT (channel, block) DO UPDATE SET
    time = excluded.time, signers = excluded.signers WHERE configs.time IS NULL";
const EARLIER_IDENTITIES: &str = "ON CONFLICT (channel, identity) DO UPDATE SET
    first_block = excluded.first_block WHERE excluded.first_block < identities.first_block";

/// Every table whose rows come from a ledger. The checkpoint is first, because it is the lock.
const FORGET: [&str; 18] = [
    "DELETE FROM channels",
    "DELETE FROM gaps",
    "DELETE FROM blocks",
    "DELETE FROM block_signers",
    "DELETE FROM transactions",
    "DELETE FROM call_spans",
    "DELETE FROM endorsements",
    "DELETE FROM reads",
    "DELETE FROM range_reads",
    "DELETE FROM writes",
    "DELETE FROM state",
    "DELETE FROM namespaces",
    "DELETE FROM events",
    "DELETE FROM identities",
    "DELETE FROM configs",
    "DELETE FROM approvals",
    "DELETE FROM activity",
    "DELETE FROM erasures",
];

impl Table {
    fn insert(self, is_backfill: bool) -> Insert {
        let (into, conflict) = match self {
            Self::Gaps => ("INSERT INTO gaps", ""),
            Self::Blocks => ("INSERT INTO blocks", ""),
            Self::BlockSigners => ("INSERT INTO block_signers", ""),
            Self::Transactions => ("INSERT INTO transactions", ""),
            Self::Endorsements => ("INSERT INTO endorsements", ""),
            Self::Reads => ("INSERT INTO reads", ""),
            Self::RangeReads => ("INSERT INTO range_reads", ""),
            Self::Writes => ("INSERT INTO writes", ""),
            Self::Events => ("INSERT INTO events", ""),
            Self::Identities if is_backfill => ("INSERT INTO identities", EARLIER_IDENTITIES),
            Self::Identities => ("INSERT INTO identities", KEEP_FIRST),
            Self::Configs => ("INSERT INTO configs", CONFIGS),
        };
        Insert { into, conflict }
    }
}

pub(crate) fn commit(connection: &mut Connection, mut batch: Batch) -> Result<(), IndexError> {
    if !batch.is_backfill {
        move_checkpoint(connection, &batch)?;
        return write_rows(connection, batch);
    }
    backfill::claim(connection, &batch)?;
    backfill::drop_outdated_state(connection, &mut batch)?;
    let channel = batch.channel.clone();
    let blocks = batch.from..batch.height;
    write_rows(connection, batch)?;
    backfill::erase_purged(connection, &channel, blocks)?;
    backfill::settle_configs(connection, &channel)
}

/// Deletes all that came from a channel's ledger, and sets its webhooks back to the first block.
pub(crate) fn forget(connection: &mut Connection, channel: &str) -> Result<(), IndexError> {
    let webhooks = "UPDATE console_webhooks SET next_block = 0, next_position = 0";
    for statement in FORGET.into_iter().chain([webhooks]) {
        connection.execute(Sql::new(statement).then("WHERE channel = ?").bind(channel))?;
    }
    Ok(())
}

fn write_rows(connection: &mut Connection, batch: Batch) -> Result<(), IndexError> {
    let channel = batch.channel.as_str();
    // First, or the values that this batch purges would count as absent.
    for [chaincode, collection] in batch.namespaces.iter().filter(|[_, name]| !name.is_empty()) {
        let names = [channel.into(), chaincode.clone().into(), collection.clone().into()];
        private::begin(connection, &names)?;
    }
    for (table, rows) in batch.rows {
        connection.insert(&table.insert(batch.is_backfill), &rows)?;
    }
    batch.spans.write(connection, channel)?;
    let mut written = Vec::new();
    for (place, row) in batch.state {
        match row {
            Some(row) => written.push(row),
            None => delete(connection, channel, place)?,
        }
    }
    connection.insert(&STATE, &written)?;
    for (place, at) in batch.purges {
        private::purge(connection, channel, place, at)?;
    }
    let namespace = |[chaincode, collection]: [String; 2]| {
        vec![channel.into(), chaincode.into(), collection.into()]
    };
    connection
        .insert(&NAMESPACES, &batch.namespaces.into_iter().map(namespace).collect::<Vec<_>>())?;
    connection.insert(&APPROVALS, &batch.approvals.into_values().collect::<Vec<_>>())?;
    let period = |(second, counts): (i64, Counts)| -> Vec<Cell> {
        let Counts { transactions, invalid, timed, latency_ms } = counts;
        vec![
            channel.into(),
            second.into(),
            transactions.into(),
            invalid.into(),
            timed.into(),
            latency_ms.into(),
        ]
    };
    connection.insert(&ACTIVITY, &batch.activity.into_iter().map(period).collect::<Vec<_>>())
}

/// First, so that of two consoles on one database the second waits, and then writes nothing.
fn move_checkpoint(connection: &mut Connection, batch: &Batch) -> Result<(), IndexError> {
    let channel = batch.channel.as_str();
    if batch.from == 0 {
        let first =
            Sql::new("INSERT INTO channels VALUES (?, 0, NULL, NULL, 0, 0)").then(KEEP_FIRST);
        connection.execute(first.bind(channel))?;
    }
    let update = add_totals(batch).then(", height = ?, last_hash = ?");
    let update = update.bind(batch.height).bind(batch.last_hash.clone());
    // Otherwise it stays, because a backfill may have found it meanwhile.
    let update =
        update.when(", config_block = ?", batch.changes_config.then_some(batch.config_block));
    let update = update.then("WHERE channel = ? AND height = ?").bind(channel).bind(batch.from);
    match connection.execute(update)? {
        1 => Ok(()),
        _ => Err(IndexError::Overtaken { channel: channel.to_owned() }),
    }
}

fn delete(connection: &mut Connection, channel: &str, place: StateKey) -> Result<(), IndexError> {
    let sql = Sql::new(
        "DELETE FROM state WHERE channel = ? AND chaincode = ? AND collection = ? AND key = ?",
    );
    connection.execute(place.into_iter().fold(sql.bind(channel), Sql::bind)).map(drop)
}
