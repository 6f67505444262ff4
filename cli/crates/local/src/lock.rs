//! One `weft` at a time changes a network.

use std::fs::File;
use std::time::{Duration, Instant};

use rustix::fs::{FlockOperation, flock};

use super::error::LocalError;
use super::files;
use super::layout::Layout;

/// Time for another `weft` to finish: one that restarts a program, or that was asked to end.
const PATIENCE: Duration = Duration::from_secs(10);
/// How often the lock is tried meanwhile.
const POLL: Duration = Duration::from_millis(20);

/// Held while a network is changed; the system releases it when the process ends.
#[derive(Debug)]
pub struct Lock(#[allow(dead_code, reason = "held open, never read")] File);

impl Lock {
    /// Takes the lock, for which it waits a moment.
    ///
    /// # Errors
    /// [`LocalError::Locked`] when another `weft` keeps it.
    pub fn take(layout: &Layout) -> Result<Lock, LocalError> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            match Lock::take_now(layout) {
                Err(LocalError::Locked { .. }) if Instant::now() < deadline => {
                    std::thread::sleep(POLL);
                }
                taken => return taken,
            }
        }
    }

    /// Takes the lock if it is free.
    ///
    /// # Errors
    /// [`LocalError::Locked`].
    pub fn take_now(layout: &Layout) -> Result<Lock, LocalError> {
        let file = files::open_log(&layout.lock())?;
        flock(&file, FlockOperation::NonBlockingLockExclusive)
            .map_err(|_| LocalError::Locked { folder: layout.root().to_owned() })?;
        Ok(Lock(file))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_second_one_is_reported() {
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(folder.path().to_owned());
        let first = Lock::take(&layout).unwrap();
        assert!(matches!(Lock::take_now(&layout), Err(LocalError::Locked { .. })));
        let second = std::thread::spawn(move || Lock::take(&layout).map(drop));
        drop(first);
        second.join().unwrap().unwrap();
    }
}
