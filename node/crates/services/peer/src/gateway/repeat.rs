//! What `Endorse` does again for a transaction on hot keys.

use std::time::Duration;

use bytes::Bytes;
use tokio::time::sleep;
use tonic::Code;
use weft_committer::Channel;
use weft_endorsing::gossip::table::Member;
use weft_protos::peer::ProposalResponse;

use super::inner::Inner;
use super::propose::{Failure, Proposed};

/// The pauses before a peer that disagrees is asked again. The call holds its keys meanwhile.
const PAUSES_MS: [u64; 6] = [5, 15, 30, 75, 175, 500];

impl Inner {
    /// Asks a peer for the `expected` result. A call that has waited reads the newest block, which the
    /// peer may lack, and Fabric's peers do not wait for it.
    pub(super) async fn propose_until_equal(
        &self,
        channel: &Channel,
        peer: &Member,
        proposal: Proposed<'_>,
        expected: Option<Bytes>,
    ) -> Result<ProposalResponse, Failure> {
        let mut pauses = PAUSES_MS.into_iter().map(Duration::from_millis);
        loop {
            let answer = self.propose(channel, peer, proposal).await;
            let (Some(turn), Some(expected)) = (proposal.turn, &expected) else { return answer };
            let disagrees = match &answer {
                Ok(response) => response.payload != expected,
                // The contract's own error, such as for an asset that does not exist yet.
                Err(failure) => failure.code == Code::Unknown,
            };
            if !disagrees || peer.is_self {
                return answer;
            }
            let mut pause = pauses.next().filter(|pause| turn.asks_again_after(*pause));
            if pause.is_some() && !turn.is_repeatable().await {
                pause = None;
            }
            if let Some(pause) = pause {
                sleep(pause).await;
            }
            turn.on_mismatch(channel).await;
            if pause.is_none() || turn.is_discarded() {
                return answer;
            }
        }
    }
}
