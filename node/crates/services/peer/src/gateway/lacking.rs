//! Refusals of a peer that lacks a part of the ledger. Another peer of its organization may have it.
//!
//! The text of a contract's error never counts: the contract chooses it.

use weft_endorsing::syscc;
use weft_protos::ext::decode;
use weft_protos::peer::{ChaincodeAction, ProposalResponse, ProposalResponsePayload};

/// How system chaincodes word such a refusal: in every release of Weft, and, last, in Fabric
/// (common/ledger/blkstorage/blockfile_mgr.go). A client that gets one of these into an error has its
/// own query repeated, and nothing else.
const REFUSALS: [&str; 8] = [
    "is not on this peer, which",
    "is archived, and storage.archive is not set",
    "failed to read archived block",
    "keeps no Merkle trees",
    "this peer lacks",
    "is still being built",
    "matching public hash version is not available",
    "bootstrapped from a snapshot",
];

/// Whether a response that is an error is due to what its peer lacks.
pub(super) fn is_lack(response: &ProposalResponse) -> bool {
    let message = response.response.as_ref().map_or("", |answer| answer.message.as_str());
    response.ledger_is_incomplete
        || (REFUSALS.iter().any(|refusal| message.contains(refusal)) && is_of_system(response))
}

/// The peer, not the contract, writes the chaincode's name into the payload.
fn is_of_system(response: &ProposalResponse) -> bool {
    let name = || {
        let payload: ProposalResponsePayload =
            decode("proposal response payload", response.payload.clone()).ok()?;
        let action: ChaincodeAction = decode("chaincode action", payload.extension).ok()?;
        Some(action.chaincode_id?.name)
    };
    name().is_some_and(|name| syscc::is_system(&name))
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use prost::Message as _;
    use weft_ledger::{BlockStoreError, SearchError};
    use weft_protos::peer::{ChaincodeId, Response};

    use super::*;

    fn refusal(chaincode: &str, message: &str) -> ProposalResponse {
        let chaincode_id = Some(ChaincodeId { name: chaincode.to_owned(), ..Default::default() });
        let extension = ChaincodeAction { chaincode_id, ..Default::default() }.encode_to_vec();
        let payload = ProposalResponsePayload { extension: extension.into(), ..Default::default() };
        let answer = Response { status: 500, message: message.to_owned(), payload: Bytes::new() };
        ProposalResponse {
            response: Some(answer),
            payload: payload.encode_to_vec().into(),
            ..Default::default()
        }
    }

    #[test]
    fn only_a_system_chaincode_is_taken_at_its_word() {
        let what = || "block 1".to_owned();
        for text in [
            BlockStoreError::Gone { what: what(), first: 5 }.to_string(),
            BlockStoreError::Discarded { what: what(), first: 5 }.to_string(),
            BlockStoreError::NoArchive { number: 1, first: 5 }.to_string(),
            SearchError::Building { name: "owner".to_owned() }.to_string(),
        ] {
            assert!(is_lack(&refusal("qscc", &text)), "{text}");
            assert!(!is_lack(&refusal("asset", &text)), "{text}");
        }
        assert!(!is_lack(&refusal("qscc", "no such transaction ID [ab] in index")));
        assert!(is_lack(&ProposalResponse {
            ledger_is_incomplete: true,
            ..refusal("asset", "no")
        }));
    }
}
