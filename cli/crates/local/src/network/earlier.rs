//! What a network ran before a change: to plan the change, and to return from it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use weft_model::manifest::Manifest;
use weft_model::{Chaincode, Channel, Network};

use crate::directory::layout::Layout;
use crate::directory::state::State;
use crate::error::Unready;
use crate::manifest::{LocalManifest, read_manifest};
use crate::nodes;

/// What the last run has recorded in a network's directory, whether or not the network still runs.
pub(crate) struct Recorded {
    pub(crate) manifest: Manifest,
    pub(crate) network: Network,
    pub(crate) ports: BTreeSet<u16>,
}

impl Recorded {
    /// `None` for a new network, and for a manifest that this version cannot read.
    pub(crate) fn load(layout: &Layout) -> Option<Recorded> {
        let read = read_manifest(&[layout.manifest()]).ok()?;
        let ports = State::load(layout).ok()??.ports.into_values().collect();
        Some(Recorded { manifest: read.manifest, network: read.network, ports })
    }
}

/// What a network ran before this change.
pub(crate) struct Earlier {
    pub(crate) read: LocalManifest,
    pub(crate) manifest_folder: PathBuf,
    pub(crate) ports: BTreeMap<String, u16>,
    /// Its nodes that did not run.
    down: BTreeSet<String>,
}

impl Earlier {
    /// The recorded manifest, if any of its nodes runs. Otherwise there is nothing to return to.
    pub(crate) fn of(layout: &Layout, state: &State) -> Option<Earlier> {
        let read = read_manifest(&[layout.manifest()]).ok()?;
        let nodes = nodes::nodes(&read.network, layout, &mut state.clone()).ok()?;
        let (up, down): (BTreeSet<String>, _) =
            nodes.into_iter().map(|node| node.name).partition(|name| state.is_running(name));
        (!up.is_empty()).then(|| Earlier {
            read,
            manifest_folder: state.manifest_folder.clone(),
            ports: state.ports.clone(),
            down,
        })
    }

    /// Whether it has this very chaincode.
    pub(crate) fn has(&self, channel: &Channel, chaincode: &Chaincode) -> bool {
        let mut channels = self.read.network.channels.iter();
        channels.any(|known| known.id == channel.id && known.chaincodes.contains(chaincode))
    }

    /// Whether only nodes fail that were down before the change.
    pub(crate) fn explains(&self, unready: &[Unready]) -> bool {
        unready.iter().all(|one| self.down.contains(&one.subject))
    }
}
