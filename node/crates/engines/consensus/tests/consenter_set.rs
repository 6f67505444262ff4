//! The rules for ids and changes of consenters.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeSet;

use bytes::Bytes;
use weft_engine::consenter_set::Difference;
use weft_engine::{Consenter, ConsenterSet, ConsenterSetError as E};

fn keys(text: &str) -> Vec<Bytes> {
    text.chars().map(|c| Bytes::from(c.to_string())).collect()
}

/// `abc` with the ids 1, 2, 3; the next id is 4.
fn abc() -> ConsenterSet {
    ConsenterSet::genesis(&keys("abc")).unwrap()
}

fn ids(consenters: &ConsenterSet) -> Vec<u64> {
    consenters.ids().collect()
}

#[test]
fn genesis() {
    assert_eq!((ids(&abc()), abc().next_id(), abc().quorum()), (vec![1, 2, 3], 4, 2));
    assert_eq!(abc().id_of(b"b"), Some(2));
    assert_eq!(ConsenterSet::genesis(&[]), Err(E::Empty));
    assert_eq!(ConsenterSet::genesis(&keys("aba")), Err(E::DuplicateIdentity(3)));
}

#[test]
fn metadata() {
    let check = |ids: &[u64], next, consenters| {
        ConsenterSet::from_metadata(ids, next, &keys(consenters)).map(|_| ())
    };
    assert_eq!(check(&[4, 2], 5, "ab"), Ok(()));
    assert_eq!(check(&[1], 2, "ab"), Err(E::Count { ids: 1, consenters: 2 }));
    assert_eq!(check(&[0, 1], 2, "ab"), Err(E::Id { id: 0, next_id: 2 }));
    assert_eq!(check(&[1, 2], 2, "ab"), Err(E::Id { id: 2, next_id: 2 }));
    assert_eq!(check(&[1, 1], 2, "ab"), Err(E::DuplicateId(1)));
    let heavy = |id, weight| Consenter { id, weight, identity: Bytes::from(id.to_string()) };
    let new = |consenters| ConsenterSet::new(consenters, 9).map(|_| ());
    assert_eq!(new(vec![heavy(1, 0)]), Err(E::Weight { id: 1, weight: 0 }));
    let overflow = new(vec![heavy(1, u64::MAX), heavy(2, 1)]);
    assert_eq!(overflow, Err(E::Weight { id: 2, weight: 1 }));
}

#[test]
fn updates() {
    fn check(consenters: &str, expected: &[u64], next_id: u64, difference: Difference) {
        let next = abc().updated(&keys(consenters)).unwrap();
        assert_eq!((ids(&next), next.next_id()), (expected.to_vec(), next_id), "{consenters}");
        assert_eq!(abc().difference(&next), Ok(difference), "{consenters}");
    }
    check("abc", &[1, 2, 3], 4, Difference::None);
    check("cab", &[3, 1, 2], 4, Difference::None);
    check("abcd", &[1, 2, 3, 4], 5, Difference::Added(4));
    check("dabc", &[4, 1, 2, 3], 5, Difference::Added(4));
    check("ac", &[1, 3], 4, Difference::Removed(2));
    // One removed and one added keeps the id: a rotated certificate.
    check("axc", &[1, 2, 3], 4, Difference::Replaced(2));
}

#[test]
fn ids_are_never_used_again() {
    let without = abc().updated(&keys("ab")).unwrap();
    let again = without.updated(&keys("abc")).unwrap();
    assert_eq!((ids(&again), again.next_id()), (vec![1, 2, 4], 5));
}

/// The next id may come from another node: at the last number no consenter can be added.
#[test]
fn ids_have_an_end() {
    let last = ConsenterSet::from_metadata(&[1, 2], u64::MAX, &keys("ab")).unwrap();
    let refused = Err(E::Id { id: u64::MAX, next_id: u64::MAX });
    assert_eq!(last.updated(&keys("abc")), refused);
    assert_eq!(last.difference(&last.updated(&keys("b")).unwrap()), Ok(Difference::Removed(1)));
}

#[test]
fn one_change_at_a_time() {
    let refused = |consenters| abc().updated(&keys(consenters)).unwrap_err();
    assert_eq!(refused("abcde"), E::TooManyChanges { added: 2, removed: 0 });
    assert_eq!(refused("a"), E::TooManyChanges { added: 0, removed: 2 });
    assert_eq!(refused("axy"), E::TooManyChanges { added: 2, removed: 2 });
    assert_eq!(ConsenterSet::genesis(&keys("a")).unwrap().updated(&[]), Err(E::Empty));
    // Ids that were not assigned by the rules are refused.
    let forged = ConsenterSet::from_metadata(&[1, 2, 3, 9], 10, &keys("abcd")).unwrap();
    assert_eq!(abc().difference(&forged), Err(E::Assignment { id: 9 }));
    let skipped = ConsenterSet::from_metadata(&[1, 2, 3], 9, &keys("abc")).unwrap();
    assert_eq!(abc().difference(&skipped), Err(E::Assignment { id: 9 }));
    let swapped = ConsenterSet::from_metadata(&[2, 1, 3], 4, &keys("abc")).unwrap();
    assert!(matches!(abc().difference(&swapped), Err(E::TooManyChanges { .. })));
}

#[test]
fn a_quorum_has_to_be_alive() {
    fn check(from: &str, to: &str, active: &[u64], expected: Result<(), (usize, usize, usize)>) {
        let now = ConsenterSet::genesis(&keys(from)).unwrap();
        let next = now.updated(&keys(to)).unwrap();
        let active: BTreeSet<u64> = active.iter().copied().collect();
        let result = now.check_change(&next, &active).map(|_| ()).map_err(|error| match error {
            E::QuorumLoss { active, consenters, quorum } => (active, consenters, quorum),
            other => panic!("{other}"),
        });
        assert_eq!(result, expected, "{from} to {to} with {active:?}");
    }
    // Growing: the added consenter is not active yet.
    check("a", "ab", &[1], Ok(()));
    check("ab", "abc", &[1, 2], Ok(()));
    check("ab", "abc", &[1], Err((1, 3, 2)));
    check("abc", "abcd", &[1, 2, 3], Ok(()));
    check("abc", "abcd", &[1, 2], Err((2, 4, 3)));
    // Removing an inactive consenter keeps the quorum, removing an active one may not.
    check("abc", "ab", &[1, 2], Ok(()));
    check("abc", "ac", &[1, 2], Err((1, 2, 2)));
    check("abcd", "abc", &[1, 2, 4], Ok(()));
    check("ab", "a", &[1], Ok(()));
    check("ab", "b", &[1], Err((0, 1, 1)));
    check("abc", "bc", &[1, 2, 3], Ok(()));
    // A replaced consenter is the same node with another certificate, and as active as before.
    check("abc", "abx", &[1, 3], Ok(()));
    check("abc", "abx", &[1, 2], Ok(()));
    check("abc", "abx", &[1], Err((1, 3, 2)));
    check("abcde", "abcdx", &[1, 2], Err((2, 5, 3)));
    // No change is always possible.
    check("abc", "cba", &[1], Ok(()));
}

#[test]
fn byzantine_quorums() {
    let quorum = |size| {
        let identities: Vec<Bytes> = (0..size).map(|n: u8| Bytes::from(vec![n])).collect();
        ConsenterSet::genesis(&identities).unwrap().byzantine_quorum()
    };
    let quorums: Vec<usize> = (1..=10).map(quorum).collect();
    assert_eq!(quorums, [1, 2, 2, 3, 4, 4, 5, 6, 6, 7]);
}
