//! The replacement of all keys after a leak, and the erasure of a purged value, in a cluster.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use weft_client::Call;
use weft_e2e::cluster::fixture::{CHANNEL, READY, SMALL};
use weft_e2e::cluster::stores::SECRETS;
use weft_e2e::cluster::{Fixture, Namespace, Stores, figures};
use weft_e2e::load::{Pace, Persistent, assert_all_there};
use weft_objects::names::Group;

use crate::cluster_backup::apply;
use crate::cluster_identity::{until_phase, until_refused};

/// The Secret and entry of each private key and password, by its content.
async fn credentials(namespace: &Namespace) -> BTreeMap<String, String> {
    let mut all = BTreeMap::new();
    for secret in namespace.list("Secret").await.unwrap() {
        let name = secret["metadata"]["name"].as_str().unwrap();
        for (entry, content) in namespace.secret(name).await.unwrap() {
            if content.contains("PRIVATE KEY") || entry == "password" {
                all.insert(content, format!("{name}/{entry}"));
            }
        }
    }
    all
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn all_keys_are_replaced_under_load_although_the_manifest_is_reverted() {
    let manifest = SMALL.replace("replicas: 1", "replicas: 3");
    let manifest = manifest.replace("  users:", "  ca: {server: {}}\n  users:");
    let Fixture { namespace, .. } = &Fixture::own("leak", &manifest).await.unwrap();
    let org1 = Group::Organization("org1".to_owned());
    let admin = namespace.user(&org1, "admin").await.unwrap().signer().unwrap();
    let leaked = credentials(namespace).await;

    let replace = async {
        let began = Instant::now();
        namespace.shell().unwrap().run("kubectl weft ca replace-keys").unwrap();
        until_phase(namespace, "LedgerNetwork", "small", "Reissuing").await;
        let reverted = json!({"spec": {"ordering": {"ca": null}}});
        namespace.patch("LedgerNetwork", "small", reverted).await.unwrap();
        for (kind, name) in [("Organization", "org1"), ("LedgerNetwork", "small")] {
            namespace.wait_condition(kind, name, "RolledOver", "True", 3 * READY).await.unwrap();
        }
        began.elapsed()
    };
    let connect = async |_| namespace.gateway("org1", "user1", CHANNEL).await;
    let pace = Pace { clients: 2, pause: Duration::from_millis(200) };
    let (took, written) = Persistent::during(pace, connect, replace).await.unwrap();
    figures::print("replacement of all keys", took.as_secs_f64(), "s", "none");
    figures::print("slowest write", written.slowest.as_secs_f64(), "s", "none");

    namespace.wait_all_ready(READY).await.unwrap();
    let gateway = namespace.gateway("org1", "user1", CHANNEL).await.unwrap();
    assert_all_there(&gateway, &written.keys).await.unwrap();
    until_refused(namespace, &admin).await;
    let mut kept = credentials(namespace).await;
    kept.retain(|content, _| leaked.contains_key(content));
    // The Secrets of the first CAs stay, and no channel trusts them.
    kept.retain(|_, place| !place.split('/').next().unwrap().ends_with("ca"));
    assert_eq!(Vec::from_iter(kept.into_values()), [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn the_report_of_an_erasure_has_peers_consoles_and_backups() {
    let token = "{apiVersion: v1, kind: Secret, metadata: {name: app}, \
        stringData: {token: 0123456789abcdef0123456789abcdef}}";
    let console =
        "  console: {collections: [asset/deals], tokens: [{name: app, secretRef: {name: app}}]}";
    let network = SMALL.replace("  users:", &format!("{console}\n  users:"));
    let collections = "  collections: [{name: deals, organizations: [org1]}]";
    let manifest = format!("{token}\n---{network}{collections}\n");
    let Fixture { namespace, .. } = &Fixture::own("erasure", &manifest).await.unwrap();
    let stores = Stores::start(namespace.cluster()).await.unwrap();
    namespace.apply(SECRETS).await.unwrap();
    let gateway = namespace.gateway("org1", "user1", CHANNEL).await.unwrap();
    let call = |function| Call::new("asset", function, ["deals", "person"]);
    let back_up = async |name: &str| {
        let spec = json!({"networkRef": "small", "destination": stores.s3()});
        apply(namespace, "LedgerBackup", name, spec).await;
        namespace.wait_ready("LedgerBackup", name, READY).await.unwrap();
    };
    gateway.submit(call("PutPrivate").with_transient("value", "s3cret")).await.unwrap();
    back_up("before").await;
    let id = gateway.submit(call("PurgePrivate")).await.unwrap().tx_id;

    let shell = namespace.shell().unwrap();
    let report = async || shell.output(&format!("kubectl weft erasure {id} -o json")).map(Some);
    namespace.until("the erasure", report).await.unwrap();
    back_up("later").await;
    let report = namespace.until("the report", report).await.unwrap();
    let report: Value = serde_json::from_str(&report).unwrap();
    let row = |one: &Value| ["kind", "name", "state"].map(|at| one[at].as_str().unwrap()).join(" ");
    assert_eq!(
        Vec::from_iter(report["holders"].as_array().unwrap().iter().map(row)),
        [
            "peer org1-peer-0 erased",
            "console org1-console erased",
            "backup before mayContain",
            "backup later erased",
        ]
    );
}
