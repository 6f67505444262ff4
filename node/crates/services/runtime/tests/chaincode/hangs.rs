//! Contracts that stay connected and stop answering, and slow ones that must not be taken for them.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join_all;
use prometheus::{Registry, TextEncoder};
use tokio::net::TcpListener;
use weft_protos::peer::chaincode_message::Type;
use weft_runtime::package::Connection;
use weft_runtime::{Call, ExecuteError, Runtime, RuntimeConfig, RuntimeMetrics};

use crate::contract::contract;
use crate::puppet::Puppet;
use crate::state::MemoryState;
use crate::support::{Peer, call, config, eventually};

const TIMEOUT: Duration = Duration::from_millis(400);

fn impatient() -> RuntimeConfig {
    RuntimeConfig { execute_timeout: TIMEOUT, ..config() }
}

/// Makes a call that times out.
async fn time_out(peer: &Peer, tx_id: &str, client: &'static str) {
    let call = Call { creator: client.into(), ..call(tx_id, &["Hang"]) };
    let error = peer.invoke(&mut MemoryState::default(), call).await.unwrap_err();
    assert!(matches!(error.source, ExecuteError::Timeout), "{error}");
}

/// Lets more time pass than a contract has before it loses its stream.
async fn outlast_the_limit(peer: &Peer, client: &'static str) {
    for tx_id in ["later1", "later2", "later3"] {
        time_out(peer, tx_id, client).await;
    }
}

#[tokio::test]
async fn a_silent_contract_is_reported_and_connected_again() {
    let mut peer = Peer::new(impatient());
    let registry = Registry::new();
    let metrics = Some(RuntimeMetrics::register(&registry).unwrap());
    peer.runtime = Runtime::new(impatient(), peer.runtime.packages().clone(), metrics);
    let mut puppet = Puppet::start(&mut peer, "cc").await;
    let id = puppet.id.clone();
    let shows = |value: u8| {
        let text = TextEncoder::new().encode_to_string(&registry.gather()).unwrap();
        text.contains(&format!("chaincode_unresponsive{{chaincode=\"{id}\"}} {value}\n"))
    };
    let (_silent, ()) = tokio::join!(puppet.accept(), time_out(&peer, "tx", "ada"));
    let outages = peer.runtime.outages();
    eventually("the stream is closed", || outages.lost().contains(&id)).await;
    assert!(shows(1));
    let stored = peer.runtime.stored_package(&id.parse().unwrap()).unwrap();
    assert!(stored.unresponsive && !stored.connected);
    assert_eq!(stored.hangs.len(), 1);

    peer.runtime.reconnect(&BTreeSet::from([id.clone()]));
    let _stream = puppet.accept().await;
    eventually("the report ends", || outages.unresponsive().is_empty()).await;
    assert!(shows(0));
}

#[tokio::test]
async fn a_server_that_takes_connections_and_never_registers_is_hung() {
    let startup_timeout = Duration::from_millis(500);
    let mut peer = Peer::new(RuntimeConfig { startup_timeout, ..impatient() });
    let stopped = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = stopped.local_addr().unwrap().to_string();
    let id = peer.install("cc", &Connection::plain(address.clone()));
    peer.runtime.connect(&id).await.unwrap_err();
    let outages = peer.runtime.outages();
    assert!(outages.unresponsive().contains(&id));
    assert!(outages.hangs(&id).is_empty(), "it may be starting");

    let used = BTreeSet::from([id.clone()]);
    eventually("a hang", || {
        peer.runtime.reconnect(&used);
        !outages.hangs(&id).is_empty()
    })
    .await;
    assert_eq!(outages.hangs(&id)[0].address, address);
    peer.runtime.reconnect(&BTreeSet::new());
    assert!(outages.unresponsive().is_empty(), "no definition uses it");
}

#[tokio::test]
async fn slow_calls_end_a_stream_only_when_they_are_of_several_clients() {
    let mut peer = Peer::new(impatient());
    let service = peer.serve("cc", contract()).await;
    let outages = peer.runtime.outages();
    join_all(["a", "b", "c"].map(|tx_id| time_out(&peer, tx_id, "ada"))).await;
    outlast_the_limit(&peer, "ada").await;
    eventually("the stall is reported", || outages.unresponsive().contains(&service.id)).await;
    assert!(outages.hangs(&service.id).is_empty());
    peer.ask(&mut MemoryState::default(), &["Get", "a"]).await.unwrap();
    eventually("the report ends", || outages.unresponsive().is_empty()).await;

    let calls = [("d", "ada"), ("e", "ada"), ("f", "bert")];
    join_all(calls.map(|(tx_id, client)| time_out(&peer, tx_id, client))).await;
    eventually("a hang", || !outages.hangs(&service.id).is_empty()).await;
}

#[tokio::test]
async fn a_contract_under_development_keeps_its_stream_at_a_breakpoint() {
    let mut peer = Peer::new(RuntimeConfig { development: true, ..impatient() });
    let mut puppet = Puppet::start(&mut peer, "cc").await;
    let (_halted, ()) = tokio::join!(puppet.accept(), time_out(&peer, "tx", "ada"));
    outlast_the_limit(&peer, "bert").await;
    let outages = peer.runtime.outages();
    eventually("it is reported", || outages.unresponsive().contains(&puppet.id)).await;
    assert!(outages.hangs(&puppet.id).is_empty());
    assert!(peer.runtime.is_connected(&puppet.id));
}

#[tokio::test]
async fn a_shim_like_pythons_gets_the_probe_that_it_answers() {
    let mut peer = Peer::new(impatient());
    let mut puppet = Puppet::start(&mut peer, "cc").await;
    let timestamp = Some(prost_types::Timestamp::default());
    let (mut stream, ()) =
        tokio::join!(puppet.accept_with(timestamp), time_out(&peer, "tx", "ada"));
    assert_eq!(stream.expect(Type::Transaction).await.txid, "tx");
    assert_ne!(stream.expect(Type::Transaction).await.txid, "tx");
    let probe = stream.expect(Type::Ready).await;
    stream.reply(&probe, Type::Error, b"cannot handle message".to_vec()).await;
    let outages = peer.runtime.outages();
    eventually("the report ends", || outages.unresponsive().is_empty()).await;
    assert!(outages.hangs(&puppet.id).is_empty());
}

#[tokio::test]
async fn the_rust_shim_allows_repeats() {
    let mut peer = Peer::new(config());
    peer.serve("cc", contract()).await;
    let outcome = peer.invoke(&mut MemoryState::default(), call("tx", &["Get", "a"])).await;
    assert!(outcome.unwrap().streams.allow_repeats().await);
}
