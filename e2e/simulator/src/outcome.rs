//! How a history ends.

use std::fmt;

use weft_crypto::Digest;

/// A history in which every property held.
#[derive(Debug, PartialEq, Eq)]
pub struct Summary {
    /// The events, a line each.
    pub history: Vec<String>,
    /// The hash of each block that a peer has committed.
    pub blocks: Vec<Digest>,
}

/// A history that broke a property.
#[derive(Debug)]
pub struct Failure {
    /// The property.
    pub violation: Violation,
    /// The events up to it, and then the state of each node and owner.
    pub history: Vec<String>,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\n  {}", self.violation, self.history.join("\n  "))
    }
}

/// A property that does not hold.
#[derive(Debug, thiserror::Error)]
pub enum Violation {
    /// Property 1.
    #[error("company{0} is told that the channel can commit, and nothing commits")]
    FalseHealth(usize),
    /// Property 1.
    #[error("transactions of company{0} commit, and it is told: {1}")]
    FalseAlarm(usize, String),
    /// Property 2.
    #[error("nothing commits for company{0}, and it is only told: {1}")]
    Undecided(usize, String),
    /// Property 2.
    #[error("company{0} is told a cause that is not true: {1}")]
    FalseCause(usize, String),
    /// Property 3.
    #[error("the faults are over, and the network does not recover: {0}")]
    NoRecovery(String),
    /// Property 4.
    #[error("{0} has another block {1} than a peer has committed")]
    Fork(String, u64),
    /// No single member can harm the others.
    #[error("company{0} misbehaves, and {1}")]
    Harm(usize, String),
}
