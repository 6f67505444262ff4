//! Networks whose CAs, administrators and nodes have their keys in Vault, or in SoftHSM.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};
use weft_client::Call;
use weft_crypto::reference::KeyReference;
use weft_crypto::{Certificate, PrivateKey, PublicKey};
use weft_e2e::cluster::fixture::{CHANNEL, READY, SMALL};
use weft_e2e::cluster::stores::SECRETS;
use weft_e2e::cluster::{Fixture, Namespace, Stores};
use weft_e2e::load::{Pace, Persistent, assert_all_there};
use weft_e2e::page;
use weft_objects::names::Group;

use crate::cluster_backup::apply;
use crate::cluster_identity::until_refused;

const GROUPS: [(&str, &str); 2] = [("Organization", "org1"), ("LedgerNetwork", "small")];
/// The Secrets of the nodes and administrators.
const LEAVES: [&str; 4] = [
    "org1-peer-0-identity",
    "org1-user-admin",
    "small-orderer-0-identity",
    "small-orderer-user-admin",
];
const CONSOLE_TOKEN: &str = "{apiVersion: v1, kind: Secret, metadata: {name: app}, \
    stringData: {token: 0123456789abcdef0123456789abcdef}}";

/// With a CA server and a console, which use keys at the signer too.
fn manifest(signer: &Value) -> String {
    let ordering = format!("{{replicas: 1, ca: {{signer: {signer}}}}}");
    let more = format!(
        "  ca: {{server: {{}}, signer: {signer}}}\n  \
         console: {{tokens: [{{name: app, secretRef: {{name: app}}}}]}}\n  users: [{{name: leaver}}, "
    );
    SMALL.replace("{replicas: 1}", &ordering).replace("  users: [", &more)
}

async fn secrets(namespace: &Namespace) -> BTreeMap<String, BTreeMap<String, String>> {
    let mut all = BTreeMap::new();
    for secret in namespace.list("Secret").await.unwrap() {
        let name = secret["metadata"]["name"].as_str().unwrap();
        all.insert(name.to_owned(), namespace.secret(name).await.unwrap());
    }
    all
}

async fn leaves(namespace: &Namespace) -> Vec<Certificate> {
    let all = secrets(namespace).await;
    LEAVES.iter().map(|name| Certificate::from_pem(&all[*name]["cert.pem"]).unwrap()).collect()
}

/// The keys of the nodes, the administrators and all CAs that there were. No Secret has one of them.
async fn held_keys(namespace: &Namespace) -> Vec<PublicKey> {
    let all = secrets(namespace).await;
    let is_ca = |name: &str| name.trim_end_matches(['-', '1']).ends_with("ca");
    let cas = all.iter().filter(|(name, _)| is_ca(name) && *name != "vault-ca");
    let cas = cas.map(|(_, data)| Certificate::from_pem(&data["tls.crt"]).unwrap());
    let certificates = leaves(namespace).await.into_iter().chain(cas);
    let held = Vec::from_iter(certificates.map(|one| one.public_key().clone()));
    assert!(held.len() >= LEAVES.len() + 4);
    let private_key = |content: &String| match KeyReference::parse(content).unwrap() {
        Some(reference) => Some(reference.access.key),
        None => PrivateKey::from_pkcs8_pem(content).ok(),
    };
    let stored = Vec::from_iter(all.values().flat_map(BTreeMap::values).filter_map(private_key));
    assert!(stored.len() > held.len());
    assert!(stored.iter().all(|key| !held.contains(key.public_key())));
    held
}

/// All certificates of nodes and administrators are issued again for the same keys.
async fn renew(namespace: &Namespace) {
    let before = leaves(namespace).await;
    let set = async |certificates: Value| {
        let spec = json!({"spec": {"certificates": certificates}});
        namespace.patch("LedgerNetwork", "small", spec).await.unwrap();
    };
    set(json!({"duration": "20000h", "renewBefore": "10000h"})).await;
    let renewed = async || {
        let after = leaves(namespace).await;
        Ok(after.iter().all(|one| !before.contains(one)).then_some(after))
    };
    let after = namespace.until("the renewals", renewed).await.unwrap();
    assert!(
        after.iter().map(Certificate::public_key).eq(before.iter().map(Certificate::public_key))
    );
    namespace.wait_all_ready(READY).await.unwrap();
}

/// A manifest from before the signer is applied, and all keys are replaced.
async fn replace_keys_after_a_revert(namespace: &Namespace, signer: &Value) {
    let before = leaves(namespace).await;
    let set = async |signer: &Value| {
        let spec = json!({"spec": {"ca": {"signer": signer}}});
        namespace.patch("Organization", "org1", spec).await.unwrap();
    };
    set(&Value::Null).await;
    namespace.wait_reason("Organization", "org1", "SignerReady", "NotInSpec").await.unwrap();
    namespace.shell().unwrap().run("kubectl weft ca replace-keys").unwrap();
    for (kind, name) in GROUPS {
        namespace.wait_condition(kind, name, "RolledOver", "True", 3 * READY).await.unwrap();
    }
    set(signer).await;
    for (new, old) in leaves(namespace).await.iter().zip(&before) {
        assert_ne!(new.public_key(), old.public_key());
    }
}

/// Returns the keys of the writes that were acknowledged meanwhile.
async fn renew_and_replace(namespace: &Namespace, signer: &Value) -> Vec<String> {
    let change = async {
        renew(namespace).await;
        replace_keys_after_a_revert(namespace, signer).await;
    };
    let connect = async |_| namespace.gateway("org1", "user1", CHANNEL).await;
    let pace = Pace { clients: 1, pause: Duration::from_millis(300) };
    let ((), written) = Persistent::during(pace, connect, change).await.unwrap();
    namespace.wait_all_ready(READY).await.unwrap();
    let shell = namespace.shell().unwrap();
    shell.run("kubectl weft invoke --user admin Put by admin").unwrap();
    let refused = shell.output("kubectl weft identity export org1 admin --out admin").unwrap_err();
    assert!(format!("{refused:#}").contains("cannot be exported"), "{refused:#}");
    written.keys
}

/// Its signer outlives it until then.
async fn sign_the_removal_of_a_deleted_member(namespace: &Namespace, signer: &Value) {
    let members = async |names: &[&str]| {
        let spec = json!({"spec": {"organizations": names}});
        namespace.patch("Channel", CHANNEL, spec).await.unwrap();
    };
    let spec = json!({"networkRef": "small", "mspId": "Org2MSP", "peers": {"replicas": 0},
        "deletionPolicy": "Retain", "ca": {"signer": signer}});
    apply(namespace, "Organization", "org2", spec).await;
    members(&["org1", "org2"]).await;
    let has_joined = async || {
        let status = namespace.get("Channel", CHANNEL).await?["status"].to_string();
        Ok(status.contains("org2-ca").then_some(()))
    };
    namespace.until("org2 on the ledger", has_joined).await.unwrap();
    let shell = namespace.shell().unwrap();
    shell.run("kubectl delete organization org2 --cascade=foreground").unwrap();
    members(&["org1"]).await;
    namespace.until_gone("Service", "org2-signer").await.unwrap();
    namespace.wait_all_ready(READY).await.unwrap();
}

async fn start(namespace: &Namespace, signer: &Value) {
    namespace.apply(&format!("{CONSOLE_TOKEN}\n---{}", manifest(signer))).await.unwrap();
    namespace.wait_all_ready(READY).await.unwrap();
    namespace.wait_condition("Organization", "org1", "ConsoleReady", "True", READY).await.unwrap();
    held_keys(namespace).await;
}

async fn back_up(namespace: &Namespace, stores: &Stores) {
    namespace.apply(SECRETS).await.unwrap();
    let spec = json!({"networkRef": "small", "destination": stores.s3()});
    apply(namespace, "LedgerBackup", "last", spec).await;
    namespace.wait_ready("LedgerBackup", "last", READY).await.unwrap();
}

/// The Secrets of `found` then are those of the backup.
async fn restore(found: &Namespace, stores: &Stores, written: &[String]) {
    found.apply(&format!("{CONSOLE_TOKEN}\n---{SECRETS}")).await.unwrap();
    let spec = json!({"ordering": {"replicas": 1}, "restoreFrom": {"destination": stores.s3()}});
    apply(found, "LedgerNetwork", "small", spec).await;
    found.wait_reason("LedgerNetwork", "small", "Restored", "Restored").await.unwrap();
    found.wait_all_ready(READY).await.unwrap();
    let gateway = found.gateway("org1", "user1", CHANNEL).await.unwrap();
    assert_all_there(&gateway, written).await.unwrap();
    found.put("org1", "goes on").await.unwrap();
}

/// A server for development, in a namespace of its own.
struct Vault(Namespace);

impl Vault {
    async fn start(beside: &Namespace) -> Vault {
        let vault = Vault(Namespace::new(beside.cluster(), "vault").await.unwrap());
        vault.0.apply(include_str!("signer/vault.yaml")).await.unwrap();
        vault.0.pod_ready("vault").await.unwrap();
        let manual =
            std::fs::read_to_string(page::checkout().join("docs/operate/keys.md")).unwrap();
        let policy = manual.split("```hcl\n").nth(1).unwrap().split("```").next().unwrap();
        vault.run(&format!(
            "vault secrets enable transit; vault policy write weft - <<E\n{policy}\nE"
        ));
        vault
    }

    fn run(&self, script: &str) -> String {
        let exec = ["-n", self.0.name(), "exec", "-i", "vault", "--", "/bin/busybox", "sh", "-e"];
        self.0.cluster().kubectl(&exec, script).unwrap()
    }

    fn signer(&self) -> Value {
        json!({"vault": {"address": format!("https://vault.{}.svc:8200", self.0.name()),
            "tokenSecretRef": {"name": "vault-token"}, "caSecretRef": {"name": "vault-ca"}}})
    }

    async fn admit(&self, namespace: &Namespace) {
        let token = self.run("vault token create -policy=weft -field=token");
        let ca = self.run("busybox cat $VAULT_CACERT");
        for (name, data) in
            [("vault-token", json!({"token": token})), ("vault-ca", json!({"ca.crt": ca}))]
        {
            let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data});
            namespace.apply_one(&secret).await.unwrap();
        }
    }

    /// It has generated them all, and none can be exported.
    fn keys(&self) -> Vec<PublicKey> {
        let all = self.run(
            "for key in $(vault list transit/keys | busybox tail -n +3); do
                 vault read -format=json transit/keys/$key; done",
        );
        let read = |key: serde_json::Result<Value>| {
            let key = key.unwrap()["data"].take();
            assert_eq!([&key["exportable"], &key["imported_key"]], [false, false]);
            PublicKey::from_spki_pem(key["keys"]["1"]["public_key"].as_str().unwrap()).unwrap()
        };
        serde_json::Deserializer::from_str(&all).into_iter().map(read).collect()
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_network_with_keys_in_vault_outlasts_an_outage_renews_and_is_restored() {
    let Fixture { namespace, .. } = Fixture::empty("transit").await.unwrap();
    let vault = Vault::start(&namespace).await;
    let signer = vault.signer();
    vault.admit(&namespace).await;
    start(&namespace, &signer).await;
    // Each signer may have one more for its checks.
    assert!((8..=10).contains(&vault.keys().len()));
    let export = "export VAULT_TOKEN=$(vault token create -policy=weft -field=token) \
        KEY=$(vault list transit/keys | busybox tail -n 1)
        vault write transit/keys/$KEY/config exportable=true 2>&1 || true";
    assert!(vault.run(export).contains("permission denied"));
    let org1 = Group::Organization("org1".to_owned());
    let leaver = namespace.user(&org1, "leaver").await.unwrap().signer().unwrap();

    vault.run("kill -STOP $(busybox cat /tmp/pid)");
    for (kind, name) in GROUPS {
        let said = namespace.wait_reason(kind, name, "SignerReady", "Unavailable").await.unwrap();
        assert!(said.contains("failed to use Vault at"), "{said}");
    }
    let gateway = namespace.gateway("org1", "user1", CHANNEL).await.unwrap();
    gateway.submit(Call::new("asset", "Put", ["during", "the outage"])).await.unwrap_err();
    // A user is removed, and the manifest is reverted before any CA can sign.
    let users = async |users: Value| {
        namespace.patch("Organization", "org1", json!({"spec": {"users": users}})).await.unwrap();
    };
    users(json!([{"name": "user1"}])).await;
    namespace.until_gone("Secret", "org1-user-leaver").await.unwrap();
    users(json!([{"name": "user1"}, {"name": "leaver"}])).await;
    vault.run("kill -CONT $(busybox cat /tmp/pid)");
    for (kind, name) in GROUPS {
        namespace.wait_reason(kind, name, "SignerReady", "Signing").await.unwrap();
    }
    namespace.wait_all_ready(READY).await.unwrap();
    until_refused(&namespace, &leaver).await;
    namespace.put("org1", "after the outage").await.unwrap();

    sign_the_removal_of_a_deleted_member(&namespace, &signer).await;
    let written = renew_and_replace(&namespace, &signer).await;
    let stores = Stores::start(namespace.cluster()).await.unwrap();
    back_up(&namespace, &stores).await;
    let found = Namespace::new(namespace.cluster(), "found").await.unwrap();
    namespace.delete_whole().await.unwrap();
    vault.admit(&found).await;
    restore(&found, &stores, &written).await;
    let generated = vault.keys();
    assert!(held_keys(&found).await.iter().all(|key| generated.contains(key)));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_network_with_keys_in_a_token_renews_and_is_restored() {
    const TOKEN: &str = include_str!("signer/token.yaml");
    let Fixture { namespace, .. } = Fixture::empty("token").await.unwrap();
    namespace.apply(TOKEN).await.unwrap();
    namespace.apply(include_str!("signer/initialize.yaml")).await.unwrap();
    let shell = namespace.shell().unwrap();
    shell
        .run("kubectl wait pod/initialize --for=jsonpath={.status.phase}=Succeeded --timeout=2m")
        .unwrap();
    let signer = json!({"replicas": 1, "image": "keys:e2e",
        "pkcs11": {"module": "/usr/lib/softhsm/libsofthsm2.so", "token": "weft", "pinSecretRef": {"name": "pin"}},
        "pod": {"volumes": [{"name": "tokens", "persistentVolumeClaim": {"claimName": "tokens"}}],
            "volumeMounts": [{"name": "tokens", "mountPath": "/tokens"}]}});
    start(&namespace, &signer).await;
    let written = renew_and_replace(&namespace, &signer).await;
    let stores = Stores::start(namespace.cluster()).await.unwrap();
    back_up(&namespace, &stores).await;

    // Only the token's own volume outlives the namespace.
    let volume = shell.output("kubectl get pvc tokens -o jsonpath={.spec.volumeName}").unwrap();
    let found = Namespace::new(namespace.cluster(), "found").await.unwrap();
    let patch = |spec: Value| {
        let patch = json!({"spec": spec}).to_string();
        found
            .cluster()
            .kubectl(&["patch", "pv", &volume, "--type=merge", "-p", &patch], "")
            .unwrap();
    };
    patch(json!({"persistentVolumeReclaimPolicy": "Retain"}));
    namespace.delete_whole().await.unwrap();
    patch(json!({"claimRef": null}));
    let bound = TOKEN.replace("  accessModes", &format!("  volumeName: {volume}\n  accessModes"));
    found.apply(&bound).await.unwrap();
    restore(&found, &stores, &written).await;
    patch(json!({"persistentVolumeReclaimPolicy": "Delete"}));
    held_keys(&found).await;
}
