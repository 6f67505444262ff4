//! PostgreSQL. Its connections run on the caller's runtime, and the methods block on them.
//!
//! A pooler may give each transaction to another process of the server. Behind one, nothing is left
//! in a session: a statement is parsed and run in one exchange, and settings last one transaction.

mod connect;
mod parameters;
mod security;
mod server;
mod syntax;
#[cfg(test)]
mod tests;
mod tls;
mod verifier;

use std::collections::HashMap;
use std::error::Error;
use std::fmt::Write as _;
use std::pin::pin;

use bytes::{BufMut as _, BytesMut};
use futures::TryStreamExt as _;
use tokio::runtime::Handle;
use tokio_postgres::types::{FromSql, IsNull, ToSql, Type, to_sql_checked};
use tokio_postgres::{Client, RowStream, Statement};

pub use self::parameters::Environment;
pub use self::security::TlsSettings;
pub use self::server::PostgresServer;
use super::cell::Cell;
use super::purpose::{Purpose, READ_TIMEOUT};
use crate::data::Time;
use crate::postgres_error::PostgresError;

type Result<T> = std::result::Result<T, PostgresError>;
type Converted<T> = std::result::Result<T, Box<dyn Error + Sync + Send>>;

/// Rows of one `INSERT`. There are few sizes, so that few statements are prepared.
const CHUNK_ROWS: [usize; 4] = [512, 64, 8, 1];
/// The start of 2000, from which PostgreSQL counts, in milliseconds since 1970.
const EPOCH_MILLIS: i64 = 946_684_800_000;

pub(crate) struct Postgres {
    runtime: Handle,
    client: Client,
    /// None behind a pooler.
    prepared: Option<HashMap<String, Statement>>,
    /// The settings that each transaction makes anew, for a reader behind a pooler.
    local_settings: Option<String>,
    is_in_transaction: bool,
}

impl Postgres {
    pub(super) fn open(server: &PostgresServer, purpose: Purpose) -> Result<Self> {
        let runtime = Handle::current();
        let session = runtime.block_on(connect::connect(server))?;
        check_encoding(&session.encoding, session.has_index)?;
        let mut postgres = Self {
            runtime,
            client: session.client,
            prepared: session.is_direct.then(HashMap::new),
            local_settings: None,
            is_in_transaction: false,
        };
        match (purpose == Purpose::Read, session.is_direct) {
            (true, true) => postgres.script(&reader_settings("SESSION"))?,
            (true, false) => postgres.local_settings = Some(reader_settings("LOCAL")),
            (false, _) => {}
        }
        Ok(postgres)
    }

    pub(super) fn is_closed(&self) -> bool {
        self.client.is_closed()
    }

    pub(super) fn script(&mut self, text: &str) -> Result<()> {
        Ok(self.runtime.block_on(self.client.batch_execute(text))?)
    }

    /// Starts a transaction by `statement`. Whether that fails or not, [`Self::end`] follows.
    pub(super) fn begin(&mut self, statement: &str) -> Result<()> {
        debug_assert!(!self.is_in_transaction);
        self.is_in_transaction = true;
        let settings = self.local_settings.as_deref().unwrap_or_default();
        self.script(&format!("{statement}; {settings}"))
    }

    /// Runs `COMMIT` or `ROLLBACK`.
    pub(super) fn end(&mut self, statement: &str) -> Result<()> {
        self.is_in_transaction = false;
        self.script(statement)
    }

    pub(super) fn execute<'a>(
        &mut self,
        text: &str,
        parameters: impl ExactSizeIterator<Item = &'a Cell>,
    ) -> Result<u64> {
        self.run(text, parameters, async |rows| {
            let mut rows = pin!(rows);
            while rows.try_next().await?.is_some() {}
            Ok(rows.rows_affected().unwrap_or(0))
        })
    }

    /// `statement` gives the text for a number of rows.
    pub(super) fn insert(
        &mut self,
        statement: impl Fn(usize) -> String,
        mut rows: &[Vec<Cell>],
    ) -> Result<()> {
        for count in CHUNK_ROWS {
            while let Some((chunk, rest)) = rows.split_at_checked(count) {
                let cells: Vec<&Cell> = chunk.iter().flatten().collect();
                self.execute(&statement(count), cells.into_iter())?;
                rows = rest;
            }
        }
        Ok(())
    }

    /// Passes rows to `take` while it returns `true`.
    pub(super) fn query(
        &mut self,
        text: &str,
        parameters: &[Cell],
        mut take: impl FnMut(Vec<Cell>) -> bool,
    ) -> Result<()> {
        let is_pooled = self.prepared.is_none();
        self.run(text, parameters.iter(), async |rows| {
            let mut rows = pin!(rows);
            while let Some(row) = rows.try_next().await? {
                let cells = (0..row.len()).map(|column| Ok(row.try_get(column)?));
                if !take(cells.collect::<Result<_>>()?) {
                    // A pooler can mix up the answers to statements that overlap.
                    while is_pooled && rows.try_next().await?.is_some() {}
                    break;
                }
            }
            Ok(())
        })
    }

    fn run<'a, T>(
        &mut self,
        text: &str,
        parameters: impl ExactSizeIterator<Item = &'a Cell>,
        read: impl AsyncFnOnce(RowStream) -> Result<T>,
    ) -> Result<T> {
        if self.local_settings.is_some() && !self.is_in_transaction {
            let outcome = self.begin("BEGIN").and_then(|()| self.run(text, parameters, read));
            // It rolls a failed transaction back.
            let ended = self.end("COMMIT");
            return outcome.and_then(|value| ended.map(|()| value));
        }
        let statement = self.prepare(text)?;
        self.runtime.block_on(async {
            let rows = match &statement {
                Some(statement) => self.client.query_raw(statement, parameters).await?,
                None => {
                    // The server infers the types, as it does for a prepared statement.
                    let untyped = parameters.map(|cell| (cell, Type::UNKNOWN));
                    self.client.query_typed_raw(&numbered(text), untyped).await?
                }
            };
            read(rows).await
        })
    }

    fn prepare(&mut self, text: &str) -> Result<Option<Statement>> {
        let Some(prepared) = &mut self.prepared else { return Ok(None) };
        if let Some(statement) = prepared.get(text) {
            return Ok(Some(statement.clone()));
        }
        let statement = self.runtime.block_on(self.client.prepare(&numbered(text)))?;
        prepared.insert(text.to_owned(), statement.clone());
        Ok(Some(statement))
    }
}

/// Which index fits depends on the values: one chaincode may have all transactions.
fn reader_settings(scope: &str) -> String {
    let timeout = READ_TIMEOUT.as_millis();
    format!(
        "SET {scope} statement_timeout = {timeout}; SET {scope} plan_cache_mode = force_custom_plan; SET {scope} jit = off"
    )
}

/// An index that exists has to open, so only a new one is refused.
fn check_encoding(encoding: &str, has_index: bool) -> Result<()> {
    let consequence = match encoding {
        "UTF8" => return Ok(()),
        "SQL_ASCII" => {
            "the console's text is kept whole, but your own SQL sees bytes in place of characters"
        }
        _ if has_index => {
            "the index will stop at the first character that this encoding lacks; move it to a UTF8 database with pg_dump"
        }
        _ => return Err(PostgresError::Encoding(encoding.to_owned())),
    };
    connect::warn_once(format!(
        "the database has the encoding {encoding}, not UTF8: {consequence}"
    ));
    Ok(())
}

/// Replaces each `?` by `$1`, `$2` and so on.
fn numbered(text: &str) -> String {
    let mut pieces = text.split('?');
    let mut numbered = pieces.next().unwrap_or_default().to_owned();
    for (number, piece) in (1..).zip(pieces) {
        // Writing to a String does not fail.
        let _ = write!(numbered, "${number}{piece}");
    }
    numbered
}

/// The binary forms of `bool`, `int8`, `text`, `json`, `bytea` and `timestamptz`.
impl ToSql for Cell {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Converted<IsNull> {
        match self {
            Cell::Null => return Ok(IsNull::Yes),
            Cell::Bool(flag) => out.put_u8(u8::from(*flag)),
            Cell::Int(number) => out.put_i64(*number),
            Cell::Text(text) => out.put_slice(text.as_bytes()),
            Cell::Bytes(bytes) => out.put_slice(bytes),
            Cell::Time(time) => out.put_i64((time.millis() - EPOCH_MILLIS) * 1000),
        }
        Ok(IsNull::No)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    to_sql_checked!();
}

impl FromSql<'_> for Cell {
    fn from_sql(kind: &Type, raw: &[u8]) -> Converted<Self> {
        Ok(match *kind {
            Type::BOOL => Cell::Bool(bool::from_sql(kind, raw)?),
            Type::INT8 => Cell::Int(i64::from_sql(kind, raw)?),
            Type::BYTEA => Cell::Bytes(raw.to_vec()),
            Type::TIMESTAMPTZ => {
                Cell::Time(Time::from_millis(i64::from_sql(kind, raw)? / 1000 + EPOCH_MILLIS))
            }
            _ => Cell::Text(std::str::from_utf8(raw)?.to_owned()),
        })
    }

    fn from_sql_null(_: &Type) -> Converted<Self> {
        Ok(Cell::Null)
    }

    fn accepts(_: &Type) -> bool {
        true
    }
}
