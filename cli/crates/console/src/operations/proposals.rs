//! What the owners of a channel propose, and whom each proposal waits for. The console only shows
//! them: an owner decides in its manifest.

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use weft_converge::review::Review;
use weft_types::ChannelId;

use super::parameters::{Answer, Nothing};
use crate::channel::KnownProposals;
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

/// How long the first request waits for a peer's first answer.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// The open proposals of a channel.
#[derive(Default, Serialize, JsonSchema)]
pub(crate) struct OpenProposals {
    /// The proposals.
    pub items: Vec<OpenProposal>,
    /// The organizations of which the peer has no recent statement, so that their proposals and
    /// decisions may be missing. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unheard: Vec<String>,
}

/// An open proposal, as read from the members' signed statements some seconds ago.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct OpenProposal {
    /// The id by which it is approved or rejected.
    pub id: String,
    /// The contract that it defines; `null` for a change of the config.
    pub chaincode: Option<String>,
    /// Everything that it changes, in words, the main thing first.
    pub changes: Vec<String>,
    /// The organizations that propose it, or pass it on.
    pub proposers: Vec<String>,
    /// The organizations that have signed or approved it.
    pub signed: Vec<String>,
    /// The organizations that have rejected it.
    pub rejected: Vec<String>,
    /// The organizations whose signature can help, and that have not decided.
    pub awaited: Vec<String>,
    /// The companies that it waits for, each by the MSP id of its first member.
    pub waits_for: Vec<String>,
    /// How many of those can be enough; `null` if it takes all of them.
    pub needed: Option<u32>,
    /// The companies that have proposed, signed and rejected it.
    pub companies: Stances,
    /// Whether the console's organization, or that of its company's orderers, is among the awaited ones.
    pub awaits_own_signature: bool,
    /// The fingerprints of the MSPs that it adds or changes, by MSP id.
    pub msp_fingerprints: BTreeMap<String, String>,
    /// Whose failure the channel survives after a change of the config.
    pub tolerance: Option<String>,
    /// What will stop working, and what is unusual.
    pub warnings: Vec<String>,
    /// The command that approves it. In a cluster, put `kubectl` before it.
    pub command: String,
}

/// Companies, each by the MSP id of its first member.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Stances {
    pub proposers: Vec<String>,
    pub signed: Vec<String>,
    pub rejected: Vec<String>,
}

impl OpenProposal {
    /// The command has no text that a member chose: an id is a hash.
    pub(crate) fn new(Review { status, awaits_own, effects }: Review, channel: &ChannelId) -> Self {
        let (waits_for, needed) = status.awaited_companies();
        Self {
            waits_for: waits_for.to_vec(),
            needed,
            companies: Stances {
                proposers: status.companies(&status.proposers),
                signed: status.companies(&status.signed),
                rejected: status.companies(&status.rejected),
            },
            awaits_own_signature: awaits_own,
            msp_fingerprints: effects.msp_fingerprints,
            tolerance: effects.tolerance,
            warnings: effects.warnings,
            command: format!("weft proposal approve {} --channel {channel}", status.id),
            id: status.id,
            chaincode: status.chaincode,
            changes: status.changes,
            proposers: status.proposers,
            signed: status.signed,
            rejected: status.rejected,
            awaited: status.awaited,
        }
    }
}

pub(crate) async fn proposals(scope: Scope, _: Nothing) -> Answer<OpenProposals> {
    let mut results = scope.channel.proposals.subscribe();
    let _ = tokio::time::timeout(FIRST_ANSWER_TIMEOUT, results.wait_for(Option::is_some)).await;
    let last = results.borrow().clone();
    let KnownProposals { open, unheard } =
        last.ok_or_else(|| Problem::new(Kind::Unavailable, "no peer has answered yet"))??;
    let open = open.into_iter().map(|review| OpenProposal::new(review, &scope.channel.id));
    Ok(OpenProposals { items: open.collect(), unheard })
}
