//! What a run leaves to the supervisor besides proposals: the next phase of a rollover, and the restart
//! or removal of an orderer on which other owners count. These checks stop and start nothing.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use weft_model::NodeKind;
use weft_model::text::{escaped, report};
use weft_plan::Waiting;

use super::nodes::Node;
use super::progress::Progress;
use super::runner::Runner;

/// What has become possible, and what still waits.
#[derive(Debug, Default)]
pub(super) struct Deferred {
    /// The surplus orderers that no channel has as consenters any more.
    pub(super) retired: Vec<String>,
    /// Whether an orderer that has to restart can be spared.
    pub(super) may_restart: bool,
    pub(super) notes: Vec<Waiting>,
}

impl Runner {
    /// Checks each once. The next phase of a rollover is recorded, but no certificate follows it yet.
    pub(super) async fn check_deferred(&mut self) -> Deferred {
        let mut deferred = Deferred::default();
        if !self.has_deferred_work() {
            return deferred;
        }
        // The same lines come at every check.
        let collected = Arc::new(Collected::default());
        let progress = std::mem::replace(&mut self.progress, collected.clone());
        if self.has_due_phase()
            && let Err(error) = self.roll_over().await
        {
            self.note(&escaped(&report(&error)));
        }
        let needed = self.needed_surplus().await;
        for node in &self.leaving {
            // Orderers that do not answer show no channel that needs it.
            if !needed.contains(&node.name) && self.access.joined_channels(node).await.is_some() {
                deferred.retired.push(node.name.clone());
            }
        }
        let orderers: Vec<&Node> = self.nodes_of(NodeKind::Orderer).collect();
        for node in orderers {
            if self.needs_restart(node) && self.could_restart(node).await {
                deferred.may_restart = true;
            }
        }
        self.progress = progress;
        deferred.notes = collected.take();
        deferred
    }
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
