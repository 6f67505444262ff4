//! The objects of a backup, from one API server to another.

use weft_apiserver::ApiServer;

use super::*;
use crate::tests::newer::NEWER;
use crate::tests::operator::{NAMESPACE, Operator, apply_manifest};

#[tokio::test]
async fn a_backup_keeps_the_fields_of_newer_definitions() {
    let source = ApiServer::new();
    apply_manifest(&source, NEWER);
    let operator = Operator::start(&source).await;
    let snapshot = Snapshot::of_network(&operator.context.stores, NAMESPACE, "basic");
    let network = snapshot.object.as_ref().unwrap();
    let contents = Contents::collect(&operator.context, &snapshot, network).await.unwrap();
    let contents: Contents =
        serde_json::from_slice(&serde_json::to_vec(&contents).unwrap()).unwrap();
    let spec = |server: &ApiServer, kind, name| {
        server.object(kind, NAMESPACE, name).unwrap()["spec"].take()
    };
    assert_eq!(contents.network, spec(&source, "LedgerNetwork", "basic"));

    let target = ApiServer::new();
    let operator = Operator::start(&target).await;
    contents.check(&operator.context, network).await.unwrap();
    contents.create(&operator.context, NAMESPACE).await.unwrap();
    for (kind, name) in [("Organization", "org1"), ("Channel", "supply"), ("Chaincode", "asset")] {
        assert_eq!(spec(&target, kind, name), spec(&source, kind, name), "{kind}");
    }
}
