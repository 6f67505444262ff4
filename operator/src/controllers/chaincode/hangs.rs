//! Contracts that have stopped answering, as their peers report them. No probe of Kubernetes can tell:
//! such a process still takes connections. The pod of a source package restarts its own process.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use weft_converge::{NodeRef, packages};
use weft_objects::conditions::{Finding, kind};
use weft_objects::names::label;
use weft_objects::resources::labels::label_of;
use weft_protos::packages::{Hang, StoredPackage};

use super::validate::Subject;
use crate::apply::ApplyError;
use crate::controllers::context::Context;
use crate::controllers::endpoints;
use crate::controllers::stores::select;

/// What the peers report about a chaincode's contracts.
#[derive(Default)]
pub(super) struct Reports {
    /// The peers that get no answers.
    unanswered: Vec<String>,
    hangs: Vec<Hang>,
}

impl Reports {
    /// Asks the peers about the packages of each MSP id. One that does not answer reports nothing.
    pub(super) async fn gather(
        context: &Context,
        subject: &Subject<'_>,
        package_ids: &BTreeMap<String, String>,
    ) -> Reports {
        let Subject { snapshot, network, members, .. } = *subject;
        let access = endpoints::access(context, snapshot, network);
        let peers = endpoints::peers(snapshot, network, &members.organizations);
        let peers: Vec<NodeRef> =
            peers.iter().map(|peer| endpoints::node_ref(context, peer)).collect();
        let answers = packages::stored(&access, &peers).await;
        let mut reports = Reports::default();
        for (peer, answer) in peers.iter().zip(answers) {
            let own = package_ids.get(peer.msp_id.as_str());
            let mut stored = answer.unwrap_or_default().into_iter();
            let Some(package) = stored.find(|package| Some(&package.package_id) == own) else {
                continue;
            };
            if package.unresponsive {
                reports.unanswered.push(peer.name.clone());
            }
            reports.hangs.extend(package.hangs);
        }
        reports
    }

    /// The condition of a contract that does not answer.
    pub(super) fn finding(&self) -> Option<Finding> {
        let text = format!("the contract does not answer {}", self.unanswered.join(", "));
        (!self.unanswered.is_empty()).then(|| Finding::no(kind::PROGRAM, "Unresponsive", text))
    }

    /// Deletes the hung pods of a program, which its Deployment replaces, and returns their names.
    ///
    /// # Errors
    /// [`ApplyError`].
    pub(super) async fn replace_pods(
        &self,
        context: &Context,
        namespace: &str,
        program: &str,
    ) -> Result<Vec<String>, ApplyError> {
        let is_due =
            |pod: &Pod| label_of(pod, label::PROGRAM) == Some(program) && self.is_hung(pod);
        let pods = select(&context.stores.pods, namespace, is_due);
        let names: Vec<String> = pods.iter().map(|pod| pod.name_any()).collect();
        for name in &names {
            context.applier.delete_if(namespace, name, |pod: &Pod| self.is_hung(pod)).await?;
        }
        Ok(names)
    }

    /// A pod that is younger than a hang has only inherited the address.
    fn is_hung(&self, pod: &Pod) -> bool {
        let (Some(created), Some(status), None) =
            (&pod.metadata.creation_timestamp, &pod.status, &pod.metadata.deletion_timestamp)
        else {
            return false;
        };
        let addresses: Vec<IpAddr> =
            status.pod_ips.iter().flatten().filter_map(|own| own.ip.parse().ok()).collect();
        self.hangs.iter().any(|hang| {
            let address = hang.address.parse::<SocketAddr>();
            created.0.as_second() < hang.at_ms / 1000
                && address.is_ok_and(|address| addresses.contains(&address.ip().to_canonical()))
        })
    }
}

/// Deletes the pod of a package whose process has hung and has no successor, and returns the names.
///
/// # Errors
/// [`ApplyError`].
pub async fn replace_lost_pods(
    context: &Context,
    namespace: &str,
    program: &str,
    package: &StoredPackage,
) -> Result<Vec<String>, ApplyError> {
    // A peer that counts its processes lists no hang of a pod that has one again.
    let has_no_successor = package.processes > 0 || (package.unresponsive && !package.connected);
    if !has_no_successor {
        return Ok(Vec::new());
    }
    let reports = Reports { unanswered: Vec::new(), hangs: package.hangs.clone() };
    reports.replace_pods(context, namespace, program).await
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn pod(created: &str, ips: &[&str]) -> Pod {
        let ips: Vec<_> = ips.iter().map(|ip| json!({"ip": ip})).collect();
        let pod = json!({
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"name": "asset", "creationTimestamp": created},
            "spec": {"containers": []},
            "status": {"podIPs": ips},
        });
        serde_json::from_value(pod).unwrap()
    }

    #[test]
    fn a_hang_names_the_pod_that_had_its_address_at_the_time() {
        let hang = |address: &str| Hang { address: address.to_owned(), at_ms: 3_600_000 };
        let hangs = vec![hang("10.0.0.7:9999"), hang("[fd00::7]:9999")];
        let reports = Reports { unanswered: Vec::new(), hangs };
        let before = "1970-01-01T00:30:00Z";
        let after = "1970-01-01T01:00:01Z";
        assert!(reports.is_hung(&pod(before, &["10.0.0.7"])));
        assert!(reports.is_hung(&pod(before, &["10.0.0.8", "fd00::7"])));
        assert!(!reports.is_hung(&pod(before, &["10.0.0.8"])));
        assert!(!reports.is_hung(&pod(after, &["10.0.0.7"])));
        assert!(reports.finding().is_none(), "the contract answers again");
    }

    #[test]
    fn the_condition_names_the_peers() {
        let reports = Reports { unanswered: vec!["org1-peer-0".to_owned()], hangs: Vec::new() };
        let finding = reports.finding().unwrap();
        assert_eq!((finding.status, finding.reason), (Some(false), "Unresponsive"));
        assert_eq!(finding.message, "the contract does not answer org1-peer-0");
    }
}
