//! Compares a channel's ledger with the orderers', and marks the channel while it has forked.
//!
//! The stream of blocks cannot show a fork alone: it stays silent while the orderers are shorter than
//! this peer, and a block that names another predecessor may be of another channel. So every orderer
//! that the receiver turns to is asked for its headers, and now and then another one. Peers are never
//! asked. [`weft_config::fork`] says what counts as proof.
//!
//! The mark outlasts a restart. It ends when no orderer shows the other branch and one of them has this
//! peer's.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::join_all;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};
use weft_base::report;
use weft_blocking::blocking;
use weft_config::Bundle;
use weft_config::fork::{Divergence, Link};
use weft_types::BlockNumber;
use weft_types::seek::{Position, Seek};

use super::offer;
use super::source::{BlockSource, ServerEndpoint, SourceError};
use crate::channel::{Channel, Fork};
use crate::metrics::{CommitMetrics, field};

/// How often an orderer is compared without a reason.
const AUDIT_INTERVAL: Duration = Duration::from_secs(30);
/// Longest wait for one header.
const HEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// The task that looks for forks of one channel.
pub(super) struct ForkWatch {
    pub(super) channel: Arc<Channel>,
    pub(super) source: Arc<dyn BlockSource>,
    pub(super) metrics: Option<CommitMetrics>,
    /// The longest pause between two comparisons of a forked channel.
    pub(super) recheck: Duration,
}

/// An orderer's ledger, compared with this peer's.
enum Compared {
    /// It does not answer, has no block in common with this peer, or its block proves nothing.
    Unknown,
    /// It does not count this peer among the channel's readers.
    Forbidden,
    /// It has the same blocks up to this one.
    Same(BlockNumber),
    /// It has proof of a fork.
    Proven(Fork),
    /// It has signed another block in place of the first that this peer keeps. Without a common
    /// predecessor, that block may be of another channel.
    Claimed(Fork),
}

impl ForkWatch {
    /// Runs until it is dropped. `opened` has the address of the last stream that the receiver opened.
    /// `doubts` is notified when an orderer is shorter than this peer, or refuses it.
    pub(super) async fn run(self, mut opened: watch::Receiver<String>, doubts: &Notify) {
        self.set_gauge(self.channel.fork().is_some());
        for turn in 0_usize.. {
            let is_forked = self.channel.fork().is_some();
            let is_broken = is_forked || self.channel.relation().refusal().is_some();
            let pause = if is_broken { self.recheck } else { AUDIT_INTERVAL };
            let address = tokio::select! {
                Ok(()) = opened.changed() => Some(opened.borrow_and_update().clone()),
                () = sleep(pause) => None,
            };
            if is_forked {
                self.compare_all().await;
                continue;
            }
            let height = self.channel.height();
            match self.compare_one(address, turn).await {
                Compared::Proven(_) | Compared::Claimed(_) => self.compare_all().await,
                Compared::Same(number) if number + 1 < height => doubts.notify_one(),
                Compared::Forbidden => {
                    doubts.notify_one();
                    offer::to_all(&self.channel, &*self.source).await;
                }
                Compared::Same(_) | Compared::Unknown => {}
            }
        }
    }

    /// Compares the orderer at this address, or else the one whose turn it is.
    async fn compare_one(&self, address: Option<String>, turn: usize) -> Compared {
        let bundle = self.channel.bundle();
        let orderers = self.source.endpoints(&bundle);
        let named = orderers.iter().find(|orderer| Some(&orderer.address) == address.as_ref());
        match named.or(orderers.get(turn % orderers.len().max(1))) {
            Some(orderer) => self.compare(&bundle, orderer).await,
            None => Compared::Unknown,
        }
    }

    async fn compare_all(&self) {
        let bundle = self.channel.bundle();
        let orderers = self.source.endpoints(&bundle);
        let asked: Vec<_> = orderers.iter().map(|orderer| self.compare(&bundle, orderer)).collect();
        let compared = join_all(asked).await;
        let known = self.channel.fork();
        let fork = conclude(compared, byzantine_limit(&bundle), known.as_deref());
        let channel = self.channel.id();
        match (&known, &fork) {
            (None, Some(fork)) => {
                tracing::error!({ field::CHANNEL } = %channel, reason = %fork, "found a fork");
            }
            (Some(_), None) => {
                tracing::info!({ field::CHANNEL } = %channel, "the orderers have this ledger again");
            }
            _ => {}
        }
        // A full disk must not keep the peer endorsing. The next comparison stores the fork again.
        if let Err(error) = blocking(|| Fork::store(fork.as_ref(), self.channel.ledger())).await {
            let error = report(&error);
            tracing::warn!({ field::CHANNEL } = %channel, error, "failed to store the fork's state");
        }
        self.set_gauge(fork.is_some());
        self.channel.set_fork(fork);
    }

    async fn compare(&self, bundle: &Bundle, orderer: &ServerEndpoint) -> Compared {
        let newest = match self.first_link(orderer, Seek::headers()).await {
            Some(Ok(newest)) => newest,
            Some(Err(SourceError::Forbidden(_))) => return Compared::Forbidden,
            Some(Err(_)) | None => return Compared::Unknown,
        };
        let Some((own, other)) = self.newest_in_common(orderer, newest).await else {
            return Compared::Unknown;
        };
        let number = own.number();
        let Some(mut divergence) = Divergence::between(own, other) else {
            return Compared::Same(number);
        };
        while let Some(number) = divergence.wanted() {
            let own = self.own_link(number).await;
            let other = match own {
                Some(_) => self.link_at(orderer, number).await,
                None => None,
            };
            divergence.narrow(own, other);
        }
        let fork = Fork { block: divergence.number(), orderer: orderer.address.clone() };
        let is_first_kept = fork.block <= self.channel.ledger().blocks().first_kept();
        if divergence.is_proof(bundle) {
            Compared::Proven(fork)
        } else if is_first_kept && divergence.is_signed(bundle) {
            Compared::Claimed(fork)
        } else {
            Compared::Unknown
        }
    }

    /// This peer's and an orderer's block at the end of the shorter ledger.
    async fn newest_in_common(
        &self,
        orderer: &ServerEndpoint,
        other: Link,
    ) -> Option<(Link, Link)> {
        let own = Link::newest(self.channel.ledger().info())?;
        if own.number() < other.number() {
            let other = self.link_at(orderer, own.number()).await?;
            return Some((own, other));
        }
        if own.number() > other.number() {
            return Some((self.own_link(other.number()).await?, other));
        }
        Some((own, other))
    }

    /// Archived blocks are not read: an orderer must not be able to cause downloads.
    async fn own_link(&self, number: BlockNumber) -> Option<Link> {
        let blocks = self.channel.ledger().blocks();
        if number < blocks.first_kept() {
            return None;
        }
        let block = blocking(|| blocks.block(number)).await.ok()??;
        Link::of(blocks.suite(), block)
    }

    async fn link_at(&self, orderer: &ServerEndpoint, number: BlockNumber) -> Option<Link> {
        let link = self.first_link(orderer, Seek::header(Position::Block(number))).await?.ok()?;
        (link.number() == number).then_some(link)
    }

    async fn first_link(
        &self,
        orderer: &ServerEndpoint,
        seek: Seek,
    ) -> Option<Result<Link, SourceError>> {
        let read =
            async { self.source.open(self.channel.id(), orderer, seek).await.ok()?.next().await };
        let header = timeout(HEADER_TIMEOUT, read).await.ok()??;
        header.map(|header| Link::of(self.channel.ledger().suite(), header)).transpose()
    }

    fn set_gauge(&self, is_forked: bool) {
        if let Some(metrics) = &self.metrics {
            metrics.forked(self.channel.id(), is_forked);
        }
    }
}

/// How many of a channel's orderers may be Byzantine.
fn byzantine_limit(bundle: &Bundle) -> usize {
    let bft = bundle.orderer().filter(|orderer| orderer.consensus.bft().is_some());
    bft.map_or(0, |orderer| orderer.consenters.len().saturating_sub(1) / 3)
}

/// The channel's fork after all orderers were compared. Mere claims count only if an honest orderer is
/// among them and no orderer contradicts them. Silence ends no `known` fork.
fn conclude(compared: Vec<Compared>, byzantine: usize, known: Option<&Fork>) -> Option<Fork> {
    let mut claims = Vec::new();
    let mut confirmed = None;
    for result in compared {
        match result {
            Compared::Proven(fork) => return Some(fork),
            Compared::Claimed(fork) => claims.push(fork),
            Compared::Same(number) => confirmed = confirmed.max(Some(number)),
            Compared::Forbidden | Compared::Unknown => {}
        }
    }
    let claimed = claims.into_iter().nth(byzantine);
    claimed.or_else(|| known.cloned()).filter(|fork| confirmed < Some(fork.block))
}

#[cfg(test)]
mod tests {
    use super::Compared::{Claimed, Proven, Same, Unknown};
    use super::*;

    fn at(block: BlockNumber) -> Fork {
        Fork { block, orderer: "orderer0:7050".to_owned() }
    }

    #[test]
    fn one_proof_is_enough_and_one_claim_of_a_bft_orderer_is_not() {
        assert_eq!(conclude(vec![Same(9), Proven(at(5))], 1, None), Some(at(5)));
        assert_eq!(conclude(vec![Claimed(at(5)), Unknown], 1, None), None);
        assert_eq!(conclude(vec![Claimed(at(5)), Claimed(at(5))], 1, None), Some(at(5)));
        assert_eq!(conclude(vec![Claimed(at(5)), Unknown], 0, None), Some(at(5)));
        assert_eq!(conclude(vec![Claimed(at(5)), Same(9)], 0, None), None);
    }

    #[test]
    fn a_fork_lasts_until_an_orderer_has_this_peers_branch() {
        let known = at(5);
        assert_eq!(conclude(vec![Unknown, Same(4)], 0, Some(&known)), Some(at(5)));
        assert_eq!(conclude(vec![Unknown, Same(5)], 0, Some(&known)), None);
    }
}
