//! Owners that share no key and no API server: they exchange bundles, a genesis block and ChannelUpdates,
//! and reach each other at ports of their machines, load balancers or a Gateway.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use kube::api::{Patch, PatchParams};
use serde_json::{Value, json};
use weft_client::{Call, Connection, Gateway};
use weft_e2e::cluster::fixture::{BASIC, CHANNEL, READY, SMALL};
use weft_e2e::cluster::load::ClusterLoad;
use weft_e2e::cluster::namespace::documents;
use weft_e2e::cluster::stores::SECRETS;
use weft_e2e::cluster::{Cluster, Fixture, Namespace, Operator, Stores};
use weft_objects::names::{self, Group, annotation, label};
use weft_types::ChannelId;

const PARTNER: &str = include_str!("../../examples/cluster/partner.yaml");
const SCHEDULE: &str = include_str!("../../examples/cluster/backup.yaml");
const RESTORE: &str = include_str!("../../examples/cluster/restore.yaml");
const EDGE: &str = include_str!("support/edge.yaml");
const GATEWAY_API: &str = "sigs.k8s.io/gateway-api@v1.5.1";

/// What a firewall between two clusters would let through.
const BORDER: &str = "
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: border}
spec:
  podSelector: {}
  policyTypes: [Egress]
  egress:
    - to: [{podSelector: {}}]
    - ports: [{port: 7050}, {port: 7051}, {port: 30000, endPort: 32767}, {port: 53}, {port: 53, protocol: UDP}]
";

/// The network that the example joins, with more organizations of its own.
async fn host(name: &str, more: &[&str]) -> Namespace {
    let mut all = documents(&SMALL.replace("small", BASIC)).unwrap();
    all[0]["spec"]["node"] = json!({"service": {"type": "NodePort", "perNode": true}});
    for name in more {
        let mut org = all[1].clone();
        (org["metadata"]["name"], org["spec"]["mspId"]) =
            (json!(name), json!(format!("{name}MSP")));
        all[2]["spec"]["organizations"].as_array_mut().unwrap().push(json!(name));
        all.push(org);
    }
    let manifest: Vec<String> = all.iter().map(Value::to_string).collect();
    Fixture::own(name, &manifest.join("\n---\n")).await.unwrap().namespace
}

async fn elsewhere(name: &str) -> Namespace {
    let cluster = Cluster::other().await.unwrap();
    Operator::ensure(&cluster).await.unwrap();
    Namespace::new(&cluster, name).await.unwrap()
}

/// Copies what a ConfigMap has, once it is there.
async fn copy(from: &Namespace, name: &str, to: &Namespace, metadata: Value) {
    let found =
        from.until(name, async || from.get("ConfigMap", name).await.map(Some)).await.unwrap();
    let [data, binary] =
        ["data", "binaryData"].map(|field| found.get(field).cloned().unwrap_or(json!({})));
    to.apply_one(&json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data, "binaryData": binary})).await.unwrap();
}

async fn give_bundle(from: &Namespace, holder: &str, to: &Namespace, name: &str) {
    copy(from, &format!("{holder}-msp"), to, json!({"name": format!("{name}-bundle")})).await;
}

async fn give_genesis(from: &Namespace, to: &Namespace) {
    copy(
        from,
        &names::genesis(CHANNEL),
        to,
        json!({"name": "first-block", "labels": {label::CHANNEL_GENESIS: CHANNEL}}),
    )
    .await;
}

/// Describes an organization of `from` in `to`.
async fn introduce(from: &Namespace, org: &str, to: &Namespace) {
    give_bundle(from, org, to, org).await;
    let mut object = documents(PARTNER).unwrap().swap_remove(2);
    object["metadata"]["name"] = org.into();
    object["spec"]["mspId"] = from.get("Organization", org).await.unwrap()["spec"]["mspId"].clone();
    object["spec"]["external"] = json!({"bundleRef": {"name": format!("{org}-bundle")},
        "anchorPeers": [format!("{org}-peer-0.{}.svc:7051", from.name())]});
    to.apply_one(&object).await.unwrap();
}

/// The first port of a Service at the machines, once it is there.
async fn node_port(namespace: &Namespace, name: &str) -> String {
    let service = namespace
        .until(name, async || namespace.get("Service", name).await.map(Some))
        .await
        .unwrap();
    format!(
        "{}:{}",
        namespace.cluster().address().unwrap(),
        service["spec"]["ports"][0]["nodePort"]
    )
}

/// The entry of `spec.addresses` for a node, as its network exposes it.
async fn way(to: &Namespace, node: &str) -> Value {
    let (from, access) = (names::service_host(node, to.name()), format!("{node}-access"));
    let exposed = to.get("LedgerNetwork", BASIC).await.unwrap()["spec"]["node"]["service"].take();
    if exposed["gateway"].is_object() {
        return json!({"from": from, "to": node_port(to, "edge").await});
    }
    if exposed["type"] != "LoadBalancer" {
        return json!({"from": from, "to": node_port(to, &access).await});
    }
    // In place of a cloud: kube-proxy serves the address that a Service is given, here a machine's.
    let machine = to.cluster().address().unwrap();
    let given = Patch::Merge(json!({"status": {"loadBalancer": {"ingress": [{"ip": machine}]}}}));
    let give = async || {
        Ok(Some(to.api("Service").patch_status(&access, &PatchParams::default(), &given).await?))
    };
    to.until(&access, give).await.unwrap();
    // Callers insist that the certificate names it.
    json!({"from": from, "to": machine, "moved": true})
}

/// Has the nodes of `caller` dial these from outside.
async fn route(caller: &Namespace, to: &Namespace, nodes: &[&str]) {
    let mut addresses = Vec::new();
    for node in nodes {
        addresses.push(way(to, node).await);
    }
    caller.patch("LedgerNetwork", BASIC, json!({"spec": {"addresses": addresses}})).await.unwrap();
}

async fn members(namespace: &Namespace, names: &[&str]) {
    namespace.patch("Channel", CHANNEL, json!({"spec": {"organizations": names}})).await.unwrap();
}

/// The partner becomes a member beside the host's organizations, and both write.
async fn join(host: &Namespace, orgs: &[&str], partner: &Namespace, manifest: &str) {
    host.put("org1", "early").await.unwrap();
    give_bundle(host, "basic-orderer", partner, "basic-orderer").await;
    give_genesis(host, partner).await;
    partner.apply(&manifest.replace(".ledger.", &format!(".{}.", host.name()))).await.unwrap();
    let peers: Vec<String> = orgs.iter().map(|org| format!("{org}-peer-0")).collect();
    let nodes: Vec<&str> = peers.iter().map(String::as_str).chain(["basic-orderer-0"]).collect();
    route(partner, host, &nodes).await;
    route(host, partner, &["partner-peer-0"]).await;
    for org in orgs {
        introduce(host, org, partner).await;
    }
    introduce(partner, "partner", host).await;
    for namespace in [host, partner] {
        members(namespace, &[orgs, &["partner"]].concat()).await;
    }
    for namespace in [host, partner] {
        namespace.wait_all_ready(READY).await.unwrap();
    }
    partner.has("partner", "early").await.unwrap();
    partner.put("partner", "theirs").await.unwrap();
    host.has("org1", "theirs").await.unwrap();
    host.put("org1", "ours").await.unwrap();
}

/// Carries the update that waits at the host to the partner. Returns its name and what it changes.
async fn carry(host: &Namespace, partner: &Namespace) -> (String, String) {
    let said =
        host.wait_reason("Channel", CHANNEL, "ConfigInSync", "SignaturesNeeded").await.unwrap();
    let name = said.rsplit(' ').next().unwrap();
    host.wait_reason("ChannelUpdate", name, "Ready", "SignaturesNeeded").await.unwrap();
    let file = host
        .shell()
        .unwrap()
        .output(&format!("kubectl weft channel export-update {name}"))
        .unwrap();
    // An approval that the file brings along counts for nothing.
    let mut object = documents(&file).unwrap().swap_remove(0);
    object["metadata"]["labels"] = json!({"approve.weft.dev/partner": "true"});
    partner.kubectl_apply(&object.to_string()).unwrap();
    partner.wait_reason("ChannelUpdate", name, "Ready", "SignaturesNeeded").await.unwrap();
    let status = partner.get("ChannelUpdate", name).await.unwrap()["status"].clone();
    assert_eq!(status["missing"], json!(["PartnerMSP"]), "{status}");
    assert!(status["signed"].as_array().unwrap().contains(&json!("Org1MSP")), "{status}");
    (name.to_owned(), status["changes"].to_string())
}

/// The id of the proposal that waits for an organization, once its operator has read one.
async fn awaited(namespace: &Namespace, msp_id: &str) -> String {
    let read = async || {
        let first = namespace.get("Channel", CHANNEL).await?["status"]["proposals"][0].clone();
        let waits = first["awaited"].as_array().is_some_and(|all| all.contains(&json!(msp_id)));
        Ok(first["id"].as_str().filter(|_| waits).map(str::to_owned))
    };
    namespace.until("a proposal that waits here", read).await.unwrap()
}

/// Decides on the partner's removal, which a manifest alone never proposes.
async fn remove_partner(host: &Namespace, staying: &[&str]) {
    members(host, staying).await;
    host.shell().unwrap().run("kubectl weft member remove PartnerMSP --yes").unwrap();
}

/// The host goes on, and the partner neither writes nor reads what comes later.
async fn is_out(host: &Namespace, partner: &Namespace) {
    host.wait_all_ready(READY).await.unwrap();
    host.put("org1", "without").await.unwrap();
    println!(
        "{}",
        partner.wait_condition("Channel", CHANNEL, "ConfigInSync", "False", READY).await.unwrap()
    );
    let gateway = partner.gateway_of("partner", 0, "user1", CHANNEL).await.unwrap();
    assert!(gateway.submit(Call::new("asset", "Put", ["outside", "v"])).await.is_err());
    assert!(
        gateway
            .evaluate(Call::new("asset", "Get", ["without"]))
            .await
            .ok()
            .is_none_or(|value| value != "without")
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_partner_in_another_cluster_joins_signs_and_leaves() {
    let (host, partner) = (host("host", &[]).await, elsewhere("partner").await);
    join(&host, &["org1"], &partner, PARTNER).await;
    let shell = partner.shell().unwrap();

    let acl = json!({"spec": {"acls": {"qscc/GetChainInfo": "/Channel/Application/Writers"}}});
    host.patch("Channel", CHANNEL, acl).await.unwrap();
    let (name, changes) = carry(&host, &partner).await;
    assert!(changes.contains("qscc/GetChainInfo"), "{changes}");
    let id = awaited(&partner, "PartnerMSP").await;
    let update = host.get("ChannelUpdate", &name).await.unwrap();
    assert_eq!(update["metadata"]["annotations"][annotation::PROPOSAL], id);
    shell.run(&format!("kubectl weft approve {name} --org partner")).unwrap();
    partner.wait_ready("ChannelUpdate", &name, READY).await.unwrap();
    host.wait_ready("Channel", CHANNEL, READY).await.unwrap();
    host.until_gone("ChannelUpdate", &name).await.unwrap();
    let said = partner.wait_reason("Channel", CHANNEL, "ManifestCurrent", "Behind").await.unwrap();
    assert!(said.contains("qscc/GetChainInfo"), "{said}");

    // A new version takes both, and neither has the other's key.
    let version = json!({"spec": {"version": "2.0"}});
    host.patch("Chaincode", "asset", version.clone()).await.unwrap();
    host.wait_reason("Chaincode", "asset", "Committed", "ApprovalsNeeded").await.unwrap();
    partner.patch("Chaincode", "asset", version).await.unwrap();
    for namespace in [&host, &partner] {
        namespace.wait_all_ready(READY).await.unwrap();
    }
    partner.put("partner", "second").await.unwrap();

    remove_partner(&host, &["org1"]).await;
    let (name, changes) = carry(&host, &partner).await;
    assert!(changes.contains("PartnerMSP"), "{changes}");
    let uid = partner.get("ChannelUpdate", &name).await.unwrap()["metadata"]["uid"].clone();
    shell
        .run(&format!(
            "kubectl label --overwrite channelupdate {name} approve.weft.dev/partner={uid}"
        ))
        .unwrap();
    is_out(&host, &partner).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn owners_meet_through_load_balancers_and_a_gateway() {
    let (host, partner) = (host("balanced", &[]).await, elsewhere("gated").await);
    let balanced = json!({"spec": {"node": {"service": {"type": "LoadBalancer"}}}});
    host.patch("LedgerNetwork", BASIC, balanced).await.unwrap();
    let kinds = format!("$(go mod download -json {GATEWAY_API} | jq -r .Dir)/config/crd/standard");
    let install = format!(
        "kubectl apply --server-side -f {kinds}; kubectl wait --for=condition=Established crds --all"
    );
    partner.shell().unwrap().output(&install).unwrap();
    partner.kubectl_apply(&EDGE.replace("NAMESPACE", partner.name())).unwrap();
    let gated = PARTNER
        .replace("type: NodePort, perNode: true", "gateway: {name: edge, domain: example.com}");
    join(&host, &["org1"], &partner, &gated).await;
    partner.wait_reason("Organization", "partner", "RoutesReady", "Accepted").await.unwrap();

    // A client outside, by the public name of the group.
    let user = partner.user(&Group::Organization("partner".to_owned()), "user1").await.unwrap();
    let way = user
        .way_to(node_port(&partner, "edge").await, "partner-peer.example.com".to_owned())
        .unwrap();
    let gateway = Gateway::new(
        Connection::new(&way).unwrap(),
        ChannelId::new(CHANNEL).unwrap(),
        std::sync::Arc::new(user.signer().unwrap()),
    );
    // The Gateway learns of a ready pod a moment after Kubernetes does.
    let read = async || Ok(Some(gateway.evaluate(Call::new("asset", "Get", ["early"])).await?));
    partner.until("the route of the group", read).await.unwrap();
    gateway.submit(Call::new("asset", "Put", ["outside", "outside"])).await.unwrap();
    host.has("org1", "outside").await.unwrap();
}

/// No file is carried after the join.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_partner_revokes_a_user_by_itself_and_leaves_by_deleting_its_organization() {
    let host = host("staying", &[]).await;
    let partner = Namespace::new(host.cluster(), "leaving").await.unwrap();
    let with_eve = PARTNER.replace("[{name: user1}]", "[{name: user1}, {name: eve}]");
    join(&host, &["org1"], &partner, &with_eve).await;

    let eve = partner.gateway_of("partner", 0, "eve", CHANNEL).await.unwrap();
    eve.submit(Call::new("asset", "Put", ["eve", "before"])).await.unwrap();
    let sequence = async || {
        let status = host.get("Channel", CHANNEL).await.unwrap()["status"].take();
        status["configSequence"].as_u64().unwrap()
    };
    let before = sequence().await;
    partner.shell().unwrap().run("kubectl weft identity revoke partner eve").unwrap();
    let has_moved = async || Ok((sequence().await > before).then_some(()));
    host.until("the partner's revocation list", has_moved).await.unwrap();
    assert!(eve.submit(Call::new("asset", "Put", ["eve", "after"])).await.is_err());
    // The host's bundle of the partner is now out of date, and changes nothing.
    host.wait_all_ready(READY).await.unwrap();
    host.put("org1", "revoked").await.unwrap();

    partner.delete("Organization", "partner").await.unwrap();
    let decisions = json!([{"approve": awaited(&host, "Org1MSP").await}]);
    host.patch("Channel", CHANNEL, json!({"spec": {"decisions": decisions}})).await.unwrap();
    partner.until_gone("Organization", "partner").await.unwrap();
    host.wait_reason("Channel", CHANNEL, "ManifestCurrent", "Behind").await.unwrap();
    host.wait_all_ready(READY).await.unwrap();
    host.put("org1", "alone").await.unwrap();
}

/// Two of three are a majority. The namespaces of one cluster stand for two.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_partner_behind_a_border_is_expelled() {
    let host = host("majority", &["org2"]).await;
    let partner = Namespace::new(host.cluster(), "expelled").await.unwrap();
    for namespace in [&host, &partner] {
        namespace.apply(BORDER).await.unwrap();
    }
    join(&host, &["org1", "org2"], &partner, PARTNER).await;
    members(&host, &["org1", "org2"]).await;
    host.wait_reason("Channel", CHANNEL, "ManifestCurrent", "Behind").await.unwrap();
    partner.put("partner", "still").await.unwrap();
    remove_partner(&host, &["org1", "org2"]).await;
    is_out(&host, &partner).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn another_organization_takes_the_ordering_over_under_load() {
    let (host, successor) = (host("predecessor", &[]).await, elsewhere("successor").await);
    let load = ClusterLoad::start(&host, &["org1"], CHANNEL).await.unwrap();
    let mut all = documents(PARTNER).unwrap();
    all[0]["spec"]["ordering"] = json!({"mspId": "SuccessorMSP", "replicas": 3});
    all[3]["spec"]["organizations"] = json!(["org1"]);
    successor.apply_one(&all[0]).await.unwrap();
    route(&successor, &host, &["basic-orderer-0"]).await;
    introduce(&host, "org1", &successor).await;
    give_genesis(&host, &successor).await;
    successor.apply_one(&all[3]).await.unwrap();

    let nodes = ["basic-orderer-0", "basic-orderer-1", "basic-orderer-2"];
    route(&host, &successor, &nodes).await;
    give_bundle(&successor, "basic-orderer", &host, "successor").await;
    let endpoints =
        nodes.map(|node| format!("{}:7050", names::service_host(node, successor.name())));
    let external = json!({"mspId": "SuccessorMSP", "bundleRef": {"name": "successor-bundle"}, "endpoints": endpoints, "handOver": true});
    host.patch("LedgerNetwork", BASIC, json!({"spec": {"ordering": {"external": external}}}))
        .await
        .unwrap();
    successor.wait_all_ready(READY).await.unwrap();
    host.patch("LedgerNetwork", BASIC, json!({"spec": {"ordering": {"replicas": 0}}}))
        .await
        .unwrap();
    host.until_gone("Pod", "basic-orderer-0-0").await.unwrap();
    host.wait_all_ready(READY).await.unwrap();
    load.progress(20).await.unwrap();
    load.finish(&[("org1", 0)]).await.unwrap();
    let config = host.shell().unwrap().run("kubectl weft channel inspect supply").unwrap();
    assert!(config.contains("SuccessorMSP") && !config.contains("OrdererMSP"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_network_is_restored_in_another_cluster() {
    let first = elsewhere("first").await;
    let stores = Stores::start(first.cluster()).await.unwrap();
    first.apply(&SMALL.replace("small", BASIC)).await.unwrap();
    first.put("org1", "before").await.unwrap();
    first.apply(SECRETS).await.unwrap();
    first.apply(&stores.in_example(SCHEDULE)).await.unwrap();
    first.wait_ready("ScheduledLedgerBackup", "nightly", READY).await.unwrap();
    drop(first);

    let Fixture { namespace, .. } = Fixture::empty("second").await.unwrap();
    namespace.apply(SECRETS).await.unwrap();
    namespace
        .apply(&stores.in_example(RESTORE).replace("replicas: 3", "replicas: 1"))
        .await
        .unwrap();
    namespace.wait_reason("LedgerNetwork", BASIC, "Restored", "Restored").await.unwrap();
    namespace.put("org1", "after").await.unwrap();
    namespace.has("org1", "before").await.unwrap();
}
