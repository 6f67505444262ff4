//! The backup that a scheduled one builds on.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use weft_archive::{Backup, CopyWriter, Index};
use weft_converge::observe::observe;
use weft_converge::{Access, NodeRef, copies};
use weft_plan::facts::Observation;
use weft_types::ChannelId;

use super::contents::Contents;
use super::holders::Holder;

/// How long the earlier source may take to get the blocks that another peer has.
const CATCH_UP: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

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

    /// The peer to copy. Peers store different bytes, so it is the earlier one if that keeps up with `best`.
    pub(super) async fn source<'a>(
        &self,
        access: &Access,
        holders: &'a [Holder],
        best: &'a Holder,
        seen: &Observation,
    ) -> &'a Holder {
        let name = self.0.as_ref().and_then(|(_, index)| index.contents.sources.get(&best.copy));
        let earlier = holders
            .iter()
            .find(|holder| Some(&holder.node.name) == name && holder.copy == best.copy);
        let Some(earlier) = earlier.filter(|earlier| earlier.node != best.node) else {
            return best;
        };
        let wanted = copies::highest(seen, std::slice::from_ref(&best.node));
        let nodes = [earlier.node.clone()];
        let deadline = Instant::now() + CATCH_UP;
        while Instant::now() < deadline {
            let seen = observe(access, &nodes).await;
            let found = copies::highest(&seen, &nodes);
            let keeps_up = wanted.iter().all(|(channel, (_, height))| {
                found.get(channel).is_some_and(|(_, own)| own >= height)
            });
            if keeps_up && seen.peers.values().all(|facts| facts.failures.is_empty()) {
                return earlier;
            }
            sleep(POLL_INTERVAL).await;
        }
        best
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
