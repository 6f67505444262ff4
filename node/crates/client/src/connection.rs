//! A connection to one node.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tonic::transport::Channel;
use weft_crypto::{Certificate, Suite};
use weft_rpc::connect::{
    ClientIdentity, ConnectError, ConnectOptions, Connector, Endpoint, EndpointTls, Roots,
};
use weft_rpc::tls::{ReloadingTls, RootSet, TlsIdentity};
use weft_types::ChannelId;

use crate::error::ClientError;

/// Largest message accepted from a node, bytes (Fabric's default of 100 MiB).
pub(crate) const MAX_MESSAGE: usize = 100 * 1024 * 1024;

/// The address of a node and its TLS identity.
#[derive(Clone, Debug)]
pub struct ConnectionSpec {
    /// `host:port`.
    pub address: String,
    /// Name that the node's certificate must have; the address's host when `None`.
    pub server_name: Option<String>,
    /// The trusted CAs of the node's certificate.
    pub roots: Vec<Certificate>,
    /// Certificate and key for nodes that request one.
    pub client: Option<TlsIdentity>,
}

impl ConnectionSpec {
    /// The node's present TLS certificate, checked as for a call.
    ///
    /// # Errors
    /// [`ClientError::Connect`] when the node cannot be reached or its certificate is not trusted,
    /// [`ClientError::Answer`] when it presents no readable one.
    pub async fn served_certificate(&self) -> Result<Certificate, ClientError> {
        let served = connector().served_certificate(&self.endpoint()).await;
        let leaf = served
            .map_err(|source| self.failed(source))?
            .ok_or_else(|| ClientError::answer(&self.address, "it serves without TLS"))?;
        Certificate::from_der(&leaf).map_err(|error| ClientError::answer(&self.address, error))
    }

    fn endpoint(&self) -> Endpoint {
        let roots = self.roots.iter().map(|root| root.der().to_vec().into()).collect();
        let client = match &self.client {
            Some(identity) => ClientIdentity::Fixed(identity.clone()),
            None => ClientIdentity::Anonymous,
        };
        Endpoint {
            address: self.address.clone(),
            tls: Some(EndpointTls {
                server_name: self.server_name.clone(),
                roots: Roots::Fixed(roots),
                pinned: None,
                client,
            }),
        }
    }

    fn failed(&self, source: ConnectError) -> ClientError {
        ClientError::Connect { node: self.address.clone(), source: Box::new(source) }
    }
}

fn connector() -> Connector {
    let tls = ReloadingTls::from_parts(None, RootSet::new(), RootSet::new());
    let options = ConnectOptions {
        dial_timeout: Duration::from_secs(5),
        keepalive_interval: Duration::from_secs(60),
        keepalive_timeout: Duration::from_secs(20),
    };
    Connector::new(tls, options)
}

/// A lazy, reconnecting connection to one node. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Connection {
    address: String,
    tls_cert_hash: Option<weft_crypto::Digest>,
    client: Option<TlsIdentity>,
    channel: Channel,
    suites: Arc<Mutex<HashMap<ChannelId, Suite>>>,
}

impl Connection {
    /// A connection that is established on its first use.
    ///
    /// # Errors
    /// [`ClientError::Connect`] when the address or the TLS material cannot be used.
    pub fn new(spec: &ConnectionSpec) -> Result<Connection, ClientError> {
        let channel =
            connector().channel(&spec.endpoint()).map_err(|source| spec.failed(source))?;
        Ok(Connection {
            address: spec.address.clone(),
            tls_cert_hash: spec.client.as_ref().map(TlsIdentity::leaf_sha256),
            client: spec.client.clone(),
            channel,
            suites: Arc::default(),
        })
    }

    /// A connection to another node, with the same client certificate.
    ///
    /// # Errors
    /// As [`Connection::new`].
    pub fn to(&self, address: &str, roots: Vec<Certificate>) -> Result<Connection, ClientError> {
        let client = self.client.clone();
        Self::new(&ConnectionSpec { address: address.to_owned(), server_name: None, roots, client })
    }

    /// `host:port` of the node.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// SHA-256 of the client's TLS certificate, for Deliver; empty without one.
    pub(crate) fn tls_cert_hash(&self) -> bytes::Bytes {
        self.tls_cert_hash.map(bytes::Bytes::from).unwrap_or_default()
    }

    pub(crate) fn channel(&self) -> Channel {
        self.channel.clone()
    }

    /// The suites of the node's channels, as far as they were asked for.
    pub(crate) fn suites(&self) -> MutexGuard<'_, HashMap<ChannelId, Suite>> {
        self.suites.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A fresh nonce.
pub(crate) fn nonce() -> Result<weft_types::Nonce, ClientError> {
    weft_crypto::random_bytes().map_err(ClientError::Nonce)
}
