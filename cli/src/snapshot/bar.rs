//! Progress on standard error. It is drawn only on a terminal, and goes when the work ends.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use weft_snapshot::Progress;

/// The time between two looks at the progress.
pub(super) const TICK: Duration = Duration::from_millis(100);

/// A bar of bytes, or a counter if their total is not known.
pub(super) fn bar(message: &'static str, total: Option<u64>) -> ProgressBar {
    let template = match total {
        Some(_) => "{msg} {wide_bar} {bytes} of {total_bytes}, {eta} left",
        None => "{spinner} {msg}: {bytes} in {elapsed}",
    };
    let style = ProgressStyle::with_template(template);
    total
        .map_or_else(ProgressBar::no_length, ProgressBar::new)
        .with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
        .with_message(message)
        .with_finish(ProgressFinish::AndClear)
}

/// Does work that reads `total` bytes, under a bar.
pub(super) fn watched<T>(
    message: &'static str,
    total: u64,
    work: impl FnOnce(&Progress) -> T,
) -> T {
    let progress = &Progress::default();
    thread::scope(|scope| {
        let (_working, ended) = mpsc::channel::<()>();
        scope.spawn(move || {
            let bar = bar(message, Some(total));
            while ended.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
                bar.set_position(progress.bytes());
            }
        });
        work(progress)
    })
}
