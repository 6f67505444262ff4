//! Planted bugs in the BFT engine: the simulation has to find each within a thousand seeds, for the
//! right reason.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::common::{bft_chaos, elect, followers, load};
use weft_bft::testing::{self, Bug, Lie, options, with_bug, with_liars};
use weft_sim::{Chaos, Make, Network, Violation as V, World, WorldOptions, explore};

/// Seeds within which a bug has to be found.
const SEEDS: u64 = 1_000;

#[track_caller]
fn find(chaos: &Chaos, is_right: impl Fn(&V) -> bool) {
    let found = (0..SEEDS).find_map(|seed| explore(chaos, seed).err());
    let failure = found.unwrap_or_else(|| panic!("{SEEDS} seeds did not find the bug"));
    println!("{failure}");
    assert!(is_right(&failure.violation), "found, but for another reason: {failure}");
    // The seed replays the failure.
    assert_eq!(explore(chaos, failure.seed), Err(failure));
}

/// A decided block is replaced, or is about to be.
fn is_lost(violation: &V) -> bool {
    matches!(violation, V::Fork { .. } | V::Incomplete { .. })
}

/// Four consenters with the bug.
fn crashing(bug: Bug) -> Chaos {
    Chaos { make: with_bug(options(), bug), sizes: vec![4], ..bft_chaos() }
}

#[test]
fn a_small_quorum() {
    find(&crashing(Bug::SmallQuorum), |v| matches!(v, V::Signature { .. } | V::Fork { .. }));
}

#[test]
fn a_forgotten_adoption() {
    let is_right = |v: &V| matches!(v, V::ForgotLog { .. } | V::Restart { .. });
    find(&crashing(Bug::AdoptionForgotten), is_right);
}

/// One node alone has a decided block, and fails. The others restart, and go on without it.
fn lose_one_with_a_block(make: Make, seed: u64) -> Result<(), V> {
    let network = Network { max_delay: 20, ..Network::good() };
    let (promises, elected) = (testing::promises, false);
    let options = WorldOptions { network, promises, elected, ..WorldOptions::default() };
    let mut world = World::new(make, 4, seed, options)?;
    // With one that has no proposal, the rest cannot decide it again in the same view.
    let leader = elect(&mut world);
    world.cut(leader, followers(&world)[0]);
    load(&mut world, 1);
    let height = world.height();
    while world.height() == height {
        world.run(1)?;
    }
    let ids = world.ids();
    let first = ids.iter().copied().find(|id| world.height_of(*id) > height);
    ids.iter().for_each(|id| world.crash(*id));
    world.heal();
    ids.iter().filter(|id| Some(**id) != first).for_each(|id| world.start(*id));
    world.run_until(5_000, "a leader", |world| world.leader().is_some())
}

#[test]
fn a_forgotten_signature() {
    let lost =
        |make: Make| (0..40).find_map(|seed| lose_one_with_a_block(make.clone(), seed).err());
    assert_eq!(lost(testing::make()), None);
    let found = lost(with_bug(options(), Bug::SignatureForgotten));
    assert!(found.as_ref().is_some_and(is_lost), "{found:?}");
}

#[test]
fn messages_before_the_write() {
    let is_right = |v: &V| matches!(v, V::ForgotLog { .. } | V::ForgotTerm { .. });
    find(&crashing(Bug::SentTooEarly), is_right);
}

#[test]
fn a_concealed_signature() {
    find(&crashing(Bug::SignatureConcealed), is_lost);
}

/// A liar invents reports and blocks in them, and the others believe it.
#[test]
fn unverified_reports() {
    let (liars, honest) = (1 << 2, with_bug(options(), Bug::ReportsUnverified));
    let make = with_liars(honest, options(), liars, vec![Lie::Forgery]);
    let chaos = Chaos { make, liars, ..crashing(Bug::ReportsUnverified) };
    find(&chaos, |v| matches!(v, V::Signature { .. }) || is_lost(v));
}
