//! A ledger's blocks, transactions and state in SQL: an SQLite file, or a PostgreSQL database.
//! `docs/reference/console-sql.md` describes the tables, which users query themselves.
//!
//! A block passes three steps, and the first two are pure:
//!
//! 1. [`Chain::advance`] verifies it.
//! 2. [`Batch::add`] turns it into rows.
//! 3. [`Index::commit`] writes the rows of some blocks and their checkpoint in one transaction.
//!
//! [`Index::read`] lends a [`Reader`], whose queries each use an index of the database and return a
//! bounded page. [`records`] has what the console keeps for itself: its audit log and webhooks.
//!
//! A ledger's content is hostile. It reaches SQL only as parameters, in a form that both databases
//! accept, so that no transaction can stop the index.

pub mod backup;
mod blame;
mod chain;
mod data;
mod erasure;
mod error;
mod index;
mod leases;
mod pool;
mod postgres_error;
pub mod read;
pub mod records;
mod replay;
mod rewrite;
mod schema;
mod scratch;
mod sessions;
mod sql;
mod text;
mod write;

pub use chain::{Chain, ChainError, Span, Verified};
pub use data::{Data, Key, Position, Time};
pub use error::IndexError;
pub use index::Index;
pub use leases::Lease;
pub use postgres_error::PostgresError;
pub use read::Reader;
pub use replay::{Replay, ReplayError};
pub use sessions::{SessionLimits, StoredSession};
pub use sql::{Environment, Location, PostgresServer, TlsSettings};
pub use write::{Arrival, Batch, identity_id};
