//! The errors of a connection.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use crate::tls::{HandshakeFailure, TlsError};

/// Errors of a connection.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ConnectError {
    /// The address is not `host:port`, or the server name is not one.
    #[error("failed to parse the address {address:?}")]
    Address {
        /// The address given.
        address: String,
    },
    /// TLS material cannot be used.
    #[error("failed to set up TLS for {address}: {source}")]
    Tls {
        /// The address given.
        address: String,
        /// The cause.
        #[source]
        source: Arc<TlsError>,
    },
    /// The TCP connection was refused, or the name was not resolved.
    #[error("failed to connect to {address}: {source}")]
    Dial {
        /// The address given.
        address: String,
        /// The system's error.
        #[source]
        source: Arc<io::Error>,
    },
    /// The TLS handshake failed.
    #[error("failed to connect to {address}: {source}")]
    Handshake {
        /// The address given.
        address: String,
        /// The side that refused, and its reason.
        #[source]
        source: HandshakeFailure,
    },
    /// The server's certificate is trusted but holds another key than the one expected.
    #[error("failed to recognise {address}: its certificate has another key")]
    Pinned {
        /// The address given.
        address: String,
    },
    /// The server's certificate is from a CA of another organization than the address's.
    #[error("failed to recognise {address}: its certificate is from another organization's CA")]
    Foreign {
        /// The address given.
        address: String,
    },
    /// Connecting took longer than the dial timeout.
    #[error("failed to connect to {address} in {} ms", limit.as_millis())]
    Timeout {
        /// The address given.
        address: String,
        /// The dial timeout.
        limit: Duration,
    },
    /// The HTTP/2 connection failed.
    #[error("failed to open HTTP/2 to {address}: {source}")]
    Http2 {
        /// The address given.
        address: String,
        /// The transport's error.
        #[source]
        source: Arc<tonic::transport::Error>,
    },
}

impl ConnectError {
    /// Whether trying again later can help without a change of settings or certificates.
    pub fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Dial { .. }
                | Self::Timeout { .. }
                | Self::Http2 { .. }
                | Self::Handshake { source: HandshakeFailure::Closed, .. }
        )
    }

    /// The connection error behind a call's status, if there is one.
    pub fn of_status(status: &tonic::Status) -> Option<&Self> {
        Self::behind(status)
    }

    pub(super) fn behind<'a>(error: &'a (dyn std::error::Error + 'static)) -> Option<&'a Self> {
        weft_base::causes(error).find_map(|cause| cause.downcast_ref())
    }
}

/// The text of a failed call: the server's own message, or why there is no answer.
///
/// A status that the transport made itself says only `transport error`; the reason is the last of
/// its causes.
#[must_use]
pub fn explain(status: &tonic::Status) -> String {
    if let Some(error) = ConnectError::of_status(status) {
        return error.to_string();
    }
    let made_here = std::error::Error::source(status);
    match made_here.and_then(|cause| weft_base::causes(cause).last()) {
        Some(cause) => cause.to_string(),
        None if status.message().is_empty() => status.code().description().to_owned(),
        None => status.message().to_owned(),
    }
}
