//! The deprecated ConfigMap `CHANNEL-update`: a copy of the channel's pending `ChannelUpdate`.

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::ResourceExt;
use weft_api::ChannelUpdate;

use super::meta;
use crate::names::{self, annotation, key};

/// The ConfigMap for an update. `missing` has the MSP ids whose signature can help.
pub fn config_map(update: &ChannelUpdate, missing: &[String], owner: &OwnerReference) -> ConfigMap {
    let name = names::pending_update(&update.spec.channel_ref);
    let namespace = update.namespace().unwrap_or_default();
    let mut metadata = meta(&name, &namespace, update.labels().clone(), Some(owner));
    let notice = format!("use ChannelUpdate {}", update.name_any());
    metadata.annotations = Some([(annotation::DEPRECATED.to_owned(), notice)].into());
    let encoded = ByteString(update.spec.update.0.clone());
    ConfigMap {
        metadata,
        data: Some([(key::NEEDED.to_owned(), missing.join("\n"))].into()),
        binary_data: Some([(key::UPDATE.to_owned(), encoded)].into()),
        ..ConfigMap::default()
    }
}
