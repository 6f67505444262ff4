use weft_protos::snapshots::{Completed, Failed, Listing, Pending};

use super::{Chain, Holder, Step, decide};

const IDLE: Chain = Chain { height: 100, config_block: 10, is_busy: false };
const BUSY: Chain = Chain { is_busy: true, ..IDLE };

fn snapshot(block: u64, hash: &'static str) -> Completed {
    Completed { block, hash: hash.into(), ..Completed::default() }
}

fn holder(msp_id: &str, completed: &[Completed], pending: &[u64]) -> Holder {
    let pending = pending.iter().map(|&block| Pending { block, written: 0 }).collect();
    let listing = Listing { height: 100, completed: completed.to_vec(), pending, failed: vec![] };
    Holder { name: format!("peer-{msp_id}"), msp_id: msp_id.to_owned(), listing }
}

fn any(organizations: &[String]) -> bool {
    !organizations.is_empty()
}

fn both(organizations: &[String]) -> bool {
    ["a", "b"].iter().all(|wanted| organizations.iter().any(|one| one == wanted))
}

#[test]
fn the_newest_snapshot_of_the_own_organization_is_used() {
    let holders = [holder("a", &[snapshot(20, "x")], &[]), holder("a", &[snapshot(30, "y")], &[])];
    assert_eq!(decide(&holders, IDLE, any), Step::Join(1, snapshot(30, "y")));
}

#[test]
fn a_snapshot_before_the_config_or_far_behind_is_not_used() {
    let mut holders = [holder("a", &[snapshot(9, "x")], &[5000])];
    assert_eq!(decide(&holders, IDLE, any), Step::Request(vec![0], 0));
    let long = Chain { height: 2000, config_block: 0, is_busy: true };
    assert_eq!(decide(&holders, long, any), Step::Wait("no peer has block 1000 yet".to_owned()));
    holders[0].listing.height = 2000;
    assert_eq!(decide(&holders, long, any), Step::Request(vec![0], 0));
}

#[test]
fn the_snapshot_of_another_organization_needs_the_policy() {
    let has = |msp_id| holder(msp_id, &[snapshot(99, "x")], &[]);
    let one_side = [has("a"), has("a"), holder("b", &[], &[])];
    assert_eq!(decide(&one_side, IDLE, both), Step::Request(vec![2], 99));
    assert!(matches!(decide(&[has("a"), holder("b", &[], &[99])], IDLE, both), Step::Wait(_)));
    assert_eq!(decide(&[has("a"), has("b")], IDLE, both), Step::Join(0, snapshot(99, "x")));
}

#[test]
fn another_hash_or_commit_hash_stops_the_join() {
    for other in [snapshot(99, "y"), Completed { commit_hash: "z".into(), ..snapshot(99, "x") }] {
        let holders = [holder("a", &[snapshot(99, "x")], &[]), holder("b", &[other], &[])];
        let step = decide(&holders, IDLE, both);
        assert!(matches!(&step, Step::Stuck(why) if why.contains("peer-a and peer-b")), "{step:?}");
    }
}

#[test]
fn a_busy_channel_is_asked_ahead_until_it_falls_idle() {
    let none = [holder("a", &[], &[]), holder("b", &[], &[])];
    assert_eq!(decide(&none, BUSY, both), Step::Request(vec![0, 1], 149));
    let asked = [holder("a", &[], &[149]), holder("b", &[], &[149])];
    assert!(matches!(decide(&asked, BUSY, both), Step::Wait(_)));
    assert_eq!(decide(&asked, IDLE, both), Step::Request(vec![0, 1], 99));
}

#[test]
fn a_failed_export_is_reported_and_not_repeated() {
    let mut failed = holder("a", &[], &[]);
    failed.listing.failed.push(Failed { block: 99, reason: "no space".to_owned() });
    assert_eq!(
        decide(&[failed.clone(), holder("b", &[], &[])], IDLE, any),
        Step::Request(vec![1], 0)
    );
    assert!(matches!(decide(&[failed], IDLE, any), Step::Stuck(why) if why.contains("no space")));
}
