//! Simulations that a gateway discards, with real endorsers and a contract that waits for the test.

use bytes::Bytes;
use prometheus::Registry;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use weft_contract::{Context, ContractError, Functions};
use weft_msp::policy::application::ApplicationPolicy;
use weft_msp::policy::dsl;
use weft_protos::gateway::EndorseRequest;
use weft_rpc::clock;
use weft_runtime::package::Connection;
use weft_settings::Limits;
use weft_testkit::draft::CHANNEL;
use weft_types::ValidationCode;
use weft_types::proposal::ProposalSpec;

use crate::late_shim::{self, Run};
use crate::node::{Node, Setup};
use crate::serving::start_under;
use crate::world::{Draft, World, propose, spec};

const BOTH: &str = "AND('Org1MSP.peer', 'Org2MSP.peer')";

struct Network {
    world: World,
    own: Node,
    other: Node,
    metrics: Registry,
    runs: mpsc::UnboundedReceiver<Run>,
}

fn contract(runs: mpsc::UnboundedSender<Run>) -> Functions {
    let update = move |context: Context, collection: String| {
        let runs = runs.clone();
        async move {
            context.get_state("key").await?;
            let (run, result) = oneshot::channel();
            runs.send(run).unwrap();
            let result = result.await.map_err(|_| ContractError::with_status(500, "not found"))?;
            match collection.as_str() {
                "" => context.put_state("key", Bytes::from(result)).await,
                name => context.put_private(name, "key", Bytes::from(result)).await,
            }
        }
    };
    let put = |context: Context| async move { context.put_state("key", Bytes::from("new")).await };
    Functions::new().on("Update", update).on("Put", put)
}

impl Network {
    async fn start(limits: Limits) -> Self {
        Self::start_with(Setup { limits, ..Setup::default() }).await
    }

    async fn start_with(setup: Setup) -> Self {
        let (network, runs) = Self::without_contract(setup).await;
        let peers = [&network.own.peer, &network.other.peer];
        start_under(BOTH, &network.world, &peers, Draft::new("asset"), contract(runs)).await;
        network
    }

    async fn with_late_shim() -> Self {
        let (network, runs) = Self::without_contract(Setup::default()).await;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let connection = Connection::plain(listener.local_addr().unwrap().to_string());
        let mut draft = Draft::new("asset");
        draft.policy = ApplicationPolicy::Signature(dsl::parse(BOTH).unwrap()).encode();
        let peers = [&network.own.peer, &network.other.peer];
        let package_id = network.world.define(&peers, &draft, &connection).await;
        late_shim::serve(listener, package_id, runs);
        network
    }

    async fn without_contract(setup: Setup) -> (Self, mpsc::UnboundedSender<Run>) {
        let world = World::new().await;
        let metrics = Registry::new();
        let setup = Setup { turns: Some(metrics.clone()), ..setup };
        let own = Node::start_on(&world, 1, "peer0", &[], setup).await;
        let setup = Setup { turns: Some(Registry::new()), ..Setup::default() };
        let other = Node::start_on(&world, 2, "peer0", &[&own], setup).await;
        let (sender, runs) = mpsc::unbounded_channel();
        (Self { world, own, other, metrics, runs }, sender)
    }

    fn endorse(&self, collection: &str, organizations: &[&str]) -> JoinHandle<()> {
        let call = spec("asset", &[b"Update", collection.as_bytes()]);
        let call = ProposalSpec { timestamp: clock::now(), ..call };
        let built = call.sign(weft_testkit::suite(), self.world.client(1)).unwrap();
        let request = EndorseRequest {
            proposed_transaction: Some(built.signed),
            endorsing_organizations: organizations.iter().map(ToString::to_string).collect(),
            ..EndorseRequest::default()
        };
        let mut gateway = self.own.gateway();
        tokio::spawn(async move { drop(gateway.endorse(request).await.unwrap()) })
    }

    async fn next_run(&mut self) -> Run {
        let patience = std::time::Duration::from_secs(30);
        tokio::time::timeout(patience, self.runs.recv()).await.unwrap().unwrap()
    }

    /// Commits a write of the key while the next run waits.
    async fn outdate_next_run(&mut self) {
        let run = self.next_run().await;
        let client = self.world.client(1);
        let peers = [&self.own.peer, &self.other.peer];
        let put = propose(client, "asset", &[b"Put"]);
        let code = self.world.transact(client, &put, &peers, &peers).await;
        assert_eq!(code, ValidationCode::Valid);
        run.send("outdated").unwrap();
    }

    fn counted(&self, event: &str) -> f64 {
        let name = format!("gateway_hot_key_{event}_total");
        let family = self.metrics.gather().into_iter().find(|family| family.name() == name);
        family.unwrap().get_metric()[0].get_counter().get_value()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn private_values_of_a_discarded_simulation_are_not_stored() {
    let mut network = Network::start(Limits::default()).await;
    let before = network.own.transient();
    let call = network.endorse("_implicit_org_Org1MSP", &["Org1MSP"]);
    network.outdate_next_run().await;
    let second = network.next_run().await;
    assert_eq!(network.own.transient(), before);
    second.send("current").unwrap();
    call.await.unwrap();
    assert!(network.own.transient() > before);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_endorser_that_disagrees_with_a_repeated_simulation_is_asked_again() {
    let mut network = Network::start(Limits::default()).await;
    network.own.sees(2).await;
    let call = network.endorse("", &[]);
    network.outdate_next_run().await;
    network.next_run().await.send("current").unwrap();
    // The other peer's three runs.
    drop(network.next_run().await);
    network.next_run().await.send("outdated").unwrap();
    network.next_run().await.send("current").unwrap();
    call.await.unwrap();
    assert_eq!(network.counted("repeats"), 1.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_organization_without_memory_is_served_without_turns() {
    let mut network = Network::start(Limits { receive_bytes: 1, ..Limits::default() }).await;
    let call = network.endorse("", &["Org1MSP"]);
    network.next_run().await.send("current").unwrap();
    call.await.unwrap();
    assert_eq!(network.counted("unscheduled"), 1.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_transaction_is_repeated_on_a_shim_that_forgets_it_late() {
    let mut network = Network::with_late_shim().await;
    // The first call identifies the shim, and the second knows it.
    for calls in [1.0, 2.0] {
        let call = network.endorse("", &["Org1MSP"]);
        network.outdate_next_run().await;
        call.await.unwrap();
        assert_eq!(network.counted("repeats"), 0.0);
        assert_eq!(network.counted("unscheduled"), calls);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_excluded_chaincode_is_simulated_once() {
    let exclusions = vec![format!("{CHANNEL}.asset")];
    let mut network = Network::start_with(Setup { exclusions, ..Setup::default() }).await;
    let call = network.endorse("", &["Org1MSP"]);
    network.outdate_next_run().await;
    tokio::select! {
        endorsed = call => endorsed.unwrap(),
        _ = network.next_run() => panic!("the call was simulated again"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exclusion_applies_to_its_chaincode_and_channel_alone() {
    let exclusions = vec!["else.where.asset".to_owned(), "assets".to_owned()];
    let mut network = Network::start_with(Setup { exclusions, ..Setup::default() }).await;
    let call = network.endorse("", &["Org1MSP"]);
    network.outdate_next_run().await;
    network.next_run().await.send("current").unwrap();
    call.await.unwrap();
    assert_eq!(network.counted("repeats"), 1.0);
}
