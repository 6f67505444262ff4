use weft_apiserver::ApiServer;
use weft_config::genesis;
use weft_model::pki::{self, Reason, Role, RootUse};
use weft_msp::SigningIdentity;
use weft_plan::diff::NodeState;
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;

use super::*;

const LIVE: &str = "
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata: {name: net}
spec: {ordering: {replicas: 1}}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org1}
spec: {networkRef: net, mspId: Org1MSP}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org2}
spec: {networkRef: net, mspId: Org2MSP}
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata: {name: supply}
spec: {networkRef: net, organizations: [org1, org2]}
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata: {name: asset}
spec: {channelRef: supply, version: '1', image: asset, collections: [{name: own, organizations: [org1]}]}
";

fn network_of(text: &str) -> Network {
    weft_model::validate(&Manifest::parse(text).unwrap()).unwrap().remove(0)
}

/// The facts of a cluster that runs [`LIVE`].
fn running() -> Facts {
    let (network, now) = (network_of(LIVE), weft_rpc::clock::now());
    let certificates = &network.ordering.certificates;
    let mut facts = Facts::at("ledger", now);
    let members = network.organizations.iter().map(|one| &one.msp_id);
    for id in members.chain([&network.ordering.msp_id]) {
        let [ca, tls] = RootUse::ALL.map(|use_| {
            pki::make_root(pki::ca_name(id, use_, 0), use_, now, certificates).unwrap()
        });
        facts.msps.insert(id.clone(), pki::define_msp(id, &pki::msp_parts(&ca, &tls)).unwrap());
        let [leaf, _] = pki::user_leaves("admin", Role::Admin, "org");
        let admin =
            pki::issue(&leaf, None, ca.issuer(), Reason::Missing, now, certificates).unwrap();
        let admin = SigningIdentity::new(id.clone(), admin.certificate, admin.key).unwrap();
        facts.admins.insert(id.clone(), Arc::new(admin));
    }
    let channel = &network.channels[0];
    let mut desired = cluster::desired(&network, channel, &facts).unwrap();
    let any = facts.admins[&network.ordering.msp_id].certificate().pem();
    (desired.orderers[0].tls_cert, desired.orderers[0].identity) = (any.clone().into(), any.into());
    let config = weft_config::block::bundle_from_block(
        &genesis::block(&desired.profile(now).unwrap()).unwrap(),
    )
    .unwrap();
    let first = weft_plan::revision::revision(&channel.chaincodes[0], None).unwrap();
    let committed = QueryChaincodeDefinitionResult {
        sequence: 1,
        version: "1".to_owned(),
        validation_parameter: first.policy,
        collections: first.collections,
        ..Default::default()
    };
    let definitions = [("asset".to_owned(), committed)].into();
    facts.ledgers.insert(channel.id.clone(), Ok(Ledger { config, definitions }));
    facts
}

#[track_caller]
fn check(next: &str, expected: &[&str]) {
    let facts = cluster::network(Some(&network_of(LIVE)), &network_of(next), &running());
    let [live, next] = [LIVE, next].map(|text| Manifest::parse(text).unwrap());
    let plan = compare(&live, &next, Place::Cluster, &[facts]);
    assert_eq!(plan.to_string().lines().collect::<Vec<_>>(), expected);
}

#[test]
fn the_plan_names_restarts_updates_signers_and_refusals() {
    check(LIVE, &["nothing changes"]);
    check(
        &LIVE.replace("mspId: Org2MSP", "mspId: Org2MSP, peers: {node: {logLevel: debug}}"),
        &[
            "org2-peer-0: restart in its turn",
            "organization org2: set spec.peers.node.logLevel to \"debug\"",
        ],
    );
    check(
        &LIVE.replace("[org1, org2]", "[org1]"),
        &[
            "channel supply: config update: remove member Org2MSP; signed by Org1MSP, Org2MSP",
            "channel supply: remove \"org2\" from spec.organizations; it can no longer read or write the channel",
        ],
    );
    let third = "---\napiVersion: weft.dev/v1alpha1\nkind: Organization\nmetadata: {name: org3}\n\
                 spec: {networkRef: net, mspId: Org3MSP}";
    check(
        &(LIVE.replace("[org1, org2]", "[org1, org2, org3]") + third),
        &[
            "organization org3: issue its certificates",
            "organization org3: issue certificates for user admin",
            "org3-peer-0: start",
            "channel supply: config update: add member Org3MSP; signed by Org1MSP, Org2MSP",
            "channel supply: add \"org3\" to spec.organizations; it can read the channel's whole ledger",
        ],
    );
    check(
        &LIVE.replace("replicas: 1", "replicas: 2"),
        &[
            "net-orderer-1: start",
            "channel supply: config update: add consenter net-orderer-1.ledger.svc:7050; signed by OrdererMSP",
            "network net: set spec.ordering.replicas to 2 (was 1)",
        ],
    );
    check(
        &LIVE.replace("version: '1'", "version: '2'"),
        &[
            "chaincode supply.asset: approve and commit version 2 as sequence 2",
            "chaincode supply.asset: start new programs; the earlier ones serve until those are approved",
            "chaincode supply.asset: set spec.version to \"2\" (was \"1\")",
        ],
    );
    check(
        &LIVE.replace("name: own", "name: other"),
        &[
            "chaincode supply.asset: refused: spec.collections: \"own\" is committed on the channel and \
           cannot be removed; put it back, with blockToLive 0",
            "chaincode supply.asset: remove spec.collections[\"own\"]",
            "chaincode supply.asset: add spec.collections[\"other\"]",
            "chaincode supply.asset: add \"org1\" to spec.collections[\"other\"].organizations; its \
             peers get the private values, also earlier ones",
        ],
    );
}

#[test]
fn a_change_that_a_partner_has_to_sign_is_proposed() {
    let shared = LIVE.replace("mspId: Org2MSP", "mspId: Org2MSP, external: {}");
    let edited = shared.replace("[org1, org2]", "[org1, org2], policies: {admins: ANY Admins}");
    let mut facts = running();
    facts.admins.retain(|msp_id, _| msp_id.as_str() != "Org2MSP");
    let found = cluster::network(Some(&network_of(&shared)), &network_of(&edited), &facts);
    let [live, next] = [&shared, &edited].map(|text| Manifest::parse(text).unwrap());
    let plan = compare(&live, &next, Place::Cluster, &[found]);
    let expected = "channel supply: config update: set the policy Admins to ANY Admins; proposed here, \
                    needs signatures of Org2MSP";
    assert_eq!(plan.entries[0].to_string(), expected);
    assert_eq!(plan.to_json()["steps"][0]["effect"], "unsigned");
}

#[test]
fn an_equal_quantity_restarts_no_node() {
    let limited = |memory: &str| {
        let peers = format!("peers: {{node: {{resources: {{limits: {{memory: {memory}}}}}}}}}");
        network_of(&LIVE.replace("Org2MSP", &format!("Org2MSP, {peers}")))
    };
    let state_after = |memory: &str| {
        let facts = Facts::at("ledger", weft_rpc::clock::now());
        let mut found = cluster::network(Some(&limited("1Gi")), &limited(memory), &facts);
        found.nodes.pop().unwrap().state
    };
    assert_eq!(state_after("1024Mi"), NodeState::Current);
    assert_eq!(state_after("2Gi"), NodeState::NewSettings);
}

/// A cluster with the objects of a manifest.
fn serving(manifest: &str) -> ApiServer {
    let server = ApiServer::new();
    for document in manifest.split("---") {
        server.put(&serde_yaml::from_str(document).unwrap(), "ledger");
    }
    server
}

async fn told(server: &ApiServer, file: &str) -> String {
    let context = Context { client: server.client(), namespace: "ledger".to_owned() };
    let mut given = Reading::default();
    given.add(file.as_bytes()).unwrap();
    assert_eq!(given.problems, []);
    plan(&context, given).await.unwrap().to_string()
}

#[tokio::test]
async fn one_object_is_compared_among_those_of_the_cluster_and_nothing_is_written() {
    let server = serving(LIVE);
    let written = server.writes().len();
    let second = LIVE.split("---").nth(2).unwrap();
    let scaled = told(&server, &second.replace("Org2MSP", "Org2MSP, peers: {replicas: 2}")).await;
    assert!(
        scaled.starts_with("org2-peer-1: start\nchannel supply: create it for org1, org2\n"),
        "{scaled}"
    );
    let renamed = told(&server, &second.replace("Org2MSP", "OtherMSP")).await;
    assert!(renamed.starts_with("Organization \"org2\": refused: spec.mspId: "), "{renamed}");
    assert_eq!(server.writes().len(), written);
}

#[tokio::test]
async fn a_file_without_decisions_keeps_those_that_commands_have_added() {
    let decided = "[org1, org2], decisions: [{approve: abcdefghijklmnopqrstuvwxyz234567}]";
    let server = serving(&LIVE.replace("[org1, org2]", decided));
    let plan = told(&server, LIVE).await;
    assert!(!plan.contains("spec.decisions"), "{plan}");
    let plan =
        told(&server, &LIVE.replace("[org1, org2]", &decided.replace("approve", "reject"))).await;
    assert!(plan.contains("set spec.decisions[0].reject"), "{plan}");
}

#[tokio::test]
async fn hibernation_is_told_by_field_and_by_annotation() {
    let network = LIVE.split("---").next().unwrap();
    let server = serving(network);
    assert_eq!(told(&server, network).await, "nothing changes\n");
    let by_field = network.replace("spec: {", "spec: {hibernate: true, ");
    let annotated = network.replace("net}", "net, annotations: {weft.dev/hibernate: 'true'}}");
    for file in [by_field, annotated] {
        let plan = told(&server, &file).await;
        assert!(plan.ends_with("; every pod stops, and the volumes stay\n"), "{plan}");
    }
}

#[tokio::test]
async fn a_kind_that_is_no_part_of_a_network_is_compared_and_checked() {
    let schedule = "
apiVersion: weft.dev/v1alpha1
kind: ScheduledLedgerBackup
metadata: {name: nightly}
spec: {networkRef: net, schedule: '@daily', destination: {keySecretRef: {name: keys}, volume: {folder: all}}}
";
    let server = serving(schedule);
    let with = |fields: &str| schedule.replace("networkRef: net", fields);
    for (file, expected) in [
        (with("networkRef: net, keep: 7, suspend: false"), "nothing changes"),
        (with("networkRef: net, keep: 2"), "set spec.keep to 2 (was 7); older backups are deleted"),
        (with("networkRef: net, kep: 2"), "refused: spec.kep: there is no such field"),
        (with("networkRef: other"), "refused: spec.networkRef: a schedule cannot move"),
        (schedule.replace("nightly", "weekly"), "\"weekly\": add this ScheduledLedgerBackup"),
    ] {
        let plan = told(&server, &file).await;
        assert!(plan.contains(expected) && plan.lines().count() == 1, "{plan}");
    }
}
