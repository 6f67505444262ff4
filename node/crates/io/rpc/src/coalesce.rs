//! Sends the frames of a busy HTTP/2 connection together.
//!
//! The `h2` crate flushes after every DATA frame of 256 bytes or more. Each flush costs a TLS record,
//! a system call and a wake-up of the receiver. So a flush that closely follows another one is put
//! off until the other ready tasks have run. No timer is involved.
//!
//! The flush then happens before the next read. That suits HTTP/2 alone, whose connection reads
//! whenever it is woken.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Instant;

/// The most bytes that are held back.
const MAX_UNSENT: usize = 32 * 1024;
/// A write of this size fills a TLS record, and is not copied.
const LARGE: usize = 16 * 1024;
/// The time after a flush in which the connection counts as busy.
const BUSY: Duration = Duration::from_micros(200);

/// The byte stream under an HTTP/2 connection.
pub(crate) struct Coalesced<S> {
    stream: S,
    unsent: Vec<u8>,
    flush: Flush,
    busy_until: Instant,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Flush {
    Done,
    /// The task has woken itself.
    Deferred,
    /// The stream wakes the task when it takes more.
    Begun,
}

impl<S: AsyncWrite + Unpin> Coalesced<S> {
    pub(crate) fn new(stream: S) -> Self {
        Self { stream, unsent: Vec::new(), flush: Flush::Done, busy_until: Instant::now() }
    }

    fn poll_drain(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.unsent.is_empty() {
            let written = ready!(Pin::new(&mut self.stream).poll_write(cx, &self.unsent))?;
            if written == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.unsent.drain(..written);
            self.busy_until = Instant::now() + BUSY;
        }
        Poll::Ready(Ok(()))
    }

    fn poll_flush_now(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.flush = Flush::Begun;
        ready!(self.poll_drain(cx))?;
        ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
        self.flush = Flush::Done;
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for Coalesced<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let flushed = (self.flush != Flush::Done).then(|| self.poll_flush_now(cx));
        let filled = buffer.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(cx, buffer);
        match flushed {
            // What the other side has sent before it closed comes first.
            Some(failed @ Poll::Ready(Err(_))) if buffer.filled().len() == filled => failed,
            _ => read,
        }
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Coalesced<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let length: usize = parts.iter().map(|part| part.len()).sum();
        if length >= LARGE || self.unsent.len() + length > MAX_UNSENT {
            ready!(self.poll_drain(cx))?;
        }
        if length >= LARGE {
            return Pin::new(&mut self.stream).poll_write_vectored(cx, parts);
        }
        parts.iter().for_each(|part| self.unsent.extend_from_slice(part));
        Poll::Ready(Ok(length))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.flush == Flush::Done && !self.unsent.is_empty() && Instant::now() < self.busy_until
        {
            self.flush = Flush::Deferred;
            cx.waker().wake_by_ref();
        }
        match self.flush {
            Flush::Deferred => Poll::Ready(Ok(())),
            Flush::Done | Flush::Begun => self.poll_flush_now(cx),
        }
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_drain(cx))?;
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};

    use super::*;

    fn connection(capacity: usize) -> (Coalesced<DuplexStream>, DuplexStream) {
        let (near, far) = duplex(capacity);
        (Coalesced::new(near), far)
    }

    async fn send(near: &mut Coalesced<DuplexStream>, frames: &[&[u8]]) {
        for frame in frames {
            near.write_all(frame).await.unwrap();
            near.flush().await.unwrap();
        }
    }

    fn arrived(far: &mut DuplexStream) -> Vec<u8> {
        let mut bytes = Vec::new();
        let _ = far.read_to_end(&mut bytes).now_or_never();
        bytes
    }

    #[tokio::test(start_paused = true)]
    async fn only_frames_that_follow_closely_wait_for_the_next_read() {
        let (mut near, mut far) = connection(100);
        send(&mut near, &[b"a", b"b", b"c"]).await;
        assert_eq!(arrived(&mut far), b"a");
        assert!(near.read_u8().now_or_never().is_none());
        assert_eq!(arrived(&mut far), b"bc");
        tokio::time::advance(BUSY).await;
        send(&mut near, &[b"d", b"e"]).await;
        assert_eq!(arrived(&mut far), b"d");
        near.shutdown().await.unwrap();
        assert_eq!(arrived(&mut far), b"e");
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_receiver_gets_frames_of_all_sizes_in_order() {
        let (mut near, mut far) = connection(700);
        let sizes = [1, 9, LARGE, 300, LARGE - 1, LARGE - 1, LARGE - 1, 3 * MAX_UNSENT, 5000];
        let frames = Vec::from_iter((0..).zip(sizes).map(|(byte, size)| vec![byte; size]));
        let expected = frames.concat();
        let sender = tokio::spawn(async move {
            for frame in frames {
                send(&mut near, &[&frame]).await;
                assert!(near.unsent.len() <= MAX_UNSENT);
            }
            near.read_u8().await.unwrap()
        });
        let mut received = vec![0; expected.len()];
        far.read_exact(&mut received).await.unwrap();
        assert!(received == expected);
        far.write_u8(7).await.unwrap();
        assert_eq!(sender.await.unwrap(), 7);
    }

    #[tokio::test(start_paused = true)]
    async fn a_deferred_flush_fails_after_the_last_bytes_are_read() {
        let (mut near, mut far) = connection(100);
        send(&mut near, &[b"a", b"b"]).await;
        far.write_u8(7).await.unwrap();
        drop(far);
        assert_eq!(near.read_u8().await.unwrap(), 7);
        assert_eq!(near.read_u8().await.unwrap_err().kind(), io::ErrorKind::BrokenPipe);
    }
}
