//! `docs/operate/consortium.md`: the companies of `examples/consortium`, each in its own directory, run
//! the page's commands under load. With `KEEP=1` the directories stay.

mod chapters;
mod company;
mod console;
mod handover;
mod hostile;
mod last_release;
mod manual;
mod restarts;
mod restores;
mod story;

use std::env;
use std::fs;
use std::path::Path;
use std::process::Command;

use crate::support::faults::faketime;
use chapters::{
    admit, expel, found, leave, renew, replace_keys, restore, revoke, roll_over, upgrade,
};
use story::Story;

/// Names the file of the clock in the process that runs under it.
const CLOCK_VARIABLE: &str = "WEFT_STORY_CLOCK";
const PRESENT: &str = "+0";

#[tokio::test(flavor = "multi_thread")]
async fn three_companies_join_upgrade_revoke_and_leave() {
    let story = Story::of(&["farm", "mill", "bakery"]);
    let [farm, mill, bakery] = story.companies();
    story.chapter("found", found(&story, farm)).await;
    let plot = async {
        story.chapter("admit", admit(&story, mill)).await;
        story.chapter("admit by a vote", admit(&story, bakery)).await;
        story.chapter("upgrade", upgrade(&story, bakery)).await;
        story.chapter("revoke", revoke(&story, mill)).await;
        story.chapter("leave", leave(&story, bakery)).await;
    };
    story.under_load(Box::pin(plot)).await;
}

/// With two consenters, neither can be spared.
#[tokio::test(flavor = "multi_thread")]
async fn one_of_two_companies_replaces_all_its_keys() {
    let story = Story::of(&["farm", "mill"]);
    let [farm, mill] = story.companies();
    story.chapter("found", found(&story, farm)).await;
    let plot = async {
        story.chapter("admit", admit(&story, mill)).await;
        story.chapter("replace all keys", replace_keys(&story, mill)).await;
    };
    story.under_load(Box::pin(plot)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_whole_story() {
    let Some(clock) = env::var_os(CLOCK_VARIABLE) else {
        return run_with_own_clock("consortium::the_whole_story");
    };
    let story = Story::of(&["farm", "mill", "bakery", "shop", "bank"]);
    let [farm, mill, bakery, shop, bank] = story.companies();
    story.chapter("found", found(&story, farm)).await;
    let plot = async {
        for newcomer in [mill, bakery, shop, bank] {
            story.chapter(&format!("admit the {}", newcomer.name), admit(&story, newcomer)).await;
        }
        story.chapter("upgrade", upgrade(&story, bank)).await;
        story.chapter("revoke", revoke(&story, mill)).await;
        story.chapter("roll over", roll_over(&story, bakery)).await;
        story.chapter("renew", renew(&story, Path::new(&clock))).await;
        story.chapter("restore", restore(&story, shop)).await;
        story.chapter("expel", expel(&story, bank)).await;
        story.chapter("leave", leave(&story, farm)).await;
    };
    story.under_load(Box::pin(plot)).await;
    story.manual.assert_all_ran();
}

/// Runs a test again under a clock that a file sets. Its clients need the same time as the nodes.
fn run_with_own_clock(test: &str) {
    let directory = tempfile::tempdir().unwrap();
    let clock = directory.path().join("clock");
    fs::write(&clock, PRESENT).unwrap();
    let mut command = Command::new(env::current_exe().unwrap());
    command.args(["--exact", test, "--nocapture"]).env(CLOCK_VARIABLE, &clock);
    command.env("LD_PRELOAD", faketime()).env("FAKETIME_TIMESTAMP_FILE", &clock);
    for name in ["FAKETIME_CACHE_DURATION", "FAKETIME_DONT_FAKE_MONOTONIC", "NO_FAKE_STAT"] {
        command.env(name, "1");
    }
    assert!(command.status().unwrap().success(), "{test} has failed");
    assert_ne!(fs::read_to_string(&clock).unwrap(), PRESENT, "{test} did not run");
}
