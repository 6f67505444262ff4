//! The backup that a scheduled one builds on.

use weft_archive::{Backup, CopyWriter, Index};
use weft_converge::{Access, NodeRef, copies};
use weft_types::ChannelId;

use super::contents::Contents;

/// Its id and index. Without one, everything is uploaded.
#[derive(Default)]
pub(super) struct Earlier(Option<(String, Index<Contents>)>);

impl Earlier {
    /// The network's newest backup at the destination, if it can be read.
    pub(super) async fn find(next: &Backup, network: &str) -> Self {
        let Ok(id) = next.repository.newest(network).await else { return Self(None) };
        let backup = Backup { id, ..next.clone() };
        Self(backup.index().await.ok().map(|index| (backup.id, index)))
    }

    /// Has a writer reuse the segments of the copy of this name.
    pub(super) fn under<'a>(&'a self, copy: &str, writer: CopyWriter<'a>) -> CopyWriter<'a> {
        match self.0.as_ref().and_then(|(id, index)| Some((id, index.copies.get(copy)?))) {
            Some((id, segments)) => writer.after(id, segments),
            None => writer,
        }
    }

    /// The peer that the copy of this name is of.
    pub(super) fn source(&self, copy: &str) -> Option<&str> {
        let (_, index) = self.0.as_ref()?;
        index.contents.sources.get(copy).map(String::as_str)
    }

    /// Whether an orderer's chain of this height continues the backup's. After a restore it may not.
    pub(super) async fn is_continued(
        &self,
        access: &Access,
        orderer: &NodeRef,
        channel: &ChannelId,
        height: u64,
    ) -> bool {
        let Some((_, Index { contents, .. })) = &self.0 else { return false };
        match contents.heights.get(channel.as_str()).zip(contents.tips.get(channel.as_str())) {
            Some((at, tip)) if *at <= height => {
                copies::tip(access, orderer, channel, *at).await.is_ok_and(|found| found == *tip)
            }
            _ => false,
        }
    }
}
