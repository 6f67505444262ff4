//! Calls that the peer gives up while the contract executes them.

use prost::Message;
use weft_protos::peer::chaincode_message::Type;
use weft_protos::peer::{ChaincodeId, ChaincodeMessage, ChaincodeSpec, PutState};

use crate::puppet::{Puppet, Stream};
use crate::state::MemoryState;
use crate::support::{Peer, config};

/// A peer whose call was cancelled after the contract had received it.
async fn cancelled_call() -> (Peer, Stream, ChaincodeMessage) {
    let mut peer = Peer::new(config());
    let mut puppet = Puppet::start(&mut peer, "cc").await;
    let mut state = MemoryState::default();
    let received = async {
        let mut stream = puppet.accept().await;
        let start = stream.expect(Type::Transaction).await;
        (stream, start)
    };
    let (stream, start) = tokio::select! {
        answer = peer.ask(&mut state, &["f"]) => panic!("{answer:?}"),
        received = received => received,
    };
    (peer, stream, start)
}

/// Refuses the peer's probe with this text.
async fn identify(stream: &mut Stream, text: &str) {
    let probe = stream.expect(Type::Transaction).await;
    assert_ne!(probe.txid, "tx", "a second run has begun beside the first");
    stream.reply(&probe, Type::Error, text.as_bytes().to_vec()).await;
}

#[tokio::test]
async fn a_retry_gets_neither_the_writes_nor_the_result_of_the_cancelled_run() {
    let (peer, mut stream, first) = cancelled_call().await;
    let contract = async {
        identify(&mut stream, "failed to unmarshal input: as Go's shim says").await;
        let put = PutState { key: "k".into(), value: "first".into(), ..Default::default() };
        stream.reply(&first, Type::PutState, put.encode_to_vec()).await;
        stream.expect(Type::Error).await;
        stream.complete(&first, "first").await;
        let second = stream.expect(Type::Transaction).await;
        stream.complete(&second, "second").await;
    };
    let mut state = MemoryState::default();
    let (answer, ()) = tokio::join!(peer.ask(&mut state, &["f"]), contract);
    assert_eq!(answer.unwrap(), "second");
    assert!(state.writes.is_empty());
}

#[tokio::test]
async fn an_unknown_shim_gets_no_retry_while_it_executes_the_cancelled_run() {
    let (peer, mut stream, _first) = cancelled_call().await;
    let mut state = MemoryState::default();
    let (answer, ()) = tokio::join!(peer.ask(&mut state, &["f"]), identify(&mut stream, "no way"));
    let text = answer.unwrap_err();
    assert!(text.ends_with("txid: tx(supply) exists"), "{text}");
}

#[tokio::test]
async fn a_request_is_answered_when_its_call_is_cancelled_meanwhile() {
    let mut peer = Peer::new(config());
    let mut caller = Puppet::start(&mut peer, "cc").await;
    let mut callee = Puppet::start(&mut peer, "other").await;
    let nested = async {
        let mut stream = caller.accept().await;
        let start = stream.expect(Type::Transaction).await;
        let chaincode_id = Some(ChaincodeId { name: "other".to_owned(), ..Default::default() });
        let spec = ChaincodeSpec { chaincode_id, ..Default::default() };
        stream.reply(&start, Type::InvokeChaincode, spec.encode_to_vec()).await;
        let mut called = callee.accept().await;
        called.expect(Type::Transaction).await;
        (stream, called)
    };
    let mut state = MemoryState::default();
    let (mut stream, _called) = tokio::select! {
        answer = peer.ask(&mut state, &["f"]) => panic!("{answer:?}"),
        streams = nested => streams,
    };
    let refusal = stream.expect(Type::Error).await;
    assert_eq!(refusal.payload, "INVOKE_CHAINCODE failed: transaction ID: tx: no ledger context");
}
