//! The page's commands. It shows each for one company, and the story may run it for another.

use std::cell::RefCell;
use std::collections::BTreeSet;

use weft_e2e::page::{Step, keeps, steps};
use weft_model::sharing::ProposalId;

const PAGE: &str = "docs/operate/consortium.md";
const SECTIONS: [&str; 8] = [
    "Found a channel",
    "Admit a company",
    "Upgrade a contract",
    "Revoke a user",
    "Roll over CAs",
    "Restore a company",
    "Remove a company",
    "Leave",
];
/// The section that a test of its own runs, and not the whole story.
const APART: &str = "Replace leaked keys";
const COMPANIES: [&str; 10] =
    ["farm", "Farm", "mill", "Mill", "bakery", "Bakery", "shop", "Shop", "bank", "Bank"];

pub struct Manual {
    steps: Vec<Step>,
    ran: RefCell<BTreeSet<String>>,
}

impl Manual {
    pub fn read() -> Manual {
        let all = SECTIONS.iter().flat_map(|section| steps(PAGE, section).unwrap());
        let apart = steps(PAGE, APART).unwrap();
        let ran = RefCell::new(apart.iter().map(|step| pattern_of(&step.command)).collect());
        Manual { steps: all.chain(apart).collect(), ran }
    }

    /// The page has this command, and promises nothing that it has not printed.
    pub fn assert_shows(&self, command: &str, printed: &str) {
        let pattern = pattern_of(command);
        let mut shown: Vec<&Step> = self.steps.iter().collect();
        shown.retain(|step| pattern_of(&step.command) == pattern);
        assert!(!shown.is_empty(), "{PAGE} lacks `{command}`");
        for promise in shown.iter().flat_map(|step| &step.printed) {
            let is_kept = printed.lines().any(|line| keeps(promise, line));
            assert!(is_kept, "{PAGE} promises {promise:?} of `{command}`");
        }
        self.ran.borrow_mut().insert(pattern);
    }

    pub fn assert_all_ran(&self) {
        for Step { command, .. } in &self.steps {
            assert!(self.ran.borrow().contains(&pattern_of(command)), "nobody ran `{command}`");
        }
    }
}

/// A command without its comment, and without what differs between companies and proposals.
fn pattern_of(command: &str) -> String {
    let words = command.split_whitespace().take_while(|word| *word != "#");
    let words = words.map(|word| if word.parse::<ProposalId>().is_ok() { "ID" } else { word });
    let line = Vec::from_iter(words).join(" ");
    COMPANIES.iter().fold(line, |line, name| line.replace(*name, "COMPANY"))
}
