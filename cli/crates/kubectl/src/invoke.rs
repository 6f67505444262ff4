//! A peer of a cluster for a call: a ready pod of the organization behind a port-forward, and
//! the identity of one of its users.

use std::sync::Arc;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use weft_cli::call::{Reached, Wanted};
use weft_cli::{CommandError, patiently};
use weft_client::{Connection, ConnectionSpec};
use weft_model::pki::Barred;
use weft_objects::names::{self, label, port};
use weft_plan::facts::OrdererChannel;
use weft_types::ChannelId;

use super::context::Context;
use super::error::ClusterError;
use super::forward::Forward;
use super::objects::{Choice, Objects};
use super::pods;
use super::secret::Identity;

/// Finds the peer and the identity of a call, and opens the way to the peer.
///
/// # Errors
/// What is missing or ambiguous, and what there is to choose from.
pub(crate) async fn reach(context: &Context, wanted: &Wanted) -> Result<Reached, CommandError> {
    let objects = Objects::read(context).await?;
    if objects.networks.is_empty() {
        let elsewhere = Objects::elsewhere(context).await;
        let namespace = context.namespace.clone();
        return Err(ClusterError::None { what: "network", namespace, elsewhere }.into());
    }
    let choice = objects.choose(wanted)?;
    let identity = Identity::read(context, &choice.organization, &choice.user).await?;
    let mut pods = pods::ours(context).await?;
    if let Some(number) = wanted.peer {
        let node = names::Group::Organization(choice.organization.name_any()).node(number);
        pods.retain(|pod| pods::node(pod) == Some(&node));
        if pods.is_empty() {
            return Err(format!("there is no pod of {node}").into());
        }
    }
    let pod = ready_peer(&pods, &choice, &context.namespace)?;
    reach_pod(context, &choice, &identity, pod).await
}

/// Opens the way to the peer in that pod.
pub(super) async fn reach_pod(
    context: &Context,
    choice: &Choice,
    identity: &Identity,
    pod: &Pod,
) -> Result<Reached, CommandError> {
    let name = pod.name_any();
    let forwarding = Forward::open(context, &name, port::PEER);
    let forward = patiently("opening a port-forward to the peer", forwarding).await?;
    let node = pods::node(pod).unwrap_or_default();
    let spec = ConnectionSpec {
        address: forward.address(),
        server_name: Some(names::service_host(node, &context.namespace)),
        roots: identity.tls_roots()?,
        client: Some(identity.tls()?),
    };
    let advice = advice_if_revoked(choice).unwrap_or_default();
    Ok(Reached {
        connection: Connection::new(&spec)?,
        signer: Arc::new(identity.signer(context).await?),
        channel: ChannelId::new(&choice.channel.name_any())?,
        chaincode: choice.chaincode.clone(),
        no_certificate: None,
        explain: Box::new(move |text| explain(&text, &forward) + &advice),
    })
}

fn advice_if_revoked(choice: &Choice) -> Option<String> {
    let serial = choice.organization.status.as_ref()?.revoked_users.get(&choice.user)?.clone();
    let barred = Barred { user: choice.user.clone(), serial };
    Some(format!("\n{barred}; `--user NAME` acts as another user"))
}

/// An error in terms of the pod, not of this end of the port-forward, and with what happened to that.
pub(super) fn explain(text: &str, forward: &Forward) -> String {
    let text = text.replace(&forward.address(), forward.pod());
    match forward.problem() {
        Some(problem) => format!("{text}; {problem}"),
        None => text,
    }
}

/// The organization's ready peer with the greatest height on the channel. One that keeps up and lacks
/// nothing goes before the others.
pub(super) fn ready_peer<'a>(
    pods: &'a [Pod],
    choice: &Choice,
    namespace: &str,
) -> Result<&'a Pod, ClusterError> {
    let organization = choice.organization.name_any();
    let is_own = |pod: &&Pod| {
        pods::is_peer(pod)
            && pods::node(pod).is_some()
            && pod.labels().get(label::ORGANIZATION) == Some(&organization)
    };
    let own: Vec<&Pod> = pods.iter().filter(is_own).collect();
    let status = choice.channel.status.as_ref();
    let height = |pod: &Pod| {
        let node = pods::node(pod)?;
        status?.peer_heights.get(node).copied()
    };
    let ready = own.iter().copied().filter(|pod| pods::is_ready(pod)).rev();
    let highest = ready.clone().filter_map(height).max().unwrap_or(0);
    let is_whole = |pod: &Pod| {
        let lacks = pods::node(pod).and_then(|node| status?.lacks.get(node));
        lacks.is_none() && height(pod).is_some_and(|own| highest - own <= OrdererChannel::LAG)
    };
    ready.max_by_key(|pod| (is_whole(pod), height(pod))).ok_or_else(|| ClusterError::NoReadyPeer {
        organization,
        namespace: namespace.to_owned(),
        pods: own.iter().map(|pod| format!("{} {}", pod.name_any(), pods::state(pod))).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::super::objects::tests::objects;
    use super::super::pods::tests::{pod, ready};
    use super::*;

    fn choice() -> Choice {
        let wanted = Wanted {
            org: Some("org1".into()),
            channel: Some("supply".into()),
            ..Wanted::default()
        };
        objects().choose(&wanted).unwrap()
    }

    #[test]
    fn only_a_revoked_user_is_told_so() {
        let mut choice = choice();
        let status = serde_json::json!({"revokedUsers": {"another": "09", &choice.user: "0a"}});
        choice.organization.status = serde_json::from_value(status).unwrap();
        assert!(advice_if_revoked(&choice).unwrap().contains("replaces: \"0a\""));
        choice.user = "admin".to_owned();
        assert_eq!(advice_if_revoked(&choice), None);
    }

    #[test]
    fn the_furthest_ready_peer_of_the_organization_is_taken() {
        let pods = [
            ready("net-orderer-0", "orderer", "org1"),
            ready("org1-peer-0", "peer", "org1"),
            ready("org1-peer-1", "peer", "org1"),
            ready("org2-peer-0", "peer", "org2"),
        ];
        let mut choice = choice();
        let taken = |choice: &Choice| ready_peer(&pods, choice, "ledger").unwrap().name_any();
        choice.channel.status = None;
        assert_eq!(taken(&choice), "org1-peer-0-0");
        let heights = [("org1-peer-0".to_owned(), 4), ("org1-peer-1".to_owned(), 9)];
        choice.channel.status =
            Some(weft_api::ChannelStatus { peer_heights: heights.into(), ..Default::default() });
        assert_eq!(taken(&choice), "org1-peer-1-0");
        let status = choice.channel.status.as_mut().unwrap();
        status.lacks.insert("org1-peer-1".to_owned(), "blocks 0 to 2".to_owned());
        assert_eq!(taken(&choice), "org1-peer-0-0");
        let status = choice.channel.status.as_mut().unwrap();
        status.peer_heights.insert("org1-peer-1".to_owned(), 900);
        assert_eq!(taken(&choice), "org1-peer-1-0");
    }

    #[test]
    fn without_a_ready_peer_its_pods_say_why() {
        let waiting =
            pod("metadata:\n  name: org1-peer-0-0\n  labels: {weft.dev/node: org1-peer-0, \
             weft.dev/organization: org1, app.kubernetes.io/component: peer}\n");
        let error = ready_peer(&[waiting], &choice(), "ledger").unwrap_err().to_string();
        assert!(error.ends_with("its pods: org1-peer-0-0 starting"), "{error}");
    }
}
