//! The report on endorsers whose answers differ, for the client and for the log.

use std::sync::Arc;

use weft_blocking::blocking;
use weft_committer::Channel;
use weft_endorsing::gossip::table::Member;
use weft_endorsing::mismatch::{Answer, explain};
use weft_protos::peer::ProposalResponse;

/// Most bytes of all answers that are compared.
const MAX_COMPARED_BYTES: usize = 8 << 20;

/// Compares the answers of these peers.
pub(super) async fn report(
    channel: &Channel,
    answers: &[(&Arc<Member>, &ProposalResponse)],
) -> String {
    let bytes: usize = answers.iter().map(|(_, response)| response.payload.len()).sum();
    if bytes > MAX_COMPARED_BYTES {
        return format!(
            "the answers are not compared: they have more than {MAX_COMPARED_BYTES} bytes"
        );
    }
    let answers = answers.iter().map(|(peer, response)| Answer {
        msp_id: peer.identity.claimed_msp_id().as_str(),
        address: &peer.endpoint,
        response,
    });
    let answers: Vec<Answer<'_>> = answers.collect();
    let report = blocking(|| explain(&answers)).await;
    weft_rpc::sampled!(
        warn, "mismatch", channel = %channel.id(), differences = %report.subjects,
        "the answers of endorsers do not match"
    );
    report.text
}
