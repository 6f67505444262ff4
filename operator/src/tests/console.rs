//! The objects of an organization's console.

use std::collections::BTreeSet;
use std::path::Path;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::{ConfigMap, PodTemplateSpec};
use prost::Message as _;
use serde_json::{Value, json};
use weft_api::ChannelUpdate;
use weft_apiserver::{ApiServer, normal};
use weft_model::console::Settings;
use weft_objects::names::key;
use weft_objects::resources::restricted::template_violations;
use weft_protos::common::{ConfigSignature, ConfigUpdateEnvelope};

use super::operator::{NAMESPACE, Operator, start_pods};
use super::refusals::{message, settled};
use super::runs::{SMALL, bring_about, condition};
use super::shared::set_up;
use crate::controllers::triggers::{self, Seen, Target};

pub(super) const CONSOLE: &str = "org1-console";
const UPDATES: &str = "org1-console-updates";
const CLAIM: &str = "PersistentVolumeClaim";
pub(super) const READY: &str = "ConsoleReady";

fn put_secret(server: &ApiServer, name: &str, keys: &[&str]) {
    let data: Value = keys.iter().map(|key| (*key, "")).collect();
    let secret =
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "data": data});
    server.put(&secret, NAMESPACE);
}

pub(super) async fn edit(server: &ApiServer, change: impl FnOnce(&mut Value)) {
    server.edit("Organization", NAMESPACE, "org1", |one| change(&mut one["spec"]));
    settled(server).await;
    start_pods(server);
    settled(server).await;
}

async fn without_console() -> ApiServer {
    set_up("an organization with users", make_users).await
}

async fn make_users(server: &ApiServer) {
    put_secret(server, "ci", &["token", "other"]);
    let users = "mspId: Org1MSP, users: [{name: app}, {name: bystander}]";
    bring_about(server, &SMALL.replace("mspId: Org1MSP", users), None).await;
}

fn console() -> Value {
    let role = json!({
        "name": "ci", "tokens": ["ci"], "channels": ["*"], "allow": ["Submit"], "identity": "app",
    });
    json!({"tokens": [{"name": "ci", "secretRef": {"name": "ci"}}], "roles": [role]})
}

pub(super) async fn running() -> ApiServer {
    set_up("a console", async |server| {
        make_users(server).await;
        edit(server, |spec| spec["console"] = console()).await;
    })
    .await
}

pub(super) fn get(server: &ApiServer, kind: &str, name: &str) -> Value {
    server.object(kind, NAMESPACE, name).unwrap_or_else(|| panic!("no {kind} {name}"))
}

pub(super) fn template(server: &ApiServer) -> Value {
    get(server, "StatefulSet", CONSOLE)["spec"]["template"].take()
}

fn text(server: &ApiServer, map: &str, key: &str) -> String {
    get(server, "ConfigMap", map)["data"][key].as_str().unwrap().to_owned()
}

fn settings(server: &ApiServer) -> Settings {
    serde_yaml::from_str(&text(server, CONSOLE, key::CONSOLE_SETTINGS)).unwrap()
}

fn profile(server: &ApiServer) -> Value {
    serde_json::from_str(&text(server, "org1-console-profile", key::PROFILE)).unwrap()
}

pub(super) fn reason(server: &ApiServer) -> String {
    condition(server, "Organization", "org1", READY).1
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The paths of the keys of Secrets in the container.
fn mounted(server: &ApiServer) -> BTreeSet<String> {
    let pod = &template(server)["spec"];
    let mut paths = BTreeSet::new();
    for (volume, mount) in
        list(&pod["volumes"]).iter().zip(list(&pod["containers"][0]["volumeMounts"]))
    {
        assert_eq!(mount["name"], volume["name"]);
        assert_eq!(mount.get("subPath"), None);
        for source in list(&volume["projected"]["sources"]) {
            let secret = get(server, "Secret", source["secret"]["name"].as_str().unwrap());
            for item in list(&source["secret"]["items"]) {
                assert!(secret["data"][item["key"].as_str().unwrap()].is_string(), "{item}");
                let directory = mount["mountPath"].as_str().unwrap();
                paths.insert(format!("{directory}/{}", item["path"].as_str().unwrap()));
            }
        }
    }
    paths
}

/// The paths of the keys of Secrets in the settings and the variables.
fn needed(server: &ApiServer) -> BTreeSet<String> {
    let mut text = text(server, CONSOLE, key::CONSOLE_SETTINGS);
    for variable in list(&template(server)["spec"]["containers"][0]["env"]) {
        text += &format!(" {}", variable["value"].as_str().unwrap());
    }
    let is_secret = |word: &&str| {
        ["identity", "issued", "secrets"]
            .iter()
            .any(|it| word.starts_with(&format!("/etc/weft/{it}/")))
    };
    text.split_whitespace().filter(is_secret).map(str::to_owned).collect()
}

#[tokio::test]
async fn a_console_runs_with_the_keys_that_it_needs_and_no_others() {
    let server = running().await;
    let address = message(&server, "Organization", "org1", READY);
    assert_eq!(address, "http://org1-console.ledgers.svc:7080");
    let settings = settings(&server);
    assert_eq!(settings.faults(), [""; 0]);
    assert_eq!(settings.listen.as_deref(), Some("0.0.0.0:7080"));
    assert!(settings.hosts.contains(&"org1-console.ledgers.svc".to_owned()));
    assert_eq!(settings.database.path.unwrap(), Path::new("/var/lib/weft/console.db"));
    let key = settings.identity.unwrap().key;
    assert_eq!(key, Path::new("/etc/weft/identity/org1-user-console/key.pem"));
    let reader = super::cas::certificate(&server, "org1-user-console", key::SIGN_CERT);
    assert_eq!(reader.subject_ous(), ["client"]);
    assert!(!template(&server).to_string().contains("org1-user-admin"));
    assert_eq!(mounted(&server), needed(&server));
    assert_eq!(
        mounted(&server).len(),
        10,
        "two identities, a token and the record of certificates"
    );

    let template = template(&server);
    let token = &template["spec"]["volumes"][5]["projected"]["sources"][0]["secret"];
    assert_eq!(token["optional"], true, "deleting its Secret revokes a token");
    assert_eq!(template["spec"]["automountServiceAccountToken"], false);
    assert_eq!(template["spec"]["containers"][0]["image"], "weft-operator:0.1.0");
    let typed: PodTemplateSpec = serde_json::from_value(template.clone()).unwrap();
    assert_eq!(template_violations(&typed), [""; 0]);

    let policy = &get(&server, "NetworkPolicy", "org1-console-orderers")["spec"];
    let own = get(&server, "NetworkPolicy", "basic-orderer");
    assert_eq!(policy["podSelector"], own["spec"]["podSelector"]);
    let from = json!([{"podSelector": {"matchLabels": template["metadata"]["labels"]}}]);
    let only_grpc = json!([{"from": from, "ports": [{"port": 7050, "protocol": "TCP"}]}]);
    assert_eq!(policy["ingress"], only_grpc, "at 8443 it could change the log level");
}

#[tokio::test]
async fn a_console_admits_scrapers_and_the_operator_as_a_peer_does() {
    let server = running().await;
    let rule = |policy: &str, port: u16| {
        let rules = get(&server, "NetworkPolicy", policy)["spec"]["ingress"].take();
        list(&rules).iter().find(|rule| rule["ports"][0]["port"] == port).unwrap().clone()
    };
    let container = &template(&server)["spec"]["containers"][0];
    for (name, port, variable) in [
        ("metrics", 9443, "WEFT_CONSOLE_METRICS_LISTEN"),
        ("backup", 7055, "WEFT_CONSOLE_BACKUP_LISTEN"),
    ] {
        assert_eq!(rule(CONSOLE, port), rule("org1-peer", port));
        let declared = json!({"name": name, "containerPort": port, "protocol": "TCP"});
        assert!(list(&container["ports"]).contains(&declared), "{name}");
        let listen = json!({"name": variable, "value": format!("0.0.0.0:{port}")});
        assert!(list(&container["env"]).contains(&listen), "{name}");
    }
    assert_eq!(settings(&server).metrics_listen, None, "a released image would refuse it");
}

#[tokio::test]
async fn two_replicas_are_spread_and_serve_while_one_is_replaced() {
    let server = without_console().await;
    put_secret(&server, "database", &["url"]);
    put_secret(&server, "client", &["tls.crt", "tls.key"]);
    edit(&server, |spec| {
        spec["console"] = console();
        spec["console"]["replicas"] = 2.into();
        spec["console"]["database"] =
            json!({"secretRef": {"name": "database"}, "tlsSecretRef": {"name": "client"}});
    })
    .await;
    let set = get(&server, "StatefulSet", CONSOLE);
    assert_eq!(set["spec"]["replicas"], 2);
    assert!(settings(&server).database.tls.is_some());
    assert_eq!(mounted(&server), needed(&server));
    let template = template(&server);
    assert_eq!(template_violations(&serde_json::from_value(template.clone()).unwrap()), [""; 0]);
    let pod = &template["spec"];
    let apart =
        &pod["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"];
    assert_eq!(apart[0]["podAffinityTerm"]["labelSelector"], set["spec"]["selector"]);
    let budget = &get(&server, "PodDisruptionBudget", CONSOLE)["spec"];
    assert_eq!(budget["selector"], set["spec"]["selector"]);
    assert_eq!(budget["maxUnavailable"], 1);
    let container = &pod["containers"][0];
    assert_eq!(container["lifecycle"], json!({"preStop": {"sleep": {"seconds": 5}}}));
    assert_eq!(pod["terminationGracePeriodSeconds"], 45);
    assert!(list(&container["env"]).contains(&json!({"name": "TMPDIR", "value": "/var/lib/weft"})));
    let writable = json!({"name": "data", "mountPath": "/var/lib/weft"});
    assert!(list(&container["volumeMounts"]).contains(&writable));
    assert!(list(&pod["volumes"]).contains(&json!({"name": "data", "emptyDir": {}})));

    let report = async |ready: u32, updated: u32| {
        let status = json!({"observedGeneration": set["metadata"]["generation"], "replicas": 2,
            "readyReplicas": ready, "updatedReplicas": updated});
        server.set_status("StatefulSet", NAMESPACE, CONSOLE, status);
        settled(&server).await;
        (reason(&server), message(&server, "Organization", "org1", READY))
    };
    let address = "http://org1-console.ledgers.svc:7080";
    assert_eq!(report(2, 2).await, ("Serving".to_owned(), address.to_owned()));
    let rolling = format!("{address}; of 2 pods, 1 ready and 1 up to date");
    assert_eq!(report(1, 1).await, ("Serving".to_owned(), rolling));
    assert_eq!(report(0, 2).await.0, "Starting");

    let mut second = get(&server, "Pod", "org1-console-0");
    second["metadata"] =
        json!({"name": "org1-console-1", "labels": template["metadata"]["labels"]});
    server.put(&second, NAMESPACE);
    let crashed = json!({"name": "console", "ready": false, "restartCount": 3, "image": "",
        "imageID": "", "lastState": {"terminated": {"exitCode": 1}}});
    server.set_status("Pod", NAMESPACE, "org1-console-1", json!({"containerStatuses": [crashed]}));
    assert_eq!(report(1, 1).await.0, "PodsNotRunning", "the new settings never take effect");
}

#[tokio::test]
async fn a_console_with_postgresql_has_no_volume() {
    let server = without_console().await;
    put_secret(&server, "all", &["url", "ca.crt", "tls.crt", "tls.key", "clientSecret", "other"]);
    let all = json!({"name": "all"});
    let console = json!({
        "url": "https://ledger.example", "user": "app", "tlsSecretRef": all, "image": "own:1",
        "database": {"secretRef": all, "caSecretRef": all},
        "oidc": {
            "issuer": "https://id.example", "clientId": "console", "clientSecretRef": all,
            "caSecretRef": all,
        },
        "webhooks": {"allow": ["https://hooks.example/weft"], "caSecretRef": all},
        "limits": {"streams": 7},
    });
    edit(&server, |spec| spec["console"] = console).await;
    assert_eq!(server.object(CLAIM, NAMESPACE, CONSOLE), None);
    let template = template(&server);
    assert!(!template.to_string().contains("persistentVolumeClaim"));
    assert!(!template.to_string().contains("org1-user-admin"));
    let container = &template["spec"]["containers"][0];
    assert_eq!(container["image"], "own:1");
    assert_eq!(container["readinessProbe"]["httpGet"]["scheme"], "HTTPS");
    assert_eq!(mounted(&server), needed(&server));
    assert_eq!(mounted(&server).len(), 10, "one identity, five keys and the record");
    let settings = settings(&server);
    assert_eq!(settings.faults(), [""; 0]);
    assert_eq!(settings.limits.streams, 7);
    assert_eq!(settings.webhooks.allow, ["https://hooks.example/weft"]);
}

#[tokio::test]
async fn a_console_restarts_for_its_settings_and_not_for_its_profile() {
    let server = running().await;
    let before = template(&server);
    let orderer = json!({
        "url": "grpcs://basic-orderer-0.ledgers.svc:7050",
        "tlsCACerts": {"pem": text(&server, "basic-orderer-msp", key::TLS_CA_CERTS)},
    });
    assert_eq!(profile(&server)["orderers"], json!({"basic-orderer-0": orderer}));

    edit(&server, |spec| {
        spec["peers"]["replicas"] = 2.into();
        spec["ca"] = json!({"rollover": {"generation": 1}});
    })
    .await;
    let profile = profile(&server);
    assert_eq!(profile["client"]["organization"], "org1");
    let organization = json!({"mspid": "Org1MSP", "peers": ["org1-peer-0", "org1-peer-1"]});
    assert_eq!(profile["organizations"]["org1"], organization);
    let roots = text(&server, "org1-msp", key::TLS_CA_CERTS);
    assert_eq!(roots.matches("BEGIN CERTIFICATE").count(), 2);
    let peer = json!({"url": "grpcs://org1-peer-1.ledgers.svc:7051", "tlsCACerts": {"pem": roots}});
    assert_eq!(profile["peers"]["org1-peer-1"], peer);
    assert_eq!(template(&server), before);

    edit(&server, |spec| spec["console"]["roles"][0]["channels"] = json!(["supply"])).await;
    assert_ne!(template(&server), before);
}

#[tokio::test]
async fn a_console_gets_no_secret_of_the_operator_and_stops_with_its_network() {
    let server = running().await;
    let before = template(&server);
    for (secret, expected) in [("absent", "SecretMissing"), ("basic-orderer-ca", "InvalidSpec")] {
        edit(&server, |spec| spec["console"]["tlsSecretRef"] = json!({"name": secret})).await;
        assert_eq!(reason(&server), expected);
        assert_eq!(template(&server), before);
        assert_eq!(settings(&server).tls, None);
        assert_eq!(condition(&server, "Organization", "org1", "Ready").0, "True");
    }
    let hibernate = async |on: bool| {
        server
            .edit("LedgerNetwork", NAMESPACE, "basic", |one| one["spec"]["hibernate"] = on.into());
        settled(&server).await;
        get(&server, "StatefulSet", CONSOLE)["spec"]["replicas"].take()
    };
    assert_eq!(hibernate(true).await, 0);
    assert_eq!(hibernate(false).await, 0, "it does not start with that Secret");
    edit(&server, |spec| spec["console"] = console()).await;
    assert_eq!(reason(&server), "Serving");
}

#[tokio::test]
async fn a_removed_console_leaves_its_volume_unless_the_policy_is_delete() {
    let server = without_console().await;
    let names = || normal::objects(&server).into_keys().filter(|name| name.contains(CONSOLE));
    let remove = |spec: &mut Value| drop(spec.as_object_mut().unwrap().remove("console"));
    assert_eq!(names().count(), 0);
    edit(&server, |spec| spec["console"] = console()).await;
    let size = || get(&server, CLAIM, CONSOLE)["spec"]["resources"]["requests"]["storage"].take();
    assert_eq!(size(), "10Gi");
    edit(&server, |spec| spec["console"]["storage"] = json!({"size": "20Gi"})).await;
    assert_eq!(size(), "20Gi");

    edit(&server, remove).await;
    // Kubernetes deletes the pod with its StatefulSet.
    server.delete("Pod", NAMESPACE, "org1-console-0");
    assert_eq!(names().count(), 1, "{:?}", names().collect::<Vec<_>>());
    assert_eq!(get(&server, CLAIM, CONSOLE)["metadata"].get("ownerReferences"), None);
    assert!(!get(&server, "Organization", "org1")["status"].to_string().contains(READY));

    edit(&server, |spec| spec["deletionPolicy"] = "Delete".into()).await;
    assert_eq!(size(), "20Gi");
    edit(&server, |spec| spec["console"] = console()).await;
    edit(&server, remove).await;
    assert_eq!(server.object(CLAIM, NAMESPACE, CONSOLE), None);

    edit(&server, |spec| spec["console"] = console()).await;
    server.delete("Organization", NAMESPACE, "org1");
    settled(&server).await;
    assert_eq!(server.object(CLAIM, NAMESPACE, CONSOLE), None);
}

fn signature(of: &'static str) -> ConfigSignature {
    ConfigSignature { signature_header: of.into(), signature: of.into() }
}

fn put_update(server: &ApiServer, name: &str, channel: &str, size: usize) {
    let spec = json!({
        "channelRef": channel, "update": ByteString(vec![1; size]),
        "signatures": [ByteString(signature("first").encode_to_vec())],
    });
    let update = json!({
        "apiVersion": "weft.dev/v1alpha1", "kind": "ChannelUpdate", "metadata": {"name": name},
        "spec": spec,
    });
    server.put(&update, NAMESPACE);
}

fn set_ready(server: &ApiServer, name: &str, status: &str, reason: &str) {
    let ready = json!({
        "type": "Ready", "status": status, "reason": reason, "message": "",
        "lastTransitionTime": "2027-01-01T00:00:00Z",
    });
    let signatures = ["first", "second"].map(|of| ByteString(signature(of).encode_to_vec()));
    let status = json!({"conditions": [ready], "signatures": signatures});
    server.set_status("ChannelUpdate", NAMESPACE, name, status);
}

#[tokio::test]
async fn a_console_has_the_pending_updates_of_its_channels() {
    let server = running().await;
    let before = template(&server);
    let files = async || {
        settled(&server).await;
        let map: ConfigMap = serde_json::from_value(get(&server, "ConfigMap", UPDATES)).unwrap();
        map.binary_data.unwrap_or_default()
    };
    put_update(&server, "open", "supply", 3);
    put_update(&server, "foreign", "other", 3);
    put_update(&server, "large", "supply", 500_000);
    put_update(&server, "larger", "supply", 600_000);
    set_ready(&server, "open", "False", "SignaturesNeeded");
    let found = files().await;
    assert_eq!(found.keys().collect::<Vec<_>>(), ["large", "open"]);
    let envelope = ConfigUpdateEnvelope::decode(&*found["open"].0).unwrap();
    assert_eq!(envelope.config_update, [1; 3][..]);
    assert_eq!(envelope.signatures, ["first", "second"].map(signature));
    let text = message(&server, "Organization", "org1", READY);
    assert!(text.ends_with("no room to show ChannelUpdate larger"), "{text}");

    set_ready(&server, "large", "False", "Outdated");
    assert_eq!(files().await.keys().collect::<Vec<_>>(), ["larger", "open"]);
    set_ready(&server, "open", "True", "Ready");
    assert_eq!(files().await.keys().collect::<Vec<_>>(), ["larger"]);
    server.delete("ChannelUpdate", NAMESPACE, "larger");
    assert!(files().await.is_empty());
    assert_eq!(template(&server), before);
}

#[tokio::test]
async fn updates_and_the_orderers_cas_reconcile_an_organization_with_a_console() {
    let server = without_console().await;
    put_update(&server, "open", "supply", 3);
    let update: ChannelUpdate =
        serde_json::from_value(get(&server, "ChannelUpdate", "open")).unwrap();
    let msp: ConfigMap =
        serde_json::from_value(get(&server, "ConfigMap", "basic-orderer-msp")).unwrap();
    let triggered = async || {
        let operator = Operator::start(&server).await;
        let stores = &operator.context.stores;
        [
            triggers::of_update(&update, stores, &mut Seen::default()),
            triggers::of_part(&msp, stores),
        ]
        .map(|targets| targets.contains(&Target::Organization("org1".to_owned())))
    };
    assert_eq!(triggered().await, [false; 2]);
    edit(&server, |spec| spec["console"] = console()).await;
    assert_eq!(triggered().await, [true; 2]);
}

#[tokio::test]
async fn the_console_and_the_ca_server_take_the_peers_limit_of_key_tables() {
    let server = running().await;
    let variable = json!({"name": "WEFT_LIMITS_KEY_TABLES", "value": "0"});
    let has_variable =
        || list(&template(&server)["spec"]["containers"][0]["env"]).contains(&variable);
    assert!(!has_variable());
    edit(&server, |spec| {
        spec["peers"]["node"]["config"] = json!({"limits.keyTables": "0"});
        spec["ca"]["server"] = json!({});
    })
    .await;
    assert!(has_variable());
    assert!(text(&server, "org1-ca-server", key::SETTINGS).contains("keyTables: 0"));
}
