//! What the console keeps for itself: the audit log and the webhooks. Unlike the other tables, these
//! cannot be built again from the ledger.

use std::collections::BTreeMap;

use bytes::Bytes;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use crate::data::{Data, Position, Time};
use crate::error::IndexError;
use crate::read::{EventFilter, Page, Paging, Reader};
use crate::sql::{Cell, Connection, Row, Sql};
use crate::text;

/// The outcome of a transaction that is sent, or about to be, and not known to be committed.
pub const PENDING: &str = "PENDING";

/// The outcome of a call that a contract, a node or the console refused.
pub const REFUSED: &str = "REFUSED";
/// The outcome of a call that made no transaction because of an outage.
pub const NOT_DONE: &str = "NOT_DONE";
/// The outcome of a change of webhooks.
pub const DONE: &str = "DONE";

/// Stands in a filter for both validation codes of conflicts.
pub const CONFLICT: &str = "CONFLICT";
/// Stands in a filter for every validation code of an invalid transaction.
pub const INVALID: &str = "INVALID";

/// The state of a webhook whose receiver wants no more.
const GONE: &str = "gone";
/// The state of a webhook that has made no attempt since it was resumed.
const RESUMED: &str = "resumed";

const SELECT_WEBHOOKS: &str = "SELECT id, person, url, kind, chaincode, event, secret, next_block,
    next_position, failure, state FROM console_webhooks WHERE channel = ?";

/// Changes of the console's records.
pub struct Records<'a> {
    pub(crate) connection: &'a mut Connection,
}

/// Something that a person did.
#[derive(Clone, Debug, Default)]
pub struct Action {
    /// When.
    pub time: Time,
    /// On which channel.
    pub channel: String,
    /// Who.
    pub person: String,
    /// `submit`, `create-webhook`, `resume-webhook` or `delete-webhook`.
    pub action: &'static str,
    /// The chaincode, or the webhook's URL.
    pub target: String,
    /// The ledger identity that signed.
    pub identity: Option<String>,
    /// The function and its arguments. Transient data is never recorded.
    pub input: Vec<Bytes>,
    /// What came of it so far.
    pub outcome: String,
    /// Why it was refused, or not done; or the id of the webhook.
    pub detail: Option<String>,
    /// The signed transaction.
    pub submission: Option<Submission>,
}

/// A signed transaction, kept so that a repeated request sends the same one.
#[derive(Clone, Debug, Default)]
pub struct Submission {
    /// Its id.
    pub tx_id: String,
    /// A hash of the person and the request's idempotency key, if it has one.
    pub idempotency_key: Option<String>,
    /// Keyed hashes of the forms of that request, with spaces between them.
    pub request_hash: Option<String>,
    /// The encoded envelope, until its outcome is known.
    pub envelope: Option<Vec<u8>>,
    /// What the contract returned.
    pub result: Vec<u8>,
}

/// A submission as it is stored.
#[derive(Clone, Debug)]
pub struct Stored {
    /// Its number in the audit log.
    pub number: u64,
    /// Its channel.
    pub channel: String,
    /// [`PENDING`], or its validation code.
    pub outcome: String,
    /// Its block, once it is committed.
    pub block: Option<u64>,
    /// The transaction.
    pub submission: Submission,
}

/// An entry of the audit log.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AuditEntry {
    /// Its number.
    pub number: u64,
    /// When it happened.
    pub time: Time,
    /// Who did it: a person's name, or `token:NAME`.
    pub person: String,
    /// `submit`, `create-webhook`, `resume-webhook` or `delete-webhook`.
    pub action: String,
    /// The chaincode, or the webhook's URL.
    pub target: String,
    /// The ledger identity that signed.
    pub identity: Option<String>,
    /// The function.
    pub function: Option<String>,
    /// Its arguments.
    pub arguments: Vec<Data>,
    /// The transaction.
    pub transaction_id: Option<String>,
    /// A validation code, `REFUSED`, `NOT_DONE` after an outage, `PENDING` if it is not known to be
    /// committed, or `DONE`.
    pub outcome: String,
    /// Why it was refused, not done, or is pending; or the id of the webhook.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
}

/// A webhook.
#[derive(Clone, Debug)]
pub struct Webhook {
    /// Its id.
    pub id: String,
    /// Who created it.
    pub person: String,
    /// Where it posts.
    pub url: String,
    /// The events that it posts; `None` posts blocks.
    pub events: Option<EventFilter>,
    /// The key of its signatures.
    pub secret: Vec<u8>,
    /// Its checkpoint: all before this place is delivered.
    pub next: Position,
    /// Why its last attempt failed.
    pub failure: Option<String>,
    /// Whether its receiver has said that it wants no more.
    pub is_stopped: bool,
    /// Whether it was resumed, and has made no attempt since.
    pub is_retrying: bool,
}

impl<'a> Records<'a> {
    pub(crate) fn new(connection: &'a mut Connection) -> Self {
        Self { connection }
    }

    /// Adds to the audit log and returns the entry's number; `None` if its idempotency key is taken.
    pub fn log(&mut self, action: Action) -> Result<Option<u64>, IndexError> {
        let function = action.input.first().map(|name| Cell::name(&String::from_utf8_lossy(name)));
        let arguments: Value =
            action.input.iter().skip(1).map(|bytes| Data::to_stored(bytes)).collect();
        let tx_id = action.submission.as_ref().map(|submission| submission.tx_id.clone());
        let submission = action.submission.unwrap_or_default();
        let sql = Sql::new(
            "INSERT INTO console_audit (time, channel, person, action, target, identity, function,
             arguments, tx_id, outcome, idempotency_key, request_hash, envelope, result, detail)
             VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING RETURNING number",
        );
        let cells: [Cell; 15] = [
            action.time.into(),
            action.channel.into(),
            text::escape(&action.person).into(),
            action.action.into(),
            Cell::name(&action.target),
            action.identity.as_deref().map(Cell::name).into(),
            function.into(),
            arguments.to_string().into(),
            tx_id.into(),
            action.outcome.into(),
            submission.idempotency_key.into(),
            submission.request_hash.into(),
            submission.envelope.into(),
            submission.result.into(),
            action.detail.as_deref().map(text::escape).into(),
        ];
        Ok(self
            .connection
            .first(cells.into_iter().fold(sql, Sql::bind))?
            .map(|mut row| row.number()))
    }

    /// Records that a submission is committed.
    pub fn settle(&mut self, number: u64, code: &str, block: u64) -> Result<(), IndexError> {
        let sql = Sql::new(
            "UPDATE console_audit SET outcome = ?, block = ?, envelope = NULL, detail = NULL
             WHERE number = ?",
        );
        self.connection.execute(sql.bind(code).bind(block).bind(number)).map(drop)
    }

    /// Records why a submission is still pending.
    pub fn explain(&mut self, number: u64, detail: &str) -> Result<(), IndexError> {
        let sql = Sql::new("UPDATE console_audit SET detail = ? WHERE number = ? AND outcome = ?");
        self.connection.execute(sql.bind(text::escape(detail)).bind(number).bind(PENDING)).map(drop)
    }

    /// Records why the ledger does not have a submission, and frees its idempotency key.
    pub fn abandon(&mut self, number: u64, outcome: &str, detail: &str) -> Result<(), IndexError> {
        let sql = Sql::new(
            "UPDATE console_audit SET outcome = ?, detail = ?, idempotency_key = NULL, envelope = NULL
             WHERE number = ?",
        );
        self.connection.execute(sql.bind(outcome).bind(text::escape(detail)).bind(number)).map(drop)
    }

    /// Adds a webhook.
    pub fn add_webhook(&mut self, channel: &str, hook: Webhook) -> Result<(), IndexError> {
        let kind = if hook.events.is_some() { "events" } else { "blocks" };
        let EventFilter { chaincode, name } = hook.events.unwrap_or_default();
        let [chaincode, name] = [chaincode, name].map(|text| text.as_deref().map(text::escape));
        let sql = Sql::new(
            "INSERT INTO console_webhooks VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, NULL, NULL)",
        );
        let sql = sql.bind(hook.id).bind(channel).bind(text::escape(&hook.person)).bind(hook.url);
        let sql = sql.bind(kind).bind(chaincode).bind(name).bind(hook.secret);
        self.connection.execute(sql.bind(hook.next.block).bind(hook.next.position)).map(drop)
    }

    /// Stores a webhook's checkpoint, and the failure of its last attempt.
    pub fn update_webhook(
        &mut self,
        id: &str,
        next: Position,
        failure: Option<&str>,
    ) -> Result<(), IndexError> {
        let sql = Sql::new(
            "UPDATE console_webhooks SET next_block = ?, next_position = ?, failure = ?,
             state = nullif(state, ?) WHERE id = ?",
        );
        let sql = sql.bind(next.block).bind(next.position).bind(failure.map(Cell::name));
        self.connection.execute(sql.bind(RESUMED).bind(id)).map(drop)
    }

    /// Stops a webhook for a reason, or resumes it without one. Its checkpoint stays.
    pub fn stop_webhook(&mut self, id: &str, reason: Option<&str>) -> Result<(), IndexError> {
        let sql = Sql::new("UPDATE console_webhooks SET state = ?, failure = ? WHERE id = ?");
        let sql = sql
            .bind(if reason.is_some() { GONE } else { RESUMED })
            .bind(reason.map(Cell::name))
            .bind(id);
        self.connection.execute(sql).map(drop)
    }

    /// Deletes a webhook.
    pub fn delete_webhook(&mut self, id: &str) -> Result<(), IndexError> {
        self.connection
            .execute(Sql::new("DELETE FROM console_webhooks WHERE id = ?").bind(id))
            .map(drop)
    }
}

impl Reader<'_> {
    /// The audit log, newest first. An entry that was left pending shows what the ledger has.
    pub fn audit(
        &mut self,
        outcome: Option<&str>,
        paging: &Paging,
    ) -> Result<Page<AuditEntry>, IndexError> {
        let sql = self.sql(
            "SELECT * FROM (SELECT number, time, person, action, target, identity, function, arguments,
             tx_id, CASE WHEN outcome = 'PENDING' THEN coalesce((SELECT t.code FROM transactions t
             WHERE t.channel = a.channel AND t.tx_id = a.tx_id ORDER BY t.valid DESC, t.block, t.position
             LIMIT 1), outcome) ELSE outcome END AS shown, detail, outcome FROM console_audit a
             WHERE channel = ?) entries WHERE TRUE",
        );
        let sql = match outcome {
            Some(CONFLICT) => {
                sql.then("AND shown IN ('MVCC_READ_CONFLICT', 'PHANTOM_READ_CONFLICT')")
            }
            Some(INVALID) => {
                let sql = sql.then("AND shown NOT IN ('VALID', ?, ?, ?, ?)");
                [PENDING, REFUSED, NOT_DONE, DONE].into_iter().fold(sql, Sql::bind)
            }
            _ => sql.when("AND shown = ?", outcome.map(Cell::name)),
        };
        let sql = sql.when("AND number < ?", paging.number()?).then("ORDER BY number DESC");
        self.page(sql, paging.limit, audit_entry)
    }

    /// The submission with an idempotency key.
    pub fn submission(&mut self, idempotency_key: &str) -> Result<Option<Stored>, IndexError> {
        let sql = Sql::new(
            "SELECT number, channel, outcome, block, tx_id, idempotency_key, request_hash, envelope, result
             FROM console_audit WHERE idempotency_key = ?",
        );
        Ok(self.connection.first(sql.bind(idempotency_key))?.map(|mut row| Stored {
            number: row.number(),
            channel: row.text(),
            outcome: row.text(),
            block: row.maybe_number(),
            submission: Submission {
                tx_id: row.text(),
                idempotency_key: row.maybe_text(),
                request_hash: row.maybe_text(),
                envelope: row.maybe_bytes(),
                result: row.maybe_bytes().unwrap_or_default(),
            },
        }))
    }

    /// When each webhook was created, by its id.
    pub fn webhook_creations(&mut self) -> Result<BTreeMap<String, Time>, IndexError> {
        let sql = self.sql(
            "SELECT detail, time FROM console_audit WHERE channel = ? AND action = 'create-webhook'
             AND detail IS NOT NULL",
        );
        let all = self.connection.all(sql, |row| (row.name(), row.time()))?;
        Ok(all.into_iter().collect())
    }

    /// The channel's webhooks.
    pub fn webhooks(&mut self) -> Result<Vec<Webhook>, IndexError> {
        self.connection.all(self.sql(SELECT_WEBHOOKS).then("ORDER BY id"), |row| {
            let id = row.text();
            let person = row.name();
            let url = row.text();
            let has_events = row.text() == "events";
            let filter = EventFilter { chaincode: row.maybe_name(), name: row.maybe_name() };
            let secret = row.maybe_bytes().unwrap_or_default();
            let events = has_events.then_some(filter);
            let next = row.position();
            let failure = row.maybe_name();
            let state = row.text();
            let [is_stopped, is_retrying] = [GONE, RESUMED].map(|name| state == name);
            Webhook { id, person, url, events, secret, next, failure, is_stopped, is_retrying }
        })
    }
}

fn audit_entry(row: &mut Row) -> (AuditEntry, String) {
    let mut entry = AuditEntry {
        number: row.number(),
        time: row.time(),
        person: row.name(),
        action: row.text(),
        target: row.name(),
        identity: row.maybe_name(),
        function: row.maybe_name(),
        arguments: row.arguments(),
        transaction_id: row.maybe_name(),
        outcome: row.text(),
        detail: row.maybe_name(),
    };
    // Why it was pending no longer matters once the ledger has it.
    if row.text() != entry.outcome {
        entry.detail = None;
    }
    let cursor = entry.number.to_string();
    (entry, cursor)
}
