//! Consenters as a configuration names them, and how a node finds itself among them.

use bytes::Bytes;
use weft_config::Endpoint;
use weft_crypto::{Certificate, CertificateError};

/// A consenter in a channel's configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Consenter {
    /// Distinguishes it from the others, see [`weft_engine::Consenter::identity`]. For an engine
    /// that signs its blocks this is the serialized MSP identity that signs.
    pub identity: Bytes,
    /// How other consenters connect with it; `None` in a channel without a cluster.
    pub link: Option<ConsenterLink>,
}

/// The address and the TLS certificates of a consenter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConsenterLink {
    /// Its address.
    pub endpoint: Endpoint,
    /// Its certificate as a client, PEM.
    pub client_tls_cert: Bytes,
    /// Its certificate as a server, PEM.
    pub server_tls_cert: Bytes,
}

impl ConsenterLink {
    /// The public key of the client certificate, SubjectPublicKeyInfo. A consenter is recognised by
    /// this key and not by the certificate, so that a renewed certificate is accepted (Fabric:
    /// `orderer/common/cluster/util.go`).
    ///
    /// # Errors
    /// [`CertificateError`].
    pub fn client_key(&self) -> Result<Vec<u8>, CertificateError> {
        Ok(Certificate::from_channel_pem(&self.client_tls_cert)?.public_key().spki_der().to_vec())
    }
}

/// The identity of this node, by which it finds itself among the consenters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeIdentity {
    /// The public key of its TLS certificate, SubjectPublicKeyInfo; empty without one.
    pub tls_key: Vec<u8>,
    /// Its MSP identity, serialized.
    pub msp_identity: Bytes,
}
