//! Fills the gaps of a channel's index from any node that has their blocks.
//!
//! `nodes` finds out who has what, `plan` chooses, and `transfer` verifies and writes. Each commit takes
//! its blocks out of the gap, so after a crash the rest is a gap like any other.

mod nodes;
mod plan;
mod transfer;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{Notify, Semaphore};
use tracing::{info, warn};
use weft_base::report;
use weft_index::read::Gap;
use weft_index::{IndexError, ReplayError};

use self::transfer::{Failure, Transfer};
use crate::app::App;
use crate::channel::Channel;
use crate::network::within;

const FIRST_RETRY: Duration = Duration::from_millis(500);
const LONGEST_RETRY: Duration = Duration::from_secs(60);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// Bounds the memory and the temporary files of all channels' transfers.
static TRANSFERS: Semaphore = Semaphore::const_new(2);

/// What the follower and this task tell each other.
#[derive(Default)]
pub(crate) struct Signals {
    /// The follower has recorded a gap.
    pub gap_added: Notify,
    /// The follower must read its checkpoint again, which may know more now.
    pub is_outdated: AtomicBool,
    /// The blocks before a gap are of another ledger than those after it.
    pub is_spliced: AtomicBool,
}

struct Filler {
    app: Arc<App>,
    channel: Arc<Channel>,
    signals: Arc<Signals>,
    /// Why the codes of a gap can never be computed, by its last block.
    incomputable: BTreeMap<u64, String>,
}

pub(crate) async fn run(app: Arc<App>, channel: Arc<Channel>, signals: Arc<Signals>) {
    let mut filler = Filler { app, channel, signals, incomputable: BTreeMap::new() };
    let mut pause = FIRST_RETRY;
    let mut reported = None;
    while !filler.signals.is_spliced.load(Ordering::SeqCst) {
        let failure = filler.fill_all().await.unwrap_or_else(|error| Some(report(&error)));
        // The first attempt often comes before the block after the gap.
        if let Some(reason) =
            failure.as_ref().filter(|_| pause > FIRST_RETRY && failure != reported)
        {
            warn!(channel = %filler.channel.id, reason, "failed to fill a gap of the index");
            reported.clone_from(&failure);
        }
        tokio::select! {
            () = filler.signals.gap_added.notified() => pause = FIRST_RETRY,
            () = tokio::time::sleep(pause), if failure.is_some() => {
                pause = (pause * 2).min(LONGEST_RETRY);
            }
        }
    }
}

impl Filler {
    async fn gaps(&self) -> Result<Vec<Gap>, IndexError> {
        self.app.index.read(self.channel.id.as_str(), |reader| reader.gaps()).await
    }

    /// Fills what can be filled now, and says why the rest cannot.
    async fn fill_all(&mut self) -> Result<Option<String>, IndexError> {
        let mut gaps = self.gaps().await?;
        loop {
            let mut reasons = Vec::new();
            for gap in &gaps {
                let Gap { first_block, last_block } = gap;
                if let Some(reason) = self.fill(*last_block).await? {
                    reasons.push(format!("blocks {first_block} to {last_block}: {reason}"));
                }
            }
            let left = self.gaps().await?;
            if left == gaps {
                return Ok((!gaps.is_empty()).then(|| reasons.join("; ")));
            }
            self.signals.is_outdated.store(true, Ordering::SeqCst);
            gaps = left;
        }
    }

    /// Fills the gap that ends with a block, or at least its end. Otherwise it says why it cannot.
    async fn fill(&mut self, last_block: u64) -> Result<Option<String>, IndexError> {
        let Some(last_hash) = self.last_hash(last_block).await? else {
            return Ok(Some("the block after them is not indexed yet".to_owned()));
        };
        let (mut holders, mut reasons) = nodes::find(&self.app, &self.channel).await;
        reasons.extend(self.incomputable.get(&last_block).cloned());
        let mut can_compute = !self.incomputable.contains_key(&last_block);
        // An attempt that fails may have filled a part.
        while let Some(gap) =
            self.gaps().await?.into_iter().find(|gap| gap.last_block == last_block)
        {
            let offers: Vec<_> = holders.iter().map(|holder| holder.offer.clone()).collect();
            let Some(plan) = plan::choose(&offers, &(gap.first_block..last_block + 1), can_compute)
            else {
                reasons.extend(holders.iter().map(|holder| {
                    format!("{} begins with block {}", holder.name, holder.offer.blocks.start)
                }));
                return Ok(Some(reasons.join(", ")));
            };
            let first_block = plan.missing.first().map_or(last_block, |leg| leg.blocks.start);
            let nodes: Vec<_> = plan.missing.iter().map(|leg| &*holders[leg.offer].name).collect();
            let nodes = nodes.join(", ");
            let _turn = TRANSFERS.acquire().await;
            let transfer = Transfer { app: &self.app, channel: &self.channel, holders: &holders };
            match transfer.run(plan, last_hash.clone()).await {
                Ok(()) => {
                    let blocks = format!("{first_block} to {last_block}");
                    info!(channel = %self.channel.id, blocks, nodes, "the index has got missing blocks");
                }
                Err(Failure::Node { offer, fault }) => {
                    reasons.push(format!("{}: {}", holders.remove(offer).name, report(&fault)));
                }
                Err(Failure::Index(error)) => return Err(error),
                Err(failure @ Failure::Spliced) => {
                    self.signals.is_spliced.store(true, Ordering::SeqCst);
                    self.signals.is_outdated.store(true, Ordering::SeqCst);
                    return Ok(Some(report(&failure)));
                }
                Err(failure @ (Failure::Replay(_) | Failure::OtherCodes { .. })) => {
                    if matches!(failure, Failure::Replay(ReplayError::Unsupported { .. })) {
                        self.incomputable.insert(last_block, report(&failure));
                    }
                    can_compute = false;
                    reasons.push(report(&failure));
                }
            }
        }
        Ok(None)
    }

    /// The hash of a gap's last block: the next block names it. While there is none, a peer that joined
    /// by a snapshot there knows it.
    async fn last_hash(&self, last_block: u64) -> Result<Option<Bytes>, IndexError> {
        let id = &self.channel.id;
        let indexed = self.app.index.read(id.as_str(), move |reader| reader.hash_of(last_block));
        if let Some(hash) = indexed.await? {
            return Ok(Some(hash));
        }
        let network = self.app.network();
        let own = self.channel.peers(&network, true);
        for peer in own.into_iter().filter_map(|node| network.reader.peer(node)) {
            let info = within(ANSWER_TIMEOUT, peer.address(), peer.chain_info(id)).await;
            if let Some(info) = info.ok().filter(|info| info.height == last_block + 1) {
                return Ok(Some(info.current_block_hash));
            }
        }
        Ok(None)
    }
}
