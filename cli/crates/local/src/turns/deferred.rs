//! What a run leaves to the supervisor besides proposals: the next phase of a rollover, and the restart
//! or removal of an orderer on which other owners count. These checks stop and start nothing.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use weft_model::NodeKind;
use weft_model::text::{escaped, report};
use weft_plan::Waiting;

use crate::channels::orderer_keys::can_continue;
use crate::network::LocalNetwork;
use crate::node_control::restarts::Restarts;
use crate::node_control::rollover::{awaiting_keys, has_due_phase, roll_over};
use crate::nodes::Node;
use crate::progress::Progress;

/// What has become possible, and what still waits.
#[derive(Debug, Default)]
pub(crate) struct Deferred {
    /// The surplus orderers that no channel has as consenters any more.
    pub(crate) retired: Vec<String>,
    /// Whether an orderer that has to restart can be spared, or one can get its new keys.
    pub(crate) may_restart: bool,
    pub(crate) notes: Vec<Waiting>,
}

/// Checks each once. The next phase of a rollover is recorded, but no certificate follows it yet.
pub(crate) async fn check_deferred(local: &mut LocalNetwork) -> Deferred {
    let mut deferred = Deferred::default();
    if !has_deferred_work(local) {
        return deferred;
    }
    // The same lines come at every check.
    let collected = Arc::new(Collected::default());
    let progress = std::mem::replace(&mut local.progress, collected.clone());
    if has_due_phase(local)
        && let Err(error) = roll_over(local).await
    {
        local.note(&escaped(&report(&error)));
    }
    let needed = Restarts::new(local).needed_surplus().await;
    for node in &local.leaving {
        // Orderers that do not answer show no channel that needs it.
        if !needed.contains(&node.name) && local.access.joined_channels(node).await.is_some() {
            deferred.retired.push(node.name.clone());
        }
    }
    let orderers: Vec<&Node> = local.nodes_of(NodeKind::Orderer).collect();
    for node in orderers {
        if Restarts::new(local).needs_restart(node)
            && Restarts::new(local).could_restart(node).await
        {
            deferred.may_restart = true;
        }
    }
    deferred.may_restart |= can_continue(local).await;
    local.progress = progress;
    deferred.notes = collected.take();
    deferred
}

/// Whether an earlier run has left work to a later one: the next phase of a rollover, or the
/// restart or removal of an orderer. It asks no node.
pub(crate) fn has_deferred_work(local: &LocalNetwork) -> bool {
    let mut orderers = local.nodes_of(NodeKind::Orderer);
    has_due_phase(local)
        || awaiting_keys(local).is_ok_and(|node| node.is_some())
        || local.leaving.iter().any(|node| local.is_running(&node.name))
        || orderers.any(|node| Restarts::new(local).needs_restart(node))
}

#[derive(Default)]
struct Collected(Mutex<Vec<Waiting>>);

impl Collected {
    fn take(&self) -> Vec<Waiting> {
        let mut notes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        std::mem::take(&mut *notes)
    }
}

impl Progress for Collected {
    fn done(&self, subject: &str, outcome: &str, _took: Duration) {
        self.note(&format!("{subject}: {outcome}"));
    }

    fn note(&self, text: &str) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(Waiting::new("Deferred", text));
    }
}
