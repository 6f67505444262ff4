//! Decisions and a newcomer's manifest, against an API server in memory.

use weft_apiserver::{ApiServer, Fault, at_write};

use super::super::objects::tests::objects;
use super::*;

const NAMESPACE: &str = "ledger";

fn cluster(server: &ApiServer) -> Cluster {
    Cluster(Context { client: server.client(), namespace: NAMESPACE.to_owned() })
}

fn removal(member: &str) -> DecisionSpec {
    DecisionSpec { remove: Some(member.to_owned()), at: Some(1), ..DecisionSpec::default() }
}

#[tokio::test]
async fn a_decision_joins_the_others_as_they_are_also_after_a_clash() {
    let server = ApiServer::new();
    let mut channel = serde_json::to_value(&objects().channels[1]).unwrap();
    let newer =
        json!({"approve": "abcdefghijklmnopqrstuvwxyz234567", "reason": "of a later release"});
    channel["spec"]["decisions"] = json!([newer]);
    server.put(&channel, NAMESPACE);
    let cluster = cluster(&server);
    let id = ChannelId::new("supply").unwrap();
    server.fail(at_write(1, Fault::Refuse(409)));
    cluster.decide(&id, removal("A")).await.unwrap();
    let both = tokio::join!(cluster.decide(&id, removal("B")), cluster.decide(&id, removal("C")));
    both.0.and(both.1).unwrap();

    let stored = server.object("Channel", NAMESPACE, "supply").unwrap();
    let decisions = stored["spec"]["decisions"].as_array().unwrap();
    assert_eq!(decisions[..2], [newer, json!(removal("A"))]);
    assert_eq!(decisions.len(), 4, "{decisions:?}");
}

#[test]
fn the_oldest_decisions_go_when_they_are_too_many_or_too_large() {
    let numbers = |range: std::ops::Range<usize>| range.map(Value::from).collect::<Vec<_>>();
    assert_eq!(appended(numbers(0..3), json!(3)), numbers(0..4));
    assert_eq!(appended(numbers(0..100), json!(100)), numbers(1..101));
    let large = json!("a".repeat(200_000));
    let kept = appended(vec![large.clone(), json!(1), large.clone()], large);
    assert_eq!((kept.len(), &kept[0]), (3, &json!(1)));
}

#[tokio::test]
async fn a_manifest_is_applied_and_its_answer_waits_for_the_operator() {
    let manifest = "
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata: {name: supply}
spec: {networkRef: acme, organizations: [acme]}
---
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata: {name: acme}
spec: {ordering: {shared: true, replicas: 0, mspId: AcmeOrdererMSP}}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: acme}
spec: {networkRef: acme, mspId: AcmeMSP}
";
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("network.yaml");
    std::fs::write(&path, manifest).unwrap();
    let server = ApiServer::new();
    let cluster = cluster(&server);
    cluster.apply(&path).await.unwrap();
    let stored = server.object("Channel", NAMESPACE, "supply").unwrap();
    let last = stored["metadata"]["annotations"][LAST_APPLIED].as_str().unwrap();
    assert_eq!(serde_json::from_str::<Value>(last).unwrap()["spec"], stored["spec"]);

    let present = cluster.present().await.unwrap();
    assert!(present.genesis_hashes.is_empty());
    let channel = present.channel(None).unwrap();
    let waited = cluster.applicant(&channel, &channel.organizations[0], Duration::ZERO).await;
    let error = waited.unwrap_err().to_string();
    assert!(error.starts_with("AcmeMSP has no CAs and addresses after 0 s: is the"), "{error}");
}

#[test]
fn only_a_comparison_of_the_present_spec_says_that_a_manifest_is_not_behind() {
    for (kind, status, generation, is_compared) in [
        ("ManifestCurrent", "True", 2, true),
        ("ManifestCurrent", "False", 2, true),
        ("ManifestCurrent", "True", 1, false),
        ("ManifestCurrent", "Unknown", 2, false),
        ("ConfigInSync", "True", 2, true),
        ("ConfigInSync", "False", 2, false),
    ] {
        let condition = json!({"type": kind, "status": status, "observedGeneration": generation,
            "reason": "Any", "message": "", "lastTransitionTime": "2027-01-01T00:00:00Z"});
        let channel = json!({"metadata": {"name": "supply", "generation": 2},
            "spec": {"networkRef": "net", "organizations": ["org1"]},
            "status": {"conditions": [condition]}});
        let channel: Channel = serde_json::from_value(channel).unwrap();
        assert_eq!(compared_conditions(&channel).is_some(), is_compared, "{condition}");
    }
}
