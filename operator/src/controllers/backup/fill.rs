//! The second phase of a restore: volumes are replaced, and the nodes that wait get their copies.

use std::collections::BTreeMap;

use futures::future::{join_all, ready};
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;
use tokio_stream::wrappers::ReceiverStream;
use weft_api::{LedgerNetwork, Organization, RestoreFrom};
use weft_archive::{Backup, Index};
use weft_converge::Access;
use weft_converge::copies::{self, Highest};
use weft_converge::observe::observe;
use weft_model::{Network, NodeKind};
use weft_objects::names::annotation;
use weft_objects::restore::{Phase, Record};
use weft_protos::backup::record::Kind;
use weft_protos::backup::{self, End};
use weft_types::ChannelId;

use super::contents::Contents;
use super::destination::Secrets;
use super::error::BackupError;
use super::holders::{self, Holder};
use crate::controllers::context::Context;
use crate::controllers::endpoints;
use crate::controllers::pods::is_ready;
use crate::controllers::snapshot::Snapshot;
use crate::controllers::stores::find;

type Records = BoxStream<'static, Result<backup::Record, BackupError>>;

/// A restore that is asked for, of a valid network.
#[derive(Clone, Copy)]
pub(super) struct Restore<'a> {
    pub context: &'a Context,
    pub object: &'a LedgerNetwork,
    pub from: &'a RestoreFrom,
    pub snapshot: &'a Snapshot,
    pub network: &'a Network,
}

impl Restore<'_> {
    /// The backup of that id, or the newest.
    pub(super) async fn open(
        self,
        id: Option<&String>,
    ) -> Result<(Backup, Index<Contents>), BackupError> {
        let (secrets, destination) =
            (Secrets(self.context, &self.snapshot.namespace), &self.from.destination);
        let (repository, keys) =
            (secrets.repository(destination).await?, secrets.keys(destination).await?);
        let id = match id {
            Some(id) => id.clone(),
            None => repository.newest(&self.network.name).await?,
        };
        let backup = Backup { repository, id, keys };
        let index = backup.index().await?;
        Ok((backup, index))
    }
}

/// Where a node stands in a restore.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// It keeps the volume that it had.
    Untouched,
    /// It still has the volume that is replaced.
    Old,
    /// It has no volume or no running pod yet.
    Coming,
    /// It runs, and does not serve.
    Waiting,
    Serving,
}

/// Does what is possible now.
pub(super) async fn advance(restore: Restore<'_>, record: &mut Record) -> Result<(), BackupError> {
    let Restore { context, snapshot, network, .. } = restore;
    let holders = holders::of(context, snapshot, network);
    let staged: Vec<_> =
        holders.iter().map(|one| (one, stage(context, &snapshot.namespace, record, one))).collect();
    let at = |stage| staged.iter().filter(move |(_, at)| *at == stage).map(|(one, _)| *one);
    at(Stage::Serving).for_each(|one| record.note_filled(&one.node.name));
    for old in at(Stage::Old) {
        vacate(context, &snapshot.namespace, record, &old.node.name).await?;
    }
    if staged.iter().all(|(_, at)| matches!(at, Stage::Untouched | Stage::Serving)) {
        return finish(restore, record).await;
    }
    let is_orderer = |one: &&Holder| one.kind == Some(NodeKind::Orderer);
    // No orderer begins again while an earlier one may run.
    let mut waiting: Vec<&Holder> = at(Stage::Waiting).collect();
    waiting.retain(|one| !is_orderer(one) || !at(Stage::Old).any(|old| is_orderer(&old)));
    if waiting.is_empty() {
        return Ok(());
    }
    let (backup, index) = restore.open(Some(&record.backup)).await?;
    let access = endpoints::access(context, snapshot, network);
    let mut later = Highest::new();
    if waiting.iter().any(is_orderer) {
        later = at_peers(&access, at(Stage::Untouched)).await?;
        if record.heights.is_none() {
            let mut heights = index.contents.heights.clone();
            // Peers keep the ledgers of channels that were deleted.
            let is_wanted = |id: &ChannelId| network.channels.iter().any(|one| one.id == *id);
            for (channel, (_, height)) in later
                .iter()
                .filter(|(id, _)| is_wanted(id) || index.contents.heights.contains_key(id.as_str()))
            {
                let most = heights.entry(channel.to_string()).or_default();
                *most = (*most).max(*height);
            }
            // It is recorded before any orderer begins from it.
            record.heights = Some(heights);
            return Ok(());
        }
    }
    let heights = record.heights.clone().unwrap_or_default();
    let mut filling = Vec::new();
    for holder in waiting.iter().copied() {
        let mut records = backup
            .read(index.copies.get(&holder.copy).cloned().unwrap_or_default())
            .err_into()
            .boxed();
        if is_orderer(&holder) {
            records =
                continued(records, tails(&access, &index.contents.heights, &heights, &later)?);
        }
        filling.push(fill(context, &access, holder, records));
    }
    let filled = join_all(filling).await;
    for (holder, _) in waiting.iter().zip(&filled).filter(|(_, result)| result.is_ok()) {
        record.note_filled(&holder.node.name);
    }
    filled.into_iter().collect()
}

fn stage(context: &Context, namespace: &str, record: &Record, holder: &Holder) -> Stage {
    let (stores, name) = (&context.stores, &holder.node.name);
    let Some(claim) = find(&stores.volumes, namespace, name) else {
        return if record.fills(&holder.copy, name) { Stage::Coming } else { Stage::Untouched };
    };
    if !has_mark(&claim, record) {
        return if record.replace.contains(name) { Stage::Old } else { Stage::Untouched };
    }
    let pod = find(&stores.pods, namespace, &format!("{name}-0"));
    let pod = pod.filter(|pod| pod.metadata.deletion_timestamp.is_none());
    match pod.and_then(|pod| pod.status.as_ref()?.phase.clone()).as_deref() {
        Some("Running")
            if find(&stores.stateful_sets, namespace, name).is_some_and(|set| is_ready(&set)) =>
        {
            Stage::Serving
        }
        Some("Running") => Stage::Waiting,
        _ => Stage::Coming,
    }
}

fn has_mark(claim: &PersistentVolumeClaim, record: &Record) -> bool {
    claim.annotations().get(annotation::RESTORED_BY) == Some(&record.mark)
}

/// Deletes a node's old claim, and its StatefulSet: no pod that does not wait may meet the new one.
async fn vacate(
    context: &Context,
    namespace: &str,
    record: &Record,
    node: &str,
) -> Result<(), BackupError> {
    let live = context.applier.get::<PersistentVolumeClaim>(namespace, node).await?;
    if live.is_some_and(|claim| {
        !has_mark(&claim, record) && claim.metadata.deletion_timestamp.is_none()
    }) {
        context.applier.delete::<PersistentVolumeClaim>(namespace, node).await?;
    }
    let pod = find(&context.stores.pods, namespace, &format!("{node}-0"));
    if pod.is_some_and(|pod| {
        pod.metadata.deletion_timestamp.is_none()
            && pod.spec.as_ref().is_some_and(|spec| spec.node_name.is_some())
    }) {
        context.applier.delete::<StatefulSet>(namespace, node).await?;
    }
    Ok(())
}

/// Ends the restore, unless the cache does not show all organizations yet.
async fn finish(restore: Restore<'_>, record: &mut Record) -> Result<(), BackupError> {
    for name in
        record.organizations.iter().filter(|name| restore.network.organization(name).is_none())
    {
        if restore
            .context
            .applier
            .get::<Organization>(&restore.snapshot.namespace, name)
            .await?
            .is_some()
        {
            return Err(BackupError::Waiting(format!("Organization {name} is not valid")));
        }
    }
    record.phase = Phase::Done;
    Ok(())
}

/// The blocks of the peers that kept their volumes. Orderers that began behind one of them would order
/// other blocks under the same numbers: so each has to say what it has.
async fn at_peers(
    access: &Access,
    untouched: impl Iterator<Item = &Holder>,
) -> Result<Highest, BackupError> {
    let peers: Vec<_> = untouched
        .filter(|one| one.kind == Some(NodeKind::Peer))
        .map(|one| one.node.clone())
        .collect();
    let seen = observe(access, &peers).await;
    match seen.peers.iter().find(|(_, facts)| facts.heights.is_none() || !facts.failures.is_empty())
    {
        Some((name, _)) => Err(BackupError::Waiting(format!(
            "{name} does not say which blocks it has: start it, or replace it too"
        ))),
        None => Ok(copies::highest(&seen, &peers)),
    }
}

/// For each channel, the blocks between those of the backup and those that are wanted.
fn tails(
    access: &Access,
    has: &BTreeMap<String, u64>,
    wanted: &BTreeMap<String, u64>,
    later: &Highest,
) -> Result<BTreeMap<String, Records>, BackupError> {
    let tail = |(name, end): (&String, &u64)| {
        let numbers = has.get(name).copied().unwrap_or(0)..*end;
        let source = later.iter().find(|(id, (_, height))| id.as_str() == name && height >= end);
        let records = match source {
            _ if numbers.is_empty() => stream::empty().boxed(),
            Some((id, (peer, _))) => copies::blocks(access, peer, id, numbers).err_into().boxed(),
            None => {
                return Err(BackupError::Waiting(format!(
                    "no peer has the {end} blocks of {name} any more"
                )));
            }
        };
        Ok((name.clone(), records))
    };
    wanted.iter().map(tail).collect()
}

/// The orderers' copy with each channel's tail behind its blocks, and with the channels that it lacks.
fn continued(records: Records, mut tails: BTreeMap<String, Records>) -> Records {
    let one = |kind| stream::once(ready(Ok(backup::Record { kind: Some(kind) }))).boxed();
    let mut pending = None;
    let parts = records.map_ok(move |record| {
        let mut parts: Vec<Records> = Vec::new();
        match record.kind {
            Some(Kind::Store(store)) => {
                parts.extend(std::mem::replace(&mut pending, tails.remove(&store.name)));
                parts.push(one(Kind::Store(store)));
            }
            Some(Kind::End(End {})) => {
                parts.extend(pending.take());
                for (name, tail) in std::mem::take(&mut tails) {
                    parts.extend([
                        one(Kind::Store(backup::Store { name, ..Default::default() })),
                        tail,
                    ]);
                }
                parts.push(one(Kind::End(End {})));
            }
            other => parts.extend(other.map(one)),
        }
        stream::iter(parts).flatten()
    });
    parts.try_flatten().boxed()
}

/// A node that has its copy already says so before much is read.
async fn fill(
    context: &Context,
    access: &Access,
    holder: &Holder,
    mut records: Records,
) -> Result<(), BackupError> {
    let _permit = context.transfers.acquire().await;
    let (sender, sent) = tokio::sync::mpsc::channel(1);
    let send = async move {
        while let Some(record) = records.try_next().await? {
            if sender.send(record).await.is_err() {
                break;
            }
        }
        drop(sender);
        std::future::pending().await
    };
    let copies = access.copies(&holder.for_copies())?;
    tokio::select! {
        failed = send => failed,
        imported = copies.import(ReceiverStream::new(sent)) => Ok(imported.map(drop)?),
    }
}

#[cfg(test)]
mod tests {
    use weft_protos::common::{Block, BlockHeader};

    use super::*;

    /// A letter is a channel, a digit a block, a full stop the end.
    fn records(text: &str) -> Vec<backup::Record> {
        let kind = |sign: char| match sign.to_digit(10) {
            _ if sign == '.' => Kind::End(End {}),
            Some(number) => {
                let header = BlockHeader { number: number.into(), ..BlockHeader::default() };
                Kind::Block(Block { header: Some(header), ..Block::default() })
            }
            None => Kind::Store(backup::Store { name: sign.into(), ..Default::default() }),
        };
        text.chars().map(|sign| backup::Record { kind: Some(kind(sign)) }).collect()
    }

    #[tokio::test]
    async fn later_blocks_and_later_channels_find_their_places() {
        let of = |text| stream::iter(records(text)).map(Ok).boxed();
        let tails = [("a", "23"), ("b", "01"), ("c", ""), ("d", "1")]
            .map(|(name, tail)| (name.to_owned(), of(tail)));
        let all: Vec<_> = continued(of("a01c012d0."), tails.into()).try_collect().await.unwrap();
        assert_eq!(all, records("a0123c012d01b01."));
    }
}
