//! Tells a network's directory from a copy of it.
//!
//! A copy has the original's ports and keys, and must not call the nodes that answer at those ports.

use std::fs;
use std::path::{Path, PathBuf};

use procfs::process::{Process, all_processes};

use super::layout::Layout;
use super::state::{State, other_network};
use crate::error::LocalError;

/// The other directory from which the same network runs now, if there is one.
pub fn running_twin(layout: &Layout, state: &State) -> Option<PathBuf> {
    if state.processes.values().any(|process| process.is_running()) {
        return None;
    }
    let processes = all_processes().into_iter().flatten().flatten();
    let settings = processes.filter_map(|process| node_settings_of(&process));
    let mut others = settings.filter_map(|file| other_network(layout, &file));
    let (twin, _) = others.find(|(_, other)| is_same_network(state, other))?;
    Some(twin.root().to_owned())
}

/// Refuses to work with a network while it runs from another directory.
///
/// # Errors
/// [`LocalError::Twin`].
pub fn check_no_twin(layout: &Layout, state: &State) -> Result<(), LocalError> {
    match running_twin(layout, state) {
        Some(other) => Err(LocalError::Twin { directory: layout.root().to_owned(), other }),
        None => Ok(()),
    }
}

/// Separate networks can have the same CAs, or the same ports one after the other, but not both.
fn is_same_network(one: &State, other: &State) -> bool {
    one.cas.values().any(|ca| other.cas.values().any(|theirs| theirs == ca))
        && one.ports.iter().any(|(purpose, port)| other.ports.get(purpose) == Some(port))
}

/// The settings file of a process, if it is a node whose ports are visible here.
fn node_settings_of(process: &Process) -> Option<PathBuf> {
    let mut words = process.cmdline().ok()?.into_iter();
    Path::new(&words.next()?).file_name().filter(|name| *name == "weft-node")?;
    let file = words.skip_while(|word| word != "--config").nth(1)?;
    let namespace = |pid: &str| fs::read_link(format!("/proc/{pid}/ns/net")).ok();
    // Another user's namespace cannot be read, and is usually ours.
    let is_near =
        namespace(&process.pid.to_string()).is_none_or(|one| Some(one) == namespace("self"));
    is_near.then(|| PathBuf::from(file))
}
