//! A second deployment of an organization, as a rehearsal of a move leaves one.

use weft_converge::channel::{ChannelOutcome, ConfigState};
use weft_local::directory::layout::ORDERING;
use weft_model::channel_config::DesiredChannel;
use weft_types::MspId;

use super::Case;

async fn case_and_rival() -> (Case, DesiredChannel) {
    let mut case = Case::start(1, 1, &[ORDERING, "org1", "org2"]).await;
    case.settle("the channel is created").await;
    let mut rival = case.desired.clone();
    rival.members.get_mut(&MspId::new("Org1MSP").unwrap()).unwrap().anchor_peers[0].port += 1;
    (case, rival)
}

fn waits_for(outcome: &ChannelOutcome, reason: &str) -> bool {
    matches!(&outcome.config, ConfigState::Waiting(waiting) if waiting.reason == reason)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_later_of_two_deployments_stops_rewriting_the_anchor_peers() {
    let (case, rival) = case_and_rival().await;
    let mut first = case.once().await;
    let mut later = case.once_with(&rival, None).await;
    for _ in 0..6 {
        first = case.once_with(&case.desired, first.record.as_ref()).await;
        later = case.once_with(&rival, later.record.as_ref()).await;
    }
    assert!(waits_for(&later, "ConfigContested"), "{:?}", later.config);
    assert_eq!(first.config, ConfigState::InSync);
    assert_eq!(later.sequence, Some(6));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_adopted_channel_gets_no_anchor_peers_that_do_not_run() {
    let (case, rival) = case_and_rival().await;
    case.network.kill("peer0.org1").await.unwrap();
    let outcome = case.once_with(&rival.adopted(), None).await;
    assert!(waits_for(&outcome, "PeersNotReady"), "{:?}", outcome.config);
    assert_eq!(outcome.sequence, Some(0));
}
