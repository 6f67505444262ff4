//! Pruning into a real bucket and a volume, with incremental backups and restores of pruned nodes.

use serde_json::{Value, json};
use weft_client::Call;
use weft_e2e::cluster::fixture::{CHANNEL, READY, SMALL};
use weft_e2e::cluster::stores::SECRETS;
use weft_e2e::cluster::{Fixture, Namespace, Stores};
use weft_objects::names::{annotation, label};

const CLAIM: &str = "apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: org1-archive}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
";

/// Writes blocks of 1 MiB.
async fn fill(namespace: &Namespace, blocks: usize) {
    namespace.wait_all_ready(READY).await.unwrap();
    namespace.put("org1", "ready").await.unwrap();
    let gateway = namespace.gateway("org1", "user1", CHANNEL).await.unwrap();
    for _ in 0..blocks {
        gateway.submit(Call::new("asset", "Fill", ["key", "0", "256", "4096"])).await.unwrap();
    }
}

async fn until_pruned(namespace: &Namespace, node: &str) {
    let (height, _) = namespace.tip("org1", 0, CHANNEL).await.unwrap();
    let sample = format!("ledger_first_kept_block{{channel=\"{CHANNEL}\"}} ");
    let pruned = async || {
        let metrics = namespace.node_metrics(node).await.unwrap_or_default();
        let first =
            metrics.lines().find_map(|line| line.strip_prefix(&sample)?.parse::<u64>().ok());
        Ok(first.filter(|first| first + 2 >= height))
    };
    namespace.until("pruning", pruned).await.unwrap();
}

/// Takes a backup as a schedule does, and returns its status.
async fn back_up(namespace: &Namespace, name: &str, destination: &Value) -> Value {
    let backup = json!({"apiVersion": "weft.dev/v1alpha1", "kind": "LedgerBackup",
        "metadata": {"name": name, "labels": {label::SCHEDULE: "nightly"}},
        "spec": {"networkRef": "small", "destination": destination}});
    namespace.apply_one(&backup).await.unwrap();
    namespace.wait_ready("LedgerBackup", name, READY).await.unwrap();
    namespace.get("LedgerBackup", name).await.unwrap()["status"].clone()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_network_that_prunes_into_a_bucket_is_backed_up_in_increments_and_restored() {
    let Fixture { namespace, .. } = Fixture::own("pruning", SMALL).await.unwrap();
    let stores = Stores::start(namespace.cluster()).await.unwrap();
    namespace.apply(SECRETS).await.unwrap();
    let mut archive = stores.s3_with_tls(&namespace).await.unwrap();
    archive["s3"]["prefix"] = "blocks".into();
    archive["s3"]["region"] = "us-east-1".into();
    let node = |keep: Value| json!({"node": {"storage": {"keep": keep, "archive": archive}}});
    namespace
        .patch(
            "LedgerNetwork",
            "small",
            json!({"spec": {"ordering": node(json!({"size": "1Mi"}))}}),
        )
        .await
        .unwrap();
    namespace
        .patch("Organization", "org1", json!({"spec": {"peers": node(json!({"blocks": 2}))}}))
        .await
        .unwrap();
    fill(&namespace, 33).await;
    for node in ["small-orderer-0", "org1-peer-0"] {
        until_pruned(&namespace, node).await;
    }

    for (kind, destination) in [("oci", stores.oci()), ("s3", stores.s3())] {
        let first = format!("first-{kind}");
        let full = back_up(&namespace, &first, &destination).await;
        assert_eq!(full["uploadedBytes"], full["bytes"]);
        namespace.put("org1", kind).await.unwrap();
        let next = back_up(&namespace, kind, &destination).await;
        println!("{kind}: uploaded {} of {} bytes", next["uploadedBytes"], next["bytes"]);
        assert!(next["uploadedBytes"].as_u64().unwrap() * 4 < next["bytes"].as_u64().unwrap());
        namespace
            .annotate("LedgerBackup", &first, annotation::DISCARD, Some("true"))
            .await
            .unwrap();
        namespace.wait_reason("LedgerBackup", &first, "Ready", "Discarded").await.unwrap();
    }

    let copy = Namespace::new(namespace.cluster(), "pruning-copy").await.unwrap();
    stores.s3_with_tls(&copy).await.unwrap();
    namespace
        .shell()
        .unwrap()
        .run(&format!("kubectl weft restore s3 --into {}", copy.name()))
        .unwrap();
    fill(&copy, 3).await;
    until_pruned(&copy, "small-orderer-0").await;
    // The new peer gets the chain from the restored orderer's archive.
    copy.patch("Organization", "org1", json!({"spec": {"peers": {"replicas": 2}}})).await.unwrap();
    copy.wait_all_ready(READY).await.unwrap();
    until_pruned(&copy, "org1-peer-1").await;
    for peer in [0, 1] {
        let said = copy
            .shell()
            .unwrap()
            .run(&format!("kubectl weft ledger verify --peer {peer}"))
            .unwrap();
        assert!(said.contains("verified supply"), "{said}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_peer_prunes_into_a_volume_and_then_for_good() {
    let Fixture { namespace, .. } = Fixture::own("discarding", SMALL).await.unwrap();
    let stores = Stores::start(namespace.cluster()).await.unwrap();
    let shell = namespace.shell().unwrap();
    namespace.apply(SECRETS).await.unwrap();
    namespace.kubectl_apply(CLAIM).unwrap();
    back_up(&namespace, "old", &stores.s3()).await;
    let prune = async |storage: Value| {
        namespace
            .patch(
                "Organization",
                "org1",
                json!({"spec": {"peers": {"node": {"storage": storage}}}}),
            )
            .await
            .unwrap();
        fill(&namespace, 3).await;
        until_pruned(&namespace, "org1-peer-0").await;
    };
    prune(json!({"keep": {"age": "1s"}, "archive": {"volume": {"claimName": "org1-archive"}}}))
        .await;
    shell.run("kubectl weft ledger verify").unwrap();
    prune(json!({"keep": {"withoutArchive": true}, "archive": null})).await;
    let refusal = shell.run("kubectl weft ledger verify").unwrap_err().to_string();
    assert!(refusal.contains("first block is"), "{refusal}");

    back_up(&namespace, "new", &stores.s3()).await;
    namespace.put("org1", "after").await.unwrap();
    namespace.delete_volume("small-orderer-0").await.unwrap();
    let refusal = shell.run("kubectl weft restore old --replace ordering").unwrap_err().to_string();
    assert!(refusal.contains("no peer has all blocks"), "{refusal}");
    shell.run("kubectl weft restore new --replace ordering").unwrap();
    shell.run("kubectl weft restore new --replace org1-peer-0").unwrap();
    fill(&namespace, 0).await;
    namespace.has("org1", "after").await.unwrap();
}
