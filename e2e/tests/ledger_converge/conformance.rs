//! Real nodes answer the control plane as the simulator's do.

use weft_local::directory::layout::ORDERING;
use weft_model::NodeKind;
use weft_simulator::conformance::{Subject, check};

use super::Case;

#[tokio::test(flavor = "multi_thread")]
async fn real_nodes_conform() {
    let case = Case::start(1, 1, &[ORDERING, "org1", "org2"]).await;
    let (orderer, peer) = (&case.of(NodeKind::Orderer)[0], &case.of(NodeKind::Peer)[0]);
    check(Subject { access: &case.access, orderer, peer, genesis: &case.genesis }).await;
}
