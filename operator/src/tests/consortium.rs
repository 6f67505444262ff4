//! An owner among several: its objects before it is admitted, its records, and its deletions.

use serde_json::{Value, json};
use weft_api::{ChannelStatus, ManifestRecord};
use weft_apiserver::ApiServer;

use super::operator::{NAMESPACE, Operator, apply_manifest};
use super::runs::{SMALL, bring_about, condition};
use super::shared::brought_about;
use crate::controllers::stores::find;
use crate::controllers::{channel, network};

/// A company without orderers, and a partner without a bundle. `ORDERING` is replaced.
const GUEST: &str = "
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata: {name: basic}
spec: {ordering: {replicas: 0, mspId: GuestOrdererMSP, ORDERING}}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: guest}
spec: {networkRef: basic, mspId: GuestMSP}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: founder}
spec: {networkRef: basic, mspId: Org1MSP, peers: {replicas: 0}, external: {}}
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata: {name: supply}
spec: {networkRef: basic, organizations: [founder, guest]}
";

/// Nothing listens there.
const NOWHERE: &str = "127.0.0.1:1";

async fn founder() -> ApiServer {
    brought_about(SMALL).await
}

/// The MSP that peers mount for the orderers' roots.
fn mounted(server: &ApiServer) -> Value {
    server.object("ConfigMap", NAMESPACE, "basic-orderer-msp").unwrap()["data"].take()
}

fn reason(server: &ApiServer, kind: &str, name: &str) -> String {
    condition(server, kind, name, "Ready").1
}

#[tokio::test]
async fn a_newcomer_needs_no_bundle_and_never_makes_a_genesis_block() {
    let founder = founder().await;
    let server = ApiServer::new();
    bring_about(&server, &GUEST.replace("ORDERING", "shared: true"), None).await;
    assert_eq!(mounted(&server)["mspId"], "GuestOrdererMSP");
    assert_eq!(reason(&server, "LedgerNetwork", "basic"), "Ready");
    assert_eq!(reason(&server, "Organization", "founder"), "Ready");
    let mut objects = server.objects().into_keys();
    assert_eq!(objects.find(|(_, _, name)| name.starts_with("founder-")), None);
    assert_eq!(reason(&server, "Channel", "supply"), "Waiting");

    let roots = mounted(&founder)["tlscacerts.pem"].take();
    let invitation =
        json!({"genesisHash": "0".repeat(64), "orderers": [NOWHERE], "tlsRoots": roots});
    server.edit("Channel", NAMESPACE, "supply", |object| object["spec"]["invitation"] = invitation);
    let operator = Operator::start(&server).await;
    let object = find(&operator.context.stores.channels, NAMESPACE, "supply").unwrap();
    let again = channel::reconcile(&operator.context, &object).await.unwrap();
    assert_eq!(reason(&server, "Channel", "supply"), "OrderersNotReady");
    assert!(again.as_secs() >= 3, "{again:?}");

    // The founder's block is not the one that the invitation names.
    let block = founder.object("ConfigMap", NAMESPACE, "supply-genesis").unwrap();
    let metadata = json!({"name": "first-block", "labels": {"weft.dev/channel-genesis": "supply"}});
    let given = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata,
        "binaryData": block["binaryData"],
    });
    server.put(&given, NAMESPACE);
    operator.settle().await.unwrap();
    assert_eq!(reason(&server, "Channel", "supply"), "GenesisAltered");
    assert_eq!(server.object("ConfigMap", NAMESPACE, "supply-genesis"), None);
}

#[tokio::test]
async fn a_channel_with_an_external_member_is_founded_only_on_consent() {
    let server = ApiServer::new();
    let manifest = GUEST.replace("replicas: 0, mspId: GuestOrdererMSP, ORDERING", "replicas: 1");
    let bundle = founder().await.object("ConfigMap", NAMESPACE, "org1-msp").unwrap();
    let bundle = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "theirs"},
        "data": bundle["data"],
    });
    server.put(&bundle, NAMESPACE);
    let manifest = manifest.replace("external: {}", "external: {bundleRef: {name: theirs}}");
    bring_about(&server, &manifest, None).await;
    let genesis = || server.object("ConfigMap", NAMESPACE, "supply-genesis");
    let reason_with = async |hash: &str| {
        server.edit("Channel", NAMESPACE, "supply", |it| it["spec"]["genesisHash"] = hash.into());
        Operator::start(&server).await.settle().await.unwrap();
        reason(&server, "Channel", "supply")
    };
    let other = "a".repeat(64);

    assert_eq!(reason(&server, "Channel", "supply"), "LedgerMissing");
    assert_eq!(reason_with(&other).await, "LedgerMissing");
    assert_eq!(genesis(), None);
    reason_with("new").await;
    assert!(genesis().is_some());
    assert_eq!(reason_with(&other).await, "GenesisAltered");
}

#[tokio::test]
async fn a_partner_of_an_external_service_begins_to_share_the_ordering() {
    let founder = founder().await;
    let server = ApiServer::new();
    let bundle = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "theirs"},
        "data": mounted(&founder),
    });
    server.put(&bundle, NAMESPACE);
    let external =
        json!({"mspId": "OrdererMSP", "bundleRef": {"name": "theirs"}, "endpoints": [NOWHERE]});
    bring_about(&server, &GUEST.replace("ORDERING", &format!("external: {external}")), None).await;
    assert_eq!(mounted(&server)["mspId"], "OrdererMSP");

    server.edit("LedgerNetwork", NAMESPACE, "basic", |network| {
        network["spec"]["ordering"]["shared"] = true.into();
    });
    Operator::start(&server).await.settle().await.unwrap();
    assert_eq!(mounted(&server)["mspId"], "GuestOrdererMSP");
    assert_eq!(reason(&server, "LedgerNetwork", "basic"), "Ready");
}

#[tokio::test]
async fn a_new_shared_network_gets_bft_and_a_running_one_keeps_raft() {
    let consensus = |server: &ApiServer| {
        server.object("LedgerNetwork", NAMESPACE, "basic").unwrap()["status"]["consensus"].take()
    };
    let shared = SMALL.replacen("{replicas: 1}", "{replicas: 1, shared: true}", 1);
    let new = ApiServer::new();
    bring_about(&new, &shared, None).await;
    assert_eq!(consensus(&new), "BFT");

    let running = founder().await;
    bring_about(&running, &shared, None).await;
    assert_eq!(consensus(&running), "Raft");
    // As after the object was deleted and applied again.
    running.edit_status("LedgerNetwork", NAMESPACE, "basic", |status| *status = json!({}));
    Operator::start(&running).await.settle().await.unwrap();
    assert_eq!(consensus(&running), "Raft");
}

#[tokio::test]
async fn the_latest_record_outlasts_a_stale_cache_a_pause_and_a_restart() {
    let server = founder().await;
    let record = |id: &str| ManifestRecord {
        shared: true,
        rejections: vec![id.to_owned()],
        ..ManifestRecord::default()
    };
    let objects = [("Channel", "supply"), ("Chaincode", "asset")];
    let check = |when: &str| {
        for (kind, name) in objects {
            let object = server.object(kind, NAMESPACE, name).unwrap();
            assert_eq!(object["status"]["record"], json!(record("latest")), "{kind} {when}");
        }
    };
    let pause = |paused: bool| {
        server.edit("LedgerNetwork", NAMESPACE, "basic", |network| {
            network["spec"]["paused"] = paused.into();
        });
    };
    for (kind, name) in objects {
        server.set_status(kind, NAMESPACE, name, json!({"record": record("earlier")}));
    }
    let operator = Operator::start(&server).await;
    let context = &operator.context;
    let supply = find(&context.stores.channels, NAMESPACE, "supply").unwrap();
    let asset = find(&context.stores.chaincodes, NAMESPACE, "asset").unwrap();
    for key in [context.key(supply.as_ref()), context.key(asset.as_ref())] {
        context.stores.records.keep(key, Some(&record("latest")));
    }
    for (kind, _) in objects {
        server.hold(kind);
    }
    for paused in [false, true] {
        pause(paused);
        operator.catch_up().await;
        operator.pass().await;
        check("with a cache that has the earlier one");
    }

    for (kind, _) in objects {
        server.release(kind);
    }
    drop(operator);
    pause(false);
    Operator::start(&server).await.settle().await.unwrap();
    check("after a restart");
}

#[tokio::test]
async fn a_channel_is_not_deleted_with_its_ledgers_while_others_count_on_a_consenter_here() {
    let manifest = SMALL
        .replacen("{replicas: 1}", "{replicas: 1, shared: true}", 1)
        .replace("organizations: [org1]", "organizations: [org1], deletionPolicy: Delete");
    for (own, stays) in [("basic-orderer-0", true), ("third.example.com:7050", false)] {
        let server = ApiServer::new();
        apply_manifest(&server, &manifest);
        let operator = Operator::start(&server).await;
        operator.settle().await.unwrap();
        let consenters = json!({"consenters": {own: "", "partner.example.com:7050": ""}});
        server.set_status("Channel", NAMESPACE, "supply", consenters);
        server.delete("Channel", NAMESPACE, "supply");
        operator.catch_up().await;
        operator.pass().await;
        assert_eq!(server.object("Channel", NAMESPACE, "supply").is_some(), stays, "{own}");
        if stays {
            assert_eq!(reason(&server, "Channel", "supply"), "StillConsenter");
        }
    }
}

#[tokio::test]
async fn the_disruption_budget_counts_the_consenters_of_all_owners() {
    for (own, others, answering, min_available) in [
        (1, 2, 2, Some(0)),
        (1, 2, 1, Some(1)),
        (2, 1, 1, Some(1)),
        (3, 2, 0, Some(3)),
        // A channel of two never spares one, and must not block every drain.
        (1, 1, 1, Some(0)),
        (1, 0, 0, None),
    ] {
        let found = least_available("Raft", &vec![1; own + others], own, answering).await;
        assert_eq!(found, min_available, "{own} here, {answering} of {others} elsewhere");
    }
}

#[tokio::test]
async fn the_disruption_budget_weighs_stakes() {
    // The last consenter is silent. By their number, it would always take the whole reserve.
    assert_eq!(least_available("ProofOfStake", &[20, 35, 35, 10], 1, 2).await, Some(0));
    assert_eq!(least_available("ProofOfStake", &[20, 30, 30, 20], 1, 2).await, Some(1));
    assert_eq!(least_available("ProofOfStake", &[10, 40, 25, 25], 2, 2).await, Some(2));
}

/// The orderers' `minAvailable`. The first `own` of the consenters with these stakes run here, and the
/// first of the others are `answering`.
async fn least_available(
    consensus: &str,
    stakes: &[u64],
    own: usize,
    answering: usize,
) -> Option<u64> {
    let ordering = format!("{{consensus: {consensus}, replicas: {own}, shared: true}}");
    let server = ApiServer::new();
    bring_about(&server, &SMALL.replacen("{replicas: 1}", &ordering, 1), None).await;
    let here = (0..own).map(|index| format!("basic-orderer-{index}"));
    let elsewhere = (own..stakes.len()).map(|index| format!("o{index}.example.com:7050"));
    let names: Vec<String> = here.chain(elsewhere).collect();
    let status = ChannelStatus {
        consenters: names.iter().map(|name| (name.clone(), String::new())).collect(),
        stakes: names.iter().cloned().zip(stakes.iter().copied()).collect(),
        orderer_heights: names.into_iter().take(own + answering).map(|name| (name, 9)).collect(),
        ..ChannelStatus::default()
    };
    server.set_status("Channel", NAMESPACE, "supply", json!(status));
    let operator = Operator::start(&server).await;
    let object = find(&operator.context.stores.networks, NAMESPACE, "basic").unwrap();
    network::reconcile(&operator.context, &object).await.unwrap();
    let budget = server.object("PodDisruptionBudget", NAMESPACE, "basic-orderer").unwrap();
    budget["spec"]["minAvailable"].as_u64()
}
