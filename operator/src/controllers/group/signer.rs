//! The signer of a group: its objects, and whether it signs.
//!
//! Keys cannot leave a signer. So it keeps running, and keeps creating the group's keys, when a manifest
//! without `ca.signer` is applied.

use std::time::Duration;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::{ConfigMap, Pod, Secret, Service};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::{Resource, ResourceExt};
use weft_api::UserRole;
use weft_crypto::reference::KeyReference;
use weft_model::text::{counted, report};
use weft_objects::conditions::{Finding, kind};
use weft_objects::group::{GroupSpec, NodeError, labels_of};
use weft_objects::identity::{KeyService, SecretData, SignerCa};
use weft_objects::names::{self, Group, component, key, label};
use weft_objects::resources::labels::{self, in_group, label_of};
use weft_objects::resources::signer::Signer;
use weft_objects::topology::Node;

use super::error::GroupError;
use super::secrets::Secrets;
use crate::apply::ApplyError;
use crate::controllers::context::Context;
use crate::controllers::key_service::GroupSigner;
use crate::controllers::pods::{self, Workload};
use crate::controllers::stores::{find, select};

/// How often a signer is asked for a signature. No watch shows that Vault or a token is away.
pub const CHECK_INTERVAL: Duration = Duration::from_secs(20);
/// What it signs then. It is neither a transaction nor a certificate.
const CHECK: &[u8] = b"Is the signer of this key ready?";
const NOT_IN_SPEC: &str = "the spec has no ca.signer, and keys cannot leave a signer: add it again";

/// Writes the signer's objects, and returns the way to it; `None` for a group without one.
pub(super) async fn ensure(
    context: &Context,
    spec: &GroupSpec,
) -> Result<Option<GroupSigner>, GroupError> {
    let stored = references(context, spec);
    let has_keys = !stored.is_empty();
    if spec.ca.signer.is_none() && !has_keys {
        remove(context, &spec.namespace, Whose::of(spec)).await?;
        return Ok(None);
    }
    let (secrets, name) = (Secrets { context, spec }, spec.group.signer_tls());
    let unusable = |error| refusal("CaUnusable", format!("Secret {name}: {}", report(&error)));
    let data = match secrets.read(&name).await? {
        Some(data) => data,
        None if has_keys => {
            let text = format!("Secret {name} is gone, and the signer takes no other: restore it");
            return Err(refusal("CaGone", text));
        }
        None => {
            let made = SignerCa::make(&spec.group, context.now()).map_err(unusable)?;
            secrets.create(&name, made).await?
        }
    };
    let ca = SignerCa::read(&spec.group, &data).map_err(unusable)?;
    if let Some(wanted) = &spec.ca.signer {
        let group = spec.node_group();
        let signer = Signer { spec: wanted, group: &group, node: &spec.node, owner: &spec.owner };
        let deployment = signer.deployment(&context.node_image);
        let deployment = deployment.map_err(NodeError::Resource).map_err(GroupError::Node)?;
        let context = with_second_owner(context, spec);
        context.write(&signer.service()).await?;
        context.write(&signer.settings()).await?;
        context.write(&signer.policy()).await?;
        context.write(&deployment).await?;
        context.write(&signer.budget()).await?;
    }
    let signer = GroupSigner::new(context, &spec.namespace, &spec.group, ca);
    signer.note_stored(&stored);
    Ok(Some(signer))
}

/// The condition of a signer, by a signature with one of its keys. `cas` are the Secrets of the issuing CAs.
pub(super) async fn ask(
    context: &Context,
    spec: &GroupSpec,
    signer: &GroupSigner,
    cas: &[String; 2],
) -> Finding {
    if let Some(finding) = not_running(context, spec).await {
        return finding;
    }
    let admins = spec.users.iter().filter(|user| user.role == UserRole::Admin);
    let leaves = admins.map(|user| spec.group.user(&user.name));
    let leaves = spec.nodes.iter().map(Node::identity).chain(leaves);
    // CAs come last, so that an audit log shows no needless use of their keys.
    let all =
        leaves.map(|name| (name, key::SIGN_KEY)).chain(cas.clone().map(|ca| (ca, key::CA_KEY)));
    let stored = all.filter_map(|(name, entry)| {
        let secret = find(&context.stores.secrets, &spec.namespace, &name)?;
        String::from_utf8(secret.data.as_ref()?.get(entry)?.0.clone()).ok()
    });
    let all = Vec::from_iter(stored.filter_map(|text| KeyReference::parse(&text).ok()));
    let held = Vec::from_iter(all.iter().flatten());
    let reference = held.first().map_or_else(|| signer.key_for_checks(), |&one| Ok(one.clone()));
    let key = reference.and_then(|one| signer.open(&one)).map_err(|error| report(&error));
    if let Err(why) = key.and_then(|key| key.sign(CHECK).map_err(|error| report(&error))) {
        return away(why);
    }
    let holds = format!("holds {}", counted(held.len(), "key"));
    match (&spec.ca.signer, all.len() - held.len()) {
        (None, _) => Finding::yes(kind::SIGNER, "NotInSpec", format!("{holds}; {NOT_IN_SPEC}")),
        (Some(_), 0) => Finding::yes(kind::SIGNER, "Signing", holds),
        (Some(_), count) => {
            let text = format!(
                "{holds}, and Secrets still have {count}: `kubectl weft ca replace-keys` replaces those of managed CAs, nodes and administrators"
            );
            Finding::yes(kind::SIGNER, "KeysInSecrets", text)
        }
    }
}

/// The error to report when a CA with its key at the signer has not signed.
pub(super) async fn unavailable(context: &Context, spec: &GroupSpec, why: String) -> GroupError {
    let finding = not_running(context, spec).await;
    GroupError::Signer(finding.unwrap_or_else(|| away(why)))
}

/// The condition of a signer that has not signed.
pub(super) fn away(why: String) -> Finding {
    Finding::no(kind::SIGNER, "Unavailable", why)
}

fn refusal(reason: &'static str, text: String) -> GroupError {
    GroupError::Signer(Finding::no(kind::SIGNER, reason, text))
}

async fn not_running(context: &Context, spec: &GroupSpec) -> Option<Finding> {
    let (name, namespace) = (spec.group.signer(), &spec.namespace);
    let deployment = find(&context.stores.deployments, namespace, &name);
    let ready = deployment.as_ref().and_then(|one| one.status.as_ref()?.ready_replicas);
    if ready.is_some_and(|count| count > 0) {
        return None;
    }
    if deployment.is_none() && spec.ca.signer.is_none() {
        return Some(Finding::no(kind::SIGNER, "NotInSpec", NOT_IN_SPEC));
    }
    let workload = Workload {
        namespace,
        maker: &name,
        since: deployment.as_ref().and_then(|one| one.metadata.creation_timestamp.clone()),
        refused: deployment.as_deref().and_then(pods::refusal),
        pods: select(&context.stores.pods, namespace, |pod: &Pod| Whose::of(spec).has(pod)),
    };
    Some(match pods::trouble(context, &workload).await {
        Some(trouble) => Finding::no(kind::SIGNER, "PodsNotRunning", trouble),
        None => Finding::no(kind::SIGNER, "Starting", format!("no pod of {name} is ready")),
    })
}

/// The references in the group's Secrets.
fn references(context: &Context, spec: &GroupSpec) -> Vec<KeyReference> {
    let (organization, nodes) = labels_of(&spec.group);
    let secrets = context.select(&spec.namespace, |secret: &Secret| {
        let is_in = |component| in_group(secret, &spec.network, organization, component);
        [component::CA, component::USER, nodes].into_iter().any(is_in)
    });
    let values = secrets.iter().flat_map(|secret| secret.data.iter().flat_map(SecretData::values));
    values.filter_map(|value| KeyReference::parse(str::from_utf8(&value.0).ok()?).ok()?).collect()
}

/// An organization's signer also belongs to the [second owner](names::owners) of its network's objects. It
/// has to sign the organization's removal from the channels after the Organization is deleted.
fn with_second_owner(context: &Context, spec: &GroupSpec) -> Context {
    let second = find(&context.stores.config_maps, &spec.namespace, &names::owners(&spec.network));
    let (Group::Organization(_), Some(second)) = (&spec.group, second) else {
        return context.clone();
    };
    let owners = [spec.owner.clone()].into_iter().chain(second.owner_ref(&())).collect();
    let applier = context.applier.with_owners(spec.owner.uid.clone(), owners);
    Context { applier, ..context.clone() }
}

/// Removes the signers of a network's deleted organizations that no channel has any more.
///
/// # Errors
/// [`ApplyError`] naming the object.
pub async fn remove_orphans(
    context: &Context,
    namespace: &str,
    network: &str,
) -> Result<(), ApplyError> {
    let channels = context.stores.channels_of(namespace, network);
    let is_needed = |name: &str| {
        let mut members = channels.iter().flat_map(|channel| channel.ledger_members());
        members.any(|member| labels::value(&member.name) == name)
            || !select(&context.stores.organizations, namespace, |one| {
                labels::value(&one.name_any()) == name
            })
            .is_empty()
    };
    for service in context.select(namespace, |_: &Service| true) {
        let Some(name) = label_of(service.as_ref(), label::ORGANIZATION) else { continue };
        let of = Whose { network, organization: Some(name) };
        if of.has(service.as_ref()) && !is_needed(name) {
            remove(context, namespace, of).await?;
        }
    }
    Ok(())
}

/// The signer's Secret stays: the cache may not show yet a key that was created a moment ago.
async fn remove(context: &Context, namespace: &str, of: Whose<'_>) -> Result<(), ApplyError> {
    context.delete_where(namespace, |one: &Deployment| of.has(one)).await?;
    context.delete_where(namespace, |one: &PodDisruptionBudget| of.has(one)).await?;
    context.delete_where(namespace, |one: &NetworkPolicy| of.has(one)).await?;
    context.delete_where(namespace, |one: &ConfigMap| of.has(one)).await?;
    // Last: a removal that was interrupted is found again by the Service.
    context.delete_where(namespace, |one: &Service| of.has(one)).await.map(drop)
}

/// The labels that tell one signer's objects from another's.
#[derive(Clone, Copy)]
struct Whose<'a> {
    network: &'a str,
    organization: Option<&'a str>,
}

impl<'a> Whose<'a> {
    fn of(spec: &'a GroupSpec) -> Self {
        Self { network: &spec.network, organization: labels_of(&spec.group).0 }
    }

    fn has<K: Resource>(self, object: &K) -> bool {
        in_group(object, self.network, self.organization, component::SIGNER)
    }
}
