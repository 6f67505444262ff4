//! Takes a change back that fails before it has reached a ledger.
//!
//! Some failures show only when a program starts. Nodes and replacements of contracts therefore start
//! before any channel is changed, and until then the network can return to its earlier manifest.

use std::sync::Arc;

use super::archives::would_lose_archive;
use super::earlier::Earlier;
use super::error::{LocalError, Unready};
use super::files;
use super::nodes::{self, Node};
use super::progress::Silent;
use super::runner::{Deploy, Runner};

impl Runner {
    /// A node prunes as soon as it runs, so the earlier manifest may lack the archive with its blocks.
    /// The user is told then.
    pub(super) fn can_undo(&self, earlier: &Earlier) -> bool {
        let pruning = self.nodes.iter().find(|node| {
            node.storage.keep.has_limit()
                && would_lose_archive(&node.organization, &self.network, &earlier.read.network)
                && self.runs_with_new_settings(node)
        });
        let Some(node) = pruning else { return true };
        self.note(&format!(
            "the change failed, and the network keeps the new manifest: {} already prunes into \
             its new archive",
            node.name
        ));
        false
    }

    fn runs_with_new_settings(&self, node: &Node) -> bool {
        let written = files::read_text(&node.settings_file()).ok().flatten();
        self.is_running(&node.name) && written == node.settings().ok()
    }

    /// Returns to the earlier manifest. The result has what is not ready even then.
    pub(super) async fn undo(&mut self, earlier: Earlier) -> Result<Vec<Unready>, LocalError> {
        self.note("the change failed: the network returns to its earlier manifest");
        self.network = earlier.read.network;
        self.manifest = earlier.read.manifest;
        self.state.manifest_folder.clone_from(&earlier.manifest_folder);
        self.manifest_folder = earlier.manifest_folder;
        self.state.ports.extend(earlier.ports);
        self.deploy = Deploy::Unchanged;
        self.record_manifest()?;
        self.nodes = nodes::nodes(&self.network, &self.layout, &mut self.state)?;
        // Those that were started for the change have joined no channel.
        self.leaving.clear();
        let progress = std::mem::replace(&mut self.progress, Arc::new(Silent));
        let unready = self.follow_phase().await;
        self.progress = progress;
        unready
    }
}
