//! The session of a TLS connection, to which its two ends can bind messages.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};

use parking_lot::{Mutex, MutexGuard};
use rustls::{ConnectionCommon, ProtocolVersion};
use tokio::io::{AsyncRead, AsyncWrite, BufReader, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;

/// The connection under TLS. By itself, rustls reads 4 KiB with each system call.
pub(crate) type Socket = BufReader<TcpStream>;

/// The TLS session of a connection, which it does not keep open.
#[derive(Debug, Clone, Default)]
pub struct TlsSession(Option<Weak<Mutex<dyn Exporter>>>);

impl TlsSession {
    /// 32 bytes for this label and context that only the two ends of the session can compute (RFC
    /// 8446, 7.5): a signed message with them is valid on no other connection.
    ///
    /// `None` once the connection is closed, without TLS, and with TLS 1.2, whose material can be
    /// that of another session too (RFC 7627).
    #[must_use]
    pub fn keying_material(&self, label: &str, context: &[u8]) -> Option<[u8; 32]> {
        let connection = self.0.as_ref()?.upgrade()?;
        let connection = connection.lock();
        connection.export(label.as_bytes(), context)
    }

    /// Whether the connection is open; `false` without TLS.
    pub(crate) fn is_open(&self) -> bool {
        self.0.as_ref().is_some_and(|connection| connection.strong_count() > 0)
    }
}

/// One end of a TLS connection after the handshake.
pub(crate) trait Exporter: Send {
    fn export(&self, label: &[u8], context: &[u8]) -> Option<[u8; 32]>;
}

impl Exporter for TlsStream<Socket> {
    fn export(&self, label: &[u8], context: &[u8]) -> Option<[u8; 32]> {
        export(self.get_ref().1, label, context)
    }
}

/// [`TlsSession::keying_material`] of an open connection.
pub(crate) fn export<D>(
    connection: &ConnectionCommon<D>,
    label: &[u8],
    context: &[u8],
) -> Option<[u8; 32]> {
    let is_unique = connection.protocol_version() == Some(ProtocolVersion::TLSv1_3);
    let material = || connection.export_keying_material([0; 32], label, Some(context)).ok();
    is_unique.then(material).flatten()
}

/// A TLS connection with references to its session. Its user reads and writes from one task, so that
/// the lock is free but for the moment of an export.
pub(crate) struct Shared<S>(Arc<Mutex<S>>);

impl<S: Exporter + 'static> Shared<S> {
    pub fn new(connection: S) -> Self {
        Self(Arc::new(Mutex::new(connection)))
    }

    pub fn session(&self) -> TlsSession {
        let connection: Arc<Mutex<dyn Exporter>> = self.0.clone();
        TlsSession(Some(Arc::downgrade(&connection)))
    }
}

impl<S> Shared<S> {
    pub fn lock(&self) -> MutexGuard<'_, S> {
        self.0.lock()
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Shared<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.lock()).poll_read(cx, buf)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Shared<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut *self.lock()).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut *self.lock()).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.lock().is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.lock()).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.lock()).poll_shutdown(cx)
    }
}
