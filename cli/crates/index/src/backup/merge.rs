//! Merges a copy into a database that may have rows of its own: older ones, the same, or newer ones.
//! The copy is first put into two tables, which exist only inside the import's transaction.

use super::rows::{audit_columns, webhook_columns};
use crate::error::IndexError;
use crate::sql::{Cell, Connection, Insert, Sql};

/// Bytes of rows that are written at once.
const BATCH_BYTES: usize = 1 << 20;

const ENTRIES: Insert = Insert {
    into: concat!("INSERT INTO arriving_audit (number, ", audit_columns!(), ")"),
    conflict: "",
};
const WEBHOOKS: Insert = Insert { into: "INSERT INTO arriving_webhooks", conflict: "" };

/// Whether the entry `own` of the database is the entry `a` of the copy. Numbers do not tell: a
/// console that began anew has given them to other entries.
macro_rules! is_same {
    () => {
        "a.time = own.time AND a.channel = own.channel AND a.person = own.person
         AND a.action = own.action AND a.target = own.target
         AND coalesce(a.tx_id, '') = coalesce(own.tx_id, '')
         AND CAST(a.arguments AS TEXT) = CAST(own.arguments AS TEXT)"
    };
}

/// What an import added.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Imported {
    /// Entries of the audit log.
    pub entries: u64,
    /// Webhooks.
    pub webhooks: u64,
}

/// Rows that are not written yet.
#[derive(Default)]
pub(super) struct Arriving {
    entries: Vec<Vec<Cell>>,
    webhooks: Vec<Vec<Cell>>,
    bytes: usize,
}

impl Arriving {
    pub(super) fn add_entry(&mut self, cells: Vec<Cell>, bytes: usize) {
        self.entries.push(cells);
        self.bytes += bytes;
    }

    pub(super) fn add_webhook(&mut self, cells: Vec<Cell>, bytes: usize) {
        self.webhooks.push(cells);
        self.bytes += bytes;
    }

    pub(super) fn is_full(&self) -> bool {
        self.bytes >= BATCH_BYTES
    }

    pub(super) fn write(&mut self, connection: &mut Connection) -> Result<(), IndexError> {
        let Self { entries, webhooks, .. } = std::mem::take(self);
        connection.insert(&ENTRIES, &entries)?;
        connection.insert(&WEBHOOKS, &webhooks)
    }
}

pub(super) fn begin(connection: &mut Connection) -> Result<(), IndexError> {
    connection.script(concat!(
        "CREATE TABLE arriving_audit AS SELECT number, ",
        audit_columns!(),
        " FROM console_audit WHERE FALSE;
         ALTER TABLE arriving_audit ADD COLUMN is_number_taken BOOLEAN NOT NULL DEFAULT FALSE;
         CREATE TABLE arriving_webhooks AS SELECT ",
        webhook_columns!(),
        " FROM console_webhooks WHERE FALSE"
    ))
}

pub(super) fn end(connection: &mut Connection) -> Result<(), IndexError> {
    connection.script("DROP TABLE arriving_audit; DROP TABLE arriving_webhooks")
}

pub(super) fn merge(connection: &mut Connection) -> Result<Imported, IndexError> {
    connection.script("CREATE INDEX arriving_audit_by_time ON arriving_audit (time)")?;
    if !connection.is_sqlite() {
        connection.script(
            "ANALYZE arriving_audit; LOCK TABLE console_audit, console_webhooks IN EXCLUSIVE MODE",
        )?;
    }
    // First, so that the log has the deletions of both.
    let entries = merge_audit(connection)?;
    Ok(Imported { entries, webhooks: merge_webhooks(connection)? })
}

/// A webhook that was deleted stays deleted. Its id is never given to another.
fn merge_webhooks(connection: &mut Connection) -> Result<u64, IndexError> {
    const DELETED: &str = "SELECT detail FROM console_audit WHERE action = 'delete-webhook'";
    for table in ["arriving_webhooks", "console_webhooks"] {
        connection.script(&format!("DELETE FROM {table} WHERE id IN ({DELETED})"))?;
    }
    connection.execute(Sql::new(concat!(
        "INSERT INTO console_webhooks (",
        webhook_columns!(),
        ") SELECT ",
        webhook_columns!(),
        " FROM arriving_webhooks WHERE id NOT IN (SELECT id FROM console_webhooks)"
    )))
}

fn merge_audit(connection: &mut Connection) -> Result<u64, IndexError> {
    // The database may be from an earlier copy, in which a submission had no outcome yet.
    connection.script(concat!(
        "UPDATE console_audit AS own SET outcome = a.outcome, block = a.block, detail = a.detail,
            envelope = NULL,
            idempotency_key = CASE WHEN a.idempotency_key IS NOT NULL THEN own.idempotency_key END
         FROM arriving_audit a WHERE own.outcome = 'PENDING' AND a.outcome <> 'PENDING' AND ",
        is_same!()
    ))?;
    // SQLite joins in this order, and so uses the index.
    connection.script(concat!(
        "DELETE FROM arriving_audit WHERE number IN (
            SELECT a.number FROM console_audit own CROSS JOIN arriving_audit a WHERE ",
        is_same!(),
        ")"
    ))?;
    // A key stays with the entry that has it here. In the copy it may have been freed and used again
    // between two pages.
    connection.script(
        "CREATE INDEX arriving_audit_by_key ON arriving_audit (idempotency_key, number);
         UPDATE arriving_audit AS a SET idempotency_key = NULL WHERE EXISTS (
            SELECT 1 FROM console_audit own WHERE own.idempotency_key = a.idempotency_key);
         UPDATE arriving_audit AS a SET idempotency_key = NULL WHERE EXISTS (
            SELECT 1 FROM arriving_audit later
            WHERE later.idempotency_key = a.idempotency_key AND later.number > a.number);
         UPDATE arriving_audit AS a SET is_number_taken = TRUE WHERE EXISTS (
            SELECT 1 FROM console_audit own WHERE own.number = a.number)",
    )?;
    let with_own_number = connection.execute(Sql::new(concat!(
        "INSERT INTO console_audit (number, ",
        audit_columns!(),
        ") SELECT number, ",
        audit_columns!(),
        " FROM arriving_audit WHERE NOT is_number_taken"
    )))?;
    if !connection.is_sqlite() {
        connection.script(
            "SELECT setval(sequence, greatest(nextval(sequence), newest + 1), FALSE)
             FROM pg_get_serial_sequence('console_audit', 'number') AS sequence,
                (SELECT max(number) AS newest FROM console_audit) AS entries",
        )?;
    }
    let with_new_number = connection.execute(Sql::new(concat!(
        "INSERT INTO console_audit (",
        audit_columns!(),
        ") SELECT ",
        audit_columns!(),
        " FROM arriving_audit WHERE is_number_taken ORDER BY number"
    )))?;
    Ok(with_own_number + with_new_number)
}
