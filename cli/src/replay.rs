//! `weft replay`: runs committed transactions against a contract's directory, and compares the results
//! with the ledger's. It only reads the network.

mod args;
mod contract;
mod network;
mod project;
mod report;
mod words;

use std::ops::RangeInclusive;
use std::path::Path;
use std::pin::pin;

use indicatif::MultiProgress;
use weft_base::report as with_causes;
use weft_replay::{Plan, Report};
use weft_types::BlockNumber;
use weft_validation::comparison::{Compared, Stop, Tally};

pub use self::args::ReplayArgs;
use self::contract::Preparation;
use self::network::History;
use self::report::Answer;
use crate::answer::{CommandError, Output, load, patiently, put, save};
use crate::call::{Reached, Wanted};
use crate::network::Signals;
use crate::scratch::{Input, Replaying, Scratch, lock, origin, progress_bar};

/// Carries out the command. `reach` finds the peer and the identity, and `local_network` is the
/// directory of that peer's network if it runs on this machine.
///
/// # Errors
/// What keeps it from replaying, a difference, and a replay that has compared nothing.
pub async fn run(
    args: ReplayArgs,
    output: Output,
    local_network: Option<&Path>,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(), CommandError> {
    let history = History::find(&args, local_network, reach).await?;
    let blocks = history.choose_blocks(&args).await?;
    let temporary = tempfile::Builder::new().prefix("weft-replay-").tempdir()?;
    let kept = std::path::absolute(args.scratch.as_deref().unwrap_or(temporary.path()))?;
    std::fs::create_dir_all(&kept)
        .map_err(|error| format!("failed to create {}: {error}", kept.display()))?;
    let _lock = lock(&kept, "replay", "--scratch")?;

    let preparation = Preparation::new(&args, &history, temporary.path(), &kept);
    let mut signals = Signals::new()?;
    let replaying = async {
        let plan = preparation.plan(blocks.clone()).await?;
        replay(&history, &plan, &kept).await
    };
    let (report, compared) = tokio::select! {
        replayed = replaying => replayed?,
        () = signals.asked_to_end() => return Err("the replay was interrupted".into()),
    };
    let answer = Answer::new(&history, blocks, report);
    let found = answer.check_found(&args, &compared.chaincodes);
    // A program gets its report also if that is empty.
    if let Some(text) = output.structured(&answer)?.or(found.is_ok().then(|| answer.to_string())) {
        put(&text)?;
    }
    found?;
    answer.result(args.strict)
}

/// Continues the ledger that an earlier replay has left in `kept`, if that is of any use.
async fn replay(
    history: &History,
    plan: &Plan,
    kept: &Path,
) -> Result<(Report, Compared), CommandError> {
    let plan_file = plan.directory.join("plan.json");
    save(&plan_file, &serde_json::to_vec(plan)?, false)?;
    // The ledger of a check has no histories of keys.
    let origin =
        origin(&history.source, &history.chain, history.start.as_ref()).await? + "history\n";
    let directory = kept.join("ledgers").join(history.channel.as_str());
    for _ in 0..2 {
        let scratch = Scratch::open(directory.clone(), &origin)?;
        if let Some(replayed) = replay_on(&scratch, history, plan, &plan_file).await? {
            return Ok(replayed);
        }
        scratch.delete()?;
    }
    Err(format!("failed to use the ledger in {}", directory.display()).into())
}

/// `None` if the ledger is past the first block, or has blocks that the node no longer has, as after
/// `weft checkpoint restore`.
async fn replay_on(
    scratch: &Scratch,
    history: &History,
    plan: &Plan,
    plan_file: &Path,
) -> Result<Option<(Report, Compared)>, CommandError> {
    let snapshot = history.start.as_ref().map(|start| start.directory.as_path());
    let replaying = Replaying { plan: plan_file, shows_output: plan.shows_output };
    let starting = scratch.start(&history.channel, snapshot, false, Some(replaying));
    let (input, results, earlier) = patiently("starting the contract", starting).await?;
    if earlier.height > *plan.blocks.start() {
        drop(input);
        return results.finish(|_| {}).await.map(|_| None);
    }
    let last = *plan.blocks.end();
    let mut bar = progress_bar(&history.channel, earlier.height..last.saturating_add(1));
    if !plan.shows_output {
        bar = MultiProgress::new().add(bar);
    }
    let mut finishing = pin!(results.finish(|tally: &Tally| bar.set_position(tally.height)));
    let (fed, compared) = tokio::select! {
        fed = feed(history, earlier.height..=last, input) => (fed, finishing.await?),
        compared = &mut finishing => (Ok(()), compared?),
    };
    let is_other_chain =
        |stop: &Stop| matches!(stop, Stop::Refused { block, .. } if *block == earlier.height);
    if earlier.blocks() > 0 && compared.stop.as_ref().is_some_and(is_other_chain) {
        return Ok(None);
    }
    let mut report: Report = serde_json::from_slice(&load(&plan.report_file())?)?;
    if report.last_block != Some(last) && report.stopped.is_none() {
        let describe = |stop: &Stop| match snapshot.filter(|_| is_other_chain(stop)) {
            Some(_) => format!("the peer's blocks do not continue the snapshot: {stop}"),
            None => stop.to_string(),
        };
        let stop = compared.stop.as_ref().map(describe);
        let cause = stop.or(fed.err().map(|error| with_causes(&*error)));
        report.stopped = Some(cause.unwrap_or_else(|| "the blocks ended early".to_owned()));
    }
    Ok(Some((report, compared)))
}

async fn feed(
    history: &History,
    numbers: RangeInclusive<BlockNumber>,
    mut input: Input,
) -> Result<(), CommandError> {
    let mut blocks = history.chain.read_from(*numbers.start(), None)?;
    for _ in numbers {
        if !input.send(&blocks.next().await?).await {
            break;
        }
    }
    Ok(())
}
