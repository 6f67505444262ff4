//! The plan of a change from one manifest to another, for `weft up` and `kubectl weft diff`. Pure.
//!
//! A plan has three parts:
//!
//! | Part | Module | Comes from |
//! | --- | --- | --- |
//! | the steps: certificates, nodes, config updates, definitions | `steps`, `updates`, `definitions` | [`NetworkFacts`] |
//! | warnings about stored data | `warnings` | the two validated networks, and the ledgers |
//! | a line for every changed field | `objects`, `fields` | the schemas of the kinds |
//!
//! The last part names no field in its code and does not depend on the others, so a new field of a
//! kind is in the plan by itself. `consequences` only adds words to its lines.

mod consequences;
mod defaults;
mod definitions;
mod fields;
mod groups;
mod network_facts;
mod objects;
#[cfg(test)]
mod shared_tests;
mod steps;
#[cfg(test)]
mod tests;
mod updates;
mod warnings;

use weft_model::Place;
use weft_model::manifest::Manifest;

pub use network_facts::{
    Config, Definition, KnownConfig, Ledger, NetworkFacts, NodeFacts, NodeState,
};
use objects::ObjectChanges;
pub use objects::{LAST_APPLIED, compare_written};
use steps::Steps;

use crate::preview::Plan;

/// What happens when `after` replaces `before`. `networks` are the valid ones of `after`.
pub fn compare(
    before: &Manifest,
    after: &Manifest,
    place: Place,
    networks: &[NetworkFacts],
) -> Plan {
    let mut plan = Plan::default();
    let objects = match ObjectChanges::between(before, after) {
        Ok(objects) => objects,
        Err(error) => {
            plan.refuse("manifest", &error);
            return plan;
        }
    };
    for facts in networks {
        Steps { place, facts, objects: &objects }.add_to(&mut plan);
        if let Some(earlier) = &facts.before {
            warnings::add(&mut plan, earlier, &facts.after);
        }
        warnings::early_blocks(&mut plan, facts);
    }
    objects.add_to(&mut plan, place);
    plan
}
