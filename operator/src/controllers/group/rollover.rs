//! The record of a group's [roll-over](weft_model::pki::rollover). It is a Secret beside those of the
//! CAs, so that a backup of them has it.

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use weft_base::format::JsonError;
use weft_model::pki::rollover::Rollover;
use weft_objects::group::GroupSpec;
use weft_objects::identity::CaError;
use weft_objects::names::key;
use weft_objects::topology::Node;

use super::error::GroupError;
use super::secrets::Secrets;
use crate::controllers::context::Context;
use crate::controllers::stores::find;

/// The record. One that is lost, or came back from an earlier backup, would drop CAs that are in use or
/// have retired ones issue: the copy beside the `published` MSP then takes its place.
pub(super) async fn read(
    secrets: Secrets<'_>,
    published: Option<&String>,
) -> Result<Option<Rollover>, GroupError> {
    let stored = stored(secrets).await?;
    let progress = |one: &Rollover| (one.generation, one.phase as u8);
    match published.map(|json| parse(json.as_bytes())).transpose()?.flatten() {
        Some(copy) if Some(progress(&copy)) > stored.as_ref().map(progress) => {
            record(secrets.context, secrets.spec, &copy).await?;
            Ok(Some(copy))
        }
        _ => Ok(stored),
    }
}

/// Whether the last roll-over of a node's group gives it new keys, whatever the spec says by now.
pub fn has_new_keys(context: &Context, node: &Node) -> bool {
    let secret = find(&context.stores.secrets, &node.namespace, &node.group.rollover());
    let record = |secret: &Secret| parse(&secret.data.as_ref()?.get(key::ROLLOVER)?.0).ok()?;
    secret.and_then(|secret| record(&secret)).is_some_and(|record| record.has_new_keys())
}

pub(super) fn json(rollover: &Rollover) -> String {
    rollover.to_json()
}

/// `None` for a damaged record.
fn parse(json: &[u8]) -> Result<Option<Rollover>, CaError> {
    match Rollover::from_json(json) {
        Err(JsonError::Format(newer)) => Err(CaError::RolloverFormat(newer)),
        read => Ok(read.ok()),
    }
}

/// Never from the cache: an earlier phase would have the old CAs issue again.
async fn stored(Secrets { context, spec }: Secrets<'_>) -> Result<Option<Rollover>, GroupError> {
    let name = spec.group.rollover();
    if spec.ca.rollover.is_none() && find(&context.stores.secrets, &spec.namespace, &name).is_none()
    {
        return Ok(None);
    }
    let Some(secret) = context.applier.get::<Secret>(&spec.namespace, &name).await? else {
        return Ok(None);
    };
    let json = secret.data.unwrap_or_default().remove(key::ROLLOVER).unwrap_or_default();
    Ok(Some(parse(&json.0)?.ok_or(CaError::Rollover { secret: name })?))
}

/// Writes the record.
///
/// # Errors
/// [`GroupError::Apply`].
pub async fn record(
    context: &Context,
    spec: &GroupSpec,
    rollover: &Rollover,
) -> Result<(), GroupError> {
    let data = [(key::ROLLOVER.to_owned(), ByteString(json(rollover).into()))].into();
    Ok(context.write(&Secrets { context, spec }.build(&spec.group.rollover(), data)).await?)
}
