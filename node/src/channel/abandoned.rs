//! The snapshots of a branch that a peer leaves. Another peer would join that branch by them.

use std::fmt;

use anyhow::Context;
use weft_peer::peer::snapshot_dir;
use weft_snapshot::Directory;
use weft_types::{BlockNumber, ChannelId};

use super::site::Site;

/// The plan to set them aside. There is at least one.
pub struct Abandoned {
    directory: Directory,
    blocks: Vec<BlockNumber>,
}

impl Abandoned {
    /// A channel's snapshots from the block `first` on, if there is any.
    pub fn plan(
        site: &Site,
        channel: &ChannelId,
        first: BlockNumber,
    ) -> anyhow::Result<Option<Self>> {
        let Some(root) = snapshot_dir(&site.settings) else { return Ok(None) };
        let directory = Directory::new(&root, channel);
        let mut blocks = directory.blocks()?;
        blocks.retain(|block| *block >= first);
        Ok((!blocks.is_empty()).then_some(Self { directory, blocks }))
    }

    /// This comes before the ledger changes, because only the former one shows the branch.
    pub fn carry_out(&self) -> anyhow::Result<()> {
        let moved = self.blocks.iter().try_for_each(|block| self.directory.abandon(*block));
        moved.context("failed to set the snapshots of the abandoned branch aside")
    }
}

impl fmt::Display for Abandoned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let blocks: Vec<String> = self.blocks.iter().map(ToString::to_string).collect();
        let directory = self.directory.abandoned().display();
        write!(f, "\n  moved to {directory}: the snapshots of the blocks {}", blocks.join(", "))
    }
}
