//! What people read about a proposal before they decide, on the command line and in the console. Pure.

use std::collections::BTreeMap;

use weft_api::ProposalStatus;
use weft_config::Bundle;
use weft_model::membership::fingerprint;
use weft_model::text::escaped;
use weft_plan::consortium::change::Change;
use weft_plan::consortium::{risks, tolerance, unusual};

use crate::proposals::{Committed, Open, OpenDefinition, Subject};

/// The company that reads a proposal, and what it knows of the channel.
#[derive(Clone, Copy)]
pub struct Reviewer<'a> {
    /// The config in force.
    pub bundle: &'a Bundle,
    /// The committed definitions, or why they are not known.
    pub definitions: Result<&'a [Committed], &'a str>,
    /// Whether an MSP id is one of the company's.
    pub is_own: &'a dyn Fn(&str) -> bool,
    /// The name of the company's Chaincode object for a contract, if it is known to have one.
    pub object_of: &'a dyn Fn(&str) -> Option<String>,
}

/// An open proposal as one company reads it.
#[derive(Clone, Debug, Default)]
pub struct Review {
    /// What it changes, and who has decided.
    pub status: ProposalStatus,
    /// Whether it waits for one of the company's organizations.
    pub awaits_own: bool,
    /// What follows from it.
    pub effects: Effects,
}

/// What follows from a proposal. The texts have no control characters.
#[derive(Clone, Debug, Default)]
pub struct Effects {
    /// The fingerprints of the MSPs that it adds or changes, by MSP id.
    pub msp_fingerprints: BTreeMap<String, String>,
    /// Whose failure the channel survives afterwards, once every seat is taken.
    pub tolerance: Option<String>,
    /// What will stop working, and what is unusual.
    pub warnings: Vec<String>,
}

impl Reviewer<'_> {
    /// Reads an open proposal.
    pub fn review(self, Open { status, subject }: &Open) -> Review {
        let effects = match subject {
            Subject::Config(proposal) => self.effects_of(&proposal.change),
            Subject::Definition(definition) => {
                let warnings =
                    [self.lagging_peers(status, definition), self.outage(status, definition)];
                Effects { warnings: warnings.into_iter().flatten().collect(), ..Effects::default() }
            }
        };
        Review { status: status.clone(), awaits_own: self.is_among(&status.awaited), effects }
    }

    /// What follows from a change of the config.
    pub fn effects_of(self, change: &Change) -> Effects {
        let Reviewer { bundle, definitions, .. } = self;
        let unknown = |why| format!("its risks for contracts are unknown: {why}");
        let mut warnings = Vec::from_iter(definitions.err().map(unknown));
        warnings.extend(risks::of_change(bundle, change.after(), definitions.unwrap_or_default()));
        let items = unusual::unaccepted(bundle, change, &[]).into_iter();
        warnings.extend(items.map(|item| format!("unusual item {}: {}", item.id, item.text)));
        // The risks say so if the config after it is invalid.
        let after = bundle.following(change.after().clone()).ok();
        let before = fingerprints(bundle);
        let mut msp_fingerprints = after.as_ref().map(fingerprints).unwrap_or_default();
        msp_fingerprints.retain(|msp_id, after| before.get(msp_id) != Some(&*after));
        Effects {
            msp_fingerprints,
            tolerance: after.map(|after| escaped(&tolerance::seated(&after).sentence)),
            warnings: warnings.iter().map(|warning| escaped(warning)).collect(),
        }
    }

    fn is_among(self, msp_ids: &[String]) -> bool {
        msp_ids.iter().any(|msp_id| (self.is_own)(msp_id))
    }

    /// An approval by id names no package for another version.
    fn lagging_peers(self, status: &ProposalStatus, definition: &OpenDefinition) -> Option<String> {
        let proposed = &definition.proposed.definition;
        let committed = definition.committed.as_ref();
        let keeps_version = committed.is_some_and(|it| it.version == proposed.version);
        if keeps_version || self.is_among(&status.proposers) {
            return None;
        }
        let remedy = match (self.object_of)(&proposed.name) {
            Some(name) => format!("edit Chaincode {name} to that definition, with its program"),
            None => "add a Chaincode with that definition and its program".to_owned(),
        };
        Some(escaped(&format!(
            "an approval runs no code: your peers do not endorse version {} of {} until you {remedy}",
            proposed.version, proposed.name
        )))
    }

    /// An approval by id may commit a definition that too few members can endorse.
    fn outage(self, status: &ProposalStatus, definition: &OpenDefinition) -> Option<String> {
        let proposed = &definition.proposed.definition;
        let mut approving = status.signed.clone();
        approving.extend(definition.approvals.keys().filter(|it| (self.is_own)(it)).cloned());
        let keeps_version = definition.committed.as_ref()?.version == proposed.version;
        let with_code = if keeps_version { &approving } else { &status.proposers };
        risks::of_definition(self.bundle, proposed, &approving, with_code)
    }
}

/// The fingerprint of each organization's MSP, by MSP id.
pub fn fingerprints(bundle: &Bundle) -> BTreeMap<String, String> {
    let organizations = bundle.organizations().into_iter();
    organizations.map(|org| (org.msp_id.to_string(), fingerprint(&org.msp))).collect()
}
