//! The holders of a channel's private values in a cluster, for `kubectl weft erasure`.

use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use weft_api::{LedgerBackup, Organization, ScheduledLedgerBackup};
use weft_cli::CommandError;
use weft_cli::erasure::{Holder, Kind};
use weft_client::Operations;
use weft_model::NodeKind;
use weft_model::text::report;
use weft_objects::names::{Group, component, label, port};
use weft_types::ChannelId;

use super::context::Context;
use super::forward::Forward;
use super::objects::{Objects, list};
use super::pods;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// The peers, consoles and backups of the channel's network.
pub(super) async fn holders(
    context: &Context,
    channel: &ChannelId,
) -> Result<Vec<Holder>, CommandError> {
    let objects = Objects::read(context).await?;
    let network = &objects.named("channel", &objects.channels, channel.as_str())?.spec.network_ref;
    let pods = pods::ours(context).await?;
    let mut all = Vec::new();
    for organization in &objects.organizations {
        if organization.spec.network_ref == *network && organization.spec.external.is_none() {
            all.extend(of_organization(context, organization, &pods).await);
        }
    }
    let mut backups: Vec<LedgerBackup> = list(context, "ledgerbackups").await?;
    backups.retain(|backup| backup.spec.network_ref == *network);
    let schedules: Vec<ScheduledLedgerBackup> = list(context, "scheduledledgerbackups").await?;
    all.extend(backups.iter().filter_map(|backup| of_backup(backup, &schedules)));
    Ok(all)
}

async fn of_organization(
    context: &Context,
    organization: &Organization,
    pods: &[Pod],
) -> Vec<Holder> {
    let group = Group::Organization(organization.name_any());
    let pod_of = |key: &str, value: &str, kind: &str| {
        let has = |pod: &Pod, key: &str, value: &str| {
            pod.labels().get(key).is_some_and(|found| found == value)
        };
        pods.iter().find(|pod| has(pod, key, value) && has(pod, label::COMPONENT, kind))
    };
    let mut all = Vec::new();
    for index in 0..organization.spec.peers.replicas {
        let name = group.node(index);
        let pod = pod_of(label::NODE, &name, component::PEER);
        let opened = open(context, pod, port::operations(NodeKind::Peer)).await;
        let port = opened.as_ref().map(|(port, _)| port).map_err(String::clone);
        all.push(Holder::peer(&name, &organization.spec.msp_id, port).await);
    }
    if organization.spec.console.is_some() {
        // Its replicas share one database.
        let pod = pod_of(label::ORGANIZATION, &organization.name_any(), component::CONSOLE);
        let metrics = async {
            let (port, _forward) = open(context, pod, port::CONSOLE_METRICS).await?;
            port.metrics().await.map_err(|error| report(&error))
        };
        all.push(Holder::console_of_metrics(group.console(), metrics.await));
    }
    all
}

async fn open(
    context: &Context,
    pod: Option<&Pod>,
    port: u16,
) -> Result<(Operations, Forward), String> {
    let pod = pod.ok_or("it has no pod")?.name_any();
    let forward = Forward::open(context, &pod, port).await.map_err(|error| report(&error))?;
    Ok((Operations::new(forward.address(), ANSWER_TIMEOUT), forward))
}

/// `None` if its destination has nothing of it.
fn of_backup(backup: &LedgerBackup, schedules: &[ScheduledLedgerBackup]) -> Option<Holder> {
    let name = backup.name_any();
    let status = backup.status.as_ref()?;
    if status.id.is_none() && status.undeleted.is_empty() {
        return None;
    }
    let end = schedules.iter().find_map(|schedule| schedule.status.as_ref()?.kept_until.get(&name));
    let until = end.map_or("you discard it", String::as_str).to_owned();
    // What failed attempts have left is older than the backup.
    let erased_below = status.undeleted.is_empty().then(|| status.erased_below.clone());
    Some(Holder::copy(Kind::Backup, name, erased_below.unwrap_or_default(), until))
}
