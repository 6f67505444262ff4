//! Why PostgreSQL cannot be used. No message has a password, or a value that may be part of one.

use std::error::Error;
use std::path::{Path, PathBuf};

type Cause = Box<dyn Error + Send + Sync>;

/// PostgreSQL cannot be reached as described, or fails.
#[derive(Debug, thiserror::Error)]
pub enum PostgresError {
    /// The server or the connection failed.
    #[error(transparent)]
    Driver(#[from] tokio_postgres::Error),
    /// The connection string is malformed.
    #[error("the URL {0}")]
    Syntax(&'static str),
    /// A parameter is unknown, or has a value that cannot be used.
    #[error("{name} {fault}")]
    Parameter {
        /// The parameter, or its variable.
        name: String,
        /// What is wrong, and what helps.
        fault: String,
    },
    /// A file that a parameter names cannot be used.
    #[error("failed to use {}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: Cause,
    },
    /// A local socket cannot be opened.
    #[error("failed to connect to the socket")]
    Socket(#[source] std::io::Error),
    /// TLS cannot be set up.
    #[error("failed to set up TLS")]
    Tls(#[source] rustls::Error),
    /// No server took the connection. It has a sentence for each that was tried.
    #[error("{}", .0.join("; "))]
    Unreachable(Vec<String>),
    /// The database cannot store all text.
    #[error(
        "the database has the encoding {0}, and a ledger's text needs UTF8; create one with `createdb --encoding=UTF8 --locale=C --template=template0`"
    )]
    Encoding(String),
}

impl PostgresError {
    pub(crate) fn parameter(name: impl Into<String>, fault: impl Into<String>) -> Self {
        Self::Parameter { name: name.into(), fault: fault.into() }
    }

    pub(crate) fn file<E: Into<Cause>>(path: &Path) -> impl FnOnce(E) -> Self {
        move |source| Self::File { path: path.to_owned(), source: source.into() }
    }
}
