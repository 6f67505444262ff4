//! The package that a deployment installs: a file, a packed directory, or the package that runs already.

use bytes::Bytes;
use weft_api::Chaincode;
use weft_builder::{Registries, Source};
use weft_cli::CommandError;
use weft_cli::args::DeployArgs;
use weft_client::ClientError;
use weft_model::text::report;
use weft_package::{Label, Package, PackageId};

use super::super::context::Context;
use super::super::invoke::{reach_pod, ready_peer};
use super::super::objects::Choice;
use super::super::pods;
use super::super::secret::Identity;

/// The package of a directory, or the bytes of a package file. The package of an `existing` Chaincode
/// stays if an earlier Weft packed the same source by other rules.
pub(super) async fn package(
    context: &Context,
    choice: &Choice,
    args: &DeployArgs,
    label: &Label,
    existing: Option<&Chaincode>,
) -> Result<Bytes, CommandError> {
    let shown = args.path.display();
    if !args.path.is_dir() {
        if args.prebuilt {
            return Err(format!("--prebuilt is for a directory, and {shown} is none").into());
        }
        let bytes = std::fs::read(&args.path);
        return Ok(bytes.map_err(|error| format!("failed to read {shown}: {error}"))?.into());
    }
    let source = Source::read(&args.path, &[], args.prebuilt)?;
    for warning in source.warnings() {
        eprintln!("warning: {warning}");
    }
    let has_secret = args.registry_secret.is_some()
        || existing.is_some_and(|one| one.spec.registry_secret_ref.is_some());
    // Without an environment, these are the project's own files.
    if !has_secret && source.registries_with([])? != Registries::default() {
        eprintln!(
            "warning: the project's credentials for registries are not packed; if the build needs \
             them, put them in a Secret and give --registry-secret"
        );
    }
    let packed = source.pack(label);
    let deployed = existing.and_then(|one| one.spec.package.as_ref()?.parse::<PackageId>().ok());
    if let Some(id) = deployed.filter(|id| id.label() == label) {
        let new = packed.as_ref().ok().map(|packed| &packed.bytes);
        if let Some(kept) = still_right(context, choice, &source, &id, new).await? {
            eprintln!(
                "keeping {id}, which has the same source and was packed by other rules; a new --version packs it again"
            );
            return Ok(kept);
        }
    }
    let packed = packed?;
    let kibibytes = packed.bytes.len().div_ceil(1024);
    eprintln!("packed {shown}: {}, {kibibytes} KiB", packed.language);
    Ok(packed.bytes)
}

/// The installed package `id`, if it differs from the `new` one and runs the source all the same.
async fn still_right(
    context: &Context,
    choice: &Choice,
    source: &Source,
    id: &PackageId,
    new: Option<&Bytes>,
) -> Result<Option<Bytes>, CommandError> {
    let all = pods::ours(context).await?;
    let pod = ready_peer(&all, choice, &context.namespace)?;
    let identity = Identity::read(context, &choice.organization, &choice.user).await?;
    let reached = reach_pod(context, choice, &identity, pod).await?;
    let suite = reached.signer.key().suite();
    if new.is_some_and(|bytes| PackageId::of(suite, id.label(), bytes) == *id) {
        return Ok(None);
    }
    let peer = reached.peer();
    let explained = |error: ClientError| (reached.explain)(report(&error));
    let id = id.to_string();
    if !peer.installed().await.map_err(explained)?.contains(&id) {
        return Ok(None);
    }
    let bytes = peer.installed_package(&id).await.map_err(explained)?;
    Ok(source.is_served_by(&Package::parse(suite, &bytes)?).then_some(bytes))
}
