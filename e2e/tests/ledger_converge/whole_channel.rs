//! Checks of an owner that runs only some of a channel's nodes.

use futures::future::join_all;
use weft_converge::quorum::Quorums;
use weft_converge::rollover::Goal;
use weft_local::directory::layout::ORDERING;
use weft_model::NodeKind;
use weft_model::pki::rollover::Phase;
use weft_msp::Msp;
use weft_msp::folder::FolderParts;
use weft_types::MspId;

use super::{Case, RAFT, access, desired, manifest};
use crate::support::eventually;

#[tokio::test(flavor = "multi_thread")]
async fn a_rollover_without_own_orderers_waits_for_the_channels_of_its_peers() {
    let mut case = Case::start(1, 1, &[ORDERING, "org1", "org2"]).await;
    // The overlap keeps it in its first phase. The genesis block still has the old MSP.
    let rolling =
        manifest(1).replace("Id: Org2MSP", "Id: Org2MSP\n  ca: {rollover: {generation: 1}}");
    case.network.apply(&rolling).await.unwrap();
    case.settle("the channel begins").await;
    case.desired = desired(&case.network, &case.nodes, RAFT, 1);

    let msp_id = &MspId::new("Org2MSP").unwrap();
    let roots = Msp::new(&case.desired.members[msp_id].msp).unwrap().cas().cloned().collect();
    let msp = &FolderParts { roots, ..FolderParts::default() };
    let goal = Goal { phase: Phase::Trusting, msp_id, msp, issuing: [&msp.roots[0]; 2] };
    let partner = access(&case.network, &case.nodes, &["org2"]);
    let mut peers = case.of(NodeKind::Peer);
    peers.retain(|peer| peer.msp_id == *msp_id);

    let missing = goal.is_reached(&partner, &peers, &[]).await.unwrap_err();
    assert_eq!(missing.message, "channel ledger does not have the changed MSP yet");
    assert!(missing.needs_others);
    // As after the loss of the only peer's volume.
    let described = [case.desired.id.clone()];
    let missing = goal.is_reached(&partner, &[], &described).await.unwrap_err();
    assert_eq!(missing.message, "channel ledger is at no node here yet");

    case.settle("the changed MSP").await;
    eventually("the phase", || async { goal.is_reached(&partner, &peers, &[]).await.is_ok() })
        .await;
    case.network.kill("orderer0").await.unwrap();
    let missing = goal.is_reached(&partner, &peers, &[]).await.unwrap_err();
    assert_eq!(missing.message, "channel ledger has no orderer that serves this owner");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_only_orderer_here_does_not_stop_while_another_owners_is_down() {
    let case = Case::start(3, 3, &[ORDERING, "org1", "org2"]).await;
    let orderers = case.of(NodeKind::Orderer);
    let own = &orderers[..1];
    eventually("three consenters", || async {
        Quorums::ask(&case.access, own).await.may_stop("orderer0").is_ok()
    })
    .await;
    case.network.kill("orderer2").await.unwrap();
    let quorums = Quorums::ask(&case.access, own).await;
    assert_eq!(quorums.shared_channels_of("orderer0"), ["supply"]);
    let refused = quorums.may_stop("orderer0").unwrap_err();
    assert!(refused.message.contains(&orderers[2].endpoint.to_string()), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn of_three_owners_that_want_to_restart_together_one_gets_its_turn() {
    let case = Case::start(3, 3, &[ORDERING]).await;
    let orderers = case.of(NodeKind::Orderer);
    let mut owners = Vec::new();
    for own in orderers.chunks(1) {
        let name = own[0].name.as_str();
        eventually("three consenters", || async {
            Quorums::ask(&case.access, own).await.check_turn(name).await.is_ok()
        })
        .await;
        // The owner of all three announces nothing.
        Quorums::ask(&case.access, &orderers).await.claim_turn(name).await.unwrap();
        owners.push((name, Quorums::ask(&case.access, own).await));
    }
    let turns = join_all(owners.iter().map(|(name, quorums)| quorums.claim_turn(name))).await;
    assert_eq!(turns.iter().filter(|turn| turn.is_ok()).count(), 1, "{turns:?}");
    // The others have withdrawn, and wait.
    for ((name, quorums), turn) in owners.iter().zip(turns) {
        assert_eq!(quorums.check_turn(name).await.is_ok(), turn.is_ok(), "{name}");
    }
}
