//! Why the pods of a node or contract do not run: the one place where states of pods, and what
//! Kubernetes reports about them, become a sentence for a condition.
//!
//! Most reasons are in a pod's status ([`weft_objects::trouble`]). A pod that could not be made has
//! none: a quota, a LimitRange, Pod Security or an admission webhook refused it, and that stands in
//! an Event about what should have made it. So do volumes that cannot be provided or mounted.

use std::sync::Arc;

use k8s_openapi::api::apps::v1::{Deployment, StatefulSet};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt;
use weft_objects::trouble::{self, Trouble, is_older_than};

use super::context::Context;
use super::stores::find;
use crate::apply::ApplyError;

/// The label with the revision of the template from which a StatefulSet made a pod.
const REVISION: &str = "controller-revision-hash";

/// What should have a running pod.
pub struct Workload<'a> {
    /// Its namespace.
    pub namespace: &'a str,
    /// The object that makes its pods.
    pub maker: &'a str,
    /// When that object was made; `None` when there is none yet.
    pub since: Option<Time>,
    /// What it says about pods that it could not make, where it does.
    pub refused: Option<String>,
    /// Its pods.
    pub pods: Vec<Arc<Pod>>,
}

/// What a Deployment says about pods that it could not make.
pub fn refusal(deployment: &Deployment) -> Option<String> {
    let conditions = deployment.status.as_ref()?.conditions.iter().flatten();
    let mut failures = conditions.filter(|one| {
        one.type_.as_deref() == Some("ReplicaFailure") && one.status.as_deref() == Some("True")
    });
    failures.find_map(|one| one.message.clone())
}

/// What keeps its pods from running, without a full stop; `None` where nothing does, or where they
/// have just begun.
pub async fn trouble(context: &Context, workload: &Workload<'_>) -> Option<String> {
    let Workload { namespace, maker, .. } = workload;
    let now = context.now();
    let found = workload.pods.iter().find_map(|pod| Some((pod, trouble::of_pod(pod, now)?)));
    let text = match found {
        Some((_, Trouble::Unscheduled(text))) => {
            // A node's claim has the name of its StatefulSet.
            match context.events.last_warning(namespace, maker).await {
                Some(why) => format!("{text}; {why}"),
                None => text,
            }
        }
        Some((_, Trouble::Explained(text))) => text,
        Some((pod, Trouble::Unexplained)) => {
            match context.events.last_warning(namespace, &pod.name_any()).await {
                Some(why) => why,
                None => awaited_volume(context, namespace, pod).await?,
            }
        }
        None => {
            let since = workload.since.as_ref()?;
            if !workload.pods.is_empty() || !is_older_than(Some(since), now) {
                return None;
            }
            match workload.refused.clone() {
                Some(refused) => refused,
                None => context.events.last_warning(namespace, maker).await?,
            }
        }
    };
    Some(format!("{maker}: {text}"))
}

/// The volume that a pod waits for. The scheduler waits ten minutes for one before it says a word.
async fn awaited_volume(context: &Context, namespace: &str, pod: &Pod) -> Option<String> {
    let is_pending = |name: &&String| {
        let claim = find(&context.stores.volumes, namespace, name);
        let phase = claim.as_ref().and_then(|claim| claim.status.as_ref()?.phase.as_deref());
        phase == Some("Pending")
    };
    let volumes = pod.spec.as_ref()?.volumes.iter().flatten();
    let claims = volumes.filter_map(|volume| volume.persistent_volume_claim.as_ref());
    let name = claims.map(|claim| &claim.claim_name).find(is_pending)?;
    let text = format!("waits for the volume of PersistentVolumeClaim {name}");
    Some(match context.events.last_warning(namespace, name).await {
        Some(why) => format!("{text}; {why}"),
        None => text,
    })
}

/// Deletes the pod of a StatefulSet if it does not serve and has an earlier template. The first
/// releases of Kubernetes 1.35 count such a pod against `maxUnavailable`, and never replace it.
///
/// # Errors
/// [`ApplyError`].
pub async fn replace_stuck(
    context: &Context,
    namespace: &str,
    set: &str,
) -> Result<(), ApplyError> {
    replace_if_stuck(context, namespace, set, &format!("{set}-0")).await
}

/// [`replace_stuck`] for any pod of the set.
///
/// # Errors
/// [`ApplyError`].
pub async fn replace_if_stuck(
    context: &Context,
    namespace: &str,
    set: &str,
    name: &str,
) -> Result<(), ApplyError> {
    let seen = find(&context.stores.stateful_sets, namespace, set);
    let seen = seen.zip(find(&context.stores.pods, namespace, name));
    if !seen.is_some_and(|(set, pod)| is_stuck(&set, &pod)) {
        return Ok(());
    }
    // Either cache may be behind the other.
    let Some(set) = context.applier.get::<StatefulSet>(namespace, set).await? else {
        return Ok(());
    };
    context.applier.delete_if(namespace, name, |pod: &Pod| is_stuck(&set, pod)).await
}

fn is_stuck(set: &StatefulSet, pod: &Pod) -> bool {
    let status =
        set.status.as_ref().filter(|one| one.observed_generation == set.metadata.generation);
    let wanted = status.and_then(|status| status.update_revision.as_ref());
    wanted.zip(pod.labels().get(REVISION)).is_some_and(|(wanted, has)| wanted != has)
        && pod.metadata.deletion_timestamp.is_none()
        && !is_serving(pod)
}

/// Whether a pod is ready, and is not being deleted.
pub fn is_serving(pod: &Pod) -> bool {
    let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    pod.metadata.deletion_timestamp.is_none()
        && conditions.any(|one| one.type_ == "Ready" && one.status == "True")
}

/// How many pods it should have.
pub fn replicas(set: &StatefulSet) -> i32 {
    set.spec.replicas.unwrap_or(1)
}

/// Whether the node serves with the template that its StatefulSet has.
pub fn is_ready(set: &StatefulSet) -> bool {
    let Some(status) = &set.status else { return false };
    let seen = status.observed_generation == set.metadata.generation;
    let current = status.update_revision.is_none()
        || status.current_revision == status.update_revision
        || status.updated_replicas == Some(1);
    seen && current && replicas(set) == 1 && status.ready_replicas == Some(1)
}
