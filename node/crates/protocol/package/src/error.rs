//! Errors of reading and building packages.

use crate::connection::ConnectionError;
use crate::id::LabelError;
use crate::template::TemplateError;

/// Bytes that are not a chaincode package, or values that do not form one.
#[derive(Debug, thiserror::Error)]
pub enum PackageError {
    /// Not a gzipped tar, or one with entries that are not files.
    #[error("failed to read {archive}: {reason}")]
    Archive {
        /// The package, or the code in it.
        archive: &'static str,
        /// The archive's fault.
        reason: String,
    },
    /// A file is larger than allowed.
    #[error("{file} is larger than {limit} bytes")]
    TooLarge {
        /// The file.
        file: &'static str,
        /// The limit in bytes.
        limit: u64,
    },
    /// A file is missing.
    #[error("did not find {file} in {archive}")]
    Missing {
        /// The file.
        file: &'static str,
        /// The package, or the code in it.
        archive: &'static str,
    },
    /// A file is not the expected JSON.
    #[error("failed to read {file} as JSON")]
    Json {
        /// The file.
        file: &'static str,
        /// The parser's error.
        #[source]
        source: serde_json::Error,
    },
    /// The label breaks the rules.
    #[error(transparent)]
    Label(#[from] LabelError),
    /// The connection settings contradict themselves.
    #[error("failed to use connection.json")]
    Connection(#[source] ConnectionError),
    /// A template in the connection settings cannot be filled.
    #[error("failed to fill a template in connection.json: {0}")]
    Template(#[source] TemplateError),
    /// `image.json` names no image.
    #[error("image.json must have an image's name and a digest such as sha256:HEX")]
    Image,
}
