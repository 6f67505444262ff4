//! What the owners of a channel propose, and whom each proposal waits for. The console only shows
//! them: an owner decides in its manifest.

use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use weft_api::ProposalStatus;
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
    /// Whether the console's organization is among the awaited ones.
    pub awaits_own_signature: bool,
    /// The command that approves it. In a cluster, put `kubectl` before it.
    pub command: String,
}

impl OpenProposal {
    /// The command has no text that a member chose: an id is a hash.
    pub(crate) fn new(status: ProposalStatus, channel: &ChannelId, own_msp_id: &str) -> Self {
        Self {
            awaits_own_signature: status.awaited.iter().any(|msp_id| msp_id == own_msp_id),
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
    let own_msp_id = &scope.network.profile().msp_id;
    let open =
        open.into_iter().map(|status| OpenProposal::new(status, &scope.channel.id, own_msp_id));
    Ok(OpenProposals { items: open.collect(), unheard })
}
