//! The life cycle of a chaincode on the operator's channel.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use weft_client::Call;
use weft_converge::chaincode::{self, ChaincodeInput, ChaincodeState};
use weft_converge::{LedgerError, NodeRef, init};
use weft_local::directory::layout::ORDERING;
use weft_local::nodes::HOST;
use weft_model::{self as model, Endorsement, NodeKind, Program};
use weft_plan::chaincode::package;
use weft_testkit::suite;
use weft_types::MspId;

use super::{Case, PATIENCE, RAFT, order};
use crate::support::one_orderer;

fn asset(version: &str) -> model::Chaincode {
    model::Chaincode {
        name: "asset".to_owned(),
        version: version.to_owned(),
        program: Program::Image("asset-contract".to_owned()),
        link: weft_model::Link::Plain,
        shared: false,
        env: Vec::new(),
        endorsement: Endorsement::Signature("OR('Org1MSP.peer','Org2MSP.peer')".to_owned()),
        init_required: false,
        startup_timeout: std::time::Duration::from_secs(60),
        package_suite: suite(),
        init: Vec::new(),
        working_dir: None,
        indexes: Vec::new(),
        drops_leftover_indexes: false,
        prebuilt: false,
        replicas: 1,
        collections: Vec::new(),
    }
}

/// A chaincode gets usable, its next version takes its place, and nothing is done twice.
#[tokio::test(flavor = "multi_thread")]
async fn a_chaincode_is_installed_approved_committed_and_upgraded() {
    let mut case = Case::start_with(RAFT, &one_orderer(), 1, &[ORDERING, "org1", "org2"]).await;
    case.settle("the channel begins").await;
    // The programs of the network's own channel serve this one, too: same label, same addresses.
    let ports = case.network.state().unwrap().ports;
    let address = |org: &str| format!("{HOST}:{}", ports[&format!("chaincode/supply.asset/{org}")]);
    let (orderers, peers) = (case.of(NodeKind::Orderer), case.of(NodeKind::Peer));
    let members: Vec<MspId> = case.desired.members.keys().cloned().collect();
    let shared = [(None, address("org1"))];
    let of_peer = |node: &NodeRef| (Some(node.msp_id.clone()), address(&node.organization));
    let own: Vec<(Option<MspId>, String)> = peers.iter().map(of_peer).collect();
    let once = async |chaincode: &model::Chaincode, addresses: &[(Option<MspId>, String)]| {
        let made = |(msp_id, address): &(Option<MspId>, String)| {
            (msp_id.clone(), package(chaincode, address).unwrap())
        };
        let input = ChaincodeInput {
            channel: &case.desired.id,
            chaincode,
            packages: &addresses.iter().map(made).collect(),
            peers: &peers,
            members: &members,
            orderers: &orderers,
            sharing: &case.desired.sharing,
            record: None,
        };
        let mut outcome = chaincode::converge(&case.access, &input).await?;
        init::complete(&case.access, &input, &mut outcome).await;
        Ok::<_, LedgerError>(outcome)
    };
    let converge_to = async |chaincode: &model::Chaincode,
                             addresses: &[(Option<MspId>, String)]| {
        let deadline = Instant::now() + PATIENCE;
        let mut did = Vec::new();
        loop {
            let outcome = once(chaincode, addresses).await.unwrap();
            did.extend(outcome.did.iter().cloned());
            if outcome.state == ChaincodeState::Ready {
                return (outcome, did);
            }
            assert!(Instant::now() < deadline, "{:?} {did:#?}", outcome.state);
            sleep(Duration::from_millis(100)).await;
        }
    };
    let converge = async |version: &str| converge_to(&asset(version), &own).await;
    let (outcome, did) = converge_to(&asset("1.0"), &shared).await;
    order(&did, &["Approved asset 1.0", "Committed asset 1.0 as sequence 1"]);
    assert_eq!((outcome.sequence, outcome.installed.len()), (Some(1), 2));
    assert!(outcome.approvals.values().all(|yes| *yes));
    assert_eq!(converge_to(&asset("1.0"), &shared).await.1, Vec::<String>::new());
    // From one program for all to one for each organization: the definition stays.
    let (outcome, did) = converge("1.0").await;
    assert_eq!(did, ["Approved asset 1.0 (sequence 1) for Org2MSP"]);
    assert_eq!(outcome.sequence, Some(1));
    assert_eq!(converge("1.0").await.1, Vec::<String>::new());

    let gateway = case.network.gateway_of(0, &case.desired.id).unwrap();
    gateway.submit(Call::new("asset", "Put", ["k", "v"])).await.unwrap();
    assert_eq!(gateway.evaluate(Call::new("asset", "Get", ["k"])).await.unwrap(), "v");

    let (outcome, did) = converge("1.1").await;
    order(
        &did,
        &["Installed asset_1.1", "Approved asset 1.1", "Committed asset 1.1 as sequence 2"],
    );
    assert_eq!((outcome.sequence, outcome.version.as_deref()), (Some(2), Some("1.1")));

    // A collection more is the next definition, which has private values; one less never is.
    // The program that runs is the first version's.
    let collections = vec![collection("deals")];
    let with = model::Chaincode { collections, ..asset("1.0") };
    let (outcome, did) = converge_to(&with, &own).await;
    order(&did, &["Approved asset 1.0", "Committed asset 1.0 as sequence 3"]);
    assert_eq!(outcome.sequence, Some(3));
    assert_eq!(converge_to(&with, &own).await.1, Vec::<String>::new());
    let call = Call::new("asset", "PutPrivate", ["deals", "k"]).with_transient("value", "s3cret");
    gateway.submit(call).await.unwrap();
    let get = Call::new("asset", "GetPrivate", ["deals", "k"]);
    assert_eq!(gateway.evaluate(get).await.unwrap(), "s3cret");
    let error = once(&asset("1.0"), &own).await.unwrap_err().to_string();
    assert!(error.contains("cannot be removed"), "{error}");

    // The first call that the manifest names is made once.
    let first = ["Put", "first", "call"].map(str::to_owned).to_vec();
    let with = model::Chaincode { init_required: true, init: first, ..with };
    let (_, did) = converge_to(&with, &own).await;
    order(&did, &["Committed asset 1.0 as sequence 4", "Initialized asset 1.0"]);
    assert_eq!(converge_to(&with, &own).await.1, Vec::<String>::new());
    let get = Call::new("asset", "Get", ["first"]);
    assert_eq!(gateway.evaluate(get).await.unwrap(), "call");
}

fn collection(name: &str) -> model::Collection {
    model::Collection {
        name: name.to_owned(),
        members: weft_msp::policy::dsl::parse("OR('Org1MSP.member','Org2MSP.member')").unwrap(),
        required_peers: 1,
        maximum_peers: 1,
        block_to_live: 0,
        member_only_read: true,
        member_only_write: true,
        endorsement: None,
    }
}
