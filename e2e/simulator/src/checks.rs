//! The properties that hold after every event.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use weft_plan::verdict::{Commits, Finding};
use weft_report::Fault;
use weft_types::block::header_hash;

use crate::consortium::Consortium;
use crate::net::{Id, Net};
use crate::outcome::Violation;

/// The time in which a verdict has to be right, and a transaction has to commit.
pub(crate) const PATIENCE: Duration = Duration::from_secs(30);
/// The time for one transaction while the verdict says that none commits.
const ATTEMPT: Duration = Duration::from_secs(1);
/// The time for a recovery, and the longest pause between two turns.
pub(crate) const RECOVERY: Duration = Duration::from_secs(240);
const PAUSE: Duration = Duration::from_secs(10);

/// Properties 1 and 2: a company's verdict and its transactions agree within [`PATIENCE`].
pub(crate) async fn verdict_is_true(all: &mut Consortium, index: usize) -> Result<(), Violation> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let verdict = all.companies[index].verdict().await;
        let sentence = verdict.sentence();
        let violation = match &verdict.commits {
            Commits::Yes => {
                let commits = all.commits(index, PATIENCE).await;
                return commits.then_some(()).ok_or(Violation::FalseHealth(index));
            }
            Commits::No(cause) if !is_true(&all.net.now(), all.companies[index].peer, cause) => {
                return Err(Violation::FalseCause(index, sentence));
            }
            _ if all.commits(index, ATTEMPT).await => Violation::FalseAlarm(index, sentence),
            Commits::No(_) => return Ok(()),
            Commits::Unknown(_) => Violation::Undecided(index, sentence),
        };
        if Instant::now() >= deadline {
            return Err(violation);
        }
    }
}

/// Compares a finding at this peer with the faults that were injected.
fn is_true(net: &Net, peer: Id, cause: &Finding) -> bool {
    let named = |name: &str| {
        let by_name = net.machines.iter().position(|machine| machine.node.name == name);
        by_name.or_else(|| net.at(name))
    };
    let holds = |name: &str, is_so: &dyn Fn(Id) -> bool| named(name).is_some_and(is_so);
    let votes = |id| net.standing(id).is_some_and(|standing| standing.role.votes());
    let is_behind = |id| net.height(id) < net.committed.len() as u64;
    let mut everybody = 0..net.machines.len();
    match cause {
        Finding::Silent { node, .. } => holds(node, &|id| !net.machines[id].is_up),
        Finding::NotJoined { node } => holds(node, &|id| !net.has_channel(id)),
        Finding::Stuck { node, fault } => holds(node, &|id| match fault {
            Fault::Failed { .. } => net.failure(id).is_some(),
            Fault::Ahead { height } => *height < net.height(id),
            Fault::Outdated => is_behind(id) || !votes(id),
            Fault::Excluded => {
                is_behind(id) || (0..net.machines.len()).any(|other| net.withholds(other, id))
            }
            _ => false,
        }),
        Finding::CutOff { orderer, .. } => holds(orderer, &|id| !net.reaches(peer, id)),
        Finding::NoVote { orderer } => holds(orderer, &|id| !votes(id)),
        Finding::NoQuorum { absent, .. } => absent.iter().all(|name| {
            let is_apart = |id| (0..net.machines.len()).any(|other| !net.reaches(other, id));
            holds(name, &|id| !votes(id) || is_apart(id) || is_behind(id))
        }),
        Finding::NoLeader => everybody.any(|id| net.standing(id).is_some_and(|it| !it.has_leader)),
        Finding::Withheld { .. } => everybody.any(|id| net.withholds(id, peer)),
        _ => false,
    }
}

/// Property 3: all faults end, the owners take turns, and then every member can commit.
pub(crate) async fn recovers(all: &mut Consortium) -> Result<(), Violation> {
    let deadline = Instant::now() + RECOVERY;
    let mut pause = Duration::from_millis(250);
    loop {
        for index in all.members() {
            all.turn(index).await;
            never_forks(&all.net.now())?;
        }
        let Some(obstacle) = obstacle(all).await else { return Ok(()) };
        if Instant::now() >= deadline {
            return Err(Violation::NoRecovery(obstacle));
        }
        if pause == PAUSE {
            // Only a transaction makes a BFT channel replace a leader that orders nothing.
            all.commits(0, ATTEMPT).await;
        }
        sleep(pause).await;
        pause = PAUSE.min(pause * 3 / 2);
    }
}

async fn obstacle(all: &mut Consortium) -> Option<String> {
    let members = all.members();
    for index in &members {
        let company = &all.companies[*index];
        let listed = company.outcome.as_ref().map_or(0, |outcome| outcome.members.len());
        let differ = (listed != members.len()).then(|| format!("it sees {listed} members"));
        if let Some(pending) = company.pending().or(differ) {
            return Some(format!("company{index}: {pending}"));
        }
        if let Some(finding) = company.verdict().await.findings.first() {
            return Some(format!("company{index}: {finding}"));
        }
    }
    for index in members {
        if !all.commits(index, PATIENCE).await {
            return Some(format!("nothing commits for company{index}"));
        }
    }
    None
}

/// Property 4: every ledger continues the committed blocks or is a part of them. The first
/// block after a loss would break that too.
pub(crate) fn never_forks(net: &Net) -> Result<(), Violation> {
    let committed = net.committed.len() as u64;
    for (id, machine) in net.machines.iter().enumerate() {
        let Some(number) = net.height(id).min(committed).checked_sub(1) else { continue };
        let header = net.block(id, number).and_then(|block| block.header).unwrap_or_default();
        if header_hash(weft_testkit::suite(), &header) != net.committed[number as usize] {
            return Err(Violation::Fork(machine.node.name.clone(), number));
        }
    }
    Ok(())
}
