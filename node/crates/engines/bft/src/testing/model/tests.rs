//! The runs of the model. Each prints its size, and the steps to what it found.

use stateright::{Checker, HasDiscoveries, Model};

use super::{BftModel, Bounds, Fault};

const TWO_VIEWS: Bounds = Bounds { liar: 2, last_view: 1, blocks: 2, fault: None };
const THREE_VIEWS: Bounds = Bounds { last_view: 2, ..TWO_VIEWS };

/// Explores all states within the bounds, or until a property fails.
fn explore(bounds: Bounds) -> impl Checker<BftModel> {
    let checker = BftModel::new(bounds).checker().finish_when(HasDiscoveries::AnyFailures);
    let checker = checker.spawn_bfs().join();
    let (states, depth) = (checker.unique_state_count(), checker.max_depth());
    println!("{bounds:?}: {states} states, {depth} steps");
    for (name, path) in checker.discoveries() {
        println!("{name}:");
        for step in path.into_actions() {
            println!("  {}", checker.model().format_action(&step));
        }
    }
    checker
}

#[test]
fn two_views() {
    for liar in 1..=4 {
        explore(Bounds { liar, blocks: 3, ..TWO_VIEWS }).assert_properties();
    }
}

#[test]
#[ignore = "explores far more states"]
fn three_views() {
    for liar in 1..=4 {
        explore(Bounds { liar, ..THREE_VIEWS }).assert_properties();
    }
}

#[test]
fn a_small_quorum_forks() {
    explore(Bounds { fault: Some(Fault::SmallQuorum), ..TWO_VIEWS })
        .assert_any_discovery("agreement");
}

#[test]
fn a_dropped_certificate_forks() {
    explore(Bounds { fault: Some(Fault::CertificateDropped), ..TWO_VIEWS })
        .assert_any_discovery("agreement");
}

#[test]
fn a_commit_in_the_old_view_forks() {
    explore(Bounds { fault: Some(Fault::OldViewCommitted), ..TWO_VIEWS })
        .assert_any_discovery("agreement");
}

#[test]
fn concealed_adoptions_block_the_channel() {
    explore(Bounds { fault: Some(Fault::AdoptionsConcealed), ..THREE_VIEWS })
        .assert_any_discovery("continues");
}
