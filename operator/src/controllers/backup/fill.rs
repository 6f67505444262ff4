//! The second phase of a restore: volumes are replaced, and the nodes that wait get their copies.

use std::collections::BTreeMap;

use futures::future::{join_all, ready};
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use weft_api::{LedgerNetwork, Organization, RestoreFrom};
use weft_archive::{Backup, Index};
use weft_client::ClientError;
use weft_converge::copies::{self, Highest};
use weft_converge::observe::observe;
use weft_converge::{Access, NodeRef};
use weft_model::{Network, NodeKind};
use weft_objects::restore::filling::{self, Found, Plan};
use weft_objects::restore::{Phase, Record};
use weft_plan::facts::Observation;
use weft_protos::backup::record::Kind;
use weft_protos::backup::{self, End};

use super::contents::Contents;
use super::destination::Secrets;
use super::error::BackupError;
use super::holders::{self, Holder};
use super::packages;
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

/// Does what [`filling::plan`] says.
pub(super) async fn advance(restore: Restore<'_>, record: &mut Record) -> Result<(), BackupError> {
    let Restore { context, snapshot, network, .. } = restore;
    let holders = holders::of(context, snapshot, network);
    let found: Vec<_> =
        holders.iter().map(|one| found(context, &snapshot.namespace, one)).collect();
    let plan = filling::plan(record, &found);
    plan.filled.iter().for_each(|name| record.note_filled(name));
    vacate(context, &snapshot.namespace, record, &plan).await?;
    if plan.is_done {
        return finish(restore, record).await;
    }
    let waiting: Vec<&Holder> =
        holders.iter().filter(|one| plan.fill.contains(&one.node.name)).collect();
    if waiting.is_empty() {
        return Ok(());
    }
    let (backup, index) = restore.open(Some(&record.backup)).await?;
    let access = endpoints::access(context, snapshot, network);
    let mut later = Highest::new();
    if let Some(names) = &plan.ask_peers {
        let mut peers = holders::nodes(&holders, NodeKind::Peer);
        peers.retain(|peer| names.contains(&peer.name));
        let seen = observe(&access, &peers).await;
        filling::check_peers(names, &seen)?;
        if record.heights.is_none() {
            let wanted = network.channels.iter().map(|one| one.id.to_string());
            // It is recorded before any orderer begins from it.
            record.heights = Some(filling::heights(wanted, &index.contents.heights, &seen));
            return Ok(());
        }
        let wanted = record.heights.clone().unwrap_or_default();
        later = tail_sources(
            &access,
            &seen,
            &peers,
            &index.contents.heights,
            &wanted,
            BackupError::Waiting,
        )
        .await?;
    }
    let heights = record.heights.clone().unwrap_or_default();
    let mut transfers = Vec::new();
    for holder in waiting.iter().copied() {
        let mut records = backup
            .read(index.copies.get(&holder.copy).cloned().unwrap_or_default())
            .err_into()
            .boxed();
        if holder.kind == Some(NodeKind::Orderer) {
            records =
                continued(records, tails(&access, &index.contents.heights, &heights, &later)?);
        }
        let packages = index.copies.get(&packages::copy_name(&holder.copy));
        let packages = packages.map(|segments| backup.read(segments.clone()).err_into().boxed());
        transfers.push(fill(context, &access, holder, packages, records));
    }
    let filled = join_all(transfers).await;
    for (holder, _) in waiting.iter().zip(&filled).filter(|(_, result)| result.is_ok()) {
        record.note_filled(&holder.node.name);
    }
    filled.into_iter().collect()
}

fn found(context: &Context, namespace: &str, holder: &Holder) -> Found {
    let (stores, name) = (&context.stores, &holder.node.name);
    Found {
        member: holder.member(),
        claim: find(&stores.volumes, namespace, name).as_deref().cloned(),
        pod: find(&stores.pods, namespace, &format!("{name}-0")).as_deref().cloned(),
        is_ready: find(&stores.stateful_sets, namespace, name).is_some_and(|set| is_ready(&set)),
    }
}

async fn vacate(
    context: &Context,
    namespace: &str,
    record: &Record,
    plan: &Plan,
) -> Result<(), BackupError> {
    for node in &plan.delete_claims {
        let live = context.applier.get::<PersistentVolumeClaim>(namespace, node).await?;
        if live.is_some_and(|claim| filling::is_old(record, &claim)) {
            context.applier.delete::<PersistentVolumeClaim>(namespace, node).await?;
        }
        if plan.delete_sets.contains(node) {
            context.applier.delete::<StatefulSet>(namespace, node).await?;
        }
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

/// For each channel, a peer that has all blocks from the backup's height to the wanted one.
pub(super) async fn tail_sources(
    access: &Access,
    seen: &Observation,
    peers: &[NodeRef],
    has: &BTreeMap<String, u64>,
    wanted: &BTreeMap<String, u64>,
    refusal: fn(String) -> BackupError,
) -> Result<Highest, BackupError> {
    let mut sources = Highest::new();
    for channel in copies::highest(seen, peers).into_keys() {
        let [start, end] =
            [has, wanted].map(|heights| heights.get(channel.as_str()).copied().unwrap_or(0));
        if start >= end {
            continue;
        }
        let peer = copies::serving(access, seen, peers, &channel, start..end).await?;
        let peer = peer.ok_or_else(|| refusal(format!(
            "no peer has all blocks of {channel} from {start} to {}: use a newer backup, or replace the peers too", end - 1
        )))?;
        sources.insert(channel, (peer.clone(), end));
    }
    Ok(sources)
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

/// A node that has its copy already says so before much is read. The packages come first, because a
/// peer starts as soon as it has its ledgers.
async fn fill(
    context: &Context,
    access: &Access,
    holder: &Holder,
    packages: Option<Records>,
    records: Records,
) -> Result<(), BackupError> {
    let _permit = context.transfers.acquire().await;
    let copies = access.copies(&holder.for_copies())?;
    if let Some(packages) = packages {
        let (sender, sent) = mpsc::channel(1);
        feed(packages, sender, copies.import_packages(ReceiverStream::new(sent))).await?;
    }
    let (sender, sent) = mpsc::channel(1);
    feed(records, sender, copies.import(ReceiverStream::new(sent))).await
}

/// Sends records until the `import` that receives them has ended.
async fn feed(
    mut records: Records,
    sender: mpsc::Sender<backup::Record>,
    import: impl Future<Output = Result<bool, ClientError>>,
) -> Result<(), BackupError> {
    let send = async move {
        while let Some(record) = records.try_next().await? {
            if sender.send(record).await.is_err() {
                break;
            }
        }
        drop(sender);
        std::future::pending().await
    };
    tokio::select! {
        failed = send => failed,
        imported = import => Ok(imported.map(drop)?),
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
