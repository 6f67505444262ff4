//! **I5** Once all faults are healed and the last old message has arrived, a new entry is delivered
//! within two election timeouts.

use super::violation::Violation;

/// The time that a cluster has to recover, in milliseconds.
pub struct Deadline(u64);

impl Deadline {
    /// If consenters are `moving`, a rejoining node makes the leader step down once, and a node that
    /// does not know of its removal may be elected once. Clocks that `drift`, per thousand, take longer.
    pub fn new(election_timeout_ms: u64, moving: bool, drift: u64) -> Self {
        Self(election_timeout_ms * if moving { 6 } else { 2 } * 1_000 / (1_000 - drift))
    }

    /// Checks a cluster that has delivered nothing new for this time.
    pub fn check(&self, waited: u64) -> Result<(), Violation> {
        if waited > self.0 { Err(Violation::Stuck { waited }) } else { Ok(()) }
    }
}
