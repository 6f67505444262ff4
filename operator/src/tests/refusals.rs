//! What the API server, the kubelet or a controller of Kubernetes refuses: it stands in a condition, in
//! the text of the refusal, and the rest of the network goes on.

use std::time::Duration;

use prometheus::Registry;
use serde_json::{Value, json};
use weft_apiserver::{ApiServer, Call, Fault};
use weft_objects::names::{MANAGER, label};

use super::operator::{NAMESPACE, Operator, apply_manifest, context};
use super::runs::{PLURAL, Running, SMALL, bring_about, condition};
use super::shared::brought_about;

/// The message of a condition.
pub fn message(server: &ApiServer, kind: &str, name: &str, of: &str) -> String {
    let object = server.object(kind, NAMESPACE, name).unwrap();
    let conditions = object["status"]["conditions"].as_array().unwrap();
    let found = conditions.iter().find(|one| one["type"] == of);
    found.unwrap_or_else(|| panic!("no {of}: {conditions:?}"))["message"].as_str().unwrap().into()
}

pub async fn settled(server: &ApiServer) {
    Operator::start(server).await.settle().await.unwrap();
}

/// Reconciles a few times. Nothing settles while a write is refused, as it is tried again and again.
pub async fn tried(server: &ApiServer) {
    let operator = Operator::start(server).await;
    for _ in 0..3 {
        operator.pass().await;
        operator.catch_up().await;
    }
}

/// The image in the template of a StatefulSet.
pub fn image_of(server: &ApiServer, set: &str) -> Value {
    let mut set = server.object("StatefulSet", NAMESPACE, set).unwrap();
    set["spec"]["template"]["spec"]["containers"][0]["image"].take()
}

/// Refuses every write of the objects of a kind whose names begin so.
fn refuse(server: &ApiServer, kind: &'static str, prefix: &'static str) {
    server.fail(Box::new(move |call: &Call| {
        let is_meant = call.kind.name == kind && call.name.starts_with(prefix);
        (is_meant && call.write.is_some()).then_some(Fault::Refuse(403))
    }));
}

fn exists(server: &ApiServer, kind: &str, name: &str) -> bool {
    server.object(kind, NAMESPACE, name).is_some()
}

#[tokio::test]
async fn a_refused_object_holds_back_only_the_nodes_that_need_it() {
    for (kind, name, started) in [
        ("Service", "org1-peer", [true, true]),
        ("PodDisruptionBudget", "org1-peer", [true, true]),
        ("ConfigMap", "org1-peer-0", [false, true]),
        ("PersistentVolumeClaim", "org1-peer-0", [false, true]),
        ("StatefulSet", "org1-peer-0", [false, true]),
        // Without it, anyone would reach the operations port.
        ("NetworkPolicy", "org1-peer", [false, false]),
    ] {
        let server = ApiServer::new();
        refuse(&server, kind, name);
        apply_manifest(&server, &PLURAL.replace("Org1MSP", "Org1MSP, ca: {server: {}}"));
        tried(&server).await;
        let sets = ["org1-peer-0", "org1-peer-1"].map(|set| exists(&server, "StatefulSet", set));
        assert_eq!(sets, started, "{kind}");
        assert!(exists(&server, "StatefulSet", "org1-ca-server"), "{kind}");
        assert_eq!(condition(&server, "Organization", "org1", "Ready").1, "Refused", "{kind}");
        let text = message(&server, "Organization", "org1", "Ready");
        assert!(text.contains(kind) && text.len() < 120, "{text}");
    }
}

#[tokio::test]
async fn a_damaged_identity_of_a_user_stops_no_other_and_no_upgrade() {
    let server = brought_about(PLURAL).await;
    server.edit("Secret", NAMESPACE, "org1-user-auditor", |secret| {
        secret["data"]["key.pem"] = "AAAA".into();
    });
    server.delete("Secret", NAMESPACE, "org1-peer-1-identity");
    apply_manifest(&server, &PLURAL.replacen("spec: {", "spec: {node: {image: next}, ", 1));
    settled(&server).await;
    assert_eq!(condition(&server, "Organization", "org1", "Ready").1, "NotIssued");
    assert!(exists(&server, "Secret", "org1-peer-1-identity"));
    assert_eq!(image_of(&server, "org1-peer-0"), "next");
}

#[tokio::test]
async fn a_refused_program_of_one_organization_does_not_stop_that_of_another() {
    let server = ApiServer::new();
    refuse(&server, "Deployment", "asset-org1");
    apply_manifest(&server, PLURAL);
    tried(&server).await;
    let programs = server.objects().into_keys().filter(|(kind, ..)| *kind == "Deployment");
    let programs: Vec<String> = programs.map(|(_, _, name)| name).collect();
    assert!(matches!(&programs[..], [one] if one.starts_with("asset-org2")), "{programs:?}");
    assert_eq!(condition(&server, "Chaincode", "asset", "Ready").1, "Refused");
}

/// As the StatefulSet controller of Kubernetes 1.35.0 leaves it: the template is corrected, and the pod
/// that never started keeps the old one.
#[tokio::test]
async fn a_broken_pod_of_an_earlier_template_is_replaced() {
    let server = brought_about(PLURAL).await;
    for (node, revision, ready) in [
        ("org1-peer-0", "old", "False"),
        ("org1-peer-1", "new", "False"),
        ("org2-peer-0", "old", "True"),
    ] {
        let pod = format!("{node}-0");
        server.edit("Pod", NAMESPACE, &pod, |pod| {
            pod["metadata"]["labels"]["controller-revision-hash"] = revision.into();
        });
        let status = json!({ "conditions": [{ "type": "Ready", "status": ready }] });
        server.set_status("Pod", NAMESPACE, &pod, status);
        server.edit_status("StatefulSet", NAMESPACE, node, |status| {
            status["updateRevision"] = "new".into();
            status["readyReplicas"] = 0.into();
        });
    }
    settled(&server).await;
    let pods = ["org1-peer-0-0", "org1-peer-1-0", "org2-peer-0-0"];
    assert_eq!(pods.map(|pod| exists(&server, "Pod", pod)), [false, true, true]);
}

/// The API server answers 500 to what it cannot read, which looks like an error that passes.
#[tokio::test]
async fn an_answer_of_500_again_and_again_is_reported() {
    let server = ApiServer::new();
    let at_sets = |call: &Call| {
        (call.kind.name == "StatefulSet" && call.write.is_some()).then_some(Fault::Refuse(500))
    };
    server.fail(Box::new(at_sets));
    let running = Running::start(&server).await;
    apply_manifest(&server, SMALL);
    running.quiet().await;
    let found = condition(&server, "Organization", "org1", "Ready");
    assert_eq!(found, ("False".to_owned(), "Refused".to_owned()));
    let text = message(&server, "Organization", "org1", "Ready");
    assert!(
        text.contains("StatefulSet") && text.contains("the plan of this test says 500"),
        "{text}"
    );
    running.stop().await;
}

fn warning(about: (&str, &str), text: &str) -> Value {
    let now = k8s_openapi::jiff::Timestamp::now().to_string();
    json!({
        "apiVersion": "v1", "kind": "Event", "metadata": { "name": format!("{}.1", about.1) },
        "involvedObject": { "kind": about.0, "name": about.1, "namespace": NAMESPACE },
        "type": "Warning", "reason": "FailedCreate", "message": text, "lastTimestamp": now,
    })
}

#[tokio::test]
async fn a_pod_that_could_not_be_made_is_explained_by_the_events_about_it() {
    let server = ApiServer::new();
    apply_manifest(&server, SMALL);
    settled(&server).await;
    let quota = "pods \"org1-peer-0-0\" is forbidden: exceeded quota: compute";
    server.put(&warning(("StatefulSet", "org1-peer-0"), quota), NAMESPACE);
    let program =
        server.objects().into_keys().find(|(kind, _, _)| *kind == "Deployment").unwrap().2;
    let refused = "violates PodSecurity \"restricted:latest\"";
    let failure = json!({ "type": "ReplicaFailure", "status": "True", "message": refused });
    server.set_status("Deployment", NAMESPACE, &program, json!({ "conditions": [failure] }));
    settled(&server).await;
    for (kind, name, of, expected) in [
        ("Organization", "org1", "PeersReady", quota),
        ("Chaincode", "asset", "ProgramReady", refused),
    ] {
        assert_eq!(condition(&server, kind, name, of).1, "PodsNotRunning", "{kind}");
        let text = message(&server, kind, name, of);
        assert!(text.contains(expected), "{text}");
    }
}

#[tokio::test]
async fn a_volume_that_is_not_provided_is_named_while_the_scheduler_says_nothing() {
    let server = brought_about(SMALL).await;
    let (node, pod) = ("basic-orderer-0", "basic-orderer-0-0");
    let set = server.object("StatefulSet", NAMESPACE, node).unwrap();
    server.edit("Pod", NAMESPACE, pod, |pod| pod["spec"] = set["spec"]["template"]["spec"].clone());
    server.set_status("Pod", NAMESPACE, pod, json!({ "phase": "Pending" }));
    server.edit_status("StatefulSet", NAMESPACE, node, |status| status["readyReplicas"] = 0.into());
    let said = async |phase: &str| {
        server.set_status("PersistentVolumeClaim", NAMESPACE, node, json!({ "phase": phase }));
        settled(&server).await;
        message(&server, "LedgerNetwork", "basic", "Ready")
    };
    assert_eq!(said("Bound").await, "0 of 1 orderers serve");
    let waits = "0 of 1 orderers serve; basic-orderer-0: waits for the volume of \
                 PersistentVolumeClaim basic-orderer-0";
    assert_eq!(said("Pending").await, waits);
    server.put(&warning(("PersistentVolumeClaim", node), "no space in zone a"), NAMESPACE);
    assert_eq!(said("Pending").await, format!("{waits}; no space in zone a"));
}

#[tokio::test]
async fn the_last_words_of_a_node_are_in_its_condition() {
    let server = brought_about(SMALL).await;
    let ended = json!({ "exitCode": 1, "message": "error: logging.spec: no level \"loud\"\n" });
    let status = json!({ "containerStatuses": [{
        "name": "node", "ready": false, "restartCount": 2, "image": "", "imageID": "",
        "state": { "waiting": { "reason": "CrashLoopBackOff" } }, "lastState": { "terminated": ended },
    }] });
    server.set_status("Pod", NAMESPACE, "basic-orderer-0-0", status);
    server.edit_status("StatefulSet", NAMESPACE, "basic-orderer-0", |status| {
        status["readyReplicas"] = 0.into();
    });
    settled(&server).await;
    let text = message(&server, "LedgerNetwork", "basic", "Ready");
    assert!(text.ends_with("error: logging.spec: no level \"loud\""), "{text}");
}

#[tokio::test]
async fn options_of_a_pod_that_kubernetes_does_not_have_are_named() {
    let server = ApiServer::new();
    let wrong = "peers: {replicas: 1, node: {pod: {tolerations: [{kay: ledger}]}}}";
    apply_manifest(&server, &SMALL.replace("peers: {replicas: 1}", wrong));
    settled(&server).await;
    let found = condition(&server, "Organization", "org1", "Ready");
    assert_eq!(found, ("False".to_owned(), "InvalidSpec".to_owned()));
    let text = message(&server, "Organization", "org1", "Ready");
    assert!(text.contains("pod.tolerations[0].kay: there is no such field"), "{text}");
    let stalled = condition(&server, "Organization", "org1", "Stalled");
    assert_eq!(stalled, ("True".to_owned(), "InvalidSpec".to_owned()));

    apply_manifest(&server, SMALL);
    settled(&server).await;
    let status = server.object("Organization", NAMESPACE, "org1").unwrap()["status"].to_string();
    assert!(!status.contains("Stalled"), "{status}");
}

/// Nothing serves in these pods, and so the channel is not ready; nor is one that names nobody.
#[tokio::test]
async fn a_wrong_channel_does_not_hold_up_those_who_wait_for_the_network() {
    let server = ApiServer::new();
    let wrong = "---\napiVersion: weft.dev/v1alpha1\nkind: Channel\nmetadata: {name: wrong}\n\
                 spec: {networkRef: basic, organizations: [nobody]}\n";
    bring_about(&server, &format!("{SMALL}{wrong}"), None).await;
    assert_eq!(condition(&server, "LedgerNetwork", "basic", "Ready").0, "True");
    assert_eq!(condition(&server, "LedgerNetwork", "basic", "ChannelsReady").0, "False");
    let text = message(&server, "LedgerNetwork", "basic", "Ready");
    assert!(text.contains("0 of 2 channels are ready"), "{text}");
}

/// What goes while a watch is interrupted is never reported by the watch. Nothing else is there that
/// could wake the chaincode.
#[tokio::test]
async fn a_kind_that_is_relisted_wakes_the_owners_of_lost_objects() {
    let server = ApiServer::new();
    let labels = json!({ label::MANAGED_BY: MANAGER, label::CHAINCODE: "asset" });
    let service = json!({
        "apiVersion": "v1", "kind": "Service", "metadata": { "name": "asset", "labels": labels },
    });
    server.put(&service, NAMESPACE);
    let (context, mut requests, drive) = context(&server, &Registry::new());
    let drive = tokio::spawn(drive);
    context.stores.wait_until_ready().await.unwrap();
    assert!(requests.chaincodes.is_empty());
    server.delete("Service", NAMESPACE, "asset");
    server.expire();
    let woken = tokio::time::timeout(Duration::from_secs(30), requests.chaincodes.recv());
    assert_eq!(woken.await.expect("nobody is woken").unwrap().name, "asset");
    drive.abort();
}

#[tokio::test]
async fn a_contract_listens_in_the_family_of_the_clusters_services() {
    for (address, expected) in [("10.96.0.7", "0.0.0.0:9999"), ("fd00::7", "[::]:9999")] {
        let server = ApiServer::new();
        let metadata = json!({ "name": "earlier", "labels": { label::MANAGED_BY: MANAGER } });
        let spec = json!({ "clusterIP": address });
        let service =
            json!({ "apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec });
        server.put(&service, NAMESPACE);
        apply_manifest(
            &server,
            &SMALL.replace("image: \"asset", "plaintext: true, image: \"asset"),
        );
        settled(&server).await;
        let (_, program) =
            server.objects().into_iter().find(|(key, _)| key.0 == "Deployment").unwrap();
        let variables =
            program["spec"]["template"]["spec"]["containers"][0]["env"].as_array().unwrap();
        let listens = json!({ "name": "CHAINCODE_SERVER_ADDRESS", "value": expected });
        assert!(variables.contains(&listens), "{variables:?}");
    }
}

#[tokio::test]
async fn a_ca_server_whose_name_is_too_long_for_a_pod_says_so() {
    for (length, expected) in [(34, "Starting"), (35, "InvalidSpec")] {
        let (server, name) = (ApiServer::new(), "n".repeat(length));
        let manifest = SMALL.replace("ordering: {", "ordering: {ca: {server: {}}, ");
        apply_manifest(&server, &manifest.replace("basic", &name));
        settled(&server).await;
        assert_eq!(condition(&server, "LedgerNetwork", &name, "CaServerReady").1, expected);
    }
}
