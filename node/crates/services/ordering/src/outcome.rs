//! The outcome of an envelope.

use weft_protos::common::Status;

/// A status with its explanation.
pub type Outcome = (Status, String);

/// Why an accepted envelope is dropped: a label of the metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Loss {
    /// There was no leader for too long.
    NoLeader,
    /// It was forwarded to a leader, and no leader confirmed it for too long.
    Unanswered,
    /// The engine, or the present configuration, refuses it.
    Refused,
    /// The channel was stopped or left, or it failed.
    Stopped,
}

impl Loss {
    /// All reasons.
    pub const ALL: [Self; 4] = [Self::NoLeader, Self::Unanswered, Self::Refused, Self::Stopped];

    /// The label.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::NoLeader => "no_leader",
            Self::Unanswered => "unanswered",
            Self::Refused => "refused",
            Self::Stopped => "stopped",
        }
    }
}
