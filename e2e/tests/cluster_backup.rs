//! Backups at real destinations, and the drills of docs/operate/recovery.md with the commands that stand there.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::time::Instant;

use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};
use weft_client::Call;
use weft_e2e::cluster::fixture::{BASIC, CHANNEL, NETWORK, PEERS, READY, SMALL};
use weft_e2e::cluster::load::ClusterLoad;
use weft_e2e::cluster::stores::SECRETS;
use weft_e2e::cluster::{Fixture, Namespace, Shell, Stores, figures, operator};
use weft_e2e::load::assert_all_there;
use weft_objects::names::annotation;

use crate::cluster_console::{APP, Console, counted, put_tokens};

const PAGE: &str = "docs/operate/recovery.md";
const SCHEDULE: &str = include_str!("../../examples/cluster/backup.yaml");
const RESTORE: &str = include_str!("../../examples/cluster/restore.yaml");
const ORGS: [&str; 2] = ["org1", "org2"];

/// Applies the example's schedule, and waits for its first backup.
async fn backed_up(namespace: &Namespace) -> (Stores, Shell) {
    let stores = Stores::start(namespace.cluster()).await.unwrap();
    namespace.apply(SECRETS).await.unwrap();
    namespace.apply(&stores.in_example(SCHEDULE)).await.unwrap();
    namespace.wait_ready("ScheduledLedgerBackup", "nightly", READY).await.unwrap();
    (stores, namespace.shell().unwrap())
}

/// Takes the backup `first` of the network `small`.
async fn take(namespace: &Namespace, destination: &Value) -> String {
    namespace.apply(SECRETS).await.unwrap();
    let spec = json!({"networkRef": "small", "destination": destination});
    apply(namespace, "LedgerBackup", "first", spec).await;
    namespace.wait_ready("LedgerBackup", "first", READY).await.unwrap();
    namespace.get("LedgerBackup", "first").await.unwrap()["status"]["id"]
        .as_str()
        .unwrap()
        .to_owned()
}

pub(crate) async fn apply(namespace: &Namespace, kind: &str, name: &str, spec: Value) {
    let object = json!({"apiVersion": "weft.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec});
    namespace.apply_one(&object).await.unwrap();
}

/// Gives the operator a volume for backups.
pub(crate) async fn mount_volume(namespace: &Namespace, operator: &operator::Operator) {
    let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}});
    let arguments = ["-n", operator::NAMESPACE, "apply", "-f", "-"];
    namespace.cluster().kubectl(&arguments, &claim.to_string()).unwrap();
    operator.set(&["backups.existingClaim=backups"]).await.unwrap();
}

pub(crate) async fn unmount_volume(namespace: &Namespace, operator: &operator::Operator) {
    operator.set(&[]).await.unwrap();
    namespace.cluster().kubectl(&["-n", operator::NAMESPACE, "delete", "pvc/backups"], "").unwrap();
}

async fn volume(namespace: &Namespace, node: &str) -> Value {
    namespace.get("PersistentVolumeClaim", node).await.unwrap()["metadata"]["uid"].clone()
}

/// One after the other on one network, under load: nothing that was acknowledged is lost.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn drills_of_a_node_an_organization_and_all_orderers() {
    let Fixture { namespace, .. } = Fixture::own("drills", NETWORK).await.unwrap();
    let (_stores, shell) = backed_up(&namespace).await;
    let genesis = namespace.genesis_hash("org1", CHANNEL).await.unwrap();
    let ca = namespace.secret("org2-ca").await.unwrap();
    let load = ClusterLoad::start(&namespace, &ORGS, CHANNEL).await.unwrap();
    for (drill, node) in [
        ("one node", "org1-peer-1"),
        ("one organization", "org2-peer-0"),
        ("all orderers", "basic-orderer-2"),
    ] {
        let before = volume(&namespace, node).await;
        let took = shell.follow(PAGE, &format!("Drill: {drill}"), "weft restore").unwrap();
        figures::print(&format!("RTO, {drill}"), took.as_secs_f64(), "s", "none");
        assert_ne!(volume(&namespace, node).await, before, "{node} kept its volume");
        shell.output(&format!("kubectl logs {node}-0 | grep 'imports its stores'")).unwrap();
        for org in ORGS {
            namespace.put(org, drill).await.unwrap();
        }
    }
    let refused = shell.run("kubectl weft restore before-orderers --replace ordering").unwrap_err();
    assert!(refused.to_string().contains("still order"), "{refused}");
    namespace.patch("LedgerNetwork", BASIC, json!({"spec": {"restoreFrom": null}})).await.unwrap();
    // Restored orderers take a new one in as any others do.
    namespace.delete_volume("basic-orderer-1").await.unwrap();
    load.progress(10).await.unwrap();
    let height = load.finish(&PEERS).await.unwrap();
    let caught_up =
        async || Ok((namespace.orderer_height(BASIC, 1, CHANNEL).await? >= height).then_some(()));
    namespace.until("the orderer to catch up", caught_up).await.unwrap();
    assert_eq!(namespace.genesis_hash("org2", CHANNEL).await.unwrap(), genesis);
    assert_eq!(namespace.secret("org2-ca").await.unwrap(), ca);
}

/// What was acknowledged before the backup began comes back.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn drill_of_the_whole_namespace() {
    let manifest = NETWORK.replacen("  mspId: Org1MSP", "  mspId: Org1MSP\n  ca: {server: {}}", 1);
    let Fixture { namespace: lost, .. } = Fixture::own("lost", &manifest).await.unwrap();
    let (stores, mut shell) = backed_up(&lost).await;
    let new = Namespace::new(lost.cluster(), "found").await.unwrap();
    shell.set("NEW", new.name());
    shell.write("secrets.yaml", SECRETS).unwrap();
    shell.write("restore.yaml", &stores.in_example(RESTORE)).unwrap();
    let (genesis, user) = (
        lost.genesis_hash("org1", CHANNEL).await.unwrap(),
        lost.secret("org1-user-user1").await.unwrap(),
    );
    let load = ClusterLoad::start(&lost, &ORGS, CHANNEL).await.unwrap();
    load.progress(20).await.unwrap();
    let safe = load.count();

    let took = shell.follow(PAGE, "Drill: the whole namespace", "apply").unwrap();
    figures::print("RTO, the whole namespace", took.as_secs_f64(), "s", "none");
    let keys = load.stop().await.unwrap();
    new.settled(&PEERS, CHANNEL).await.unwrap();
    for (org, index) in PEERS {
        let gateway = new.gateway_of(org, index, "user1", CHANNEL).await.unwrap();
        assert_all_there(&gateway, &keys[..safe]).await.unwrap();
    }
    let (gateway, mut gone) = (new.gateway("org1", "user1", CHANNEL).await.unwrap(), 0);
    for key in &keys[safe..] {
        gone += u32::from(assert_all_there(&gateway, std::slice::from_ref(key)).await.is_err());
    }
    let what =
        format!("RPO, the whole namespace: lost of {} since the backup began", keys.len() - safe);
    figures::print(&what, gone.into(), "transactions", "none");
    assert_eq!(new.genesis_hash("org1", CHANNEL).await.unwrap(), genesis);
    assert_eq!(new.secret("org1-user-user1").await.unwrap()["key.pem"], user["key.pem"]);
    shell.output("kubectl -n $NEW logs org1-ca-server-0 | grep 'imports its stores'").unwrap();
}

/// Gives an organization a console with a webhook, which has nothing to post.
pub(crate) async fn start_console(namespace: &Namespace, org: &str) -> Console {
    put_tokens(namespace).await;
    let role = json!({"name": "app", "tokens": ["app"], "channels": ["*"], "identity": "user1",
        "allow": ["Submit", "Webhooks", "Audit"]});
    // With the default request, the copy does not fit on two cores beside the other tests' network.
    let resources = json!({"requests": {"cpu": "10m"}});
    let console = json!({"storage": {"size": "1Gi"}, "roles": [role], "resources": resources,
        "tokens": [{"name": "app", "secretRef": {"name": "console-app"}}],
        "webhooks": {"allow": ["http://127.0.0.1:7080"]}});
    namespace.patch("Organization", org, json!({"spec": {"console": console}})).await.unwrap();
    let console = Console::of(namespace, org).await;
    let webhook = json!({"url": "http://127.0.0.1:7080/", "kind": "events", "event": "never"});
    let created = console.post("/webhooks", "webhook", &webhook).await;
    assert!(created.status < 300, "{created:?}");
    console
}

/// A console's audit log, and the ids of its webhooks.
pub(crate) async fn records(console: &Console) -> (Value, Vec<Value>) {
    let list = async |name: &str| {
        let path = format!("/api/v1/channels/{CHANNEL}/{name}");
        console.get(APP, &path).await.unwrap()["items"].take()
    };
    let webhooks = list("webhooks").await;
    let ids = webhooks.as_array().unwrap().iter().map(|webhook| webhook["id"].clone()).collect();
    (list("audit").await, ids)
}

/// Orderers that pin each other's keys and addresses move, too. So do a console's records.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_bft_network_is_restored_beside_itself() {
    let manifest = SMALL.replace("{replicas: 1}", "{replicas: 4, consensus: BFT}");
    let Fixture { namespace, .. } = Fixture::own("bft-backup", &manifest).await.unwrap();
    let stores = Stores::start(namespace.cluster()).await.unwrap();
    namespace.put("org1", "before").await.unwrap();
    let console = start_console(&namespace, "org1").await;
    let transaction = console.count("once").await;
    let recorded = records(&console).await;
    assert_eq!((recorded.0.as_array().unwrap().len(), recorded.1.len()), (2, 1));
    take(&namespace, &stores.oci()).await;
    let copy = Namespace::new(namespace.cluster(), "bft-copy").await.unwrap();
    put_tokens(&copy).await;
    namespace
        .shell()
        .unwrap()
        .run(&format!("kubectl weft restore first --into {}", copy.name()))
        .unwrap();
    copy.wait_all_ready(READY).await.unwrap();
    let console = Console::of(&copy, "org1").await;
    assert_eq!(records(&console).await, recorded);
    assert_eq!(console.count("once").await, transaction);
    assert_eq!(counted(&copy).await, "1");
    let tip = namespace.tip("org1", 0, CHANNEL).await.unwrap();
    copy.put("org1", "after").await.unwrap();
    copy.has("org1", "before").await.unwrap();
    assert_eq!(
        namespace.tip("org1", 0, CHANNEL).await.unwrap(),
        tip,
        "the copy reached the original"
    );

    // The two have gone different ways: the copy's backup is none of the original's.
    let id = take(&copy, &stores.oci()).await;
    for key in 0..copy.tip("org1", 0, CHANNEL).await.unwrap().0 - tip.0 {
        namespace.put("org1", &key.to_string()).await.unwrap();
    }
    let from = json!({"destination": stores.oci(), "backup": id, "replace": ["org1-peer-0"]});
    namespace
        .patch("LedgerNetwork", "small", json!({"spec": {"restoreFrom": from}}))
        .await
        .unwrap();
    let said =
        namespace.wait_reason("LedgerNetwork", "small", "Restored", "Refused").await.unwrap();
    assert!(said.contains("other blocks"), "{said}");
}

/// Nothing is made of it, and no volume is given up for it.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_damaged_backup_is_refused() {
    let Fixture { namespace, .. } = Fixture::own("damaged", SMALL).await.unwrap();
    let stores = Stores::start(namespace.cluster()).await.unwrap();
    take(&namespace, &stores.oci()).await;
    let empty = Namespace::new(namespace.cluster(), "undamaged").await.unwrap();
    empty.apply(&SECRETS.replace("1e1f", "1e20")).await.unwrap();
    apply(
        &empty,
        "LedgerNetwork",
        "small",
        json!({"ordering": {"replicas": 1}, "restoreFrom": {"destination": stores.oci()}}),
    )
    .await;
    println!(
        "{}",
        empty.wait_reason("LedgerNetwork", "small", "Restored", "WrongKey").await.unwrap()
    );

    // Every segment; the index, which is the largest here, stays whole.
    stores.run("cd /tmp/registry; for file in $(ls -S $(find . -name data -size +1000c) | tail -n +2); do
        grep -q mediaType $file || echo damage | dd of=$file bs=1 seek=500 conv=notrunc; done").unwrap();
    empty.apply(SECRETS).await.unwrap();
    println!(
        "{}",
        empty.wait_reason("LedgerNetwork", "small", "Restored", "BackupDamaged").await.unwrap()
    );
    for kind in ["Organization", "PersistentVolumeClaim", "StatefulSet"] {
        assert!(empty.list(kind).await.unwrap().is_empty(), "{kind}");
    }
    let (shell, before) = (namespace.shell().unwrap(), volume(&namespace, "org1-peer-0").await);
    let refused = shell.run("kubectl weft restore first --replace org1-peer-0").unwrap_err();
    assert!(refused.to_string().contains("damaged"), "{refused}");
    assert_eq!(volume(&namespace, "org1-peer-0").await, before);
    namespace.put("org1", "after").await.unwrap();

    namespace.annotate("LedgerBackup", "first", annotation::DISCARD, Some("true")).await.unwrap();
    namespace.wait_reason("LedgerBackup", "first", "Ready", "Discarded").await.unwrap();
    stores.run("test -z \"$(ls /tmp/registry/docker/registry/v2/repositories/weft/backups/_manifests/tags)\"").unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_schedule_keeps_its_newest_backups_on_a_volume() {
    let Fixture { namespace, operator } = Fixture::own("schedule", SMALL).await.unwrap();
    mount_volume(&namespace, &operator).await;
    namespace.apply(SECRETS).await.unwrap();
    let destination =
        json!({"keySecretRef": {"name": "backup-keys"}, "volume": {"folder": "small"}});
    let schedule = |suspend| json!({"networkRef": "small", "destination": destination, "schedule": "* * * * *", "keep": 1, "suspend": suspend});
    apply(&namespace, "ScheduledLedgerBackup", "often", schedule(false)).await;
    let only = async || {
        let all = namespace.list("LedgerBackup").await?;
        Ok(all
            .first()
            .filter(|one| all.len() == 1 && one["status"]["takenAt"].is_string())
            .cloned())
    };
    let first = namespace.until("a backup", only).await.unwrap();
    let another =
        async || Ok(only().await?.filter(|one| one["status"]["id"] != first["status"]["id"]));
    let second = namespace.until("the next backup to replace it", another).await.unwrap();
    apply(&namespace, "ScheduledLedgerBackup", "often", schedule(true)).await;
    namespace.wait_ready("ScheduledLedgerBackup", "often", READY).await.unwrap();
    let status = namespace.get("ScheduledLedgerBackup", "often").await.unwrap()["status"].clone();
    assert_eq!(status["lastGood"], second["metadata"]["name"]);
    let metrics = operator.metrics().await.unwrap();
    assert!(
        metrics.iter().any(|(name, _)| name.starts_with("weft_operator_backup_timestamp_seconds")
            && name.contains("\"often\""))
    );

    let from = json!({"destination": destination, "backup": first["status"]["id"], "replace": ["org1-peer-0"]});
    namespace
        .patch("LedgerNetwork", "small", json!({"spec": {"restoreFrom": from}}))
        .await
        .unwrap();
    namespace.wait_reason("LedgerNetwork", "small", "Restored", "BackupMissing").await.unwrap();
    let name = second["metadata"]["name"].as_str().unwrap();
    namespace
        .shell()
        .unwrap()
        .run(&format!("kubectl weft restore {name} --replace org1-peer-0"))
        .unwrap();
    namespace.put("org1", "after").await.unwrap();
    unmount_volume(&namespace, &operator).await;
}

/// `E2E_BACKUP_MIB` is the size of the backup, 48 by default.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_large_ledger_goes_out_and_comes_back() {
    // Values are in a peer's blocks and state, and in the orderers' blocks.
    const COPIES: u64 = 3;
    const KEYS_IN_A_MIB: u64 = 256;
    let wanted: u64 = std::env::var("E2E_BACKUP_MIB").map_or(48, |text| text.parse().unwrap());
    let Fixture { namespace, operator } = Fixture::own("large", SMALL).await.unwrap();
    let stores = Stores::start(namespace.cluster()).await.unwrap();
    let gateway = namespace.gateway("org1", "user1", CHANNEL).await.unwrap();
    let fill = |at: u64| {
        let [start, end] = [at, at + 1].map(|mib| (mib * KEYS_IN_A_MIB).to_string());
        gateway.submit(Call::new("asset", "Fill", ["key", &start, &end, "4096"]))
    };
    stream::iter(0..wanted.div_ceil(COPIES))
        .map(fill)
        .buffer_unordered(4)
        .map_ok(drop)
        .try_collect::<()>()
        .await
        .unwrap();
    let value = gateway.evaluate(Call::new("asset", "Get", ["key77"])).await.unwrap();

    let began = Instant::now();
    take(&namespace, &stores.s3()).await;
    let bytes = namespace.get("LedgerBackup", "first").await.unwrap()["status"]["bytes"].clone();
    let size = bytes.as_u64().unwrap() >> 20;
    figures::print(&format!("backup of {size} MiB"), began.elapsed().as_secs_f64(), "s", "none");
    let copy = Namespace::new(namespace.cluster(), "large-copy").await.unwrap();
    let began = Instant::now();
    namespace
        .shell()
        .unwrap()
        .run(&format!("kubectl weft restore first --into {}", copy.name()))
        .unwrap();
    copy.wait_all_ready(READY).await.unwrap();
    figures::print(&format!("restore of {size} MiB"), began.elapsed().as_secs_f64(), "s", "none");
    figures::print(
        "operator, resident, after both",
        operator.resident_mebibytes().await.unwrap(),
        "MiB",
        "none",
    );
    copy.put("org1", "after").await.unwrap();
    let gateway = copy.gateway("org1", "user1", CHANNEL).await.unwrap();
    assert_eq!(gateway.evaluate(Call::new("asset", "Get", ["key77"])).await.unwrap(), value);
}
