//! Connections to other nodes: gRPC channels that connect on first use, reconnect after a failure,
//! and check the server's certificate against exchangeable roots.

mod dial;
mod error;
mod inflow;
mod resolve;

use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

use hyper_util::rt::TokioIo;
use lru::LruCache;
use parking_lot::Mutex;
use rustls_pki_types::{CertificateDer, ServerName};
use tokio::sync::OnceCell;
use tokio::time::Instant;
use tonic::transport::{Channel, Uri};
use tower::service_fn;
use weft_base::address::HostPort;
use weft_crypto::{Digest, Suite};
use weft_settings::{AddressOverride, Limits};
use weft_types::MspId;

pub(crate) use dial::Dialer;
pub use error::{ConnectError, explain};
pub use inflow::Inflow;
pub use resolve::resolve;

use crate::coalesce::Coalesced;
use crate::round_trips::RoundTrips;
use crate::tls::{Alpn, ReloadingTls, RootSet, TlsError, TlsIdentity, TlsSession};
use crate::window::{self, Window, bytes_in};
use dial::{DialTls, Dialed, Io};

/// Bytes that a server may send on one stream before this side reads them. Blocks are large and the
/// number of outgoing connections small, so this is larger than a server's window.
const STREAM_WINDOW: u32 = 2 * 1024 * 1024;
const CONNECTION_WINDOW: u32 = 4 * 1024 * 1024;
/// The window for blocks, for each millisecond that their connection took to open. That is three round
/// trips, so the window fills a link of 1 Gbit/s.
const WINDOW_BYTES_PER_DIAL_MS: usize = 42_000;
/// A server writes each frame of a block with a system call of its own. The default is 16 KiB.
const MAX_FRAME_BYTES: u32 = 60 * 1024;

/// A server to connect to.
#[derive(Debug, Clone)]
pub struct Endpoint {
    /// `host:port`.
    pub address: String,
    /// TLS; `None` connects in the clear (chaincode services on a trusted network).
    pub tls: Option<EndpointTls>,
}

/// The checks of a server's certificate, and the client's own.
#[derive(Debug, Clone, Default)]
pub struct EndpointTls {
    /// The name that the server's certificate must have; `None` takes the address's host.
    pub server_name: Option<String>,
    /// The trusted CAs of the server's certificate.
    pub roots: Roots,
    /// A certificate with the public key that the server's, beside being trusted, must have: that
    /// of a consenter in the channel's configuration (Fabric: `orderer/common/cluster`).
    pub pinned: Option<CertificateDer<'static>>,
    /// The client's certificate.
    pub client: ClientIdentity,
}

/// The trusted CAs of a server's certificate.
#[derive(Debug, Clone, Default)]
pub enum Roots {
    /// The connector's own server roots at the time of connecting.
    #[default]
    Node,
    /// The same without the CAs that only other organizations than these list in channels.
    Of(Vec<MspId>),
    /// Only these.
    Fixed(Vec<CertificateDer<'static>>),
}

/// The certificate for servers that request one.
#[derive(Debug, Clone, Default)]
pub enum ClientIdentity {
    /// The connector's own at the time of connecting.
    #[default]
    Node,
    /// None.
    Anonymous,
    /// This one.
    Fixed(TlsIdentity),
}

impl Endpoint {
    /// A TLS endpoint that is checked against the connector's own roots.
    pub fn tls(address: impl Into<String>) -> Self {
        Self { address: address.into(), tls: Some(EndpointTls::default()) }
    }

    /// A TLS endpoint that is checked against these roots only.
    pub fn with_roots(address: impl Into<String>, roots: Vec<CertificateDer<'static>>) -> Self {
        let tls = EndpointTls { roots: Roots::Fixed(roots), ..EndpointTls::default() };
        Self { address: address.into(), tls: Some(tls) }
    }

    /// An endpoint without TLS.
    pub fn plain(address: impl Into<String>) -> Self {
        Self { address: address.into(), tls: None }
    }

    /// The identity of an endpoint: endpoints with equal keys can share connections.
    fn key(&self) -> Digest {
        let hash = |bytes: &[u8]| Suite::P256Sha256.hash(bytes);
        let (none, one) = (Digest::from([0; 32]), Digest::from([1; 32]));
        let mut parts = vec![hash(self.address.as_bytes())];
        if let Some(tls) = &self.tls {
            parts.push(tls.server_name.as_deref().map_or(none, |name| hash(name.as_bytes())));
            parts.push(tls.pinned.as_deref().map_or(none, hash));
            parts.push(match &tls.client {
                ClientIdentity::Node => none,
                ClientIdentity::Anonymous => one,
                ClientIdentity::Fixed(identity) => identity.leaf_sha256(),
            });
            match &tls.roots {
                Roots::Node => {}
                Roots::Of(owners) => {
                    parts.push(none);
                    parts.extend(owners.iter().map(|owner| hash(owner.as_str().as_bytes())));
                }
                Roots::Fixed(roots) => {
                    parts.push(one);
                    parts.extend(roots.iter().map(|root| hash(root)));
                }
            }
        }
        Suite::P256Sha256.hash_parts(parts)
    }
}

/// Limits of connections to other nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConnectOptions {
    /// Time for a connection and its TLS handshake.
    pub dial_timeout: Duration,
    /// Interval of pings; zero sends none. Fabric's servers close connections that ping more often
    /// than once a minute.
    pub keepalive_interval: Duration,
    /// Time for a ping to be answered.
    pub keepalive_timeout: Duration,
}

impl ConnectOptions {
    /// Keepalive from a node's limits.
    pub fn new(dial_timeout: Duration, limits: &Limits) -> Self {
        Self {
            dial_timeout,
            keepalive_interval: limits.keepalive.interval,
            keepalive_timeout: limits.keepalive.timeout,
        }
    }
}

/// Establishes connections with a node's TLS material.
#[derive(Debug, Clone)]
pub struct Connector {
    tls: ReloadingTls,
    options: ConnectOptions,
    overrides: Arc<[AddressOverride]>,
    round_trips: RoundTrips,
}

impl Connector {
    /// A connector that presents `tls`'s certificate and trusts its server roots.
    pub fn new(tls: ReloadingTls, options: ConnectOptions) -> Self {
        Self { tls, options, overrides: Arc::default(), round_trips: RoundTrips::default() }
    }

    /// Dials the addresses that these name elsewhere.
    #[must_use]
    pub fn overriding(self, overrides: &[AddressOverride]) -> Self {
        Self { overrides: overrides.into(), ..self }
    }

    /// The round trips that a [`Prober`](crate::probe::Prober) measures for it and its clones.
    pub fn round_trips(&self) -> &RoundTrips {
        &self.round_trips
    }

    /// The node's TLS material.
    pub fn tls(&self) -> &ReloadingTls {
        &self.tls
    }

    /// A channel that connects on first use and reconnects after failures. Calls made while the
    /// server cannot be reached end with UNAVAILABLE and a [`ConnectError`] as source (see
    /// [`ConnectError::of_status`]). Must be called within a tokio runtime.
    ///
    /// # Errors
    /// When the address or the TLS material cannot be used.
    pub fn channel(&self, endpoint: &Endpoint) -> Result<Channel, ConnectError> {
        let dialer = self.dialer(endpoint, Alpn::H2)?;
        let transport = self.transport(&dialer)?;
        Ok(transport.connect_with_connector_lazy(service_fn(move |_: Uri| {
            let dialer = dialer.clone();
            async move { dialer.dial_again_if_stale().await.map(for_http2) }
        })))
    }

    /// A channel that connects immediately.
    ///
    /// # Errors
    /// [`ConnectError`] when the connection cannot be made.
    pub async fn connect(&self, endpoint: &Endpoint) -> Result<Channel, ConnectError> {
        let dialer = self.dialer(endpoint, Alpn::H2)?;
        let transport = self.transport(&dialer)?;
        let address = dialer.address.clone();
        let connector = service_fn(move |_: Uri| {
            let dialer = dialer.clone();
            Box::pin(async move { dialer.dial().await.map(for_http2) })
        });
        transport.connect_with_connector(connector).await.map_err(|error| {
            let cause = ConnectError::behind(&error).cloned();
            cause.unwrap_or_else(|| ConnectError::Http2 { address, source: Arc::new(error) })
        })
    }

    /// A single connection, established now and never again: the server's certificate in its
    /// handshake applies to every call on it. When it ends, calls on it fail.
    ///
    /// # Errors
    /// [`ConnectError`] when the connection cannot be made.
    pub async fn connection(&self, endpoint: &Endpoint) -> Result<Connection, ConnectError> {
        let dialer = self.dialer(endpoint, Alpn::H2)?;
        let transport = self.transport(&dialer)?;
        let Dialed { io, served, session } = dialer.dial_shown().await?;
        let channel = channel_over(io, transport, &dialer).await?;
        Ok(Connection { channel, served, session })
    }

    /// A single connection for a stream of blocks, with a window that follows its distance.
    ///
    /// # Errors
    /// [`ConnectError`] when the connection cannot be made.
    pub async fn connect_for_blocks(
        &self,
        endpoint: &Endpoint,
    ) -> Result<(Channel, Inflow), ConnectError> {
        let dialer = self.dialer(endpoint, Alpn::H2)?;
        let began = Instant::now();
        let io = dialer.dial().await?;
        let dial_time = began.elapsed();
        let mut window = Window::new(&window::BUDGET, STREAM_WINDOW);
        window.grow_to(&None, bytes_in(dial_time, WINDOW_BYTES_PER_DIAL_MS));
        let transport = self
            .transport(&dialer)?
            .initial_stream_window_size(STREAM_WINDOW + window.growth())
            .initial_connection_window_size(CONNECTION_WINDOW + window.growth());
        let usual_time = self.round_trips().usual_dial_time(&endpoint.address, dial_time);
        let (io, inflow) = Inflow::of(io, usual_time, window);
        Ok((channel_over(io, transport, &dialer).await?, inflow))
    }

    /// The server's present certificate, checked as for a call; the connection is then closed.
    /// `None` without TLS.
    ///
    /// # Errors
    /// [`ConnectError`] when the server cannot be reached or its certificate is not trusted.
    pub async fn served_certificate(
        &self,
        endpoint: &Endpoint,
    ) -> Result<Option<CertificateDer<'static>>, ConnectError> {
        self.dialer(endpoint, Alpn::H2)?.served().await
    }

    pub(crate) fn dialer(&self, endpoint: &Endpoint, alpn: Alpn) -> Result<Dialer, ConnectError> {
        let address = endpoint.address.clone();
        let malformed = || ConnectError::Address { address: address.clone() };
        let HostPort { host, port, .. } = HostPort::parse(&address).ok_or_else(malformed)?;
        let way = AddressOverride::way(&self.overrides, host, port);
        let host = way.as_ref().map_or(host, |way| &way.server_name);
        let tls = match &endpoint.tls {
            None => None,
            Some(tls) => {
                let name = tls.server_name.as_deref().unwrap_or(host);
                let name = ServerName::try_from(name.to_owned()).map_err(|_| malformed())?;
                let (own, roots) = self.material(tls).map_err(|source| ConnectError::Tls {
                    address: address.clone(),
                    source: Arc::new(source),
                })?;
                let speaks_first = alpn == Alpn::H2;
                let owners = match &tls.roots {
                    Roots::Of(owners) => Some(owners.clone()),
                    Roots::Node | Roots::Fixed(_) => None,
                };
                let pinned = tls.pinned.clone();
                Some(DialTls { name, own, roots, owners, alpn, pinned, speaks_first })
            }
        };
        let address = way.map_or(address, |way| way.address);
        Ok(Dialer { address, tls, limit: self.options.dial_timeout })
    }

    /// The client's own material for an endpoint, and the roots for the server's certificate.
    fn material(&self, tls: &EndpointTls) -> Result<(ReloadingTls, RootSet), TlsError> {
        let roots = match &tls.roots {
            Roots::Node | Roots::Of(_) => self.tls.server_roots().clone(),
            Roots::Fixed(certificates) => RootSet::fixed(certificates.clone())?,
        };
        let other = |identity| {
            ReloadingTls::from_parts(identity, self.tls.server_roots().clone(), RootSet::new())
        };
        let own = match &tls.client {
            ClientIdentity::Node => self.tls.clone(),
            ClientIdentity::Anonymous => other(None),
            ClientIdentity::Fixed(identity) => other(Some(identity.clone())),
        };
        Ok((own, roots))
    }

    fn transport(&self, dialer: &Dialer) -> Result<tonic::transport::Endpoint, ConnectError> {
        let scheme = if dialer.tls.is_some() { "https" } else { "http" };
        let malformed = |_| ConnectError::Address { address: dialer.address.clone() };
        let uri = |scheme| format!("{scheme}://{}", dialer.address).parse::<Uri>();
        // The dialer does TLS. If another crate enables the transport's own TLS, the transport
        // refuses `https` without it; requests still name the true scheme.
        let mut transport = tonic::transport::Endpoint::from(uri("http").map_err(malformed)?)
            .origin(uri(scheme).map_err(malformed)?)
            .max_frame_size(MAX_FRAME_BYTES)
            .initial_stream_window_size(STREAM_WINDOW)
            .initial_connection_window_size(CONNECTION_WINDOW);
        if !self.options.keepalive_interval.is_zero() {
            transport = transport
                .http2_keep_alive_interval(self.options.keepalive_interval)
                .keep_alive_timeout(self.options.keepalive_timeout)
                .keep_alive_while_idle(true);
        }
        Ok(transport)
    }
}

/// A channel that ends with this connection.
async fn channel_over(
    io: Box<dyn Io>,
    transport: tonic::transport::Endpoint,
    dialer: &Dialer,
) -> Result<Channel, ConnectError> {
    let address = dialer.address.clone();
    let ended = dialer.ended();
    let once = Arc::new(Mutex::new(Some(io)));
    let connector = service_fn(move |_: Uri| {
        let io = once.lock().take().map(for_http2).ok_or_else(|| ended.clone());
        async move { io }
    });
    let channel = transport.connect_with_connector(connector).await;
    channel.map_err(|error| ConnectError::Http2 { address, source: Arc::new(error) })
}

fn for_http2(io: Box<dyn Io>) -> TokioIo<Coalesced<Box<dyn Io>>> {
    TokioIo::new(Coalesced::new(io))
}

/// One connection with the server's certificate. It never reconnects.
#[derive(Debug, Clone)]
pub struct Connection {
    channel: Channel,
    served: Arc<[CertificateDer<'static>]>,
    session: TlsSession,
}

impl Connection {
    /// The channel for calls, which all use this connection.
    pub fn channel(&self) -> Channel {
        self.channel.clone()
    }

    /// [`weft_crypto::tls_certificate_hash`] of the server's certificate; `None` without TLS.
    pub fn served_sha256(&self) -> Option<Digest> {
        self.served.first().map(|leaf| weft_crypto::tls_certificate_hash(leaf))
    }

    /// The server's certificates, leaf first; none without TLS.
    pub fn served_chain(&self) -> &[CertificateDer<'static>] {
        &self.served
    }

    /// Its TLS session.
    pub fn session(&self) -> &TlsSession {
        &self.session
    }
}

/// Channels and connections to other nodes, one of each for an endpoint. Above the capacity the
/// least recently used ones are dropped; their open calls continue.
#[derive(Debug, Clone)]
pub struct ChannelPool {
    connector: Connector,
    channels: Arc<Mutex<LruCache<Digest, Channel>>>,
    connections: Arc<Mutex<LruCache<Digest, Arc<OnceCell<Connection>>>>>,
}

impl ChannelPool {
    /// A pool of at most `capacity` channels (at least 1), and as many connections.
    pub fn new(connector: Connector, capacity: usize) -> Self {
        let capacity = NonZeroUsize::new(capacity).unwrap_or(NonZeroUsize::MIN);
        let channels = Arc::new(Mutex::new(LruCache::new(capacity)));
        let connections = Arc::new(Mutex::new(LruCache::new(capacity)));
        Self { connector, channels, connections }
    }

    /// The existing channel to an endpoint, or a new one, which connects on first use. Must be
    /// called within a tokio runtime.
    ///
    /// # Errors
    /// When the address or the TLS material cannot be used.
    pub fn get(&self, endpoint: &Endpoint) -> Result<Channel, ConnectError> {
        let key = endpoint.key();
        let mut channels = self.channels.lock();
        if let Some(channel) = channels.get(&key) {
            return Ok(channel.clone());
        }
        let channel = self.connector.channel(endpoint)?;
        channels.put(key, channel.clone());
        Ok(channel)
    }

    /// The open TLS connection to an endpoint, or a new one; for calls that are bound to its session.
    ///
    /// # Errors
    /// [`ConnectError`] when the connection cannot be made.
    pub async fn connection(&self, endpoint: &Endpoint) -> Result<Connection, ConnectError> {
        let connection = self.connection_cell(endpoint.key());
        let connect = || self.connector.connection(endpoint);
        connection.get_or_try_init(connect).await.cloned()
    }

    /// Callers at the same time share a cell, so that one of them connects.
    fn connection_cell(&self, key: Digest) -> Arc<OnceCell<Connection>> {
        let mut connections = self.connections.lock();
        let usable = |cell: &&Arc<OnceCell<Connection>>| {
            cell.get().is_none_or(|connection| connection.session.is_open())
        };
        if let Some(cell) = connections.get(&key).filter(usable) {
            return cell.clone();
        }
        let cell = Arc::default();
        connections.put(key, Arc::clone(&cell));
        cell
    }

    /// Drops the channel and the connection to an endpoint, so that the next call gets a new one.
    pub fn forget(&self, endpoint: &Endpoint) {
        let key = endpoint.key();
        self.channels.lock().pop(&key);
        self.connections.lock().pop(&key);
    }

    /// The connector of the pool.
    pub fn connector(&self) -> &Connector {
        &self.connector
    }

    /// Number of channels kept.
    pub fn len(&self) -> usize {
        self.channels.lock().len()
    }

    /// Whether no channel is kept.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}
