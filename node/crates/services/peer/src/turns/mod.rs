//! Runs the [schedules](weft_endorsing::schedule) of hot keys: clock, locks, wake-ups and memory.
//!
//! The gateway takes a [`Turn`] for each `Endorse`, and the endorser shows it every simulation before
//! anything is stored or signed.

mod metrics;
mod queue;
mod scheduler;
mod turn;
pub(crate) mod wire;

pub use scheduler::Scheduler;
pub(crate) use turn::Simulated;
pub use turn::Turn;
