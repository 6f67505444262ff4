//! The operator takes over a running network that nobody manages, as docs/operate/migrate-from-fabric.md
//! describes it.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use serde_json::json;
use weft_client::Call;
use weft_e2e::cluster::fixture::{CHANNEL, READY, SMALL};
use weft_e2e::cluster::load::ClusterLoad;
use weft_e2e::cluster::{Fixture, Namespace, tools};
use weft_objects::names::{annotation, genesis};

/// Without a manager, and open to nodes from elsewhere.
async fn abandon(old: &Namespace) {
    let objects = [
        ("LedgerNetwork", "small"),
        ("Organization", "org1"),
        ("Channel", CHANNEL),
        ("Chaincode", "asset"),
    ];
    for (kind, name) in objects {
        old.annotate(kind, name, annotation::PAUSED, Some("true")).await.unwrap();
    }
    admit_all(old);
}

fn admit_all(namespace: &Namespace) {
    let policy = json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "all"},
        "spec": {"podSelector": {}, "ingress": [{}]},
    });
    namespace.kubectl_apply(&policy.to_string()).unwrap();
}

/// What administrators have of a network: its CAs, and the channel's first block.
async fn hand_over(old: &Namespace, new: &Namespace) {
    for name in ["small-orderer-ca", "small-orderer-tlsca", "org1-ca", "org1-tlsca"] {
        let data = old.get("Secret", name).await.unwrap()["data"].take();
        let metadata = json!({"name": format!("own-{name}")});
        let secret =
            json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data});
        new.kubectl_apply(&secret.to_string()).unwrap();
    }
    let block = json!({
        "apiVersion": "v1", "kind": "ConfigMap",
        "metadata": {"name": "first-block", "labels": {"weft.dev/channel-genesis": CHANNEL}},
        "binaryData": old.get("ConfigMap", &genesis(CHANNEL)).await.unwrap()["binaryData"],
    });
    new.kubectl_apply(&block.to_string()).unwrap();
}

fn own_cas(holder: &str) -> String {
    let secret = |ca| json!({"name": format!("own-{holder}-{ca}")});
    format!("ca: {}", json!({"identitySecretRef": secret("ca"), "tlsSecretRef": secret("tlsca")}))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_network_from_elsewhere_is_taken_over_under_load() {
    let Fixture { namespace: old, .. } = Fixture::own("abandoned", SMALL).await.unwrap();
    let gateway = old.gateway("org1", "user1", CHANNEL).await.unwrap();
    gateway.submit(Call::new("asset", "Put", ["before", "kept"])).await.unwrap();
    abandon(&old).await;
    let load = ClusterLoad::start(&old, &["org1"], CHANNEL).await.unwrap();

    let Fixture { namespace: new, .. } = Fixture::empty("adoption").await.unwrap();
    admit_all(&new);
    hand_over(&old, &new).await;
    let manifest = SMALL
        .replace("replicas: 1", &format!("replicas: 1, {}", own_cas("small-orderer")))
        .replace("mspId: Org1MSP", &format!("mspId: Org1MSP\n  {}", own_cas("org1")));
    new.apply(manifest.rsplit_once("---\n").unwrap().0).await.unwrap();
    new.wait_all_ready(READY).await.unwrap();

    // The earlier orderers have the same CAs, so they are no other owner's.
    let status = new.get("Channel", CHANNEL).await.unwrap()["status"].take();
    assert!(status["record"].is_object() && status["record"]["shared"].is_null(), "{status}");

    // Nobody needs the earlier orderer any more.
    let stop = ["-n", old.name(), "delete", "statefulset/small-orderer-0", "--cascade=foreground"];
    tools::kubectl(&stop).unwrap();
    load.progress(20).await.unwrap();
    let height = load.finish(&[("org1", 0)]).await.unwrap();

    new.apply(&manifest).await.unwrap();
    new.wait_all_ready(READY).await.unwrap();
    let gateway = new.gateway("org1", "user1", CHANNEL).await.unwrap();
    gateway.submit(Call::new("asset", "Put", ["after", "v"])).await.unwrap();
    assert_eq!(gateway.evaluate(Call::new("asset", "Get", ["before"])).await.unwrap(), "kept");
    assert!(new.settled(&[("org1", 0)], CHANNEL).await.unwrap().0 > height);
    // A paused network holds its namespace.
    old.annotate("LedgerNetwork", "small", annotation::PAUSED, None).await.unwrap();
}
