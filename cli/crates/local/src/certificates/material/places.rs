//! The files in which a holder has its certificates and keys.

use std::path::{Path, PathBuf};

use crate::files::{self, FileError};

/// A holder's certificate and key for encryption. Readers of MSP folders take what is in `signcerts` and
/// `keystore` for the signing pair.
pub const ENCRYPTION: [&str; 2] = ["msp/enccerts/cert.pem", "msp/enckeystore/key.pem"];

pub(super) struct TlsPaths {
    pub(super) cert: PathBuf,
    pub(super) key: PathBuf,
    pub(super) root: PathBuf,
}

impl TlsPaths {
    pub(super) fn client(folder: &Path) -> TlsPaths {
        Self::contract(&folder.join("tls"))
    }

    pub(super) fn contract(tls: &Path) -> TlsPaths {
        TlsPaths {
            cert: tls.join("client.crt"),
            key: tls.join("client.key"),
            root: tls.join("ca.crt"),
        }
    }
}

/// An unchanged file is left alone: running again changes nothing.
pub(super) fn update(path: &Path, text: &str) -> Result<(), FileError> {
    match files::read(path)?.as_deref() == Some(text.as_bytes()) {
        true => Ok(()),
        false => files::write(path, text.as_bytes()),
    }
}
