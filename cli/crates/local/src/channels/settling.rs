//! A run on its channels: the driver's steps are repeated while a channel gets closer to the manifest.
//!
//! A channel of one owner has to get there. One with other owners may be left to them, with notes.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};
use weft_converge::Access;
use weft_converge::channel::{ChannelOutcome, ConfigState, FORKED, JOINING_BY_SNAPSHOT};
use weft_model::text::{counted, escaped, report};
use weft_model::{Channel, NodeKind};
use weft_plan::restore::{CONSENT_NEEDED, OUTDATED};

use super::agreement::Agreement;
use super::driver::{ChannelDriver, Opened, own_heights};
use super::standing::{ChannelFacts, FAULTS_IF_LASTING, Standing, explained, failure};
use crate::directory::state::State;
use crate::error::LocalError;
use crate::manifest::owners::has_other_owner;
use crate::network::LocalNetwork;
use crate::progress::Step;
use crate::wait::Patience;

/// How long a channel may take for one step towards what it should be, such as the election of a
/// leader or the next block of a node that catches up.
pub(super) const PATIENCE: Duration = Duration::from_secs(60);
/// The same on a channel with other owners. Their supervisors need a few turns to sign.
const SHARED_PATIENCE: Duration = Duration::from_secs(15);
/// The pause between two steps there, each of which asks the nodes of all owners.
pub(crate) const PAUSE: Duration = Duration::from_millis(300);
/// Channels that are worked on at once. Most of a channel's time is spent waiting for its nodes.
const AT_ONCE: usize = 16;

/// Brings channels to what the manifest says, several at a time. Reports and returns their results in
/// their order.
pub(crate) async fn settle_channels(
    local: &mut LocalNetwork,
    channels: &[Channel],
) -> Result<Vec<Result<ChannelFacts, LocalError>>, LocalError> {
    let recorded = local.state.channels.len();
    let access = local.ledger_access();
    let mut opened = Vec::new();
    for channel in channels {
        opened.push(ChannelDriver::open(local, &access, channel).await);
    }
    // Genesis blocks are recorded before any node joins with one.
    if local.state.channels.len() > recorded {
        local.state.save(&local.layout)?;
    }
    let state = Mutex::new(local.state.clone());
    let mut work = Vec::new();
    for (channel, opened) in channels.iter().zip(opened) {
        let settling = Settling { local, access: &access, channel, state: &state };
        work.push(async move {
            let subject = format!("channel {}", channel.id);
            let step = Step::begin(settling.local.progress.as_ref(), subject);
            (step, async { settling.settle(opened?).await }.await)
        });
    }
    let mut results = Vec::new();
    let mut settled = stream::iter(work).buffered(AT_ONCE);
    while let Some((step, result)) = settled.next().await {
        step.end(result.as_ref().map_or("not ready", |(summary, _)| summary.as_str()));
        results.push(result.map(|(_, facts)| facts));
    }
    drop(settled);
    local.state = state.into_inner();
    Ok(results)
}

/// Records the greatest height of each channel's peers.
pub(crate) async fn record_heights(local: &mut LocalNetwork) -> Result<(), LocalError> {
    let access = local.ledger_access();
    for channel in &local.network.channels {
        let peers = local.channel_peers(channel);
        let heights = Agreement::new(local, &access, channel).heights(&peers).await;
        let height = heights.into_iter().flatten().max().unwrap_or(0);
        local.state.record_height(&local.layout, &channel.id, height)?;
    }
    Ok(())
}

/// The time for what passes by itself on a shared channel.
pub(crate) fn brief_patience(local: &LocalNetwork) -> Patience {
    let limit = SHARED_PATIENCE + 2 * local.network.ordering.consensus.delay();
    Patience::new(if local.takes_turns { Duration::ZERO } else { limit })
}

/// One channel of a run.
struct Settling<'a> {
    local: &'a LocalNetwork,
    access: &'a Access,
    channel: &'a Channel,
    /// The network's record, in which all channels keep their heights.
    state: &'a Mutex<State>,
}

/// What the steps on a channel have done.
#[derive(Default)]
struct Done {
    sentences: Vec<String>,
    /// Orderers and peers that joined.
    joined: Vec<String>,
    has_added_marker: bool,
}

impl Settling<'_> {
    /// Returns the summary of the step, and how far the channel has come.
    async fn settle(&self, opened: Opened) -> Result<(String, ChannelFacts), LocalError> {
        let mut driver = match opened {
            Ok(driver) => driver,
            Err(waiting) => {
                self.note(&explained(&waiting).message);
                return Ok(("not joined yet".to_owned(), ChannelFacts::default()));
            }
        };
        let mut done = Done::default();
        let outcome = self.repeat(&mut driver, &mut done).await?;
        if self.has_other_owner() {
            return self.conclude_shared(&driver, outcome, done).await;
        }
        if let Some(what) = self.lacks(&outcome)? {
            return Err(self.unsettled(what));
        }
        for trouble in outcome.orderers.iter().chain(&outcome.addresses) {
            self.note(&trouble.message);
        }
        self.agreement().await_agreement(driver.genesis()).await?;
        Ok((done.counts(driver.is_new()), ChannelFacts::READY))
    }

    /// Takes steps until nothing passes by itself any more, or nothing has moved for too long.
    async fn repeat(
        &self,
        driver: &mut ChannelDriver,
        done: &mut Done,
    ) -> Result<ChannelOutcome, LocalError> {
        let mut is_shared = self.has_other_owner();
        let mut patience = if is_shared {
            brief_patience(self.local)
        } else {
            Patience::new(PATIENCE + 2 * self.access.delay())
        };
        let mut last_join = None;
        loop {
            let outcome = match driver.step(self.local, self.access).await {
                Ok(outcome) => outcome,
                Err(LocalError::Ledger(error)) if error.can_retry() => {
                    if patience.lasts().await {
                        continue;
                    }
                    return Err(self.unsettled(report(&error)));
                }
                Err(error) => return Err(error),
            };
            done.add(&outcome);
            let known_height = driver.known_height();
            self.state.lock().await.record_height(
                &self.local.layout,
                &self.channel.id,
                known_height,
            )?;
            // The ledger has turned out to have another owner, whose nodes the next step asks too.
            if !is_shared && self.has_other_owner() {
                is_shared = true;
                patience = brief_patience(self.local);
                continue;
            }
            let newest = outcome.heights.values().copied().fold(known_height, u64::max);
            for (node, height) in own_heights(self.local, &outcome) {
                patience.follow(node, height, newest);
            }
            // It tells the bytes that are written or read so far.
            let join = outcome.peers.clone().filter(|wait| wait.reason == JOINING_BY_SNAPSHOT);
            if !outcome.did.is_empty() || (join.is_some() && join != last_join) {
                patience.renew();
            }
            last_join = join.or(last_join);
            let may_pass = if is_shared {
                matches!(Standing::of(&outcome), Standing::Passing(_))
            } else {
                self.lacks(&outcome)?.is_some()
            };
            if !may_pass || !patience.lasts().await {
                return Ok(outcome);
            }
            if is_shared {
                sleep(PAUSE).await;
            }
        }
    }

    /// What a channel of one owner waits for; `None` when it is what it should be.
    fn lacks(&self, outcome: &ChannelOutcome) -> Result<Option<String>, LocalError> {
        let channel = self.channel.id.clone();
        let mut troubles = outcome.orderers.iter().chain(&outcome.peers);
        if let Some(fork) = troubles.find(|trouble| trouble.reason == FORKED) {
            return Err(LocalError::Apart { channel, what: fork.message.clone() });
        }
        match &outcome.config {
            ConfigState::InSync => {
                Ok(outcome.peers.as_ref().map(|waiting| waiting.message.clone()))
            }
            ConfigState::Waiting(waiting) if waiting.reason == CONSENT_NEEDED => {
                Err(self.unsettled(waiting.message.clone()))
            }
            ConfigState::Waiting(waiting) => Ok(Some(waiting.message.clone())),
            ConfigState::NeedsSignatures(needed) => Err(self.unsettled(needed.message.clone())),
            ConfigState::Refused(refused) => Err(LocalError::Refused {
                channel,
                reason: refused.reason,
                message: refused.message.clone(),
                folder: self.local.layout.root().to_owned(),
            }),
        }
    }

    /// Fails for what this owner has to fix, and notes the rest.
    async fn conclude_shared(
        &self,
        driver: &ChannelDriver,
        mut outcome: ChannelOutcome,
        mut done: Done,
    ) -> Result<(String, ChannelFacts), LocalError> {
        let standing = Standing::of(&outcome);
        match &standing {
            Standing::Failed(fault) => return Err(failure(self.channel, fault)),
            Standing::Passing(fault) if FAULTS_IF_LASTING.contains(&fault.reason) => {
                return Err(failure(self.channel, fault));
            }
            Standing::Passing(wait)
                if wait.reason == OUTDATED && !self.local.accept_loss_at.is_empty() =>
            {
                return Err(self.unsettled(format!(
                    "{}; your consent counts only for this run, so repeat the command later",
                    escaped(&wait.message)
                )));
            }
            _ => {}
        }
        // The run may yet approve a definition, so those are noted at its end.
        outcome.proposals.retain(|proposal| proposal.chaincode.is_none());
        let (facts, notes) = driver.assess(self.local, &outcome, &standing);
        for note in notes {
            self.note(&note.message);
        }
        if facts.serves && !facts.is_stalled {
            self.await_own_nodes(driver, &outcome).await?;
        }
        if standing != Standing::Settled {
            done.sentences.push("waits".to_owned());
        }
        Ok((done.story(), facts))
    }

    /// Waits briefly until the nodes here have the same blocks. Without the other owners' orderers
    /// they may not deliver any, so only different chains are a failure.
    async fn await_own_nodes(
        &self,
        driver: &ChannelDriver,
        outcome: &ChannelOutcome,
    ) -> Result<(), LocalError> {
        let mut nodes = self.local.channel_peers(self.channel);
        nodes.extend(self.local.nodes_of(NodeKind::Orderer));
        let have_joined = nodes.iter().all(|node| outcome.joined.contains(&node.name));
        if self.local.takes_turns || !have_joined {
            return Ok(());
        }
        match timeout(SHARED_PATIENCE, self.agreement().await_agreement(driver.genesis())).await {
            Ok(Ok(())) => {}
            Ok(Err(fork @ LocalError::Apart { .. })) => return Err(fork),
            Ok(Err(error)) => self.local.note(&escaped(&report(&error))),
            Err(_) => self.note("the nodes here are still catching up"),
        }
        Ok(())
    }

    fn has_other_owner(&self) -> bool {
        has_other_owner(&self.local.layout, self.channel)
    }

    fn agreement(&self) -> Agreement<'_> {
        Agreement::new(self.local, self.access, self.channel)
    }

    fn unsettled(&self, what: String) -> LocalError {
        LocalError::Channel { channel: self.channel.id.clone(), what }
    }

    fn note(&self, text: &str) {
        self.local.note(&format!("channel {}: {text}", self.channel.id));
    }
}

impl Done {
    fn add(&mut self, outcome: &ChannelOutcome) {
        self.sentences.extend(outcome.did.iter().cloned());
        self.joined.extend(outcome.newly_joined.iter().cloned());
        self.has_added_marker |= outcome.has_added_marker;
    }

    /// The summary for a channel of one owner, whose manifest says what has changed.
    fn counts(self, is_new: bool) -> String {
        let mut parts = Vec::from_iter(is_new.then(|| "genesis block made".to_owned()));
        if !self.joined.is_empty() {
            parts.push(format!("joined by {}", self.joined.join(", ")));
        }
        let updates = self.sentences.len() - self.joined.len();
        if updates > 0 {
            parts.push(counted(updates, "config update"));
        }
        parts.extend(self.has_added_marker.then(|| "added the marker WeftValidationV2".to_owned()));
        summary(&parts)
    }

    /// The summary for a shared channel, where the changes may be those of other owners.
    fn story(mut self) -> String {
        // One setting may take several updates, as the endpoints do while consenters change.
        let mut said = BTreeSet::new();
        self.sentences.retain(|sentence| said.insert(sentence.clone()));
        summary(&self.sentences)
    }
}

fn summary(parts: &[String]) -> String {
    if parts.is_empty() { "unchanged".to_owned() } else { parts.join("; ") }
}
