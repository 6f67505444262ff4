//! Secrets that the operator generates outside of an MSP: once, and again after each leak.

use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use weft_objects::names::annotation;

use super::context::Context;
use super::stores::find;
use crate::apply::{ApplyError, Created, Replaced};

/// Whether the cache has the Secret of [this generation](weft_objects::identity::CaPair::secrets_generation).
pub(crate) fn is_current(context: &Context, namespace: &str, name: &str, generation: u32) -> bool {
    find(&context.stores.secrets, namespace, name)
        .is_some_and(|found| generation_of(&found) >= generation)
}

/// Writes a new Secret, unless one of that generation exists. Returns whether one does now.
pub(crate) async fn write(
    context: &Context,
    mut new: Secret,
    generation: u32,
) -> Result<bool, ApplyError> {
    let mark = (generation > 0)
        .then(|| (annotation::SECRETS_GENERATION.to_owned(), generation.to_string()));
    if mark.is_some() {
        new.annotations_mut().extend(mark.clone());
    }
    let Created::Existing(live) = context.applier.create(&new).await? else { return Ok(true) };
    if generation_of(&live) >= generation {
        return Ok(true);
    }
    let mut next = Secret { data: new.data, ..live.clone() };
    next.annotations_mut().extend(mark);
    Ok(!matches!(context.applier.replace(&live, &next).await?, Replaced::Conflict))
}

fn generation_of(secret: &Secret) -> u32 {
    let text = secret.annotations().get(annotation::SECRETS_GENERATION);
    text.and_then(|text| text.parse().ok()).unwrap_or(0)
}
