use weft_apiserver::ApiServer;
use weft_config::genesis;
use weft_model::pki::{self, Reason, Role, RootUse};
use weft_msp::SigningIdentity;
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
        facts.admins.insert(id.clone(), admin);
    }
    let channel = &network.channels[0];
    let mut desired = words::desired(&network, channel, &facts).unwrap();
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
    let mut plan = Plan::default();
    let after = network_of(next);
    words::network(&mut plan, Some(&network_of(LIVE)), &after, &running());
    let [live, next] = [LIVE, next].map(|text| Manifest::parse(text).unwrap());
    words::programs(&mut plan, &after, &live, &next);
    assert_eq!(plan.to_string().lines().collect::<Vec<_>>(), expected);
}

#[test]
fn the_plan_names_restarts_updates_signers_and_refusals() {
    check(LIVE, &["nothing changes"]);
    check(
        &LIVE.replace("mspId: Org2MSP", "mspId: Org2MSP, peers: {node: {logLevel: debug}}"),
        &["org2-peer-0: restart in its turn"],
    );
    check(
        &LIVE.replace("[org1, org2]", "[org1]"),
        &["channel supply: config update: remove member Org2MSP; needs signatures of Org2MSP"],
    );
    let third = "---\napiVersion: weft.dev/v1alpha1\nkind: Organization\nmetadata: {name: org3}\n\
                 spec: {networkRef: net, mspId: Org3MSP}";
    check(
        &(LIVE.replace("[org1, org2]", "[org1, org2, org3]") + third),
        &[
            "organization org3: issue its certificates",
            "org3-peer-0: start",
            "channel supply: config update: add member Org3MSP; signed by Org1MSP, Org2MSP",
        ],
    );
    check(
        &LIVE.replace("replicas: 1", "replicas: 2"),
        &[
            "net-orderer-1: start",
            "channel supply: config update: add consenter net-orderer-1.ledger.svc:7050; signed by OrdererMSP",
        ],
    );
    check(
        &LIVE.replace("version: '1'", "version: '2'"),
        &[
            "chaincode supply.asset: approve and commit version 2 as sequence 2",
            "chaincode supply.asset: start new programs; the earlier ones serve until those are approved",
        ],
    );
    check(
        &LIVE.replace("name: own", "name: other"),
        &[
            "chaincode supply.asset: refused: spec.collections: \"own\" is committed on the channel and \
           cannot be removed; put it back, with blockToLive 0",
        ],
    );
}

#[tokio::test]
async fn one_object_is_compared_among_those_of_the_cluster_and_nothing_is_written() {
    let server = ApiServer::new();
    for document in LIVE.split("---") {
        server.put(&serde_yaml::from_str(document).unwrap(), "ledger");
    }
    let written = server.writes().len();
    let context = Context { client: server.client(), namespace: "ledger".to_owned() };
    let second = LIVE.split("---").nth(2).unwrap();
    let told = async |text: String| {
        plan(&context, Manifest::parse(&text).unwrap()).await.unwrap().to_string()
    };
    let scaled = told(second.replace("Org2MSP", "Org2MSP, peers: {replicas: 2}")).await;
    assert!(
        scaled.starts_with("org2-peer-1: start\nchannel supply: create it for org1, org2\n"),
        "{scaled}"
    );
    let renamed = told(second.replace("Org2MSP", "OtherMSP")).await;
    assert!(renamed.starts_with("Organization \"org2\": refused: spec.mspId: "), "{renamed}");
    assert_eq!(server.writes().len(), written);
}
