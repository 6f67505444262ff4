//! Which of a channel's later blocks a person has given up.

use weft_config::Bundle;

use super::obstacle::unknown_members;
use super::signs::Signs;

/// The loss that is accepted for one channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// No block is given up.
    None,
    /// The blocks of some members that the config or a manifest names.
    AtMembers,
    /// The blocks of unknown members too, and so any block that was offered.
    AtUnknown,
}

impl Loss {
    /// The loss that these names mean for the channel with this config.
    pub fn accepted(bundle: &Bundle, signs: &Signs, accept_loss_at: &[String]) -> Self {
        let organizations = bundle.organizations();
        let mut members = organizations.iter().map(|org| &org.msp_id).chain(signs.members());
        if accept_loss_at.contains(&unknown_members(bundle.channel_id())) {
            Self::AtUnknown
        } else if members.any(|member| accept_loss_at.iter().any(|id| id == member.as_str())) {
            Self::AtMembers
        } else {
            Self::None
        }
    }

    /// Whether any block is given up.
    pub fn is_accepted(self) -> bool {
        self != Self::None
    }
}
