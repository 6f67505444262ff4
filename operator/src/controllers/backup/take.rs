//! Takes a backup from nodes that serve.
//!
//! Each organization's copy is that of one of its peers. The orderers' is taken last, and has every block
//! that a peer's has: a peer that came back ahead of its orderers would be on another chain.

use std::collections::BTreeMap;

use futures::{TryStreamExt, stream};
use kube::ResourceExt;
use weft_archive::{Backup, CopyWriter, Index, Segment};
use weft_converge::observe::observe;
use weft_converge::{Access, copies};
use weft_model::{Network, NodeKind};
use weft_objects::names::Group;
use weft_plan::facts::Observation;
use weft_protos::backup::record::Kind;
use weft_protos::backup::{End, Record};

use super::contents::Contents;
use super::earlier::Earlier;
use super::error::BackupError;
use super::holders::{self, Holder};
use crate::controllers::context::Context;
use crate::controllers::endpoints;
use crate::controllers::snapshot::Snapshot;

/// Writes everything, reads it back, and returns the index. `before_writing` is awaited once the
/// network is found ready.
pub(super) async fn take(
    context: &Context,
    snapshot: &Snapshot,
    backup: &Backup,
    is_incremental: bool,
    before_writing: impl Future<Output = Result<(), BackupError>>,
) -> Result<Index<Contents>, BackupError> {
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
    let (access, holders) =
        (endpoints::access(context, snapshot, network), holders::of(context, snapshot, network));
    let (peers, orderers) =
        (holders::nodes(&holders, NodeKind::Peer), holders::nodes(&holders, NodeKind::Orderer));
    let seen = observe(&access, &[peers, orderers.clone()].concat()).await;
    // Before any ledger is moved in vain.
    ordered(network, &copies::highest(&seen, &orderers), &BTreeMap::new())?;
    let mut sources = sources(network, &holders, &seen)?;
    let earlier = if is_incremental {
        Earlier::find(backup, &network.name).await
    } else {
        Earlier::default()
    };
    for source in &mut sources {
        *source = earlier.source(&access, &holders, source, &seen).await;
        index.contents.sources.insert(source.copy.clone(), source.node.name.clone());
    }
    before_writing.await?;
    let servers = holders.iter().filter(|one| one.kind.is_none());
    for source in sources.iter().copied().chain(servers) {
        let records = copies::stores(&access, &source.for_copies()).err_into::<BackupError>();
        let mut writer = earlier.under(&source.copy, backup.writer(&index));
        writer.extend(records).await?;
        index.copies.insert(source.copy.clone(), writer.finish().await?);
    }

    // What the peers have now is at least what their copies have.
    let sources: Vec<_> = sources.iter().map(|one| one.node.clone()).collect();
    let seen = observe(&access, &sources).await;
    if let Some(silent) = sources.iter().find(|node| !seen.answered(&node.name)) {
        return Err(BackupError::Waiting(format!("{} does not answer", silent.name)));
    }
    let heights = |highest: &copies::Highest| {
        highest.iter().map(|(id, (_, height))| (id.to_string(), *height)).collect()
    };
    let mut last = copies::highest(&seen, &sources);
    let committed = heights(&last);
    if orderers.is_empty() {
        index.contents.heights = committed;
    } else {
        let highest = copies::highest(&observe(&access, &orderers).await, &orderers);
        ordered(network, &highest, &committed)?;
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
    backup.finish(&index).await?;
    Ok(index)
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

/// For each organization, of the peers that serve all its channels the one with most blocks.
fn sources<'a>(
    network: &Network,
    holders: &'a [Holder],
    seen: &Observation,
) -> Result<Vec<&'a Holder>, BackupError> {
    let of = |name: &String| {
        let copy = Group::Organization(name.clone()).service();
        let blocks = |peer: &'a Holder| {
            let facts =
                seen.peers.get(&peer.node.name).filter(|facts| facts.failures.is_empty())?;
            let heights = facts.heights.as_ref()?;
            let channels = network.channels.iter().filter(|one| one.organizations.contains(name));
            let heights =
                channels.map(|one| heights.get(one.id.as_str()).filter(|height| **height > 0));
            Some((heights.sum::<Option<u64>>()?, peer))
        };
        let best = holders
            .iter()
            .filter(|one| one.copy == copy)
            .filter_map(blocks)
            .max_by_key(|(blocks, _)| *blocks);
        best.map(|(_, peer)| peer).ok_or_else(|| {
            BackupError::Waiting(format!("no peer of {name} serves all its channels"))
        })
    };
    network.organizations.iter().filter(|one| one.peers > 0).map(|one| of(&one.name)).collect()
}

/// Checks that the orderers here, if there are any, have every channel, with the blocks that peers have.
fn ordered(
    network: &Network,
    highest: &copies::Highest,
    committed: &BTreeMap<String, u64>,
) -> Result<(), BackupError> {
    for channel in network.channels.iter().filter(|_| network.ordering.replicas > 0) {
        let least = committed.get(channel.id.as_str()).copied().unwrap_or(1);
        if highest.get(&channel.id).is_none_or(|(_, height)| *height < least) {
            return Err(BackupError::Waiting(format!(
                "no orderer serves all blocks of {}",
                channel.id
            )));
        }
    }
    Ok(())
}
