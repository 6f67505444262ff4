//! Proposals for contracts, run by real contracts over real sockets.

use bytes::Bytes;
use prost::Message;
use tonic::Request;
use weft_contract::{Context, ContractError, Functions};
use weft_protos::lifecycle::QueryChaincodeDefinitionArgs;
use weft_protos::peer::endorser_server::Endorser as _;
use weft_protos::peer::{ChaincodeAction, ChaincodeEvent, ProposalResponsePayload};
use weft_rpc::clock;
use weft_types::ValidationCode;
use weft_types::proposal::ProposalSpec;

use crate::layout::rwset;
use crate::serving::{start_under, start_with};
use crate::world::{Draft, TestPeer, World, propose, spec};

pub fn contract() -> Functions {
    Functions::new().on("Put", put).on("Get", get).on("Fail", fail).on("Call", call).on("Ask", ask)
}

async fn put(ctx: Context, key: String, value: Bytes) -> Result<(), ContractError> {
    ctx.put_state(&key, value).await?;
    ctx.set_event("put", Bytes::from(key))
}

async fn get(ctx: Context, key: String) -> Result<Bytes, ContractError> {
    Ok(ctx.get_state(&key).await?.unwrap_or_default())
}

async fn fail(_: Context, status: String) -> Result<(), ContractError> {
    Err(ContractError::with_status(status.parse().unwrap(), "it failed"))
}

async fn call(ctx: Context, name: String, function: String) -> Result<Bytes, ContractError> {
    ctx.invoke_chaincode(&name, &function, &["key"]).await
}

/// The status and message of another chaincode's response.
async fn ask(
    ctx: Context,
    name: String,
    function: Bytes,
    arg: Bytes,
) -> Result<String, ContractError> {
    let response = ctx.invoke_chaincode_raw(&name, vec![function, arg], "").await?;
    Ok(format!("{} {}", response.status, response.message))
}

/// Defines and starts a chaincode that either organization may endorse.
async fn start(world: &World, peers: &[&TestPeer], draft: Draft) -> String {
    start_with(world, peers, draft, contract()).await
}

fn action(response: &weft_protos::peer::ProposalResponse) -> ChaincodeAction {
    let payload = ProposalResponsePayload::decode(response.payload.clone()).unwrap();
    ChaincodeAction::decode(payload.extension).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_contract_runs_and_its_results_are_endorsed_and_committed() {
    let world = World::new().await;
    let (one, two) = (world.peer(1).await, world.peer(2).await);
    let peers = [&one, &two];
    start(&world, &peers, Draft::new("asset")).await;
    let client = world.client(2);

    let put = propose(client, "asset", &[b"Put", b"key", b"value"]);
    let response = one.send(&put).await;
    let action = action(&response);
    let id = action.chaincode_id.clone().unwrap();
    assert_eq!((id.name.as_str(), id.version.as_str()), ("asset", "1.0"));
    let event = ChaincodeEvent::decode(action.events).unwrap();
    assert_eq!((event.event_name.as_str(), event.payload.as_ref()), ("put", b"key".as_ref()));
    assert_eq!(event.tx_id, put.tx_id.to_string());
    let interest = response.interest.clone().unwrap();
    let names: Vec<_> = interest.chaincodes.iter().map(|call| call.name.as_str()).collect();
    assert_eq!(names, ["asset"]);
    let set = rwset(response.clone());
    let sequence = set.namespace("_lifecycle").unwrap();
    assert_eq!(sequence.public.reads[0].key, "namespaces/fields/asset/Sequence");
    assert_eq!(two.send(&put).await.payload, response.payload, "peers agree byte by byte");

    assert_eq!(world.transact(client, &put, &[&one], &peers).await, ValidationCode::Valid);
    for peer in peers {
        let got = peer.call(client, "asset", &[b"Get", b"key"]).await;
        assert_eq!((got.status, got.payload.as_ref()), (200, b"value".as_ref()));
        let refused = peer.try_send(&put).await.unwrap_err().to_string();
        assert!(refused.starts_with(&format!("duplicate transaction found [{}]", put.tx_id)));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_is_behind_its_caller_waits_for_the_blocks() {
    let world = World::new().await;
    let (one, two) = (world.peer(1).await, world.peer(2).await);
    let peers = [&one, &two];
    start(&world, &peers, Draft::new("asset")).await;
    let client = world.client(2);
    let timestamp = clock::now();
    let get = ProposalSpec { timestamp, ..spec("asset", &[b"Get", b"key"]) };
    let mut request = Request::new(get.sign(weft_testkit::suite(), client).unwrap().signed);
    request.metadata_mut().insert("weft-height", (one.channel().height() + 1).into());
    let endorser = two.endorser.clone();
    let answer = tokio::spawn(async move { endorser.process_proposal(request).await });
    // Time enough for an answer from the old state.
    for _ in 0..10 {
        let old = two.call(client, "asset", &[b"Get", b"key"]).await;
        assert_eq!((old.status, old.payload.as_ref()), (200, b"".as_ref()));
    }
    let put = propose(client, "asset", &[b"Put", b"key", b"value"]);
    assert_eq!(world.transact(client, &put, &[&one], &peers).await, ValidationCode::Valid);
    let new = answer.await.unwrap().unwrap().into_inner().response.unwrap();
    assert_eq!((new.status, new.payload.as_ref()), (200, b"value".as_ref()));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_error_of_a_contract_is_not_endorsed() {
    let world = World::new().await;
    let (one, two) = (world.peer(1).await, world.peer(2).await);
    start(&world, &[&one, &two], Draft::new("asset")).await;
    for (status, has_payload) in [("400", false), ("499", false), ("500", true)] {
        let response =
            one.send(&propose(world.client(1), "asset", &[b"Fail", status.as_bytes()])).await;
        assert!(response.endorsement.is_none());
        assert_eq!(response.payload.is_empty(), !has_payload);
        let reply = response.response.unwrap();
        assert_eq!(
            (reply.status.to_string().as_str(), reply.message.as_str()),
            (status, "it failed")
        );
    }
    let response = one.send(&propose(world.client(1), "asset", &[b"Nothing"])).await;
    assert!(response.endorsement.is_none());
    assert!(response.response.unwrap().status >= 400);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_required_initialization_comes_first_and_once() {
    let world = World::new().await;
    let (one, two) = (world.peer(1).await, world.peer(2).await);
    let peers = [&one, &two];
    let draft = Draft { init_required: true, ..Draft::new("asset") };
    start(&world, &peers, draft).await;
    let client = world.client(1);
    let init = || {
        let spec = spec("asset", &[b"Put", b"key", b"first"]);
        weft_types::proposal::ProposalSpec { is_init: true, ..spec }
            .sign(weft_testkit::suite(), client)
            .unwrap()
    };
    let early = one.call(client, "asset", &[b"Get", b"key"]).await;
    assert!(
        early.message.ends_with(
            "chaincode 'asset' has not been initialized for this version, must call as init first"
        ),
        "{}",
        early.message
    );
    assert_eq!(world.transact(client, &init(), &[&one], &peers).await, ValidationCode::Valid);
    let got = two.call(client, "asset", &[b"Get", b"key"]).await;
    assert_eq!(got.payload.as_ref(), b"first");
    let again = one.send(&init()).await;
    assert_eq!(again.cause(), weft_protos::cause::Cause::AlreadyInitialized);
    let again = again.response.unwrap();
    assert!(
        again.message.ends_with("chaincode 'asset' is already initialized but called as init"),
        "{}",
        again.message
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn contracts_call_each_other() {
    let world = World::new().await;
    let (one, two) = (world.peer(1).await, world.peer(2).await);
    let peers = [&one, &two];
    start(&world, &peers, Draft::new("asset")).await;
    start(&world, &peers, Draft::new("other")).await;
    let client = world.client(1);
    let put = propose(client, "other", &[b"Put", b"key", b"there"]);
    assert_eq!(world.transact(client, &put, &[&one], &peers).await, ValidationCode::Valid);

    let called = one.send(&propose(client, "asset", &[b"Call", b"other", b"Get"])).await;
    let interest = called.interest.clone().unwrap();
    let names: Vec<_> = interest.chaincodes.iter().map(|call| call.name.as_str()).collect();
    assert_eq!(names, ["asset", "other"]);
    assert_eq!(called.response.as_ref().unwrap().payload.as_ref(), b"there");
    assert!(rwset(called).namespace("other").is_some());

    let missing = one.call(client, "asset", &[b"Call", b"nothing", b"Get"]).await;
    assert!(missing.message.contains("chaincode nothing not found"), "{}", missing.message);
}

/// A contract that calls the peer itself gets a response, and may answer in its own way.
#[tokio::test(flavor = "multi_thread")]
async fn contracts_get_responses_from_the_peer() {
    let world = World::new().await;
    let (one, two) = (world.peer(1).await, world.peer(2).await);
    start(&world, &[&one, &two], Draft::new("asset")).await;
    let ask = async |chaincode: &str, function: &str, args: &[u8]| {
        let call = [b"Ask".as_ref(), chaincode.as_bytes(), function.as_bytes(), args];
        let answered = one.send(&propose(world.client(1), "asset", &call)).await;
        assert!(answered.endorsement.is_some(), "{:?}", answered.response);
        let status = answered.response.clone().unwrap().payload;
        (String::from_utf8(status.to_vec()).unwrap(), rwset(answered))
    };
    let (asked, _) = ask("qscc", "GetChainInfo", b"supply").await;
    assert_eq!(
        asked,
        "500 Rejecting invoke of QSCC from another chaincode because of potential for deadlocks, original invocation for 'asset'"
    );
    let (asked, _) = ask("cscc", "GetConfigBlock", b"supply").await;
    let rejected = "500 Rejecting invoke of CSCC from another chaincode, original invocation for";
    assert_eq!(asked, format!("{rejected} 'asset'"));
    let (asked, _) = ask("lscc", "getid", b"supply").await;
    assert!(asked.starts_with("500 lscc cannot be called from another chaincode"), "{asked}");

    let args = QueryChaincodeDefinitionArgs { name: "asset".to_owned() }.encode_to_vec();
    let (asked, set) = ask("_lifecycle", "QueryChaincodeDefinition", &args).await;
    assert_eq!(asked, "200 ");
    let read = &set.namespace("_lifecycle").unwrap().public.reads;
    assert!(read.iter().any(|read| read.key == "namespaces/metadata/asset"), "{read:?}");
    let (asked, _) = ask("_lifecycle", "CommitChaincodeDefinition", &args).await;
    assert!(asked.contains("a contract may call only QueryChaincodeDefinition,"), "{asked}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_definition_replaces_the_package() {
    let world = World::new().await;
    let (one, two) = (world.peer(1).await, world.peer(2).await);
    let peers = [&one, &two];
    let first = start(&world, &peers, Draft::new("asset")).await;
    let client = world.client(1);
    let put = propose(client, "asset", &[b"Put", b"key", b"value"]);
    let stale = [one.send(&put).await];
    let next = Draft { sequence: 2, version: "2.0".to_owned(), ..Draft::new("asset") };
    let second = start(&world, &peers, next).await;
    assert_ne!(first, second);
    let response = one.send(&propose(client, "asset", &[b"Get", b"key"])).await;
    assert_eq!(action(&response).chaincode_id.unwrap().version, "2.0");
    // What was endorsed under the old definition is not valid any more.
    let envelope = weft_types::transaction::assemble_signed(&put.proposal, &stale, client).unwrap();
    assert_eq!(world.order(&peers, &[envelope]).await, [ValidationCode::MvccReadConflict]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_chaincode_with_a_custom_plugin_is_not_endorsed() {
    let world = World::new().await;
    let one = world.peer(1).await;
    let two = world.peer(2).await;
    let custom = Draft { validation_plugin: "own".to_owned(), ..Draft::new("asset") };
    start(&world, &[&one, &two], custom).await;
    let response = one.call(world.client(1), "asset", &[b"Put", b"key", b"value"]).await;
    assert_eq!(response.status, 500);
    assert!(response.message.contains("names the plugin \"own\""), "{}", response.message);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_custom_plugin_is_ignored_where_the_default_rules_are_on() {
    let world = World::new().await;
    let one = world.peer_with_default_rules(1).await;
    let two = world.peer_with_default_rules(2).await;
    let peers = [&one, &two];
    let custom = Draft { validation_plugin: "own".to_owned(), ..Draft::new("asset") };
    start_under("AND('Org1MSP.peer', 'Org2MSP.peer')", &world, &peers, custom, contract()).await;
    let client = world.client(1);
    let put = || propose(client, "asset", &[b"Put", b"key", b"value"]);
    assert_eq!(world.transact(client, &put(), &peers, &peers).await, ValidationCode::Valid);
    let code = world.transact(client, &put(), &[&one], &peers).await;
    assert_eq!(code, ValidationCode::EndorsementPolicyFailure);
}
