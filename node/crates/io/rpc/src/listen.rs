//! Listeners: accept connections within limits, do the TLS handshake, and identify each client.
//!
//! A connection counts against the limit from the moment it is accepted: during the handshake for
//! its address, afterwards for its [`Holder`]. Clients without a valid certificate have a limit of
//! their own, so that they never use up the connections of organizations. A connection is dropped
//! when its TLS handshake, or the first bytes after it, take longer than the handshake timeout;
//! when its client certificate expires or verifies differently against changed roots; and when the listener closes all
//! connections.

mod accept;
mod connections;
mod io;

use std::io::Error as IoError;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use rustls_pki_types::UnixTime;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::{Sleep, sleep, timeout};
use tracing::debug;
use weft_settings::Limits;

use crate::budget::{Pools, Quota, Refusals, reason};
pub use crate::caller::{PeerCertificates, PeerInfo};
use crate::holder::Holder;
use crate::sampled;
use crate::tls::{Alpn, ClientAuth, ReloadingTls, RootSet, Shared, TlsError};
use weft_base::shares::Share;

pub use connections::Connections;
pub use io::ServerIo;

use accept::{AcceptError, Acceptor};
use connections::Entry;
use io::{Greeting, Stream};

/// Connections with a complete handshake in the queue of the server.
const READY_QUEUE: usize = 64;
/// Bytes that must come within the handshake timeout: the HTTP/2 preface (RFC 9113, 3.4). No
/// HTTP/1.1 request is shorter.
const GREETING_BYTES: usize = 24;
/// Delay after a failure to accept, such as a lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// How often open connections are checked for certificates that have expired.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(5);

/// Errors of setting up a listener.
#[derive(Debug, thiserror::Error)]
pub enum ListenError {
    /// The address cannot be bound.
    #[error("failed to listen at {address}: {source}")]
    Bind {
        /// The address given.
        address: String,
        /// The system's error.
        #[source]
        source: IoError,
    },
    /// TLS cannot be set up.
    #[error("failed to set up TLS for {address}: {source}")]
    Tls {
        /// The address given.
        address: String,
        /// The cause.
        #[source]
        source: TlsError,
    },
}

/// Limits of a listener.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListenOptions {
    /// Open connections of clients with a valid certificate; more are closed.
    pub max_connections: usize,
    /// Open connections of all other clients, and as many again in the TLS handshake; more are
    /// closed.
    pub stranger_connections: usize,
    /// Time for the TLS handshake, and again for the first bytes after it.
    pub handshake_timeout: Duration,
}

impl From<&Limits> for ListenOptions {
    fn from(limits: &Limits) -> Self {
        Self {
            max_connections: limits.max_connections,
            stranger_connections: limits.stranger_connections,
            handshake_timeout: limits.handshake_timeout,
        }
    }
}

/// The security of a listener's connections.
#[derive(Debug, Clone)]
pub enum Security {
    /// TLS with this material; clients are checked against `client_roots`.
    Tls {
        /// The server's certificate.
        tls: ReloadingTls,
        /// Whether clients must have a certificate.
        client_auth: ClientAuth,
        /// The CAs of clients' certificates.
        client_roots: RootSet,
    },
    /// TLS that asks for no client certificate. A browser would prompt its user for one.
    ServerTls(ReloadingTls),
    /// None, for ports on loopback or a trusted network.
    Plain,
}

impl Security {
    /// TLS whose clients are checked against the material's own client roots.
    pub fn tls(tls: &ReloadingTls, client_auth: ClientAuth) -> Self {
        Self::Tls { tls: tls.clone(), client_auth, client_roots: tls.client_roots().clone() }
    }

    fn acceptor(self, alpn: Alpn) -> Result<Option<Acceptor>, TlsError> {
        let acceptor = match self {
            Self::Tls { tls, client_auth, client_roots } => {
                Acceptor { tls, client_auth: Some(client_auth), client_roots, alpn }
            }
            Self::ServerTls(tls) => {
                Acceptor { tls, client_auth: None, client_roots: RootSet::new(), alpn }
            }
            Self::Plain => return Ok(None),
        };
        acceptor.current()?;
        Ok(Some(acceptor))
    }
}

/// A bound address whose connections are not accepted yet.
#[derive(Debug)]
pub struct Listener {
    tcp: TcpListener,
    local: SocketAddr,
    options: ListenOptions,
    acceptor: Option<Acceptor>,
    accepts_plain: bool,
    connections: Connections,
    refusals: Refusals,
}

impl Listener {
    /// Binds `host:port` (port 0 picks a free one). The host `0.0.0.0` includes IPv6.
    ///
    /// # Errors
    /// [`ListenError`] when the address cannot be bound or TLS not be set up.
    pub async fn bind(
        address: &str,
        options: ListenOptions,
        security: Security,
        alpn: Alpn,
    ) -> Result<Self, ListenError> {
        let failed = |source| ListenError::Bind { address: address.to_owned(), source };
        let acceptor = security
            .acceptor(alpn)
            .map_err(|source| ListenError::Tls { address: address.to_owned(), source })?;
        let (tcp, local) = weft_socket::listen(address).await.map_err(failed)?;
        let (connections, refusals) = (Connections::default(), Refusals::default());
        let accepts_plain = false;
        Ok(Self { tcp, local, options, acceptor, accepts_plain, connections, refusals })
    }

    /// Accepts clients without TLS too, as the programs under development on one's own machine.
    #[must_use]
    pub fn accepting_plain(self) -> Self {
        Self { accepts_plain: true, ..self }
    }

    /// Counts refused connections.
    #[must_use]
    pub fn counted(self, refusals: &Refusals) -> Self {
        Self { refusals: refusals.clone(), ..self }
    }

    /// The address bound.
    pub fn local_addr(&self) -> SocketAddr {
        self.local
    }

    /// The open connections.
    pub fn connections(&self) -> Connections {
        self.connections.clone()
    }

    /// Starts accepting. Dropping the stream closes the socket immediately.
    pub fn into_incoming(self) -> Incoming {
        let (sender, ready) = mpsc::channel(READY_QUEUE);
        if let Some(Acceptor { client_roots, .. }) = &self.acceptor {
            let watcher = drop_rejudged(client_roots.clone(), self.connections(), sender.clone());
            tokio::spawn(watcher);
        }
        let door = Arc::new(Door::new(&self));
        Incoming { tcp: self.tcp, door, sender, ready, pause: None }
    }
}

/// An accepted connection before its handshake.
struct Hello {
    tcp: TcpStream,
    remote: SocketAddr,
    share: Share<Holder>,
}

/// Admits connections.
struct Door {
    acceptor: Option<Acceptor>,
    accepts_plain: bool,
    roots: Option<RootSet>,
    timeout: Duration,
    /// Connections in the handshake.
    greeting: Pools,
    /// Open connections.
    open: Pools,
    connections: Connections,
    refusals: Refusals,
}

impl Door {
    fn new(listener: &Listener) -> Self {
        let options = &listener.options;
        let strangers = options.stranger_connections;
        let quota = Quota { organizations: options.max_connections, strangers };
        Self {
            acceptor: listener.acceptor.clone(),
            accepts_plain: listener.accepts_plain,
            roots: listener.acceptor.as_ref().map(|acceptor| acceptor.client_roots.clone()),
            timeout: options.handshake_timeout,
            greeting: Pools::new(Quota { organizations: 0, strangers }),
            open: Pools::new(quota),
            connections: listener.connections(),
            refusals: listener.refusals.clone(),
        }
    }

    fn enter(&self, pools: &Pools, holder: &Holder) -> Option<Share<Holder>> {
        pools
            .take(holder, 1)
            .map_err(|exhausted| {
                self.refusals.count(reason::CONNECTIONS, holder);
                sampled!(warn, "over the cap", ?holder, %exhausted, "closed a connection over the cap");
            })
            .ok()
    }

    async fn admit(self: Arc<Self>, hello: Hello, ready: mpsc::Sender<ServerIo>) {
        let Hello { tcp, remote, share: greeted } = hello;
        let seen = self.roots.as_ref().map(RootSet::version);
        let Some(stream) = self.shake(tcp, remote, &ready).await else { return };
        let mut certificates = stream.certificates();
        if let Some(roots) = &self.roots {
            certificates = certificates.verified_by(roots, UnixTime::now());
        }
        let info = PeerInfo { remote, secure: matches!(stream, Stream::Tls(_)), certificates };
        let Some(share) = self.enter(&self.open, &info.holder()) else { return };
        drop(greeted);
        let Some(entry) = self.register(&info.certificates, seen) else {
            return debug!(%remote, "closed a connection: its certificate has to be verified again");
        };
        let closed = Box::pin(entry.token.clone().cancelled_owned());
        let limit = Box::pin(sleep(self.timeout));
        let greeting = Some(Greeting { limit, missing: GREETING_BYTES });
        let _ = ready
            .send(ServerIo { stream, info, closed, greeting, _entry: entry, _share: share })
            .await;
    }

    async fn shake(
        &self,
        tcp: TcpStream,
        remote: SocketAddr,
        ready: &mpsc::Sender<ServerIo>,
    ) -> Option<Stream> {
        let _ = tcp.set_nodelay(true);
        let _ = weft_socket::limit_unsent(&tcp);
        let Some(acceptor) = &self.acceptor else { return Some(Stream::Plain(tcp)) };
        if self.accepts_plain && !self.begins_tls(&tcp).await {
            return Some(Stream::Plain(tcp));
        }
        let shaken = tokio::select! {
            shaken = timeout(self.timeout, acceptor.accept(tcp)) => shaken,
            () = ready.closed() => return None,
        };
        match shaken {
            Ok(Ok(stream)) => return Some(Stream::Tls(Shared::new(stream))),
            // A kind of its own, or any probe of the port would suppress the remedy for a minute.
            Ok(Err(error @ (AcceptError::OnlyGm | AcceptError::OnlyStandard))) => {
                sampled!(warn, "TLS profile", %remote, %error, "TLS handshake failed");
            }
            Ok(Err(error)) => {
                sampled!(info, "TLS handshake", %remote, %error, "TLS handshake failed");
            }
            Err(_) => sampled!(info, "slow TLS", %remote, "TLS handshake took too long"),
        }
        None
    }

    /// Whether a client's first byte is that of a TLS handshake (RFC 8446, 5.1). A silent client counts as
    /// one, as the handshake ends it.
    async fn begins_tls(&self, tcp: &TcpStream) -> bool {
        const HANDSHAKE: u8 = 22;
        let mut first = [HANDSHAKE];
        let _ = timeout(self.timeout, tcp.peek(&mut first)).await;
        first == [HANDSHAKE]
    }

    /// Registers an open connection, so that every later change of the roots applies to it. If the
    /// roots have changed since the handshake began at version `seen`, the certificate is verified once
    /// more.
    fn register(&self, certificates: &PeerCertificates, seen: Option<u64>) -> Option<Entry> {
        let entry = self.connections.add(certificates.clone());
        match &self.roots {
            Some(roots) if seen != Some(roots.version()) => {
                certificates.stand_under(roots, UnixTime::now()).then_some(entry)
            }
            _ => Some(entry),
        }
    }
}

/// Closes connections whose client certificate changed roots verify differently: a client that
/// lost its membership ends, and one that has become a member connects again as such. So does one
/// whose certificate has expired, if it has a renewed one.
async fn drop_rejudged(roots: RootSet, open: Connections, ready: mpsc::Sender<ServerIo>) {
    let mut version = roots.subscribe();
    loop {
        let changed = tokio::select! {
            changed = version.changed() => changed,
            () = sleep(EXPIRY_INTERVAL) => {
                let now = crate::clock::now();
                open.close_if(|certificates| certificates.have_expired(now));
                continue;
            }
            () = ready.closed() => return,
        };
        if changed.is_err() {
            return;
        }
        let now = UnixTime::now();
        open.close_if(|certificates| !certificates.stand_under(&roots, now));
    }
}

/// Connections that are ready to be served. Polling the stream accepts them.
pub struct Incoming {
    tcp: TcpListener,
    door: Arc<Door>,
    sender: mpsc::Sender<ServerIo>,
    ready: mpsc::Receiver<ServerIo>,
    pause: Option<Pin<Box<Sleep>>>,
}

impl Incoming {
    /// The next connection; `None` never comes while the process lives.
    pub async fn next(&mut self) -> Option<ServerIo> {
        std::future::poll_fn(|cx| self.poll_ready(cx)).await
    }

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Option<ServerIo>> {
        while self.poll_accept(cx).is_ready() {}
        self.ready.poll_recv(cx)
    }

    /// Accepts one connection and starts its handshake.
    fn poll_accept(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        if let Some(pause) = &mut self.pause {
            ready!(pause.as_mut().poll(cx));
            self.pause = None;
        }
        match ready!(self.tcp.poll_accept(cx)) {
            Ok((tcp, remote)) => self.greet(tcp, weft_socket::canonical(remote)),
            Err(error) => {
                sampled!(warn, "accept", %error, "failed to accept a connection");
                self.pause = Some(Box::pin(sleep(ACCEPT_PAUSE)));
            }
        }
        Poll::Ready(())
    }

    fn greet(&self, tcp: TcpStream, remote: SocketAddr) {
        let door = Arc::clone(&self.door);
        if let Some(share) = door.enter(&door.greeting, &Holder::address(remote)) {
            tokio::spawn(door.admit(Hello { tcp, remote, share }, self.sender.clone()));
        }
    }
}

impl std::fmt::Debug for Incoming {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Incoming").field("tcp", &self.tcp).finish_non_exhaustive()
    }
}

impl futures::Stream for Incoming {
    type Item = std::io::Result<ServerIo>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.poll_ready(cx).map(|io| io.map(Ok))
    }
}

#[cfg(test)]
mod tests;
