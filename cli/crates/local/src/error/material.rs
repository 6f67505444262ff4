//! Errors of keys and certificates on disk.

use std::path::PathBuf;

use weft_crypto::CertificateError;
use weft_keystore::KeystoreError;
use weft_model::pki::{CaFault, IssueError};
use weft_rpc::tls::TlsError;
use weft_types::MspId;

use crate::files::FileError;

/// Keys or certificates that cannot be made or read.
#[derive(Debug, thiserror::Error)]
pub enum MaterialError {
    /// A file.
    #[error("failed to store keys and certificates")]
    File(#[source] FileError),
    /// A root was made earlier and is gone.
    #[error(
        "the CA in {} is gone: put its ca.pem and key.pem back from a backup; it is never replaced, because everything it signed would stop working",
        folder.display()
    )]
    RootGone {
        /// Where it was.
        folder: PathBuf,
    },
    /// Only one of a root's two files is there.
    #[error(
        "the CA in {} has no {missing}: put it beside the other file; nothing takes its place, as the CA may be yours",
        folder.display()
    )]
    RootHalf {
        /// Where it is.
        folder: PathBuf,
        /// The file that is not there.
        missing: &'static str,
    },
    /// A certificate cannot be read, and is not replaced.
    #[error("failed to read the certificate {}; to have a new one issued, move it away", path.display())]
    Certificate {
        /// The file.
        path: PathBuf,
        /// Why.
        #[source]
        source: CertificateError,
    },
    /// The record of issued certificates is damaged, or a newer release wrote it.
    #[error(
        "failed to read the record of issued certificates {}; if it is damaged, put it back from a backup",
        path.display()
    )]
    Register {
        /// The file.
        path: PathBuf,
        /// Why.
        #[source]
        source: weft_base::format::JsonError,
    },
    /// A root is not the one that was made.
    #[error(
        "the CA in {} was altered: its fingerprint is {found}, expected {expected}; put the original back",
        folder.display()
    )]
    RootAltered {
        /// Where it is.
        folder: PathBuf,
        /// The value found there.
        found: String,
        /// What was recorded.
        expected: String,
    },
    /// A root cannot be used.
    #[error("failed to use the CA in {}", folder.display())]
    Root {
        /// Where.
        folder: PathBuf,
        /// Why.
        #[source]
        source: Box<CaFault>,
    },
    /// The two roots make up no MSP.
    #[error("failed to make the MSP {msp_id} of the CAs of {name}")]
    Rules {
        /// Folder name of the organization.
        name: String,
        /// The MSP.
        msp_id: MspId,
        /// Why.
        #[source]
        source: Box<CaFault>,
    },
    /// A root cannot be made.
    #[error("failed to make the CA in {}", folder.display())]
    Make {
        /// Where.
        folder: PathBuf,
        /// Why.
        #[source]
        source: IssueError,
    },
    /// A certificate cannot be issued.
    #[error("failed to issue a certificate for {subject} with the key {}", key.display())]
    Issue {
        /// Node or user.
        subject: String,
        /// The file of its key.
        key: PathBuf,
        /// Why.
        #[source]
        source: IssueError,
    },
    /// A key cannot be made, read or written.
    #[error("failed to set up the key {subject}")]
    Key {
        /// Its file.
        subject: String,
        /// Why.
        #[source]
        source: KeystoreError,
    },
    /// An MSP folder cannot be read back.
    #[error("failed to read the MSP folder {}", folder.display())]
    Msp {
        /// Where.
        folder: PathBuf,
        /// Why.
        #[source]
        source: weft_msp_folder::FolderError,
    },
    /// A TLS certificate and key cannot be read back.
    #[error("failed to read the TLS certificate of {subject}")]
    Tls {
        /// Node or user.
        subject: String,
        /// Why.
        #[source]
        source: TlsError,
    },
}

impl From<FileError> for MaterialError {
    fn from(source: FileError) -> Self {
        MaterialError::File(source)
    }
}

impl MaterialError {
    /// The error of the key in this file.
    pub(crate) fn key<E: Into<KeystoreError>>(path: &std::path::Path) -> impl FnOnce(E) -> Self {
        |source| Self::Key { subject: path.display().to_string(), source: source.into() }
    }
}
