//! "Share the orderers of an existing network": the owner of three Raft orderers hands one consenter
//! to a partner that has joined without orderers.

use std::cell::RefCell;
use std::fs;

use anyhow::{Context, bail, ensure};
use tokio::process::Command;
use tokio::time::Instant;
use weft_api::{ConsensusType, ProposalStatus, StandingConsent};
use weft_model::channel_config::seats;
use weft_model::manifest::Manifest;

use super::chapters::{UP, await_approvals, copy_example};
use super::company::Company;
use super::story::{PATIENCE, Story, until};

pub const MANIFEST: &str = "network.yaml";
/// The orderer that a manifest with two replicas lacks.
const SURPLUS_ORDERER: &str = "orderer2";
const LIST_LIMIT_SECONDS: u32 = 15;

#[tokio::test(flavor = "multi_thread")]
async fn a_consenter_goes_to_a_partner_under_load() {
    let story = Story::of(&["farm", "mill"]);
    let [farm, mill] = story.companies();
    story.chapter("found", found_unshared(&story, farm)).await;
    story.chapter("admit", admit_without_orderers(&story, farm, mill)).await;
    let plot = async {
        story.chapter("share the ordering", share(&story, farm)).await;
        story.chapter("take a seat", take_seat(&story, farm, mill)).await;
        story.chapter("give up a seat", give_up_seat(&story, farm, mill)).await;
    };
    story.under_load(Box::pin(plot)).await;
    await_consenters(&story, &[farm, farm, mill]).await;
    assert_eq!(running_orderers(farm), ["orderer0", "orderer1"]);
    assert_eq!(running_orderers(mill), ["orderer0"]);
}

async fn found_unshared(story: &Story, founder: &Company) {
    copy_example(founder, MANIFEST);
    edit(founder, MANIFEST, |manifest| {
        let ordering = &mut manifest.networks[0].spec.ordering;
        ordering.consensus = Some(ConsensusType::Raft);
        ordering.replicas = 3;
        ordering.shared = false;
    });
    story.run(founder, UP).await;
    founder.takes_part.set(true);
}

async fn admit_without_orderers(story: &Story, founder: &Company, partner: &Company) {
    let own = format!("{}.yaml", partner.name);
    let answer = format!("{}.answer", partner.name);
    copy_example(partner, &own);
    edit(partner, &own, |manifest| manifest.networks[0].spec.ordering.replicas = 0);

    story.run(founder, "weft member invite").await;
    story.carry("supply.invitation", founder, partner);
    story.run(partner, &format!("weft member join supply.invitation -f {own}")).await;
    story.run(partner, UP).await;
    story.carry(&answer, partner, founder);
    story.run(founder, &format!("weft member admit {answer}")).await;
    partner.takes_part.set(true);
    await_approvals(story, "1.0", 1).await;
    await_consenters(story, &[founder; 3]).await;
    assert!(running_orderers(partner).is_empty());
}

async fn share(story: &Story, founder: &Company) {
    edit(founder, MANIFEST, |manifest| manifest.networks[0].spec.ordering.shared = true);
    story.run(founder, UP).await;
}

/// `member join` has written the partner's `shared`, `mspId` and `consensus`.
async fn take_seat(story: &Story, founder: &Company, partner: &Company) {
    edit(partner, MANIFEST, |manifest| {
        manifest.networks[0].spec.ordering.replicas = 1;
        manifest.channels[0].spec.standing_consent = Some(StandingConsent::Consenters);
    });
    story.run(partner, UP).await;
    let id = await_seat_proposal(founder, partner).await;
    // Standing consent gives no seat.
    await_consenters(story, &[founder; 3]).await;
    story.run(founder, &format!("weft proposal approve {id}")).await;
    await_consenters(story, &[founder, founder, founder, partner]).await;
}

/// The removal needs both companies' signatures, and the partner runs no command.
async fn give_up_seat(story: &Story, founder: &Company, partner: &Company) {
    let surplus = founder.network.state().unwrap().processes[SURPLUS_ORDERER];
    assert!(surplus.is_running());
    edit(founder, MANIFEST, |manifest| manifest.networks[0].spec.ordering.replicas = 2);
    story.run(founder, UP).await;
    await_consenters(story, &[founder, founder, partner]).await;

    let has_stopped = async || -> anyhow::Result<()> {
        ensure!(!surplus.is_running(), "its process runs");
        let is_recorded = founder.network.state()?.processes.contains_key(SURPLUS_ORDERER);
        ensure!(!is_recorded, "the network's record has a process of it");
        Ok(())
    };
    until("the surplus orderer stops", Instant::now() + PATIENCE, has_stopped).await;
}

pub fn edit(company: &Company, file: &str, change: impl FnOnce(&mut Manifest)) {
    let path = company.directory.join(file);
    let mut manifest = Manifest::parse(&fs::read_to_string(&path).unwrap()).unwrap();
    change(&mut manifest);
    fs::write(path, manifest.to_yaml().unwrap()).unwrap();
}

/// Waits until the founder lists a proposal for the partner's orderers that awaits its signature.
/// Returns its id.
async fn await_seat_proposal(founder: &Company, partner: &Company) -> String {
    let id = RefCell::new(String::new());
    let is_seat = |proposal: &&ProposalStatus| {
        proposal.awaited.contains(&founder.orderer_msp_id())
            && proposal.changes.iter().any(|change| change.contains(&partner.orderer_msp_id()))
    };
    let has_arrived = async || -> anyhow::Result<()> {
        let shell = founder.shell("weft proposal list -o json", LIST_LIMIT_SECONDS);
        let output = Command::from(shell).kill_on_drop(true).output().await?;
        let printed = String::from_utf8(output.stdout)?;
        let mut listed: serde_json::Value =
            serde_json::from_str(&printed).with_context(|| printed.clone())?;
        let open: Vec<ProposalStatus> = serde_json::from_value(listed["proposals"].take())?;
        let Some(seat) = open.iter().find(is_seat) else { bail!("the proposals are {open:?}") };
        id.borrow_mut().clone_from(&seat.id);
        Ok(())
    };
    until("the seat is proposed", Instant::now() + PATIENCE, has_arrived).await;
    id.take()
}

/// Waits until the config has one consenter for each entry of `owners`, and no other.
pub async fn await_consenters(story: &Story, owners: &[&Company]) {
    let mut expected = Vec::from_iter(owners.iter().map(|owner| Some(owner.orderer_msp_id())));
    expected.sort();
    let check = async |member: &Company| -> anyhow::Result<()> {
        let listed = seats::consenters(&member.config().await?);
        let found = listed.iter().map(|listed| listed.owner.as_ref().map(ToString::to_string));
        let mut found = Vec::from_iter(found);
        found.sort();
        ensure!(found == expected, "the consenters belong to {found:?}, not {expected:?}");
        Ok(())
    };
    story.await_everywhere("the config has the consenters", PATIENCE, check).await;
}

fn running_orderers(company: &Company) -> Vec<String> {
    let mut processes = company.network.state().unwrap().processes;
    processes.retain(|name, process| name.starts_with("orderer") && process.is_running());
    processes.into_keys().collect()
}
