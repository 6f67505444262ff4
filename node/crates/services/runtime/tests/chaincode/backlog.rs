//! More calls than a contract takes at once.

use std::time::{Duration, Instant};

use futures::future::join_all;
use prost::Message;
use weft_protos::peer::PutState;
use weft_protos::peer::chaincode_message::Type;

use crate::puppet::Puppet;
use crate::state::MemoryState;
use crate::support::{Peer, call, config};

const CALLS: usize = 200;

#[tokio::test]
async fn a_running_call_gets_its_answer_before_the_waiting_calls_start() {
    let mut peer = Peer::new(config());
    let mut puppet = Puppet::start(&mut peer, "cc").await;
    // Together they are many times the stream's window.
    let argument = "a".repeat(100_000);
    let calls = join_all((0..CALLS).map(|number| {
        let call = call(&format!("tx{number}"), &["f", &argument]);
        async { peer.invoke(&mut MemoryState::default(), call).await }
    }));
    let contract = async {
        let mut stream = puppet.accept().await;
        let first = stream.expect(Type::Transaction).await;
        let put = PutState { key: "k".into(), value: "v".into(), ..Default::default() };
        stream.reply(&first, Type::PutState, put.encode_to_vec()).await;
        let mut started = 1;
        while stream.receive().await.unwrap().r#type() == Type::Transaction {
            started += 1;
        }
        started
    };
    let started = tokio::select! {
        _ = calls => panic!("no call was completed"),
        started = contract => started,
    };
    // The first window of starts has 32.
    assert!(started < 32, "{started} calls started before the answer");
}

#[tokio::test]
async fn a_silent_contract_gets_all_calls_but_not_at_once() {
    let mut peer = Peer::new(config());
    let mut puppet = Puppet::start(&mut peer, "cc").await;
    let calls = join_all((0..CALLS).map(|number| {
        let call = call(&format!("tx{number}"), &["f"]);
        async { peer.invoke(&mut MemoryState::default(), call).await }
    }));
    let contract = async {
        let mut stream = puppet.accept().await;
        for _ in 0..CALLS {
            stream.expect(Type::Transaction).await;
        }
    };
    let began = Instant::now();
    tokio::select! {
        _ = calls => panic!("no call was completed"),
        () = contract => {}
    }
    // A lower bound holds on any machine: six windows of 32 wait for the silence of 50 ms.
    assert!(began.elapsed() >= Duration::from_millis(300));
}
