//! `kubectl weft backup --list`. Only the operator reaches every kind of destination, so the command asks it
//! through a suspended schedule that it creates and deletes.

use std::path::PathBuf;
use std::time::Duration;

use kube::ResourceExt;
use kube::api::{DeleteParams, PostParams};
use serde_json::{Value, json};
use weft_api::{
    API_VERSION, LedgerBackup, LedgerNetwork, ListedBackup, ScheduledLedgerBackup, Stored,
};
use weft_cli::table::Table;
use weft_cli::{CommandError, Output, put};
use weft_client::inspect::printable;
use weft_objects::names::annotation;

use super::context::Context;
use super::error::ClusterError;
use super::objects::list;

/// How long the operator may take.
const PATIENCE: Duration = Duration::from_secs(300);
const POLL: Duration = Duration::from_millis(300);

/// Prints the backups at the destination of an object, which is in a `file` or in the namespace.
pub(crate) async fn print(
    context: &Context,
    like: Option<&str>,
    file: Option<PathBuf>,
    output: Output,
) -> Result<(), CommandError> {
    let objects = match file {
        Some(file) => weft_cli::network::written(file)?,
        None => in_namespace(context).await?,
    };
    let (network, destination) = only_place(&objects, like)?;
    let request: Stored<ScheduledLedgerBackup> = serde_json::from_value(json!({
        "apiVersion": API_VERSION,
        "kind": "ScheduledLedgerBackup",
        "metadata": {"generateName": "list-", "annotations": {annotation::LIST: "true"}},
        "spec": {
            "networkRef": network, "destination": destination, "schedule": "@daily", "suspend": true,
        },
    }))?;
    let created = context.api().create(&PostParams::default(), &request).await;
    let name = created.map_err(ClusterError::at("ask the operator for the list"))?.name_any();
    let listed = tokio::time::timeout(PATIENCE, answer(context, &name)).await;
    let schedules = context.api::<Stored<ScheduledLedgerBackup>>();
    let deleted = schedules.delete(&name, &DeleteParams::default()).await;
    deleted.map_err(ClusterError::at(format!("delete ScheduledLedgerBackup {name}")))?;
    let listed =
        listed.map_err(|_| "the operator has not listed the backups: is it running?")??;
    put(&output.structured(&json!({"backups": listed}))?.unwrap_or_else(|| table(network, &listed)))
}

async fn in_namespace(context: &Context) -> Result<Vec<Value>, CommandError> {
    let schedules: Vec<Stored<ScheduledLedgerBackup>> =
        list(context, "scheduledledgerbackups").await?;
    let networks: Vec<Stored<LedgerNetwork>> = list(context, "ledgernetworks").await?;
    let backups: Vec<Stored<LedgerBackup>> = list(context, "ledgerbackups").await?;
    let all = schedules.iter().map(|one| json!(one)).chain(networks.iter().map(|one| json!(one)));
    Ok(all.chain(backups.iter().map(|one| json!(one))).collect())
}

/// The network and the destination on which these objects agree, or those of the name `like`.
fn only_place<'a>(
    objects: &'a [Value],
    like: Option<&str>,
) -> Result<(&'a str, &'a Value), String> {
    let mut places = Vec::new();
    let mut names = Vec::new();
    for object in objects {
        let name = object["metadata"]["name"].as_str().unwrap_or_default();
        let spec = &object["spec"];
        let place = match spec["networkRef"].as_str() {
            Some(network) => (network, &spec["destination"]),
            None => (name, &spec["restoreFrom"]["destination"]),
        };
        if place.1.is_object() && like.is_none_or(|like| like == name) && !places.contains(&place) {
            places.push(place);
            names.push(name);
        }
    }
    match places[..] {
        [place] => Ok(place),
        [] => Err("found no destination: name a ScheduledLedgerBackup, a LedgerBackup or a \
                   LedgerNetwork with restoreFrom, or give a manifest with --file"
            .to_owned()),
        _ => Err(format!("found several destinations, in {}: name one", names.join(", "))),
    }
}

async fn answer(context: &Context, name: &str) -> Result<Vec<ListedBackup>, CommandError> {
    loop {
        let status = context.get::<ScheduledLedgerBackup>(name).await?.status.unwrap_or_default();
        match (status.listed, status.message) {
            (Some(listed), _) => return Ok(listed),
            (None, Some(why)) => return Err(printable(&why).to_string().into()),
            (None, None) => tokio::time::sleep(POLL).await,
        }
    }
}

fn table(network: &str, listed: &[ListedBackup]) -> String {
    if listed.is_empty() {
        return format!("the destination has no backups of network {network}\n");
    }
    let mut table = Table::new(&["BACKUP", "RECOVERY POINT", "INCREMENTS", "LEDGERS", "BLOCKS"]);
    for backup in listed {
        let heights = backup.heights.iter().map(|(name, height)| format!("{name}: {height}"));
        let cells = [
            backup.id.clone(),
            backup.recovery_point.clone().unwrap_or_default(),
            backup.problem.as_ref().map_or(backup.increments.to_string(), |_| "?".to_owned()),
            backup.ledgers.join(","),
            backup.problem.clone().unwrap_or_else(|| Vec::from_iter(heights).join(", ")),
        ];
        table.row(cells.iter().map(|cell| printable(cell).to_string()).collect());
    }
    table.render()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_destination_is_the_only_one_or_that_of_the_named_object() {
        let at = |folder: &str| json!({"volume": {"folder": folder}});
        let object = |name: &str, spec: Value| json!({"metadata": {"name": name}, "spec": spec});
        let mut objects = vec![
            object("org1", json!({"networkRef": "basic"})),
            object("basic", json!({"restoreFrom": {"destination": at("a")}})),
            object("daily", json!({"networkRef": "basic", "destination": at("a")})),
        ];
        assert_eq!(only_place(&objects, None), Ok(("basic", &at("a"))));
        objects.push(object("far", json!({"networkRef": "basic", "destination": at("b")})));
        assert!(only_place(&objects, None).unwrap_err().contains("in basic, far"));
        assert_eq!(only_place(&objects, Some("far")), Ok(("basic", &at("b"))));
        assert!(only_place(&objects, Some("org1")).unwrap_err().contains("no destination"));
    }
}
