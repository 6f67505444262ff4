//! When a supervisor takes its [turns](crate::turns::round), and what it keeps between them.
//!
//! A turn holds the lock, so that it never acts on a manifest or keys that a command is replacing. It
//! ends at once when a command waits for the lock. A network of one owner gets no turns.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use futures::FutureExt as _;
use tokio::time::Instant;
use weft_converge::Connections;
use weft_model::pki::rollover::{Phase, Rollover};

use super::logged::{Logged, failed};
use super::round::{LONG_REST, Round};
use crate::directory::layout::Layout;
use crate::directory::lock::Lock;
use crate::directory::state::State;
use crate::error::LocalError;
use crate::manifest::owners::shares_a_channel;
use crate::manifest::read_manifest;
use crate::network::LocalNetwork;
use crate::progress::Progress;
use crate::wait::unless;

/// The pause between two turns.
const PAUSE: Duration = Duration::from_secs(1);
/// A connection that was not used for so long leads to a node or a certificate that has gone.
const UNUSED: Duration = Duration::from_secs(60);
/// The least time between two runs for a restart, which may fail again.
const RESTART_PAUSE: Duration = Duration::from_secs(10);

/// Inode and time of the state and the manifest. Every command that changes anything replaces one.
type Stamps = [Option<(u64, SystemTime)>; 2];

/// A supervisor's turns.
#[derive(Default)]
pub(crate) struct Turns {
    /// The directory as `is_shared` and `round` have it.
    stamps: Option<Stamps>,
    is_shared: bool,
    round: Option<Round>,
    connections: Connections,
    logged: Logged,
    due: Option<Instant>,
    /// The rollovers whose phases the certificates are known to follow.
    followed: BTreeMap<String, Rollover>,
    /// Whether a turn has found that an orderer can restart now.
    may_restart: bool,
    last_run: Option<Instant>,
}

impl Turns {
    pub(crate) fn is_due(&mut self, layout: &Layout) -> bool {
        if self.due.is_some_and(|due| Instant::now() < due) {
            return false;
        }
        self.follow_directory(layout);
        self.is_shared
    }

    fn follow_directory(&mut self, layout: &Layout) {
        let present = Some(stamps(layout));
        if self.stamps != present {
            self.stamps = present;
            self.round = None;
            let read = read_manifest(&[layout.manifest()]);
            self.is_shared = read.is_ok_and(|read| shares_a_channel(layout, &read.network));
        }
    }

    /// Takes a turn, unless another `weft` has the lock or wants it. `interruption` ends its calls to
    /// nodes.
    pub(crate) async fn take(
        &mut self,
        layout: &Layout,
        weft: &Path,
        progress: &Arc<dyn Progress>,
        interruption: impl Future<Output = ()> + Send,
    ) {
        let Ok(lock) = Lock::take_unless_wanted(layout) else { return };
        let taken = self.take_locked(layout, weft, progress, lock, interruption).await;
        let pause = if taken.is_ok() { PAUSE } else { LONG_REST };
        let notes = Vec::from_iter(taken.err().as_ref().map(failed));
        self.logged.update(progress.as_ref(), "shared channels", notes);
        self.connections.prune(UNUSED);
        self.due = Some(Instant::now() + pause);
    }

    async fn take_locked(
        &mut self,
        layout: &Layout,
        weft: &Path,
        progress: &Arc<dyn Progress>,
        lock: Lock,
        interruption: impl Future<Output = ()> + Send,
    ) -> Result<(), LocalError> {
        self.follow_directory(layout);
        let mut round = match self.round.take() {
            Some(mut round) => {
                round.set_lock(Some(lock));
                round
            }
            None => {
                let read = read_manifest(&[layout.manifest()])?;
                let mut local = LocalNetwork::recorded(layout, &read, weft, progress.clone())?;
                local.lock = Some(lock);
                local.takes_turns = true;
                Round::new(local, self.connections.clone(), None)
            }
        };
        // The network may have been stopped a moment ago.
        if !round.state().is_supervised_here() {
            return Ok(());
        }
        let turn = round.take_turn(&mut self.logged, interruption).boxed();
        if unless(turn, Lock::wanted(layout)).await.transpose()? == Some(true) {
            self.may_restart = round.may_restart();
            // The round knows of its own writes.
            self.stamps = Some(stamps(layout));
            round.set_lock(None);
            self.round = Some(round);
        }
        Ok(())
    }

    /// Whether a whole run has to do what a turn cannot: issue the certificates of a rollover's new
    /// phase, or restart an orderer.
    pub(crate) fn needs_run(&self, state: &State) -> bool {
        let mut open = state.rollovers.iter().filter(|(_, last)| last.phase != Phase::Done);
        let has_new_phase = open.any(|(name, last)| self.followed.get(name) != Some(last));
        let has_rested = self.last_run.is_none_or(|last| last.elapsed() >= RESTART_PAUSE);
        self.is_shared && (has_new_phase || (self.may_restart && has_rested))
    }

    /// Remembers a run that began with this state.
    pub(crate) fn record_run(&mut self, state: &State) {
        self.followed.clone_from(&state.rollovers);
        self.may_restart = false;
        self.last_run = Some(Instant::now());
    }
}

fn stamps(layout: &Layout) -> Stamps {
    [layout.state(), layout.manifest()].map(|path| {
        let file = path.metadata().ok()?;
        Some((file.ino(), file.modified().ok()?))
    })
}
