//! Checkpoints: copies of a local network, to which it can go back.
//!
//! A checkpoint has the network's directory as `weft down` would leave it, without logs, builds and
//! secrets. Its nodes stop while files are copied, and its consoles close their indexes. The programs of
//! contracts keep running. Then a run of the recorded manifest starts the nodes again.
//!
//! A kill at any point leaves each checkpoint whole or absent, and the network as it was or as the
//! checkpoint has it.

mod consoles;
mod error;
mod name;
mod obstacles;
mod store;
mod tree;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::future::try_join_all;
use weft_rpc::clock;

pub use self::consoles::IndexTurn;
use self::consoles::Pause;
pub use self::error::CheckpointError;
pub use self::name::{Name, NameError};
use self::store::{Checkpoint, Record, Store};
pub use self::tree::CONSOLE_INDEX;
use self::tree::Tree;
use crate::directory::journal::{self, Staged};
use crate::directory::layout::Layout;
use crate::directory::lock::Lock;
use crate::directory::state::{State, split_organization};
use crate::error::LocalError;
use crate::manifest::read_manifest;
use crate::network::LocalNetwork;
use crate::network::programs::STOP_PATIENCE;
use crate::network::survey::{absolute, load, lock_network};
use crate::nodes::{self, Node};
use crate::progress::Silent;
use crate::runner::Runner;
use crate::supervisor::leave_supervisor;

/// Time for a node to end whose data is about to be replaced. It survives a kill in any case.
const DISCARD_PATIENCE: Duration = Duration::from_millis(500);

/// A checkpoint in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Summary {
    /// Its name.
    pub name: Name,
    /// When it was saved, in RFC 3339's form.
    pub saved_at: String,
    /// The size of its files. It shares most of a large ledger with the network.
    pub bytes: u64,
    /// For each channel, it has no private value that a block below this number has purged.
    pub erased_below: BTreeMap<String, u64>,
}

/// A checkpoint that was saved or restored.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Done {
    /// The checkpoint.
    pub checkpoint: Summary,
    /// Whether the network runs. It does if it did before.
    pub is_running: bool,
    /// The contracts that have gone back to another package, as `CHANNEL.NAME`.
    pub changed_contracts: Vec<String>,
}

/// Saves the network in `directory`. `weft` is the running program, and `erased_below` becomes that of
/// the [`Summary`].
///
/// # Errors
/// [`CheckpointError`]; among them, that the name is taken, unless `replaces`.
pub async fn save(
    directory: &Path,
    weft: &Path,
    name: &Name,
    replaces: bool,
    erased_below: BTreeMap<String, u64>,
) -> Result<Done, CheckpointError> {
    let held = Held::take(directory).await?;
    let store = Store::of(&held.layout);
    if store.has(name) && !replaces {
        return Err(CheckpointError::Exists { name: name.to_string() });
    }
    let pause = Pause::begin(&held.layout).await?;
    let saved = held.copy_to(&store, name, erased_below).await;
    held.resume(weft, pause, saved, "saved").await
}

/// Puts the network in `directory` back to a checkpoint, which stays.
///
/// # Errors
/// [`CheckpointError`].
pub async fn restore(directory: &Path, weft: &Path, name: &Name) -> Result<Done, CheckpointError> {
    let held = Held::take(directory).await?;
    let checkpoint = Store::of(&held.layout).open(name)?;
    if checkpoint.state.network != held.state.network {
        return Err(CheckpointError::OtherNetwork { name: name.to_string() });
    }
    obstacles::check_keys(&held.layout, name, &checkpoint.record.keys)?;
    let pause = Pause::begin(&held.layout).await?;
    let restored = held.replace_by(&checkpoint, name).await;
    held.resume(weft, pause, restored, "restored").await
}

/// The checkpoints of the network in `directory`, the oldest first, after those that cannot be read.
///
/// # Errors
/// [`CheckpointError`] if there is no network, or its checkpoints cannot be listed.
pub fn list(directory: &Path) -> Result<Vec<Result<Summary, CheckpointError>>, CheckpointError> {
    let layout = Layout::new(absolute(directory)?);
    if State::load(&layout)?.is_none() {
        return Err(LocalError::NoNetwork { folder: layout.root().to_owned() }.into());
    }
    let store = Store::of(&layout);
    let read = |name: &Name| store.record(name).map(|record| summary(name, &record));
    let mut all: Vec<_> = store.names()?.iter().map(read).collect();
    all.sort_by_cached_key(|one| {
        one.as_ref().ok().map(|one| (one.saved_at.clone(), one.name.clone()))
    });
    Ok(all)
}

/// Deletes a checkpoint of the network in `directory`.
///
/// # Errors
/// [`CheckpointError`].
pub fn delete(directory: &Path, name: &Name) -> Result<(), CheckpointError> {
    let (layout, _lock) = lock_network(directory)?;
    Store::of(&layout).delete(name)
}

/// A network under this command's lock, which may go back to a checkpoint.
struct Held {
    layout: Layout,
    lock: Lock,
    state: State,
    nodes: Vec<Node>,
    is_running: bool,
}

impl Held {
    async fn take(directory: &Path) -> Result<Self, CheckpointError> {
        let (layout, lock) = lock_network(directory)?;
        let read = read_manifest(&[layout.manifest()])?;
        let state = load(&layout, &read.network)?;
        let nodes = nodes::nodes(&read.network, &layout, &mut state.clone())?;
        obstacles::check(&layout, &read, &state, &nodes).await?;
        // Finds links to data elsewhere before anything is stopped.
        Tree::scan(layout.root(), &tree::organizations(&[&state]))?;
        let is_running = state.running_supervisor().is_some()
            || state.processes.values().any(|process| process.is_running());
        Ok(Self { layout, lock, state, nodes, is_running })
    }

    async fn copy_to(
        &self,
        store: &Store,
        name: &Name,
        erased_below: BTreeMap<String, u64>,
    ) -> Result<Done, CheckpointError> {
        // Peers first, so that none has a block which the orderers lack.
        self.stop(|key| !is_contract(key) && !is_orderer(key), STOP_PATIENCE).await?;
        self.stop(is_orderer, STOP_PATIENCE).await?;
        let programs = self.state.programs.iter().filter(|(key, _)| is_contract(key));
        let record = Record {
            saved_at: clock::now().to_string(),
            erased_below,
            directory: self.layout.root().to_owned(),
            programs: programs.map(|(key, one)| (key.clone(), one.program.clone())).collect(),
            keys: obstacles::key_fingerprints(&self.layout, &self.nodes)?,
            tree: Tree::scan(self.layout.root(), &tree::organizations(&[&self.state]))?
                .for_saving(),
        };
        let state = State {
            processes: BTreeMap::new(),
            programs: BTreeMap::new(),
            supervisor: None,
            ..self.state.clone()
        };
        store.add(name, &record, &state)?;
        Ok(self.done(name, &record, Vec::new()))
    }

    async fn replace_by(&self, saved: &Checkpoint, name: &Name) -> Result<Done, CheckpointError> {
        let state = restored_state(&self.state, saved, self.layout.root());
        self.stop(|key| !state.processes.contains_key(key), DISCARD_PATIENCE).await?;
        let root = self.layout.root();
        let present = Tree::scan(root, &tree::organizations(&[&self.state, &state]))?;
        let wanted = &saved.record.tree;
        let staged = Staged::begin(&self.layout)?;
        let source = saved.files.root();
        wanted.missing_in(source, &present, root).copy(source, &staged.files())?;
        state.save(&Layout::new(staged.files()))?;
        staged.commit(&present.surplus(wanted))?;
        Ok(self.done(name, &saved.record, changed_contracts(&self.state, &state)))
    }

    fn done(&self, name: &Name, record: &Record, changed_contracts: Vec<String>) -> Done {
        Done { checkpoint: summary(name, record), is_running: self.is_running, changed_contracts }
    }

    async fn stop(
        &self,
        is_meant: impl Fn(&str) -> bool,
        patience: Duration,
    ) -> Result<(), LocalError> {
        let meant = self.state.processes.iter().filter(|(key, _)| is_meant(key));
        try_join_all(meant.map(|(key, process)| process.stop(key, patience))).await?;
        Ok(())
    }

    /// Starts what has run before, also after a failure.
    async fn resume(
        self,
        weft: &Path,
        pause: Pause,
        outcome: Result<Done, CheckpointError>,
        done: &'static str,
    ) -> Result<Done, CheckpointError> {
        let started = match self.is_running {
            true => start(&self.layout, self.lock, weft).await,
            false => {
                drop(self.lock);
                Ok(())
            }
        };
        pause.end().await;
        match (outcome, started.map_err(Box::new)) {
            (outcome, Ok(())) => outcome,
            (Ok(_), Err(source)) => Err(CheckpointError::Start { done, source }),
            (Err(first), Err(source)) => {
                Err(CheckpointError::Stopped { first: weft_base::report(&first), source })
            }
        }
    }
}

async fn start(layout: &Layout, lock: Lock, weft: &Path) -> Result<(), LocalError> {
    let bring_up = async {
        // After a failure in the middle of a restore.
        journal::finish(layout)?;
        let read = read_manifest(&[layout.manifest()])?;
        let draft = LocalNetwork::recorded(layout, &read, weft, Arc::new(Silent))?;
        Runner::reopen(draft, lock)?.bring_up().await.map(drop)
    };
    let started = Box::pin(bring_up).await;
    // It needs no successor, and may hold the lock for a build from now on.
    let supervisor = State::load(layout)?.and_then(|state| state.running_supervisor());
    if supervisor.is_some_and(|supervisor| !supervisor.detached) {
        return started;
    }
    started.and(leave_supervisor(layout.root(), weft).await)
}

/// The checkpoint's record of the network, with the supervisor and the contracts' programs that can keep
/// running. It has no node's program: a supervisor must not start one with the settings of before.
fn restored_state(present: &State, saved: &Checkpoint, root: &Path) -> State {
    let mut state = saved.state.clone();
    state.supervisor = present.supervisor;
    for (key, started) in &present.programs {
        if saved.record.programs.get(key) == Some(&started.program) {
            state.programs.insert(key.clone(), started.clone());
            state
                .processes
                .extend(present.processes.get(key).map(|process| (key.clone(), *process)));
        }
    }
    // The project has moved with the network's directory.
    if saved.record.directory != root {
        state.manifest_folder.clone_from(&present.manifest_folder);
    }
    state
}

fn changed_contracts(before: &State, after: &State) -> Vec<String> {
    let packages = after.packages.iter();
    let changed =
        packages.filter(|(name, id)| before.packages.get(*name).is_some_and(|old| old != *id));
    let mut contracts: Vec<String> =
        changed.map(|(name, _)| split_organization(name).0.to_owned()).collect();
    contracts.dedup();
    contracts
}

fn summary(name: &Name, record: &Record) -> Summary {
    Summary {
        name: name.clone(),
        saved_at: record.saved_at.clone(),
        bytes: record.tree.bytes(),
        erased_below: record.erased_below.clone(),
    }
}

fn is_contract(key: &str) -> bool {
    key.starts_with("chaincode/")
}

fn is_orderer(key: &str) -> bool {
    key.starts_with("orderer")
}
