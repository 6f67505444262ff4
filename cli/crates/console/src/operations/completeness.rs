//! No answer passes a part of the ledger off as the whole. The index may be of another ledger, lag, or
//! have gaps; an answer that this may change is an error, unless the caller accepts a partial one.

use std::time::{Duration, Instant};

use serde::Serialize;
use weft_index::read::{Gap, Page};
use weft_index::{IndexError, Position, Reader};

use super::parameters::Answer;
use crate::channel::{NodeKind, NodeStatus};
use crate::network::within;
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

/// How long a request waits for an index that lacks the newest blocks, and how long a page does.
const REQUEST_PATIENCE: Duration = Duration::from_secs(3);
const PAGE_PATIENCE: Duration = Duration::from_millis(500);
/// An index that lacks more blocks is not waited for.
const NEAR_BLOCKS: u64 = 200;
const SURVEY_TIMEOUT: Duration = Duration::from_secs(12);
const PEER_TIMEOUT: Duration = Duration::from_secs(1);

/// What the index lacks of the peers' ledger.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Shortfall {
    pub is_other_ledger: bool,
    pub blocks_behind: u64,
    pub gaps: Vec<Gap>,
}

impl Shortfall {
    pub(crate) fn is_none(&self) -> bool {
        self.problem().is_none()
    }

    /// The error of an answer that needs the whole ledger.
    pub(crate) fn problem(&self) -> Option<Problem> {
        if self.is_other_ledger {
            let detail = "the peers have another ledger than the index: start the console with \
                replaceOtherLedger, or add partial=true for the old ledger's data";
            return Some(Problem::new(Kind::OtherLedger, detail));
        }
        if self.blocks_behind > 0 {
            let detail = format!(
                "the index lacks the newest {} blocks: try again later, or add partial=true",
                self.blocks_behind
            );
            return Some(Problem::new(Kind::Incomplete, detail));
        }
        self.gaps.first().map(of_gap)
    }
}

fn of_gap(Gap { first_block, last_block }: &Gap) -> Problem {
    let detail = format!(
        "no node has given blocks {first_block} to {last_block}, which may change the answer: ask \
         the contract, or add partial=true"
    );
    Problem::new(Kind::Incomplete, detail)
}

impl Scope {
    /// Queries the channel's index, once it has the blocks that the peers are known to have.
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Reader<'_>) -> Result<T, IndexError> + Send + 'static,
    ) -> Answer<T> {
        if !self.is_partial
            && let Some(problem) = self.shortfall_at_end(REQUEST_PATIENCE).await.problem()
        {
            return Err(problem);
        }
        self.read_unchecked(work).await
    }

    /// The same for a query that may find nothing. It may be of a block that was committed a moment
    /// ago, so a peer is then asked for its height, and the query runs again.
    pub(crate) async fn find<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Reader<'_>) -> Result<Option<T>, IndexError> + Clone + Send + 'static,
    ) -> Answer<Option<T>> {
        let indexed = self.channel.height();
        if let Some(found) = self.read(work.clone()).await? {
            return Ok(Some(found));
        }
        self.await_newest().await;
        if self.channel.height() == indexed && self.channel.ledger_height() <= indexed {
            return Ok(None);
        }
        self.read(work).await
    }

    /// The error for something that the index does not have: 404 only if it has the whole ledger.
    pub(crate) async fn missing(&self, what: &str) -> Problem {
        match self.shortfall().await {
            Ok(shortfall) => shortfall.problem().unwrap_or_else(|| Problem::not_found(what)),
            Err(problem) => problem,
        }
    }

    pub(crate) async fn shortfall(&self) -> Answer<Shortfall> {
        let at_end = self.shortfall_at_end(PAGE_PATIENCE).await;
        Ok(Shortfall { gaps: self.read_unchecked(|reader| reader.gaps()).await?, ..at_end })
    }

    /// Fails for a gap that may change the answer, unless the caller accepts a partial one.
    pub(crate) fn allow_gap(&self, gap: Option<Gap>) -> Answer<()> {
        gap.filter(|_| !self.is_partial).map_or(Ok(()), |gap| Err(of_gap(&gap)))
    }

    /// The same for a gap that may hide the config that was in force after a block.
    pub(crate) async fn allow_config_gap(&self, block: u64) -> Answer<()> {
        self.allow_gap(self.read(move |reader| reader.config_gap(block)).await?)
    }

    /// Ends a page of a list, newest first, before the first gap that it reaches. `cursor` began it,
    /// and `place` gives an item's block and the cursor after it.
    pub(crate) fn end_at_gap<T>(
        &self,
        (page, gaps): (Page<T>, Vec<Gap>),
        cursor: Option<&str>,
        place: impl Fn(&T) -> (u64, String),
    ) -> Answer<Page<T>> {
        if self.is_partial {
            return Ok(page);
        }
        let block_of = |cursor: &str| {
            cursor.parse().ok().or_else(|| cursor.parse::<Position>().ok().map(|at| at.block))
        };
        before_gap(page, &gaps, cursor.and_then(block_of), place).map_err(|gap| of_gap(&gap))
    }

    /// Learns the height that a peer has now, and waits a moment for the index to reach it.
    pub(crate) async fn await_newest(&self) {
        let peers = self.channel.peers(&self.network, true);
        let Some(peer) = peers.first().and_then(|node| self.network.reader.peer(node)) else {
            return;
        };
        if let Ok(info) =
            within(PEER_TIMEOUT, peer.address(), peer.chain_info(&self.channel.id)).await
        {
            self.channel.note_ledger_height(info.height);
            self.shortfall_at_end(PAGE_PATIENCE).await;
        }
    }

    /// The first block that is committed from now on, however far the index is.
    pub(crate) async fn next_block(&self) -> u64 {
        self.await_newest().await;
        match *self.channel.is_other_ledger.borrow() {
            true => self.channel.ledger_height(),
            false => self.channel.height().max(self.channel.ledger_height()),
        }
    }

    /// Whether all peers and orderers of the profile answer now, and none has reached a block.
    pub(crate) async fn no_node_has(&self, block: u64) -> bool {
        let asked_at = Some(Instant::now());
        let mut surveys = self.channel.survey.subscribe();
        let fresh = surveys.wait_for(|survey| {
            self.channel.viewed.notify_one();
            survey.as_ref().is_some_and(|survey| survey.started > asked_at)
        });
        let has_survey = tokio::time::timeout(SURVEY_TIMEOUT, fresh).await.is_ok();
        let survey = self.channel.survey();
        let lacks =
            |node: &NodeStatus| node.answers() && node.height.is_some_and(|height| height <= block);
        let mut asked = survey.nodes.iter().filter(|node| node.is_asked);
        has_survey && asked.clone().any(|node| node.kind == NodeKind::Orderer) && asked.all(lacks)
    }

    /// Without the gaps.
    async fn shortfall_at_end(&self, patience: Duration) -> Shortfall {
        if *self.channel.is_other_ledger.borrow() {
            return Shortfall { is_other_ledger: true, ..Shortfall::default() };
        }
        let wanted = self.channel.ledger_height();
        let behind = || wanted.saturating_sub(self.channel.height());
        if (1..=NEAR_BLOCKS).contains(&behind()) {
            let mut heights = self.channel.height.subscribe();
            let _ =
                tokio::time::timeout(patience, heights.wait_for(|height| *height >= wanted)).await;
        }
        let is_other_ledger = *self.channel.is_other_ledger.borrow();
        Shortfall { is_other_ledger, blocks_behind: behind(), gaps: Vec::new() }
    }
}

/// The items above the newest gap below `start_block`; that gap, if there are none.
fn before_gap<T>(
    mut page: Page<T>,
    gaps: &[Gap],
    start_block: Option<u64>,
    place: impl Fn(&T) -> (u64, String),
) -> Result<Page<T>, Gap> {
    let ahead = gaps.iter().filter(|gap| start_block.is_none_or(|start| gap.first_block < start));
    let Some(gap) = ahead.max_by_key(|gap| gap.last_block) else { return Ok(page) };
    page.items.retain(|item| place(item).0 > gap.last_block);
    page.next = Some(page.items.last().map(|last| place(last).1).ok_or(*gap)?);
    Ok(page)
}

#[cfg(test)]
mod tests {
    use super::*;

    const GAPS: [Gap; 2] =
        [Gap { first_block: 0, last_block: 1 }, Gap { first_block: 4, last_block: 6 }];

    fn cut(
        items: &[u64],
        gaps: &[Gap],
        start: Option<u64>,
    ) -> Result<(Vec<u64>, Option<String>), Gap> {
        let page = Page { items: items.to_vec(), next: None };
        let page = before_gap(page, gaps, start, |block| (*block, block.to_string()))?;
        Ok((page.items, page.next))
    }

    #[test]
    fn a_list_stops_before_a_gap_and_never_claims_to_end_there() {
        let above = Ok((vec![8, 7], Some("7".to_owned())));
        assert_eq!(cut(&[8, 7, 3, 2], &GAPS, None), above);
        assert_eq!(cut(&[8, 7], &GAPS, Some(9)), above);
        assert_eq!(cut(&[3, 2], &GAPS, Some(7)), Err(GAPS[1]));
        assert_eq!(cut(&[3, 2], &GAPS, Some(4)), Ok((vec![3, 2], Some("2".to_owned()))));
        assert_eq!(cut(&[], &GAPS, Some(2)), Err(GAPS[0]));
        assert_eq!(cut(&[3, 2], &GAPS[1..], Some(4)), Ok((vec![3, 2], None)));
    }
}
