//! `kubectl weft chaincode install`: installs package files at all peers of an organization.

use std::time::{Duration, Instant};

use bytes::Bytes;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use serde_json::json;
use weft_cli::args::InstallArgs;
use weft_cli::call::Wanted;
use weft_cli::{CommandError, Output, put};
use weft_client::ClientError;
use weft_crypto::Suite;
use weft_model::text::report;
use weft_objects::names::label;
use weft_objects::resources::labels::{self, label_of};
use weft_package::Package;

use super::super::context::Context;
use super::super::invoke::reach_pod;
use super::super::objects::{Choice, Objects};
use super::super::pods;
use super::super::secret::Identity;

const POLL: Duration = Duration::from_secs(1);
/// A longer wait for the peers is announced.
const QUIET_WAIT: Duration = Duration::from_secs(10);

/// Installs the files, and prints the ids of their packages.
pub(crate) async fn install_files(
    context: &Context,
    args: InstallArgs,
    output: Output,
) -> Result<(), CommandError> {
    let mut packages = Vec::new();
    for path in &args.files {
        let failed = |reason: String| format!("failed to read {}: {reason}", path.display());
        let bytes = std::fs::read(path).map_err(|error| failed(error.to_string()))?;
        Package::parse(Suite::P256Sha256, &bytes).map_err(|error| failed(report(&error)))?;
        packages.push(Bytes::from(bytes));
    }
    let choice = choose(&Objects::read(context).await?, args.org)?;
    let peers = all_peers(context, &choice, Duration::from_secs(args.timeout)).await?;
    let mut ids = Vec::new();
    for package in &packages {
        for pod in &peers {
            ids.push(install_at(context, &choice, pod, package).await?);
        }
    }
    ids.dedup();
    put(&output.structured(&json!({"packages": ids}))?.unwrap_or_else(|| ids.join("\n") + "\n"))
}

/// An install is of no channel, so any of the organization's serves.
fn choose(objects: &Objects, org: Option<String>) -> Result<Choice, CommandError> {
    let wanted = Wanted { org, as_admin: true, any_member: true, ..Wanted::default() };
    let on =
        |channel: String| objects.choose(&Wanted { channel: Some(channel), ..wanted.clone() }).ok();
    let found = objects.channels.iter().map(ResourceExt::name_any).find_map(on);
    Ok(found.map_or_else(|| objects.choose(&wanted), Ok)?)
}

/// Waits until every peer is ready: nothing would give a later one the packages.
async fn all_peers(
    context: &Context,
    choice: &Choice,
    timeout: Duration,
) -> Result<Vec<Pod>, CommandError> {
    let name = choice.organization.name_any();
    let wanted = choice.organization.spec.peers.replicas as usize;
    let began = Instant::now();
    let mut is_announced = false;
    loop {
        let mut ready = pods::ours(context).await?;
        ready.retain(|pod| pods::is_peer(pod) && pods::is_ready(pod));
        ready.retain(|pod| label_of(pod, label::ORGANIZATION) == Some(&labels::value(&name)));
        if ready.len() >= wanted.max(1) {
            return Ok(ready);
        }
        let count = ready.len();
        let state = format!(
            "{count} of {wanted} peers of {name} are ready; `kubectl weft status` says why"
        );
        if began.elapsed() >= timeout {
            return Err(state.into());
        }
        if !is_announced && began.elapsed() >= QUIET_WAIT {
            eprintln!("waiting: {state}");
            is_announced = true;
        }
        tokio::time::sleep(POLL).await;
    }
}

/// Installs a package at the peer in a pod, unless that has it. Returns its id.
pub(super) async fn install_at(
    context: &Context,
    choice: &Choice,
    pod: &Pod,
    bytes: &Bytes,
) -> Result<String, CommandError> {
    let identity = Identity::read(context, &choice.organization, &choice.user).await?;
    let reached = reach_pod(context, choice, &identity, pod).await?;
    let id = Package::parse(reached.signer.key().suite(), bytes)?.id().to_string();
    let peer = reached.peer();
    let explained = |error: ClientError| (reached.explain)(report(&error));
    if !peer.installed().await.map_err(explained)?.contains(&id) {
        peer.install(bytes.clone()).await.map_err(explained)?;
        eprintln!("installed {id} on {}", pods::node(pod).unwrap_or_default());
    }
    Ok(id)
}
