//! `kubectl weft status`: a summary of the objects' statuses. Nodes are not asked: the operator has
//! recorded their answers.

mod cas;
mod sharing;
mod text;
mod view;

use weft_cli::args::StatusArgs;
use weft_cli::{CommandError, Output, patiently, put};
use weft_rpc::clock::now;

use super::context::Context;
use super::error::ClusterError;
use super::objects::Objects;
use super::{pods, times};

/// Prints the status of a namespace's networks, and fails if a channel cannot commit.
pub(crate) async fn status(
    context: Context,
    args: StatusArgs,
    output: Output,
) -> Result<(), CommandError> {
    let mut views = Vec::new();
    for context in contexts(context, args.all_namespaces).await? {
        views.extend(gather(&context, args.network.as_deref()).await?);
    }
    let text = output.structured(&views)?;
    let printed = put(&text.unwrap_or_else(|| text::render(&views, times::seconds(now()))));
    views.into_iter().find_map(|view| view.stopped).map_or(printed, |verdict| Err(verdict.into()))
}

/// The status of a namespace as text.
pub(super) fn text(objects: &Objects, pods: &[k8s_openapi::api::core::v1::Pod]) -> String {
    let now = times::seconds(now());
    text::render(&view::networks(objects, pods, now), now)
}

async fn contexts(context: Context, all: bool) -> Result<Vec<Context>, ClusterError> {
    if !all {
        return Ok(vec![context]);
    }
    let namespaces = Objects::elsewhere(&context).await;
    if namespaces.is_empty() {
        return Err(ClusterError::Refused {
            step: "find networks in all namespaces".to_owned(),
            message: "there are none, or you may not list them; name a namespace with -n".into(),
        });
    }
    let client = context.client;
    let of = |namespace| Context { client: client.clone(), namespace };
    Ok(namespaces.into_iter().map(of).collect())
}

async fn gather(
    context: &Context,
    network: Option<&str>,
) -> Result<Vec<view::NetworkView>, ClusterError> {
    let objects = Objects::read(context).await?;
    if let Some(name) = network {
        objects.network(name)?;
    }
    if objects.networks.is_empty() {
        let elsewhere = Objects::elsewhere(context).await;
        let namespace = context.namespace.clone();
        return Err(ClusterError::None { what: "network", namespace, elsewhere });
    }
    // Objects have what matters: without permission to list pods the rest is still shown.
    let pods = patiently("reading pods", pods::ours(context)).await.unwrap_or_else(|error| {
        eprintln!("note: {error}");
        Vec::new()
    });
    let mut views = view::networks(&objects, &pods, times::seconds(now()));
    views.retain(|view| network.is_none_or(|name| name == view.network));
    Ok(views)
}
