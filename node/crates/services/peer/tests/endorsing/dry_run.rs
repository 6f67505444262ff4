//! Dry runs: what they leave behind, and what they show to whom.

use bytes::Bytes;
use prost::Message as _;
use weft_config::edit;
use weft_msp::SigningIdentity;
use weft_protos::dryrun::dry_run_server::DryRun as _;
use weft_protos::dryrun::value::Known;
use weft_protos::dryrun::{Change, Outcome};
use weft_protos::peer::Response;
use weft_rpc::clock;
use weft_types::proposal::{BuiltSignedProposal, ProposalSpec};

use crate::collections::{Recorder, held, start};
use crate::world::{TestPeer, World, propose, spec};

fn proposal(creator: &SigningIdentity, chaincode: &str, args: &[&[u8]]) -> BuiltSignedProposal {
    let call = ProposalSpec { timestamp: clock::now(), ..spec(chaincode, args) };
    call.sign(weft_testkit::suite(), creator).unwrap()
}

async fn simulate(peer: &TestPeer, built: &BuiltSignedProposal) -> Response {
    peer.endorser.simulate(tonic::Request::new(built.signed.clone())).await.unwrap().into_inner()
}

async fn changes(peer: &TestPeer, built: &BuiltSignedProposal) -> Vec<Change> {
    let response = simulate(peer, built).await;
    assert_eq!(response.status, 200, "{}", response.message);
    Outcome::decode(response.payload).unwrap().changes
}

fn before_and_after(change: &Change) -> [Known; 2] {
    [&change.before, &change.after].map(|value| value.clone().unwrap().known.unwrap())
}

fn plain(value: &'static str) -> Known {
    Known::Plain(Bytes::from(value))
}

fn hash(value: &str) -> Known {
    Known::Hash(weft_testkit::suite().hash(value.as_bytes()).into())
}

#[tokio::test(flavor = "multi_thread")]
async fn private_values_are_neither_stored_nor_pushed() {
    let world = World::new().await;
    let one = world.peer(1).await;
    let two = world.peer(2).await;
    let recorder = Recorder::of(&one, None);
    start(&world, &[&one, &two], "asset").await;

    let put = proposal(world.client(1), "asset", &[b"Put", b"shared", b"key", b"value"]);
    assert_eq!(changes(&one, &put).await.len(), 1);
    assert_eq!(recorder.names(), []);
    let stored = || held(&one.channel(), &put.tx_id.to_string(), "asset", "shared").len();
    assert_eq!(stored(), 0);

    one.endorser.process(put.signed.clone()).await.unwrap();
    assert_eq!((recorder.names().len(), stored()), (1, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn values_are_shown_only_to_those_who_may_read_them() {
    const OWN: &[u8] = b"_implicit_org_Org1MSP";
    let world = World::new().await;
    let one = world.peer(1).await;
    let two = world.peer(2).await;
    let peers = [&one, &two];
    let _recorder = Recorder::of(&one, None);
    start(&world, &peers, "asset").await;
    let member = world.client(1);
    for args in [&[b"Put", OWN, b"key", b"old"][..], &[b"Public"]] {
        world.transact(member, &propose(member, "asset", args), &peers, &peers).await;
    }
    let put = |creator| proposal(creator, "asset", &[b"Put", OWN, b"key", b"new"]);

    let seen = changes(&one, &put(member)).await;
    assert_eq!(seen[0].key, "key");
    assert_eq!(before_and_after(&seen[0]), [plain("old"), plain("new")]);
    let seen = changes(&one, &put(world.client(2))).await;
    assert_eq!(seen[0].key, "");
    assert_eq!(before_and_after(&seen[0]), [hash("old"), hash("new")]);

    let mut config = one.channel().bundle().config().clone();
    edit::set_acl(&mut config, "event/Block", Some("/Channel/Application/Admins")).unwrap();
    world.configure(&peers, &config).await;
    let withheld = Known::IsWithheld(true);
    let seen = changes(&one, &put(member)).await;
    assert_eq!(before_and_after(&seen[0]), [withheld.clone(), hash("new")]);
    let public = |creator| proposal(creator, "asset", &[b"Public"]);
    let seen = changes(&one, &public(member)).await;
    assert_eq!(before_and_after(&seen[0]), [withheld, plain("1")]);
    let seen = changes(&one, &public(world.admin(1))).await;
    assert_eq!(before_and_after(&seen[0]), [plain("1"), plain("1")]);
}

#[tokio::test(flavor = "multi_thread")]
async fn system_chaincodes_have_no_dry_run() {
    let world = World::new().await;
    let peer = world.peer(1).await;
    for chaincode in ["cscc", "_lifecycle"] {
        let response =
            simulate(&peer, &proposal(world.admin(1), chaincode, &[b"GetChannels"])).await;
        assert_eq!(response.status, 500);
        assert!(response.message.contains("only contracts"), "{}", response.message);
    }
}
