//! Config updates that need signatures from elsewhere are published as a `ChannelUpdate`, whose own
//! controller collects them.

use k8s_openapi::ByteString;
use kube::ResourceExt;
use prost::Message as _;
use weft_api::{Channel, ChannelUpdate, ChannelUpdateSpec};
use weft_converge::channel::ConfigState;
use weft_objects::names::component;
use weft_objects::resources::{hash, labels};

use crate::apply::ApplyError;
use crate::controllers::context::Context;
use crate::controllers::report;
use crate::controllers::stores::find;

/// Publishes the update that needs signatures, names it in the state, and deletes earlier ones. While the
/// channel only waits, they stay with the signatures that they have.
///
/// # Errors
/// [`ApplyError`].
pub async fn publish(
    context: &Context,
    object: &Channel,
    config: &mut ConfigState,
) -> Result<(), ApplyError> {
    let (namespace, channel) = (object.namespace().unwrap_or_default(), object.name_any());
    let owner = report::owner(object);
    let pending = match config {
        ConfigState::Waiting(_) | ConfigState::Refused(_) => return Ok(()),
        ConfigState::InSync => None,
        ConfigState::NeedsSignatures(needed) => {
            let name =
                format!("{}-{}", labels::value(&channel), hash::short(&needed.signed.update));
            let signatures = needed.signed.signatures.iter();
            let spec = ChannelUpdateSpec {
                channel_ref: channel.clone(),
                update: ByteString(needed.signed.update.to_vec()),
                signatures: signatures.map(|one| ByteString(one.encode_to_vec())).collect(),
            };
            let mut update = ChannelUpdate::new(&name, spec);
            update.metadata.namespace = Some(namespace.clone());
            update.metadata.labels =
                Some(labels::for_channel(&channel, &object.spec.network_ref, component::UPDATE));
            update.metadata.owner_references = Some(vec![owner.clone()]);
            if find(&context.stores.updates, &namespace, &name).is_none() {
                context.applier.create(&update).await?;
            }
            needed.message += &format!("; see ChannelUpdate {name}");
            Some(name)
        }
    };
    let is_earlier = |one: &ChannelUpdate| {
        one.owner_references().contains(&owner) && one.metadata.name != pending
    };
    context.delete_where(&namespace, is_earlier).await.map(drop)
}
