//! A member leaves a channel of one owner: it signs its removal, and no transaction is lost.

use serde_json::json;
use weft_e2e::cluster::fixture::{CHANNEL, READY, SMALL};
use weft_e2e::cluster::load::ClusterLoad;
use weft_e2e::cluster::{Fixture, Namespace};
use weft_objects::names::label;

const SECOND: &str = "---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org2}
spec: {networkRef: small, mspId: Org2MSP}
";

async fn set_members(namespace: &Namespace, members: &[&str]) {
    namespace.patch("Channel", CHANNEL, json!({"spec": {"organizations": members}})).await.unwrap();
}

/// Waits until the contract has this many programs, and everything is ready.
async fn await_programs(namespace: &Namespace, count: usize) {
    let has_them = async || {
        let all = namespace.list("Deployment").await?.into_iter();
        let programs = all.filter(|one| one["metadata"]["labels"][label::PROGRAM].is_string());
        Ok((programs.count() == count).then_some(()))
    };
    namespace.until("the programs to follow the members", has_them).await.unwrap();
    namespace.wait_all_ready(READY).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_member_leaves_without_an_approval_and_may_be_deleted_at_once() {
    // By the channel's default policy, every transaction takes both members.
    let manifest = SMALL.replace("[org1]", "[org1, org2]") + SECOND;
    let Fixture { namespace, .. } = Fixture::own("members", &manifest).await.unwrap();
    let shell = namespace.shell().unwrap();
    await_programs(&namespace, 2).await;
    let load = ClusterLoad::start(&namespace, &["org1"], CHANNEL).await.unwrap();

    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, weft_e2e::in_suite(SMALL).unwrap()).unwrap();
    let plan = shell.run(&format!("kubectl weft diff -f {}", file.path().display())).unwrap();
    assert!(plan.contains("remove member Org2MSP"), "{plan}");

    load.take_failures();
    set_members(&namespace, &["org1"]).await;
    await_programs(&namespace, 1).await;
    load.progress(10).await.unwrap();
    println!("failed while org2 left: {:#?}", load.take_failures());

    set_members(&namespace, &["org1", "org2"]).await;
    await_programs(&namespace, 2).await;
    load.progress(10).await.unwrap();
    println!("failed while org2 joined: {:#?}", load.take_failures());

    set_members(&namespace, &["org1"]).await;
    namespace.delete("Organization", "org2").await.unwrap();
    namespace.until_gone("Organization", "org2").await.unwrap();
    await_programs(&namespace, 1).await;
    load.progress(10).await.unwrap();
    println!("failed while org2 was deleted: {:#?}", load.take_failures());
    for (kind, name) in [("Channel", CHANNEL), ("Chaincode", "asset")] {
        let status = namespace.get(kind, name).await.unwrap()["status"].take();
        assert!(status["record"]["shared"].is_null(), "it never had another owner: {status}");
    }
    load.finish(&[("org1", 0)]).await.unwrap();
}
