//! Restores of a chain that has no other owner.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::json;
use weft_api::RestoreFrom;
use weft_apiserver::ApiServer;
use weft_archive::{Index, Keys, Repository};
use weft_objects::restore::Record;
use weft_plan::facts::Observation;

use super::*;
use crate::controllers::backup::error::BackupError;
use crate::controllers::backup::later::Later;
use crate::controllers::endpoints;
use crate::controllers::snapshot::Snapshot;
use crate::tests::operator::{NAMESPACE, Operator, apply_manifest};

const ALONE: &str = "
{apiVersion: weft.dev/v1alpha1, kind: LedgerNetwork, metadata: {name: basic}, spec: {ordering: {replicas: 1}}}
---
{apiVersion: weft.dev/v1alpha1, kind: Organization, metadata: {name: org1}, spec: {networkRef: basic, mspId: Org1MSP}}
---
{apiVersion: weft.dev/v1alpha1, kind: Channel, metadata: {name: supply}, spec: {networkRef: basic, organizations: [org1]}}
";

async fn index_of(manifest: &str) -> Index<Contents> {
    let server = ApiServer::new();
    apply_manifest(&server, manifest);
    let operator = Operator::start(&server).await;
    let snapshot = Snapshot::of_network(&operator.context.stores, NAMESPACE, "basic");
    let network = snapshot.object.as_ref().unwrap();
    let contents = Contents::collect(&operator.context, &snapshot, network).await.unwrap();
    Index { contents, copies: BTreeMap::new() }
}

/// The consent that the orderers wait for; empty if they need none.
async fn awaited(server: &ApiServer, backup: &Backup, manifest: &str, accepted: &[&str]) -> String {
    let operator = Operator::start(server).await;
    let context = &operator.context;
    let snapshot = Snapshot::of_network(&context.stores, NAMESPACE, "basic");
    let object = snapshot.object.as_ref().unwrap();
    let network = snapshot.network.as_ref().unwrap();
    let destination = json!({"keySecretRef": {"name": "keys"}, "volume": {"folder": "backups"}});
    let from = json!({"destination": destination, "acceptLossAt": accepted});
    let from: RestoreFrom = serde_json::from_value(from).unwrap();
    let later = Later {
        restore: Restore { context, object, from: &from, snapshot: &snapshot, network },
        backup,
        index: &index_of(manifest).await,
        access: &endpoints::access(context, &snapshot, network),
        peers: &[],
        seen: &Observation::default(),
    };
    match later.decide(&mut Record::default(), BackupError::Waiting).await {
        Ok(()) => String::new(),
        Err(BackupError::Consent(text)) => text,
        Err(other) => panic!("{other}"),
    }
}

#[tokio::test]
async fn a_restore_waits_for_consent_wherever_there_is_a_sign_of_other_owners() {
    let server = ApiServer::new();
    apply_manifest(&server, ALONE);
    Operator::start(&server).await.settle().await.unwrap();
    let volume = tempfile::tempdir().unwrap();
    let at = |id: &str, key: &str| Backup {
        repository: Repository::folder(volume.path(), "backups").unwrap(),
        id: id.to_owned(),
        keys: Arc::new(Keys::parse(&key.repeat(64)).unwrap()),
    };
    let consenting = ALONE.replace("[org1]", "[org1], standingConsent: Consenters");
    at("basic_2", "0").finish(&index_of(&consenting).await).await.unwrap();
    // The restores lack its key.
    at("basic_4", "1").finish(&index_of(ALONE).await).await.unwrap();

    let backup = at("basic_3", "0");
    assert_eq!(awaited(&server, &backup, ALONE, &[]).await, "");
    let text = awaited(&server, &backup, &consenting, &[]).await;
    assert!(text.contains("the backup has standingConsent"), "{text}");
    assert_eq!(awaited(&server, &backup, &consenting, &["unknown.supply"]).await, "");
    let text = awaited(&server, &at("basic_1", "0"), ALONE, &[]).await;
    assert!(text.contains("the later backup basic_2 has standingConsent"), "{text}");

    apply_manifest(&server, &consenting);
    let text = awaited(&server, &backup, ALONE, &[]).await;
    assert!(text.contains("the namespace has standingConsent"), "{text}");
    server.set_status("Channel", NAMESPACE, "supply", json!({"record": {"shared": true}}));
    let text = awaited(&server, &backup, ALONE, &[]).await;
    assert!(text.contains("its status records another owner"), "{text}");
}

#[tokio::test]
async fn a_shared_channel_that_the_backup_lacks_is_not_founded_again_without_consent() {
    let server = ApiServer::new();
    apply_manifest(&server, &ALONE.replace("[org1]", "[org1], standingConsent: Consenters"));
    let volume = tempfile::tempdir().unwrap();
    let backup = Backup {
        repository: Repository::folder(volume.path(), "backups").unwrap(),
        id: "basic_1".to_owned(),
        keys: Arc::new(Keys::parse(&"0".repeat(64)).unwrap()),
    };
    let (without_channel, _) = ALONE.rsplit_once("---").unwrap();
    let text = awaited(&server, &backup, without_channel, &[]).await;
    assert!(text.contains("the backup lacks supply, but the namespace has standing"), "{text}");
    assert_eq!(awaited(&server, &backup, without_channel, &["unknown.supply"]).await, "");
}
