//! One operator for many networks. `E2E_NETWORKS` is their number, 10 by default; each has five objects.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::time::Instant;

use serde_json::{Value, json};
use weft_e2e::cluster::fixture::{NETWORK, READY, SMALL};
use weft_e2e::cluster::namespace::documents;
use weft_e2e::cluster::{Cluster, Fixture, KINDS, Namespace, Operator, figures, operator};

/// Networks in a namespace.
const TOGETHER: usize = 10;

/// Applies the objects of each network, and waits until the operator has given each this reason.
async fn many(
    cluster: &Cluster,
    reason: &str,
    common: Option<&Value>,
    objects: impl Fn(usize) -> Vec<Value>,
) -> (Vec<Namespace>, usize) {
    let networks: usize =
        std::env::var("E2E_NETWORKS").map_or(TOGETHER, |text| text.parse().unwrap());
    let all: Vec<Value> = (0..TOGETHER).flat_map(objects).collect();
    let mut namespaces = Vec::new();
    for _ in 0..networks.div_ceil(TOGETHER) {
        let namespace = Namespace::new(cluster, "many").await.unwrap();
        for object in common.into_iter().chain(&all) {
            namespace.apply_one(object).await.unwrap();
        }
        for object in &all {
            let (kind, name) =
                (object["kind"].as_str().unwrap(), object["metadata"]["name"].as_str().unwrap());
            namespace.wait_reason(kind, name, "Ready", reason).await.unwrap();
        }
        namespaces.push(namespace);
    }
    let count = namespaces.len() * all.len();
    (namespaces, count)
}

/// A new operator lists and reconciles everything, and finds nothing to write.
async fn relists_and_rests(
    operator: &Operator,
    namespaces: Vec<Namespace>,
    objects: usize,
    what: &str,
) {
    let what = format!("{objects} objects, {what}");
    figures::print(
        &format!("operator, resident, {what}"),
        operator.resident_mebibytes().await.unwrap(),
        "MiB",
        "at most 120 MiB",
    );
    operator.kill().await.unwrap();
    operator.wait_replicas(1).await.unwrap();
    let once = async || {
        let mut reconciled = 0.0;
        for kind in KINDS {
            reconciled += operator.reconciled(kind).await?;
        }
        Ok((reconciled >= objects as f64).then_some(()))
    };
    namespaces[0].until("everything to be reconciled", once).await.unwrap();
    operator.reconcile(&namespaces[0], "LedgerNetwork", "basic0").await.unwrap();
    assert_eq!(
        operator.writes().await.unwrap().values().sum::<f64>(),
        0.0,
        "{:?}",
        operator.writes().await
    );
    let log = namespaces[0]
        .cluster()
        .kubectl(&["-n", operator::NAMESPACE, "logs", "deployment/weft-operator"], "")
        .unwrap();
    let listed: Value =
        serde_json::from_str(log.lines().find(|line| line.contains("listed its objects")).unwrap())
            .unwrap();
    let seconds = listed["seconds"].as_f64().or(listed["fields"]["seconds"].as_f64()).unwrap();
    figures::print(&format!("relist, {what}"), seconds, "s", "at most 5 s");
    figures::print(
        &format!("operator, resident, restarted, {what}"),
        operator.resident_mebibytes().await.unwrap(),
        "MiB",
        "at most 120 MiB",
    );
}

/// An operator without the networks of earlier tests.
async fn alone() -> (Cluster, Operator) {
    let cluster = Cluster::connect().await.unwrap();
    let operator = Operator::ensure(&cluster).await.unwrap();
    cluster.kubectl(&["delete", "namespaces", "--timeout=30m", "-l", "weft.dev/e2e"], "").unwrap();
    (cluster, operator)
}

/// The example with all its Secrets, Services, claims and StatefulSets, and no pods.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn hibernated_networks_take_little_memory() {
    let (cluster, operator) = alone().await;
    let (namespaces, objects) = many(&cluster, "Hibernated", None, |index| {
        let rename = |text: String, name: &str| text.replace(name, &format!("{name}{index}"));
        let manifest = ["basic", "org1", "org2", "supply", "name: asset"]
            .into_iter()
            .fold(NETWORK.to_owned(), rename);
        let mut all = documents(&manifest).unwrap();
        all[0]["spec"]["hibernate"] = true.into();
        all
    })
    .await;
    relists_and_rests(&operator, namespaces, objects, "hibernated").await;
}

/// Organizations of clients alone, whose orderers are elsewhere: they are ready without pods.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn ready_objects_cost_no_writes() {
    let (cluster, operator) = alone().await;
    let source = Namespace::new(&cluster, "source").await.unwrap();
    let small = documents(&SMALL.replace("  ordering:", "  hibernate: true\n  ordering:")).unwrap();
    source.apply_one(&small[0]).await.unwrap();
    let map = source
        .until("a bundle", async || source.get("ConfigMap", "small-orderer-msp").await.map(Some))
        .await
        .unwrap();
    let bundle = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "bundle"}, "data": map["data"]});
    source.delete_whole().await.unwrap();
    let (namespaces, objects) = many(&cluster, "Ready", Some(&bundle), |index| {
        let (mut network, name) = (small[0].clone(), format!("basic{index}"));
        let external = json!({"mspId": "OrdererMSP", "bundleRef": {"name": "bundle"}, "endpoints": ["orderer.example.com:7050"]});
        (network["metadata"]["name"], network["spec"]) = (json!(name), json!({"ordering": {"replicas": 0, "external": external}}));
        let org = |number| {
            let mut org = small[1].clone();
            org["metadata"]["name"] = format!("{name}-org{number}").into();
            org["spec"] = json!({"networkRef": name, "mspId": format!("Org{number}MSP"), "peers": {"replicas": 0}});
            org
        };
        [network].into_iter().chain((0..4).map(org)).collect()
    }).await;
    relists_and_rests(&operator, namespaces, objects, "ready").await;
}

/// A slow machine keeps the bound all the more.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn requests_keep_to_their_rate() {
    const RATE: f64 = 4.0;
    let Fixture { namespace, operator } = Fixture::empty("rate").await.unwrap();
    operator.set(&[&format!("apiRate={RATE}")]).await.unwrap();
    let writes = async || operator.writes().await.unwrap().values().sum::<f64>();
    let network =
        &documents(&SMALL.replace("  ordering:", "  hibernate: true\n  ordering:")).unwrap()[0];
    let (began, before) = (Instant::now(), writes().await);
    namespace.apply_one(network).await.unwrap();
    namespace.wait_condition("LedgerNetwork", "small", "Ready", "False", READY).await.unwrap();
    let written = writes().await - before;
    assert!(
        written > 2.0 * RATE && written <= RATE * (began.elapsed().as_secs_f64() + 2.0),
        "{written}"
    );
    operator.set(&[]).await.unwrap();
}
