//! One connection: TCP, the TLS handshake, and the server's verification of the client.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use std::time::Duration;

use rustls::client::ResolvesClientCert;
use rustls::server::ParsedCertificate;
use rustls::sign::CertifiedKey;
use rustls::{ProtocolVersion, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName};
use tokio::io::{AsyncBufRead as _, AsyncBufReadExt as _, AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use weft_types::MspId;

use super::error::ConnectError;
use super::resolve::resolve;
use crate::tls::{
    Alpn, Exporter, HandshakeFailure, Offer, Profile, ReloadingTls, RootSet, Shared, Shown, Socket,
    TlsIdentity, TlsSession, export, mixes_profiles,
};

/// Time for a server to speak first, after which the connection counts as open. Servers of HTTP/2
/// begin with their settings (RFC 9113, 3.4); some proxies wait for the client.
const VERDICT: Duration = Duration::from_millis(500);

/// Blocks arrive on outgoing connections.
const READ_BYTES: usize = 64 * 1024;

/// Opens connections to one address.
#[derive(Clone)]
pub(crate) struct Dialer {
    pub(super) address: String,
    pub(super) tls: Option<DialTls>,
    pub(super) limit: Duration,
}

#[derive(Clone)]
pub(super) struct DialTls {
    pub(super) name: ServerName<'static>,
    pub(super) own: ReloadingTls,
    pub(super) roots: RootSet,
    /// The organizations whose roots count, unless all do.
    pub(super) owners: Option<Vec<MspId>>,
    pub(super) alpn: Alpn,
    pub(super) pinned: Option<CertificateDer<'static>>,
    /// Whether the server speaks before it is asked.
    pub(super) speaks_first: bool,
}

/// A connection, with or without TLS.
pub(crate) trait Io: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}

/// An open connection.
pub(super) struct Dialed {
    pub io: Box<dyn Io>,
    /// The server's chain, leaf first; empty without TLS.
    pub served: Arc<[CertificateDer<'static>]>,
    pub session: TlsSession,
}

impl Dialer {
    pub(crate) async fn dial(&self) -> Result<Box<dyn Io>, ConnectError> {
        self.dial_shown().await.map(|dialed| dialed.io)
    }

    /// For a channel that connects on first use. It drives a dial only while a call waits, so the
    /// failure of one that was abandoned would reach the next call, however much later that comes.
    pub(super) async fn dial_again_if_stale(&self) -> Result<Box<dyn Io>, ConnectError> {
        let began = Instant::now();
        match self.dial().await {
            Err(_) if began.elapsed() > self.limit.saturating_add(self.limit / 2) => {
                self.dial().await
            }
            outcome => outcome,
        }
    }

    pub(super) async fn dial_shown(&self) -> Result<Dialed, ConnectError> {
        timeout(self.limit, self.open()).await.map_err(|_| self.late())?
    }

    /// The error of calls on a closed connection.
    pub(super) fn ended(&self) -> ConnectError {
        let over = io::Error::new(io::ErrorKind::ConnectionAborted, "the connection has ended");
        ConnectError::Dial { address: self.address.clone(), source: Arc::new(over) }
    }

    /// The error of a failed handshake.
    pub(crate) fn refused(&self, source: HandshakeFailure) -> ConnectError {
        ConnectError::Handshake { address: self.address.clone(), source }
    }

    fn late(&self) -> ConnectError {
        ConnectError::Timeout { address: self.address.clone(), limit: self.limit }
    }

    pub(super) async fn served(&self) -> Result<Option<CertificateDer<'static>>, ConnectError> {
        let Some(tls) = &self.tls else { return Ok(None) };
        // The server's verdict on the client does not matter here.
        let tls = DialTls { speaks_first: false, ..tls.clone() };
        let secure = timeout(self.limit, self.secure(&tls)).await.map_err(|_| self.late())??;
        Ok(secure.served().map(|certificate| certificate.clone().into_owned()))
    }

    async fn open(&self) -> Result<Dialed, ConnectError> {
        let Some(tls) = &self.tls else {
            let io = Box::new(self.tcp().await?);
            return Ok(Dialed { io, served: Arc::default(), session: TlsSession::default() });
        };
        let secure = self.secure(tls).await?;
        if let Some(pinned) = &tls.pinned
            && !secure.served().is_some_and(|served| same_key(served, pinned))
        {
            return Err(ConnectError::Pinned { address: self.address.clone() });
        }
        let served = secure.stream.get_ref().1.peer_certificates().unwrap_or_default().into();
        let secure = Shared::new(secure);
        Ok(Dialed { served, session: secure.session(), io: Box::new(secure) })
    }

    async fn tcp(&self) -> Result<TcpStream, ConnectError> {
        let failed =
            |error| ConnectError::Dial { address: self.address.clone(), source: Arc::new(error) };
        let addresses = resolve(&self.address).await.map_err(failed)?;
        let tcp = TcpStream::connect(addresses.as_slice()).await.map_err(failed)?;
        let _ = tcp.set_nodelay(true);
        Ok(tcp)
    }

    /// Shakes hands, and waits for the server's verdict if it asked for a certificate: with TLS 1.3
    /// it verifies that after the client's part of the handshake.
    async fn secure(&self, tls: &DialTls) -> Result<Secure, ConnectError> {
        let socket = Socket::with_capacity(READ_BYTES, self.tcp().await?);
        let offer = tls.roots.offer();
        let asked = Arc::new(Asked { own: tls.own.identity(), offer, shown: OnceLock::new() });
        let failed = |error: io::Error| self.refused(HandshakeFailure::read(&error, asked.shown()));
        let config = tls.own.client_config(&tls.roots, offer, tls.alpn, asked.clone());
        let config = config.map_err(|source| ConnectError::Tls {
            address: self.address.clone(),
            source: Arc::new(source),
        })?;
        let connector = TlsConnector::from(Arc::new(config));
        let mut stream = connector.connect(tls.name.clone(), socket).await.map_err(failed)?;
        if mixes_profiles(stream.get_ref().1) {
            return Err(self.refused(HandshakeFailure::Mixed));
        }
        let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
        if tls.owners.as_ref().is_some_and(|owners| !tls.roots.is_server_of(chain, owners)) {
            return Err(ConnectError::Foreign { address: self.address.clone() });
        }
        let shown = asked.shown();
        let verified_later = stream.get_ref().1.protocol_version()
            == Some(ProtocolVersion::TLSv1_3)
            && shown != Shown::Unasked(offer);
        if verified_later && tls.speaks_first {
            match timeout(VERDICT, stream.fill_buf()).await {
                Ok(Ok([])) => return Err(self.refused(HandshakeFailure::Closed)),
                Ok(Err(error)) => return Err(failed(error)),
                Ok(Ok(_)) | Err(_) => {}
            }
        }
        Ok(Secure { stream, shown })
    }
}

/// Passes a handshake the client's certificate, and remembers whether the server asked for it.
#[derive(Debug)]
struct Asked {
    own: Option<TlsIdentity>,
    offer: Offer,
    shown: OnceLock<Shown>,
}

impl Asked {
    fn shown(&self) -> Shown {
        self.shown.get().copied().unwrap_or(Shown::Unasked(self.offer))
    }
}

impl ResolvesClientCert for Asked {
    fn resolve(&self, _: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        let is_wanted = |profile| schemes.iter().any(|one| Profile::of_scheme(*one) == profile);
        let certified = self.own.as_ref().map(TlsIdentity::certified);
        let certified = certified.filter(|own| own.key.choose_scheme(schemes).is_some());
        let _ = self.shown.set(match self.own.as_ref().map(TlsIdentity::profile) {
            _ if certified.is_some() => Shown::Certificate,
            Some(profile) if !is_wanted(profile) => Shown::Unfit(profile),
            _ => Shown::Nothing,
        });
        certified
    }

    fn has_certs(&self) -> bool {
        self.own.is_some()
    }
}

/// A TLS connection whose errors are [`HandshakeFailure`]s where the server refused the client.
struct Secure {
    stream: TlsStream<Socket>,
    shown: Shown,
}

impl Secure {
    /// The server's leaf certificate.
    fn served(&self) -> Option<&CertificateDer<'static>> {
        self.stream.get_ref().1.peer_certificates().and_then(<[_]>::first)
    }

    fn explain(&self, error: io::Error) -> io::Error {
        let inner = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
        match inner {
            Some(rustls::Error::AlertReceived(_)) => {
                io::Error::new(error.kind(), HandshakeFailure::read(&error, self.shown))
            }
            _ => error,
        }
    }

    /// The error of a failed write. A server that refuses the client sends an alert and closes, so the
    /// reason is among what there is to read. Data stays there for the reader.
    fn explain_write(&mut self, error: io::Error, cx: &mut Context<'_>) -> io::Error {
        match Pin::new(&mut self.stream).poll_fill_buf(cx) {
            Poll::Ready(Err(alert)) => self.explain(alert),
            _ => error,
        }
    }
}

impl Exporter for Secure {
    fn export(&self, label: &[u8], context: &[u8]) -> Option<[u8; 32]> {
        export(self.stream.get_ref().1, label, context)
    }
}

impl AsyncRead for Secure {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let polled = Pin::new(&mut self.stream).poll_read(cx, buf);
        polled.map_err(|error| self.explain(error))
    }
}

impl AsyncWrite for Secure {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.stream).poll_write(cx, buf);
        polled.map_err(|error| self.explain_write(error, cx))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.stream).poll_write_vectored(cx, bufs);
        polled.map_err(|error| self.explain_write(error, cx))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let polled = Pin::new(&mut self.stream).poll_flush(cx);
        polled.map_err(|error| self.explain_write(error, cx))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

/// Whether two certificates hold the same public key. The certificate itself may differ: it
/// can be renewed without a change of the channel's configuration.
fn same_key(a: &CertificateDer<'_>, b: &CertificateDer<'_>) -> bool {
    let key = |certificate| {
        ParsedCertificate::try_from(certificate)
            .ok()
            .map(|parsed: ParsedCertificate<'_>| parsed.subject_public_key_info())
    };
    matches!((key(a), key(b)), (Some(a), Some(b)) if a == b)
}
