//! What the peer knows about the libraries behind a stream, the shims, from their source.
//!
//! Every shim routes the peer's answers by channel and transaction id, and gives the contract the same
//! two fields. So a second run of a transaction cannot have a routing key of its own, and is safe only
//! if the shim has forgotten the first run by the time that the peer gets its last message.
//!
//! | Shim | Its entry for a transaction | Repeats |
//! | --- | --- | --- |
//! | Go (shim/handler.go) | lasts from a request to its answer | safe |
//! | Node (lib/handler.js) | lasts while a request is queued | safe |
//! | `weft-contract` | is removed before the last message is sent | safe |
//! | Java (InvocationTaskManager.java) | is removed after the last message is sent, by a worker thread | unsafe |
//! | Python (msg_queue_handler.py) | stays for good after a failed write, which concurrent calls cause | unsafe |
//!
//! In Java the late removal can take the entry of the second run, whose thread then waits forever. No
//! round trip proves the removal: other threads answer meanwhile, and a message to the entry itself is
//! logged as a fault or fills its queue.
//!
//! # The probe
//!
//! The protocol has no message that all shims answer, and Node's exits on KEEPALIVE. The probe is a
//! TRANSACTION whose input cannot be decoded. A shim refuses it before it calls the contract, on the
//! threads that run transactions. So an answer shows that the shim works, and its text shows which one it
//! is. Node and Java log the refusal, so the peer sends a probe only when it needs to know.

use bytes::Bytes;
use weft_protos::peer::ChaincodeMessage;
use weft_protos::peer::chaincode_message::Type;

/// The transaction id of probes. The ids of proposals are hashes.
pub(crate) const PROBE_ID: &str = "weft-probe";
/// Its first byte has a wire type that Protobuf lacks.
const PROBE_INPUT: &[u8] = b"\x0fweft-probe";

/// How the refusals of a probe begin in Go, Node (which returns the input) and `weft-contract`.
const SAFE_REFUSALS: [&[u8]; 3] =
    [b"failed to unmarshal input", PROBE_INPUT, b"failed to decode chaincode input"];
/// How Java and `weft-contract` refuse a transaction for which they have no room.
const OVERLOADS: [&[u8]; 2] = [b"Failed to submit task for processing", b"the contract is busy"];

/// A message that every shim but Python's answers, without calling the contract.
pub(crate) fn probe() -> ChaincodeMessage {
    ChaincodeMessage {
        r#type: Type::Transaction.into(),
        payload: Bytes::from_static(PROBE_INPUT),
        txid: PROBE_ID.to_owned(),
        ..ChaincodeMessage::default()
    }
}

/// The probe for a shim that has not answered the first. Python's refuses a message of an unexpected
/// type, which would end Go's. It is known by the timestamp of its REGISTER, which no other one sets.
pub(crate) fn second_probe(has_timestamp: bool) -> ChaincodeMessage {
    let kind = if has_timestamp { Type::Ready } else { Type::Transaction };
    ChaincodeMessage { r#type: kind.into(), ..probe() }
}

/// Whether the answer to a probe is that of a shim on which a transaction may run again.
pub(crate) fn allows_repeats(answer: &ChaincodeMessage) -> bool {
    is_error_of(answer, &SAFE_REFUSALS)
}

/// Whether the shim refuses a transaction without running it. It also does so while all its threads hang.
pub(crate) fn is_overload(message: &ChaincodeMessage) -> bool {
    is_error_of(message, &OVERLOADS)
}

fn is_error_of(message: &ChaincodeMessage, beginnings: &[&[u8]]) -> bool {
    message.r#type() == Type::Error
        && beginnings.iter().any(|beginning| message.payload.starts_with(beginning))
}

#[cfg(test)]
mod tests {
    use prost::Message;
    use weft_protos::peer::ChaincodeInput;

    use super::*;

    fn answer(kind: Type, text: &'static [u8]) -> ChaincodeMessage {
        ChaincodeMessage { r#type: kind.into(), payload: Bytes::from_static(text), ..probe() }
    }

    #[test]
    fn only_shims_that_are_known_to_be_safe_allow_repeats() {
        assert!(ChaincodeInput::decode(probe().payload).is_err());
        let go = b"failed to unmarshal input: proto: cannot parse invalid wire-format data";
        assert!(allows_repeats(&answer(Type::Error, go)));
        assert!(allows_repeats(&answer(Type::Error, PROBE_INPUT)));

        let java = b"com.google.protobuf.InvalidProtocolBufferException$InvalidWireTypeException";
        assert!(!allows_repeats(&answer(Type::Error, java)));
        assert!(!allows_repeats(&answer(Type::Error, b"")));
        assert!(!allows_repeats(&answer(Type::Completed, PROBE_INPUT)));
    }
}
