//! Takes a backup from nodes that serve.
//!
//! Each organization's copy is that of the peer that lacks least. The orderers' is taken last, and has
//! every block that a peer's has: a peer that came back ahead of its orderers would be on another chain.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::{TryStreamExt, stream};
use kube::ResourceExt;
use tokio::time::{Instant, sleep};
use weft_archive::{Backup, CopyWriter, Index, Segment};
use weft_converge::observe::observe;
use weft_converge::{Access, NodeRef, copies, holdings};
use weft_model::storage::discards_blocks;
use weft_model::{Network, NodeKind, Organization};
use weft_objects::names::Group;
use weft_objects::restore::position::Heights;
use weft_plan::consortium::exclusion::NOT_A_MEMBER;
use weft_plan::facts::Observation;
use weft_plan::holdings::Needs;
use weft_protos::backup::record::Kind;
use weft_protos::backup::{End, Record};
use weft_types::ChannelId;

use super::consoles;
use super::contents::Contents;
use super::earlier::Earlier;
use super::error::BackupError;
use super::holders::{self, Holder};
use super::{lineage, packages};
use crate::controllers::context::Context;
use crate::controllers::endpoints;
use crate::controllers::pods::is_ready;
use crate::controllers::snapshot::Snapshot;
use crate::controllers::stores::find;

/// How long the orderers here may take for blocks that peers have from other owners' orderers.
const CATCH_UP: Duration = Duration::from_secs(5);
/// How often they are asked meanwhile.
const POLL: Duration = Duration::from_millis(200);

/// A backup that is whole at its destination.
pub(super) struct Written {
    pub index: Index<Contents>,
    pub lacks: Vec<String>,
    /// What its peers had erased before they were copied.
    pub erased_below: Heights,
}

/// Writes everything, reads it back, and returns the index with what the copies lack.
/// `before_writing` is awaited once the network is found ready.
pub(super) async fn take(
    context: &Context,
    snapshot: &Snapshot,
    backup: &Backup,
    is_incremental: bool,
    before_writing: impl Future<Output = Result<(), BackupError>>,
) -> Result<Written, BackupError> {
    let (Some(object), Some(network)) = (&snapshot.object, &snapshot.network) else {
        return Err(BackupError::Waiting("its LedgerNetwork is missing, or not valid".to_owned()));
    };
    if let Some(problem) = snapshot.problems.first() {
        return Err(BackupError::Waiting(format!(
            "{} is not valid, and its ledgers would be left out",
            problem.object
        )));
    }
    if snapshot.is_hibernated() || snapshot.is_restoring() {
        return Err(BackupError::Waiting(
            "the network is hibernated, or is being restored".to_owned(),
        ));
    }
    let mut index = Index {
        contents: Contents::collect(context, snapshot, object).await?,
        copies: BTreeMap::new(),
    };
    let predecessor = lineage::predecessor(backup, &network.name, &index.contents).await?;
    let earlier = Earlier(predecessor.filter(|_| is_incremental));
    let (access, holders) =
        (endpoints::access(context, snapshot, network), holders::of(context, snapshot, network));
    let orderers = holders::nodes(&holders, NodeKind::Orderer);
    let at_orderers = observe(&access, &orderers).await;
    let begun = copies::highest(&at_orderers, &orderers);
    let ordered_here = ordered_here(network, &at_orderers);
    // Before any ledger is moved in vain.
    ordered(&ordered_here, &begun, &BTreeMap::new())?;
    let mut sources = Vec::new();
    let mut lacks = Vec::new();
    for organization in &network.organizations {
        if organization.peers > 0 {
            let channels = channels_of(context, snapshot, network, organization);
            let source = source(&access, &channels, organization, &holders, &earlier, &mut lacks);
            let source = source.await?;
            index.contents.sources.insert(source.copy.clone(), source.node.name.clone());
            sources.push(source);
        }
    }
    let servers = holders.iter().filter(|one| one.kind.is_none());
    let is_down = |server: &&Holder| {
        let set = find(&context.stores.stateful_sets, &snapshot.namespace, &server.node.name);
        !set.as_deref().is_some_and(is_ready)
    };
    if let Some(server) = servers.clone().find(is_down) {
        return Err(BackupError::Waiting(format!("the CA server {} is not ready", server.copy)));
    }
    let peers: Vec<_> = sources.iter().map(|source| source.node.clone()).collect();
    let at_peers = observe(&access, &peers).await;
    let peer_heights = sources.iter().map(|source| {
        let own = copies::highest(&at_peers, std::slice::from_ref(&source.node));
        (source.copy.clone(), heights(&own))
    });
    index.contents.peer_heights = Some(peer_heights.collect());
    let account = holdings::account(&access, &peers, &at_peers).await;
    // Nothing is known of a peer that does not answer now.
    let has_all = account.0.len() == peers.len();
    let erased_below = if has_all { account.erased_below() } else { Heights::new() };
    before_writing.await?;
    for source in sources.iter().copied().chain(servers) {
        let records = copies::stores(&access, &source.for_copies()).err_into::<BackupError>();
        let mut writer = earlier.under(&source.copy, backup.writer(&index));
        writer.extend(records).await?;
        index.copies.insert(source.copy.clone(), writer.finish().await?);
    }
    // After the ledgers, so that no definition in them is newer than the packages.
    for source in &sources {
        let peers = peers_of(&holders, &source.copy);
        let wanted =
            packages::wanted(context, snapshot, &access, &peers, &source.node, &mut lacks).await;
        if !wanted.is_empty() {
            let copy = packages::copy_name(&source.copy);
            let writer = earlier.under(&copy, backup.writer(&index));
            let organization = &source.node.organization;
            let segments =
                packages::write(&access, organization, &wanted, writer, &mut lacks).await?;
            index.copies.insert(copy, segments);
        }
    }

    // What the peers have now is at least what their copies have.
    let seen = observe(&access, &peers).await;
    if let Some(silent) = peers.iter().find(|node| !seen.answered(&node.name)) {
        return Err(BackupError::Waiting(format!("{} does not answer", silent.name)));
    }
    let mut last = copies::highest(&seen, &peers);
    let committed = heights(&last);
    if orderers.is_empty() {
        index.contents.heights = committed;
    } else {
        let deadline = Instant::now() + CATCH_UP;
        let mut highest = chain_sources(&access, &orderers, &begun, &committed).await;
        while ordered(&ordered_here, &highest, &committed).is_err() && Instant::now() < deadline {
            sleep(POLL).await;
            highest = chain_sources(&access, &orderers, &begun, &committed).await;
        }
        ordered(&ordered_here, &highest, &committed)?;
        let copy = Group::Ordering(object.name_any()).service();
        let writer = earlier.under(&copy, backup.writer(&index));
        index.copies.insert(copy, write_chains(&access, &highest, &earlier, writer).await?);
        index.contents.heights = heights(&highest);
        last = highest;
    }
    for (channel, (node, height)) in &last {
        // A peer that has just joined by a snapshot has no block.
        if node.kind == NodeKind::Peer
            && copies::serving(
                &access,
                &seen,
                std::slice::from_ref(node),
                channel,
                height - 1..*height,
            )
            .await?
            .is_none()
        {
            continue;
        }
        index
            .contents
            .tips
            .insert(channel.to_string(), copies::tip(&access, node, channel, *height).await?);
    }
    // After the ledgers, so that the key of each transaction in them is known.
    for console in consoles::of(context, &snapshot.namespace, &network.name) {
        let copy = console.name();
        let writer = || earlier.under(&copy, backup.writer(&index));
        if let Some(segments) = console.write(writer, &mut lacks).await? {
            index.copies.insert(copy, segments);
        }
    }
    backup.finish(&index).await?;
    Ok(Written { index, lacks, erased_below })
}

fn heights(highest: &copies::Highest) -> Heights {
    highest.iter().map(|(id, (_, height))| (id.to_string(), *height)).collect()
}

/// The orderers' copy has all blocks, archived ones too.
async fn write_chains(
    access: &Access,
    highest: &copies::Highest,
    earlier: &Earlier,
    mut writer: CopyWriter<'_>,
) -> Result<Vec<Segment>, BackupError> {
    let only = |record: Record| stream::iter([Ok::<_, BackupError>(record)]);
    for (channel, (node, height)) in highest {
        let first = match earlier.is_continued(access, node, channel, *height).await {
            true => writer.resume_chain(channel.as_str()).await?,
            false => writer.extend(only(copies::heading(channel))).await.map(|()| 0)?,
        };
        writer
            .extend(copies::blocks(access, node, channel, first..*height).err_into::<BackupError>())
            .await?;
    }
    writer.extend(only(Record { kind: Some(Kind::End(End {})) })).await?;
    Ok(writer.finish().await?)
}

/// The channels that an organization's peers must have. An owner that is not admitted to a channel
/// yet, or no longer, still needs backups of its keys and of its other channels.
fn channels_of(
    context: &Context,
    snapshot: &Snapshot,
    network: &Network,
    organization: &Organization,
) -> Vec<String> {
    let mut refusing = context.stores.channels_of(&snapshot.namespace, &network.name);
    refusing.retain(|channel| {
        let mut conditions = channel.status.iter().flat_map(|status| &status.conditions);
        conditions.any(|condition| condition.reason == NOT_A_MEMBER)
    });
    (network.channels.iter())
        .filter(|channel| channel.organizations.contains(&organization.name))
        .map(|channel| channel.id.to_string())
        .filter(|name| refusing.iter().all(|channel| channel.name_any() != *name))
        .collect()
}

/// The peer of an organization to copy. What it lacks is added to `lacks`.
async fn source<'a>(
    access: &Access,
    channels: &[String],
    organization: &Organization,
    holders: &'a [Holder],
    earlier: &Earlier,
    lacks: &mut Vec<String>,
) -> Result<&'a Holder, BackupError> {
    let name = &organization.name;
    let copy = Group::Organization(name.clone()).service();
    let peers = peers_of(holders, &copy);
    let nodes: Vec<NodeRef> = peers.iter().map(|peer| peer.node.clone()).collect();
    let discards = discards_blocks(&organization.node);
    let found = holdings::source(access, &nodes, channels, discards, earlier.source(&copy)).await;
    let none = || BackupError::Waiting(format!("no peer of {name} serves all its channels"));
    let found = found.ok_or_else(none)?;
    lacks.extend(found.shortfalls.iter().map(ToString::to_string));
    peers.into_iter().find(|peer| peer.node.name == found.node).ok_or_else(none)
}

pub(super) fn peers_of<'a>(holders: &'a [Holder], copy: &str) -> Vec<&'a Holder> {
    holders.iter().filter(|holder| holder.copy == copy).collect()
}

/// For each channel, the orderer to copy. Of those that have the blocks from when the backup was
/// `begun` and those that peers have `committed`, it is one whose archive is intact.
async fn chain_sources(
    access: &Access,
    orderers: &[NodeRef],
    begun: &copies::Highest,
    committed: &BTreeMap<String, u64>,
) -> copies::Highest {
    let seen = observe(access, orderers).await;
    let account = holdings::account(access, orderers, &seen).await;
    let mut sources = copies::highest(&seen, orderers);
    for (id, source) in &mut sources {
        let channel = id.as_str();
        let least = committed.get(channel).max(begun.get(id).map(|(_, height)| height));
        let heights = [(channel.to_owned(), least.copied().unwrap_or(1))].into();
        let best = account.best(&Needs { heights, discards_blocks: false }, None);
        if let Some(orderer) = orderers.iter().find(|orderer| Some(orderer.name.as_str()) == best)
            && let Some(holdings) = account.of(&orderer.name, channel)
        {
            *source = (orderer.clone(), holdings.height);
        }
    }
    sources
}

/// The channels that the orderers here must have. Where other owners order too, they may lack one: it
/// is left out if each of them reports that.
pub(super) fn ordered_here(network: &Network, seen: &Observation) -> Vec<ChannelId> {
    let ordering = &network.ordering;
    let orders_alone = !ordering.shared && ordering.external.is_none();
    let may_have = |channel: &ChannelId| {
        seen.orderers.values().any(|facts| {
            facts.channels.as_ref().is_none_or(|joined| joined.contains_key(channel.as_str()))
        })
    };
    let channels = network.channels.iter().map(|channel| channel.id.clone());
    channels.filter(|id| ordering.replicas > 0 && (orders_alone || may_have(id))).collect()
}

/// Checks that the orderers here have these channels, with the blocks that peers have.
fn ordered(
    channels: &[ChannelId],
    highest: &copies::Highest,
    committed: &BTreeMap<String, u64>,
) -> Result<(), BackupError> {
    for channel in channels {
        let least = committed.get(channel.as_str()).copied().unwrap_or(1);
        if highest.get(channel).is_none_or(|(_, height)| *height < least) {
            return Err(BackupError::Waiting(format!("no orderer serves all blocks of {channel}")));
        }
    }
    Ok(())
}
