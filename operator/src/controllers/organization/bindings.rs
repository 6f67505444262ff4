//! The Secrets that the users' `bindings` ask for, here and in the namespaces that consent.

use std::collections::BTreeSet;
use std::sync::Arc;

use k8s_openapi::api::core::v1::Secret;
use kube::{Resource, ResourceExt};
use weft_api::{BindingSpec, Organization};
use weft_model::Network;
use weft_model::text::{counted, report};
use weft_objects::conditions::{Finding, kind};
use weft_objects::group::GroupSpec;
use weft_objects::names::{Group, annotation, key};
use weft_objects::resources::binding::{Binding, Sender};

use crate::apply::ApplyError;
use crate::controllers::context::Context;
use crate::controllers::group::apply::Applied;
use crate::controllers::group::objects::Objects;
use crate::controllers::report::{and_more, status_of};
use crate::controllers::stores::find;

/// What has become of an organization's bindings.
pub(super) struct Delivered {
    /// The Secrets that exist, as `NAMESPACE/NAME`.
    pub secrets: Vec<String>,
    /// Their condition; `None` without bindings.
    pub finding: Option<Finding>,
}

/// Why a binding is not written.
enum Obstacle {
    /// A Secret that was delivered is deleted.
    Withdrawn(String),
    /// It stays as it is.
    Passing(String),
}

impl From<ApplyError> for Obstacle {
    fn from(error: ApplyError) -> Self {
        Self::Passing(report(&error))
    }
}

/// Writes the Secrets, and deletes those that are no longer wanted. One that fails holds up no other.
pub(super) async fn deliver(
    context: &Context,
    organization: &Organization,
    network: &Network,
    objects: &Objects<Applied>,
) -> Delivered {
    let spec = &objects.spec;
    let sender = Sender { namespace: &spec.namespace, owner: &spec.owner };
    let courier = Courier { context, network, spec, sender };
    let mut earlier = sent(context, organization, sender);
    let mut named = BTreeSet::new();
    let mut secrets = BTreeSet::new();
    let mut problems = Vec::new();
    for user in &spec.users {
        let is_barred = objects.stage.identities.barred.iter().any(|one| one.user == user.name);
        for binding in &user.bindings {
            let namespace = binding.namespace.as_ref().unwrap_or(&spec.namespace);
            let place = format!("{namespace}/{}", binding.name);
            if !named.insert(place.clone()) {
                problems.push(format!("{place}: two bindings name it"));
                continue;
            }
            let written = match is_barred {
                true => Err(Obstacle::Withdrawn(format!("{} is revoked", user.name))),
                false => courier.write(&user.name, namespace, binding).await,
            };
            match written {
                Ok(()) => _ = secrets.insert(place),
                Err(Obstacle::Withdrawn(why)) => {
                    problems.push(format!("{place}: {why}"));
                    earlier.insert(place);
                }
                Err(Obstacle::Passing(why)) => {
                    problems.push(format!("{place}: {why}"));
                    secrets.extend(earlier.take(&place));
                }
            }
        }
    }
    for place in &earlier - &secrets {
        if let Err(error) = withdraw(context, sender, &place).await {
            problems.push(report(&error));
            secrets.insert(place);
        }
    }
    let finding = match problems.first() {
        Some(first) => {
            let text = format!("{first}{}", and_more(problems.len()));
            Some(Finding::no(kind::BINDINGS, "NotDelivered", text))
        }
        None => (!secrets.is_empty()).then(|| {
            let text = format!("delivered {}", counted(secrets.len(), "binding"));
            Finding::yes(kind::BINDINGS, "Delivered", text)
        }),
    };
    Delivered { secrets: secrets.into_iter().collect(), finding }
}

/// Whether Secrets are or may come to be in other namespaces, where no owner deletes them.
pub(super) fn reach_elsewhere(organization: &Organization) -> bool {
    let own = organization.namespace().unwrap_or_default();
    let asked = organization.spec.users.iter().flat_map(|user| &user.bindings);
    let delivered = status_of(organization).bindings;
    let delivered = delivered.iter().filter_map(|place| Some(place.split_once('/')?.0));
    asked.filter_map(|binding| binding.namespace.as_deref()).chain(delivered).any(|it| it != own)
}

/// Deletes all Secrets of an organization that is being deleted.
pub(super) async fn withdraw_all(
    context: &Context,
    organization: &Organization,
) -> Result<(), ApplyError> {
    let namespace = organization.namespace().unwrap_or_default();
    let owner = organization.owner_ref(&()).unwrap_or_default();
    let sender = Sender { namespace: &namespace, owner: &owner };
    for place in sent(context, organization, sender) {
        withdraw(context, sender, &place).await?;
    }
    Ok(())
}

/// The Secrets that may exist. The status lacks them after an import, and the cache lacks those in
/// namespaces that are watched apart.
fn sent(context: &Context, organization: &Organization, sender: Sender<'_>) -> BTreeSet<String> {
    let cached = context.stores.secrets.state_filter(|secret| sender.has_sent(secret));
    let place =
        |secret: &Arc<Secret>| Some(format!("{}/{}", secret.namespace()?, secret.name_any()));
    cached.iter().filter_map(place).chain(status_of(organization).bindings).collect()
}

async fn withdraw(context: &Context, sender: Sender<'_>, place: &str) -> Result<(), ApplyError> {
    let Some((namespace, name)) = place.split_once('/') else { return Ok(()) };
    context.applier.delete_if(namespace, name, |secret| sender.has_sent(secret)).await
}

/// Writes the bindings of one organization.
struct Courier<'a> {
    context: &'a Context,
    network: &'a Network,
    spec: &'a GroupSpec,
    sender: Sender<'a>,
}

impl Courier<'_> {
    async fn write(&self, user: &str, namespace: &str, to: &BindingSpec) -> Result<(), Obstacle> {
        let Courier { context, spec, .. } = *self;
        self.check_consent(namespace).await?;
        let waits = |what: &str| Obstacle::Passing(format!("waits for {what}"));
        let host = self.host(&to.channel).ok_or_else(|| {
            waits(&format!("a Channel {} that has this organization and a peer here", to.channel))
        })?;
        let msp = find(&context.stores.config_maps, &spec.namespace, &host.msp());
        let tls_roots = msp.as_ref().and_then(|map| map.data.as_ref()?.get(key::TLS_CA_CERTS));
        let identity = find(&context.stores.secrets, &spec.namespace, &spec.group.user(user));
        let identity = identity.as_ref().and_then(|secret| secret.data.as_ref());
        let binding = Binding {
            msp_id: spec.msp_id.as_str(),
            identity: identity.ok_or_else(|| waits("the user's certificates"))?,
            channel: &to.channel,
            host: &host,
            tls_roots: tls_roots.ok_or_else(|| waits("the peers' CAs"))?,
        };
        Ok(context.write(&self.sender.secret(namespace, &to.name, binding)).await?)
    }

    /// The operator can write to any namespace, and the author of a manifest must not.
    async fn check_consent(&self, namespace: &str) -> Result<(), Obstacle> {
        let own = self.sender.namespace;
        if namespace == own {
            return Ok(());
        }
        let found = self.context.applier.namespace(namespace).await?;
        let accepted =
            found.as_ref().and_then(|it| it.annotations().get(annotation::ACCEPT_BINDINGS));
        if accepted.is_some_and(|list| list.split(',').any(|name| name.trim() == own)) {
            return Ok(());
        }
        Err(Obstacle::Withdrawn(format!(
            "the namespace does not consent: it needs the annotation {}={own}",
            annotation::ACCEPT_BINDINGS
        )))
    }

    /// The organization whose peers are the gateway: this one, or else another member with peers here.
    fn host(&self, channel: &str) -> Option<Group> {
        let own = &self.spec.owner.name;
        let channel = self.network.channels.iter().find(|one| one.id.as_str() == channel)?;
        let members = Some(&channel.organizations).filter(|members| members.contains(own))?;
        let has_peers = |name: &&String| {
            let member = self.network.organization(name);
            member.is_some_and(|member| member.external.is_none() && member.peers > 0)
        };
        let host = [own].into_iter().chain(members).find(has_peers)?;
        Some(Group::Organization(host.clone()))
    }
}
