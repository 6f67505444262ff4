use weft_endorsing::schedule::Decision::{self, Claimed, Collides, Unscheduled};
use weft_endorsing::schedule::{LEASE_MS, Patience, Schedule};
use weft_types::ValidationCode;

use crate::{BATCH, claim, footprint, tx_id};

const WAIT_MS: u64 = 4000;
const CLIENT: u64 = 7;
const NOBODY: [u64; 0] = [];

struct Gateway {
    schedule: Schedule<()>,
    now: u64,
}

impl Gateway {
    fn new() -> Self {
        Self { schedule: Schedule::new(1), now: 0 }
    }

    fn simulate(&mut self, number: u64, words: &str) -> Decision {
        let patience = Patience { since: self.now, until: self.now + WAIT_MS };
        self.schedule.on_simulated(number, claim(number, CLIENT, words), patience, ())
    }

    fn foreign(&mut self, number: u64, words: &str) -> Decision {
        self.schedule.on_foreign(number, claim(number, CLIENT, words), 2, true, ())
    }

    fn commit_in(&mut self, block: u64, number: u64) -> Vec<u64> {
        self.schedule.on_block(block, &[tx_id(number)], &[ValidationCode::Valid], BATCH);
        self.schedule.settle().woken
    }

    fn commit(&mut self, number: u64) -> Vec<u64> {
        self.commit_in(1, number)
    }

    fn after(&mut self, millis: u64) -> Vec<u64> {
        self.now += millis;
        self.schedule.on_time(self.now);
        self.schedule.settle().woken
    }
}

#[test]
fn transactions_collide_if_one_reads_what_the_other_writes() {
    for (one, other, expected) in [
        ("w:a", "r:a", Collides),
        ("w:a", "w:a", Claimed),
        ("r:a w:b", "r:a w:c", Claimed),
        ("rw:a", "rw:aa", Claimed),
        ("w:b", "range:b-d", Collides),
        ("w:a w:d", "range:b-d", Claimed),
        ("w:d", "begun:b-d", Collides),
        ("w:dd", "begun:b-d", Claimed),
        ("w:\u{10ffff}", "range:-", Collides),
        ("w:c", "range:d-b w:x", Claimed),
        ("private:a", "private:a", Collides),
        ("private:a", "private:b rw:a range:-", Claimed),
    ] {
        for (first, second) in [(one, other), (other, one)] {
            let mut gateway = Gateway::new();
            assert_eq!(gateway.simulate(1, first), Claimed);
            assert_eq!(gateway.simulate(2, second), expected, "{first}, then {second}");
            assert_eq!(gateway.commit(1) == [2], expected == Collides);
        }
    }
}

#[test]
fn very_large_transactions_take_no_turns() {
    for (word, most) in [("w:a ", 1000), ("range:a-b ", 32)] {
        assert!(footprint(&word.repeat(most)).is_some());
        assert!(footprint(&word.repeat(most + 1)).is_none());
    }
}

#[test]
fn a_waiter_is_passed_until_it_reserves_its_keys() {
    let mut gateway = Gateway::new();
    gateway.simulate(1, "rw:a");
    assert_eq!(gateway.simulate(2, "rw:a rw:b"), Collides);
    assert_eq!(gateway.simulate(3, "rw:b"), Claimed);
    assert_eq!(gateway.commit(1), NOBODY);
    gateway.after(WAIT_MS / 4);
    assert_eq!(gateway.simulate(4, "rw:a"), Collides);
    assert_eq!(gateway.commit(3), [2]);
    assert_eq!(gateway.simulate(5, "rw:b"), Collides, "the keys are held from the wake-up on");
    assert_eq!(gateway.simulate(2, "rw:b"), Claimed);
    assert_eq!(gateway.after(0), [4], "a key that the second simulation does not use is free");
}

#[test]
fn a_wait_ends_with_the_patience() {
    let mut gateway = Gateway::new();
    gateway.simulate(1, "rw:a");
    gateway.simulate(2, "rw:a");
    assert_eq!(gateway.after(WAIT_MS - 1), NOBODY);
    assert_eq!(gateway.after(1), [2]);
    let spent = Patience { since: 0, until: WAIT_MS };
    assert_eq!(gateway.schedule.on_simulated(2, claim(2, CLIENT, "rw:a"), spent, ()), Unscheduled);
}

#[test]
fn only_its_creator_renews_a_lease_and_only_once() {
    let mut gateway = Gateway::new();
    gateway.simulate(1, "rw:a");
    gateway.schedule.on_answered(1);
    assert_eq!(gateway.simulate(2, "rw:a"), Collides);
    let submitters = [CLIENT + 1, CLIENT, CLIENT];
    let renewed = submitters.map(|client| gateway.schedule.on_submitted(&tx_id(1), client));
    assert_eq!(renewed, [None, Some(1), None]);
    assert_eq!(gateway.after(2 * LEASE_MS), NOBODY);
}

#[test]
fn a_client_whose_leases_lapse_may_not_claim_for_a_while() {
    let mut gateway = Gateway::new();
    for number in 1..=3 {
        assert_eq!(gateway.simulate(number, "rw:a"), Claimed);
        gateway.schedule.on_answered(number);
        gateway.simulate(number + 1, "rw:a");
        assert_eq!(gateway.after(LEASE_MS), [number + 1]);
    }
    assert_eq!(gateway.simulate(4, "rw:a"), Unscheduled);
    let other = claim(5, CLIENT + 1, "rw:a");
    assert_eq!(gateway.schedule.on_simulated(5, other, Patience::default(), ()), Claimed);
    gateway.after(30_000);
    assert_eq!(gateway.simulate(6, "rw:a"), Claimed);
}

#[test]
fn a_crash_counts_once_and_a_lapse_that_delays_nobody_not_at_all() {
    let mut gateway = Gateway::new();
    for number in 0..5 {
        gateway.simulate(number, &format!("w:{number}"));
        gateway.schedule.on_answered(number);
    }
    gateway.simulate(5, "range:0-9");
    assert_eq!(gateway.after(LEASE_MS), [5]);
    for number in 6..12 {
        assert_eq!(gateway.simulate(number, "rw:a"), Claimed);
        gateway.schedule.on_answered(number);
        gateway.after(LEASE_MS);
    }
}

#[test]
fn of_two_gateways_that_ask_each_other_the_earlier_proposal_wins() {
    let mut gateway = Gateway::new();
    gateway.simulate(5, "rw:a");
    assert_eq!(gateway.foreign(6, "rw:a"), Collides);
    assert_eq!(gateway.foreign(4, "rw:a"), Claimed);
    gateway.schedule.on_refused(5, 1);
    assert_eq!(gateway.commit(4), [5]);
    gateway.simulate(5, "rw:a");
    gateway.schedule.on_answered(5);
    assert_eq!(gateway.foreign(3, "rw:a"), Collides, "an answer cannot be taken back");
}

#[test]
fn a_rival_has_a_head_start_in_every_other_term() {
    let mut gateway = Gateway::new();
    gateway.foreign(1, "w:a");
    gateway.simulate(3, "rw:a");
    gateway.foreign(2, "w:a");
    gateway.simulate(4, "rw:a");
    gateway.commit_in(15, 1);
    assert_eq!(gateway.commit_in(15, 2), [3]);
    assert_eq!(gateway.commit_in(16, 3), NOBODY);
    assert_eq!(gateway.after(10), [4]);
}

#[test]
fn nobody_waits_for_blocks_that_wait_to_be_filled() {
    for (waiters, gap, expected) in [(12, 2000, Unscheduled), (1, 2000, Claimed), (12, 20, Claimed)]
    {
        let mut gateway = Gateway::new();
        for first in [100, 200, 300] {
            for number in first..=first + waiters {
                gateway.simulate(number, &format!("rw:{first}"));
            }
            gateway.after(gap);
            gateway.commit(first);
        }
        assert_eq!(gateway.simulate(400, "rw:a"), expected);
    }
}

#[test]
fn the_list_of_hot_keys_is_bounded_and_has_no_private_key() {
    let mut gateway = Gateway::new();
    gateway.simulate(0, "range:- private:x private:y");
    let rare = (0..300).map(|number| format!("w:{number}"));
    let frequent = ["w:a", "private:x", "w:a", "private:y", "w:a"].map(str::to_owned);
    for (number, words) in (1..).zip(rare.chain(frequent)) {
        gateway.simulate(number, &words);
    }
    let keys = gateway.schedule.hot_keys();
    let top = Vec::from_iter(keys[..2].iter().map(|hot| (&*hot.collection, &*hot.key, hot.waits)));
    assert_eq!(top, [("", "a", 3), ("prices", "", 2)]);
    assert_eq!(keys.len(), 256);
    gateway.after(15 * 60_000);
    assert_eq!(gateway.schedule.hot_keys(), []);
}

#[test]
fn waiters_leave_streams_for_the_submissions_that_they_wait_for() {
    let mut gateway = Gateway::new();
    let waiters = (0..600).filter(|number| gateway.simulate(*number, "rw:a") == Collides);
    assert_eq!(waiters.count(), 512);
}

#[test]
fn a_claim_of_another_gateway_outlasts_the_batch_timeout() {
    let mut gateway = Gateway::new();
    gateway.commit(0);
    gateway.foreign(1, "rw:a");
    gateway.simulate(2, "rw:a");
    assert_eq!(gateway.after(BATCH.timeout), NOBODY);
    assert_eq!(gateway.after(LEASE_MS), [2]);
}

#[test]
fn a_claim_of_a_far_gateway_lasts_until_its_block_can_arrive() {
    let mut gateway = Gateway::new();
    gateway.schedule.set_round_trip(300);
    gateway.foreign(1, "rw:a");
    gateway.simulate(2, "rw:a");
    assert_eq!(gateway.after(2 * LEASE_MS + 5 * 300), NOBODY);
    assert_eq!(gateway.after(300), [2]);
}
