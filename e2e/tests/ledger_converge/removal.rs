//! The peer of an organization that the others have removed.

use bytes::Bytes;
use weft_converge::reports;
use weft_local::directory::layout::ORDERING;
use weft_model::NodeKind;
use weft_report::Fault;

use super::Case;
use crate::support::eventually;

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_peer_runs_no_contract_and_still_shows_its_ledger() {
    let mut case = Case::start(1, 1, &[ORDERING, "org1", "org2"]).await;
    case.settle("the channel is created").await;
    let removed = case.of(NodeKind::Peer).remove(1);
    case.desired.members.remove(&removed.msp_id);
    case.settle("org2 is removed").await;
    let id = &case.desired.id;
    eventually("its exclusion", async || {
        let report = reports::read(&case.access, &removed).await.unwrap();
        report.channels[id.as_str()].fault == Some(Fault::Excluded)
    })
    .await;
    let peer = case.access.peer(&removed).unwrap();
    let refusal = peer.call(Some(id), "asset", "Get", Bytes::new()).await.unwrap_err();
    assert!(refusal.to_string().contains("the orderers refuse this peer"), "{refusal}");
    assert_eq!(peer.block(id, 0).await.unwrap().data, case.genesis.data);
}
