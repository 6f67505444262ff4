//! Two companies restart their orderers on a channel that can spare one.

use std::sync::Arc;

use anyhow::{anyhow, ensure};
use tokio::time::Instant;
use weft_api::ConsensusType;
use weft_converge::quorum::Quorums;
use weft_e2e::programs;
use weft_local::directory::layout::ORDERING;
use weft_local::progress::Silent;
use weft_local::{Runner, UpOptions};
use weft_model::NodeKind;

use super::chapters::{UP, copy_example};
use super::company::Company;
use super::handover::{MANIFEST, await_consenters, edit};
use super::story::{PATIENCE, Story, until};
use crate::ledger_converge::{access, node_ref};

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_waits_for_the_one_that_another_company_has_announced() {
    let story = Story::of(&["farm", "mill"]);
    let [farm, mill] = story.companies();
    copy_example(farm, MANIFEST);
    copy_example(mill, "mill.yaml");
    edit(farm, MANIFEST, |manifest| {
        let ordering = &mut manifest.networks[0].spec.ordering;
        ordering.consensus = Some(ConsensusType::Raft);
        ordering.replicas = 2;
    });
    story.run(farm, UP).await;
    story.run(farm, "weft member invite").await;
    story.carry("supply.invitation", farm, mill);
    story.run(mill, "weft member join supply.invitation -f mill.yaml").await;
    story.run(mill, UP).await;
    story.carry("mill.answer", mill, farm);
    story.run(farm, "weft member admit mill.answer").await;
    farm.takes_part.set(true);
    mill.takes_part.set(true);
    await_consenters(&story, &[farm, farm, mill]).await;

    announce_restart(mill).await;
    let before = [orderer_ids(farm), orderer_ids(mill)].concat();
    for company in [farm, mill] {
        edit(company, MANIFEST, |manifest| {
            manifest.networks[0].spec.ordering.node.log_level = Some("warn".to_owned());
        });
    }
    let printed = story.run(farm, UP).await;
    assert!(orderer_ids(farm).iter().all(|id| before.contains(id)), "the farm has not waited");
    assert!(printed.contains("about to restart"));

    // The announcement would outlast this wait, but ends with the mill's process.
    story.run(mill, UP).await;
    let has_restarted = async |member: &Company| -> anyhow::Result<()> {
        ensure!(orderer_ids(member).iter().all(|id| !before.contains(id)), "one still waits");
        Ok(())
    };
    story.await_everywhere("the orderers restart", PATIENCE, has_restarted).await;
    story.commit_everywhere().await;
}

/// Acts as the company's `weft up` does just before it stops its orderer.
async fn announce_restart(company: &Company) {
    let options = UpOptions {
        manifest: vec![company.directory.join(MANIFEST)],
        manifest_folder: None,
        folder: company.network.dir(),
        weft: programs().unwrap().join("weft"),
    };
    let mut nodes = Runner::prepare(&options, Arc::new(Silent)).unwrap().nodes().to_vec();
    nodes.retain(|node| node.kind == NodeKind::Orderer);
    let access = access(&company.network, &nodes, &[ORDERING]);
    let orderers = Vec::from_iter(nodes.iter().map(node_ref));
    let has_turn = async || -> anyhow::Result<()> {
        let quorums = Quorums::ask(&access, &orderers).await;
        ensure!(quorums.shared_channels_of("orderer0") == ["supply"], "it is no consenter");
        quorums.claim_turn("orderer0").await.map_err(|refused| anyhow!(refused.message))
    };
    until("the orderer gets its turn", Instant::now() + PATIENCE, has_turn).await;
}

/// The process ids of a company's orderers.
fn orderer_ids(company: &Company) -> Vec<u32> {
    let mut processes = company.network.state().unwrap().processes;
    processes.retain(|name, _| name.starts_with("orderer"));
    processes.values().map(|process| process.pid).collect()
}
