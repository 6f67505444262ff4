//! The judge's own reading of a config: named facts, and what people have permitted to change.

use std::collections::BTreeMap;

use weft_config::Bundle;
use weft_config::company::SEATS_PREFIX;
use weft_config::genesis::PolicyRule;
use weft_crypto::sha256;
use weft_model::channel_config::{seats, shared};

pub const BATCH: &str = "batch";
pub const DEFINITION: &str = "definition";

/// Facts by name. An absent one is empty.
pub type Facts = BTreeMap<String, String>;

pub fn of(bundle: &Bundle) -> Facts {
    let root = bundle.config().channel_group.as_ref().unwrap();
    let orderer = bundle.orderer().unwrap();
    let listed = seats::consenters(bundle);
    let mut facts = Facts::new();
    for (section, group) in &root.groups {
        for (name, org) in &group.groups {
            facts.insert(format!("{section}/{name}"), "yes".to_owned());
            facts.insert(format!("own/{name}"), hash(org));
        }
        let policies = group.policies.iter().filter(|(name, _)| {
            [SEATS_PREFIX, "WeftFormer."].iter().all(|it| !name.starts_with(it))
        });
        for (name, policy) in policies.filter(|(name, _)| *name != "BlockValidation") {
            facts.insert(format!("policy/{section}/{name}"), hash(policy.policy.as_ref().unwrap()));
        }
    }
    for (name, found) in &orderer.orgs {
        let own =
            listed.iter().filter(|consenter| consenter.owner.as_ref() == Some(&found.org.msp_id));
        let own: Vec<_> = own
            .map(|consenter| format!("{} {}", sha256(&consenter.server_tls_cert), consenter.weight))
            .collect();
        facts.insert(format!("consenters/{name}"), own.join(","));
        facts.insert(
            format!("seats/{name}"),
            seats::seats(bundle, &listed, &found.org.msp_id).to_string(),
        );
    }
    for (resource, policy) in &bundle.application().unwrap().acls {
        facts.insert(format!("acl/{resource}"), policy.clone());
    }
    facts.insert(BATCH.to_owned(), orderer.batch_size.max_message_count.to_string());
    facts.insert("consensus".to_owned(), format!("{:?}", shared::options_of(&orderer.consensus)));
    facts
}

/// The facts that differ, with their values in `after`.
pub fn difference(before: &Facts, after: &Facts) -> Facts {
    let value = |facts: &Facts, name: &String| facts.get(name).cloned().unwrap_or_default();
    let names = before.keys().chain(after.keys());
    let changed = names.filter(|name| value(before, name) != value(after, name));
    changed.map(|name| (name.clone(), value(after, name))).collect()
}

pub fn policy(text: &str) -> String {
    hash(&PolicyRule::parse(text).unwrap().to_policy())
}

fn hash(message: &impl prost::Message) -> String {
    sha256(&message.encode_to_vec()).to_string()
}

/// What the people of one company have asked for or approved, and the ledger has not changed since.
/// It is the truth, so no restore brings an earlier one back.
#[derive(Clone, Default)]
pub struct Permits {
    /// Their owner has not had a turn since.
    fresh: Vec<(String, String)>,
    standing: Vec<(String, String)>,
}

impl Permits {
    pub fn add(&mut self, name: &str, value: &str) {
        self.fresh.push((name.to_owned(), value.to_owned()));
    }

    pub fn begin_turn(&mut self) {
        self.standing.append(&mut self.fresh);
    }

    pub fn spend(&mut self, name: &str) {
        self.standing.retain(|(permitted, _)| permitted != name);
    }

    pub fn has(&self, name: &str, value: &str) -> bool {
        self.standing.iter().any(|permit| permit.0 == name && permit.1 == value)
    }

    /// Whether a company may sign these changes of `before`. `own` is the name of its orderers.
    pub fn allow(&self, before: &Facts, changes: &Facts, own: &str, consents: bool) -> bool {
        let is_allowed = |(name, value): (&String, &String)| {
            let (kind, org) = name.split_once('/').unwrap_or_default();
            let company = format!("Application/{}", org.replace("Orderer", "Org"));
            let seats =
                before.get(&format!("seats/{org}")).map(|seats| seats.parse::<usize>().unwrap());
            let follows_member =
                changes.get(&company).is_some_and(|value| self.has(&company, value));
            let is_asked = consents || org == own;
            match kind {
                _ if self.has(name, value) => true,
                // A consenter has no owner once its organization is gone.
                "consenters" if self.has(&format!("Orderer/{org}"), "") && value.is_empty() => {
                    changes.contains_key(&format!("Orderer/{org}")) || is_asked
                }
                "consenters" => {
                    let count = value.split_terminator(',').count();
                    is_asked && (count <= seats.unwrap_or(0) || value.len() < before[name].len())
                }
                "seats" if is_asked && value.parse().is_ok_and(|left| Some(left) < seats) => true,
                "Orderer" | "seats" | "own" => follows_member || (is_asked && seats == Some(0)),
                _ => false,
            }
        };
        changes.iter().all(is_allowed)
    }
}
