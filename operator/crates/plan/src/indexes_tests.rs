use weft_model::manifest::Manifest;
use weft_protos::inspection::Index;

use super::*;

const BY_SIZE: &str = "indexes: [{name: bySize, fields: [size]}]";
const BY_OWNER: &str = "indexes: [{name: byOwner, fields: [owner]}]";

/// The example's contract, with these lines in place of its program.
fn chaincode(lines: &[&str]) -> Chaincode {
    let text = include_str!("../../../../examples/basic.yaml")
        .replace("command: [asset-contract]", &lines.join("\n  "));
    let networks = weft_model::validate(&Manifest::parse(&text).unwrap()).unwrap();
    networks[0].channels[0].chaincodes[0].clone()
}

fn current(name: &str) -> IndexStatus {
    let index = Index {
        design_document: name.to_owned(),
        name: name.to_owned(),
        fields: vec!["size".to_owned()],
        is_partial: false,
    };
    IndexStatus {
        chaincode: "asset".to_owned(),
        index: Some(index),
        is_complete: true,
        ..IndexStatus::default()
    }
}

fn leftover(name: &str) -> IndexStatus {
    IndexStatus { is_leftover: true, ..current(name) }
}

fn peers(old: Vec<IndexStatus>, new: Vec<IndexStatus>) -> [PeerIndexes; 2] {
    [("old", old), ("new", new)]
        .map(|(peer, indexes)| PeerIndexes { peer: peer.to_owned(), indexes })
}

#[track_caller]
fn check(old: IndexStatus, new: Option<IndexStatus>, concern: Concern, parts: &[&str]) {
    let found = compare(&peers(vec![old], Vec::from_iter(new)));
    let [warning] = found.as_slice() else { panic!("{found:?}") };
    assert_eq!(warning.concern, concern);
    assert!(parts.iter().all(|part| warning.message.contains(part)), "{}", warning.message);
}

#[test]
fn peers_with_the_indexes_of_their_packages_get_no_warning() {
    let both = || vec![current("a"), current("b")];
    assert!(compare(&peers(both(), both().into_iter().rev().collect())).is_empty());
}

#[test]
fn each_difference_names_the_index_the_peers_and_the_remedy() {
    let lacks = "index \"a/a\" is at old but not at new";
    check(leftover("a"), None, Concern::Differ, &[lacks, LEFTOVER_REMEDY]);
    check(current("a"), None, Concern::Differ, &[lacks, PACKAGE_REMEDY]);

    let unlike = "is defined differently at old than at new";
    let filtered = IndexStatus { partial_filter: "{\"a\":1}".to_owned(), ..leftover("a") };
    check(leftover("a"), Some(filtered), Concern::Differ, &[unlike, LEFTOVER_REMEDY]);
    let mut wider = current("a");
    wider.index.as_mut().unwrap().fields.push("owner".to_owned());
    check(current("a"), Some(wider), Concern::Differ, &[unlike, PACKAGE_REMEDY]);

    let unfinished = IndexStatus { is_complete: false, ..current("a") };
    check(current("a"), Some(unfinished), Concern::Building, &["still being built at new,"]);
    let everywhere = "left over from an earlier package at old, new;";
    check(leftover("a"), Some(leftover("a")), Concern::Leftover, &[everywhere, LEFTOVER_REMEDY]);
}

#[test]
fn a_collections_index_is_not_its_public_namesake_and_the_gravest_comes_first() {
    let private = IndexStatus { collection: "p\n".to_owned(), ..leftover("a") };
    let found = compare(&peers(vec![leftover("a"), private], vec![leftover("a")]));
    let concerns: Vec<Concern> = found.iter().map(|warning| warning.concern).collect();
    assert_eq!(concerns, [Concern::Differ, Concern::Leftover]);
    assert!(found[0].message.starts_with(r#"index "a/a" of collection "p\n" is at old"#));
}

#[test]
fn a_plan_names_what_a_new_package_leaves_out() {
    let first = chaincode(&["register: true", BY_SIZE]);
    let second = chaincode(&["register: true", BY_OWNER]);
    let running = peers(vec![current("bySize"), current("byOwner")], vec![current("bySize")]);
    let lines = left_out(&second, &second.indexes, &running);
    let warning = "warning: the new package leaves out index \"bySize/bySize\";";
    assert!(lines.len() == 1 && lines[0].starts_with(warning), "{lines:?}");
    assert_eq!(left_out_between(&first, &second), lines);

    let redefined = chaincode(&["register: true", "indexes: [{name: bySize, fields: [a, b]}]"]);
    assert!(left_out_between(&first, &redefined).is_empty());
    assert!(left_out_between(&first, &chaincode(&["source: app"])).is_empty());
}

#[test]
fn a_plan_names_what_is_dropped() {
    let first = chaincode(&["register: true", BY_SIZE]);
    let second = chaincode(&["register: true", BY_OWNER, "dropLeftoverIndexes: true"]);
    let line =
        "drop index \"bySize/bySize\", which the package lacks; a sort that needs it will fail";
    assert_eq!(left_out_between(&first, &second), [line]);
    let both = vec![leftover("bySize"), current("byOwner")];
    assert_eq!(drops(&peers(both.clone(), both)), [line]);
}
