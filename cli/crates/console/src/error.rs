//! Errors of starting a console, and of reading its files again.

use std::error::Error;
use std::path::{Path, PathBuf};

/// Any error, as a cause.
pub(crate) type Cause = Box<dyn Error + Send + Sync>;

/// A console cannot start.
#[derive(Debug, thiserror::Error)]
pub enum ConsoleError {
    /// A file cannot be read, or has the wrong content.
    #[error("failed to read {}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: Cause,
    },
    /// The settings or the profile lack something, or contradict each other.
    #[error("{0}")]
    Settings(String),
    /// Another step failed.
    #[error("failed to {step}")]
    Step {
        /// The step.
        step: String,
        /// The cause.
        #[source]
        source: Cause,
    },
    /// The port cannot be opened.
    #[error("{0}; --listen chooses another address")]
    Listen(weft_rpc::listen::ListenError),
}

impl ConsoleError {
    pub(crate) fn file<E: Into<Cause>>(path: &Path) -> impl FnOnce(E) -> Self {
        move |source| Self::File { path: path.to_owned(), source: source.into() }
    }

    pub(crate) fn step<E: Into<Cause>>(step: impl Into<String>) -> impl FnOnce(E) -> Self {
        move |source| Self::Step { step: step.into(), source: source.into() }
    }
}
