//! How the owners of a channel's consenters take turns to stop them.
//!
//! An owner *announces* a stop on the board of that orderer, and only there. So nobody announces
//! another's consenter, and the announcement ends with the process. The owner then asks each other
//! consenter for its board, and after that for its height. An announced one counts as down.
//!
//! Of two owners that stop together, the one that announced later finds the other's orderer announced
//! or down. If both find the other's announcement, the consenter with the greater address withdraws.

use std::time::Duration;

use weft_protos::board::{self, Stance, Vote};
use weft_protos::ext::decode_bounded;
use weft_types::{ChannelId, MspId, Timestamp};

use crate::Refused;
use crate::votes::Votes;

/// The topic of announcements. No chaincode has this name.
pub const RESTART_TOPIC: &str = "/restart";
/// How long an announcement counts if its orderer keeps running. It covers an attempt, and a pod's
/// termination.
const ANNOUNCEMENT_LIFETIME: Duration = Duration::from_secs(180);

/// What an orderer's board says of its next stop.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Notice {
    /// The serial number of the statement; 0 without one.
    pub serial: u64,
    /// Whether a stop is announced.
    pub is_announced: bool,
}

impl Notice {
    /// Reads the statements that an orderer of `owner` has returned. They are not verified again: the
    /// orderer could as well be silent, and the reader's clock must not end an announcement.
    pub fn read(statements: Vec<board::SignedStatement>, owner: Option<&MspId>) -> Notice {
        let mut bodies = statements.into_iter().filter_map(|signed| {
            decode_bounded::<board::Statement>("statement", signed.statement).ok()
        });
        let found = bodies.find(|body| {
            body.topic == RESTART_TOPIC && owner.is_none_or(|owner| owner.as_str() == body.author)
        });
        let Some(body) = found else { return Notice::default() };
        Notice { serial: body.serial, is_announced: !body.votes.is_empty() }
    }

    /// The notice that replaces this one.
    #[must_use]
    pub fn next(self, is_announced: bool) -> Notice {
        Notice { serial: self.serial.saturating_add(1), is_announced }
    }

    /// Its statement, to be signed.
    pub fn statement(self, channel: &ChannelId, now: Timestamp) -> board::Statement {
        let vote = Vote { stance: Stance::Propose.into(), ..Vote::default() };
        board::Statement {
            channel: channel.to_string(),
            topic: RESTART_TOPIC.to_owned(),
            serial: self.serial,
            expires: now.saturating_add(ANNOUNCEMENT_LIFETIME).seconds(),
            votes: Vec::from_iter(self.is_announced.then_some(vote)),
            ..board::Statement::default()
        }
    }
}

/// How far an owner's attempt to stop an orderer has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Stage {
    /// This attempt has announced nothing.
    Asking,
    /// It has made the announcement.
    Announced,
    /// It has renewed an earlier attempt's announcement. The stop may be under way, so that one is
    /// never withdrawn.
    Renewed,
}

/// What an owner does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// It announces the stop, and asks the others again in this stage.
    Announce(Stage),
    /// It stops the orderer.
    Stop,
    /// It asks again, because the others have to withdraw. It gives up if they take too long.
    Insist(Refused),
    /// It gives up for now.
    GiveUp(Refused),
}

impl Stage {
    /// The next step, from what the consenters have answered in this stage.
    pub fn next(self, node: &str, channels: &[Votes]) -> Step {
        let checked = channels.iter().try_for_each(|votes| votes.may_stop(node));
        let mut own = channels.iter().filter_map(|votes| votes.voter(node));
        let is_announced = own.any(|voter| voter.is_announced);
        match (self, checked) {
            (Stage::Asking, Ok(())) if is_announced => Step::Announce(Stage::Renewed),
            (Stage::Asking, Ok(())) => Step::Announce(Stage::Announced),
            (_, Ok(())) => Step::Stop,
            (Stage::Announced | Stage::Renewed, Err(refused))
                if channels.iter().all(|votes| wins_tie(node, votes)) =>
            {
                Step::Insist(refused)
            }
            (_, Err(refused)) => Step::GiveUp(refused),
        }
    }

    /// Whether an owner that gives up in this stage withdraws the announcement.
    pub fn withdraws(self) -> bool {
        self == Stage::Announced
    }
}

/// Whether an orderer may stop once the consenters with greater addresses have withdrawn.
fn wins_tie(node: &str, votes: &Votes) -> bool {
    let Some(own) = votes.voter(node) else { return true };
    let mut after = votes.clone();
    for voter in &mut after.voters {
        voter.is_announced &= voter.address < own.address;
    }
    after.may_stop(node).is_ok()
}

#[cfg(test)]
#[path = "restarts_tests.rs"]
mod tests;
