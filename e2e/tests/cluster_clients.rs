//! A network at rest as its users and their tools see it.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeMap;
use std::time::Duration;

use futures::TryStreamExt;
use k8s_openapi::api::core::v1::{Node, Secret};
use kube::Api;
use kube::api::{ListParams, WatchEvent, WatchParams};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout};
use weft_client::Call;
use weft_e2e::cluster::fixture::{BASIC, CHANNEL, READY};
use weft_e2e::cluster::forward::Target;
use weft_e2e::cluster::namespace::condition_of;
use weft_e2e::cluster::node::operations_port;
use weft_e2e::cluster::prometheus::{Prometheus, Scraped, check_metrics};
use weft_e2e::cluster::{Fixture, KINDS, Namespace, figures, operator, tools};
use weft_objects::names::{Group, port, service_host};

/// `@hyperledger/fabric-gateway` as npm has it, through the Service of the organization's peers.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn the_unmodified_gateway_client_submits_through_the_service() {
    if weft_e2e::skips_gm("fabric-gateway") {
        return;
    }
    let Fixture { namespace, .. } = Fixture::shared("everyday").await.unwrap();
    let group = Group::Organization("org1".to_owned());
    let submit = async |peer: &str, host: &str| {
        namespace.submit_by_fabric_client("org1", peer, host, CHANNEL).await.unwrap();
    };
    let service = Target::Service(group.service(), port::PEER);
    let forwarded = namespace.forward(service).await.unwrap();
    // The certificate also names this machine, for forwarded ports.
    submit(&forwarded.replace("127.0.0.1", "localhost"), "").await;
    submit(&forwarded, &service_host(&group.service(), namespace.name())).await;
    if runs_on_this_machine(&namespace).await {
        let object = namespace.get("Service", &group.service()).await.unwrap();
        let address = format!("{}:{}", object["spec"]["clusterIP"].as_str().unwrap(), port::PEER);
        submit(&address, &service_host(&group.service(), namespace.name())).await;
    }
}

/// Whether a node of the cluster is this machine itself, which then reaches the addresses of
/// Services. The nodes of kind are containers: their addresses are not ours.
async fn runs_on_this_machine(namespace: &Namespace) -> bool {
    let nodes: Api<Node> = Api::all(namespace.cluster().client());
    let nodes = nodes.list(&ListParams::default()).await.unwrap().items;
    let addresses = nodes.into_iter().filter_map(|node| node.status?.addresses).flatten();
    let mut internal = addresses.filter(|one| one.type_ == "InternalIP");
    internal.any(|one| std::net::TcpListener::bind((one.address.as_str(), 0)).is_ok())
}

/// The pods whose metrics a monitoring system takes.
async fn scraped(namespace: &Namespace, operator: &operator::Operator) -> Vec<Scraped> {
    let mut all = Vec::new();
    for pod in namespace.nodes().await.unwrap() {
        let port = operations_port(pod.node());
        all.push(Scraped { namespace: namespace.name().to_owned(), pod: pod.name, port });
    }
    for pod in operator.pod_names().await.unwrap() {
        let namespace = operator::NAMESPACE.to_owned();
        all.push(Scraped { namespace, pod, port: port::OPERATOR_OPERATIONS });
    }
    all
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn prometheus_scrapes_every_node_and_the_operator() {
    let Fixture { namespace, operator } = Fixture::shared("everyday").await.unwrap();
    let gateway = namespace.gateway("org1", "user1", CHANNEL).await.unwrap();
    gateway.submit(Call::new("asset", "Put", ["scraped", "v"])).await.unwrap();
    let targets = scraped(&namespace, &operator).await;
    assert_eq!(targets.len(), 8, "3 orderers, 4 peers, the operator: {targets:?}");
    for Scraped { namespace: of, pod, port } in &targets {
        let text = namespace.cluster().get(of, pod, *port, "/metrics").await.unwrap();
        check_metrics(&text).unwrap_or_else(|error| panic!("metrics of {pod}: {error}"));
    }
    let prometheus = Prometheus::start(&targets).await.unwrap();
    prometheus.all_up(targets.len()).await.unwrap();
    let count = async |expression: &str| prometheus.query(expression).await.unwrap().len();
    assert_eq!(count("ledger_blockchain_height").await, 4, "a height of each peer");
    assert_eq!(count("consensus_etcdraft_is_leader==1").await, 1, "one leader");
    assert_eq!(count("weft_operator_leader==1").await, 1);
    for kind in KINDS {
        let of = namespace.name();
        let ready = format!("weft_operator_ready{{namespace=\"{of}\",kind=\"{kind}\"}} == 1");
        assert!(count(&ready).await >= 1, "{kind}");
    }
}

/// The Base64 lines of every private key in the namespace's Secrets, by Secret.
async fn keys(namespace: &Namespace) -> BTreeMap<String, Vec<String>> {
    let mut keys: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for secret in namespace.typed::<Secret>().list(&ListParams::default()).await.unwrap() {
        let name = secret.metadata.name.clone().unwrap();
        for value in secret.data.unwrap_or_default().into_values() {
            let Ok(text) = String::from_utf8(value.0) else { continue };
            if text.contains("PRIVATE KEY") {
                let lines = text.lines().filter(|line| !line.contains("-----") && line.len() >= 20);
                keys.entry(name.clone()).or_default().extend(lines.map(str::to_owned));
            }
        }
    }
    keys
}

/// All texts that are readable without a permission for Secrets.
async fn public(namespace: &Namespace, operator: &operator::Operator) -> Vec<(String, String)> {
    let mut texts = Vec::new();
    let kinds = [
        "LedgerNetwork",
        "Organization",
        "Channel",
        "Chaincode",
        "Pod",
        "StatefulSet",
        "Deployment",
        "ConfigMap",
        "Service",
        "Event",
        "PersistentVolumeClaim",
    ];
    for kind in kinds {
        for object in namespace.list(kind).await.unwrap() {
            texts.push((format!("{kind} {}", object["metadata"]["name"]), object.to_string()));
        }
    }
    for Scraped { namespace: of, pod, port } in scraped(namespace, operator).await {
        for path in ["/metrics", "/healthz"] {
            let answer = namespace.cluster().get(&of, &pod, port, path).await;
            texts.push((format!("{path} of {pod}"), answer.unwrap()));
        }
    }
    for of in [namespace.name(), operator::NAMESPACE] {
        let pods = tools::kubectl(&["-n", of, "get", "pods", "-o", "name"]).unwrap();
        for pod in pods.lines() {
            let log = tools::kubectl(&["-n", of, "logs", pod, "--all-containers"]).unwrap();
            texts.push((format!("log of {pod}"), log));
        }
    }
    texts
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn no_key_is_in_anything_that_is_not_a_secret() {
    let Fixture { namespace, operator } = Fixture::shared("everyday").await.unwrap();
    let keys = keys(&namespace).await;
    // CAs and admins of three groups, two users, seven nodes.
    assert!(keys.len() >= 18, "{:?}", keys.keys());
    let lines: Vec<&String> = keys.values().flatten().collect();
    assert!(lines.len() >= 2 * keys.len(), "keys are found where they are");
    let texts = public(&namespace, &operator).await;
    println!("{} keys, {} texts", keys.len(), texts.len());
    for (what, text) in texts {
        assert!(!text.contains("PRIVATE KEY"), "{what} has a private key");
        assert!(!lines.iter().any(|line| text.contains(line.as_str())), "{what} has a key's bytes");
    }
}

/// Versions of everything that the operator might write.
async fn versions(namespace: &Namespace) -> BTreeMap<String, String> {
    let mut versions = BTreeMap::new();
    let kinds = ["Secret", "ConfigMap", "Service", "StatefulSet", "Deployment", "Event"];
    for kind in KINDS.into_iter().chain(kinds) {
        for object in namespace.list(kind).await.unwrap() {
            let metadata = &object["metadata"];
            let version = metadata["resourceVersion"].to_string();
            versions.insert(format!("{kind} {}", metadata["name"]), version);
        }
    }
    versions
}

/// What the network and its organizations report of their volumes.
async fn volume_conditions(namespace: &Namespace) -> Vec<Option<Value>> {
    let mut objects = namespace.list("LedgerNetwork").await.unwrap();
    objects.extend(namespace.list("Organization").await.unwrap());
    let message = |object| Some(condition_of(object, "VolumesReady")?["message"].take());
    objects.iter().map(message).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn an_idle_network_costs_no_writes_and_little_memory() {
    let Fixture { namespace, operator } = Fixture::shared("everyday").await.unwrap();
    // The effects of earlier tests settle first.
    let others = format!("weft.dev/e2e,kubernetes.io/metadata.name!={}", namespace.name());
    namespace
        .cluster()
        .kubectl(&["delete", "namespaces", "--timeout=5m", "--selector", &others], "")
        .unwrap();
    for (kind, name) in KINDS.into_iter().zip([BASIC, "org1", CHANNEL, "asset"]) {
        operator.reconcile(&namespace, kind, name).await.unwrap();
    }
    let look = async || (operator.writes().await.unwrap(), versions(&namespace).await);
    let mut may_repeat = true;
    let (before, after) = loop {
        let volumes = volume_conditions(&namespace).await;
        let before = look().await;
        // What is measured is a minute.
        sleep(Duration::from_secs(60)).await;
        let after = look().await;
        // The volumes are on the machine's disk, which a build beside this test may fill.
        if volume_conditions(&namespace).await == volumes || !std::mem::take(&mut may_repeat) {
            break (before, after);
        }
    };
    assert!(!before.0.is_empty(), "the operator counts its writes");
    assert_eq!(before.0, after.0, "writes in an idle minute");
    assert_eq!(before.1, after.1, "objects that changed in an idle minute");
    figures::print("writes in an idle minute", 0.0, "writes", "0");
    let memory = operator.resident_mebibytes().await.unwrap();
    figures::print("operator, resident, 1 network", memory, "MiB", "at most 40 MiB");
    print_image_sizes(&namespace).await;
}

async fn print_image_sizes(namespace: &Namespace) {
    let nodes: Api<Node> = Api::all(namespace.cluster().client());
    let nodes = nodes.list(&ListParams::default()).await.unwrap().items;
    let images = nodes.into_iter().filter_map(|node| node.status?.images).flatten();
    for image in images {
        let names = image.names.unwrap_or_default();
        for name in ["weft-node", "weft-operator", "asset-contract"] {
            let own = format!("library/{name}:");
            if names.iter().any(|one| one.contains(&own)) {
                let size = image.size_bytes.unwrap_or_default() as f64 / f64::from(1 << 20);
                figures::print(&format!("image {name}"), size, "MiB", "small");
            }
        }
    }
}

/// A new user of an organization: from the change of the object to the Secret.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_changed_object_is_handled_at_once() {
    let Fixture { namespace, .. } = Fixture::shared("everyday").await.unwrap();
    let secrets = namespace.typed::<Secret>();
    let mut fastest = f64::INFINITY;
    // None is removed: the first revocation would restart the peers.
    let mut users = vec![json!({"name": "user1"})];
    for turn in 0..3 {
        let user = format!("quick{turn}");
        let name = Group::Organization("org1".to_owned()).user(&user);
        let list = secrets.list(&ListParams::default()).await.unwrap();
        let from = list.metadata.resource_version.unwrap();
        let mut events = Box::pin(secrets.watch(&WatchParams::default(), &from).await.unwrap());
        let begun = Instant::now();
        users.push(json!({"name": user}));
        namespace.patch("Organization", "org1", json!({"spec": {"users": users}})).await.unwrap();
        let seen = timeout(Duration::from_secs(30), async {
            while let Some(event) = events.try_next().await.unwrap() {
                let is_it = |secret: &Secret| secret.metadata.name.as_ref() == Some(&name);
                if matches!(&event, WatchEvent::Added(secret) if is_it(secret)) {
                    return;
                }
            }
            panic!("the watch ended");
        });
        seen.await.expect("the Secret of the new user");
        fastest = fastest.min(begun.elapsed().as_secs_f64() * 1000.0);
        namespace.wait_ready("Organization", "org1", READY).await.unwrap();
    }
    figures::print("a changed object handled in", fastest, "ms", "at most 200 ms");
}
