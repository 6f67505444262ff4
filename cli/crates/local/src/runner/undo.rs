//! Takes a change back that fails before it has reached a ledger.
//!
//! Some failures show only when a program starts. Nodes and replacements of contracts therefore start
//! before any channel is changed, and until then the network can return to its earlier manifest.

use crate::error::LocalError;
use crate::files;
use crate::network::archives::would_lose_archive;
use crate::network::earlier::Earlier;
use crate::network::{Deploy, LocalNetwork};
use crate::nodes::{self, Node};

/// A node prunes as soon as it runs, so the earlier manifest may lack the archive with its blocks.
/// The user is told then.
pub(crate) fn can_undo(local: &LocalNetwork, earlier: &Earlier) -> bool {
    let pruning = local.nodes.iter().find(|node| {
        node.storage.keep.has_limit()
            && would_lose_archive(&node.organization, &local.network, &earlier.read.network)
            && runs_with_new_settings(local, node)
    });
    let Some(node) = pruning else { return true };
    local.note(&format!(
        "the change failed, and the network keeps the new manifest: {} already prunes into \
         its new archive",
        node.name
    ));
    false
}

fn runs_with_new_settings(local: &LocalNetwork, node: &Node) -> bool {
    let written = files::read_text(&node.settings_file()).ok().flatten();
    local.is_running(&node.name) && written == node.settings().ok()
}

/// Records the earlier manifest again. The caller brings it up.
pub(crate) fn undo(local: &mut LocalNetwork, earlier: Earlier) -> Result<(), LocalError> {
    local.note("the change failed: the network returns to its earlier manifest");
    local.network = earlier.read.network;
    local.manifest = earlier.read.manifest;
    local.state.manifest_folder.clone_from(&earlier.manifest_folder);
    local.manifest_folder = earlier.manifest_folder;
    local.state.ports.extend(earlier.ports);
    local.deploy = Deploy::Unchanged;
    local.record_manifest()?;
    local.nodes = nodes::nodes(&local.network, &local.layout, &mut local.state)?;
    // Those that were started for the change have joined no channel.
    local.leaving.clear();
    Ok(())
}
