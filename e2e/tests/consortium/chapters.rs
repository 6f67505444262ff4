//! What happens to the companies, one function for each section of the page.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use tokio::time::Instant;
use weft_crypto::Certificate;
use weft_e2e::page::checkout;
use weft_e2e::programs;
use weft_model::channel_config::seats;
use weft_model::pki::rollover::Phase;
use weft_types::seek::Position;

use super::company::Company;
use super::story::{PATIENCE, Story, until};
use crate::support::now;

pub const UP: &str = "weft up --detach";
const RAISE_VERSION: &str = r"sed -i '/ version:/s/1\.0/2.0/' network.yaml";
/// The time within which a revocation has to be in force at every member.
const REVOCATION_LIMIT: Duration = Duration::from_secs(30);
/// Each of the three phases waits for nodes that read their files every ten seconds.
const ROLLOVER_PATIENCE: Duration = Duration::from_secs(300);
const DAY: Duration = Duration::from_secs(24 * 3600);

pub async fn found(story: &Story, founder: &Company) {
    copy_example(founder, "network.yaml");
    story.run(founder, UP).await;
    founder.takes_part.set(true);
    story.await_members().await;
}

pub async fn admit(story: &Story, newcomer: &Company) {
    let members = story.members();
    let sponsor = members[0];
    let own = format!("{}.yaml", newcomer.name);
    let answer = format!("{}.answer", newcomer.name);
    copy_example(newcomer, &own);

    let invited = story.run(sponsor, "weft member invite").await;
    story.carry("supply.invitation", sponsor, newcomer);
    let joined = story.run(newcomer, &format!("weft member join supply.invitation -f {own}")).await;
    assert_eq!(fingerprint(&invited, "invitation"), fingerprint(&joined, "invitation"));
    story.run(newcomer, UP).await;
    story.carry(&answer, newcomer, sponsor);

    let vote = async {
        let proposed = story.run(sponsor, &format!("weft member admit {answer}")).await;
        assert_eq!(fingerprint(&joined, "answer"), fingerprint(&proposed, "answer"));
        approve(story, &proposed, &members[1..majority(members.len())]).await;
        newcomer.takes_part.set(true);
        story.await_members().await;
        await_approvals(story, "1.0", 1).await;
    };
    story.decision(vote).await;
    let listed = story.read(newcomer, "weft member list").await;
    assert!(members.iter().all(|member| listed.contains(&member.msp_id())));
}

pub async fn upgrade(story: &Story, late: &Company) {
    let mut punctual = story.members();
    punctual.retain(|member| member.name != late.name);
    let edits = async {
        for member in punctual {
            story.run(member, RAISE_VERSION).await;
            story.run(member, UP).await;
        }
        let is_committed = async |member: &Company| -> anyhow::Result<()> {
            let definition = member.definition().await?;
            ensure!(definition.version == "2.0", "the version is {}", definition.version);
            Ok(())
        };
        story.await_everywhere("the new version is committed", PATIENCE, is_committed).await;
    };
    story.decision(edits).await;

    // The others work without the late company, whose manifest does not ask for the way back.
    let notes = story.run(late, UP).await;
    assert!(notes.contains("the manifest is behind the channel, which has version"));
    assert!(!story.read(late, "weft proposal list").await.contains("asset"));
    story.commit_everywhere().await;
    let definition = late.definition().await.unwrap();
    assert_ne!(definition.approvals.get(&late.msp_id()), Some(&true));
    // If one of three companies left now, the late one would be needed to endorse.
    let leaver = story.members()[0];
    let leaving = leaver.shell("weft member leave --dry-run", 60).output().unwrap();
    let warnings = String::from_utf8_lossy(&leaving.stdout);
    let is_needed = story.members().len() == 3;
    assert_eq!(warnings.contains("chaincode asset lacks endorsers"), is_needed, "{warnings}");

    let edit = async {
        story.run(late, RAISE_VERSION).await;
        story.run(late, UP).await;
        await_approvals(story, "2.0", 2).await;
    };
    story.decision(edit).await;
}

pub async fn revoke(story: &Story, company: &Company) {
    let eve = company.user("eve");
    let channel = company.network.channel().unwrap();
    for member in story.members() {
        member.peer_for(&eve).unwrap().chain_info(&channel).await.unwrap();
        member.orderer_for(&eve).unwrap().block(&channel, Position::Block(0)).await.unwrap();
    }
    let is_refused = async |member: &Company| -> anyhow::Result<()> {
        let Err(refusal) = member.peer_for(&eve)?.chain_info(&channel).await else {
            bail!("the peer answers her");
        };
        ensure!(format!("{refusal:?}").contains("access denied"), "{refusal}");
        let Err(refusal) = member.orderer_for(&eve)?.block(&channel, Position::Block(0)).await
        else {
            bail!("the orderer answers her");
        };
        ensure!(format!("{refusal:?}").contains("Forbidden"), "{refusal}");
        Ok(())
    };
    // No other company runs a command.
    let command = format!("weft identity revoke {} eve", company.name);
    let revocation = story.run(company, &command);
    let in_force = async {
        let began = Instant::now();
        story.await_everywhere("the revocation is in force", REVOCATION_LIMIT, is_refused).await;
        assert!(began.elapsed() <= REVOCATION_LIMIT, "it took {:?}", began.elapsed());
    };
    tokio::join!(revocation, in_force);
}

pub async fn roll_over(story: &Story, company: &Company) {
    change_cas(story, company, &format!("weft ca rollover {} ordering", company.name)).await;
}

pub async fn replace_keys(story: &Story, company: &Company) {
    let key_of = |file: &Path| {
        Certificate::from_pem(&fs::read_to_string(file).unwrap()).unwrap().public_key().clone()
    };
    let keys = || Vec::from_iter(company.certificate_files().iter().map(|file| key_of(file)));
    let leaked = keys();
    let admin = company.user("admin");
    change_cas(story, company, "weft ca replace-keys").await;
    assert!(keys().iter().all(|key| !leaked.contains(key)));
    for member in story.members() {
        let channel = member.network.channel().unwrap();
        let refusal = member.peer_for(&admin).unwrap().chain_info(&channel).await.unwrap_err();
        assert!(format!("{refusal:?}").contains("access denied"), "{refusal:?}");
    }
}

async fn change_cas(story: &Story, company: &Company, command: &str) {
    let old = trusted_cas(company, company).await.unwrap();
    let has_ended = async || -> anyhow::Result<()> {
        let rollovers = company.network.state()?.rollovers;
        let phases = Vec::from_iter(rollovers.values().map(|rollover| rollover.phase));
        ensure!(phases == [Phase::Done, Phase::Done], "the phases are {phases:?}");
        Ok(())
    };
    let trusts_new = async |member: &Company| -> anyhow::Result<()> {
        let new = trusted_cas(member, company).await?;
        ensure!(new.len() == old.len() && new.is_disjoint(&old), "old CAs are left");
        Ok(())
    };
    let rollover = async {
        story.run(company, command).await;
        until("the rollover ends", Instant::now() + ROLLOVER_PATIENCE, has_ended).await;
        story.await_everywhere("the config has the new CAs alone", PATIENCE, trusts_new).await;
        story.await_members().await;
    };
    story.decision(rollover).await;
}

/// Certificates last 90 days, and are renewed after 60. Nobody runs a command.
pub async fn renew(story: &Story, clock: &Path) {
    let tomorrow = now().saturating_add(DAY);
    let has_renewed = async |member: &Company| -> anyhow::Result<()> {
        for file in member.certificate_files() {
            let pem = fs::read_to_string(&file).with_context(|| file.display().to_string())?;
            let is_new = Certificate::from_pem(&pem)?.not_before() > tomorrow;
            ensure!(is_new, "{} is the old one", file.display());
        }
        Ok(())
    };
    set_clock(clock, "+70d").await;
    story.await_everywhere("every certificate is renewed", PATIENCE, has_renewed).await;
    story.commit_everywhere().await;
    // The config still has the consenters' earlier certificates, which have expired by then.
    set_clock(clock, "+100d").await;
}

pub async fn restore(story: &Story, company: &Company) {
    story.run(company, "weft down").await;
    story.run(company, "cp -a .weft backup").await;
    story.run(company, UP).await;
    // The copy lacks these transactions, and the orderer's votes for them.
    story.commit_everywhere().await;
    let lost_id = consenter_id(company, company).await.unwrap();
    lose(company).await;
    story.commit_everywhere().await;

    let has_new_id = async |member: &Company| -> anyhow::Result<()> {
        ensure!(consenter_id(member, company).await? != lost_id, "it has its earlier id");
        Ok(())
    };
    let restoration = async {
        story.run(company, "cp -a backup .weft").await;
        story.run(company, UP).await;
        company.takes_part.set(true);
        story.await_everywhere("the orderer is a new consenter", PATIENCE, has_new_id).await;
        story.await_members().await;
    };
    story.decision(restoration).await;
}

pub async fn expel(story: &Story, silent: &Company) {
    let needed = majority(story.members().len());
    lose(silent).await;
    let others = story.members();
    let vote = async {
        let command = format!("weft member remove {}", silent.msp_id());
        let proposed = story.run(others[0], &command).await;
        approve(story, &proposed, &others[1..needed]).await;
        story.await_members().await;
    };
    story.decision(vote).await;
}

pub async fn leave(story: &Story, leaver: &Company) {
    let needed = majority(story.members().len());
    leaver.takes_part.set(false);
    let others = story.members();
    let vote = async {
        let proposed = story.run(leaver, "weft member leave").await;
        approve(story, &proposed, &others[..needed - 1]).await;
        story.await_members().await;
    };
    story.decision(vote).await;
    story.run(leaver, "weft down").await;
}

fn majority(members: usize) -> usize {
    members / 2 + 1
}

pub fn copy_example(company: &Company, file: &str) {
    let example = checkout().join(format!("examples/consortium/{}.yaml", company.name));
    fs::copy(example, company.directory.join(file)).unwrap();
}

fn fingerprint<'a>(printed: &'a str, file: &str) -> &'a str {
    let label = format!("fingerprint of the {file}: ");
    printed.lines().find_map(|line| line.strip_prefix(label.as_str())).unwrap()
}

/// Each of these companies approves the proposal that a command has made. The first reads it before.
async fn approve(story: &Story, proposed: &str, approvers: &[&Company]) {
    let result = proposed.lines().rev().find_map(|line| line.strip_prefix("proposal ")).unwrap();
    let (id, state) = result.split_once(' ').unwrap();
    assert_eq!(state == "is applied", approvers.is_empty(), "proposal {result}");
    if let Some(reader) = approvers.first() {
        story.read(reader, &format!("weft proposal show {id}")).await;
        if *reader.programs.borrow() == programs().unwrap() {
            super::console::assert_shows_alike(reader, id).await;
        }
        assert!(story.read(reader, "weft proposal list").await.contains(id));
        let short =
            reader.shell(&format!("weft proposal approve {}", &id[..8]), 60).output().unwrap();
        let said = String::from_utf8_lossy(&short.stdout);
        assert!(!short.status.success() && said.contains("the whole id"), "{said}");
    }
    for approver in approvers {
        story.run(approver, &format!("weft proposal approve {id}")).await;
    }
}

/// Waits until every member has approved the committed definition, which is this one.
pub async fn await_approvals(story: &Story, version: &str, sequence: i64) {
    let has_approved = async |member: &Company| -> anyhow::Result<()> {
        let definition = member.definition().await?;
        let found = (definition.version.as_str(), definition.sequence);
        ensure!(found == (version, sequence), "the definition is {found:?}");
        let approvals = &definition.approvals;
        ensure!(approvals.get(&member.msp_id()) == Some(&true), "the approvals are {approvals:?}");
        Ok(())
    };
    story.await_everywhere("every member approves the contract", PATIENCE, has_approved).await;
}

/// The CAs of a company's two MSPs, in the config at a member.
async fn trusted_cas(member: &Company, company: &Company) -> anyhow::Result<BTreeSet<Vec<u8>>> {
    let config = member.config().await?;
    let mut cas = BTreeSet::new();
    for msp_id in [company.msp_id(), company.orderer_msp_id()] {
        let msp = config.msps().get(msp_id.as_str()).context("the MSP is gone")?;
        cas.extend(msp.cas().map(|ca| ca.der().to_vec()));
    }
    Ok(cas)
}

/// The id of a company's consenter, in the config at a member.
async fn consenter_id(member: &Company, company: &Company) -> anyhow::Result<u32> {
    let own = Some(company.orderer_msp_id());
    let mut listed = seats::consenters(&member.config().await?).into_iter();
    let found = listed.find(|consenter| consenter.owner.as_ref().map(ToString::to_string) == own);
    found.and_then(|consenter| consenter.id).context("the company has no consenter")
}

/// Kills a company's processes, and deletes its keys and ledgers.
async fn lose(company: &Company) {
    println!("the {} is lost", company.name);
    company.takes_part.set(false);
    let state = company.network.state().unwrap();
    company.network.kill_all();
    let is_gone = async || -> anyhow::Result<()> {
        let runs = state.processes.values().any(|process| process.is_running());
        ensure!(!runs && state.running_supervisor().is_none(), "a process runs");
        Ok(fs::remove_dir_all(company.network.dir())?)
    };
    until("the loss", Instant::now() + PATIENCE, is_gone).await;
}

async fn set_clock(clock: &Path, offset: &str) {
    println!("the clock is set to {offset}");
    let tomorrow = now().saturating_add(DAY);
    let next = clock.with_extension("next");
    fs::write(&next, offset).unwrap();
    fs::rename(next, clock).unwrap();
    let has_moved = async || -> anyhow::Result<()> {
        ensure!(now() > tomorrow, "it is {}", now());
        Ok(())
    };
    until("the clock moves", Instant::now() + PATIENCE, has_moved).await;
}
