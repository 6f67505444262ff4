//! Finds out by further runs whether a difference has another cause than the contract's arithmetic.
//!
//! A contract takes transient data out of its proposal, without a request that could be seen. So a run
//! gets made-up data under every word that could be a key. If that changes its outcome, and nothing
//! else does, the function takes transient data.

use std::time::Duration;

use weft_replay::Verdict;

use super::execution::Execution;

/// Repetitions before a change is put down to transient data, and not to chance. A random
/// branch passes each round with a chance of at most a quarter.
const ROUNDS: usize = 8;
/// Contracts often read the clock in seconds.
const CLOCK_TICK: Duration = Duration::from_secs(1);

/// What the outcome of a function depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dependence {
    /// Its arguments and the state, as far as is known.
    Ledger,
    /// Something that changes from run to run, such as a clock.
    Chance,
    Transient,
}

/// `first` is the verdict on the transaction's first run.
pub(super) async fn diagnose(
    execution: &Execution,
    first: &Verdict,
    words: &[String],
) -> anyhow::Result<Dependence> {
    let recorded = &execution.recorded;
    tokio::time::sleep(CLOCK_TICK).await;
    for _ in 0..ROUNDS {
        let with_data = execution.repeat(recorded.proposal_with_transient(words)).await?;
        if with_data == *first {
            return Ok(Dependence::Ledger);
        }
        let again = execution.repeat(recorded.proposal()).await?;
        if again != *first {
            return Ok(Dependence::Chance);
        }
    }
    Ok(Dependence::Transient)
}
