//! Services whose name has several addresses.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use prometheus::{Registry, TextEncoder};
use tokio::net::TcpListener;
use tokio::sync::{Notify, mpsc};
use weft_contract::{Context, ContractError, Functions};
use weft_runtime::package::Connection;
use weft_runtime::{ExecuteError, Resolver, Runtime, RuntimeMetrics};

use crate::connect::{Tls, tls};
use crate::contract::contract;
use crate::state::MemoryState;
use crate::support::{Peer, Process, call, config, eventually, free_address, start};

/// The addresses of every name.
#[derive(Default)]
struct Names(Mutex<Vec<SocketAddr>>);

#[tonic::async_trait]
impl Resolver for Names {
    async fn resolve(&self, _: &str) -> io::Result<Vec<SocketAddr>> {
        match self.0.lock().unwrap().clone() {
            none if none.is_empty() => Err(io::Error::other("no such host")),
            found => Ok(found),
        }
    }
}

/// A peer with a package whose name has changing addresses.
struct World {
    peer: Peer,
    names: Arc<Names>,
    metrics: Registry,
    id: String,
}

impl World {
    fn new(connection: &Connection) -> Self {
        let (names, metrics) = (Arc::<Names>::default(), Registry::new());
        let mut peer = Peer::new(config());
        let mut config = config();
        config.startup_timeout = Duration::from_secs(2);
        config.resolve_interval = Duration::from_millis(50);
        let packages = peer.runtime.packages().clone();
        let counted = Some(RuntimeMetrics::register(&metrics).unwrap());
        peer.runtime = Runtime::with_resolver(config, packages, counted, names.clone());
        let id = peer.install("cc", connection);
        Self { peer, names, metrics, id }
    }

    /// A peer that is connected to an instance at each of these addresses.
    async fn with(addresses: &[SocketAddr]) -> (Self, Vec<Process>) {
        let world = Self::new(&Connection::plain("asset:9999"));
        let mut instances = Vec::new();
        for address in addresses {
            instances.push(world.start(*address).await);
        }
        world.point_to(addresses);
        world.peer.runtime.connect(&world.id).await.unwrap();
        world.connected(addresses.len()).await;
        (world, instances)
    }

    async fn start(&self, address: SocketAddr) -> Process {
        Process::start(&self.id, address, instance(address)).await
    }

    fn point_to(&self, addresses: &[SocketAddr]) {
        *self.names.0.lock().unwrap() = addresses.to_vec();
    }

    async fn connected(&self, count: usize) {
        let expect = format!("chaincode_connections{{chaincode=\"{}\"}} {count}\n", self.id);
        let gathered = || TextEncoder::new().encode_to_string(&self.metrics.gather()).unwrap();
        eventually(&expect, || gathered().contains(&expect)).await;
    }

    async fn ask(&self, args: &[&str]) -> Result<String, String> {
        self.peer.ask(&mut MemoryState::default(), args).await
    }

    /// The instances that execute the next ten calls.
    async fn working(&self) -> BTreeSet<SocketAddr> {
        let mut working = BTreeSet::new();
        for _ in 0..10 {
            working.insert(self.ask(&["Where"]).await.unwrap().parse().unwrap());
        }
        working
    }
}

/// A contract that knows its address.
fn instance(address: SocketAddr) -> Functions {
    contract()
        .on("Where", move |_: Context| async move { Ok::<_, ContractError>(address.to_string()) })
}

async fn addresses<const N: usize>() -> [SocketAddr; N] {
    // All are bound before one is free again, so that they differ.
    let listeners = futures::future::join_all((0..N).map(|_| TcpListener::bind("127.0.0.1:0")));
    let listeners: Vec<_> = listeners.await.into_iter().map(Result::unwrap).collect();
    std::array::from_fn(|n| listeners[n].local_addr().unwrap())
}

#[tokio::test]
async fn idle_instances_work_in_turn() {
    let [a, b] = addresses().await;
    let (world, _instances) = World::with(&[a, b]).await;
    let first = world.ask(&["Where"]).await.unwrap();
    let second = world.ask(&["Where"]).await.unwrap();
    assert_ne!(first, second);
    assert_eq!(world.ask(&["Where"]).await.unwrap(), first);
}

#[tokio::test]
async fn a_busy_instance_gets_no_more() {
    let [a, b] = addresses().await;
    let (world, _instances) = World::with(&[a, b]).await;
    let mut state = MemoryState::default();
    let busy = world.peer.invoke(&mut state, call("long", &["Hang"]));
    tokio::select! {
        biased;
        ended = busy => panic!("{ended:?}"),
        working = world.working() => assert_eq!(working.len(), 1),
    }
    assert_eq!(world.working().await.len(), 2);
}

#[tokio::test]
async fn calls_cannot_come_back_through_another_instance() {
    let [a, b] = addresses().await;
    let (world, _instances) = World::with(&[a, b]).await;
    let back = world.ask(&["Call", "cc", "Get", "a"]).await.unwrap_err();
    assert!(back.contains("txid: tx(supply) exists"), "{back}");
}

#[tokio::test]
async fn a_crash_leaves_the_others_until_it_is_back() {
    let [a, b] = addresses().await;
    let (world, mut instances) = World::with(&[a, b]).await;
    drop(instances.pop());
    world.connected(1).await;
    assert_eq!(world.working().await, [a].into());
    let _back = world.start(b).await;
    world.connected(2).await;
    assert_eq!(world.working().await, [a, b].into());
}

#[tokio::test]
async fn the_addresses_of_a_name_change() {
    let [a, b, c] = addresses().await;
    let (world, instances) = World::with(&[a, b]).await;
    let _new = world.start(c).await;
    world.point_to(&[b, c]);
    while world.working().await != [b, c].into() {}
    world.connected(2).await;
    // Both end and come back, but only one still belongs to the name.
    drop(instances);
    world.connected(1).await;
    let _back = (world.start(a).await, world.start(b).await);
    world.connected(2).await;
    assert_eq!(world.working().await, [b, c].into());
}

#[tokio::test]
async fn an_instance_that_loses_its_address_finishes_its_call() {
    let [old, new] = addresses().await;
    let world = World::new(&Connection::plain("asset:9999"));
    let (started, mut has_started) = mpsc::unbounded_channel();
    let finish = Arc::new(Notify::new());
    let may_finish = Arc::clone(&finish);
    let slow = instance(old).on("Slow", move |_: Context| {
        let _ = started.send(());
        let may_finish = Arc::clone(&may_finish);
        async move {
            may_finish.notified().await;
            Ok::<_, ContractError>("done".to_owned())
        }
    });
    let _old = Process::start(&world.id, old, slow).await;
    let _new = world.start(new).await;
    world.point_to(&[old]);

    let mut state = MemoryState::default();
    let pending = world.peer.invoke(&mut state, call("slow", &["Slow"]));
    let moves = async {
        has_started.recv().await.unwrap();
        world.point_to(&[new]);
        world.connected(2).await;
        // Several intervals, in which the name is resolved again.
        tokio::time::sleep(Duration::from_millis(200)).await;
        assert_eq!(world.working().await, [new].into());
        world.connected(2).await;
        finish.notify_one();
    };
    let (outcome, ()) = tokio::join!(pending, moves);
    assert_eq!(outcome.unwrap().response.payload, "done");
    world.connected(1).await;
}

#[tokio::test]
async fn the_last_instance_stays_while_no_listed_one_serves() {
    let [old, dead] = addresses().await;
    let (world, _instances) = World::with(&[old]).await;
    world.point_to(&[dead]);
    // Several intervals, in which the name is resolved again.
    tokio::time::sleep(Duration::from_millis(200)).await;
    assert_eq!(world.working().await, [old].into());
}

#[tokio::test]
async fn a_call_whose_instance_crashes_may_run_again() {
    let [a, b] = addresses().await;
    let (world, mut instances) = World::with(&[a, b]).await;
    let mut state = MemoryState::default();
    let lost = world.peer.invoke(&mut state, call("long", &["Hang"]));
    let crashes = async {
        while world.working().await.len() > 1 {}
        let is_a_idle = world.working().await.contains(&a);
        drop(instances.remove(usize::from(is_a_idle)));
    };
    let (lost, ()) = tokio::join!(lost, crashes);
    assert!(matches!(lost.unwrap_err().source, ExecuteError::InstanceLost));
}

#[tokio::test]
async fn no_call_waits_for_a_silent_instance() {
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let [dead, alive] = addresses().await;
    let world = World::new(&Connection::plain("asset:9999"));
    let _instance = world.start(alive).await;
    world.point_to(&[dead, silent.local_addr().unwrap(), alive]);
    // To wait for it would end in an error, after the start-up time.
    assert_eq!(world.working().await, [alive].into());
}

#[tokio::test]
async fn instances_are_bounded() {
    let port = free_address().port();
    let world = World::new(&Connection::plain("asset:9999"));
    let everywhere = SocketAddr::from(([0, 0, 0, 0], port));
    let _service = start(&world.id, everywhere, None, contract()).await;
    let addresses: Vec<_> = (1..=140).map(|n| SocketAddr::from(([127, 0, 0, n], port))).collect();
    world.point_to(&addresses);
    world.peer.runtime.connect(&world.id).await.unwrap();
    world.connected(128).await;
    for _ in 0..40 {
        world.ask(&["Get", "a"]).await.unwrap();
    }
    world.connected(128).await;
}

#[tokio::test]
async fn after_the_last_one_the_next_call_launches_again() {
    let [a, b] = addresses().await;
    let (world, instances) = World::with(&[a]).await;
    drop(instances);
    world.connected(0).await;
    let _moved = world.start(b).await;
    world.point_to(&[b]);
    assert_eq!(world.working().await, [b].into());
}

#[tokio::test]
async fn a_name_without_addresses() {
    let world = World::new(&Connection::plain("asset:9999"));
    let call = call("tx", &["Where"]);
    let error = world.peer.invoke(&mut MemoryState::default(), call).await.unwrap_err();
    assert!(matches!(error.source, ExecuteError::Launch { .. }));
    let expect = "failed to connect to the chaincode server at asset:9999: transport error: \
                  dns error: no such host";
    assert!(error.to_string().ends_with(expect), "{error}");
}

#[tokio::test]
async fn tls_keeps_the_name_of_the_package() {
    let address = free_address();
    let Tls { server, mut connection, _dir } = tls(address);
    connection.address = "asset.example.com:9999".into();
    let world = World::new(&connection);
    let _service = start(&world.id, address, Some(server), instance(address)).await;
    world.point_to(&[address]);
    assert_eq!(world.working().await, [address].into());
}
