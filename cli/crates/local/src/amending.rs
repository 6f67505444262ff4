//! Runs of the manifest that a network was last brought up from, with a command's change of it.
//!
//! That manifest is read under the lock, so that no command overwrites the change of another.

use std::future::pending;
use std::path::Path;
use std::sync::Arc;

use futures::FutureExt as _;
use weft_api::DecisionSpec;
use weft_converge::Connections;
use weft_model::manifest::{Manifest, Reading};
use weft_types::ChannelId;

use super::decisions;
use super::error::LocalError;
use super::files;
use super::layout::Layout;
use super::lock::Lock;
use super::manifest::{LocalManifest, read_manifest, recheck};
use super::progress::Progress;
use super::runner::{Deploy, Runner, UpOptions, absolute};
use super::state::State;
use super::turn::{Logged, Round};
use super::wait::unless;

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
        Ok(Self::recorded(&layout, &read, weft, progress)?.reopen(lock)?)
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
        let mut runner = Self::recorded(&layout, &read, weft, progress)?;
        runner.lock = Some(lock);
        runner.record_manifest()?;
        // The first admission makes a channel shared: from now on a copy of an orderer must be noticed.
        if runner.nodes.iter().all(|node| runner.is_running(&node.name)) {
            runner.resume_copies(&[]).await?;
        }
        if runner.state.running_supervisor().is_none() {
            runner.note("no supervisor runs, so nothing follows this decision: run `weft up`");
        }
        let mut round = Round::new(runner, Connections::default(), Some(channel));
        let mut logged = Logged::default();
        let turn = round.take_turn(&mut logged, pending()).boxed();
        unless(turn, Lock::wanted(&layout)).await.transpose()?;
        round.into_failure().map_or(Ok(()), Err)
    }

    /// A runner of the recorded manifest, or of a change of it, that can only plan so far.
    pub(super) fn recorded(
        layout: &Layout,
        read: &LocalManifest,
        weft: &Path,
        progress: Arc<dyn Progress>,
    ) -> Result<Runner, LocalError> {
        let options = UpOptions {
            manifest: vec![layout.manifest()],
            manifest_folder: Some(existing_state(layout)?.manifest_folder),
            folder: layout.root().to_owned(),
            weft: weft.to_owned(),
        };
        Self::draft(read, &options, progress, Deploy::Unchanged)
    }

    /// Makes such a runner ready to bring the network up.
    pub(super) fn reopen(mut self, lock: Lock) -> Result<Runner, LocalError> {
        self.lock = Some(lock);
        // A renewal or a revocation is never taken back.
        Ok(Runner { earlier: None, ..self.open(&[])? })
    }

    /// Adds the recorded decisions that the manifest lacks.
    pub(super) fn keep_decisions(&mut self) -> Result<(), LocalError> {
        let text = files::read(&self.layout.manifest())?.unwrap_or_default();
        // Most manifests have none, and are spared the parsing.
        if !String::from_utf8_lossy(&text).contains("decisions") {
            return Ok(());
        }
        let mut recorded = Reading::default();
        // A manifest that this version cannot read has no decisions to keep.
        let _ = recorded.add(&text);
        let mut manifest = self.manifest.clone();
        decisions::keep_recorded(&mut manifest, &recorded.manifest);
        if manifest != self.manifest {
            let read = recheck(&manifest, &[self.layout.manifest()])?;
            self.network = read.network;
            self.manifest = read.manifest;
        }
        Ok(())
    }
}

pub(super) fn lock_network(directory: &Path) -> Result<(Layout, Lock), LocalError> {
    let layout = Layout::new(absolute(directory)?);
    // Read before the lock file is created: any other directory must stay untouched.
    if State::load(&layout)?.is_none() {
        return Err(LocalError::NoNetwork { folder: directory.to_owned() });
    }
    let lock = Lock::take(&layout)?;
    Ok((layout, lock))
}

fn existing_state(layout: &Layout) -> Result<State, LocalError> {
    State::load(layout)?.ok_or_else(|| LocalError::NoNetwork { folder: layout.root().to_owned() })
}

#[cfg(test)]
#[path = "sharing_tests.rs"]
mod tests;
