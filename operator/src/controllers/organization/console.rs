//! The console of an organization: writes its objects, removes them, and reports its condition. A
//! fault of the console holds back nothing else of the organization.

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::ByteString;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod, Secret, Service};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::{Resource, ResourceExt};
use prost::Message as _;
use weft_api::{ChannelUpdate, ConsoleSpec, DeletionPolicy, Organization};
use weft_model::bundle;
use weft_model::pki::RootUse;
use weft_model::pki::rollover::Rollover;
use weft_objects::conditions::{Finding, kind};
use weft_objects::credentials::SecretError;
use weft_objects::group::{GroupSpec, Volume, is_blank};
use weft_objects::names::{Group, component, port, service_host};
use weft_objects::resources::console::{Console, Duty, Nodes, backup_tls, secrets};
use weft_objects::resources::labels::in_group;
use weft_objects::restore::{Phase, Record};
use weft_protos::common::{ConfigSignature, ConfigUpdateEnvelope};

use crate::apply::{ApplyError, Refusals};
use crate::controllers::context::Context;
use crate::controllers::generated;
use crate::controllers::group::apply::Applied;
use crate::controllers::group::objects::Objects;
use crate::controllers::pods::{self, Workload};
use crate::controllers::report::{self, status_of};
use crate::controllers::snapshot::Snapshot;
use crate::controllers::stores::{find, select};
use crate::controllers::{endpoints, update};

/// Makes the console what the spec says, and returns its condition: none without a console, or
/// while it hibernates.
///
/// # Errors
/// [`ApplyError`] for what is not the lasting refusal of one object.
pub(super) async fn apply(
    context: &Context,
    organization: &Organization,
    snapshot: &Snapshot,
    objects: &Objects<Applied>,
) -> Result<Option<Finding>, ApplyError> {
    let result = match &organization.spec.console {
        Some(spec) => write(context, spec, snapshot, objects).await,
        None => remove(context, organization).await.map(|()| None),
    };
    let mut refusals = Refusals::default();
    let finding = refusals.pass(result)?.flatten();
    let refused = report::refusals(refusals)?;
    Ok(refused.map(|refused| Finding { kind: kind::CONSOLE, ..refused }).or(finding))
}

/// Deletes the objects of a console that the spec no longer has. Its volume stays, unless the
/// deletion policy is `Delete`.
///
/// # Errors
/// [`ApplyError`] naming the object.
pub(super) async fn remove(context: &Context, owner: &Organization) -> Result<(), ApplyError> {
    let namespace = &owner.namespace().unwrap_or_default();
    context.delete_where(namespace, |one: &StatefulSet| is_part(owner, one)).await?;
    context.delete_where(namespace, |one: &ConfigMap| is_part(owner, one)).await?;
    context.delete_where(namespace, |one: &NetworkPolicy| is_part(owner, one)).await?;
    context.delete_where(namespace, |one: &Secret| is_part(owner, one)).await?;
    let had_console = !context.select(namespace, |one: &Service| is_part(owner, one)).is_empty();
    context.delete_where(namespace, |one: &PodDisruptionBudget| is_part(owner, one)).await?;
    if had_console && owner.spec.deletion_policy == DeletionPolicy::Delete {
        context.delete_where(namespace, |one: &PersistentVolumeClaim| is_part(owner, one)).await?;
    }
    // Last: a removal that was interrupted is found again by the Service.
    context.delete_where(namespace, |one: &Service| is_part(owner, one)).await.map(drop)
}

fn is_part<K: Resource>(owner: &Organization, object: &K) -> bool {
    in_group(object, &owner.spec.network_ref, Some(&owner.name_any()), component::CONSOLE)
}

async fn write(
    context: &Context,
    spec: &ConsoleSpec,
    snapshot: &Snapshot,
    objects: &Objects<Applied>,
) -> Result<Option<Finding>, ApplyError> {
    let no = |reason, text: String| Ok(Some(Finding::no(kind::CONSOLE, reason, text)));
    let group = &objects.spec;
    let mut spec = spec.clone();
    spec.hosts.extend(context.full_host(&group.group.console(), &group.namespace));
    let spec = &spec;
    let console =
        Console { spec, group: &group.node_group(), node: &group.node, owner: &group.owner };
    let name = group.group.console();
    context.write(&console.service()).await?;
    for policy in console.policies() {
        context.write(&policy).await?;
    }
    context.write(&profile(context, &console, snapshot, objects)).await?;
    let (updates, omitted) = console.updates(pending(context, spec, group));
    context.write(&updates).await?;

    let duty = match (group.hibernated, group.restore.consoles.contains(&name)) {
        (true, _) => Duty::Hibernate,
        (false, true) => Duty::AwaitRecords,
        (false, false) => Duty::Serve,
    };
    // A hibernating console starts no pod, and has to stop whatever its Secrets are.
    let mut missing_token = None;
    if duty != Duty::Hibernate {
        match check_secrets(context, spec, group, duty).await? {
            Ok(missing) => missing_token = missing,
            Err(error @ SecretError::Missing { .. }) => {
                return no("SecretMissing", error.to_string());
            }
            Err(error @ SecretError::Ours { .. }) => return no("InvalidSpec", error.to_string()),
        }
    }
    let set = match console.stateful_set(&context.console_image, duty) {
        Ok(set) => set,
        Err(error) => return no("InvalidSpec", error.to_string()),
    };
    let size_refused = write_claim(context, &console).await?;
    let generation = Rollover::secrets_generation(objects.cas.rollover.as_ref());
    if !generated::is_current(
        context,
        &group.namespace,
        &group.group.console_backup_tls(),
        generation,
    ) {
        match backup_tls::secret(&console, context.now()) {
            Ok(secret) => _ = generated::write(context, secret, generation).await?,
            Err(error) => return no("Starting", weft_model::text::report(&error)),
        }
    }
    context.write(&console.settings()).await?;
    context.write(&set).await?;
    context.write(&console.disruption_budget()).await?;
    let is_its =
        |pod: &Pod| in_group(pod, &group.network, Some(&group.owner.name), component::CONSOLE);
    let pods = select(&context.stores.pods, &group.namespace, is_its);
    for pod in &pods {
        pods::replace_if_stuck(context, &group.namespace, &name, &pod.name_any()).await?;
    }

    if duty == Duty::Hibernate {
        return Ok(None);
    }
    let progress = Progress::of(context, &set, pods).await;
    if let Some(why) = progress.trouble {
        return no("PodsNotRunning", why);
    }
    if duty == Duty::AwaitRecords {
        return no("Restoring", awaiting(&group.restore));
    }
    if let Some(error) = missing_token {
        return no("SecretMissing", error.to_string());
    }
    let wanted = pods::replicas(&set);
    // While one of several pods is replaced, the others serve.
    if progress.ready == 0 || (wanted == 1 && !progress.is_complete) {
        return no("Starting", format!("pod {name}-0 is not ready"));
    }
    if let Some(why) = size_refused {
        return no("Refused", why);
    }
    let host = service_host(&name, &group.namespace);
    let mut text = format!("{}://{host}:{}", console.scheme(), port::CONSOLE);
    if !progress.is_complete {
        let Progress { ready, updated, .. } = progress;
        text += &format!("; of {wanted} pods, {ready} ready and {updated} up to date");
    }
    if let Some(first) = omitted.first() {
        text +=
            &format!("; no room to show ChannelUpdate {first}{}", report::and_more(omitted.len()));
    }
    Ok(Some(Finding::yes(kind::CONSOLE, "Serving", text)))
}

/// Returns what a token lacks, which holds back nothing: deleting its Secret revokes it.
///
/// The user's Secrets are not watched: a change is noticed with the next regular reconcile.
async fn check_secrets(
    context: &Context,
    spec: &ConsoleSpec,
    group: &GroupSpec,
    duty: Duty,
) -> Result<Result<Option<SecretError>, SecretError>, ApplyError> {
    let namespace = &group.namespace;
    let mut found = BTreeMap::new();
    for name in secrets::named(spec) {
        let secret = context.applier.get::<Secret>(namespace, name).await?;
        found.extend(secret.map(|secret| (name.to_owned(), (&secret).into())));
    }
    let whole = secrets::check(spec, &found);
    // A rehearsal leaves out all Secrets, so that its console posts nothing to the real webhooks.
    let is_new = find(&context.stores.stateful_sets, namespace, &group.group.console()).is_none();
    if duty == Duty::AwaitRecords && is_new && found.is_empty() {
        return Ok(whole.map(|()| None));
    }
    let mut required = spec.clone();
    required.tokens.retain(|token| {
        let alone = ConsoleSpec { tokens: vec![token.clone()], ..spec.clone() };
        !matches!(secrets::check(&alone, &found), Err(SecretError::Missing { .. }))
    });
    Ok(secrets::check(&required, &found).map(|()| whole.err()))
}

/// Creates or enlarges the claim. Returns why it keeps its size, if the spec asks for another.
async fn write_claim(
    context: &Context,
    console: &Console<'_>,
) -> Result<Option<String>, ApplyError> {
    let Some(claim) = console.volume() else { return Ok(None) };
    let namespace = &console.group.namespace;
    let name = claim.name_any();
    let live = find(&context.stores.volumes, namespace, &name);
    match Volume::plan(claim, live.as_deref(), false) {
        Volume::Create(claim) => context.write(&*claim).await?,
        Volume::Resize(claim) => {
            // A class that cannot grow must not hold back a change of roles.
            let mut refusals = Refusals::default();
            context.try_write(&*claim, &mut refusals).await?;
            return Ok(report::refusals(refusals)?.map(|refused| refused.message));
        }
        Volume::Recreate => context.applier.delete_if(namespace, &name, is_blank).await?,
        Volume::Refuse(why) => return Ok(Some(why)),
        Volume::Keep => {}
    }
    Ok(None)
}

fn profile(
    context: &Context,
    console: &Console<'_>,
    snapshot: &Snapshot,
    Objects { spec, cas, .. }: &Objects<Applied>,
) -> ConfigMap {
    let own_cas = bundle::published(&bundle::of_parts(&spec.msp_id, cas.parts()), RootUse::Tls);
    let ordering = Group::Ordering(spec.network.clone());
    let ordering = find(&context.stores.config_maps, &spec.namespace, &ordering.msp());
    let ordering = ordering.as_ref().and_then(|map| map.data.as_ref());
    let ordering_cas = ordering.map(|data| bundle::published(data, RootUse::Tls));
    let network = snapshot.network.as_ref();
    let orderers = network.map(|network| endpoints::orderers(context, snapshot, network).wanted);
    console.profile(
        &spec.msp_id,
        Nodes { nodes: &spec.nodes, tls_cas: &own_cas },
        Nodes { nodes: &orderers.unwrap_or_default(), tls_cas: &ordering_cas.unwrap_or_default() },
    )
}

/// The pending updates of the channels that the console follows, by name.
fn pending(context: &Context, spec: &ConsoleSpec, group: &GroupSpec) -> Vec<(String, Vec<u8>)> {
    let channels = context.stores.channels_of(&group.namespace, &group.network);
    let is_followed = |id: &String| {
        (spec.channels.is_empty() || spec.channels.contains(id))
            && channels
                .iter()
                .any(|one| one.name_any() == *id && one.is_served_by(&group.owner.name))
    };
    let is_shown =
        |one: &ChannelUpdate| is_followed(&one.spec.channel_ref) && update::is_pending(one);
    let updates = context.select(&group.namespace, is_shown);
    updates.iter().map(|one| (one.name_any(), envelope(one).encode_to_vec())).collect()
}

fn envelope(object: &ChannelUpdate) -> ConfigUpdateEnvelope {
    let added = status_of(object).signatures;
    let added = added.iter().filter(|one| !object.spec.signatures.contains(one));
    let decoded = |stored: &ByteString| ConfigSignature::decode(&*stored.0).ok();
    ConfigUpdateEnvelope {
        config_update: object.spec.update.0.clone().into(),
        signatures: object.spec.signatures.iter().chain(added).filter_map(decoded).collect(),
    }
}

fn awaiting(restore: &Record) -> String {
    let problem = restore.problem.as_ref().filter(|_| restore.phase == Phase::Done);
    let why = problem.map(|(_, text)| format!(": {text}")).unwrap_or_default();
    format!("serves once it has its records from backup {}{why}", restore.backup)
}

/// How far the pods of a console are.
struct Progress {
    ready: i32,
    /// The pods with the present template.
    updated: i32,
    /// Whether all its pods are ready, with that template.
    is_complete: bool,
    /// What keeps a pod from running.
    trouble: Option<String>,
}

impl Progress {
    async fn of(context: &Context, wanted: &StatefulSet, pods: Vec<Arc<Pod>>) -> Self {
        let namespace = &wanted.namespace().unwrap_or_default();
        let name = &wanted.name_any();
        let set = find(&context.stores.stateful_sets, namespace, name);
        let status = set.as_ref().and_then(|set| set.status.clone()).unwrap_or_default();
        let ready = status.ready_replicas.unwrap_or(0);
        let updated = status.updated_replicas.unwrap_or(0);
        let is_seen =
            set.as_ref().is_some_and(|set| set.metadata.generation == status.observed_generation);
        let is_complete = is_seen && [ready, updated] == [pods::replicas(wanted); 2];
        let since = set.and_then(|set| set.metadata.creation_timestamp.clone());
        let workload = Workload { namespace, maker: name, since, refused: None, pods };
        let trouble = if is_complete { None } else { pods::trouble(context, &workload).await };
        Self { ready, updated, is_complete, trouble }
    }
}
