//! The CA server of a group: its objects, and what it has revoked.

use k8s_openapi::ByteString;
use weft_converge::revoked;
use weft_crypto::Crl;
use weft_model::text::report;
use weft_objects::conditions::{Finding, kind};
use weft_objects::group::{GroupSpec, NodeError};
use weft_objects::identity::CaPair;
use weft_objects::names::{key, port, service_host};
use weft_objects::resources::ca_server::CaServer;

use super::error::GroupError;
use super::secrets::Secrets;
use crate::controllers::context::Context;
use crate::controllers::generated;
use crate::controllers::pods::{self, Workload, is_ready};
use crate::controllers::stores::find;

/// A pod's label holds the name of its StatefulSet, a dash and a hash of 10 characters.
const LONGEST_SET_NAME: usize = 52;

/// Writes the objects of the server, if the spec has one. `secrets` are those of the CAs.
pub(super) async fn apply(
    context: &Context,
    spec: &GroupSpec,
    cas: &CaPair,
    secrets: &[String; 2],
) -> Result<(), GroupError> {
    let Some(wanted) = &spec.ca.server else { return Ok(()) };
    let (name, group) = (spec.group.ca_server(), spec.node_group());
    let mut wanted = wanted.clone();
    wanted.hosts.extend(context.full_host(&name, &spec.namespace));
    let claim = find(&context.stores.volumes, &spec.namespace, &name);
    let mark = spec.restore.mark_of(&name, &name, claim.as_deref());
    let server = CaServer {
        mark: mark.as_deref(),
        spec: &wanted,
        group: &group,
        node: &spec.node,
        users: &spec.users,
        cas,
        secrets,
        owner: &spec.owner,
    };
    let set = server.stateful_set(&context.node_image, spec.hibernated);
    let set = set.map_err(NodeError::Resource).map_err(GroupError::Node)?;
    let generation = cas.secrets_generation();
    if !generated::is_current(context, &spec.namespace, &name, generation) {
        let password = ByteString(hex::encode(weft_crypto::random_bytes::<16>()?).into());
        let data = [(key::PASSWORD.to_owned(), password)].into();
        let secret = Secrets { context, spec }.build(&name, data);
        // The registry must not begin its new generation with the leaked password. The other writer's
        // change has the group reconciled again.
        if !generated::write(context, secret, generation).await? {
            return Ok(());
        }
    }
    // It is made once, and its owners may enlarge it.
    if claim.is_none() {
        context.write(&server.volume()).await?;
    }
    context.write(&server.service()).await?;
    context.write(&server.settings()).await?;
    context.write(&server.policy()).await?;
    context.write(&set).await?;
    Ok(context.write(&server.budget()).await?)
}

/// Adds the server's revocation list to `lists`, and returns its condition; none without a server.
pub(super) async fn ask(
    context: &Context,
    spec: &GroupSpec,
    cas: &CaPair,
    lists: &mut Vec<Crl>,
) -> Option<Finding> {
    spec.ca.server.as_ref().filter(|_| !spec.hibernated)?;
    let (name, namespace) = (spec.group.ca_server(), &spec.namespace);
    if name.len() > LONGEST_SET_NAME {
        let excess = name.len() - LONGEST_SET_NAME;
        let text = format!(
            "ca.server: Kubernetes starts no pod for {name}: the network's name has to be shorter by {excess}"
        );
        return Some(Finding::no(kind::CA_SERVER, "InvalidSpec", text));
    }
    let set = find(&context.stores.stateful_sets, namespace, &name);
    if !set.as_deref().is_some_and(is_ready) {
        let pod = format!("{name}-0");
        let workload = Workload {
            namespace,
            maker: &name,
            since: set.and_then(|set| set.metadata.creation_timestamp.clone()),
            refused: None,
            pods: Vec::from_iter(find(&context.stores.pods, namespace, &pod)),
        };
        return Some(match pods::trouble(context, &workload).await {
            Some(trouble) => Finding::no(kind::CA_SERVER, "PodsNotRunning", trouble),
            None => Finding::no(kind::CA_SERVER, "Starting", format!("pod {pod} is not ready")),
        });
    }
    let (host, address) =
        (service_host(&name, namespace), context.stores.host_of(namespace, &name));
    Some(
        match revoked::fetch(&format!("{address}:{}", port::CA), &host, &cas.parts().tls_roots)
            .await
        {
            Ok(list) => {
                lists.push(list);
                Finding::yes(kind::CA_SERVER, "Serving", format!("https://{host}:{}", port::CA))
            }
            Err(error) => Finding::no(kind::CA_SERVER, "RevocationsUnread", report(&error)),
        },
    )
}
