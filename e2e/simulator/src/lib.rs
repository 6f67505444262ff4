//! The control plane on nodes in memory, under a history of faults that a seed chooses.
//!
//! ```text
//! WEFT_SIM_SEED=17 cargo test -p weft-simulator -- --exact tests::random_histories
//! ```
//!
//! The real `converge`, `plan` and verdict run under a virtual clock. The orderers are the real cores in
//! [`weft_ordering_sim`], so they authorize configs, and can fork. A seed repeats exactly, keys included.
//!
//! | Module | Owns |
//! | --- | --- |
//! | `net` | the nodes, and their answers to the control plane's calls |
//! | `company` | an owner: keys, manifest, and turns |
//! | `consortium` | all owners, and their agreement |
//! | `history` | the events |
//! | `hostile`, `misdeeds` | a history with a company that misbehaves, and what that one tries |
//! | `checks` | the four properties |
//! | [`conformance`] | the calls that must have the same effect here and at real nodes |

#![allow(clippy::expect_used, clippy::unwrap_used, clippy::panic)]

mod checks;
mod company;
pub mod conformance;
mod consortium;
mod history;
mod hostile;
mod misdeeds;
mod net;
mod outcome;
#[cfg(test)]
mod tests;

use consortium::{Consortium, Shape};
pub use net::Flaw;
pub use outcome::{Failure, Summary, Violation};
use weft_sim::Rng;

/// Runs a seed's history of so many events.
///
/// # Errors
/// The first violation.
pub fn run(seed: u64, events: usize, flaw: Flaw) -> Result<Summary, Failure> {
    in_virtual_time(seed, async {
        let mut rng = Rng::new(seed);
        let mut all = Consortium::new(Shape::draw(&mut rng), rng, flaw);
        let outcome = history::random(&mut all, events).await;
        all.conclude(outcome)
    })
}

/// Runs a seed's history of so many misdeeds of one company, and then its expulsion.
///
/// # Errors
/// The first violation.
pub fn run_hostile(seed: u64, events: usize) -> Result<Summary, Failure> {
    in_virtual_time(seed, async {
        let mut rng = Rng::new(seed);
        let mut all = Consortium::new(Shape::draw_byzantine(&mut rng), rng, Flaw::default());
        let outcome = hostile::random(&mut all, events).await;
        all.conclude(outcome)
    })
}

fn in_virtual_time<T>(seed: u64, work: impl Future<Output = T>) -> T {
    // Without a driver for sockets, nothing can be dialled by mistake.
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_time().start_paused(true).build().expect("a runtime");
    weft_crypto::seeded::with_seed(seed, || runtime.block_on(Box::pin(work)))
}
