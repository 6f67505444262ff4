//! Each config update of this owner that needs signatures from elsewhere is published as a
//! `ChannelUpdate`, whose own controller collects those that come as labels and Secrets. The deprecated
//! ConfigMap `CHANNEL-update` has a copy of the one that the condition names.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt;
use prost::Message as _;
use weft_api::{Channel, ChannelUpdate, ChannelUpdateSpec};
use weft_converge::channel::{ConfigState, NeedsSignatures};
use weft_model::sharing::ProposalId;
use weft_objects::names::{self, annotation, component};
use weft_objects::resources::{hash, labels, pending_update};

use crate::apply::ApplyError;
use crate::controllers::context::Context;
use crate::controllers::stores::find;
use crate::controllers::update::is_pending;
use crate::controllers::{owners, report};

/// The most signatures that the spec of a `ChannelUpdate` takes.
const MAX_SIGNATURES: usize = 200;

/// Publishes the updates that need signatures, names the first in the state, and deletes the others.
/// While it is unknown what is `proposed`, they stay with the signatures that they have.
///
/// # Errors
/// [`ApplyError`].
pub async fn publish(
    context: &Context,
    object: &Channel,
    config: &mut ConfigState,
    proposed: Option<&BTreeMap<ProposalId, NeedsSignatures>>,
) -> Result<(), ApplyError> {
    let namespace = object.namespace().unwrap_or_default();
    let owner = report::owner(object);
    let mut wanted: BTreeMap<String, ChannelUpdate> = BTreeMap::new();
    for (id, needed) in proposed.into_iter().flatten() {
        let update = update_of(object, needed, id.as_str());
        wanted.insert(update.name_any(), update);
    }
    if let ConfigState::NeedsSignatures(needed) = config {
        // A change of this owner's own part is no proposal, and may need others all the same.
        let update = update_of(object, needed, "");
        name_in_state(context, object, &update, needed).await?;
        wanted.entry(update.name_any()).or_insert(update);
    }
    for (name, update) in &wanted {
        if find(&context.stores.updates, &namespace, name).is_none() {
            context.applier.create(update).await?;
        }
    }
    if proposed.is_none() {
        return Ok(());
    }
    let is_over = |update: &ChannelUpdate| {
        // An earlier release kept no record of its edit, so nothing would propose that again.
        let is_inherited =
            !update.annotations().contains_key(annotation::PROPOSAL) && is_pending(update);
        update.owner_references().contains(&owner)
            && !wanted.contains_key(&update.name_any())
            && !is_inherited
    };
    context.delete_where(&namespace, is_over).await?;
    let copy = names::pending_update(&object.name_any());
    let is_stale_copy = |map: &ConfigMap| {
        wanted.is_empty()
            && map.metadata.name.as_ref() == Some(&copy)
            && map.owner_references().contains(&owner)
    };
    context.delete_where(&namespace, is_stale_copy).await.map(drop)
}

fn update_of(object: &Channel, needed: &NeedsSignatures, proposal: &str) -> ChannelUpdate {
    let channel = object.name_any();
    let name = format!("{}-{}", labels::value(&channel), hash::short(&needed.signed.update));
    let signatures = needed.signed.signatures.iter().take(MAX_SIGNATURES);
    let spec = ChannelUpdateSpec {
        channel_ref: channel.clone(),
        update: ByteString(needed.signed.update.to_vec()),
        signatures: signatures.map(|signature| ByteString(signature.encode_to_vec())).collect(),
    };
    let mut update = ChannelUpdate::new(&name, spec);
    update.metadata.namespace = object.namespace();
    update.metadata.labels =
        Some(labels::for_channel(&channel, &object.spec.network_ref, component::UPDATE));
    update.annotations_mut().insert(annotation::PROPOSAL.to_owned(), proposal.to_owned());
    update.metadata.owner_references = Some(vec![report::owner(object)]);
    update
}

/// Writes the copy of the update that the channel waits for, and ends the message with its name.
async fn name_in_state(
    context: &Context,
    object: &Channel,
    update: &ChannelUpdate,
    needed: &mut NeedsSignatures,
) -> Result<(), ApplyError> {
    let name = update.name_any();
    let live = find(&context.stores.updates, &object.namespace().unwrap_or_default(), &name);
    // The update's status knows the signatures of Secrets first, and the board those of other owners.
    let by_update = live.as_ref().and_then(|live| live.status.as_ref());
    let by_update = by_update.map(|status| status.missing.as_slice()).unwrap_or_default();
    let mut missing = needed.missing.clone();
    missing.retain(|msp_id| by_update.is_empty() || by_update.contains(msp_id));
    let copy = pending_update::config_map(update, &missing, &report::owner(object));
    write_copy(context, &copy).await?;
    let message = owners::bounded(&needed.message, owners::MAX_MESSAGE_BYTES);
    needed.message = format!("{message}{}; see ChannelUpdate {name}", advice(object, &missing));
    Ok(())
}

/// Why a member that leaves has not signed, as a part of a sentence.
fn advice(object: &Channel, missing: &[String]) -> String {
    let silent = object.leaving().filter(|member| missing.contains(&member.msp_id));
    let advise = |name: &str| format!("; {name} cannot sign: restore the Secret of its CA");
    silent.map(|member| advise(&member.name)).collect()
}

/// A name that is taken, or a quota, must not stop a channel for the sake of a deprecated copy.
async fn write_copy(context: &Context, copy: &ConfigMap) -> Result<(), ApplyError> {
    match context.write(copy).await {
        Err(error) if !error.can_retry() => {
            tracing::debug!(%error, "left out the deprecated ConfigMap of an update");
            Ok(())
        }
        written => written,
    }
}

#[cfg(test)]
#[path = "signatures_tests.rs"]
mod tests;
