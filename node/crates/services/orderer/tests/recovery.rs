//! An orderer whose administrators' certificates have expired.

use std::time::Duration;

use weft_msp::NodeRole;
use weft_protos::common::Status;
use weft_settings::Recovery;
use weft_testkit::clock::EXPIRED;

use crate::support::*;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn expired_certificates_count_only_while_the_settings_say_so() {
    let network = network(1);
    let expired_tls = network.orderer_org.tls_valid("admin", &[], EXPIRED);
    let expired = network.org(1).identity_valid("old", NodeRole::Client, EXPIRED);
    let since = weft_rpc::clock::now().since(EXPIRED.not_after).unwrap();
    let mut node = Node::new(&network, &network.orderers[0]);
    let recovery = Recovery {
        accept_expired_identities: true,
        admin_tls_time_shift: since + Duration::from_secs(3600),
        ..Recovery::default()
    };
    let settings = weft_settings::OrdererSettings { recovery, ..node.settings() };
    node.start_with(&network, settings).await;
    let admin = node.admin_with(Some(tls_identity(&expired_tls)));
    admin.join(&network.genesis("supply")).await.unwrap();
    leader(std::slice::from_ref(&node)).await;
    broadcast(&node.client(&expired), &transaction(&expired, "recovered")).await;
    eventually("its block", || transactions(&node).len() == 1).await;
    node.stop().await;

    node.start(&network).await;
    leader(std::slice::from_ref(&node)).await;
    node.admin_with(Some(tls_identity(&expired_tls))).channels().await.unwrap_err();
    let refused = node.client(&expired).broadcast(transaction(&expired, "late")).await;
    assert_eq!(status_of(refused), Status::BadRequest);
    node.stop().await;
}
