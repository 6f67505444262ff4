//! Evaluate and Endorse with endorsers that fail, differ, refuse and keep silent.

use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use tonic::{Code, Status};
use weft_committer::private::transient;
use weft_ledger::rwset::{BuiltRwSet, RwSetBuilder};
use weft_msp::policy::application::ApplicationPolicy;
use weft_msp::policy::dsl;
use weft_peer::gateway;
use weft_peer::gateway::error::details;
use weft_protos::cause::{self, Cause};
use weft_protos::common::Envelope;
use weft_protos::gateway::{
    EndorseRequest, EvaluateRequest, SignedCommitStatusRequest, SubmitRequest,
};
use weft_protos::peer::{ChaincodeCall, ChaincodeInterest, SignedProposal};
use weft_runtime::package::Connection;
use weft_types::ParsedPayload;
use weft_types::proposal::BuiltSignedProposal;
use weft_types::transaction::ParsedTransaction;

use crate::node::{Node, Script};
use crate::world::{Draft, World, propose, spec};
use weft_testkit::draft::CHANNEL;

fn proposal(world: &World) -> BuiltSignedProposal {
    propose(world.client(1), "asset", &[b"put"])
}

fn endorse_request(signed: SignedProposal, organizations: &[&str]) -> EndorseRequest {
    EndorseRequest {
        transaction_id: String::new(),
        channel_id: CHANNEL.to_owned(),
        proposed_transaction: Some(signed),
        endorsing_organizations: organizations.iter().map(ToString::to_string).collect(),
    }
}

async fn endorse(node: &Node, signed: SignedProposal, orgs: &[&str]) -> Result<Envelope, Status> {
    let response = node.gateway().endorse(endorse_request(signed, orgs)).await?;
    Ok(response.into_inner().prepared_transaction.unwrap())
}

async fn evaluate(node: &Node, signed: SignedProposal, orgs: &[&str]) -> Result<String, Status> {
    let request = EvaluateRequest {
        transaction_id: String::new(),
        channel_id: CHANNEL.to_owned(),
        proposed_transaction: Some(signed),
        target_organizations: orgs.iter().map(ToString::to_string).collect(),
    };
    let result = node.gateway().evaluate(request).await?.into_inner().result.unwrap();
    Ok(String::from_utf8(result.payload.to_vec()).unwrap())
}

/// Who endorsed a prepared transaction: MSP ids, sorted.
fn endorsers(envelope: &Envelope) -> Vec<String> {
    let payload = ParsedPayload::parse(envelope.payload.clone()).unwrap();
    let transaction = ParsedTransaction::parse(weft_testkit::suite(), &payload).unwrap();
    let org = |endorser: &Bytes| {
        let identity: weft_protos::msp::SerializedIdentity =
            weft_protos::ext::decode("identity", endorser.clone()).unwrap();
        identity.mspid
    };
    let mut orgs: Vec<_> =
        transaction.endorsements.iter().map(|endorsement| org(&endorsement.endorser)).collect();
    orgs.sort();
    orgs
}

/// Two peers of different organizations and one more of the second, and `asset` under a policy.
async fn network(policy: &str) -> (World, Node, Node, Node) {
    network_within(policy, Duration::from_secs(2)).await
}

/// The same with another time for endorsers to answer the first peer.
async fn network_within(policy: &str, limit: Duration) -> (World, Node, Node, Node) {
    let options = gateway::Options { endorsement_timeout: limit, ..gateway::Options::default() };
    network_with(policy, options).await
}

/// The same with a first peer whose queries may leave its organization.
async fn trusting_network() -> (World, Node, Node, Node) {
    let options =
        gateway::Options { query_other_organizations: true, ..gateway::Options::default() };
    network_with(ANY, options).await
}

async fn network_with(policy: &str, options: gateway::Options) -> (World, Node, Node, Node) {
    let world = World::new().await;
    let a = Node::start_with(&world, 1, "peer0", &[], options).await;
    let b = Node::start(&world, 2, "peer0", &[&a]).await;
    let c = Node::start(&world, 2, "peer1", &[&a]).await;
    let mut draft = Draft::new("asset");
    draft.policy = ApplicationPolicy::Signature(dsl::parse(policy).unwrap()).encode();
    let connection = Connection::plain("127.0.0.1:1".to_owned());
    world.define(&[&a.peer, &b.peer, &c.peer], &draft, &connection).await;
    a.sees(3).await;
    (world, a, b, c)
}

const BOTH: &str = "AND('Org1MSP.peer', 'Org2MSP.peer')";
const ANY: &str = "OR('Org1MSP.peer', 'Org2MSP.peer')";

#[tokio::test(flavor = "multi_thread")]
async fn endorses_with_as_many_as_the_policy_requires() {
    let (world, a, b, c) = network(BOTH).await;
    let envelope = endorse(&a, proposal(&world).signed, &[]).await.unwrap();
    assert_eq!(endorsers(&envelope), ["Org1MSP", "Org2MSP"]);
    assert!(envelope.signature.is_empty());
    assert_eq!(a.endorser.asked(), 1);
    assert_eq!(b.endorser.asked() + c.endorser.asked(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_result_with_a_private_value_that_the_call_writes_is_refused() {
    let (world, a, b, c) = network(ANY).await;
    let mut set = RwSetBuilder::new(weft_testkit::suite());
    set.write_private("asset", "prices", "vase", "price-4711".into());
    let BuiltRwSet { public, private } = set.build();
    let outcome = async |result: &'static str, org: &str| {
        let mut spec = spec("asset", &[b"put"]);
        spec.transient.insert("value".to_owned(), "price-4711".into());
        let built = spec.sign(weft_testkit::suite(), world.client(1)).unwrap();
        if org == "Org1MSP" {
            let (channel, tx_id) = (a.peer.channel(), built.tx_id.to_string());
            transient::keep(channel.ledger(), &tx_id, private.as_ref().unwrap()).unwrap();
        }
        for node in [&a, &b, &c] {
            *node.endorser.results.lock() = public.encode_to_vec().into();
            node.endorser.script([Script::Endorse(result)]);
        }
        endorse(&a, built.signed, &[org]).await.map(|_| ())
    };
    outcome("ok", "Org1MSP").await.unwrap();
    // Of another peer's values this one knows the hashes.
    for (result, org) in [(r#"{"stored": "price-4711"}"#, "Org1MSP"), ("price-4711", "Org2MSP")] {
        let refused = outcome(result, org).await.unwrap_err();
        assert!(refused.message().contains("its result has a private value"), "{refused}");
        assert!(!refused.message().contains("4711"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_endorsement_is_this_peers_own() {
    let (world, a, b, c) = network(ANY).await;
    for _ in 0..4 {
        let envelope = endorse(&a, proposal(&world).signed, &[]).await.unwrap();
        assert_eq!(endorsers(&envelope), ["Org1MSP"]);
    }
    assert_eq!(b.endorser.asked() + c.endorser.asked(), 0);
    // The other organization's gateway has its own peers.
    let envelope = endorse(&b, proposal(&world).signed, &[]).await.unwrap();
    assert_eq!(endorsers(&envelope), ["Org2MSP"]);
    assert_eq!(b.endorser.asked(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn another_peer_of_the_organization_stands_in() {
    let (world, a, b, c) = network(BOTH).await;
    b.endorser.script([Script::Peer("failed to start chaincode")]);
    c.endorser.script([Script::Peer("failed to start chaincode")]);
    // Each of them fails once, so that the order of the calls does not matter.
    let status = endorse(&a, proposal(&world).signed, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::Aborted);
    assert_eq!(
        status.message(),
        "failed to collect enough transaction endorsements, see attached details for more info"
    );
    let mut reply: Vec<_> = details(&status);
    reply.sort_by(|one, other| one.address.cmp(&other.address));
    let mut addresses = vec![b.address.clone(), c.address.clone()];
    addresses.sort();
    assert_eq!(reply.iter().map(|one| one.address.clone()).collect::<Vec<_>>(), addresses);
    assert!(reply.iter().all(|one| one.msp_id == "Org2MSP"));
    assert!(reply.iter().all(|one| one.message == "failed to start chaincode"));
    b.endorser.script([Script::Peer("failed to start chaincode")]);
    for _ in 0..2 {
        let envelope = endorse(&a, proposal(&world).signed, &[]).await.unwrap();
        assert_eq!(endorsers(&envelope), ["Org1MSP", "Org2MSP"]);
    }
    assert_eq!(b.endorser.asked() + c.endorser.asked(), 2 + 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_is_gone_or_silent_is_replaced() {
    let (world, a, b, c) = network(BOTH).await;
    b.endorser.script([Script::Hang, Script::Hang]);
    let envelope = endorse(&a, proposal(&world).signed, &[]).await.unwrap();
    assert_eq!(endorsers(&envelope), ["Org1MSP", "Org2MSP"]);
    c.stop();
    b.endorser.script([]);
    for _ in 0..2 {
        let envelope = endorse(&a, proposal(&world).signed, &[]).await.unwrap();
        assert_eq!(endorsers(&envelope), ["Org1MSP", "Org2MSP"]);
    }
}

/// The time that an endorser has is far longer than the test may take.
#[tokio::test(flavor = "multi_thread")]
async fn a_silent_endorser_is_not_waited_for() {
    let (world, a, b, c) = network_within(BOTH, Duration::from_secs(3600)).await;
    let all_hang = || std::iter::repeat_n(Script::Hang, 100);
    let calls = async {
        b.endorser.script(all_hang());
        // The first one called; afterwards it is known to be silent.
        for _ in 0..4 {
            let envelope = endorse(&a, proposal(&world).signed, &[]).await.unwrap();
            assert_eq!(endorsers(&envelope), ["Org1MSP", "Org2MSP"]);
            let named = endorse(&a, proposal(&world).signed, &["Org2MSP"]).await.unwrap();
            assert_eq!(endorsers(&named), ["Org2MSP"]);
        }
        assert!(b.endorser.asked() < 8, "a silent peer is asked last");
        // A query too, within one organization.
        b.sees(3).await;
        assert_eq!(evaluate(&b, proposal(&world).signed, &[]).await.unwrap(), "ok");
    };
    tokio::time::timeout(Duration::from_secs(60), calls).await.unwrap();
    assert!(c.endorser.asked() > 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn different_results_are_refused_with_details() {
    let (world, a, b, c) = network(BOTH).await;
    b.endorser.script([Script::Endorse("other")]);
    c.endorser.script([Script::Endorse("other")]);
    let status = endorse(&a, proposal(&world).signed, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::Aborted);
    let reply = details(&status);
    assert_eq!(reply.len(), 2);
    assert!(reply.iter().all(|one| one.message == "ProposalResponsePayloads do not match"));
    assert_eq!(causes(&status), [Cause::Unavailable, Cause::Mismatch, Cause::Mismatch]);
    let lines: Vec<&str> = status.message().lines().collect();
    assert_eq!(
        lines[0],
        "failed to collect enough transaction endorsements, see attached details for more info"
    );
    assert!([&a, &b, &c].iter().all(|node| lines[1].contains(&node.address)), "{lines:?}");
    assert_eq!(lines[2..5], ["  result", "    Org1MSP: ok", "    Org2MSP: other"]);
}

fn causes(status: &Status) -> Vec<Cause> {
    cause::codes(status.metadata()).map(|code| code.try_into().unwrap()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_contracts_words_never_pass_for_the_peers() {
    let (world, a, _b, _c) = network(BOTH).await;
    a.endorser.script([Script::Chaincode(500, "access denied: no such transaction ID [1]")]);
    let status = endorse(&a, proposal(&world).signed, &[]).await.unwrap_err();
    assert_eq!(causes(&status), [Cause::Unavailable, Cause::Contract]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_contracts_error_is_reported_for_each_endorser() {
    let (world, a, _b, _c) = network(BOTH).await;
    a.endorser.script([Script::Chaincode(500, "the asset does not exist")]);
    let status = endorse(&a, proposal(&world).signed, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::Aborted);
    assert_eq!(
        status.message(),
        "failed to endorse transaction, see attached details for more info"
    );
    let reply = details(&status);
    assert_eq!(reply.len(), 1);
    assert_eq!(reply[0].address, a.address);
    assert_eq!(reply[0].msp_id, "Org1MSP");
    assert_eq!(reply[0].message, "chaincode response 500, the asset does not exist");
}

#[tokio::test(flavor = "multi_thread")]
async fn both_methods_report_a_refused_identity_in_their_own_way() {
    let (world, a, _b, _c) = network(ANY).await;
    a.endorser.script([Script::Refuse("access denied"), Script::Refuse("access denied")]);
    let status = evaluate(&a, proposal(&world).signed, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::FailedPrecondition);
    assert_eq!(status.message(), "evaluate call to endorser returned error: access denied");
    let status = endorse(&a, proposal(&world).signed, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::Aborted);
    assert_eq!(details(&status)[0].message, "access denied");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_clients_choice_of_organizations_is_followed() {
    let (world, a, b, c) = network(ANY).await;
    let envelope = endorse(&a, proposal(&world).signed, &["Org2MSP"]).await.unwrap();
    assert_eq!(endorsers(&envelope), ["Org2MSP"]);
    assert_eq!(a.endorser.asked(), 0);
    let both = ["Org2MSP", "Org1MSP", "Org2MSP"];
    let envelope = endorse(&a, proposal(&world).signed, &both).await.unwrap();
    assert_eq!(endorsers(&envelope), ["Org1MSP", "Org2MSP"]);
    assert_eq!(b.endorser.asked() + c.endorser.asked(), 2);
    let unknown = ["Org3MSP", "Org1MSP"];
    let status = endorse(&a, proposal(&world).signed, &unknown).await.unwrap_err();
    assert_eq!(status.code(), Code::Unavailable);
    assert_eq!(status.message(), "failed to find any endorsing peers for org(s): Org3MSP");
}

#[tokio::test(flavor = "multi_thread")]
async fn policies_of_called_chaincodes_count() {
    let (world, a, b, c) = network(ANY).await;
    let mut draft = Draft::new("money");
    draft.policy = ApplicationPolicy::Signature(dsl::parse(BOTH).unwrap()).encode();
    let connection = Connection::plain("127.0.0.1:1".to_owned());
    let call = |name: &str| ChaincodeCall { name: name.to_owned(), ..Default::default() };
    let interest = ChaincodeInterest { chaincodes: vec![call("asset"), call("money")] };
    *a.endorser.interest.lock() = interest;
    let status = endorse(&a, proposal(&world).signed, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::FailedPrecondition);
    assert!(status.message().contains("chaincode money"), "{}", status.message());
    world.define(&[&a.peer, &b.peer, &c.peer], &draft, &connection).await;
    let status = endorse(&a, proposal(&world).signed, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::FailedPrecondition);
    assert!(
        status.message().ends_with("required chaincodes are not installed on sufficient peers")
    );
    for node in [&a, &b, &c] {
        node.chaincodes.0.lock().push(("money".to_owned(), 1));
    }
    crate::node::until(|| {
        let peers = a.gossip.channel_peers(&a.peer.channel());
        peers.iter().all(|peer| peer.state.has("money"))
    })
    .await;
    let envelope = endorse(&a, proposal(&world).signed, &[]).await.unwrap();
    assert_eq!(endorsers(&envelope), ["Org1MSP", "Org2MSP"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_lifecycle_is_endorsed_by_its_own_policy() {
    let (world, a, _b, _c) = network(ANY).await;
    let built = propose(world.admin(1), "_lifecycle", &[b"CommitChaincodeDefinition", b""]);
    let envelope = endorse(&a, built.signed, &[]).await.unwrap();
    // The majority of two organizations is both.
    assert_eq!(endorsers(&envelope), ["Org1MSP", "Org2MSP"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_query_leaves_its_organization_only_when_told_to() {
    let (world, a, b, c) = network(ANY).await;
    a.endorser.script([Script::Peer("down")]);
    let status = evaluate(&a, proposal(&world).signed, &[]).await.unwrap_err();
    assert_eq!((status.code(), details(&status).len()), (Code::Aborted, 1));

    a.chaincodes.0.lock().clear();
    crate::node::until(|| !a.gossip.channel_peers(&a.peer.channel())[0].state.has("asset")).await;
    let status = evaluate(&a, proposal(&world).signed, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::FailedPrecondition);
    let text = format!("no peers available to evaluate chaincode asset in channel {CHANNEL}: ");
    assert!(status.message().starts_with(&text), "{status}");
    assert!(status.message().ends_with("gateway.queryOtherOrganizations"), "{status}");
    assert_eq!(b.endorser.asked() + c.endorser.asked(), 0);

    assert_eq!(evaluate(&a, proposal(&world).signed, &["Org2MSP"]).await.unwrap(), "ok");
}

#[tokio::test(flavor = "multi_thread")]
async fn evaluates_here_and_elsewhere_when_this_peer_fails() {
    let (world, a, b, c) = trusting_network().await;
    a.endorser.script([Script::Endorse("here"), Script::Peer("no chaincode")]);
    assert_eq!(evaluate(&a, proposal(&world).signed, &[]).await.unwrap(), "here");
    for node in [&b, &c] {
        node.endorser.script([Script::Endorse("there"), Script::Endorse("there")]);
    }
    assert_eq!(evaluate(&a, proposal(&world).signed, &[]).await.unwrap(), "there");
    assert_eq!(evaluate(&a, proposal(&world).signed, &["Org2MSP"]).await.unwrap(), "there");
    assert_eq!(a.endorser.asked(), 2);
    // They are to answer with what this peer has.
    let stated = [&b, &c].map(|node| node.endorser.stated.load(Ordering::SeqCst));
    assert_eq!(stated.into_iter().max(), Some(a.peer.channel().height()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_query_stays_in_its_organization() {
    let (world, a, b, c) = network_within(ANY, Duration::from_secs(3600)).await;
    for targets in [&[][..], &["Org2MSP", "Org1MSP"][..]] {
        a.endorser.script([Script::Slow("here")]);
        assert_eq!(evaluate(&a, proposal(&world).signed, targets).await.unwrap(), "here");
        assert_eq!(b.endorser.asked() + c.endorser.asked(), 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_error_of_a_second_peer_does_not_overtake_a_slow_answer() {
    let (world, a, _b, _c) = network_within(ANY, Duration::from_secs(3600)).await;
    let sibling = Node::start(&world, 1, "peer1", &[&a]).await;
    a.sees(4).await;
    a.endorser.script([Script::Slow("here")]);
    sibling.endorser.script([Script::Chaincode(500, "the private value is not available")]);
    assert_eq!(evaluate(&a, proposal(&world).signed, &[]).await.unwrap(), "here");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_peer_lacks_is_asked_of_its_organization_alone() {
    let (world, a, b, c) = network(ANY).await;
    b.sees(3).await;
    let ask = async || evaluate(&b, proposal(&world).signed, &[]).await;
    b.endorser.script([Script::Lack("no history")]);
    c.endorser.script([Script::Lack("no history")]);
    let status = ask().await.unwrap_err();
    assert_eq!(status.code(), Code::Unknown);
    assert!(status.message().ends_with("chaincode response 500, no history"), "{status}");
    assert_eq!((details(&status).len(), a.endorser.asked()), (2, 0));

    b.endorser.script([Script::Lack("no history")]);
    assert_eq!(ask().await.unwrap(), "ok");

    let forged = "block 1 is not on this peer, which joined by a snapshot";
    b.endorser.script([Script::Chaincode(500, forged)]);
    assert!(ask().await.unwrap_err().message().ends_with(forged));
    assert_eq!(a.endorser.asked(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn evaluation_errors() {
    let (world, a, b, c) = trusting_network().await;
    a.endorser.script([Script::Chaincode(404, "not found")]);
    let status = evaluate(&a, proposal(&world).signed, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::Unknown);
    let text = "evaluate call to endorser returned error: chaincode response 404, not found";
    assert_eq!(status.message(), text);
    assert_eq!(b.endorser.asked() + c.endorser.asked(), 0);
    for node in [&a, &b, &c] {
        node.endorser.script([Script::Peer("down")]);
    }
    let status = evaluate(&a, proposal(&world).signed, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::Aborted);
    assert_eq!(details(&status).len(), 3);
    let status = evaluate(&a, proposal(&world).signed, &["Org3MSP"]).await.unwrap_err();
    assert_eq!(status.code(), Code::FailedPrecondition);
    let unknown = propose(world.client(1), "nothing", &[b"get"]).signed;
    let status = evaluate(&a, unknown.clone(), &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::FailedPrecondition);
    let text = format!("no peers available to evaluate chaincode nothing in channel {CHANNEL}");
    assert_eq!(status.message(), text);
    let status = endorse(&a, unknown, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::FailedPrecondition);
    assert_eq!(
        status.message(),
        format!(
            "no combination of peers can be derived which satisfy the endorsement policy: No metadata was found for chaincode nothing in channel {CHANNEL}"
        )
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn transient_data_stays_at_home() {
    let (world, a, b, c) = trusting_network().await;
    let mut with_secret = spec("asset", &[b"put"]);
    with_secret.transient.insert("secret".to_owned(), Bytes::from_static(b"7"));
    let signed = with_secret.sign(weft_testkit::suite(), world.client(1)).unwrap().signed;
    a.endorser.script([Script::Peer("down"), Script::Peer("down")]);
    let status = evaluate(&a, signed.clone(), &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::Aborted);
    a.chaincodes.0.lock().clear();
    crate::node::until(|| {
        let peers = a.gossip.channel_peers(&a.peer.channel());
        !peers[0].state.has("asset")
    })
    .await;
    for status in [
        evaluate(&a, signed.clone(), &[]).await.unwrap_err(),
        endorse(&a, signed, &[]).await.unwrap_err(),
    ] {
        assert_eq!(status.code(), Code::FailedPrecondition);
        let text = "no endorsers found in the gateway's organization; retry specifying";
        assert!(status.message().starts_with(text), "{}", status.message());
    }
    assert_eq!(b.endorser.asked() + c.endorser.asked(), 0);
    // Without transient data, other organizations may be called.
    let envelope = endorse(&a, proposal(&world).signed, &[]).await.unwrap();
    assert_eq!(endorsers(&envelope), ["Org2MSP"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_that_cannot_be_read() {
    let world = World::new().await;
    let a = Node::start(&world, 1, "peer0", &[]).await;
    let empty = SignedProposal::default();
    let status = endorse(&a, empty.clone(), &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::InvalidArgument);
    assert_eq!(status.message(), "the proposed transaction must contain a signed proposal");
    let status = evaluate(&a, empty, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::InvalidArgument);
    let text = "failed to unpack transaction proposal: a signed proposal is required";
    assert_eq!(status.message(), text);
    let mut elsewhere = spec("asset", &[]);
    elsewhere.channel_id = None;
    let status =
        evaluate(&a, elsewhere.sign(weft_testkit::suite(), world.client(1)).unwrap().signed, &[])
            .await
            .unwrap_err();
    assert_eq!(status.code(), Code::InvalidArgument);
    let mut elsewhere = spec("asset", &[]);
    elsewhere.channel_id = Some(weft_types::ChannelId::new("elsewhere").unwrap());
    let elsewhere = elsewhere.sign(weft_testkit::suite(), world.client(1)).unwrap().signed;
    let status = evaluate(&a, elsewhere, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::Unavailable);
    let mut gateway = a.gateway();
    let submit = SubmitRequest { channel_id: CHANNEL.to_owned(), ..Default::default() };
    let status = gateway.submit(submit.clone()).await.unwrap_err();
    assert_eq!(status.message(), "a prepared transaction is required");
    let unsigned = SubmitRequest { prepared_transaction: Some(Envelope::default()), ..submit };
    let status = gateway.submit(unsigned).await.unwrap_err();
    assert_eq!(status.message(), "prepared transaction must be signed");
    let status = gateway.commit_status(SignedCommitStatusRequest::default()).await.unwrap_err();
    assert_eq!(status.code(), Code::InvalidArgument);
}

#[tokio::test(flavor = "multi_thread")]
async fn calls_past_the_limit_are_refused() {
    let world = World::new().await;
    let options = gateway::Options {
        concurrency: 1,
        endorsement_timeout: Duration::from_secs(60),
        ..gateway::Options::default()
    };
    let a = Node::start_with(&world, 1, "peer0", &[], options).await;
    a.endorser.script([Script::Hang]);
    let hanging = {
        let mut gateway = a.gateway();
        let signed = proposal(&world).signed;
        tokio::spawn(async move {
            let request =
                EvaluateRequest { proposed_transaction: Some(signed), ..Default::default() };
            gateway.evaluate(request).await
        })
    };
    crate::node::until(|| a.endorser.asked() == 1).await;
    let status = evaluate(&a, proposal(&world).signed, &[]).await.unwrap_err();
    assert_eq!(status.code(), Code::ResourceExhausted);
    // A client that goes away makes room.
    hanging.abort();
    let _ = hanging.await;
    tokio::time::timeout(Duration::from_secs(20), async {
        while evaluate(&a, proposal(&world).signed, &[]).await.is_err() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    })
    .await
    .unwrap();
}
