//! The bytes that arrive on a connection. They distinguish a large message on a slow link from a
//! silent server.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::sleep;

use super::dial::Io;
use crate::window::{Window, bytes_in};

/// A server that sends less counts as silent.
const LEAST_BYTES_PER_MS: usize = 32;
/// The time that a server can gain on one connection by sending. It may be slow on purpose.
const MAX_EXTENSION: Duration = Duration::from_secs(30);

/// Watches what a server sends. The default sees nothing.
#[derive(Debug, Default)]
pub struct Inflow {
    bytes: Arc<AtomicUsize>,
    /// The time that the connection took to open: two or three round trips.
    dial_time: Duration,
    extension: Duration,
}

impl Inflow {
    /// Watches a connection, which keeps its window's share of the budget until it ends.
    pub(super) fn of(io: Box<dyn Io>, dial_time: Duration, window: Window) -> (Box<dyn Io>, Self) {
        let inflow = Self { dial_time, ..Self::default() };
        (Box::new(Watched { io, bytes: Arc::clone(&inflow.bytes), _window: window }), inflow)
    }

    /// Resolves when the server has been silent for `patience` and the round trips that a lost packet
    /// costs.
    pub async fn stalled(&mut self, patience: Duration) {
        let period = patience.saturating_add(self.dial_time);
        loop {
            self.bytes.store(0, Ordering::Relaxed);
            sleep(period).await;
            let is_silent =
                self.bytes.load(Ordering::Relaxed) <= bytes_in(period, LEAST_BYTES_PER_MS);
            if is_silent || self.extension >= MAX_EXTENSION {
                return;
            }
            self.extension += period;
        }
    }
}

struct Watched {
    io: Box<dyn Io>,
    bytes: Arc<AtomicUsize>,
    _window: Window,
}

impl AsyncRead for Watched {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let polled = Pin::new(&mut self.io).poll_read(cx, buffer);
        self.bytes.fetch_add(buffer.filled().len() - before, Ordering::Relaxed);
        polled
    }
}

impl AsyncWrite for Watched {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncWriteExt as _, copy, duplex, sink};
    use tokio::time::Instant;
    use weft_base::shares::Shares;

    use super::*;

    /// The virtual seconds until a server counts as stalled that sends pieces ten times a second.
    async fn stalls_after(piece_bytes: usize, pieces: usize) -> u64 {
        let (near, mut far) = duplex(1 << 20);
        let window = Window::new(&Shares::new(0), 0);
        let (mut io, mut inflow) = Inflow::of(Box::new(near), Duration::from_millis(700), window);
        tokio::spawn(async move { copy(&mut io, &mut sink()).await });
        tokio::spawn(async move {
            for _ in 0..pieces {
                far.write_all(&vec![0; piece_bytes]).await.unwrap();
                sleep(Duration::from_millis(100)).await;
            }
        });
        let began = Instant::now();
        inflow.stalled(Duration::from_millis(300)).await;
        began.elapsed().as_secs()
    }

    #[tokio::test(start_paused = true)]
    async fn a_server_gains_time_by_sending_but_not_without_end() {
        assert_eq!(stalls_after(0, 0).await, 1);
        assert_eq!(stalls_after(100, 1000).await, 1);
        assert_eq!(stalls_after(50_000, 45).await, 6);
        assert_eq!(stalls_after(50_000, 1000).await, 31);
    }
}
