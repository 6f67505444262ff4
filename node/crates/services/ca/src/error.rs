//! Why a CA does not start.

use std::path::{Path, PathBuf};

type Cause = Box<dyn std::error::Error + Send + Sync>;

/// A CA cannot serve.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// A file cannot be read or written, or what it holds is unusable.
    #[error("failed to use {}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: Cause,
    },
    /// The CA has run before, and its certificate is gone.
    #[error("{} is gone: put it back from a backup; a CA that has a registry is never created again", .0.display())]
    Gone(PathBuf),
    /// An intermediate CA has no certificate yet.
    #[error("have the parent CA sign {}, and put the certificate, followed by those above it, into {}", request.display(), cert.display())]
    Unsigned {
        /// The signing request.
        request: PathBuf,
        /// Where the certificate is expected.
        cert: PathBuf,
    },
    /// The registry cannot be opened or founded.
    #[error(transparent)]
    Registry(#[from] weft_enrolling::Refusal),
    /// The server's own certificate cannot be issued.
    #[error("failed to issue the server's TLS certificate")]
    Tls(#[source] Cause),
}

/// Names the file that an error is about.
pub(crate) fn at<E: Into<Cause>>(path: &Path) -> impl FnOnce(E) -> StartError {
    move |source| StartError::File { path: path.to_owned(), source: source.into() }
}
