//! Simulations that a gateway discards, with real endorsers and a contract that waits for the test.

use bytes::Bytes;
use prometheus::Registry;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use weft_contract::{Context, ContractError, Functions};
use weft_protos::gateway::EndorseRequest;
use weft_rpc::clock;
use weft_settings::Limits;
use weft_types::ValidationCode;
use weft_types::proposal::ProposalSpec;

use crate::node::{Node, Setup};
use crate::serving::start_under;
use crate::world::{Draft, World, propose, spec};

/// Ends one run of the contract with a result, or with an error if it is dropped.
type Run = oneshot::Sender<&'static str>;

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
        let world = World::new().await;
        let metrics = Registry::new();
        let setup = Setup { turns: Some(metrics.clone()), limits, ..Setup::default() };
        let own = Node::start_on(&world, 1, "peer0", &[], setup).await;
        let setup = Setup { turns: Some(Registry::new()), ..Setup::default() };
        let other = Node::start_on(&world, 2, "peer0", &[&own], setup).await;
        let (sender, runs) = mpsc::unbounded_channel();
        let both = "AND('Org1MSP.peer', 'Org2MSP.peer')";
        start_under(both, &world, &[&own.peer, &other.peer], Draft::new("asset"), contract(sender))
            .await;
        Self { world, own, other, metrics, runs }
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
