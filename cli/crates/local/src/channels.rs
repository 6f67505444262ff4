//! Channels of a local network: created once, joined, and updated to what the manifest says.
//!
//! [`weft_converge`] decides the steps, as in clusters: a channel is created once, an orderer that
//! lost its ledger returns as a new consenter, and a channel that no orderer has any more is not
//! created again. The network's record keeps what that needs between runs: the genesis block's
//! hash, and the greatest height.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use futures::{FutureExt as _, StreamExt as _, stream};
use prost::Message;
use tokio::sync::Mutex;
use weft_config::genesis;
use weft_converge::channel::{
    self, ChannelInput, ChannelOutcome, ConfigState, JOINING_BY_SNAPSHOT,
};
use weft_converge::{Access, Connections, LedgerError, NodeRef};
use weft_model::channel_config::{self, DesiredChannel, DesiredMember, DesiredOrderer};
use weft_model::text::{counted, report};
use weft_model::{Channel, NodeKind, pki};
use weft_plan::Waiting;
use weft_plan::consortium::Review;
use weft_protos::common::Block;
use weft_protos::msp::FabricMspConfig;
use weft_rpc::clock::now;
use weft_types::block::config_block_hash;

use super::error::LocalError;
use super::files;
use super::issuing::follow_revocations;
use super::layout::ORDERING;
use super::material::{OrgMaterial, pinned_certificate};
use super::members::admins;
use super::nodes::{Node, node_ref};
use super::owners::{has_other_owner, own_members};
use super::progress::Step;
use super::records::{RecordFile, with_edits};
use super::runner::Runner;
use super::standing::{ChannelFacts, explained};
use super::state::{ChannelRecord, State};
use super::wait::Patience;

/// How long a channel may take for one step towards what it should be, such as the election of a
/// leader or the next block of a node that catches up.
const PATIENCE: Duration = Duration::from_secs(60);

/// Channels that are worked on at once. Most of a channel's time is spent waiting for its nodes.
const AT_ONCE: usize = 16;

/// A channel whose genesis block is on disk.
pub(super) struct Founded {
    pub(super) desired: DesiredChannel,
    pub(super) genesis: Block,
    /// Whether the block was made now.
    made: bool,
}

/// What was changed of a channel.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChannelChanges {
    /// Whether its genesis block was made.
    pub made: bool,
    /// Orderers and peers that joined.
    pub joined: Vec<String>,
    /// Config updates that were committed.
    pub updates: usize,
}

impl ChannelChanges {
    /// User-facing text.
    pub fn summary(&self) -> String {
        let mut parts = Vec::new();
        if self.made {
            parts.push("genesis block made".to_owned());
        }
        if !self.joined.is_empty() {
            parts.push(format!("joined by {}", self.joined.join(", ")));
        }
        if self.updates > 0 {
            parts.push(counted(self.updates, "config update"));
        }
        if parts.is_empty() { "unchanged".to_owned() } else { parts.join("; ") }
    }

    fn add(&mut self, outcome: &ChannelOutcome) {
        self.joined.extend(outcome.newly_joined.iter().cloned());
        self.updates += outcome.did.len() - outcome.newly_joined.len();
    }
}

impl Runner {
    /// Brings channels to what the manifest says, several at a time. Reports and returns their
    /// results in their order.
    pub(super) async fn ensure_channels(
        &mut self,
        channels: &[Channel],
    ) -> Result<Vec<Result<ChannelFacts, LocalError>>, LocalError> {
        let recorded = self.state.channels.len();
        let access = self.ledger_access();
        let mut founded = Vec::new();
        for channel in channels {
            founded.push(match self.fetch_genesis(&access, channel).await {
                Ok(None) => self.found(channel).map(Ok),
                Ok(Some(waiting)) => Ok(Err(waiting)),
                Err(error) => Err(error),
            });
        }
        // Genesis blocks are recorded before any node joins with one.
        if self.state.channels.len() > recorded {
            self.state.save(&self.layout)?;
        }
        let state = Mutex::new(self.state.clone());
        let mut work = Vec::new();
        for (channel, founded) in channels.iter().zip(founded) {
            work.push(async {
                let step = Step::begin(self.progress.as_ref(), format!("channel {}", channel.id));
                let ensured =
                    async { self.ensure_channel(&access, channel, founded?, &state).await };
                (step, ensured.await)
            });
        }
        let mut results = Vec::new();
        let mut ensured = stream::iter(work).buffered(AT_ONCE);
        while let Some((step, result)) = ensured.next().await {
            step.end(result.as_ref().map_or("not ready", |(summary, _)| summary.as_str()));
            results.push(result.map(|(_, facts)| facts));
        }
        drop(ensured);
        self.state = state.into_inner();
        Ok(results)
    }

    pub(super) fn found(&mut self, channel: &Channel) -> Result<Founded, LocalError> {
        let desired = self.desired_channel(channel)?;
        let (genesis, made) = self.genesis(channel, &desired)?;
        Ok(Founded { desired, genesis, made })
    }

    /// Brings a channel to what the manifest says: genesis, members, config. Every orderer and
    /// peer of a channel of one owner has the same chain when this returns the step's summary.
    async fn ensure_channel(
        &self,
        access: &Access,
        channel: &Channel,
        founded: Result<Founded, Waiting>,
        state: &Mutex<State>,
    ) -> Result<(String, ChannelFacts), LocalError> {
        let founded = match founded {
            Ok(founded) => founded,
            Err(waiting) => {
                self.note(&format!("channel {}: {}", channel.id, explained(&waiting).message));
                return Ok(("not joined yet".to_owned(), ChannelFacts::default()));
            }
        };
        if has_other_owner(&self.layout, channel) {
            return self.ensure_shared_channel(access, channel, &founded, state, Vec::new()).await;
        }
        let mut changes = ChannelChanges { made: founded.made, ..ChannelChanges::default() };
        let mut patience = Patience::new(PATIENCE + 2 * access.delay());
        let mut known_height = self.known_height(channel);
        let mut last_wait = None;
        loop {
            let lacks = match self.converge(access, channel, &founded, known_height).await {
                // The ledger has turned out to have another owner.
                Ok(outcome) if outcome.record.as_ref().is_some_and(|record| record.shared) => {
                    let did = outcome.did;
                    return self.ensure_shared_channel(access, channel, &founded, state, did).await;
                }
                Ok(outcome) => {
                    changes.add(&outcome);
                    known_height = outcome.heights.values().copied().fold(known_height, u64::max);
                    state.lock().await.record_height(&self.layout, &channel.id, known_height)?;
                    for (node, height) in &outcome.heights {
                        patience.follow(node, *height, known_height);
                    }
                    // The message has the bytes that are written or read so far.
                    let wait =
                        outcome.peers.clone().filter(|wait| wait.reason == JOINING_BY_SNAPSHOT);
                    if !outcome.did.is_empty() || (wait.is_some() && wait != last_wait) {
                        patience.renew();
                    }
                    last_wait = wait.or(last_wait);
                    self.lacks(channel, &outcome)?
                }
                Err(LocalError::Ledger(error)) if error.can_retry() => Some(report(&error)),
                Err(error) => return Err(error),
            };
            let Some(lacks) = lacks else { break };
            if !patience.lasts().await {
                return Err(LocalError::Channel { channel: channel.id.clone(), what: lacks });
            }
        }
        self.await_agreement(access, channel, &founded.genesis).await?;
        Ok((changes.summary(), ChannelFacts::READY))
    }

    /// The greatest height of a channel that is recorded.
    pub(super) fn known_height(&self, channel: &Channel) -> u64 {
        self.state.channels.get(channel.id.as_str()).map_or(0, |record| record.height)
    }

    /// Does what can be done now, by the operator's rules, and keeps the record of the manifest.
    pub(super) async fn converge(
        &self,
        access: &Access,
        channel: &Channel,
        founded: &Founded,
        known_height: u64,
    ) -> Result<ChannelOutcome, LocalError> {
        let mut file = RecordFile::of_channel(&self.layout, &channel.id)?;
        let last = file.stored.manifest.clone();
        let is_shared = has_other_owner(&self.layout, channel);
        // Surplus orderers take part until they are removed.
        let orderers = self.nodes_of(NodeKind::Orderer).chain(&self.leaving);
        let orderers: Vec<NodeRef> = orderers.map(node_ref).collect();
        let snapshot_joins = self.network.snapshot_joins();
        let mut current = None;
        // A new channel has no former members who would have to sign.
        if !founded.made && self.may_have_former_members(channel) {
            let mut nodes = orderers.clone();
            if is_shared {
                nodes.extend(self.nodes_of(NodeKind::Peer).map(node_ref));
            }
            current = channel::current_config(access, &nodes, &channel.id).await.ok();
        }
        loop {
            let (signing, signers) = self.signers(access.clone(), channel, current.as_ref());
            // Other owners read at the peers of a member that asks to leave.
            let members = if is_shared { &signers } else { &channel.organizations };
            let peers: Vec<NodeRef> = self.peers_of(members).into_iter().map(node_ref).collect();
            let input = ChannelInput {
                desired: &founded.desired,
                genesis: &founded.genesis,
                orderers: &orderers,
                peers: &peers,
                snapshot_joins: &snapshot_joins,
                ordering: ORDERING,
                signers: &signers,
                known_height,
                never_created: founded.made,
                record: last.as_ref(),
                successor: None,
            };
            let outcome = channel::converge(&signing, &input).boxed().await?;
            // A former member that did not sign would be recorded as another owner, for good.
            if current.is_none()
                && self.signers(access.clone(), channel, outcome.bundle.as_ref()).1 != signers
            {
                current = outcome.bundle;
                continue;
            }
            if let Some(config) = &outcome.bundle {
                follow_revocations(&self.layout, &self.organizations, config, &founded.desired)?;
            }
            let mut record = outcome.record.clone();
            // Without orderers nothing was reviewed, but the nodes here have a config.
            if let Some(bundle) = &outcome.bundle
                && is_shared
                && outcome.own.is_empty()
            {
                let admins = admins(&signing, &signers);
                let review = Review::of(bundle, &founded.desired, &admins, last.as_ref(), now());
                let review = review.map_err(LedgerError::from)?;
                record = Some(with_edits(last.as_ref(), review.record));
            }
            file.update(|stored| {
                stored.manifest = record;
                stored.refused = outcome.is_refused();
            })?;
            return Ok(outcome);
        }
    }

    /// What a channel waits for; `None` when it is what it should be.
    fn lacks(
        &self,
        channel: &Channel,
        outcome: &ChannelOutcome,
    ) -> Result<Option<String>, LocalError> {
        let mut troubles = outcome.orderers.iter().chain(&outcome.peers);
        if let Some(fork) = troubles.find(|trouble| trouble.reason == channel::FORKED) {
            let what = fork.message.clone();
            return Err(LocalError::Apart { channel: channel.id.clone(), what });
        }
        match &outcome.config {
            ConfigState::InSync => {
                if outcome.peers.is_none() {
                    for trouble in outcome.orderers.iter().chain(&outcome.addresses) {
                        self.progress.note(&format!("channel {}: {}", channel.id, trouble.message));
                    }
                }
                Ok(outcome.peers.as_ref().map(|waiting| waiting.message.clone()))
            }
            ConfigState::Waiting(waiting) => Ok(Some(waiting.message.clone())),
            ConfigState::NeedsSignatures(needed) => Err(LocalError::Channel {
                channel: channel.id.clone(),
                what: needed.message.clone(),
            }),
            ConfigState::Refused(refused) => Err(LocalError::Refused {
                channel: channel.id.clone(),
                reason: refused.reason,
                message: refused.message.clone(),
                folder: self.layout.root().to_owned(),
            }),
        }
    }

    /// Reaches nodes in the names of all administrators.
    pub(super) fn ledger_access(&self) -> Access {
        self.access_over(Connections::default())
    }

    /// The same over connections that the caller keeps.
    pub(super) fn access_over(&self, connections: Connections) -> Access {
        let all = self.organizations.iter();
        let delay = self.network.ordering.consensus.delay();
        all.fold(
            Access::new(connections).with_delay(delay).overriding(self.network.addresses.clone()),
            |access, (name, material)| {
                let roots = material.public_parts().tls_roots;
                let admin = self.access.admin(name).cloned();
                access.with_organization(name, material.msp_id.clone(), roots, admin)
            },
        )
    }

    /// Peers of the channel's members.
    pub(super) fn channel_peers(&self, channel: &Channel) -> Vec<&Node> {
        self.peers_of(&channel.organizations)
    }

    fn peers_of(&self, organizations: &[String]) -> Vec<&Node> {
        let peers = self.nodes_of(NodeKind::Peer);
        peers.filter(|node| organizations.contains(&node.organization)).collect()
    }

    pub(super) fn desired_channel(&self, channel: &Channel) -> Result<DesiredChannel, LocalError> {
        let ordering = &self.network.ordering;
        let mut orderers = Vec::new();
        for (node, stake) in self.nodes_of(NodeKind::Orderer).zip(&ordering.stakes) {
            orderers.push(DesiredOrderer {
                stake: *stake,
                endpoint: node.endpoint(),
                tls_cert: self.pinned(&node.tls_cert())?,
                identity: self.pinned(&node.sign_cert())?,
            });
        }
        let mut members = BTreeMap::new();
        for member in own_members(&self.network, channel) {
            let name = &member.name;
            let material = self.material(name)?;
            let peers = self
                .nodes_of(NodeKind::Peer)
                .filter(|node| node.organization == *name)
                .map(Node::endpoint);
            let msp = self.msp_of(material)?;
            members.insert(material.msp_id.clone(), DesiredMember::new(msp, peers, None));
        }
        let orderer_msp = self.msp_of(self.material(ORDERING)?)?;
        Ok(DesiredChannel::new(ordering, channel, orderer_msp, orderers, members))
    }

    /// An orderer's certificate as a config has it. A plan does without one that is not issued yet.
    fn pinned(&self, path: &Path) -> Result<Bytes, LocalError> {
        if self.only_plans() && !path.exists() {
            return Ok(Bytes::new());
        }
        Ok(pinned_certificate(path)?)
    }

    /// An organization's MSP as a config has it. A plan adds what is not written yet.
    fn msp_of(&self, material: &OrgMaterial) -> Result<FabricMspConfig, LocalError> {
        let written = material.msp_config(&self.layout);
        if !self.only_plans() {
            return Ok(written?);
        }
        let Ok(due) = pki::define_msp(&material.msp_id, &material.public_parts()) else {
            return Ok(written?);
        };
        let has_lists = |msp: &FabricMspConfig| {
            due.revocation_list.iter().all(|list| msp.revocation_list.contains(list))
        };
        Ok(written.ok().filter(has_lists).unwrap_or(due))
    }

    /// The genesis block: made exactly once, recorded before any node joins with it, and read from
    /// its file from then on. Also whether it was made now.
    fn genesis(
        &mut self,
        channel: &Channel,
        desired: &DesiredChannel,
    ) -> Result<(Block, bool), LocalError> {
        let path = self.layout.genesis(&channel.id);
        let recorded = self.state.channels.get(channel.id.as_str()).map(|it| it.genesis.clone());
        let (block, made) = match (files::read(&path)?, &recorded) {
            (Some(bytes), _) => {
                let block = Block::decode(Bytes::from(bytes)).map_err(|error| {
                    LocalError::Block { path: path.clone(), reason: error.to_string() }
                })?;
                (block, false)
            }
            (None, Some(_)) => {
                let reason = "it is gone, and the channel was created with it; put the file back from \
                              a backup, or block 0 of the channel in its place";
                return Err(LocalError::Block { path, reason: reason.to_owned() });
            }
            (None, None) if !channel.sharing.is_founder() => {
                let reason = "another owner has founded the channel, and has not given it yet";
                return Err(LocalError::Block { path, reason: reason.to_owned() });
            }
            (None, None) => (self.make_genesis(channel, desired)?, true),
        };
        let hash = fingerprint(&block);
        let invitation = channel.sharing.invitation.as_ref();
        if invitation.is_some_and(|invitation| invitation.genesis_hash != hash) {
            let reason = "spec.invitation names another channel of this name; choose another --dir";
            return Err(LocalError::Block { path, reason: reason.to_owned() });
        }
        if recorded.as_ref().is_some_and(|recorded| *recorded != hash) {
            let reason = "it is not the channel's genesis block; put that one back";
            return Err(LocalError::Block { path, reason: reason.to_owned() });
        }
        if recorded.is_none() {
            let record = ChannelRecord { genesis: hash, height: 0 };
            self.state.channels.insert(channel.id.to_string(), record);
        }
        Ok((block, made))
    }

    fn make_genesis(
        &self,
        channel: &Channel,
        desired: &DesiredChannel,
    ) -> Result<Block, LocalError> {
        let block = genesis::block(&desired.profile(self.now)?).map_err(|source| {
            channel_config::ChannelConfigError::Genesis { channel: channel.id.clone(), source }
        })?;
        files::write(&self.layout.genesis(&channel.id), &block.encode_to_vec())?;
        Ok(block)
    }
}

/// Hash of a block's header, hexadecimal; it covers the block.
pub(super) fn fingerprint(block: &Block) -> String {
    config_block_hash(block).map(|hash| hash.to_string()).unwrap_or_default()
}
