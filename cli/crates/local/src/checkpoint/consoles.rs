//! Consoles close their indexes while a checkpoint is saved or restored.
//!
//! They and the command agree by locks on three files, so that neither waits for a process that was
//! killed.

use std::fs::File;
use std::time::Duration;

use rustix::fs::{FlockOperation, flock};
use tokio::time::sleep;

use super::error::CheckpointError;
use crate::directory::journal;
use crate::directory::layout::Layout;
use crate::directory::lock::Lock;
use crate::error::LocalError;
use crate::files::{self, FileError};
use crate::wait::Patience;

/// The command locks it for as long as consoles must pause.
const PAUSE: &str = ".pause";
/// A console shares a lock on it while its index is open.
const OPEN: &str = ".index-open";
/// A console shares a lock on it while it does not serve.
const CLOSED: &str = ".index-closed";

/// Time for consoles to finish their requests, or to serve again.
const PATIENCE: Duration = Duration::from_secs(20);
/// How often a console that serves checks for a pause.
const SERVING_POLL: Duration = Duration::from_millis(100);
/// How often a paused one checks for its end.
const PAUSED_POLL: Duration = Duration::from_millis(10);

/// A lock on one of the files.
struct Flag(File);

impl Flag {
    fn open(layout: &Layout, name: &str) -> Result<Self, FileError> {
        files::open_log(&layout.checkpoints().join(name)).map(Self)
    }

    fn try_lock(&self, operation: FlockOperation) -> bool {
        flock(&self.0, operation).is_ok()
    }

    /// Whether nobody holds a lock that conflicts with this one, which is not kept.
    fn admits(&self, operation: FlockOperation) -> bool {
        self.try_lock(operation) && self.try_lock(FlockOperation::Unlock)
    }

    async fn share(&self) {
        while !self.try_lock(FlockOperation::NonBlockingLockShared) {
            sleep(PAUSED_POLL).await;
        }
    }

    fn release(&self) {
        self.try_lock(FlockOperation::Unlock);
    }
}

/// The command's side: no console has its index open until this is dropped.
pub(super) struct Pause {
    pause: Flag,
    closed: Flag,
}

impl Pause {
    pub(super) async fn begin(layout: &Layout) -> Result<Self, CheckpointError> {
        let pause = Flag::open(layout, PAUSE)?;
        let open = Flag::open(layout, OPEN)?;
        let mut patience = Patience::new(PATIENCE);
        while !(pause.try_lock(FlockOperation::NonBlockingLockExclusive)
            && open.admits(FlockOperation::NonBlockingLockExclusive))
        {
            if !patience.lasts().await {
                return Err(CheckpointError::Console);
            }
        }
        Ok(Self { pause, closed: Flag::open(layout, CLOSED)? })
    }

    /// Waits until the consoles serve again. One that fails reports that itself.
    pub(super) async fn end(self) {
        self.pause.release();
        let mut patience = Patience::new(PATIENCE);
        while !self.closed.admits(FlockOperation::NonBlockingLockExclusive)
            && patience.lasts().await
        {}
    }
}

/// A console's side: it opens the index in the network's directory only while it has the turn.
pub struct IndexTurn {
    layout: Layout,
    pause: Flag,
    open: Flag,
    closed: Flag,
}

impl IndexTurn {
    /// A console that has not opened its index yet.
    ///
    /// # Errors
    /// [`FileError`] if the directory cannot be written.
    pub fn new(layout: &Layout) -> Result<Self, FileError> {
        Ok(Self {
            layout: layout.clone(),
            pause: Flag::open(layout, PAUSE)?,
            open: Flag::open(layout, OPEN)?,
            closed: Flag::open(layout, CLOSED)?,
        })
    }

    /// Waits until the index may be opened. The caller has closed it.
    ///
    /// # Errors
    /// [`LocalError`] if a restore that was killed cannot be finished.
    pub async fn take(&self) -> Result<(), LocalError> {
        self.closed.share().await;
        loop {
            self.open.release();
            while self.is_wanted() {
                sleep(PAUSED_POLL).await;
            }
            if journal::is_pending(&self.layout) {
                drop(Lock::take_last(&self.layout, Duration::MAX).await?);
            }
            self.open.share().await;
            // A command may have found the index closed in between.
            if !self.is_wanted() && !journal::is_pending(&self.layout) {
                return Ok(());
            }
        }
    }

    /// Reports that the console serves, and ends when it must close its index.
    pub async fn serving(&self) {
        self.closed.release();
        while !self.is_wanted() {
            sleep(SERVING_POLL).await;
        }
    }

    fn is_wanted(&self) -> bool {
        !self.pause.admits(FlockOperation::NonBlockingLockShared)
    }
}
