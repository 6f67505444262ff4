//! One blocking interface to both databases. Statements are the SQL that they share, with `?` for
//! parameters; nothing but static text is ever part of one.

mod cell;
mod postgres;
mod purpose;
mod sqlite;

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

pub(crate) use cell::{Cell, Row};
pub use postgres::{Environment, PostgresServer, TlsSettings};
pub(crate) use purpose::Purpose;

use crate::error::IndexError;

/// A result ends after the row that brings it to this size, bytes.
pub(crate) const RESULT_BYTES: usize = 4 * 1024 * 1024;

/// Where an index is.
#[derive(Clone)]
pub enum Location {
    /// An SQLite file, which is created if it does not exist.
    Sqlite(PathBuf),
    /// A PostgreSQL database.
    Postgres(Arc<PostgresServer>),
}

/// It names the database without the URL's user, password and parameters.
impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sqlite(path) => write!(f, "the index {}", path.display()),
            Self::Postgres(server) => write!(f, "the index at {server}"),
        }
    }
}

/// A statement and its parameters.
pub(crate) struct Sql {
    text: String,
    parameters: Vec<Cell>,
}

impl Sql {
    pub(crate) fn new(text: &'static str) -> Self {
        Self { text: text.to_owned(), parameters: Vec::new() }
    }

    /// Appends to the text.
    pub(crate) fn then(mut self, text: &'static str) -> Self {
        self.text.push(' ');
        self.text.push_str(text);
        self
    }

    /// Gives the next `?` its value.
    pub(crate) fn bind(mut self, value: impl Into<Cell>) -> Self {
        self.parameters.push(value.into());
        self
    }

    /// Appends a list of parameters in parentheses. There must be at least one.
    pub(crate) fn list(mut self, values: impl ExactSizeIterator<Item = impl Into<Cell>>) -> Self {
        self.text.extend([" (", &vec!["?"; values.len()].join(","), ")"]);
        values.fold(self, Self::bind)
    }

    /// Appends a condition with one parameter, if there is a value for it.
    pub(crate) fn when(self, text: &'static str, value: Option<impl Into<Cell>>) -> Self {
        match value {
            Some(value) => self.then(text).bind(value),
            None => self,
        }
    }
}

/// A table that takes many rows at once.
pub(crate) struct Insert {
    /// `INSERT INTO table`.
    pub into: &'static str,
    /// An `ON CONFLICT` clause, or nothing.
    pub conflict: &'static str,
}

/// The rows of a statement.
#[derive(Default)]
pub(crate) struct Rows {
    pub rows: Vec<Row>,
    /// Whether more follow, which were left out for their size.
    pub is_cut: bool,
    /// The size of the rows.
    pub bytes: usize,
}

impl Rows {
    /// Adds a row; `false` if it does not fit.
    fn push(&mut self, cells: Vec<Cell>) -> bool {
        self.is_cut = self.bytes >= RESULT_BYTES;
        if !self.is_cut {
            self.bytes += cells.iter().map(Cell::size).sum::<usize>();
            self.rows.push(Row::new(cells));
        }
        !self.is_cut
    }
}

/// A connection. It blocks, so it belongs on a thread that may.
pub(crate) enum Connection {
    Sqlite(sqlite::Sqlite),
    Postgres(postgres::Postgres),
}

impl Connection {
    pub(crate) fn open(location: &Location, purpose: Purpose) -> Result<Self, IndexError> {
        match location {
            Location::Sqlite(path) => {
                sqlite::Sqlite::open(path, purpose).map(Self::Sqlite).map_err(IndexError::Sqlite)
            }
            Location::Postgres(server) => {
                let opened = postgres::Postgres::open(server, purpose);
                opened.map(Self::Postgres).map_err(IndexError::Postgres)
            }
        }
    }

    pub(crate) fn is_sqlite(&self) -> bool {
        matches!(self, Self::Sqlite(_))
    }

    /// Whether the server has closed it.
    pub(crate) fn is_closed(&self) -> bool {
        matches!(self, Self::Postgres(postgres) if postgres.is_closed())
    }

    /// Runs statements without parameters. They begin no transaction, and set nothing for a session.
    pub(crate) fn script(&mut self, text: &str) -> Result<(), IndexError> {
        match self {
            Self::Sqlite(sqlite) => sqlite.script(text).map_err(IndexError::Sqlite),
            Self::Postgres(postgres) => postgres.script(text).map_err(IndexError::Postgres),
        }
    }

    /// Runs a statement, and returns the number of rows that it changed.
    pub(crate) fn execute(&mut self, sql: Sql) -> Result<u64, IndexError> {
        let Sql { text, parameters } = &sql;
        match self {
            Self::Sqlite(sqlite) => sqlite.execute(text, parameters).map_err(IndexError::Sqlite),
            Self::Postgres(postgres) => {
                postgres.execute(text, parameters.iter()).map_err(IndexError::Postgres)
            }
        }
    }

    pub(crate) fn query(&mut self, sql: Sql) -> Result<Rows, IndexError> {
        let Sql { text, parameters } = &sql;
        let mut rows = Rows::default();
        let take = |cells| rows.push(cells);
        match self {
            Self::Sqlite(sqlite) => {
                sqlite.query(text, parameters, take).map_err(IndexError::Sqlite)
            }
            Self::Postgres(postgres) => {
                postgres.query(text, parameters, take).map_err(IndexError::Postgres)
            }
        }?;
        Ok(rows)
    }

    /// All rows of a statement whose result is small, each read by `read`.
    pub(crate) fn all<T>(
        &mut self,
        sql: Sql,
        mut read: impl FnMut(&mut Row) -> T,
    ) -> Result<Vec<T>, IndexError> {
        match self.query(sql)? {
            Rows { is_cut: true, .. } => Err(IndexError::TooLarge),
            Rows { mut rows, .. } => Ok(rows.iter_mut().map(&mut read).collect()),
        }
    }

    /// The first rows of a statement, for a caller that goes on after them until there are none.
    pub(crate) fn some<T>(
        &mut self,
        sql: Sql,
        read: impl FnMut(&mut Row) -> T,
    ) -> Result<Vec<T>, IndexError> {
        Ok(self.query(sql)?.rows.iter_mut().map(read).collect())
    }

    pub(crate) fn first(&mut self, sql: Sql) -> Result<Option<Row>, IndexError> {
        Ok(self.query(sql)?.rows.into_iter().next())
    }

    /// Inserts rows, each with all columns of the table in their order.
    pub(crate) fn insert(&mut self, table: &Insert, rows: &[Vec<Cell>]) -> Result<(), IndexError> {
        let Some(first) = rows.first() else { return Ok(()) };
        let tuple = format!("({})", vec!["?"; first.len()].join(","));
        let statement = |count: usize| {
            let values = vec![tuple.as_str(); count].join(",");
            format!("{} VALUES {values} {}", table.into, table.conflict)
        };
        match self {
            Self::Sqlite(sqlite) => sqlite.insert(&statement(1), rows).map_err(IndexError::Sqlite),
            Self::Postgres(postgres) => {
                postgres.insert(statement, rows).map_err(IndexError::Postgres)
            }
        }
    }

    /// Commits all of `work`, or nothing.
    pub(crate) fn transaction<T>(
        &mut self,
        work: impl FnOnce(&mut Self) -> Result<T, IndexError>,
    ) -> Result<T, IndexError> {
        let begun = match self {
            Self::Sqlite(sqlite) => sqlite.script("BEGIN IMMEDIATE").map_err(IndexError::Sqlite),
            Self::Postgres(postgres) => postgres.begin("BEGIN").map_err(IndexError::Postgres),
        };
        let done = begun.and_then(|()| work(self));
        let done = done.and_then(|value| self.end("COMMIT").map(|()| value));
        if done.is_err() {
            // The first error says more, and a database may have rolled back by itself.
            let _ = self.end("ROLLBACK");
        }
        done
    }

    fn end(&mut self, statement: &str) -> Result<(), IndexError> {
        match self {
            Self::Sqlite(sqlite) => sqlite.script(statement).map_err(IndexError::Sqlite),
            Self::Postgres(postgres) => postgres.end(statement).map_err(IndexError::Postgres),
        }
    }
}
