//! Runs of the manifest that a network was last brought up from, with a command's change of it.
//!
//! That manifest is read under the lock, so that no command overwrites the change of another.

use std::future::pending;
use std::path::Path;
use std::sync::Arc;

use futures::FutureExt as _;
use weft_api::DecisionSpec;
use weft_converge::Connections;
use weft_model::manifest::Manifest;
use weft_types::ChannelId;

use super::Runner;
use crate::directory::lock::Lock;
use crate::directory::state::State;
use crate::error::LocalError;
use crate::manifest::{decisions, read_manifest, recheck};
use crate::network::survey::lock_network;
use crate::network::{LocalNetwork, existing_state};
use crate::node_control::restore::Restore;
use crate::progress::Progress;
use crate::turns::logged::Logged;
use crate::turns::round::Round;
use crate::wait::unless;

impl Runner {
    /// As [`prepare`](Self::prepare) for the network in `directory`, with a change of the manifest
    /// that it was last brought up from.
    ///
    /// # Errors
    /// As [`prepare`](Self::prepare), and the errors of `change`.
    pub fn amend<E: From<LocalError>>(
        directory: &Path,
        weft: &Path,
        progress: Arc<dyn Progress>,
        change: impl FnOnce(&mut Manifest, &State) -> Result<(), E>,
    ) -> Result<Runner, E> {
        let (layout, lock) = lock_network(directory)?;
        let mut manifest = read_manifest(&[layout.manifest()])?.manifest;
        change(&mut manifest, &existing_state(&layout)?)?;
        let read = recheck(&manifest, &[layout.manifest()])?;
        Ok(Runner::reopen(LocalNetwork::recorded(&layout, &read, weft, progress)?, lock)?)
    }

    /// Adds a decision to a channel of the recorded manifest, and takes one turn. The supervisor does
    /// what that leaves, and keeps running meanwhile.
    ///
    /// # Errors
    /// [`LocalError`] for a decision that is invalid, which is not recorded; or for a failure of the
    /// turn, after which the decision stays.
    pub async fn decide(
        directory: &Path,
        weft: &Path,
        progress: Arc<dyn Progress>,
        channel: &ChannelId,
        decision: DecisionSpec,
    ) -> Result<(), LocalError> {
        let (layout, lock) = lock_network(directory)?;
        let mut manifest = read_manifest(&[layout.manifest()])?.manifest;
        let object = manifest.channels.iter_mut().find(|object| object.name == channel.as_str());
        let object = object.ok_or_else(|| LocalError::NoChannel { channel: channel.clone() })?;
        decisions::append(&mut object.spec.decisions, decision);
        let read = recheck(&manifest, &[layout.manifest()])?;
        let mut local = LocalNetwork::recorded(&layout, &read, weft, progress)?;
        local.lock = Some(lock);
        local.record_manifest()?;
        // The first admission makes a channel shared: from now on a copy of an orderer must be noticed.
        if local.nodes.iter().all(|node| local.is_running(&node.name)) {
            Restore::new(&mut local).resume_copies().await?;
        }
        if local.state.running_supervisor().is_none() {
            local.note("no supervisor runs, so nothing follows this decision: run `weft up`");
        }
        let mut round = Round::new(local, Connections::default(), Some(channel));
        let mut logged = Logged::default();
        let turn = round.take_turn(&mut logged, pending()).boxed();
        unless(turn, Lock::wanted(&layout)).await.transpose()?;
        round.into_failure().map_or(Ok(()), Err)
    }
}

#[cfg(test)]
#[path = "sharing_tests.rs"]
mod tests;
