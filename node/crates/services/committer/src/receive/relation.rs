//! Finds out whether this peer is ahead of all orderers, or refused by them.
//! [`weft_config::relation`] decides.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use weft_base::report;
use weft_blocking::blocking;
use weft_config::relation::{Answer, Refusal, refusal};
use weft_protos::orderer::seek_info::SeekErrorResponse;
use weft_types::seek::{Position, Seek};

use super::source::{BlockSource, ServerEndpoint, SourceError};
use crate::channel::{Channel, Relation};
use crate::metrics::field;

/// The longest wait for an answer.
const PATIENCE: Duration = Duration::from_secs(3);
/// A new leader writes the blocks of its log within this time, so a finding has to outlast it.
const CONFIRMATION: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(250);

/// The task that keeps one channel's [`Relation`] current.
pub(super) struct RelationWatch {
    pub(super) channel: Arc<Channel>,
    pub(super) source: Arc<dyn BlockSource>,
    /// The pause between two checks of an excluded peer.
    pub(super) recheck: Duration,
}

impl RelationWatch {
    /// Runs until it is dropped. `doubts` is notified when an orderer is shorter, or refuses the peer.
    pub(super) async fn run(self, doubts: &Notify) {
        // Submits must not wait for a task that has ended.
        let _settled = Settled(&self.channel);
        loop {
            match self.channel.relation().refusal() {
                None => doubts.notified().await,
                Some(Refusal::Ahead { .. }) => sleep(CONFIRMATION / 2).await,
                Some(Refusal::Excluded) => self.until_worth_asking().await,
            }
            let mut relation = self.ask().await;
            if self.channel.relation().refusal().is_none() {
                relation = self.confirmed(relation).await;
            }
            self.publish(relation).await;
        }
    }

    async fn until_worth_asking(&self) {
        let _ = timeout(self.recheck, self.channel.height_watch().changed()).await;
        sleep(PAUSE).await;
    }

    async fn confirmed(&self, mut relation: Relation) -> Relation {
        let deadline = tokio::time::Instant::now() + CONFIRMATION;
        while relation != Relation::Usual && tokio::time::Instant::now() < deadline {
            sleep(PAUSE).await;
            relation = self.ask().await;
        }
        relation
    }

    /// Asks all orderers. Their silence ends no refusal.
    async fn ask(&self) -> Relation {
        let height = self.channel.height();
        let bundle = self.channel.bundle();
        let known = self.channel.relation().refusal();
        let orderers = self.source.endpoints(&bundle);
        let mut asked: FuturesUnordered<_> = orderers.iter().map(|one| self.answer(one)).collect();
        let mut answers = BTreeMap::new();
        while let Some(answer) = asked.next().await {
            let Some((address, answer)) = answer else { continue };
            match answer {
                // Only an exclusion is left to find, which keeps no submit waiting.
                Answer::Height(theirs) if theirs >= height => self.set_unsure(false),
                Answer::Height(_) if answers.is_empty() => self.set_unsure(true),
                Answer::Height(_) | Answer::Forbidden => {}
            }
            answers.insert(address, answer);
        }
        let is_served = answers.values().any(|answer| *answer != Answer::Forbidden);
        let found = refusal(&bundle, height, &answers).or(known.filter(|_| !is_served));
        found.map_or(Relation::Usual, Relation::Broken)
    }

    fn set_unsure(&self, is_unsure: bool) {
        if self.channel.relation().refusal().is_none() {
            self.channel.set_relation(if is_unsure { Relation::Unsure } else { Relation::Usual });
        }
    }

    async fn answer(&self, orderer: &ServerEndpoint) -> Option<(String, Answer)> {
        let seek =
            Seek { error_response: SeekErrorResponse::Strict, ..Seek::header(Position::Newest) };
        let read =
            async { self.source.open(self.channel.id(), orderer, seek).await.ok()?.next().await };
        let answer = match timeout(PATIENCE, read).await.ok()?? {
            Ok(newest) => Answer::Height(newest.header?.number.saturating_add(1)),
            Err(SourceError::Forbidden(_)) => {
                let asked = timeout(PATIENCE, self.source.disowns(self.channel.id(), orderer));
                asked.await.ok()?.then_some(Answer::Forbidden)?
            }
            Err(_) => return None,
        };
        Some((orderer.address.clone(), answer))
    }

    async fn publish(&self, relation: Relation) {
        let channel = self.channel.id();
        match (self.channel.relation().refusal(), relation.refusal()) {
            (None, Some(reason)) => {
                tracing::error!({ field::CHANNEL } = %channel, %reason, "refuses calls");
            }
            (Some(_), None) => tracing::info!({ field::CHANNEL } = %channel, "takes calls again"),
            _ => {}
        }
        self.channel.set_relation(relation);
        if let Err(error) = blocking(|| relation.store(self.channel.ledger())).await {
            let error = report(&error);
            tracing::warn!({ field::CHANNEL } = %channel, error, "failed to store an exclusion");
        }
    }
}

struct Settled<'a>(&'a Channel);

impl Drop for Settled<'_> {
    fn drop(&mut self) {
        if self.0.relation() == Relation::Unsure {
            self.0.set_relation(Relation::Usual);
        }
    }
}
