//! What it means for an owner that the other owners' orderers refuse it.

use weft_config::Bundle;
use weft_model::channel_config::DesiredChannel;

use super::tolerance::{Refusal, refusal_of};
use crate::Waiting;
use crate::facts::OrdererFacts;

/// The reason of a condition for an owner that the channel does not have.
pub const NOT_A_MEMBER: &str = "NotAMember";

/// A cause of refusals that the refused owner cannot see, with the way back. Its config ends with its
/// backup, and the later blocks are given only to keys that the channel knows.
pub const OUTDATED_KEYS: &str = "if you restored a backup, a rollover may have replaced your CAs \
                                 since: restore a newer backup, or have the other members remove \
                                 your MSP ids and admit you again";

const OUTSIDE: &str = "the channel's orderers refuse this owner: the members have not admitted it \
                       yet, or have removed it";

/// The other owners' orderers refuse this one, and it cannot order without them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exclusion {
    /// They have not admitted it yet, or have removed it in a block that it never got.
    Outside,
    /// They cannot have removed it without its consenters.
    Stalemate,
}

impl Exclusion {
    /// The exclusion that follows from the answers of the `others`. `own_config` is the newest config,
    /// if a node of this owner has a later one than the first.
    pub fn of(
        others: &[&OrdererFacts],
        own_config: Option<&Bundle>,
        desired: &DesiredChannel,
    ) -> Option<Exclusion> {
        let is_served = others.iter().any(|facts| facts.channels.is_some());
        if is_served || !others.iter().any(|facts| facts.forbids) {
            return None;
        }
        let refusal = own_config
            .and_then(|bundle| Some(refusal_of(bundle, &desired.own_ordering(bundle)?.org.msp_id)));
        match refusal {
            None | Some(Refusal::MayBeRemoved) => Some(Exclusion::Outside),
            Some(Refusal::Stalemate) => Some(Exclusion::Stalemate),
            Some(Refusal::Outvoted) => None,
        }
    }

    /// What the owner waits for.
    pub fn waiting(self) -> Waiting {
        let message = match self {
            Exclusion::Outside => OUTSIDE,
            Exclusion::Stalemate => {
                "the other owners' orderers refuse this owner, although they cannot have removed it \
                 without its consenters; ask whether they were restored from before its admission"
            }
        };
        Waiting::new(NOT_A_MEMBER, format!("{message}; {OUTDATED_KEYS}"))
    }

    /// What an owner waits for that is refused even the genesis block.
    pub fn of_newcomer() -> Waiting {
        Waiting::new(NOT_A_MEMBER, OUTSIDE)
    }
}
