//! This peer's endorser, as the gateway calls it.

use weft_protos::cause::Cause;
use weft_protos::peer::{ProposalResponse, SignedProposal};

use crate::endorser::{Endorser, EndorserError};
use crate::turns::Turn;

/// The endorser of this peer.
#[tonic::async_trait]
pub trait LocalEndorser: Send + Sync + 'static {
    /// Answers a proposal, unless the turn discards its simulation.
    ///
    /// # Errors
    /// [`LocalRefusal`] for a proposal that is not acceptable.
    async fn process(
        &self,
        proposal: SignedProposal,
        turn: Option<&Turn>,
    ) -> Result<ProposalResponse, LocalRefusal>;
}

/// This peer's endorser refuses a proposal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LocalRefusal {
    /// Why.
    pub cause: Cause,
    /// The same in words.
    pub message: String,
    /// Whether another peer may accept it.
    pub retry: bool,
}

#[tonic::async_trait]
impl LocalEndorser for Endorser {
    async fn process(
        &self,
        proposal: SignedProposal,
        turn: Option<&Turn>,
    ) -> Result<ProposalResponse, LocalRefusal> {
        self.process_in_turn(proposal, turn).await.map_err(|error| LocalRefusal {
            retry: matches!(
                error,
                EndorserError::Busy { .. } | EndorserError::NoMemory(_) | EndorserError::Ledger(_)
            ),
            cause: error.cause(),
            message: error.to_string(),
        })
    }
}
