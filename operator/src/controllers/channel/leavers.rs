//! Members that the spec no longer has and the ledger still has.
//!
//! Each signs its own removal. If its `Organization` is deleted, its administrator's Secret goes with
//! the object and its CA stays, so the CA issues a certificate for the purpose, which is stored nowhere.
//!
//! On a channel with other owners, the deletion of an `Organization` also asks for its removal: they
//! would otherwise keep a member that neither endorses nor signs. Its finalizer keeps its peers until
//! then.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use kube::{Resource, ResourceExt};
use weft_api::{Channel, LedgerMember, Organization};
use weft_converge::Actor;
use weft_model::pki::{self, Reason, Role};
use weft_model::{self as model, Certificates, Network};
use weft_msp::SigningIdentity;
use weft_objects::identity::Ca;
use weft_objects::names::{Group, annotation};
use weft_objects::resources::labels::is_set;
use weft_types::{MspId, Timestamp};

use super::dereference::Found;
use super::plan::Planned;
use crate::apply::ApplyError;
use crate::controllers::context::Context;
use crate::controllers::key_service;
use crate::controllers::snapshot::Snapshot;
use crate::controllers::stores::find;

/// Lifetime of the certificate with which a deleted organization signs. It outlasts the wait for the
/// signatures of partners, which a `ChannelUpdate` collects beside the first ones.
const LIFETIME: Duration = Duration::from_secs(30 * 24 * 3600);

/// How long after its deletion an organization asks for its removal. The objects of a namespace or of a
/// manifest are deleted one after the other, and that is no request to leave.
const DELETION_GRACE: Duration = Duration::from_secs(20);

/// The channel without the members whose deletion asks for their removal.
pub(super) fn without_deleted(
    context: &Context,
    object: &Channel,
    snapshot: &Snapshot,
    channel: &model::Channel,
) -> model::Channel {
    let mut channel = channel.clone();
    let is_ending = snapshot.is_ending() || object.meta().deletion_timestamp.is_some();
    if object.is_recorded_as_shared() && !is_ending {
        channel.organizations.retain(|name| {
            let organization = find(&context.stores.organizations, &snapshot.namespace, name);
            !organization.is_some_and(|organization| asks_to_leave(&organization, context.now()))
        });
    }
    channel
}

fn asks_to_leave(organization: &Organization, now: Timestamp) -> bool {
    let Some(deleted) = &organization.meta().deletion_timestamp else { return false };
    let due = Timestamp::from_seconds(deleted.0.as_second()).saturating_add(DELETION_GRACE);
    organization.spec.external.is_none()
        && !is_set(organization, annotation::FORCE_DELETE)
        && now >= due
}

/// The members here that the config on the ledger has, for the status. `on_ledger` are its MSP ids.
pub(super) fn record(
    context: &Context,
    object: &Channel,
    network: &Network,
    on_ledger: &[String],
) -> Vec<LedgerMember> {
    let mut members = object.ledger_members().to_vec();
    // No node has returned the config.
    if on_ledger.is_empty() {
        return members;
    }
    let namespace = object.namespace().unwrap_or_default();
    for organization in network.organizations.iter().filter(|one| one.external.is_none()) {
        let msp = Group::Organization(organization.name.clone()).msp();
        let Some(msp) = find(&context.stores.config_maps, &namespace, &msp) else { continue };
        let secrets = msp.annotations().get(annotation::CA_SECRETS);
        members.retain(|one| one.name != organization.name);
        members.push(LedgerMember {
            name: organization.name.clone(),
            msp_id: organization.msp_id.to_string(),
            ca_secret: secrets.and_then(|both| both.split(',').next()).map(str::to_owned),
        });
    }
    members.retain(|member| on_ledger.contains(&member.msp_id));
    members.sort_by(|one, other| one.name.cmp(&other.name));
    members
}

/// Adds the administrators of the deleted members to those who sign. `object` has them in its status.
///
/// # Errors
/// [`ApplyError`] when the Secret of a CA cannot be read.
pub(super) async fn sign_for_deleted(
    context: &Context,
    object: &Channel,
    certificates: &Certificates,
    found: &mut Found,
    planned: &mut Planned,
) -> Result<(), ApplyError> {
    let namespace = object.namespace().unwrap_or_default();
    // Nodes know a caller by its signature, so any client certificate does.
    let admin = planned.signers.iter().find_map(|name| found.access.admin(name));
    let Some(tls) = admin.map(|admin| admin.tls.clone()) else { return Ok(()) };
    for member in object.ledger_members() {
        let group = Group::Organization(member.name.clone()).name();
        let organization = find(&context.stores.organizations, &namespace, &member.name);
        let is_external = organization.is_some_and(|found| found.spec.external.is_some());
        let stays = planned.desired.members.contains_key(member.msp_id.as_str());
        if stays || is_external || planned.signers.contains(&group) {
            continue;
        }
        let Some(name) = &member.ca_secret else { continue };
        let secret = context.applier.get::<Secret>(&namespace, name).await?;
        let Some(signer) = secret.and_then(|ca| issue_admin(context, member, &ca, certificates))
        else {
            tracing::warn!(secret = name, "failed to sign with the CA of a deleted member");
            continue;
        };
        let msp_id = signer.msp_id().clone();
        let admin = Actor { signer: Arc::new(signer), tls: tls.clone() };
        found.access =
            found.access.clone().with_organization(&group, msp_id, Vec::new(), Some(admin));
        planned.signers.push(group);
    }
    Ok(())
}

fn issue_admin(
    context: &Context,
    member: &LedgerMember,
    secret: &Secret,
    certificates: &Certificates,
) -> Option<SigningIdentity> {
    let now = context.now();
    let group = Group::Organization(member.name.clone());
    let place = key_service::cached(context, &secret.namespace().unwrap_or_default(), &group);
    let ca = Ca::read(&secret.name_any(), secret.data.as_ref()?, &place, now).ok()?;
    let [leaf, _] = pki::user_leaves("admin", Role::Admin, &member.name);
    let certificates = Certificates { duration: LIFETIME, ..*certificates };
    let fresh = pki::issue(&leaf, None, ca.issuer(), Reason::Missing, now, &certificates).ok()?;
    SigningIdentity::new(MspId::new(&member.msp_id).ok()?, fresh.certificate, fresh.key).ok()
}

#[cfg(test)]
#[path = "leavers_tests.rs"]
mod tests;
