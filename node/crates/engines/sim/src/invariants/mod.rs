//! The properties that every run has, a file each.

pub mod agreement;
pub mod complete_leaders;
pub mod durability;
pub mod kept_promises;
pub mod liveness;
pub mod no_refusal;
pub mod one_config;
pub mod one_leader;
pub mod one_vote;
pub mod order;
pub mod signed_blocks;
mod violation;

pub use violation::Violation;
