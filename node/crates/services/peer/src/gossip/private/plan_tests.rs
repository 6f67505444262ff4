use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use weft_endorsing::gossip::message::PkiId;
use weft_endorsing::gossip::table::Member;
use weft_ledger::private::WritesProof;
use weft_protos::gossip::PvtDataElement;
use weft_protos::kvrwset::{KvWrite, KvrwSet};
use weft_testkit::Network;
use weft_types::MspId;
use weft_validation::Collection;

use super::{BATCH, MAX_KEYS, Plan, PullRequest, Taken, Wanted, WritesId, digest, encode};

/// Peers `0`, `1`, … by number.
fn peers(count: u8) -> Vec<Arc<Member>> {
    let network = Network::new(1, 1);
    let identity = network.org(1).peer.authenticated();
    let peer = |number| Member {
        id: PkiId([number; 32]),
        identity: identity.clone(),
        endpoint: number.to_string(),
        alive: Default::default(),
        is_self: false,
    };
    (0..count).map(|number| Arc::new(peer(number))).collect()
}

fn value(index: u32) -> Bytes {
    Bytes::copy_from_slice(&index.to_be_bytes())
}

fn wanted(index: u32) -> Wanted {
    let org = MspId::new("Org1MSP").unwrap();
    Wanted {
        id: WritesId {
            block: 7,
            index,
            tx_id: format!("tx{index}"),
            namespace: "asset".to_owned(),
            collection: "secrets".to_owned(),
        },
        collection: Collection::implicit("secrets", &org),
        proof: WritesProof::new(
            weft_testkit::suite(),
            weft_testkit::suite().hash(&value(index)).into(),
        ),
        endorsers: Vec::new(),
    }
}

fn element(index: u32, payload: &[Bytes]) -> PvtDataElement {
    PvtDataElement { digest: Some(encode(wanted(index).id)), payload: payload.to_vec() }
}

/// `peer: index index …`
fn text(question: &PullRequest) -> String {
    let indexes: Vec<_> = question.digests.keys().map(|one| one.index.to_string()).collect();
    format!("{}: {}", question.peer.endpoint, indexes.join(" "))
}

fn found(taken: &Taken) -> Vec<u32> {
    assert!(taken.found.iter().all(|one| one.writes == value(one.id.index)));
    taken.found.iter().map(|one| one.id.index).collect()
}

fn next(plan: &mut Plan, expect: &str) -> PullRequest {
    let question = plan.next().unwrap_or_else(|| panic!("nothing instead of {expect:?}"));
    assert_eq!(text(&question), expect);
    question
}

#[test]
fn each_peer_is_asked_once_for_missing_writes() {
    let peers = peers(3);
    let order = |of: &[usize]| of.iter().map(|at| Arc::clone(&peers[*at])).collect::<Vec<_>>();
    let mut plan = Plan::default();
    plan.add(wanted(0), order(&[0, 1, 2]));
    plan.add(wanted(1), order(&[0, 2]));
    plan.add(wanted(2), order(&[1, 0]));
    plan.add(wanted(3), order(&[]));
    let first = next(&mut plan, "0: 0 1");
    let second = next(&mut plan, "1: 2");
    assert!(plan.next().is_none(), "no further request is possible");
    // Found writes are not requested again; their peer is asked for the rest once more.
    assert_eq!(found(&plan.take(first, vec![element(0, &[value(0)])])), [0]);
    let again = next(&mut plan, "0: 1");
    assert!(plan.next().is_none());
    assert!(found(&plan.take(second, Vec::new())).is_empty());
    // Peer 0 is busy.
    assert!(plan.next().is_none());
    assert!(found(&plan.take(again, Vec::new())).is_empty());
    let questions: BTreeMap<_, _> =
        std::iter::from_fn(|| plan.next()).map(|question| (text(&question), question)).collect();
    assert_eq!(questions.keys().collect::<Vec<_>>(), ["0: 2", "2: 1"]);
    for question in questions.into_values() {
        plan.take(question, Vec::new());
    }
    assert!(plan.next().is_none(), "everybody was asked");
    assert_eq!(plan.missing(), 3);
}

#[test]
fn only_writes_with_the_right_hash_are_accepted() {
    let peers = peers(2);
    let mut plan = Plan::default();
    for index in 0..3 {
        plan.add(wanted(index), peers.iter().cloned());
    }
    let question = next(&mut plan, "0: 0 1 2");
    let answer = vec![
        PvtDataElement { digest: None, payload: vec![value(0)] },
        element(9, &[value(9)]),
        element(0, &[]),
        element(0, &[value(1), value(0)]),
        element(0, &[value(0)]),
        element(1, &[value(0), Bytes::new()]),
        element(1, &[value(1)]),
    ];
    let taken = plan.take(question, answer);
    assert_eq!(found(&taken), [0]);
    assert_eq!(taken.wrong.iter().map(|one| one.index).collect::<Vec<_>>(), [1]);
    // A peer that sent other writes is not asked for them again.
    let one = next(&mut plan, "1: 1");
    let other = next(&mut plan, "0: 2");
    assert_eq!(found(&plan.take(one, vec![element(1, &[value(1)])])), [1]);
    assert_eq!(found(&plan.take(other, vec![element(2, &[value(2)])])), [2]);
    assert!(plan.next().is_none());
    assert_eq!(plan.missing(), 0);
}

/// Wants single values, each of which equals its key.
fn wanted_values(keys: impl IntoIterator<Item = String>) -> Wanted {
    let suite = weft_testkit::suite();
    let hashes = keys.into_iter().map(|key| Bytes::from(suite.hash(key.as_bytes())));
    let values = hashes.map(|hash| (hash.clone(), hash)).collect();
    Wanted { proof: WritesProof::of_values(suite, values), ..wanted(0) }
}

fn part(key: &str) -> PvtDataElement {
    let write = KvWrite { key: key.to_owned(), is_delete: false, value: key.to_owned().into() };
    let set = KvrwSet { writes: vec![write], ..KvrwSet::default() };
    element(0, &[set.encode_to_vec().into()])
}

fn key_count(question: &PullRequest) -> usize {
    question.digests.values().map(Vec::len).sum()
}

#[test]
fn values_are_gathered_from_peers_that_each_have_a_part() {
    let mut plan = Plan::default();
    plan.add(wanted_values(["a", "b"].map(str::to_owned)), peers(2));
    // The peer to ask, the keys that it is asked for, the key that it has, and the parts taken.
    for (expect, keys, key, taken) in
        [("0: 0", 2, "a", 1), ("0: 0", 1, "a", 0), ("1: 0", 1, "b", 1)]
    {
        let question = next(&mut plan, expect);
        assert_eq!(key_count(&question), keys);
        assert_eq!(plan.take(question, vec![part(key)]).found.len(), taken);
    }
    assert_eq!(plan.missing(), 0);
}

#[test]
fn a_peer_is_asked_for_every_key_in_bounded_requests() {
    let mut plan = Plan::default();
    plan.add(wanted_values((0..MAX_KEYS + 3).map(|number| number.to_string())), peers(1));
    for keys in [MAX_KEYS, 3] {
        let question = next(&mut plan, "0: 0");
        assert_eq!(key_count(&question), keys);
        plan.take(question, Vec::new());
    }
    assert!(plan.next().is_none());
}

#[test]
fn a_useless_answer_does_not_hide_what_did_not_fit_into_it() {
    let peers = peers(1);
    let mut plan = Plan::default();
    (0..2).for_each(|index| plan.add(wanted(index), peers.iter().cloned()));
    let question = next(&mut plan, "0: 0 1");
    plan.take(question, vec![element(0, &[value(9)])]);
    next(&mut plan, "0: 1");
}

#[test]
fn requests_are_bounded() {
    let peers = peers(1);
    let mut plan = Plan::default();
    let count = u32::try_from(BATCH).unwrap() + 3;
    (0..count).for_each(|index| plan.add(wanted(index), peers.iter().cloned()));
    let first = plan.next().unwrap();
    assert_eq!(first.digests.len(), BATCH);
    assert!(plan.next().is_none(), "a peer has one request at a time");
    plan.take(first, Vec::new());
    assert_eq!(plan.next().unwrap().digests.len(), 3);
}

#[test]
fn digests_are_read() {
    let one = wanted(3).id;
    assert_eq!(digest(encode(one.clone())), Some(one.clone()));
    let mut beyond = encode(one);
    beyond.seq_in_block = u64::from(u32::MAX) + 1;
    assert_eq!(digest(beyond), None);
}
