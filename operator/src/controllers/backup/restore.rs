//! A network's `restoreFrom`, from phase to phase of its [record](weft_objects::restore). The network's
//! own controller reports what the record says.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim};
use kube::ResourceExt;
use weft_api::LedgerNetwork;
use weft_archive::Index;
use weft_converge::copies::{highest, tip};
use weft_converge::observe::observe;
use weft_model::{NodeKind, RESERVED_NAME};
use weft_objects::names::{self, Group, annotation, component};
use weft_objects::resources::labels::in_group;
use weft_objects::restore::{Cause, Phase, Record, asked};

use super::LATE;
use super::contents::Contents;
use super::error::BackupError;
use super::fill::{self, Restore};
use super::holders::{self, Holder};
use crate::apply::ApplyError;
use crate::controllers::context::Context;
use crate::controllers::endpoints;
use crate::controllers::error::ReconcileError;
use crate::controllers::snapshot::Snapshot;
use crate::controllers::stores::find;

/// When a restore that is under way is reconciled again.
const SOON: Duration = Duration::from_secs(1);

/// Takes the next steps. What fails stands in the record, and is tried again.
///
/// # Errors
/// None: the status of the object is another controller's.
pub async fn reconcile(
    context: &Context,
    object: &Arc<LedgerNetwork>,
) -> Result<Duration, ReconcileError> {
    Ok(advance(context, object).await.unwrap_or_else(|error| {
        let error = weft_model::text::report(&error);
        tracing::warn!(
            namespace = object.namespace(),
            name = object.name_any(),
            error,
            "failed to record a restore"
        );
        SOON * 5
    }))
}

async fn advance(context: &Context, object: &LedgerNetwork) -> Result<Duration, BackupError> {
    let (namespace, name) = (object.namespace().unwrap_or_default(), object.name_any());
    let mut snapshot = Snapshot::of_network(&context.stores, &namespace, &name);
    let from = object.spec.restore_from.as_ref();
    let is_idle = from.is_none() && snapshot.restore.asked.is_empty();
    if is_idle || snapshot.is_paused() || snapshot.is_ending() {
        return Ok(LATE);
    }
    // Never from the cache: an earlier phase would replace volumes again.
    let stored = context.applier.get::<ConfigMap>(&namespace, &names::restore(&name)).await?;
    if let Some(Err(newer)) = stored.as_ref().map(Record::check_format) {
        // Treated as missing, the record would let the restore replace the volumes again.
        return Err(BackupError::Refused(newer.to_string()));
    }
    snapshot.restore = stored.as_ref().and_then(Record::read).unwrap_or_default();
    let mut record = snapshot.restore.clone();
    if !record.holds(from) {
        give_up(context, &namespace, &record).await?;
        record = Record { asked: asked(from), formerly: record.formerly, ..Record::default() };
    }
    let stepped = match (from, &snapshot.network, record.phase) {
        (.., Phase::Declined) => return Ok(LATE),
        (None, ..) | (.., Phase::Done) => Ok(()),
        _ if snapshot.is_hibernated() => {
            Err(BackupError::Waiting("the network is hibernated".to_owned()))
        }
        (_, None, _) => Err(BackupError::Waiting("the spec is not valid".to_owned())),
        (Some(from), Some(network), phase) => {
            let restore = Restore { context, object, from, snapshot: &snapshot, network };
            match phase {
                Phase::Reading => restore.read(&mut record).await,
                _ => fill::advance(restore, &mut record).await,
            }
        }
    };
    if let Err(BackupError::Declined(_)) = stepped {
        record.phase = Phase::Declined;
    }
    record.problem = stepped.err().map(|error| error.problem());
    if record != snapshot.restore {
        context.applier.apply(&record.config_map(&namespace, &name), None).await?;
    }
    Ok(match &record.problem {
        _ if from.is_none() || record.phase == Phase::Done && record.holds(from) => LATE,
        None => SOON,
        // Each attempt reads the whole backup.
        Some((Cause::Damaged, _)) => SOON * 300,
        Some(_) => SOON * 5,
    })
}

/// The nodes that still wait for a copy begin without one.
async fn give_up(context: &Context, namespace: &str, record: &Record) -> Result<(), ApplyError> {
    let is_marked = |claim: &PersistentVolumeClaim| {
        record.phase == Phase::Filling
            && claim.annotations().get(annotation::RESTORED_BY) == Some(&record.mark)
    };
    for claim in context.select(namespace, is_marked) {
        context.applier.annotate(claim.as_ref(), annotation::RESTORED_BY, "").await?;
    }
    Ok(())
}

impl Restore<'_> {
    /// Checks all that is needed of the backup, and only then creates its objects.
    async fn read(self, record: &mut Record) -> Result<(), BackupError> {
        let Restore { context, object, from, snapshot, network } = self;
        let (backup, index) = self.open(from.backup.as_ref()).await?;
        if backup.id.split_once('_').is_none_or(|(name, _)| name != network.name) {
            return Err(BackupError::Refused(format!(
                "backup {} is of a network of another name",
                backup.id
            )));
        }
        index.contents.check(context, object).await?;
        let (holders, ordering) = (
            holders::of(context, snapshot, network),
            Group::Ordering(network.name.clone()).service(),
        );
        let replaced = self.replaced(&holders, &index)?;
        let mut copies: BTreeSet<String> =
            index.copies.keys().filter(|_| replaced.is_empty()).cloned().collect();
        // Orderers come back all together, or not at all.
        let is_an_orderers = |claim: &PersistentVolumeClaim| {
            in_group(claim, &network.name, None, component::ORDERER)
        };
        if !context.select(&snapshot.namespace, is_an_orderers).is_empty() {
            copies.remove(&ordering);
        }
        let needed: BTreeSet<&String> =
            copies.iter().chain(replaced.iter().map(|one| &one.copy)).collect();
        let least = index.contents.network()?.ordering.replicas;
        if needed.contains(&ordering) && network.ordering.replicas < least {
            return Err(BackupError::Refused(format!(
                "the backup's channels need {least} orderers: scale down afterwards"
            )));
        }
        for (_, segments) in index.copies.iter().filter(|(name, _)| needed.contains(name)) {
            let _permit = context.transfers.acquire().await;
            backup.verify(segments).await?;
        }
        self.is_of_this_chain(&holders, &index.contents, needed.contains(&ordering)).await?;
        if replaced.iter().any(|one| one.copy == ordering) {
            self.may_lose_orderers(&holders, &index.contents).await?;
        }
        let next = Record {
            phase: Phase::Filling,
            mark: format!("{} {}", backup.id, context.now().seconds()),
            backup: backup.id,
            copies,
            replace: replaced.iter().map(|one| one.node.name.clone()).collect(),
            organizations: index.contents.organizations.iter().map(ResourceExt::name_any).collect(),
            formerly: &record.formerly | &index.contents.namespaces,
            ..record.clone()
        };
        if replaced.is_empty() {
            index.contents.create(context, &snapshot.namespace).await?;
        }
        *record = next;
        Ok(())
    }

    /// Those whose volumes the spec asks to replace.
    fn replaced<'h>(
        self,
        holders: &'h [Holder],
        index: &Index<Contents>,
    ) -> Result<Vec<&'h Holder>, BackupError> {
        let mut replaced = Vec::new();
        for name in &self.from.replace {
            let is_named = |one: &&Holder| match one.kind {
                Some(NodeKind::Orderer) => name == RESERVED_NAME,
                _ => *name == one.node.name,
            };
            let before = replaced.len();
            replaced.extend(
                holders.iter().filter(is_named).filter(|one| index.copies.contains_key(&one.copy)),
            );
            if replaced.len() == before {
                return Err(BackupError::Refused(format!(
                    "replace: the backup has a copy for no peer or CA server {name}; orderers are restored \
                     together, as {RESERVED_NAME}, and a single one from the others"
                )));
            }
        }
        Ok(replaced)
    }

    /// Refuses a backup whose ledgers the nodes that stay contradict, such as that of a rehearsal.
    async fn is_of_this_chain(
        self,
        holders: &[Holder],
        contents: &Contents,
        with_orderers: bool,
    ) -> Result<(), BackupError> {
        let Restore { context, snapshot, network, from, .. } = self;
        let mut nodes = holders::nodes(holders, NodeKind::Peer);
        nodes.extend(
            holders::nodes(holders, NodeKind::Orderer).into_iter().filter(|_| !with_orderers),
        );
        nodes.retain(|node| {
            !from.replace.contains(&node.name)
                && find(&context.stores.volumes, &snapshot.namespace, &node.name).is_some()
        });
        let access = endpoints::access(context, snapshot, network);
        for (channel, (node, has)) in highest(&observe(&access, &nodes).await, &nodes) {
            let name = channel.as_str();
            let Some((height, theirs)) = contents.heights.get(name).zip(contents.tips.get(name))
            else {
                continue;
            };
            if has >= *height && tip(&access, &node, &channel, *height).await? != *theirs {
                return Err(BackupError::Declined(format!(
                    "the backup has other blocks of {channel} than {}",
                    node.name
                )));
            }
            if has < *height && !with_orderers && network.ordering.replicas > 0 {
                return Err(BackupError::Waiting(format!(
                    "the backup has more blocks of {channel} than any node that stays"
                )));
            }
        }
        Ok(())
    }

    /// Refuses to delete blocks that nobody else has, or the volumes of orderers that go on.
    async fn may_lose_orderers(
        self,
        holders: &[Holder],
        contents: &Contents,
    ) -> Result<(), BackupError> {
        let access = endpoints::access(self.context, self.snapshot, self.network);
        let (orderers, mut peers) =
            (holders::nodes(holders, NodeKind::Orderer), holders::nodes(holders, NodeKind::Peer));
        peers.retain(|peer| !self.from.replace.contains(&peer.name));
        let seen = observe(&access, &[orderers.clone(), peers].concat()).await;
        if let Some(silent) = orderers.iter().find(|node| !seen.answered(&node.name)) {
            return Err(BackupError::Waiting(format!(
                "{} does not say which blocks it has: start it, or delete its volume",
                silent.name
            )));
        }
        let quorum = self.network.ordering.consensus.quorum().of(orderers.len());
        for (channel, (node, height)) in highest(&seen, &orderers) {
            let channel = channel.as_str();
            let chains =
                seen.orderers.values().filter_map(|facts| facts.channels.as_ref()?.get(channel));
            let why = if chains.filter(|chain| chain.keeps_up(height)).count() >= quorum {
                format!("the orderers still order {channel}, and keep their volumes")
            } else if height
                > seen
                    .height_at_peers(channel)
                    .max(contents.heights.get(channel).copied().unwrap_or(0))
            {
                format!(
                    "{} has blocks of {channel} that neither the backup nor a peer has: take a backup first",
                    node.name
                )
            } else {
                continue;
            };
            return Err(BackupError::Declined(why));
        }
        Ok(())
    }
}
