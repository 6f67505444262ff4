//! Campaigns of simulations: many seeds, on all cores.
//!
//! `WEFT_SIM_SEEDS=10000` runs more seeds than a test asks for, `WEFT_SIM_SEED=17` replays one.

use std::fmt::Display;
use std::num::NonZero;
use std::time::Instant;
use std::{env, thread};

/// Runs `count` seeds, or those that the environment names, and returns their reports.
///
/// # Panics
/// If any fails: with each failure, and the command that replays it.
pub fn explore<R: Send, E: Display>(
    count: u64,
    run: impl Fn(u64) -> Result<R, E> + Sync,
) -> Vec<R> {
    let variable = |name| env::var(name).ok().map(|value| value.parse::<u64>().expect("a number"));
    let all = 0..variable("WEFT_SIM_SEEDS").unwrap_or(count);
    let seeds = variable("WEFT_SIM_SEED").map_or(all, |seed| seed..seed + 1);
    let test = thread::current().name().unwrap_or_default().to_owned();
    let package = env::var("CARGO_PKG_NAME").unwrap_or_default();
    let run = |seed| {
        let replay = format!("WEFT_SIM_SEED={seed} cargo test -p {package} -- --exact {test}");
        run(seed).map_err(|failure| format!("{failure}\nto replay it: {replay}\n"))
    };
    let (cores, begun) = (thread::available_parallelism().map_or(1, NonZero::get), Instant::now());
    let share = |core| seeds.clone().skip(core).step_by(cores).map(run).collect::<Vec<_>>();
    let outcomes: Vec<_> = thread::scope(|scope| {
        let workers: Vec<_> = (0..cores).map(|core| scope.spawn(move || share(core))).collect();
        workers.into_iter().flat_map(|worker| worker.join().unwrap()).collect()
    });
    println!("{test}: {} seeds in {:.0?}", outcomes.len(), begun.elapsed());
    let failures: Vec<_> = outcomes.iter().filter_map(|one| one.as_ref().err().cloned()).collect();
    assert!(failures.is_empty(), "{} failed:\n{}", failures.len(), failures.join("\n"));
    outcomes.into_iter().flatten().collect()
}
