//! A query or a first endorsement, which a busy gateway delegates to another peer of its organization
//! ([`super::load`]). So a peer that is added gets calls of the clients that are connected here.
//!
//! The client sees no difference. An answer counts only with a [`Receipt`], and after this peer has the
//! blocks that it was read from. Its keys are claimed in this gateway's schedule, like those of a
//! simulation here. After any other outcome the call runs here.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::{Instant, timeout};
use tonic::Request;
use weft_committer::Channel;
use weft_endorsing::gossip::table::Member;
use weft_endorsing::request::Call;
use weft_endorsing::syscc;
use weft_ledger::rwset::TxRwSet;
use weft_protos::ext::decode;
use weft_protos::peer::{ChaincodeAction, ProposalResponse, ProposalResponsePayload};
use weft_runtime::Streams;
use weft_types::ParsedHeader;

use super::inner::Inner;
use super::load::{Ending, Load};
use super::propose::{Failure, Proposed, endorsement, is_same_org};
use crate::endorser::delegated::{self, Receipt};
use crate::endorser::seen;
use crate::turns::Simulated;

/// A call that counts in the load until it is dropped.
struct Pending<'a> {
    load: &'a Mutex<Load>,
    /// `None` for this peer.
    peer: Option<&'a Arc<Member>>,
    began: Instant,
    ending: Ending,
}

impl<'a> Pending<'a> {
    fn here(load: &'a Mutex<Load>) -> Self {
        load.lock().begin_here();
        Self { load, peer: None, began: Instant::now(), ending: Ending::Cancelled }
    }

    fn elsewhere(load: &'a Mutex<Load>, peers: &'a [Arc<Member>]) -> Option<Self> {
        let began = Instant::now();
        let endpoints = peers.iter().map(|peer| peer.endpoint.as_str());
        let position = load.lock().begin_elsewhere(endpoints, began)?;
        Some(Self { load, peer: Some(peers.get(position)?), began, ending: Ending::Cancelled })
    }

    fn end(mut self, is_answered: bool) {
        self.ending =
            if is_answered { Ending::Answered(self.began.elapsed()) } else { Ending::Missed };
    }
}

impl Drop for Pending<'_> {
    fn drop(&mut self) {
        let mut load = self.load.lock();
        match self.peer {
            Some(peer) => load.on_ended_elsewhere(&peer.endpoint, self.ending, Instant::now()),
            None => load.on_ended_here(self.ending),
        }
    }
}

/// The answer of another peer, and what this gateway's schedule needs of it.
struct Delegated {
    response: ProposalResponse,
    /// `None` for a call that takes no turn.
    simulated: Option<(ParsedHeader, Simulated)>,
}

impl Inner {
    /// As [`propose_to_any`](Self::propose_to_any), but a busy peer first offers the call to another.
    pub(super) async fn propose_first(
        &self,
        channel: &Channel,
        call: &Call,
        peers: &[Arc<Member>],
        proposal: Proposed<'_>,
        is_final: impl Fn(&Failure) -> bool,
    ) -> Result<(Arc<Member>, ProposalResponse), Vec<(Arc<Member>, Failure)>> {
        // System chaincodes answer about the peer that runs them.
        let others = if syscc::is_system(&call.chaincode) { &[] } else { siblings(peers) };
        if proposal.may_delegate
            && !others.is_empty()
            && let Some(pending) = Pending::elsewhere(&self.load, others)
            && let Some(peer) = pending.peer
        {
            // Boxed, or their sizes would be allocated for every call.
            let answer = Box::pin(self.delegate(channel, call, peer, proposal)).await;
            pending.end(answer.is_some());
            if let Some(Delegated { response, simulated }) = answer {
                if let (Some(turn), Some((header, simulated))) = (proposal.turn, simulated)
                    && !Box::pin(turn.admits(channel, &header, simulated)).await
                {
                    // The call waits for its turn, and begins again.
                    return Err(Vec::new());
                }
                return Ok((Arc::clone(peer), response));
            }
        }
        let pending = (!others.is_empty()).then(|| Pending::here(&self.load));
        let answer = self.propose_to_any(channel, peers, proposal, is_final).await;
        if let Some(pending) = pending {
            pending.end(true);
        }
        answer
    }

    /// The answer of another peer, if it is a success, comes in time, and has a receipt.
    async fn delegate(
        &self,
        channel: &Channel,
        call: &Call,
        peer: &Member,
        proposal: Proposed<'_>,
    ) -> Option<Delegated> {
        let height = channel.ledger().height();
        let mut request = Request::new(proposal.signed.clone());
        seen::set(&mut request, height);
        delegated::mark(&mut request, proposal.turn.is_some());
        let mut client = self.endorser_client(channel, peer).ok()?;
        let patience = self.load.lock().patience();
        let answer = async {
            let response = client.process_proposal(request).await.ok()?;
            let receipt = Receipt::of(&response)?;
            let response = endorsement(response.into_inner()).ok()?;
            // The client's next call may run here, and must not read an older state.
            seen::reach(channel, receipt.height).await;
            (channel.height() >= receipt.height).then_some((response, receipt))
        };
        let (response, receipt) = timeout(patience, answer).await.ok()??;
        let mut simulated = None;
        if receipt.is_repeatable {
            let header = ParsedHeader::parse(call.proposal.header.clone()).ok()?;
            let rwset = rwset_of(&response)?;
            let streams = Streams::default();
            simulated = Some((header, Simulated { rwset, height, writes_private: false, streams }));
        }
        Some(Delegated { response, simulated })
    }
}

/// The other peers of this organization, if this peer is the first choice.
fn siblings(peers: &[Arc<Member>]) -> &[Arc<Member>] {
    let own_org = peers.chunk_by(|peer, next| is_same_org(peer, next)).next();
    match own_org {
        Some([own, others @ ..]) if own.is_self => others,
        _ => &[],
    }
}

fn rwset_of(response: &ProposalResponse) -> Option<TxRwSet> {
    let payload: ProposalResponsePayload =
        decode("proposal response payload", response.payload.clone()).ok()?;
    let action: ChaincodeAction = decode("chaincode action", payload.extension).ok()?;
    TxRwSet::parse(action.results).ok()
}
