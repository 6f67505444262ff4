//! `kubectl weft backup` and `restore`. The operator does the work, also when the command is ended.

use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{ObjectMeta, Patch, PatchParams, PostParams};
use weft_api::{
    Condition, LedgerBackup, LedgerBackupSpec, LedgerNetwork, RestoreFrom, ScheduledLedgerBackup,
};
use weft_cli::CommandError;
use weft_cli::verbs::RestoreArgs;
use weft_objects::conditions::kind;
use weft_objects::restore::Cause;

use super::context::{Context, MANAGER};
use super::error::ClusterError;
use super::objects::{Objects, list};

/// Reasons that pass by themselves.
const UNDER_WAY: [&str; 4] = ["Running", "Restoring", "Waiting", "NodesUnreachable"];

/// Takes a backup like another, and waits for it.
pub(crate) async fn take(
    context: &Context,
    like: Option<&str>,
    name: Option<String>,
) -> Result<(), CommandError> {
    let schedules: Vec<ScheduledLedgerBackup> = list(context, "scheduledledgerbackups").await?;
    let of = |one: &ScheduledLedgerBackup| LedgerBackupSpec {
        network_ref: one.spec.network_ref.clone(),
        destination: one.spec.destination.clone(),
    };
    let spec = match like {
        None => {
            let here = Objects { namespace: context.namespace.clone(), ..Objects::default() };
            of(here.only("schedule", "its name", schedules.iter().collect())?)
        }
        Some(like) => match schedules.iter().find(|one| one.name_any() == like) {
            Some(schedule) => of(schedule),
            None => context.get::<LedgerBackup>(like).await?.spec,
        },
    };
    let name = name.unwrap_or_else(|| {
        format!("{}-{}", spec.network_ref, Timestamp::now().strftime("%Y%m%d-%H%M%S"))
    });
    let created =
        context.api().create(&PostParams::default(), &LedgerBackup::new(&name, spec)).await;
    created.map_err(ClusterError::at(format!("create LedgerBackup {name}")))?;
    follow(&format!("backup {name}"), kind::READY, async || {
        Ok(context.get::<LedgerBackup>(&name).await?.status.unwrap_or_default().conditions)
    })
    .await
}

/// Asks for a restore, and waits for it.
pub(crate) async fn restore(context: &Context, args: RestoreArgs) -> Result<(), CommandError> {
    let LedgerBackup { spec, status, .. } = context.get(&args.backup).await?;
    let id = status.filter(|status| status.taken_at.is_some()).and_then(|status| status.id);
    let from = RestoreFrom {
        backup: Some(id.ok_or_else(|| format!("backup {} is not whole", args.backup))?),
        destination: spec.destination,
        replace: args.replace,
        requested_at: Some(Timestamp::now().to_string()),
    };
    let (name, mut network) =
        (&spec.network_ref, context.get::<LedgerNetwork>(&spec.network_ref).await?);
    let target = Context {
        namespace: args.into.clone().unwrap_or_else(|| context.namespace.clone()),
        ..context.clone()
    };
    let asked = if args.into.is_some() {
        for secret in from.destination.secrets() {
            let Secret { data, type_, .. } = context.get(&secret.name).await?;
            let metadata = ObjectMeta { name: Some(secret.name.clone()), ..ObjectMeta::default() };
            let copy = Patch::Apply(Secret { metadata, data, type_, ..Secret::default() });
            let applied = target
                .api::<Secret>()
                .patch(&secret.name, &PatchParams::apply(MANAGER), &copy)
                .await;
            applied.map_err(ClusterError::at(format!("copy Secret {}", secret.name)))?;
        }
        (network.spec.restore_from, network.spec.paused, network.spec.hibernate) =
            (Some(from), false, false);
        target.api().create(&PostParams::default(), &LedgerNetwork::new(name, network.spec)).await
    } else {
        // As a whole: a merge would keep parts of an earlier request.
        let patch = serde_json::json!([{"op": "add", "path": "/spec/restoreFrom", "value": from}]);
        let patch = Patch::<()>::Json(serde_json::from_value(patch)?);
        target.api().patch(name, &PatchParams::default(), &patch).await
    };
    let generation = asked
        .map_err(ClusterError::at(format!("ask LedgerNetwork {name} to restore")))?
        .metadata
        .generation;
    follow(&format!("network {name}"), kind::RESTORED, async || {
        let mut conditions =
            target.get::<LedgerNetwork>(name).await?.status.unwrap_or_default().conditions;
        conditions.retain(|one| one.observed_generation >= generation);
        Ok(conditions)
    })
    .await
}

/// Prints what a condition says until it is true, or needs a person.
async fn follow(
    what: &str,
    condition: &str,
    read: impl AsyncFn() -> Result<Vec<Condition>, ClusterError>,
) -> Result<(), CommandError> {
    let mut said = "waits for the operator".to_owned();
    eprintln!("{what}: {said}");
    loop {
        if let Some(found) = read().await?.into_iter().find(|one| one.type_ == condition) {
            let is_done = found.status == "True";
            if !is_done && !UNDER_WAY.contains(&found.reason.as_str()) {
                // A restore that would have done harm has to be asked for again.
                let is_refused = found.reason == Cause::Refused.reason();
                let then = if is_refused { "" } else { "; the operator tries again" };
                return Err(format!("{what}: {}{then}", found.message).into());
            }
            if found.message != said {
                said = found.message;
                eprintln!("{what}: {said}");
            }
            if is_done {
                return Ok(());
            }
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}
