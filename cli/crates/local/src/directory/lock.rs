//! One `weft` at a time changes a network.
//!
//! A command that waits for the lock shows that by a shared lock on the network's directory. A
//! supervisor gives way to it.

use std::fs::File;
use std::time::{Duration, Instant};

use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use super::journal;
use super::layout::Layout;
use crate::error::LocalError;
use crate::files;
use crate::wait::Patience;

/// Time for another `weft` to finish: one that restarts a program, or that was asked to end.
const PATIENCE: Duration = Duration::from_secs(10);
/// How often the lock is tried meanwhile.
const POLL: Duration = Duration::from_millis(20);
/// How often a holder that gives way checks whether it has to.
const WANTED_POLL: Duration = Duration::from_millis(50);

/// It lies in the directory, so that it also holds for a copy under another name.
const GITIGNORE: &str = "# A network of Weft: its private keys, ledgers and logs.\n*\n";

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
        let directory = File::open(layout.root()).ok();
        loop {
            match Lock::take_now(layout) {
                Err(LocalError::Locked { .. }) if Instant::now() < deadline => {
                    // It fails while the holder checks for it, and is then repeated.
                    if let Some(directory) = &directory {
                        let _ = flock(directory, FlockOperation::NonBlockingLockShared);
                    }
                    std::thread::sleep(POLL);
                }
                taken => return taken,
            }
        }
    }

    /// Takes the lock within `limit`, after all commands, and without making its holder give way.
    ///
    /// # Errors
    /// [`LocalError::Locked`].
    pub async fn take_last(layout: &Layout, limit: Duration) -> Result<Lock, LocalError> {
        let mut patience = Patience::new(limit);
        loop {
            match Lock::take_unless_wanted(layout) {
                Err(LocalError::Locked { .. }) if patience.lasts().await => {}
                taken => return taken,
            }
        }
    }

    /// Takes the lock if it is free and no command waits for it.
    ///
    /// # Errors
    /// [`LocalError::Locked`].
    pub fn take_unless_wanted(layout: &Layout) -> Result<Lock, LocalError> {
        if is_wanted(layout) {
            return Err(LocalError::Locked { folder: layout.root().to_owned() });
        }
        Lock::take_now(layout)
    }

    /// Ends when a command waits for the lock.
    pub async fn wanted(layout: &Layout) {
        // A process that only checks looks like one that waits, but not twice in a row.
        let mut sightings = 0;
        while sightings < 2 {
            tokio::time::sleep(WANTED_POLL).await;
            sightings = if is_wanted(layout) { sightings + 1 } else { 0 };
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
        // Before any key is written. A disk that takes no such file takes no key either, and must
        // not keep the network from being stopped.
        if !layout.gitignore().exists() {
            let _ = files::write(&layout.gitignore(), GITIGNORE.as_bytes());
        }
        // Its last holder may have been killed while it restored a checkpoint.
        journal::finish(layout)?;
        Ok(Lock(file))
    }
}

fn is_wanted(layout: &Layout) -> bool {
    let Ok(directory) = File::open(layout.root()) else { return false };
    flock(&directory, FlockOperation::NonBlockingLockExclusive) == Err(Errno::WOULDBLOCK)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn git_ignores_the_directory_before_anything_is_in_it() {
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(folder.path().join("net"));
        drop(Lock::take(&layout).unwrap());
        let rules = std::fs::read_to_string(folder.path().join("net/.gitignore")).unwrap();
        assert!(rules.lines().any(|line| line == "*"), "{rules}");
    }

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

    #[tokio::test]
    async fn a_holder_learns_of_a_command_that_waits() {
        let directory = tempfile::tempdir().unwrap();
        let layout = Layout::new(directory.path().to_owned());
        let held = Lock::take_last(&layout, Duration::ZERO).await.unwrap();
        assert!(Lock::take_last(&layout, POLL).await.is_err());
        assert!(!is_wanted(&layout));

        let waiting = layout.clone();
        let command = std::thread::spawn(move || Lock::take(&waiting).map(drop));
        tokio::time::timeout(PATIENCE, Lock::wanted(&layout)).await.unwrap();
        drop(held);
        command.join().unwrap().unwrap();
        Lock::take_last(&layout, PATIENCE).await.unwrap();
    }
}
