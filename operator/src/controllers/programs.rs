//! The state of the Deployments that run contracts, and the condition that reports it.

use std::sync::Arc;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Pod;
use weft_objects::conditions::Finding;
use weft_objects::names::label;
use weft_objects::resources::labels::{self, label_of, selector_text};
use weft_objects::trouble;

use super::context::Context;
use super::pods::{self, Workload};
use super::stores::{find, select};

/// A program that runs in the cluster.
#[derive(Clone, Debug)]
pub struct Program {
    /// Name of its objects.
    pub name: String,
    /// Whether a pod of it serves, with its present template.
    pub serves: bool,
    /// Why one does not, where that is known.
    pub trouble: Option<Trouble>,
    /// Its pods; `None` while its Deployment is not in the cache.
    pub pods: Option<Pods>,
}

/// The pods of a program.
#[derive(Clone, Debug)]
pub struct Pods {
    /// How many its Deployment asks for.
    pub wanted: u32,
    /// How many there are, without those that are being deleted.
    pub present: u32,
    /// How many of them are ready.
    pub ready: u32,
    /// Their labels, as a selector.
    pub selector: String,
}

impl Pods {
    fn of(deployment: &Deployment) -> Pods {
        let count = |number: Option<i32>| u32::try_from(number.unwrap_or(0)).unwrap_or(0);
        let status = deployment.status.as_ref();
        let labels = deployment.spec.selector.match_labels.as_ref();
        Pods {
            wanted: count(deployment.spec.replicas),
            present: count(status.and_then(|status| status.replicas)),
            ready: count(status.and_then(|status| status.ready_replicas)),
            selector: labels.map(selector_text).unwrap_or_default(),
        }
    }
}

/// Why a pod of a program does not serve.
#[derive(Clone, Debug)]
pub enum Trouble {
    /// Its source failed to build: the compiler's message.
    Build(String),
    /// It does not run.
    Pod(String),
}

/// The state of the Deployment of that name, from the caches.
pub async fn observe(context: &Context, namespace: &str, name: String) -> Program {
    let live = find(&context.stores.deployments, namespace, &name);
    let trouble = match live.as_deref().is_some_and(is_whole) {
        true => None,
        false => trouble(context, namespace, &name, live.as_deref()).await,
    };
    let pods = live.as_deref().map(Pods::of);
    Program { serves: live.as_deref().is_some_and(serves), name, trouble, pods }
}

async fn trouble(
    context: &Context,
    namespace: &str,
    name: &str,
    live: Option<&Deployment>,
) -> Option<Trouble> {
    // A Deployment that is scaled to zero lacks no pod.
    if live.is_some_and(|live| live.spec.replicas == Some(0)) {
        return None;
    }
    let program = |pod: &Pod| label_of(pod, label::PROGRAM) == Some(name);
    let pods = select(&context.stores.pods, namespace, program);
    if let Some(message) = pods.iter().find_map(|pod| trouble::failed_build(pod)) {
        return Some(Trouble::Build(message));
    }
    let workload = Workload {
        namespace,
        maker: name,
        since: live.and_then(|live| live.metadata.creation_timestamp.clone()),
        refused: live.and_then(pods::refusal),
        pods,
    };
    pods::trouble(context, &workload).await.map(Trouble::Pod)
}

/// Whether a pod of its present template serves: more pods do than there are earlier ones.
fn serves(deployment: &Deployment) -> bool {
    let Some(status) = &deployment.status else { return false };
    let updated = status.updated_replicas.unwrap_or(0);
    let earlier = (status.replicas.unwrap_or(0) - updated).max(0);
    status.observed_generation == deployment.metadata.generation
        && updated > 0
        && status.available_replicas.unwrap_or(0) > earlier
}

/// Whether a contract has Deployments for an organization's peers, and none of these has a ready pod.
pub fn are_down(deployments: &[Arc<Deployment>], organization: &str) -> bool {
    let own = labels::value(organization);
    let is_own = |one: &&Arc<Deployment>| {
        label_of(one.as_ref(), label::ORGANIZATION).is_none_or(|name| name == own)
    };
    let ready = deployments.iter().filter(is_own).map(|one| Pods::of(one).ready);
    ready.max() == Some(0)
}

/// Whether every pod of it serves. While a new one does not, an earlier one may.
fn is_whole(deployment: &Deployment) -> bool {
    let status = deployment.status.as_ref();
    serves(deployment) && status.is_some_and(|one| one.unavailable_replicas.unwrap_or(0) == 0)
}

/// The condition of programs; `None` without any. It has the first that is in trouble, or else the
/// first that does not serve yet: its name has the organization.
pub fn condition(kind: &'static str, programs: &[Program]) -> Option<Finding> {
    let trouble = programs.iter().find_map(|one| Some((&one.name, one.trouble.as_ref()?)));
    let starting = programs.iter().find(|one| !one.serves);
    let names: Vec<&str> = programs.iter().map(|one| one.name.as_str()).collect();
    Some(match (trouble, starting, names.as_slice()) {
        (_, _, []) => return None,
        (Some((name, Trouble::Build(message))), ..) => {
            Finding::no(kind, "BuildFailed", format!("{name}: {message}"))
        }
        (Some((name, Trouble::Pod(trouble))), ..) => {
            Finding::no(kind, "PodsNotRunning", format!("{name}: {trouble}"))
        }
        (None, Some(one), _) => {
            Finding::no(kind, "Starting", format!("{} does not serve yet", one.name))
        }
        (None, None, [name]) => Finding::yes(kind, "Serving", format!("{name} serves")),
        (None, None, _) => Finding::yes(kind, "Serving", format!("{} serve", names.join(", "))),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn deployment(organization: Option<&str>, ready: u32) -> Arc<Deployment> {
        let labels = organization.map(|name| json!({ label::ORGANIZATION: name }));
        let object = json!({
            "metadata": {"name": "asset", "labels": labels},
            "spec": {"selector": {}, "template": {}},
            "status": {"readyReplicas": ready},
        });
        Arc::new(serde_json::from_value(object).unwrap())
    }

    #[test]
    fn a_contract_is_down_only_for_the_organization_that_has_no_ready_pod() {
        let apart = [deployment(Some("org1"), 0), deployment(Some("org2"), 1)];
        let down = ["org1", "org2", "org3"].map(|name| are_down(&apart, name));
        assert_eq!(down, [true, false, false]);
        assert!(are_down(&[deployment(None, 0)], "org1"));
        assert!(!are_down(&[deployment(None, 0), deployment(None, 1)], "org1"));
    }
}
