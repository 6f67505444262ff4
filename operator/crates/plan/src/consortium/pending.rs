//! What keeps a shared channel's config from being what an owner asks for, after its turn.

use weft_api::ProposalStatus;
use weft_config::Bundle;
use weft_model::channel_config::DesiredChannel;
use weft_types::MspId;

use super::docket::Proposal;
use super::exclusion::NOT_A_MEMBER;
use super::{Decided, Review};
use crate::signatures::NeedsSignatures;
use crate::{ConfigState, Waiting};

/// The most characters of a proposal's first change that a message quotes.
const MAX_QUOTED_CHARS: usize = 200;

/// An owner's turn, with its result.
#[derive(Clone, Copy)]
pub struct Pending<'a> {
    /// The newest config.
    pub bundle: &'a Bundle,
    /// The owner's manifest.
    pub desired: &'a DesiredChannel,
    /// The review of that manifest against this config.
    pub review: &'a Review,
    /// What the owner has decided.
    pub decided: &'a Decided,
    /// The open proposals, as users see them.
    pub statuses: &'a [ProposalStatus],
}

impl Pending<'_> {
    /// The state of the config. `unheard` says why the others cannot read this owner's proposals.
    pub fn state(&self, unheard: Option<&str>) -> ConfigState {
        if let Some(refused) = self.review.refusal().or(self.decided.refused.first().cloned()) {
            return ConfigState::Refused(refused);
        }
        let mut own = self.own();
        if let Some(proposal) = own.next() {
            let mut needed = self.needs(proposal);
            let more = own.count();
            if more > 0 {
                needed.message += &format!("; {more} more wait");
            }
            if let Some(why) = unheard {
                needed.message += &format!("; the others cannot read it here: {why}");
            }
            return ConfigState::NeedsSignatures(needed);
        }
        let waiting = self.unadmitted().or(self.decided.waiting.first().cloned());
        waiting.map_or(ConfigState::InSync, ConfigState::Waiting)
    }

    /// The open proposals that this owner makes.
    pub fn own(&self) -> impl Iterator<Item = &Proposal> {
        self.decided.proposals.iter().filter(|proposal| self.decided.own.contains(proposal.id()))
    }

    /// The signatures that a proposal lacks.
    pub fn needs(&self, proposal: &Proposal) -> NeedsSignatures {
        let status = self.statuses.iter().find(|status| status.id == proposal.id().as_str());
        let status = status.cloned().unwrap_or_default();
        let first = status.changes.first().map_or("", String::as_str);
        let what: String = first.chars().take(MAX_QUOTED_CHARS).collect();
        let mut message = format!("proposal {} ({what})", status.id);
        if !status.rejected.is_empty() {
            message +=
                &format!(" is rejected by {}, and", status.companies(&status.rejected).join(", "));
        }
        message += &match status.awaited.as_slice() {
            [] => " lacks signatures".to_owned(),
            _ => format!(" waits for {}", status.waits_for(|names| names.join(", "))),
        };
        NeedsSignatures { signed: proposal.signed(), missing: status.awaited, message }
    }

    fn unadmitted(&self) -> Option<Waiting> {
        let is_member = |msp_id: &MspId| {
            self.bundle.application().is_some_and(|group| group.org_of(msp_id).is_some())
        };
        let mut members = self.desired.own_members();
        let msp_id = members.find(|msp_id| self.review.is_shared() && !is_member(msp_id))?;
        let message = format!(
            "the config does not have {msp_id}: the members have not admitted it yet, or have removed it"
        );
        Some(Waiting::new(NOT_A_MEMBER, message))
    }
}
