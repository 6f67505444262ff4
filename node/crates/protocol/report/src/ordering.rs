//! The ordering service of a channel, as its config defines it and as nodes see it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// The rules of ordering in a channel's config.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Rules {
    /// The sequence of the config.
    pub sequence: u64,
    /// The votes of each consenter, by address: its stake, or 1. Solo lists none.
    pub votes: BTreeMap<String, u64>,
    /// The votes that a block needs.
    pub quorum: u64,
    /// Whether consenters may lie.
    pub is_byzantine: bool,
    /// Whether the channel accepts only config updates.
    pub is_in_maintenance: bool,
}

/// What an orderer does for a channel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Role {
    /// It has no vote.
    #[default]
    Observer,
    /// It has a vote and does not lead.
    Follower,
    /// It is a candidate.
    Candidate,
    /// It leads.
    Leader,
    /// It has lost its log and may not vote yet.
    Quarantined,
}

impl Role {
    /// The role with this value of the metric `consensus_role`.
    #[must_use]
    pub fn numbered(number: u64) -> Option<Self> {
        use Role::{Candidate, Follower, Leader, Observer, Quarantined};
        let all = [Observer, Follower, Candidate, Leader, Quarantined];
        all.into_iter().find(|role| *role as u64 == number)
    }

    /// Whether an orderer in this role counts towards a quorum.
    #[must_use]
    pub fn votes(self) -> bool {
        matches!(self, Self::Follower | Self::Candidate | Self::Leader)
    }
}

/// Why an orderer orders nothing while its ledger may be an old copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Doubt {
    /// A peer has a later block, which no orderer gives it.
    Outdated,
    /// It has stopped voting, and waits for the later blocks.
    Suspended,
    /// It finds that out within seconds.
    #[serde(other)]
    Asking,
}

impl Doubt {
    /// Its name in an orderer's answers.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Asking => "asking",
            Self::Outdated => "outdated",
            Self::Suspended => "suspended",
        }
    }

    /// The doubt of this name; `None` for the empty name.
    #[must_use]
    pub fn named(word: &str) -> Option<Self> {
        let lasting = [Self::Outdated, Self::Suspended].into_iter().find(|it| it.word() == word);
        (!word.is_empty()).then(|| lasting.unwrap_or(Self::Asking))
    }
}

/// An orderer's account of its part in a channel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Standing {
    /// The number of its blocks.
    pub height: u64,
    /// Its role. It is an observer of a channel that has failed there.
    pub role: Role,
    /// Its term or view.
    pub term: u64,
    /// Whether it leads, or knows a leader that has not fallen silent.
    pub has_leader: bool,
    /// The addresses of the voting consenters that it reaches, itself included.
    pub reaches: BTreeSet<String>,
    /// The addresses of the consenters whose answer it still awaits.
    pub awaits: BTreeSet<String>,
    /// Whether its ledger may be an old copy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub doubt: Option<Doubt>,
    /// Whether it has long lacked a signed block that a peer has offered, and votes all the same.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_offered: bool,
}

/// What a node has last seen of an orderer on a channel.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "camelCase")]
pub enum Sighting {
    /// The orderer serves the channel.
    Serves(Standing),
    /// It answers, and gives no account: it is Fabric's or of release 0.2.0.
    Answers,
    /// It lacks the channel, or does not count this node among the members.
    Withholds,
    /// It does not answer.
    Silent {
        /// The time of the first attempt that failed, in seconds since 1970.
        since: i64,
        /// The error of the last attempt.
        error: String,
    },
    /// An answer is pending, and no recent one is known.
    #[serde(other)]
    Awaited,
}
