//! The life of a network: a seed picks features and events, and a model of the acknowledged writes
//! judges every node after each event. `docs/internals/testing.md` has the rules and the verdicts.

mod client;
mod events;
mod judge;
mod manifest;
mod model;
mod network;
mod reads;
mod restore;
mod status;
mod story;
mod verdict;
mod writes;

use std::time::Duration;

use tokio::time::{Instant, timeout};

use self::client::Client;
use self::events::Stage;
use self::judge::{Demand, Judge};
use self::network::Network;
use self::story::Story;
use self::verdict::{Kind, Verdict};
use crate::support::seeds;

/// A life that hangs ends here, and so still stops its processes.
const LIFE_TIMEOUT: Duration = Duration::from_secs(300);

#[tokio::test(flavor = "multi_thread")]
async fn every_peer_of_an_organization_is_replaced_by_a_snapshot() {
    let subjects = [
        "has_collections: true, has_key_policies: true",
        "AddPeer(Join { is_by_snapshot: true",
        "KillIndexBuild",
        r#"LosePeerVolume("peer0.org1", Join { is_by_snapshot: true"#,
    ];
    live_with(29, &subjects).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_index_a_segment_and_volumes_are_lost() {
    live_with(22, &["LeaveOutIndex", "LoseSegment", "LosePeerVolume"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn encrypted_peers_miss_their_archive_and_are_restored() {
    live_with(10, &["is_encrypted: true", "AbsentArchive", r#"Restore("org1")"#]).await;
}

/// `WEFT_LIFE_SEEDS` says how many seeds run, and `WEFT_E2E_SEED` which is the first.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "a campaign: make life"]
async fn random_lives() {
    for seed in seeds("WEFT_LIFE_SEEDS", 1) {
        live(seed).await;
    }
}

/// A change of the stories must not take from a test what it was chosen for.
async fn live_with(seed: u64, subjects: &[&str]) {
    let story = Story::of(seed).to_string();
    for subject in subjects {
        assert!(story.contains(*subject), "choose a seed with {subject}: {story}");
    }
    live(seed).await;
}

async fn live(seed: u64) {
    let story = Story::of(seed);
    eprintln!("seed {seed}: {story}");
    let network = Network::empty();
    let client = Client::new(&network, &story.setup, seed);
    let judge = Judge::new(&network, &client);
    let stage = Stage { network: &network, client: &client, judge: &judge, setup: story.setup };
    match timeout(LIFE_TIMEOUT, Box::pin(tell(&story, stage))).await {
        Ok(Ok(())) => {}
        Ok(Err(verdict)) => judge.pronounce(verdict),
        Err(elapsed) => judge.pronounce(Verdict::new(Kind::Stalled, "the life", elapsed)),
    }
    let verdicts: Vec<String> = judge.verdicts().iter().map(Verdict::to_string).collect();
    assert!(verdicts.is_empty(), "seed {seed}:\n{}", verdicts.join("\n"));
}

async fn tell(story: &Story, mut stage: Stage<'_>) -> Result<(), Verdict> {
    let began = Instant::now();
    let Stage { network, client, judge, .. } = stage;
    network.change(network.up(&story.setup)).await?;
    client.model.borrow_mut().indexes.extend(story.setup.indexes());
    client.open().await?;
    for event in &story.events {
        client.write_some().await;
        eprintln!("event at {:.1?}: {event:?}", began.elapsed());
        stage.setup = stage.setup.after(*event);
        client.model.borrow_mut().indexes.extend(stage.setup.indexes());
        Box::pin(stage.play(*event)).await?;
        eprintln!("trial at {:.1?}", began.elapsed());
        judge.try_network(&stage.setup, Demand::Ready).await?;
    }
    // The last trial has written too.
    client.settle().await?;
    let writes = client.model.borrow().commits.len();
    eprintln!("end at {:.1?}, with {writes} valid writes", began.elapsed());
    Ok(())
}
