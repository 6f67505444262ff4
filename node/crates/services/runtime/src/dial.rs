//! Contracts that run as services. The peer dials each address of a service's name: behind a headless
//! Service of Kubernetes they are its pods. The [file of replicas](weft_builder::Replicas) may add
//! others. Streams of contracts that register begin and end in the same way.
//!
//! One stream launches the contract, and the others follow while at least one is open. After the last one
//! has ended, the next call launches the contract again. A service with one address thus has one
//! connection, dialled when a call needs it, as with Fabric's peer.

use std::collections::HashSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{Stream, StreamExt};
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_util::sync::CancellationToken;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity, Uri};
use tonic::{Status, Streaming};
use weft_base::address::{HostPort, unbracket};
use weft_base::{Backoff, report};
use weft_protos::peer::chaincode_client::ChaincodeClient;
use weft_protos::peer::chaincode_message::Type;
use weft_protos::peer::{ChaincodeId, ChaincodeMessage};
use weft_rpc::connect::ConnectOptions;

use crate::admission::Admitted;
use crate::connection::Connection;
use crate::error::LaunchError;
use crate::instances::{Instances, MAX_INSTANCES};
use crate::outbox::Outbox;
use crate::package::{self, PeerRoots};
use crate::peer_tls;
use crate::shared::Shared;

/// Waits between attempts.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(2));
/// Time after which a launch also tries the next address (RFC 8305, section 5).
const HEAD_START: Duration = Duration::from_millis(250);
/// HTTP/2 pings find lost connections (Fabric:
/// internal/pkg/comm/config.go DefaultKeepaliveOptions).
const PING_INTERVAL: Duration = Duration::from_secs(60);
const PING_TIMEOUT: Duration = Duration::from_secs(20);
/// HTTP/2 windows: large enough that a batch of query results needs no round trip.
pub(super) const STREAM_WINDOW: u32 = 2 * 1024 * 1024;
pub(super) const CONNECTION_WINDOW: u32 = 4 * 1024 * 1024;

/// Longest id that a contract may register under.
const MAX_ID: usize = 512;

/// Dials until the contract is registered or the deadline has passed.
pub(super) async fn dial(
    shared: &Arc<Shared>,
    id: &str,
    target: package::Connection,
    deadline: Instant,
) -> Result<(), LaunchError> {
    let service = Arc::new(Service::new(shared, id, target)?);
    let mut backoff = BACKOFF.first;
    loop {
        let error = match timeout_at(deadline, service.launch()).await {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(error)) => error,
            Err(_) => service.unreachable("timed out"),
        };
        // The contract may have registered meanwhile.
        if shared.registry.is_connected(id) {
            return Ok(());
        }
        let mute = service.mute.lock().take().map(|address| address.to_string());
        shared.outages.on_dial_failed(id, mute.as_deref());
        if !error.is_transient() || Instant::now() + backoff >= deadline {
            return Err(error);
        }
        tracing::debug!(chaincode = id, %error, "retrying");
        sleep(backoff).await;
        backoff = BACKOFF.after(backoff);
    }
}

/// A contract's service.
struct Service {
    shared: Arc<Shared>,
    id: String,
    target: package::Connection,
    /// The URI with the package's address, which requests name at every instance.
    origin: Uri,
    /// The instance that has taken a connection and has not answered yet.
    mute: Mutex<Option<SocketAddr>>,
}

/// The stream to an instance that has sent REGISTER.
struct Opened {
    address: SocketAddr,
    connection: Arc<Connection>,
    inbound: Streaming<ChaincodeMessage>,
}

impl Service {
    fn new(
        shared: &Arc<Shared>,
        id: &str,
        mut target: package::Connection,
    ) -> Result<Self, LaunchError> {
        let origin = endpoint(&target, &target.address)?.uri().clone();
        if target.domain.is_empty() {
            let host = origin.host().unwrap_or_default();
            unbracket(host).clone_into(&mut target.domain);
        }
        Ok(Self {
            shared: Arc::clone(shared),
            id: id.to_owned(),
            target,
            origin,
            mute: Mutex::default(),
        })
    }

    fn unreachable(&self, reason: impl Into<String>) -> LaunchError {
        LaunchError::Connect { address: self.target.address.clone(), reason: reason.into() }
    }

    fn refused(&self, reason: impl Into<String>) -> LaunchError {
        LaunchError::Handshake { address: self.target.address.clone(), reason: reason.into() }
    }

    /// Connects to one instance, which registers the contract. The others follow.
    async fn launch(self: &Arc<Self>) -> Result<(), LaunchError> {
        let first = self.first().await?;
        let instances = self.shared.registry.register(&first.connection);
        let instances = instances.map_err(|duplicate| self.refused(duplicate.to_string()))?;
        tokio::spawn(Arc::clone(self).keep(instances, first));
        Ok(())
    }

    /// The first stream that opens. An address is dialled when those before it have failed or are slow,
    /// so that no instance delays a transaction, and usually only one is dialled.
    async fn first(&self) -> Result<Opened, LaunchError> {
        let mut addresses = self.addresses().await?.into_iter().take(MAX_INSTANCES);
        let mut attempts = FuturesUnordered::new();
        let mut error = self.unreachable("its name has no address");
        loop {
            attempts.extend(addresses.next().map(|address| self.open(address)));
            match timeout(HEAD_START, attempts.next()).await {
                Ok(Some(Ok(opened))) => return Ok(opened),
                Ok(Some(Err(failed))) => error = failed,
                Ok(None) => return Err(error),
                Err(_) => {}
            }
        }
    }

    /// Keeps a stream to each address of the service until none is open, and drains the streams to
    /// addresses that it no longer has.
    async fn keep(self: Arc<Self>, instances: Arc<Instances>, first: Opened) {
        // An instance may have an IPv4 and an IPv6 address, and needs one stream only.
        let is_ipv4 = first.address.is_ipv4();
        let mut dialled = HashSet::from([first.address]);
        let mut streams = JoinSet::new();
        streams.spawn(Arc::clone(&self).serve(Arc::clone(&instances), first));
        let mut replicas = self.shared.replicas.subscribe();
        while instances.is_open() {
            // If the name cannot be resolved now, the streams stay.
            let mut found = self.addresses().await.unwrap_or_default();
            found.retain(|address| address.is_ipv4() == is_ipv4);
            for &address in &found {
                if dialled.len() < MAX_INSTANCES && dialled.insert(address) {
                    streams.spawn(Arc::clone(&self).join(Arc::clone(&instances), address));
                }
            }
            let listed: HashSet<String> = found.iter().map(ToString::to_string).collect();
            instances.drain_except(|connection| listed.contains(connection.address()));
            tokio::select! {
                Some(Ok(address)) = streams.join_next() => {
                    dialled.remove(&address);
                }
                Ok(()) = replicas.changed() => {}
                () = sleep(self.shared.config.resolve_interval) => {}
            }
        }
        // They end by themselves, and deregister.
        streams.detach_all();
    }

    /// Dials another instance, and serves its stream to the end. Returns when the address may be dialled
    /// again.
    async fn join(self: Arc<Self>, instances: Arc<Instances>, address: SocketAddr) -> SocketAddr {
        let opened = timeout(self.shared.config.startup_timeout, self.open(address)).await;
        match opened.unwrap_or_else(|_| Err(self.unreachable("timed out"))) {
            Ok(opened) if instances.join(&opened.connection) => {
                return self.serve(instances, opened).await;
            }
            Ok(_) => {}
            Err(error) => {
                let chaincode = &self.id;
                weft_rpc::sampled!(
                    warn, "instance", chaincode, %address, %error,
                    "failed to connect to an instance of a chaincode"
                );
                sleep(BACKOFF.longest).await;
            }
        }
        address
    }

    /// Serves a stream to its end. Returns when the address may be dialled again, or at once if this was
    /// the last stream.
    async fn serve(self: Arc<Self>, instances: Arc<Instances>, opened: Opened) -> SocketAddr {
        let Opened { address, connection, inbound } = opened;
        tracing::info!(chaincode = self.id, %address, "connected to a chaincode server");
        // The end has been logged.
        let _ = serve(&self.shared, connection, inbound).await;
        if instances.is_open() {
            sleep(BACKOFF.longest).await;
        }
        address
    }

    async fn addresses(&self) -> Result<Vec<SocketAddr>, LaunchError> {
        let found = self.shared.resolver.resolve(&self.target.address).await;
        let mut found = found
            .map_err(|error| self.unreachable(format!("transport error: dns error: {error}")))?;
        found.extend(self.shared.replicas_of(&self.id).addresses);
        Ok(found)
    }

    /// Opens a stream to one instance.
    async fn open(&self, address: SocketAddr) -> Result<Opened, LaunchError> {
        let channel = match &self.target.peer_tls {
            Some(roots) => self.connect_as_peer(address, roots).await?,
            None => self.connect_as_packaged(address).await?,
        };
        *self.mute.lock() = Some(address);
        let opened = self.handshake(address, channel).await;
        *self.mute.lock() = None;
        opened
    }

    async fn connect_as_peer(
        &self,
        address: SocketAddr,
        roots: &PeerRoots,
    ) -> Result<Channel, LaunchError> {
        let options = ConnectOptions {
            dial_timeout: self.target.dial_timeout(),
            keepalive_interval: PING_INTERVAL,
            keepalive_timeout: self.ping_timeout(),
        };
        let tls = self.shared.peer_tls.get().ok_or(LaunchError::NoPeerTls)?;
        let connector = tls.connector(&self.target, roots, options).map_err(LaunchError::Roots)?;
        let opened = connector.connection(&peer_tls::instance(address, &self.target)).await;
        Ok(opened.map_err(|error| self.unreachable(report(&error)))?.channel())
    }

    async fn connect_as_packaged(&self, address: SocketAddr) -> Result<Channel, LaunchError> {
        let endpoint = endpoint(&self.target, &address.to_string())?
            .origin(self.origin.clone())
            .keep_alive_timeout(self.ping_timeout());
        endpoint.connect().await.map_err(|error| self.unreachable(report(&error)))
    }

    /// A contract that a debugger has paused answers no ping.
    fn ping_timeout(&self) -> Duration {
        let config = &self.shared.config;
        if config.development { PING_TIMEOUT.max(config.execute_timeout) } else { PING_TIMEOUT }
    }

    async fn handshake(
        &self,
        address: SocketAddr,
        channel: Channel,
    ) -> Result<Opened, LaunchError> {
        let (out, outbox) = Outbox::open();
        let closed = self.shared.shutdown.child_token();
        let mut inbound = open_stream(&self.shared, channel, outbox, closed.clone())
            .await
            .map_err(|status| self.unreachable(status_text(&status)))?;
        let announced = read_register(&mut inbound).await;
        let Registration { id, has_timestamp } =
            announced.map_err(|status| self.refused(status_text(&status)))?;
        let admitted = Admitted::dialled(&self.id, &id);
        let admitted = admitted.map_err(|refusal| self.refused(refusal.to_string()))?;
        let limit = self.shared.config.max_message_bytes;
        let connection =
            Connection::new(admitted, address.to_string(), has_timestamp, out, closed, limit);
        Ok(Opened { address, connection: Arc::new(connection), inbound })
    }
}

/// The service at one address.
fn endpoint(target: &package::Connection, address: &str) -> Result<Endpoint, LaunchError> {
    let scheme = if target.tls_required { "https" } else { "http" };
    let unusable = |reason: String| LaunchError::Address { address: address.to_owned(), reason };
    if HostPort::parse(address).is_none() {
        return Err(unusable("not host:port".to_owned()));
    }
    let endpoint = Endpoint::from_shared(format!("{scheme}://{address}"))
        .map_err(|e| unusable(report(&e)))?
        .connect_timeout(target.dial_timeout())
        .tcp_nodelay(true)
        .http2_keep_alive_interval(PING_INTERVAL)
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW);
    match target.tls() {
        None => Ok(endpoint),
        Some(tls) => {
            let mut config =
                ClientTlsConfig::new().ca_certificate(Certificate::from_pem(tls.root_cert));
            if let Some((certificate, key)) = tls.client {
                config = config.identity(Identity::from_pem(certificate, key));
            }
            if !target.domain.is_empty() {
                config = config.domain_name(&target.domain);
            }
            endpoint.tls_config(config).map_err(LaunchError::Tls)
        }
    }
}

async fn open_stream(
    shared: &Shared,
    channel: Channel,
    outbox: impl Stream<Item = ChaincodeMessage> + Send + 'static,
    closed: CancellationToken,
) -> Result<Streaming<ChaincodeMessage>, Status> {
    let limit = shared.config.max_message_bytes;
    let mut client = ChaincodeClient::new(channel)
        .max_decoding_message_size(limit)
        .max_encoding_message_size(limit);
    let outbound = outbox.take_until(closed.cancelled_owned());
    Ok(client.connect(outbound).await?.into_inner())
}

/// Reads a registered contract's stream until it ends.
pub(super) async fn serve(
    shared: &Shared,
    connection: Arc<Connection>,
    inbound: impl Stream<Item = Result<ChaincodeMessage, Status>> + Unpin,
) -> Result<(), Status> {
    let (chaincode, address) = (connection.id(), connection.address());
    if let Some(metrics) = &shared.metrics {
        metrics.connected(chaincode);
    }
    let mut watched = shared.outages.watch(chaincode, address);
    let result =
        connection.run(inbound, &shared.config, |standing| watched.on_standing(standing)).await;
    drop(watched);
    shared.registry.deregister(chaincode);
    if let Some(metrics) = &shared.metrics {
        metrics.disconnected(chaincode);
    }
    match &result {
        Ok(()) => tracing::info!(chaincode, address, "a chaincode's stream ended"),
        Err(status) => {
            let error = status_text(status);
            tracing::warn!(chaincode, address, error, "a chaincode's stream broke");
        }
    }
    result
}

/// What a contract's REGISTER says.
pub(super) struct Registration {
    /// The announced id.
    pub(super) id: String,
    pub(super) has_timestamp: bool,
}

/// Reads REGISTER, the first message of a stream.
pub(super) async fn read_register(
    inbound: &mut (impl Stream<Item = Result<ChaincodeMessage, Status>> + Unpin),
) -> Result<Registration, Status> {
    loop {
        let Some(message) = inbound.next().await else {
            return Err(Status::cancelled("the stream ended before REGISTER"));
        };
        let message = message?;
        match message.r#type() {
            Type::Keepalive => {}
            Type::Register => {
                let has_timestamp = message.timestamp.is_some();
                return Ok(Registration { id: announced_id(message)?, has_timestamp });
            }
            other => {
                let text =
                    format!("cannot handle message {} in state created", other.as_str_name());
                return Err(Status::failed_precondition(text));
            }
        }
    }
}

fn announced_id(message: ChaincodeMessage) -> Result<String, Status> {
    let id: ChaincodeId = weft_protos::ext::decode("chaincode id", message.payload)
        .map_err(|e| Status::invalid_argument(report(&e)))?;
    if id.name.is_empty() {
        return Err(Status::invalid_argument("the chaincode id's name is empty"));
    }
    if id.name.len() > MAX_ID {
        return Err(Status::invalid_argument("the chaincode id's name is too long"));
    }
    Ok(id.name)
}

fn status_text(status: &Status) -> String {
    match status.message() {
        "" => format!("{:?}", status.code()),
        message => format!("{:?}: {message}", status.code()),
    }
}
