//! TLS: the node's certificate, the CAs it trusts, and reloading both.
//!
//! Certificates decide the [`Profile`] of a connection: TLS 1.2 or 1.3 (RFC 5246, RFC 8446), or GM TLS
//! (RFC 8998). No configuration here resumes sessions: a resumed session skips the check of the other
//! side's certificate, which would let it outlive a change of roots or a revocation.

mod admin;
mod failure;
mod identity;
mod profile;
mod reload;
mod roots;
mod session;
mod trust;
pub(crate) mod verify;

pub use admin::{has_admin_role, is_colleague};
pub(crate) use failure::Shown;
pub use failure::{CertificateFault, HandshakeFailure};
pub use identity::TlsIdentity;
pub use profile::Profile;
pub(crate) use profile::{Offer, mixes_profiles};
pub use reload::{ReloadingTls, TlsFiles, WatchGuard};
pub use roots::{RefusedRoot, RootSet};
pub use rustls_pki_types::{CertificateDer, UnixTime};
pub use session::TlsSession;
pub(crate) use session::{Exporter, Shared, Socket, export};
pub use weft_settings::ClientAuth;

use std::path::PathBuf;

use rustls_pki_types::pem::{self, PemObject};

/// Errors of TLS material.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file cannot be read.
    #[error("failed to read {path}: {source}")]
    Read {
        /// The file.
        path: PathBuf,
        /// The system's error.
        #[source]
        source: std::io::Error,
    },
    /// The file of a private key cannot be read or decrypted.
    #[error("{}", weft_base::report(.0))]
    KeyFile(weft_keyfile::KeyFileError),
    /// Text is not PEM.
    #[error("failed to parse PEM in {origin}: {source}")]
    Pem {
        /// The file, or the name of the text.
        origin: String,
        /// The parser's error.
        #[source]
        source: pem::Error,
    },
    /// PEM text holds no certificate.
    #[error("failed to find a certificate in {origin}")]
    NoCertificate {
        /// The file, or the name of the text.
        origin: String,
    },
    /// The private key cannot be used, or is not that of the certificate.
    #[error("failed to use the private key with the certificate of {origin}: {source}")]
    Key {
        /// The certificate file, or the name of its text.
        origin: String,
        /// The TLS library's error.
        #[source]
        source: rustls::Error,
    },
    /// A certificate cannot be a trust anchor.
    #[error("failed to use certificate {index} of {origin} as a root: {reason}")]
    Root {
        /// The file.
        origin: String,
        /// Position in the file, from 0.
        index: usize,
        /// The TLS library's reason.
        reason: String,
    },
    /// A revocation list cannot be used.
    #[error("failed to use the certificate revocation lists: {reason}")]
    Crl {
        /// The TLS library's reason.
        reason: String,
    },
    /// The protocol versions or ciphers do not fit together.
    #[error("failed to set TLS up: {source}")]
    Protocol {
        /// The TLS library's error.
        #[source]
        source: rustls::Error,
    },
    /// A server needs a certificate and there is none.
    #[error("failed to serve TLS without a certificate")]
    NoIdentity,
}

/// The offered application protocols (RFC 7301).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Alpn {
    /// HTTP/2, for gRPC.
    H2,
    /// HTTP/1.1, for REST APIs.
    Http1,
}

impl Alpn {
    fn protocols(self) -> Vec<Vec<u8>> {
        match self {
            Self::H2 => vec![b"h2".to_vec()],
            Self::Http1 => vec![b"http/1.1".to_vec()],
        }
    }
}

/// Reads every certificate of a PEM text; other sections are skipped.
///
/// # Errors
/// [`TlsError::Pem`] when the text is malformed, [`TlsError::NoCertificate`] when it has none.
pub fn certificates_from_pem(
    pem: &[u8],
    origin: &str,
) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let certificates = CertificateDer::pem_slice_iter(pem)
        .collect::<Result<Vec<_>, _>>()
        .map_err(|source| TlsError::Pem { origin: origin.to_owned(), source })?;
    if certificates.is_empty() {
        return Err(TlsError::NoCertificate { origin: origin.to_owned() });
    }
    Ok(certificates)
}
