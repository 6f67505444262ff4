//! Orderers tell a member on their gRPC port who leads, so that a console needs no operations port.

use std::sync::Arc;

use weft_client::{Connection, ConnectionSpec, Orderer};
use weft_crypto::{Certificate, PrivateKey};
use weft_e2e::LocalNetwork;
use weft_local::network::connection::UserEntry;
use weft_msp::SigningIdentity;
use weft_types::{ChannelId, MspId};

use crate::support::faults::{leader, orderers};
use crate::support::{eventually, user_tls};

const RAFT: &str = include_str!("../../examples/order-raft.yaml");
const BFT: &str = include_str!("../../examples/order-bft.yaml");

fn clients(network: &LocalNetwork) -> Vec<Orderer> {
    let read = |path| std::fs::read_to_string(path).unwrap();
    let user = UserEntry::of(&network.layout().user("org1", "user1"));
    let certificate = Certificate::from_pem(&read(user.cert)).unwrap();
    let key = PrivateKey::from_pkcs8_pem(&read(user.key)).unwrap();
    let signer = SigningIdentity::new(MspId::new("Org1MSP").unwrap(), certificate, key).unwrap();
    let signer = Arc::new(signer);
    let mut clients = Vec::new();
    for entry in network.connection().unwrap().orderers {
        let spec = ConnectionSpec {
            address: entry.address,
            server_name: None,
            roots: Certificate::all_from_pem(&read(entry.tls_ca_cert)).unwrap(),
            client: Some(user_tls(network, "org1", "user1")),
        };
        clients.push(Orderer::new(Connection::new(&spec).unwrap(), signer.clone()));
    }
    clients
}

/// With BFT every orderer takes envelopes, and still only one leads.
#[tokio::test(flavor = "multi_thread")]
async fn only_the_leader_says_that_it_leads() {
    let channel = ChannelId::new("supply").unwrap();
    for manifest in [RAFT, BFT] {
        let network = LocalNetwork::start(manifest).await.unwrap();
        let clients = clients(&network);
        eventually("the answers to agree with the metrics", || async {
            let leader = leader(&network).await;
            let mut agree = true;
            for (name, client) in orderers(&network).into_iter().zip(&clients) {
                agree &= client.leads(&channel).await.unwrap() == Some(name == leader);
            }
            agree
        })
        .await;
    }
}
