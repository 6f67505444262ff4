//! Copies of the console's own records: its audit log with the idempotency keys, and its webhooks.
//!
//! A copy is a sequence of JSON objects, the same for both databases: its version, the audit log from
//! its oldest entry, the webhooks, and an end with the number of those rows. It has secrets in the clear.

mod merge;
mod rows;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use weft_base::format::{Format, FormatError, JsonError};

use crate::error::IndexError;
use crate::index::Index;
use crate::sql::{Connection, Sql};
pub use merge::Imported;
use rows::{AUDIT, Fields, WEBHOOKS, audit_columns, webhook_columns};

const FORMAT: Format = Format::new("the copy of the console's records", 1);

/// One JSON object of a copy.
pub type Line = Vec<u8>;

/// The number of blocks of each channel whose ledger was restored.
pub type Heights = BTreeMap<String, u64>;

/// A copy was not imported. The database is as it was.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// The database failed.
    #[error(transparent)]
    Index(#[from] IndexError),
    /// A newer version wrote the copy.
    #[error(transparent)]
    Format(FormatError),
    /// A line is not what this version writes. Its text is not quoted, as it may have a secret.
    #[error("record {0} of the copy is damaged")]
    Damaged(u64),
    /// It lacks its end, or some rows.
    #[error("the copy of the console's records is not whole")]
    Incomplete,
}

/// A line after the first.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Item {
    Audit(Fields),
    Webhook(Fields),
    End { rows: u64 },
}

impl Item {
    fn line(&self) -> Line {
        // Text and numbers always have a JSON form.
        serde_json::to_vec(self).unwrap_or_default()
    }
}

/// What an export reads next.
enum Step {
    Start,
    /// `last` is the newest entry at the start, so that a busy console's export ends.
    Audit {
        after: u64,
        last: u64,
    },
    /// After the audit log, so that no webhook is in a copy whose log has its deletion.
    Webhooks {
        after: String,
    },
    End,
}

impl Index {
    /// A copy with at least the records that exist now. It is read in pages, and holds no transaction
    /// open between them.
    pub fn export(&self) -> BoxStream<'static, Result<Line, IndexError>> {
        let index = self.clone();
        let pages = stream::try_unfold((Some(Step::Start), 0), move |(step, written)| {
            let index = index.clone();
            async move {
                let Some(step) = step else { return Ok::<_, IndexError>(None) };
                let page = index.read("", move |reader| page(reader.connection, step, written));
                let (lines, next) = page.await?;
                let written = written + lines.len() as u64;
                Ok(Some((stream::iter(lines).map(Ok), (next, written))))
            }
        });
        pages.try_flatten().boxed()
    }

    /// Adds what the database lacks of a copy, and [rewinds](Self::rewind_webhooks) the webhooks, in one
    /// transaction. Its own rows stay, except a webhook that the copy has deleted. A second import adds
    /// nothing.
    ///
    /// # Errors
    /// [`ImportError`], also if the sender is dropped before the copy's end.
    pub async fn import(
        &self,
        mut lines: mpsc::Receiver<Line>,
        heights: Heights,
    ) -> Result<Imported, ImportError> {
        let lines = std::iter::from_fn(move || lines.blocking_recv());
        self.record(move |records| {
            let connection = &mut *records.connection;
            merge::begin(connection)?;
            let imported = match stage(connection, lines) {
                Ok(()) => Ok(merge::merge(connection)?),
                Err(ImportError::Index(error)) => return Err(error),
                Err(refused) => Err(refused),
            };
            if imported.is_ok() {
                rewind(connection, &heights)?;
            }
            merge::end(connection)?;
            Ok(imported)
        })
        .await?
    }

    /// Moves each checkpoint that is beyond its restored ledger back to that ledger's end. The
    /// blocks from there on will be others than those that were delivered.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn rewind_webhooks(&self, heights: Heights) -> Result<(), IndexError> {
        self.record(move |records| rewind(records.connection, &heights)).await
    }

    /// The channels that have a webhook.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn channels_with_webhooks(&self) -> Result<Vec<String>, IndexError> {
        let sql = Sql::new("SELECT DISTINCT channel FROM console_webhooks ORDER BY channel");
        self.read("", move |reader| reader.connection.all(sql, |row| row.text())).await
    }
}

/// The lines of a step, and the next step. `written` lines came before.
fn page(
    connection: &mut Connection,
    step: Step,
    written: u64,
) -> Result<(Vec<Line>, Option<Step>), IndexError> {
    match step {
        Step::Start => {
            let newest = connection.first(Sql::new("SELECT max(number) FROM console_audit"))?;
            let last = newest.map_or(0, |mut row| row.number());
            let heading = serde_json::to_vec(&FORMAT.stamp(&Fields::new())).unwrap_or_default();
            Ok((vec![heading], Some(Step::Audit { after: 0, last })))
        }
        Step::Audit { after, last } => {
            let sql = Sql::new(concat!(
                "SELECT number, ",
                audit_columns!(),
                " FROM console_audit WHERE number > ? AND number <= ? ORDER BY number LIMIT 512"
            ));
            let found =
                connection.some(sql.bind(after).bind(last), |row| rows::read(row, AUDIT))?;
            let next = match found.last().and_then(|fields| fields["number"].as_u64()) {
                Some(after) => Step::Audit { after, last },
                None => Step::Webhooks { after: String::new() },
            };
            Ok((found.into_iter().map(|fields| Item::Audit(fields).line()).collect(), Some(next)))
        }
        Step::Webhooks { after } => {
            let sql = Sql::new(concat!(
                "SELECT ",
                webhook_columns!(),
                " FROM console_webhooks WHERE id > ? ORDER BY id LIMIT 512"
            ));
            let found = connection.some(sql.bind(after), |row| rows::read(row, WEBHOOKS))?;
            let next = match found.last().and_then(|fields| fields["id"].as_str()) {
                Some(id) => Step::Webhooks { after: id.to_owned() },
                None => Step::End,
            };
            Ok((found.into_iter().map(|fields| Item::Webhook(fields).line()).collect(), Some(next)))
        }
        Step::End => Ok((vec![Item::End { rows: written - 1 }.line()], None)),
    }
}

/// Checks a copy, and puts its rows aside for the merge.
fn stage(
    connection: &mut Connection,
    mut lines: impl Iterator<Item = Line>,
) -> Result<(), ImportError> {
    match FORMAT.check_json(&lines.next().ok_or(ImportError::Incomplete)?) {
        Ok(_) => {}
        Err(JsonError::Format(newer)) => return Err(ImportError::Format(newer)),
        Err(_) => return Err(ImportError::Damaged(0)),
    }
    let mut arriving = merge::Arriving::default();
    for (number, line) in (1..).zip(lines) {
        let damaged = || ImportError::Damaged(number);
        match serde_json::from_slice(&line).map_err(|_| damaged())? {
            Item::Audit(fields) => {
                arriving.add_entry(rows::cells(&fields, AUDIT).ok_or_else(damaged)?, line.len());
            }
            Item::Webhook(fields) => {
                let cells = rows::cells(&fields, WEBHOOKS).ok_or_else(damaged)?;
                arriving.add_webhook(cells, line.len());
            }
            Item::End { rows } if rows == number - 1 => return Ok(arriving.write(connection)?),
            Item::End { .. } => break,
        }
        if arriving.is_full() {
            arriving.write(connection)?;
        }
    }
    Err(ImportError::Incomplete)
}

fn rewind(connection: &mut Connection, heights: &Heights) -> Result<(), IndexError> {
    for (channel, height) in heights {
        let sql = Sql::new(
            "UPDATE console_webhooks SET next_block = ?, next_position = 0
             WHERE channel = ? AND next_block >= ?",
        );
        connection.execute(sql.bind(*height).bind(channel.as_str()).bind(*height))?;
    }
    Ok(())
}
