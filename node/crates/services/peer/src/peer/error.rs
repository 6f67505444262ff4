//! Errors at a peer's start.

use weft_committer::PoolError;
use weft_rpc::listen::ListenError;
use weft_runtime::package::{BuildError, StoreError};
use weft_types::MspIdError;

use crate::gossip::GossipError;

/// A step of the start failed.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The certificate of `clientTls` cannot be used.
    #[error("failed to load the certificate of clientTls")]
    ClientCertificate(#[source] Box<weft_rpc::tls::TlsError>),
    /// A listener could not be bound.
    #[error("failed to listen for {what}")]
    Listen {
        /// The clients of the listener.
        what: &'static str,
        /// The cause.
        #[source]
        source: Box<ListenError>,
    },
    /// Metrics could not be registered.
    #[error("failed to register the metrics")]
    Metrics(#[source] prometheus::Error),
    /// The threads for validation could not be started.
    #[error("failed to start validation")]
    Pool(#[source] PoolError),
    /// The directory of chaincode packages cannot be used.
    #[error("failed to open the chaincode packages")]
    Packages(#[source] StoreError),
    /// The directory of builds cannot be used.
    #[error("failed to open the builds of chaincode packages")]
    Builds(#[source] BuildError),
    /// Gossip could not be set up.
    #[error("failed to start gossip")]
    Gossip(#[source] GossipError),
    /// The organization of a known peer is not a valid MSP id.
    #[error("failed to read knownPeers")]
    KnownPeer(#[source] MspIdError),
}
