use super::*;
use crate::measured::{self, *};

const CHANNEL: &str = "supply";

const WHOLE: Holdings = Holdings {
    height: 50,
    first_block: Some(0),
    private_writes: Some(0),
    damaged_segments: Some(0),
    is_archive_failing: false,
    indexes: 0,
    packages: 0,
    erased_below: None,
};
const JOINED: Holdings = Holdings { first_block: Some(40), ..WHOLE };
const LACKING: Holdings = Holdings { private_writes: Some(3), ..WHOLE };
const UNSURE: Holdings = Holdings { private_writes: None, ..WHOLE };
const DAMAGED: Holdings = Holdings { damaged_segments: Some(1), ..WHOLE };
const BEHIND: Holdings = Holdings { height: 48, ..WHOLE };

/// The nodes `a`, `b` and so on.
fn account(nodes: &[Holdings]) -> Account {
    let ledgers = nodes.iter().map(|holdings| BTreeMap::from([(CHANNEL.to_owned(), *holdings)]));
    Account(["a", "b", "c"].map(str::to_owned).into_iter().zip(ledgers).collect())
}

fn needs() -> Needs {
    Needs { heights: [(CHANNEL.to_owned(), 50)].into(), discards_blocks: false }
}

fn read(kind: NodeKind, gauges: &[(&str, u64)]) -> Holdings {
    let lines = gauges.iter().map(|(name, value)| {
        format!("{name}{{channel=\"other\"}} 9\n{name}{{channel=\"{CHANNEL}\"}} {value}")
    });
    let found = measured::report(&lines.collect::<Vec<_>>().join("\n"));
    Holdings::read(kind, CHANNEL, 50, Some(&found))
}

/// Why `a` must keep its ledger beside the others; empty if it need not.
fn loss(nodes: &[Holdings], needs: &Needs) -> String {
    let checked = account(nodes).check_deletion("a", &["b", "c"], needs);
    checked.err().map(|shortfall| shortfall.to_string()).unwrap_or_default()
}

#[test]
fn each_gauge_is_read_and_shown() {
    let gauges = [
        (FIRST_BLOCK, 40),
        (PRIVATE_WRITES, 3),
        (DAMAGED_SEGMENTS, 1),
        (INDEXES, 2),
        (PACKAGES, 1),
    ];
    assert_eq!(
        read(NodeKind::Peer, &gauges).summary().unwrap(),
        "blocks 0 to 39, 3 private values, 1 archive segment, 2 indexes (being built), 1 package"
    );
    assert_eq!(read(NodeKind::Peer, &[(FIRST_BLOCK, 0), (PRIVATE_WRITES, 0)]), WHOLE);
    assert_eq!(read(NodeKind::Orderer, &[]), WHOLE);
    assert_eq!(WHOLE.summary(), None);
}

#[test]
fn an_archive_that_fails_is_a_lack() {
    let failing = read(NodeKind::Orderer, &[(ARCHIVE_FAILING, 1)]);
    assert_eq!(failing.summary().unwrap(), "a readable archive");
    assert_eq!(loss(&[WHOLE, failing], &needs()), "b lacks a readable archive of supply");
    assert_eq!(account(&[failing, WHOLE]).best(&needs(), Some("a")), Some("b"));
    assert_eq!(read(NodeKind::Orderer, &[(ARCHIVE_FAILING, 0)]), WHOLE);
}

#[test]
fn what_a_node_does_not_report_is_unknown() {
    assert_eq!(read(NodeKind::Peer, &[(FIRST_BLOCK, 0)]), UNSURE);
    let starting = read(NodeKind::Peer, &[(PRIVATE_WRITES, 0)]);
    assert_eq!(starting, Holdings { first_block: None, ..UNSURE });
    assert_eq!(starting.summary(), None);
    assert_eq!(read(NodeKind::Peer, &[(PRIVATE_WRITES, 3)]).private_writes, Some(3));
    assert_eq!(Holdings::read(NodeKind::Orderer, CHANNEL, 50, None).damaged_segments, None);
}

#[test]
fn the_source_of_a_copy_lacks_least() {
    for (better, worse) in [
        (WHOLE, JOINED),
        (WHOLE, Holdings { height: 51, ..JOINED }),
        (WHOLE, LACKING),
        (WHOLE, UNSURE),
        (WHOLE, DAMAGED),
        (UNSURE, JOINED),
        (JOINED, LACKING),
        (JOINED, BEHIND),
        (JOINED, Holdings { first_block: Some(45), ..WHOLE }),
        (
            Holdings { private_writes: Some(3), ..WHOLE },
            Holdings { private_writes: Some(3), ..JOINED },
        ),
    ] {
        // Whichever was the source of the last backup.
        for earlier in [None, Some("a"), Some("b")] {
            assert_eq!(account(&[better, worse]).best(&needs(), earlier), Some("a"), "{worse:?}");
            assert_eq!(account(&[worse, better]).best(&needs(), earlier), Some("b"), "{worse:?}");
        }
    }
}

#[test]
fn the_earlier_source_stays_among_equals() {
    let ahead = Holdings { height: 60, ..WHOLE };
    assert_eq!(account(&[ahead, WHOLE]).best(&needs(), Some("b")), Some("b"));
    let pruned = account(&[JOINED, Holdings { first_block: Some(42), ..WHOLE }]);
    let discarding = Needs { discards_blocks: true, ..needs() };
    assert_eq!(pruned.best(&discarding, Some("b")), Some("b"));
    assert_eq!(pruned.best(&discarding, None), Some("a"));
}

#[test]
fn a_better_source_that_is_a_moment_behind_is_waited_for() {
    assert!(account(&[BEHIND, JOINED]).may_improve(&needs(), None));
    assert!(account(&[LACKING, JOINED]).may_improve(&needs(), None));
    assert!(!account(&[WHOLE, Holdings { height: 48, ..JOINED }]).may_improve(&needs(), None));
    assert!(!account(&[JOINED]).may_improve(&needs(), None));
}

#[test]
fn a_copy_names_what_it_lacks() {
    let nodes = account(&[Holdings { private_writes: None, ..JOINED }, WHOLE]);
    let texts: Vec<String> =
        nodes.shortfalls("a", &needs()).iter().map(ToString::to_string).collect();
    assert_eq!(
        texts,
        [
            "a lacks blocks 0 to 39 of supply",
            "a lacks an unknown number of private values of supply"
        ]
    );
    assert_eq!(nodes.shortfalls("b", &needs()), []);
}

#[test]
fn a_copy_does_not_lack_blocks_that_are_pruned_for_good() {
    let discarding = Needs { discards_blocks: true, ..needs() };
    let nodes = account(&[JOINED, Holdings { private_writes: Some(3), ..JOINED }]);
    assert_eq!(nodes.shortfalls("a", &discarding), []);
    let private_writes = Shortfall::of("b", CHANNEL, Lack::PrivateWrites(Some(3)));
    assert_eq!(nodes.shortfalls("b", &discarding), [private_writes]);
}

#[test]
fn the_last_copy_of_anything_is_not_deleted() {
    let unknown = Holdings { height: 50, ..Holdings::default() };
    for (nodes, expected) in [
        (vec![WHOLE, WHOLE], ""),
        (vec![JOINED, WHOLE], ""),
        (vec![JOINED, JOINED], ""),
        (vec![LACKING, WHOLE], ""),
        (vec![unknown, WHOLE], ""),
        (vec![WHOLE, JOINED, WHOLE], ""),
        (vec![WHOLE], "no other node serves supply"),
        (vec![WHOLE, JOINED], "b lacks blocks 0 to 39 of supply"),
        (vec![unknown, JOINED], "b lacks blocks 0 to 39 of supply"),
        (vec![WHOLE, LACKING], "b lacks 3 private values of supply"),
        (vec![WHOLE, UNSURE], "b lacks an unknown number of private values of supply"),
        (vec![WHOLE, unknown], "b lacks an unknown number of early blocks of supply"),
        (vec![WHOLE, DAMAGED], "b lacks 1 archive segment of supply"),
        (vec![WHOLE, BEHIND], "b lacks 2 recent blocks of supply"),
        (vec![WHOLE, JOINED, LACKING], "c lacks 3 private values of supply"),
    ] {
        assert_eq!(loss(&nodes, &needs()), expected, "{nodes:?}");
    }
}

#[test]
fn blocks_that_are_pruned_for_good_hold_no_volume() {
    let discarding = Needs { discards_blocks: true, ..needs() };
    let later = Holdings { first_block: Some(42), ..WHOLE };
    assert_eq!(loss(&[JOINED, later], &discarding), "");
    assert_eq!(loss(&[JOINED, later], &needs()), "b lacks blocks 0 to 41 of supply");
    assert_eq!(loss(&[WHOLE, later], &discarding), "b lacks blocks 0 to 41 of supply");
}

#[test]
fn the_peer_with_the_history_is_emptied_last() {
    let next = |nodes: &[Holdings], candidates: &[&'static str]| {
        account(nodes).next_to_empty(candidates, &needs())
    };
    assert_eq!(next(&[WHOLE, WHOLE], &["a", "b"]), Ok(Some("a")));
    assert_eq!(next(&[WHOLE, JOINED], &["a", "b"]), Ok(Some("b")));
    assert!(next(&[WHOLE, JOINED], &["a"]).unwrap_err().is_lasting());
    assert!(!next(&[LACKING, JOINED], &["a", "b"]).unwrap_err().is_lasting());
    let building = Holdings { indexes: 1, ..WHOLE };
    for (moved, expected) in [(building, "1 index (being built)"), (LACKING, "3 private values")] {
        let shortfall = next(&[moved, WHOLE, WHOLE], &["b", "c"]).unwrap_err();
        assert_eq!(shortfall.to_string(), format!("a lacks {expected} of supply"));
    }
}

#[test]
fn a_peer_that_has_not_asked_for_all_its_missing_writes_is_no_whole_copy() {
    let with = |searching| {
        read(NodeKind::Peer, &[(FIRST_BLOCK, 0), (PRIVATE_WRITES, 0), (SEARCHING, searching)])
    };
    assert_eq!([with(0), with(1)], [WHOLE, UNSURE]);
    assert_eq!(with(1).summary(), None);
    assert_eq!(with(1).cautious_summary().unwrap(), "an unknown number of private values");
    assert_eq!(with(0).cautious_summary(), None);
}

#[test]
fn a_purge_is_erased_where_every_node_of_its_channel_says_so() {
    let node = |heights: &[(&str, Option<u64>)]| {
        let ledger = |&(channel, erased_below): &(&str, _)| {
            (channel.to_owned(), Holdings { erased_below, ..WHOLE })
        };
        heights.iter().map(ledger).collect()
    };
    let first = node(&[("a", Some(9)), ("b", Some(9)), ("c", Some(9))]);
    let second = node(&[("a", Some(5)), ("b", None)]);
    let account = Account([("1".to_owned(), first), ("2".to_owned(), second)].into());
    assert_eq!(Vec::from_iter(account.erased_below().into_values()), [5, 0, 9]);
}
