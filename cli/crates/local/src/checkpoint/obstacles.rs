//! Networks that cannot go back, because something outside their directory would not go with them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use tokio::time::timeout;
use weft_converge::CALL;
use weft_crypto::Suite;
use weft_model::{Channel, Consensus, Network, NodeKind};
use weft_plan::restore::Signs;
use weft_types::ChannelId;

use super::error::CheckpointError;
use super::name::Name;
use crate::certificates::access::Access;
use crate::directory::layout::Layout;
use crate::directory::records;
use crate::directory::state::State;
use crate::files::{self, FileError};
use crate::manifest::LocalManifest;
use crate::manifest::owners::{is_shared, own_msps};
use crate::node_control::restore::marker;
use crate::nodes::Node;

/// Checks that all data of the network is in its directory, and that nobody else has its ledgers.
pub(super) async fn check(
    layout: &Layout,
    read: &LocalManifest,
    state: &State,
    nodes: &[Node],
) -> Result<(), CheckpointError> {
    if matches!(read.network.ordering.consensus, Consensus::Kafka(_)) {
        return Err(CheckpointError::Kafka);
    }
    if let Some(node) = nodes.iter().find(|node| !has_data_beside_settings(node)) {
        return Err(CheckpointError::Elsewhere { path: node.data_dir() });
    }
    if let Some(path) = nodes.iter().find_map(snapshots_elsewhere) {
        return Err(CheckpointError::Elsewhere { path });
    }
    let shared = match recorded_as_shared(layout, read, state, nodes)? {
        Some(channel) => Some(channel),
        None => configured_as_shared(layout, &read.network, state, nodes).await,
    };
    shared.map_or(Ok(()), |channel| Err(CheckpointError::Shared { channel }))
}

fn has_data_beside_settings(node: &Node) -> bool {
    let data = node.data_dir();
    data.file_name().is_some() && data.parent() == Some(&node.folder)
}

/// Snapshots there would outlast their blocks, and a peer could join by one.
fn snapshots_elsewhere(node: &Node) -> Option<PathBuf> {
    let written = Path::new(node.overrides.get("ledger.snapshotDir")?);
    let dir = node.folder.join(written);
    let is_inside = dir.starts_with(&node.folder) && written.iter().all(|name| name != "..");
    (!is_inside).then_some(dir)
}

/// A channel for which the manifest or an earlier run has expected other owners.
fn recorded_as_shared(
    layout: &Layout,
    read: &LocalManifest,
    state: &State,
    nodes: &[Node],
) -> Result<Option<ChannelId>, FileError> {
    for node in nodes {
        if let Some(channel) = marker::shared(&node.data_dir())?.pop_first() {
            return Ok(Some(channel));
        }
    }
    if let Some(channel) = read.network.channels.iter().find(|one| is_shared(layout, one)) {
        return Ok(Some(channel.id.clone()));
    }
    let has_signs = |channel: &ChannelId| {
        let mut signs = Signs::default();
        signs.add_manifest("the manifest", &read.manifest, channel.as_str());
        signs.exist() || records::was_shared(layout, channel)
    };
    let created = state.channels.keys().filter_map(|id| ChannelId::new(id).ok());
    Ok(read.network.channels.iter().map(|one| one.id.clone()).chain(created).find(has_signs))
}

/// A channel to which another organization was added by hand, as far as a running peer knows.
async fn configured_as_shared(
    layout: &Layout,
    network: &Network,
    state: &State,
    nodes: &[Node],
) -> Option<ChannelId> {
    let access = Access::open(layout, network).ok()?;
    let own: BTreeSet<&str> = own_msps(network).map(|(_, msp_id)| msp_id.as_str()).collect();
    for channel in &network.channels {
        let is_witness = |node: &&Node| {
            node.kind == NodeKind::Peer
                && channel.organizations.contains(&node.organization)
                && state.processes.get(&node.name).is_some_and(|process| process.is_running())
        };
        let Some(peer) = nodes.iter().find(is_witness) else { continue };
        let members = msp_ids(&access, peer, channel).await.unwrap_or_default();
        if members.iter().any(|msp_id| !own.contains(msp_id.as_str())) {
            return Some(channel.id.clone());
        }
    }
    None
}

async fn msp_ids(access: &Access, peer: &Node, channel: &Channel) -> Option<Vec<String>> {
    let peer = access.peer(peer).ok()?;
    let block = timeout(CALL, peer.config_block(&channel.id)).await.ok()?.ok()?;
    let bundle = weft_config::block::bundle_from_block(&block).ok()?;
    Some(bundle.msps().iter().map(|msp| msp.id().to_string()).collect())
}

/// The fingerprints of the keys that encrypt the peers' ledgers, by their file. The keys themselves
/// are never copied. A relative path is one in the network's directory.
pub(super) fn key_fingerprints(
    layout: &Layout,
    nodes: &[Node],
) -> Result<BTreeMap<String, Vec<String>>, FileError> {
    let mut all = BTreeMap::new();
    for file in nodes.iter().map(|node| &node.encryption.key_file).filter(|file| file.is_file()) {
        let path = file.strip_prefix(layout.root()).unwrap_or(file);
        all.insert(path.display().to_string(), fingerprints(file)?);
    }
    Ok(all)
}

/// Checks that each file still has one of the keys that it had.
pub(super) fn check_keys(
    layout: &Layout,
    name: &Name,
    saved: &BTreeMap<String, Vec<String>>,
) -> Result<(), CheckpointError> {
    for (path, known) in saved {
        let path = layout.root().join(path);
        if !fingerprints(&path)?.iter().any(|fingerprint| known.contains(fingerprint)) {
            return Err(CheckpointError::KeyGone { name: name.to_string(), path });
        }
    }
    Ok(())
}

fn fingerprints(file: &Path) -> Result<Vec<String>, FileError> {
    let bytes = files::read(file)?.unwrap_or_default();
    let text = weft_base::text::decode(&bytes).map_err(Into::into);
    let text = text.map_err(FileError::at("read", file))?.to_lowercase();
    let lines = text.lines().map(str::trim);
    let fingerprint =
        |key: &str| Suite::P256Sha256.hash(format!("checkpoint {key}").as_bytes()).to_string();
    Ok(lines.filter(|line| !line.is_empty() && !line.starts_with('#')).map(fingerprint).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checkpoints store them.
    #[test]
    fn the_fingerprint_of_a_key_does_not_depend_on_the_editor() {
        let expected = "38ec4a6bf0b2d7e7533125a066b9fad8a1dde779528413c849bb07ed49d79f0b";
        let saved = "\u{feff}AB12\r\n# old\r\n";
        let wide: Vec<u8> = saved.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let file = tempfile::NamedTempFile::new().unwrap();
        for bytes in [b"ab12\n", saved.as_bytes(), &wide] {
            std::fs::write(&file, bytes).unwrap();
            assert_eq!(fingerprints(file.path()).unwrap(), [expected]);
        }
    }
}
