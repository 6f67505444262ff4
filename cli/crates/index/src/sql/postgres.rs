//! PostgreSQL. Its connections run on the caller's runtime, and the methods block on them.

use std::collections::HashMap;
use std::error::Error;
use std::fmt::Write as _;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut as _, BytesMut};
use futures::TryStreamExt as _;
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, RootCertStore};
use tokio::runtime::Handle;
use tokio_postgres::config::Host;
use tokio_postgres::types::{FromSql, IsNull, ToSql, Type, to_sql_checked};
use tokio_postgres::{Client, Config, Statement};
use tokio_postgres_rustls::MakeRustlsConnect;
use weft_base::address::join;

use super::cell::Cell;
use super::purpose::{Purpose, READ_TIMEOUT};
use crate::data::Time;
use crate::error::IndexError;

type Result<T> = std::result::Result<T, tokio_postgres::Error>;
type Converted<T> = std::result::Result<T, Box<dyn Error + Sync + Send>>;

const DEFAULT_PORT: u16 = 5432;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// After this long without an acknowledgement, a server that vanished counts as gone.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(60);
/// Rows of one `INSERT`. There are few sizes, so that few statements are prepared.
const CHUNK_ROWS: [usize; 4] = [512, 64, 8, 1];
/// The start of 2000, from which PostgreSQL counts, in milliseconds since 1970.
const EPOCH_MILLIS: i64 = 946_684_800_000;

pub(crate) struct Postgres {
    runtime: Handle,
    client: Client,
    prepared: HashMap<String, Statement>,
}

impl Postgres {
    pub(super) fn open(
        url: &str,
        roots: &[CertificateDer<'static>],
        purpose: Purpose,
    ) -> std::result::Result<Self, IndexError> {
        let mut config = parse(url).map_err(IndexError::Postgres)?;
        config.application_name("weft console").connect_timeout(CONNECT_TIMEOUT);
        config.keepalives_idle(SILENCE_TIMEOUT).tcp_user_timeout(SILENCE_TIMEOUT);
        let runtime = Handle::current();
        let connecting = config.connect(tls(roots).map_err(IndexError::Tls)?);
        let (client, connection) = runtime.block_on(connecting).map_err(IndexError::Postgres)?;
        runtime.spawn(connection);
        let mut postgres = Self { runtime, client, prepared: HashMap::new() };
        if purpose == Purpose::Read {
            // Which index fits depends on the values: one chaincode may have all transactions.
            let settings = format!(
                "SET statement_timeout = {}; SET plan_cache_mode = force_custom_plan; SET jit = off",
                READ_TIMEOUT.as_millis()
            );
            postgres.script(&settings).map_err(IndexError::Postgres)?;
        }
        Ok(postgres)
    }

    pub(super) fn is_closed(&self) -> bool {
        self.client.is_closed()
    }

    pub(super) fn script(&mut self, text: &str) -> Result<()> {
        self.runtime.block_on(self.client.batch_execute(text))
    }

    pub(super) fn execute<'a>(
        &mut self,
        text: &str,
        parameters: impl ExactSizeIterator<Item = &'a Cell>,
    ) -> Result<u64> {
        let statement = self.prepare(text)?;
        self.runtime.block_on(self.client.execute_raw(&statement, parameters))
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
        let statement = self.prepare(text)?;
        self.runtime.block_on(async {
            let mut rows = pin!(self.client.query_raw(&statement, parameters).await?);
            while let Some(row) = rows.try_next().await? {
                let cells = (0..row.len()).map(|column| row.try_get(column));
                if !take(cells.collect::<Result<_>>()?) {
                    break;
                }
            }
            Ok(())
        })
    }

    fn prepare(&mut self, text: &str) -> Result<Statement> {
        if let Some(statement) = self.prepared.get(text) {
            return Ok(statement.clone());
        }
        let statement = self.runtime.block_on(self.client.prepare(&numbered(text)))?;
        self.prepared.insert(text.to_owned(), statement.clone());
        Ok(statement)
    }
}

fn parse(url: &str) -> Result<Config> {
    // The driver verifies the certificate and its name whenever it uses TLS.
    url.replace("sslmode=verify-full", "sslmode=require").parse()
}

/// The first server of a URL.
pub(super) fn describe(url: &str) -> String {
    let config = parse(url).unwrap_or_default();
    match config.get_hosts().first() {
        Some(Host::Tcp(host)) => {
            format!("at {}", join(host, config.get_ports().first().unwrap_or(&DEFAULT_PORT)))
        }
        _ => "in PostgreSQL".to_owned(),
    }
}

fn tls(roots: &[CertificateDer<'static>]) -> std::result::Result<MakeRustlsConnect, rustls::Error> {
    let mut store = RootCertStore::empty();
    store.add_parsable_certificates(roots.iter().cloned());
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let config =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    Ok(MakeRustlsConnect::new(config.with_root_certificates(store).with_no_client_auth()))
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
