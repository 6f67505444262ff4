//! The chaincodes that this peer can endorse, as gossip announces them.

use std::sync::Arc;

use weft_committer::Channel;
use weft_endorsing::lifecycle::Sources;
use weft_validation::lifecycle;

use crate::gossip::LocalChaincodes;

/// The chaincodes whose definition the organization has approved and whose package is installed.
pub(super) struct Runnable(pub(super) Arc<Sources>);

impl LocalChaincodes for Runnable {
    fn chaincodes(&self, channel: &Channel) -> Vec<(String, i64)> {
        let state = channel.ledger().state();
        let defined = match lifecycle::definitions(&state) {
            Ok(defined) => defined,
            Err(error) => {
                tracing::error!(channel = %channel.id(), %error, "failed to read chaincode definitions");
                return Vec::new();
            }
        };
        let endorsable = defined.into_iter().filter(|definition| {
            let (name, sequence) = (&definition.name, definition.sequence);
            self.0.endorsable(channel.id(), &state, name, sequence).is_ok()
        });
        endorsable.map(|definition| (definition.name, definition.sequence)).collect()
    }
}
