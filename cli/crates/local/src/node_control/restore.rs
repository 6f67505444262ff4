//! Orderers whose data was put back from a copy, in channels that other owners share.
//!
//! Such an orderer has forgotten its later votes and blocks. Started as it is, it would order other
//! blocks than the partners have. So before it starts, each of its ledgers either gets the later blocks
//! or is set aside, as [`weft_plan::restore`] decides for clusters too. While other members do not answer,
//! it starts suspended, and the channel's driver takes that decision later.
//!
//! A [`marker`] shows a copy. A snapshot of the file system keeps the marker intact; then only the
//! others' later blocks can show it. Every orderer has a marker, because a partner may be admitted after
//! the copy was made. Without any [`Signs`] of other owners, a copy starts as it is.

mod ledger;
pub(crate) mod marker;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Write as _;
use std::time::Duration;

use futures::TryStreamExt as _;
use futures::future::join_all;
use prost::Message as _;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};
use weft_converge::NodeRef;
use weft_converge::observe::observe;
use weft_converge::restore::{Restoring, Survey};
use weft_crypto::Certificate;
use weft_model::text::{counted, report};
use weft_model::{Channel, NodeKind};
use weft_plan::facts::Observation;
use weft_plan::restore::{
    ChainEnd, Loss, Obstacle, Others, Owner, Restart, Signs, check_founding, decide,
};
use weft_types::ChannelId;

use self::ledger::Ledger;
use self::marker::Marker;
use super::starting::{await_ready, start_node};
use crate::directory::layout::ORDERING;
use crate::directory::records;
use crate::error::LocalError;
use crate::files::{self, FileError};
use crate::network::LocalNetwork;
use crate::nodes::{Node, node_ref};

/// How a person accepts a loss.
const CONSENT: &str = "`weft up --accept-loss-at MSPID`";
/// The file in the network's directory that contains the later blocks until the orderers have them.
const LATER_BLOCKS: &str = "later-blocks";
/// How long another owner's leader may take to notice that it has no quorum.
const LEADER_WAIT: Duration = Duration::from_secs(30);
/// How often it is asked meanwhile.
const POLL: Duration = Duration::from_millis(500);

/// A ledger with the end of its chain.
type Found<'a> = (Ledger<'a>, ChainEnd);

/// The return of orderers whose data may be a copy.
pub(crate) struct Restore<'a> {
    local: &'a mut LocalNetwork,
}

impl<'a> Restore<'a> {
    pub(crate) fn new(local: &'a mut LocalNetwork) -> Self {
        Self { local }
    }

    /// Makes the orderers that do not run safe to start, or fails.
    pub(crate) async fn resume_copies(&mut self) -> Result<(), LocalError> {
        let orderers: Vec<Node> = self.local.nodes_of(NodeKind::Orderer).cloned().collect();
        let mut markers = Vec::new();
        for orderer in &orderers {
            markers.push(marker::read(&orderer.data_dir())?);
        }
        let mut copied = Vec::new();
        for (orderer, found) in orderers.iter().zip(&markers) {
            if *found == Marker::Copied && !self.local.is_running(&orderer.name) {
                copied.push(orderer.clone());
            }
        }
        let shared = self.find_shared(&orderers, &copied).await?;
        if shared.is_empty() {
            // One owner's orderers start without a marker too, and report a full disk themselves.
            let _ = self.renew_markers(&orderers, &markers);
            return Ok(());
        }
        // Before any refusal, which an earlier manifest must not end.
        for orderer in &orderers {
            marker::note_shared(&orderer.data_dir(), &shared)?;
        }
        let are_stopped = orderers.iter().all(|orderer| !self.local.is_running(&orderer.name));
        if copied.is_empty() && are_stopped && self.is_outdated(&orderers, &markers).await? {
            // The next run must know it too, when the proof may be out of reach.
            for orderer in &orderers {
                marker::invalidate(&orderer.data_dir())?;
            }
            copied.clone_from(&orderers);
        }
        if !copied.is_empty() {
            self.unrecord_orderers(&copied)?;
            self.check_new_channels()?;
            let seen = self.start_witnesses().await?;
            for channel in channels_at(&copied) {
                self.resume_channel(&channel, &copied, &seen).await?;
            }
        }
        Ok(self.renew_markers(&orderers, &markers)?)
    }

    /// Checks the manifest's channels that the copy does not know, and that this run would found.
    fn check_new_channels(&self) -> Result<(), LocalError> {
        for Channel { id, sharing, .. } in &self.local.network.channels {
            if sharing.is_founder() && !self.local.layout.genesis(id).exists() {
                check_founding(id, &self.signs_of_others(id)?, &self.local.accept_loss_at)
                    .map_err(|obstacle| held_back(id, &obstacle.explain(CONSENT)))?;
            }
        }
        Ok(())
    }

    fn renew_markers(&self, orderers: &[Node], markers: &[Marker]) -> Result<(), FileError> {
        for (orderer, found) in orderers.iter().zip(markers) {
            if *found != Marker::Original || !self.local.is_running(&orderer.name) {
                marker::renew(&orderer.data_dir())?;
            }
        }
        Ok(())
    }

    /// The signs of a channel's other owners in the manifest and in the network's directory.
    fn signs_of_others(&self, channel: &ChannelId) -> Result<Signs, FileError> {
        let mut signs = Signs::default();
        signs.add_manifest("the manifest", &self.local.manifest, channel.as_str());
        if records::was_shared(&self.local.layout, channel) {
            signs.add("the channel has had another owner".to_owned());
        }
        for orderer in self.local.nodes_of(NodeKind::Orderer) {
            if marker::shared(&orderer.data_dir())?.contains(channel) {
                signs.add("an earlier `weft up` expected other owners".to_owned());
            }
        }
        Ok(signs)
    }

    /// The channels that may have other owners.
    async fn find_shared(
        &mut self,
        orderers: &[Node],
        copied: &[Node],
    ) -> Result<BTreeSet<ChannelId>, LocalError> {
        let mut channels = channels_at(orderers);
        channels.extend(self.local.network.channels.iter().map(|channel| channel.id.clone()));
        let mut shared = BTreeSet::new();
        for channel in channels {
            if self.signs_of_others(&channel)?.exist() {
                shared.insert(channel);
            }
        }
        if !shared.is_empty() || copied.is_empty() {
            return Ok(shared);
        }
        let seen = self.start_witnesses().await?;
        Ok(self.joined_since(copied, &seen).await)
    }

    /// The channels in which a peer here knows of an owner that the copies lack.
    async fn joined_since(&self, copied: &[Node], seen: &Observation) -> BTreeSet<ChannelId> {
        let access = self.local.ledger_access();
        let organizations: Vec<String> = self.local.organizations.keys().cloned().collect();
        let peers: Vec<NodeRef> = self.local.nodes_of(NodeKind::Peer).map(node_ref).collect();
        let restoring =
            Restoring { access: &access, organizations: &organizations, peers: &peers, seen };
        let mut joined = BTreeSet::new();
        for channel in channels_at(copied) {
            let mut others = restoring.others_at_peers(&channel).await;
            if others.is_empty() {
                continue;
            }
            // An organization that the manifest has dropped since is no other owner.
            let ends = self.chain_ends(&channel, copied).await.unwrap_or_default();
            for org in ends.iter().flat_map(|(_, end)| end.bundle().organizations()) {
                others.remove(&org.msp_id);
            }
            if !others.is_empty() {
                joined.insert(channel.clone());
            }
        }
        joined
    }

    /// Whether the ledgers count as copies although no marker says so: other owners prove blocks that
    /// these orderers would have, had they only been stopped. Ledgers without markers also count if
    /// they name nobody who could prove that.
    async fn is_outdated(&self, orderers: &[Node], markers: &[Marker]) -> Result<bool, FileError> {
        let access = self.local.ledger_access();
        let organizations: Vec<String> = self.local.organizations.keys().cloned().collect();
        let seen = Observation::default();
        let restoring =
            Restoring { access: &access, organizations: &organizations, peers: &[], seen: &seen };
        let own = restoring.msp_ids();
        let is_unmarked = !markers.contains(&Marker::Original);
        let mut asked = Vec::new();
        for channel in channels_at(orderers) {
            // The orderer reports a ledger that cannot be read, and serves its other channels.
            let Ok(ends) = self.chain_ends(&channel, orderers).await else { continue };
            if let Some((_, end)) = longest(&ends) {
                let others = Others { bundle: end.bundle(), own: &own };
                if is_unmarked && self.signs_of_others(&channel)?.contradict(others) {
                    return Ok(true);
                }
                asked.push(restoring.is_overtaken(end.clone()));
            }
        }
        Ok(join_all(asked).await.contains(&true))
    }

    /// Keeps a supervisor from starting these orderers as they are.
    fn unrecord_orderers(&mut self, orderers: &[Node]) -> Result<(), LocalError> {
        for orderer in orderers {
            self.local.state.programs.remove(&orderer.name);
            self.local.state.processes.remove(&orderer.name);
        }
        Ok(self.local.state.save(&self.local.layout)?)
    }

    /// Starts the peers, which may be newer than the orderers, and returns what they have.
    async fn start_witnesses(&mut self) -> Result<Observation, LocalError> {
        let peers: Vec<Node> = self.local.nodes_of(NodeKind::Peer).cloned().collect();
        for peer in &peers {
            if !self.local.is_running(&peer.name) {
                start_node(self.local, peer).await?;
            }
        }
        for peer in &peers {
            // The caller reports a peer that does not serve, where its blocks matter.
            let _ = await_ready(self.local, peer).await;
        }
        let peers: Vec<NodeRef> = peers.iter().map(node_ref).collect();
        Ok(observe(&self.local.ledger_access(), &peers).await)
    }

    async fn resume_channel(
        &self,
        channel: &ChannelId,
        copied: &[Node],
        seen: &Observation,
    ) -> Result<(), LocalError> {
        let mut holders: Vec<&Node> = self.local.nodes_of(NodeKind::Orderer).collect();
        holders.retain(|orderer| ledger::channels(orderer).contains(channel));
        // Beside an orderer that has kept its votes, a copy is like a lost ledger.
        let are_copies = holders.iter().all(|orderer| copied.contains(*orderer));
        let ends = if are_copies { self.chain_ends(channel, copied).await? } else { Vec::new() };
        let mut resumed = BTreeSet::new();
        if let Some(found @ (source, _)) = longest(&ends) {
            let (survey, restart) = self.await_restart(found, &ends, seen).await?;
            let mut chosen = ends.clone();
            chosen.retain(|(ledger, _)| restart.includes(&ledger.orderer.name));
            self.continue_ledgers(&chosen, *source, &survey, &restart).await?;
            let starts = if restart == Restart::Suspended { "starts suspended" } else { "starts" };
            for (ledger, end) in &chosen {
                let name = &ledger.orderer.name;
                let later = survey.findings.end.height() - end.height();
                let later = counted(usize::try_from(later).unwrap_or(usize::MAX), "later block");
                self.local.note(&format!("{name} {starts} from a copy of {channel}, with {later}"));
                resumed.insert(name.clone());
            }
        }
        for orderer in holders {
            if copied.contains(orderer) && !resumed.contains(&orderer.name) {
                let kept = Ledger { weft: &self.local.weft, orderer, channel }
                    .set_aside(self.local.now)?;
                self.local.note(&format!(
                    "{} returns to {channel} as a new consenter; its copied ledger is now in {}",
                    orderer.name,
                    kept.display()
                ));
            }
        }
        Ok(())
    }

    async fn chain_ends<'b>(
        &'b self,
        channel: &'b ChannelId,
        orderers: &'b [Node],
    ) -> Result<Vec<Found<'b>>, LocalError> {
        let mut ends = Vec::new();
        for orderer in orderers {
            let found = Ledger { weft: &self.local.weft, orderer, channel };
            if ledger::channels(orderer).contains(channel)
                && let Some(end) = found.end().await?
            {
                ends.push((found, end));
            }
        }
        Ok(ends)
    }

    /// Asks the channel's nodes for the blocks after the longest of these ledgers, and decides how their
    /// orderers return.
    async fn await_restart(
        &self,
        (longest, start): &Found<'_>,
        ends: &[Found<'_>],
        seen: &Observation,
    ) -> Result<(Survey, Restart), LocalError> {
        let channel = start.bundle().channel_id();
        let failed = |why: String| held_back(channel, &why);
        let mut orderers = BTreeMap::new();
        for (Ledger { orderer, .. }, _) in ends {
            let pem = files::read_text(&orderer.tls_cert())?.unwrap_or_default();
            let tls = Certificate::from_pem(&pem).map_err(|error| failed(report(&error)))?;
            orderers.insert(orderer.name.clone(), tls);
        }
        let signs = self.signs_of_others(channel)?;
        let accept_loss_at = &self.local.accept_loss_at;
        let owner = Owner { orderers: &orderers, signs: &signs, accept_loss_at };
        let described =
            self.local.network.channels.iter().find(|described| described.id == *channel);
        let invitation = described.and_then(|described| described.sharing.invitation.as_ref());
        let access = self.local.ledger_access().trusting_invitation(ORDERING, invitation);
        let organizations: Vec<String> = self.local.organizations.keys().cloned().collect();
        let peers: Vec<NodeRef> = self.local.nodes_of(NodeKind::Peer).map(node_ref).collect();
        let restoring =
            Restoring { access: &access, organizations: &organizations, peers: &peers, seen };
        let silent = peers.iter().find(|peer| !seen.has_all_heights(&peer.name));
        // Only one process can open the ledger.
        let ledger = Mutex::new(*longest);
        let ledger = &ledger;
        let earlier = move |number| async move {
            let ledger = ledger.lock().await;
            ledger.block(number).await.map_err(|error| report(&error))
        };
        let deadline = Instant::now() + LEADER_WAIT;
        loop {
            let survey = restoring.survey(start.clone(), earlier).await;
            match (decide(&survey.findings, owner), silent) {
                (Ok(restart @ Restart::WithoutLedger), _) | (Ok(restart), None) => {
                    return Ok((survey, restart));
                }
                (Ok(_), Some(NodeRef { name, .. })) => {
                    return Err(failed(format!("{name} does not report which blocks it has")));
                }
                (Err(Obstacle::Led { .. }), _) if Instant::now() < deadline => {}
                (Err(obstacle), _) if survey.findings.is_awaited_suspended(&obstacle) => {
                    self.local.note(&obstacle.explain(CONSENT));
                    return Ok((survey, Restart::Suspended));
                }
                (Err(obstacle), _) => {
                    let trouble = survey.own_trouble().map(|why| format!("; {why}"));
                    let text = obstacle.explain(CONSENT);
                    return Err(failed(format!("{text}{}", trouble.unwrap_or_default())));
                }
            }
            sleep(POLL).await;
        }
    }

    /// Brings ledgers to the end that a survey has found. It began at the end of `source`.
    async fn continue_ledgers(
        &self,
        ledgers: &[Found<'_>],
        source: Ledger<'_>,
        survey: &Survey,
        restart: &Restart,
    ) -> Result<(), LocalError> {
        let Some(lowest) = ledgers.iter().map(|(_, end)| end.height()).min() else { return Ok(()) };
        let path = self.local.layout.root().join(LATER_BLOCKS);
        let output = File::create(&path).map_err(FileError::at("write", &path))?;
        source.export(lowest, output).await?;
        let mut file =
            File::options().append(true).open(&path).map_err(FileError::at("write", &path))?;
        let mut blocks = survey.blocks();
        let step = format!("fetch the later blocks of {}", source.channel);
        while let Some(block) = blocks.try_next().await.map_err(LocalError::step(step.clone()))? {
            let encoded = block.encode_length_delimited_to_vec();
            file.write_all(&encoded).map_err(FileError::at("write", &path))?;
        }
        let signs = &self.signs_of_others(source.channel)?;
        let loss = Loss::accepted(survey.findings.end.bundle(), signs, &self.local.accept_loss_at);
        for (ledger, _) in ledgers {
            let input = File::open(&path).map_err(FileError::at("read", &path))?;
            ledger.resume(input, restart, loss).await?;
        }
        Ok(fs::remove_file(&path).map_err(FileError::at("delete", &path))?)
    }
}

fn held_back(channel: &ChannelId, why: &str) -> LocalError {
    let what = format!("the orderers' data is a copy, so they do not start yet: {why}");
    LocalError::Channel { channel: channel.clone(), what }
}

/// The channels of which any of these orderers has a ledger.
fn channels_at(orderers: &[Node]) -> BTreeSet<ChannelId> {
    orderers.iter().flat_map(ledger::channels).collect()
}

fn longest<'a, 'b>(ends: &'b [Found<'a>]) -> Option<&'b Found<'a>> {
    ends.iter().max_by_key(|(_, end)| end.height())
}
