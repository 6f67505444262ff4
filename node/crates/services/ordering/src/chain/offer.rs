//! Blocks that anybody offers, as proof that this orderer's ledger is an old copy.
//!
//! An old copy cannot ask a member that was admitted after it was made, and refuses that member's peers.
//! So a peer that is refused offers the block after the last one that both have. The caller is unknown,
//! and only the block's link and signatures count.
//!
//! An orderer that has written another block in its place suspends itself. One that has none yet writes no
//! other, and doubts its ledger if the block does not come: a follower is often a block behind. With BFT
//! it only reports that, because a Byzantine leader can have a block that it withholds from all others.

use tracing::warn;
use weft_config::Bundle;
use weft_config::block::verify_signatures;
use weft_engine::Millis;
use weft_msp::ValidAt;
use weft_protos::common::Block;
use weft_types::block::{header_hash, metadata};

use super::io::{Effect, Proof};
use super::state::Core;
use crate::store::{ChainStore, StoreError};

/// What an offered block is to a chain.
#[derive(Debug, PartialEq, Eq)]
pub enum Offered {
    /// The chain lacks the block before it.
    Unlinked,
    /// It follows a block of the chain or a pruned one, and proves nothing.
    Harmless,
    /// The orderers have signed it, and the chain lacks it.
    Proof(Proof),
}

impl Offered {
    /// Judges a block's header and signatures. Those count under the newest config, as in
    /// [`weft_config::fork`]. They name no channel; the link does.
    ///
    /// # Errors
    /// [`StoreError`].
    pub fn judge(store: &ChainStore, newest: &Bundle, block: Block) -> Result<Self, StoreError> {
        let blocks = store.as_ref();
        let number_of = |hash: &[u8]| blocks.number_by_hash(hash).map_err(StoreError::Blocks);
        let Some(header) = &block.header else { return Ok(Self::Unlinked) };
        // Pruned blocks have no hashes here, and the search has to go on after them.
        if (1..=blocks.first_kept()).contains(&header.number) {
            return Ok(Self::Harmless);
        }
        if number_of(&header.previous_hash)?.is_none_or(|previous| previous + 1 != header.number) {
            return Ok(Self::Unlinked);
        }
        let first = store.offers_from()?.unwrap_or(store.height());
        let is_known = number_of(&header_hash(newest.suite(), header))?.is_some();
        if header.number < first || is_known || !is_signed(newest, &block) {
            return Ok(Self::Harmless);
        }
        let own = store.block(header.number)?.and_then(|own| own.header);
        Ok(match own.as_ref() == Some(header) {
            true => Self::Harmless,
            false => Self::Proof(Proof { header: header.clone(), is_contradicted: own.is_some() }),
        })
    }
}

/// Each signature costs a verification. One consenter may have left since.
fn is_signed(newest: &Bundle, block: &Block) -> bool {
    let most = newest.orderer().map_or(0, |orderer| orderer.consenters.len() + 1);
    metadata::signatures(block).is_ok_and(|all| all.signatures.len() <= most)
        && verify_signatures(newest, block, ValidAt::Issuance).is_ok()
}

impl Core {
    /// The chain may have grown since the block was judged, or a person may have given it up.
    pub(super) fn take_offer(&mut self, Proof { header, is_contradicted }: Proof) {
        let is_news = match &self.offered {
            None => is_contradicted || header.number == self.tip.height,
            Some((known, _)) => is_contradicted && header.number < known.number,
        };
        let is_given_up = self.offers_from.is_some_and(|first| header.number < first);
        if !is_news || is_given_up || self.join_block.is_some() {
            return;
        }
        warn!(channel = %self.channel, block = header.number, "a peer has offered a block");
        self.offered = Some((header, self.now.at));
        if self.is_suspended || is_contradicted {
            self.suspend();
        }
    }

    /// When an offered block should have come.
    pub(super) fn offer_due(&self) -> Option<Millis> {
        self.offered.as_ref().map(|(_, since)| since.plus(self.grace()))
    }

    pub(super) fn is_offer_overdue(&self) -> bool {
        self.offer_due().is_some_and(|due| due <= self.now.at)
    }

    /// Takes offers from the first block on that this node decides. Earlier ones may have been given up
    /// without it. A trusted leader has each block first, so it doubts its ledger at once.
    pub(super) fn watch_offers(&mut self) {
        if self.engine.is_some() && self.offers_from.is_none() {
            self.offers_from = Some(self.tip.height);
            self.effects.push(Effect::OffersFrom(self.tip.height));
        }
        let is_doubted = !self.is_byzantine() && (self.leading || self.is_offer_overdue());
        if is_doubted && !self.is_suspended && self.inquiry.later.is_none() {
            self.inquiry.later = self.offered.clone();
        }
    }
}
