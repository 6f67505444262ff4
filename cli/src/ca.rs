//! `weft ca`.

use clap::{Args, Subcommand};
use weft_api::{CaSpec, RolloverSpec};

/// Commands on CAs.
#[derive(Debug, Subcommand)]
pub enum CaCommand {
    /// Replace both CAs of organizations while the network runs, or go on with that.
    Rollover(RolloverArgs),
    /// After a leak, replace the keys of all CAs, nodes and users while the network runs. The old
    /// ones stop working.
    ReplaceKeys(ReplaceKeysArgs),
}

/// Arguments of `ca rollover`.
#[derive(Debug, Args)]
pub struct RolloverArgs {
    /// Organizations by name or MSP id; the orderers' by its MSP id or as `ordering`.
    #[arg(value_name = "ORG", required = true)]
    pub orgs: Vec<String>,
    /// The least time that applications get to fetch the new roots, and again to fetch their new
    /// certificates. When absent, the spec's; else 24h in a cluster and none on this machine.
    #[arg(long, value_name = "DURATION")]
    pub overlap: Option<String>,
}

/// Arguments of `ca replace-keys`.
#[derive(Debug, Args)]
pub struct ReplaceKeysArgs {
    /// Organizations by name or MSP id; the orderers' by its MSP id or as `ordering`. When absent, all
    /// whose keys are here.
    #[arg(value_name = "ORG")]
    pub orgs: Vec<String>,
    /// The least time that applications get to fetch the new roots, and again to fetch their new keys.
    /// The leaked keys work for twice that time.
    #[arg(long, value_name = "DURATION", default_value = "0s")]
    pub overlap: String,
}

/// What either command asks for.
#[derive(Debug)]
pub struct Request {
    /// As on the command line. If it is empty, all whose keys are here.
    pub orgs: Vec<String>,
    /// Whether nodes and users get new keys.
    pub new_keys: bool,
    overlap: Option<String>,
}

impl From<CaCommand> for Request {
    fn from(command: CaCommand) -> Self {
        match command {
            CaCommand::Rollover(RolloverArgs { orgs, overlap }) => {
                Self { orgs, new_keys: false, overlap }
            }
            CaCommand::ReplaceKeys(ReplaceKeysArgs { orgs, overlap }) => {
                Self { orgs, new_keys: true, overlap: Some(overlap) }
            }
        }
    }
}

impl Request {
    /// What a spec has to say for the roll-over after the generation `begun` if `is_next`, and else for
    /// that one. `overlap` is the usual one.
    pub fn spec(&self, spec: &CaSpec, begun: u32, is_next: bool, overlap: &str) -> RolloverSpec {
        let present = spec.rollover.as_ref();
        let asked = present.map_or(0, |one| one.generation);
        // The CAs of a rollover that waits to begin may exist already, and have leaked too.
        let is_tainted = self.new_keys && present.is_some_and(|one| !one.new_keys);
        let least = asked.saturating_add(is_tainted.into());
        let generation = least.max(begun.saturating_add(is_next.into()));
        // A request after a leak stays in force, but its haste is not for the roll-overs after it.
        let kept = present.filter(|one| !one.new_keys || one.generation == generation);
        let overlap = self.overlap.as_deref().or(kept.map(|one| &*one.overlap)).unwrap_or(overlap);
        RolloverSpec {
            generation,
            overlap: overlap.to_owned(),
            new_keys: self.new_keys || kept.is_some_and(|one| one.new_keys),
            identity_subject: present.and_then(|one| one.identity_subject.clone()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replacement_of_keys_skips_the_cas_of_a_waiting_rollover() {
        let request = |new_keys| Request { orgs: Vec::new(), new_keys, overlap: None };
        let rollover = Some(request(false).spec(&CaSpec::default(), 0, true, "24h"));
        let waiting = CaSpec { rollover, ..CaSpec::default() };
        assert_eq!(request(true).spec(&waiting, 0, true, "0s").generation, 2);
    }

    #[test]
    fn a_rollover_neither_cancels_a_replacement_of_keys_nor_inherits_it() {
        let replace = Request { orgs: Vec::new(), new_keys: true, overlap: Some("0s".to_owned()) };
        let rollover = Some(replace.spec(&CaSpec::default(), 3, true, "24h"));
        let spec = CaSpec { rollover, ..CaSpec::default() };
        let after = |begun, is_next| {
            let plain = Request { orgs: Vec::new(), new_keys: false, overlap: None };
            let next = plain.spec(&spec, begun, is_next, "24h");
            (next.generation, next.new_keys, next.overlap)
        };
        assert_eq!(after(3, true), (4, true, "0s".to_owned()), "it has not begun");
        assert_eq!(after(4, false), (4, true, "0s".to_owned()), "it is under way");
        assert_eq!(after(4, true), (5, false, "24h".to_owned()));
    }
}
