//! Secrets that are delivered to applications.

use serde_json::{Value, json};
use weft_apiserver::ApiServer;
use weft_objects::names::annotation;

use super::operator::{NAMESPACE, Operator};
use super::runs::{SMALL, bring_about, condition};

async fn settled(server: &ApiServer) {
    Operator::start(server).await.settle().await.unwrap();
}

async fn with_binding() -> ApiServer {
    let users =
        "users: [{name: app, bindings: [{namespace: shop, name: ledger, channel: supply}]}]";
    let server = ApiServer::new();
    bring_about(&server, &SMALL.replace("peers: {replicas: 1}", users), None).await;
    server
}

async fn accept(server: &ApiServer, list: &str) {
    let metadata = json!({"name": "shop", "annotations": {annotation::ACCEPT_BINDINGS: list}});
    server.put(&json!({"kind": "Namespace", "metadata": metadata}), "");
    settled(server).await;
}

fn delivered(server: &ApiServer) -> Option<Value> {
    server.object("Secret", "shop", "ledger")
}

#[tokio::test]
async fn a_binding_follows_its_user_for_as_long_as_its_namespace_consents() {
    let server = with_binding().await;
    accept(&server, "ledgers-2").await;
    assert_eq!(delivered(&server), None);
    assert_eq!(condition(&server, "Organization", "org1", "BindingsDelivered").1, "NotDelivered");

    accept(&server, "other, ledgers").await;
    let secret = delivered(&server).unwrap();
    assert_eq!(secret["type"], "servicebinding.io/hyperledger-fabric");
    let encoded = |text: &str| json!(k8s_openapi::ByteString(text.into()));
    assert_eq!(secret["data"]["uri"], encoded("grpcs://org1-peer.ledgers.svc:7051"));
    assert_eq!(secret["data"]["channel"], encoded("supply"));
    let own = || server.object("Secret", NAMESPACE, "org1-user-app").unwrap()["data"].take();
    assert_eq!(secret["data"]["ca.crt"], own()["tlscacerts.pem"]);

    server.delete("Secret", NAMESPACE, "org1-user-app");
    settled(&server).await;
    assert_ne!(own()["key.pem"], secret["data"]["key.pem"]);
    assert_eq!(delivered(&server).unwrap()["data"]["key.pem"], own()["key.pem"]);

    accept(&server, "other").await;
    assert_eq!(delivered(&server), None);
}

#[tokio::test]
async fn a_removed_binding_is_found_without_a_status() {
    let server = with_binding().await;
    accept(&server, "ledgers").await;
    server.set_status("Organization", NAMESPACE, "org1", json!({}));
    server.edit("Organization", NAMESPACE, "org1", |one| {
        one["spec"]["users"] = json!([{"name": "app"}])
    });
    settled(&server).await;
    assert_eq!(delivered(&server), None);
}

#[tokio::test]
async fn a_deleted_organization_leaves_no_key_in_another_namespace() {
    let server = with_binding().await;
    accept(&server, "ledgers").await;
    assert!(delivered(&server).is_some());
    server.delete("Organization", NAMESPACE, "org1");
    settled(&server).await;
    assert_eq!(delivered(&server), None);
    assert_eq!(server.object("Organization", NAMESPACE, "org1"), None);
}

#[tokio::test]
async fn a_secret_of_somebody_else_is_neither_written_nor_deleted() {
    let server = with_binding().await;
    let theirs = server.put(&json!({"kind": "Secret", "metadata": {"name": "ledger"}}), "shop");
    for list in ["ledgers", "other"] {
        accept(&server, list).await;
        assert_eq!(delivered(&server).unwrap(), theirs);
        assert_eq!(condition(&server, "Organization", "org1", "BindingsDelivered").0, "False");
    }
}
