//! The outgoing messages of a gRPC stream that many calls share.

use futures::FutureExt as _;
use futures::stream::{self, Stream, StreamExt as _};
use tokio::sync::mpsc::Receiver;
use tokio::task::yield_now;

/// The messages of a queue. After a pause, the other ready tasks run before the next one is taken:
/// what they add travels in the same frame, and wakes the receiver once.
pub fn gathered<T>(mut queue: Receiver<T>) -> impl Stream<Item = T> {
    gathered_from(stream::poll_fn(move |context| queue.poll_recv(context)))
}

/// As [`gathered`], for messages of any source.
pub fn gathered_from<T>(queue: impl Stream<Item = T> + Unpin) -> impl Stream<Item = T> {
    stream::unfold(queue, |mut queue| async move {
        if let Some(waiting) = queue.next().now_or_never() {
            return Some((waiting?, queue));
        }
        let message = queue.next().await?;
        yield_now().await;
        Some((message, queue))
    })
    .fuse()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// With a worker, a task that is woken runs before those that were ready.
    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn messages_of_ready_tasks_leave_together() {
        let frames = tokio::spawn(async {
            let (sender, queue) = tokio::sync::mpsc::channel(8);
            for sender in vec![sender; 8] {
                tokio::spawn(async move { sender.send(()).await.unwrap() });
            }
            gathered(queue).ready_chunks(8).map(|frame| frame.len()).collect::<Vec<_>>().await
        });
        let sizes = frames.await.unwrap();
        assert_eq!(sizes.iter().sum::<usize>(), 8);
        assert!(sizes.len() <= 2, "{sizes:?}");
    }
}
