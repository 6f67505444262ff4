//! What a network ran before a change: to plan the change, and to return from it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use weft_model::Network;
use weft_model::manifest::Manifest;

use super::error::Unready;
use super::layout::Layout;
use super::manifest::{LocalManifest, read_manifest};
use super::nodes;
use super::state::State;

/// What the last run has recorded in a network's directory, whether or not the network still runs.
pub(super) struct Recorded {
    pub(super) manifest: Manifest,
    pub(super) network: Network,
    pub(super) ports: BTreeSet<u16>,
}

impl Recorded {
    /// `None` for a new network, and for a manifest that this version cannot read.
    pub(super) fn load(layout: &Layout) -> Option<Recorded> {
        let read = read_manifest(&[layout.manifest()]).ok()?;
        let ports = State::load(layout).ok()??.ports.into_values().collect();
        Some(Recorded { manifest: read.manifest, network: read.network, ports })
    }
}

/// What a network ran before this change.
pub(super) struct Earlier {
    pub(super) read: LocalManifest,
    pub(super) manifest_folder: PathBuf,
    pub(super) ports: BTreeMap<String, u16>,
    /// Its nodes that did not run.
    down: BTreeSet<String>,
}

impl Earlier {
    /// The recorded manifest, if any of its nodes runs. Otherwise there is nothing to return to.
    pub(super) fn of(layout: &Layout, state: &State) -> Option<Earlier> {
        let read = read_manifest(&[layout.manifest()]).ok()?;
        let nodes = nodes::nodes(&read.network, layout, &mut state.clone()).ok()?;
        let runs = |name: &str| state.processes.get(name).is_some_and(|one| one.is_running());
        let (up, down): (BTreeSet<String>, _) =
            nodes.into_iter().map(|node| node.name).partition(|name| runs(name));
        (!up.is_empty()).then(|| Earlier {
            read,
            manifest_folder: state.manifest_folder.clone(),
            ports: state.ports.clone(),
            down,
        })
    }

    /// Whether only nodes fail that were down before the change.
    pub(super) fn explains(&self, unready: &[Unready]) -> bool {
        unready.iter().all(|one| self.down.contains(&one.subject))
    }
}
