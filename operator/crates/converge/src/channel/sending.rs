//! A signed config update on its way to the orderers, until it is on the ledger.

use futures::stream::{FuturesUnordered, StreamExt};
use tokio::time::{Instant, sleep};
use weft_client::ClientError;
use weft_config::{Bundle, block};
use weft_model::text::report;
use weft_plan::Waiting;
use weft_protos::common::{Envelope, Status};

use super::newest::Current;
use super::progress::{Done, POLL, Progress, SETTLE};
use super::view::View;
use crate::node_ref::NodeRef;

/// The reason of a condition for an update that cannot be made.
pub(super) const UPDATE_REFUSED: &str = "UpdateRefused";

/// Sends the updates of one call.
pub(super) struct Sender<'r, 'a> {
    pub(super) view: &'r mut View<'a>,
    pub(super) done: &'r mut Done,
}

impl Sender<'_, '_> {
    /// Sends an update to the leader, or else to any orderer that accepts it, and polls for a
    /// moment until it is on the ledger. A leader that may lie could hold it back: then all get it at
    /// once, and replace one that does. All get it too while some were not asked yet, and may be silent.
    pub(super) async fn send(
        &mut self,
        bundle: &Bundle,
        envelope: Envelope,
        why: String,
    ) -> Progress {
        let unasked = self.view.unasked_orderers();
        let leader = self.view.seen.leader(self.view.id.as_str()).map(str::to_owned);
        let mut orderers: Vec<&NodeRef> =
            self.view.orderers().filter(|node| self.view.chain(node).is_some()).collect();
        orderers.sort_by_key(|node| Some(&node.name) != leader.as_ref());
        let is_byzantine = bundle.orderer().is_some_and(|group| group.consensus.bft().is_some());
        orderers.extend(&unasked);
        let at_once = if is_byzantine || !unasked.is_empty() { orderers.len().max(1) } else { 1 };
        let mut last = "no orderer has the channel".to_owned();
        for asked in orderers.chunks(at_once) {
            let errors = match self.send_to(asked, &envelope, bundle.sequence() + 1).await {
                Ok(true) => {
                    self.done.did.push(why);
                    return Progress::Changed;
                }
                Ok(false) => {
                    let message = "an update was sent and is not on the ledger yet";
                    return Waiting::new("ChangingConfig", message).into();
                }
                Err(errors) => errors,
            };
            if let Some(refusal) = errors.iter().find(|error| is_refusal(error)) {
                return self.after_refusal(bundle, report(refusal)).await;
            }
            last = errors.last().map_or(last, |error| report(error));
        }
        Waiting::new("OrderersNotReady", format!("no orderer accepts a config update: {last}"))
            .into()
    }

    /// Sends an update to these orderers at once. When the first one accepts it, polls for a moment
    /// whether it gets on the ledger. When none does, returns all their errors.
    async fn send_to(
        &self,
        orderers: &[&NodeRef],
        envelope: &Envelope,
        sequence: u64,
    ) -> Result<bool, Vec<ClientError>> {
        let each = orderers
            .iter()
            .map(|node| async move { (*node, self.broadcast(node, envelope).await) });
        let mut answers: FuturesUnordered<_> = each.collect();
        let mut errors = Vec::new();
        while let Some((node, answer)) = answers.next().await {
            let Err(error) = answer else {
                // The others get it meanwhile, and one that hangs delays nothing.
                let others = async {
                    while answers.next().await.is_some() {}
                    std::future::pending().await
                };
                return Ok(tokio::select! {
                    is_there = self.is_on_ledger(self.witness(node), sequence) => is_there,
                    never = others => never,
                });
            };
            errors.push(error);
        }
        Err(errors)
    }

    async fn broadcast(&self, node: &NodeRef, envelope: &Envelope) -> Result<(), ClientError> {
        let call =
            async { self.view.access.node_as(node, self.view.asking)?.broadcast(envelope).await };
        self.view.access.within_ordering(node, "a config update", call).await
    }

    /// Another party may have changed the config meanwhile; then the update is computed again.
    async fn after_refusal(&mut self, bundle: &Bundle, why: String) -> Progress {
        self.view.read().await;
        let moved = |current: &Current| current.bundle.sequence() != bundle.sequence();
        if self.view.current.as_ref().is_some_and(moved) {
            return Progress::Changed;
        }
        Waiting::new(UPDATE_REFUSED, format!("the orderers refuse a config update: {why}")).into()
    }

    /// The node that is polled for an update: the orderer that has accepted it, or the furthest node
    /// that has answered if that orderer was not asked yet.
    fn witness<'n>(&'n self, accepting: &'n NodeRef) -> &'n NodeRef {
        if self.view.chain(accepting).is_some() {
            return accepting;
        }
        let heights = self.view.seen.heights(self.view.id.as_str());
        let nodes = self.view.input.peers.iter().chain(self.view.input.orderers);
        nodes.max_by_key(|node| heights.get(&node.name)).unwrap_or(accepting)
    }

    async fn is_on_ledger(&self, node: &NodeRef, sequence: u64) -> bool {
        let deadline = Instant::now() + SETTLE + self.view.access.delay();
        while Instant::now() < deadline {
            if self.sequence_at(node).await.is_some_and(|at| at >= sequence) {
                return true;
            }
            sleep(POLL).await;
        }
        false
    }

    async fn sequence_at(&self, node: &NodeRef) -> Option<u64> {
        let asked = async { self.view.access.node(node)?.config_block(self.view.id).await };
        let newest = self.view.access.within(node, "the config", asked).await.ok()??;
        let (_, config) = block::config_from_block(&newest).ok()?;
        Some(config.sequence)
    }
}

/// Whether an orderer refused an envelope, rather than being unable to take it.
fn is_refusal(error: &ClientError) -> bool {
    matches!(error, ClientError::Broadcast { status: Status::BadRequest | Status::Forbidden, .. })
}
