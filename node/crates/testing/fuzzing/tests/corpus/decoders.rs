//! The inputs that the corpora of engines, proofs, snapshots, coins, backups and boards begin with.

use prost::Message as _;
use weft_coin::{
    Address, Amount, Coin, Encoding as _, Input, Key, Lock, OutPoint, Output, Payment, Scope,
    Signature, SignedPayment,
};
use weft_config::genesis::PolicyRule;
use weft_crypto::{Suite, Timestamp, sha256};
use weft_fuzzing::parts::join;
use weft_plan::consortium::definitions::Definition;
use weft_protos::backup::record::Kind;
use weft_protos::backup::{End, Record, Store};
use weft_protos::board::step::Action;
use weft_protos::board::{
    Change, Known, Request, SignedStatement, Source, Sources, Statement, Step, Vote,
};
use weft_protos::common::ConfigPolicy;
use weft_testkit::board::body;
use weft_testkit::clock::NOW;
use weft_types::block;

use crate::streams::Seed;

pub fn seeds() -> Vec<Seed> {
    let edits = [(9, vec![0, 0, 4, 0xff]), (20, vec![1, 0, 9, 1, 2]), (40, vec![2, 0, 7])];
    let edited = ["paxos", "kafka", "work", "proof", "snapshot"]
        .into_iter()
        .flat_map(|target| [(target, "whole", join(0, &[])), (target, "edited", join(1, &edits))]);
    edited.chain(coins()).chain(backups()).chain(boards()).collect()
}

fn coins() -> [Seed; 4] {
    let key = Key([2; 33]);
    let to = Address::new(1, vec![key]).unwrap();
    let amount = Amount::new(5).unwrap();
    let after = Timestamp::from_seconds(9);
    let lock = Lock::Hash { hash: sha256(&[1; 32]), refund: to.clone(), after };
    let point = OutPoint { payment: sha256(b"earlier"), index: 0 };
    let coin = Coin { point, output: Output { amount, to: to.clone(), lock } };
    let payment = Payment {
        scope: Scope::new("gold", "coin").unwrap(),
        inputs: vec![Input { coin: coin.clone(), preimage: Some([1; 32]) }],
        outputs: vec![Output::open(amount, to.clone())],
    };
    let signed = SignedPayment { payment, signatures: vec![(key, Signature([1; 64]))] };
    [
        ("coin", "payment", signed.encode()),
        ("coin", "coin", coin.encode()),
        ("coin", "address", to.to_string().into_bytes()),
        ("coin", "amount", amount.to_string().into_bytes()),
    ]
}

fn backups() -> [Seed; 4] {
    let first = block::new(Suite::P256Sha256, 0, Default::default(), vec!["envelope".into()]);
    let kinds = [Kind::Store(Store::default()), Kind::Block(first), Kind::End(End {})];
    let records = kinds.map(|kind| Record { kind: Some(kind) }.encode_length_delimited_to_vec());
    let records = records.concat();
    let index = br#"{"version":1,"contents":{},"copies":{"all":[{"digest":"00","bytes":1}]}}"#;
    [
        ("backup", "unsealed", join(0, &[(0, vec![0; 64])])),
        (
            "backup",
            "compressed",
            [vec![1], lz4_flex::block::compress_prepend_size(&records)].concat(),
        ),
        ("backup", "copy", [vec![2], records].concat()),
        ("backup", "index", [&[2], &index[..]].concat()),
    ]
}

/// Votes for a new policy, for the removal of a member, and for a definition.
fn votes() -> Vec<Vote> {
    let proposal = Vote { stance: 1, update: "\n\x06supply".into(), ..Vote::default() };
    let changing = |group: &str, name: &str, action: Action| {
        let group = vec![group.to_owned()];
        let step = Step { group, name: name.to_owned(), action: Some(action), ..Step::default() };
        Vote { change: Some(Change { steps: vec![step] }), ..proposal.clone() }
    };
    let rule = PolicyRule::parse("OR('OrdererMSP.admin')").unwrap().to_policy();
    let policy = ConfigPolicy { version: 0, policy: Some(rule), mod_policy: "Admins".to_owned() };
    let definition =
        Definition { name: "asset".to_owned(), version: "2".to_owned(), ..Definition::default() };
    vec![
        changing("Orderer", "WeftSeats.OrdererMSP", Action::Policy(policy)),
        changing("Application", "Org2MSP", Action::RemoveGroup(true)),
        Vote { definition: Some(definition), ..proposal.clone() },
    ]
}

fn boards() -> [Seed; 4] {
    let votes = votes();
    let own = Statement { author: "Org1MSP".to_owned(), votes, ..body("", 1, NOW) };
    let others = Statement { author: "Org2MSP".to_owned(), expires: 0, ..body("asset", 2, NOW) };
    let statement = others.encode_to_vec().into();
    let source = Source { endpoints: vec!["127.0.0.1:7050".to_owned()], ..Source::default() };
    let request = Request {
        post: vec![SignedStatement { statement, ..SignedStatement::default() }],
        known: vec![Known { author: "Org2MSP".to_owned(), topic: "asset".to_owned(), serial: 1 }],
        sources: Some(Sources { sequence: 1, organizations: vec![source] }),
    };
    let after = |first: u8, message: Vec<u8>| [vec![first], message].concat();
    [
        ("statement", "admin", after(1, own.encode_to_vec())),
        ("statement", "client", after(2, own.encode_to_vec())),
        ("board", "post", after(1, request.encode_to_vec())),
        ("board", "foreign-post", after(2, request.encode_to_vec())),
    ]
}
