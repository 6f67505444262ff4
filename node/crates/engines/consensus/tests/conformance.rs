//! The conformance suite over every engine.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::sync::Arc;

use crate::common::options;
use weft_engine::solo::SoloEngine;
use weft_engine::{Engine, Spec};
use weft_sim::suite::{self, Claims, Subject};

#[test]
fn solo() {
    let make = |spec: Spec| {
        let engine = SoloEngine::restore(spec).map_err(|e| e.to_string())?;
        Ok(Box::new(engine) as Box<dyn Engine>)
    };
    let claims =
        Claims { replaces_lost_leader: false, signs_blocks: false, one_leader_a_term: true };
    let subject = Subject { make: Arc::new(make), sizes: vec![1], election_ms: 10, claims };
    suite::run(&subject).unwrap_or_else(|failed| panic!("{failed}"));
}

#[test]
fn raft() {
    let election_ms = 2 * options().election_timeout_ms();
    let make = weft_raft::testing::make(options());
    let claims =
        Claims { replaces_lost_leader: true, signs_blocks: false, one_leader_a_term: true };
    let subject = Subject { make, sizes: vec![1, 2, 3, 4, 5], election_ms, claims };
    suite::run(&subject).unwrap_or_else(|failed| panic!("{failed}"));
}

#[test]
fn bft() {
    check_bft(weft_bft::testing::options(), true);
}

#[test]
fn bft_with_the_view_changes_of_fabric() {
    check_bft(weft_bft::testing::smart(), true);
}

#[test]
fn bft_with_drawn_leaders() {
    check_bft(weft_bft::testing::drawing(), false);
}

#[test]
fn bft_with_rotating_leaders() {
    check_bft(weft_bft::testing::rotating(), false);
}

fn check_bft(options: weft_bft::Options, one_leader_a_term: bool) {
    let claims = Claims { replaces_lost_leader: true, signs_blocks: true, one_leader_a_term };
    let (make, sizes) = (weft_bft::testing::make_with(options), vec![1, 4, 5, 7]);
    let subject = Subject { make, sizes, election_ms: 1_000, claims };
    suite::run(&subject).unwrap_or_else(|failed| panic!("{failed}"));
}
