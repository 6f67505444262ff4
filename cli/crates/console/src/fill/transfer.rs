//! Carries out a plan. Each block is fetched twice, so that neither memory nor a disk must hold a gap.
//!
//! The first pass follows the hashes up to the block after the gap, and keeps one hash for each batch.
//! The second verifies the blocks as the follower does, and commits a batch only if it ends in its hash.

use bytes::Bytes;
use prost::Message as _;
use weft_client::ClientError;
use weft_index::{Arrival, Batch, Chain, ChainError, IndexError, Reader, Replay, ReplayError};
use weft_protos::peer::BlockAndPrivateData;

use super::nodes::Holder;
use super::plan::{Leg, Plan};
use crate::app::{App, now};
use crate::channel::Channel;

/// A batch ends with the block that brings it to this size, bytes.
const BATCH_BYTES: usize = 2 * 1024 * 1024;

/// Why a plan was not carried out to its end.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    /// The node of an offer is of no use.
    #[error("{fault}")]
    Node { offer: usize, fault: Fault },
    #[error(transparent)]
    Replay(ReplayError),
    #[error("the validation codes of block {number} are not the computed ones at {node}")]
    OtherCodes { node: String, number: u64 },
    #[error("the indexed blocks before the gap are of another ledger than those after it")]
    Spliced,
    #[error(transparent)]
    Index(IndexError),
}

#[derive(Debug, thiserror::Error)]
pub(super) enum Fault {
    #[error(transparent)]
    Call(ClientError),
    #[error(transparent)]
    Block(ChainError),
    #[error("its blocks do not lead to block {height} of the index's ledger")]
    Unlinked { height: u64 },
    #[error("its block {number} has no validation codes")]
    NoCodes { number: u64 },
}

/// The end of a batch, as the first pass has proven it.
struct Mark {
    height: u64,
    hash: Option<Bytes>,
    bytes: usize,
}

/// A leg whose blocks lead to the block after the gap.
struct Proven {
    leg: Leg,
    marks: Vec<Mark>,
    /// The hash of the block before its first one.
    previous_hash: Bytes,
    /// The config block that its first block names.
    last_config: Option<u64>,
}

/// What the second pass takes from one batch to the next.
struct Verifier {
    chain: Chain,
    replay: Option<Replay>,
}

/// One batch's blocks, and what is to be done with them.
struct Load {
    blocks: Vec<BlockAndPrivateData>,
    hash: Option<Bytes>,
    offer: usize,
    node: String,
    has_codes: bool,
    /// `None` for blocks before the gap.
    batch: Option<Batch>,
    collections: Vec<String>,
}

pub(super) struct Transfer<'a> {
    pub app: &'a App,
    pub channel: &'a Channel,
    pub holders: &'a [Holder],
}

impl Transfer<'_> {
    /// `last_hash` is the hash that the gap's last block must have.
    pub(super) async fn run(&self, plan: Plan, last_hash: Bytes) -> Result<(), Failure> {
        let missing = self.prove_all(plan.missing, last_hash).await?;
        let Some(first) = missing.first() else { return Ok(()) };
        let start = first.leg.blocks.start;
        let last_config = first.last_config;
        let id = self.channel.id.as_str();
        let before = self.app.index.read(id, move |reader| chain_at(reader, start, last_config));
        let before = before.await.map_err(Failure::Index)?;
        if before.last_hash.as_ref().is_some_and(|hash| *hash != first.previous_hash) {
            return Err(Failure::Spliced);
        }
        let mut verifier = Verifier { chain: before, replay: None };
        if let Some(history) = plan.history {
            let replay = Replay::new().map_err(Failure::Replay)?;
            verifier = Verifier { chain: Chain::default(), replay: Some(replay) };
            for proven in self.prove_all(history, first.previous_hash.clone()).await? {
                verifier = self.take(verifier, proven, false).await?;
            }
            verifier.chain.span = None;
        }
        for proven in missing {
            verifier = self.take(verifier, proven, true).await?;
        }
        Ok(())
    }

    async fn prove_all(&self, legs: Vec<Leg>, mut hash: Bytes) -> Result<Vec<Proven>, Failure> {
        let mut all = Vec::new();
        for leg in legs.into_iter().rev() {
            let offer = leg.offer;
            let proven = self.prove(leg, hash).await;
            let proven = proven.map_err(|fault| Failure::Node { offer, fault })?;
            hash = proven.previous_hash.clone();
            all.push(proven);
        }
        all.reverse();
        Ok(all)
    }

    async fn prove(&self, leg: Leg, last_hash: Bytes) -> Result<Proven, Fault> {
        let (start, end) = (leg.blocks.start, leg.blocks.end);
        let opening = self.holders[leg.offer].open(&self.channel.id, start, false);
        let mut stream = opening.await.map_err(Fault::Call)?;
        let mut chain = Chain { height: start, ..Chain::default() };
        let mut proven =
            Proven { leg, marks: Vec::new(), previous_hash: Bytes::new(), last_config: None };
        let mut bytes = 0;
        while chain.height < end {
            let block = stream.next().await.map_err(Fault::Call)?.block.unwrap_or_default();
            if let Some(header) = block.header.as_ref().filter(|_| chain.height == start) {
                proven.previous_hash = Bytes::copy_from_slice(&header.previous_hash);
                proven.last_config = weft_config::block::last_config_index(&block).ok();
            }
            chain.link(&block).map_err(Fault::Block)?;
            bytes += block.encoded_len();
            if bytes >= BATCH_BYTES || chain.height == end {
                proven.marks.push(Mark {
                    height: chain.height,
                    hash: chain.last_hash.clone(),
                    bytes,
                });
                bytes = 0;
            }
            tokio::task::yield_now().await;
        }
        match chain.last_hash == Some(last_hash) {
            true => Ok(proven),
            false => Err(Fault::Unlinked { height: end }),
        }
    }

    /// The second pass over a leg. Blocks that are not missing only add to the replay's state.
    async fn take(
        &self,
        mut verifier: Verifier,
        Proven { leg, marks, .. }: Proven,
        is_missing: bool,
    ) -> Result<Verifier, Failure> {
        let id = &self.channel.id;
        let holder = &self.holders[leg.offer];
        let collections = &self.app.settings.collections;
        let of_node = |fault| Failure::Node { offer: leg.offer, fault };
        let opening = holder.open(id, leg.blocks.start, is_missing && !collections.is_empty());
        let mut stream = opening.await.map_err(Fault::Call).map_err(of_node)?;
        for mark in marks {
            let mut blocks = Vec::new();
            let mut bytes = 0;
            for _ in verifier.chain.height..mark.height {
                let delivered = stream.next().await.map_err(Fault::Call).map_err(of_node)?;
                bytes += delivered.block.as_ref().map_or(0, |block| block.encoded_len());
                // Other blocks than in the first pass must not fill the memory.
                if bytes > mark.bytes + BATCH_BYTES {
                    return Err(of_node(Fault::Unlinked { height: mark.height }));
                }
                blocks.push(delivered);
            }
            let load = Load {
                blocks,
                hash: mark.hash,
                offer: leg.offer,
                node: holder.name.clone(),
                has_codes: holder.offer.has_codes,
                batch: is_missing.then(|| Batch::backfill(id.as_str(), &verifier.chain)),
                collections: collections.clone(),
            };
            let verifying = tokio::task::spawn_blocking(move || (verifier.verify(load), verifier));
            let (batch, next) = verifying.await.or(Err(Failure::Index(IndexError::Interrupted)))?;
            verifier = next;
            if let Some(batch) = batch? {
                self.app.index.commit(batch).await.map_err(Failure::Index)?;
                // The height stays, but those who wait for blocks can go on.
                self.channel.height.send_modify(|_| ());
            }
        }
        Ok(verifier)
    }
}

impl Verifier {
    fn verify(&mut self, mut load: Load) -> Result<Option<Batch>, Failure> {
        let of_node = |fault| Failure::Node { offer: load.offer, fault };
        let mut blocks = Vec::new();
        for delivered in load.blocks {
            let number = self.chain.height;
            let verified = self.chain.advance(delivered.block.unwrap_or_default());
            let verified = verified.map_err(Fault::Block).map_err(of_node)?;

            blocks.push((number, verified, delivered.private_data_map));
        }
        if self.chain.last_hash != load.hash {
            return Err(of_node(Fault::Unlinked { height: self.chain.height }));
        }
        for (number, mut verified, private) in blocks {
            if load.has_codes && !verified.has_codes() {
                return Err(of_node(Fault::NoCodes { number }));
            }
            if let Some(replay) = &mut self.replay {
                let were_equal = replay.validate(&mut verified).map_err(Failure::Replay)?;
                if load.has_codes && !were_equal {
                    return Err(Failure::OtherCodes { node: load.node, number });
                }
            }
            debug_assert!(load.has_codes || self.replay.is_some(), "no code is guessed");
            if let Some(batch) = &mut load.batch {
                let collections = &load.collections;
                let arrival =
                    Arrival { now: now(), is_live: false, private: &private, collections };
                batch.add(&verified, &arrival);
            }
        }
        Ok(load.batch)
    }
}

/// What the index knows of the chain before a block, which names `last_config` as its config block.
fn chain_at(
    reader: &mut Reader<'_>,
    height: u64,
    last_config: Option<u64>,
) -> Result<Chain, IndexError> {
    let Some(last) = height.checked_sub(1) else { return Ok(Chain::default()) };
    let gaps = reader.gaps()?;
    let is_in_force = |block: u64| {
        let is_hidden = gaps.iter().any(|gap| gap.last_block > block && gap.first_block < height);
        last_config == Some(block) || !is_hidden
    };
    let config = reader.config_at(last)?.filter(|(block, _)| is_in_force(*block));
    Ok(Chain { height, last_hash: reader.hash_of(last)?, config, span: None })
}
