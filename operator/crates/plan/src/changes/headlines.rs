//! The purposes of a config update, in plain words.
//!
//! Each line accounts for some of the elements that differ. An element that no line accounts for gets
//! a line of its own, so an update cannot pass for less than it is.

use std::collections::{BTreeMap, BTreeSet};

use weft_base::duration;
use weft_config::company::former_policy;
use weft_config::{Bundle, OrdererConfig, Organization, inspect, keys};
use weft_model::channel_config::seats::{self, Consenter};
use weft_model::channel_config::shared;
use weft_model::membership::fingerprint;
use weft_model::text::{counted, escaped};
use weft_protos::common::ConfigGroup;
use weft_protos::msp::FabricMspConfig;

const ROOT: &str = "/Channel";
const APPLICATION: &str = "/Channel/Application";
const ORDERER: &str = "/Channel/Orderer";

/// What a change of a config is for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Purposes {
    /// One line for each purpose, the gravest first.
    pub lines: Vec<String>,
    /// Whether every element that differs has a purpose. The line of any other names only its path.
    pub cover_all: bool,
}

/// The purposes of the change from one config to the other.
pub(super) fn between(before: &Bundle, after: &Bundle) -> Purposes {
    let mut reader = Reader { before, after, unsaid: BTreeSet::new(), lines: Vec::new() };
    let [old, new] = [before, after].map(|bundle| bundle.config().channel_group.as_ref());
    if let Some((old, new)) = old.zip(new) {
        differing(ROOT, old, new, &mut reader.unsaid);
    }
    reader.admissions();
    reader.removals();
    reader.orderer_organizations();
    if let Some((old, new)) = before.orderer().zip(after.orderer()) {
        reader.ordering(old, new);
    }
    reader.access();
    reader.own_parts();
    let Reader { unsaid, lines, .. } = reader;
    let cover_all = unsaid.is_empty();
    let rest = unsaid.into_iter().map(|(kind, path)| match kind {
        Kind::ModPolicy => format!("change who may change {path}"),
        Kind::Policy => format!("change the policy {path}"),
        Kind::Group | Kind::Value => format!("change {path}"),
    });
    Purposes {
        lines: lines.into_iter().chain(rest).map(|line| escaped(&line)).collect(),
        cover_all,
    }
}

/// What differs at a path.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    ModPolicy,
    /// A whole group is added or removed.
    Group,
    Policy,
    Value,
}

type Elements = BTreeSet<(Kind, String)>;

fn differing(path: &str, before: &ConfigGroup, after: &ConfigGroup, found: &mut Elements) {
    if before.mod_policy != after.mod_policy {
        found.insert((Kind::ModPolicy, path.to_owned()));
    }
    let [old, new] = [before, after].map(|group| {
        let values = group.values.iter();
        values
            .map(|(name, value)| (name, (&value.value, &value.mod_policy)))
            .collect::<Leaves<'_, _>>()
    });
    differing_leaves(Kind::Value, path, &old, &new, found);
    let [old, new] = [before, after].map(|group| {
        let policies = group.policies.iter();
        policies
            .map(|(name, policy)| (name, (&policy.policy, &policy.mod_policy)))
            .collect::<Leaves<'_, _>>()
    });
    differing_leaves(Kind::Policy, path, &old, &new, found);
    let names: BTreeSet<&String> = before.groups.keys().chain(after.groups.keys()).collect();
    for name in names {
        let below = format!("{path}/{name}");
        if let Some((old, new)) = before.groups.get(name).zip(after.groups.get(name)) {
            differing(&below, old, new, found);
        } else {
            found.insert((Kind::Group, below));
        }
    }
}

/// The content and the mod_policy of a group's values or policies, by name.
type Leaves<'a, T> = BTreeMap<&'a String, (&'a T, &'a String)>;

fn differing_leaves<T: PartialEq>(
    kind: Kind,
    path: &str,
    before: &Leaves<'_, T>,
    after: &Leaves<'_, T>,
    found: &mut Elements,
) {
    for name in before.keys().chain(after.keys()) {
        let old = before.get(*name).copied();
        let new = after.get(*name).copied();
        if old.map(|(content, _)| content) != new.map(|(content, _)| content) {
            found.insert((kind, format!("{path}/{name}")));
        }
        let guard = old.map_or(keys::ADMINS, |(_, mod_policy)| mod_policy.as_str());
        if new.is_some_and(|(_, mod_policy)| mod_policy.as_str() != guard) {
            found.insert((Kind::ModPolicy, format!("{path}/{name}")));
        }
    }
}

struct Reader<'a> {
    before: &'a Bundle,
    after: &'a Bundle,
    /// The elements that differ, and that no line accounts for yet.
    unsaid: Elements,
    lines: Vec<String>,
}

impl Reader<'_> {
    /// Accounts for an element of a group. Returns whether it differs and was not accounted for.
    fn take(&mut self, kind: Kind, group: &str, name: &str) -> bool {
        self.unsaid.remove(&(kind, format!("{group}/{name}")))
    }

    /// Accounts for a vote on an organization's seats, and returns their number.
    fn take_seats(&mut self, org: &Organization) -> Option<usize> {
        let granted = seats::granted(self.after, &org.msp_id)?;
        self.take(Kind::Policy, ORDERER, &seats::seats_policy(&org.name)).then_some(granted)
    }

    fn admissions(&mut self) {
        let after = self.after;
        for member in members(after) {
            if !self.take(Kind::Group, APPLICATION, &member.name) {
                continue;
            }
            self.take(Kind::Policy, APPLICATION, &former_policy(&member.msp_id));
            let mut count = 0;
            let mut cas = format!("fingerprint {}", fingerprint(&member.msp));
            for org in ordering(after).filter(|org| belongs_to(after, org, member)) {
                if self.take(Kind::Group, ORDERER, &org.name) {
                    self.take_seats(org);
                    count += seats_of(after, org);
                    cas += &format!(
                        "; orderers {}, fingerprint {}",
                        org.msp_id,
                        fingerprint(&org.msp)
                    );
                }
            }
            let count = counted(count, "seat");
            self.lines.push(format!("admit {} with {count} ({cas})", member.msp_id));
        }
    }

    fn removals(&mut self) {
        let before = self.before;
        for member in members(before) {
            if !self.take(Kind::Group, APPLICATION, &member.name) {
                continue;
            }
            self.take(Kind::Policy, APPLICATION, &former_policy(&member.msp_id));
            let mut line = format!("remove member {}", member.msp_id);
            for org in ordering(before).filter(|org| belongs_to(before, org, member)) {
                let is_unseated = seats::granted(self.after, &org.msp_id) == Some(0);
                if is_unseated && self.take_seats(org).is_some() {
                    line += &format!(" and the seats of its orderers {}", org.msp_id);
                }
            }
            self.lines.push(line);
        }
    }

    /// Those that come or go without a member, and the seats of all.
    fn orderer_organizations(&mut self) {
        let (before, after) = (self.before, self.after);
        for org in ordering(before) {
            if self.take(Kind::Group, ORDERER, &org.name) {
                self.take(Kind::Policy, ORDERER, &seats::seats_policy(&org.name));
                self.lines.push(format!("remove the orderers' organization {}", org.msp_id));
            }
        }
        for org in ordering(after) {
            let is_new = self.take(Kind::Group, ORDERER, &org.name);
            let granted = self.take_seats(org);
            if !is_new && granted.is_none() {
                continue;
            }
            let was = seats_of(before, org);
            let count = seats_of(after, org);
            let given = format!("give {} {}", org.msp_id, counted(count, "seat"));
            if is_new {
                let cas = fingerprint(&org.msp);
                self.lines
                    .push(format!("{given} as a new organization of orderers (fingerprint {cas})"));
            } else if count != was {
                self.lines.push(format!("{given} (it has {was})"));
            }
        }
    }

    fn ordering(&mut self, old: &OrdererConfig, new: &OrdererConfig) {
        let said = self.lines.len();
        let has_options = shared::options_of(&old.consensus) != shared::options_of(&new.consensus);
        let [was, kind] = [old, new].map(|config| config.consensus.name());
        if was != kind {
            self.lines.push(format!("change the consensus type from {was} to {kind}"));
        } else if has_options {
            self.lines.push("change the options of consensus".to_owned());
        }
        let changed = consenters(self.before, self.after);
        if !changed.is_empty() && new.consensus.bft().is_some() {
            self.take(Kind::Value, ORDERER, keys::ORDERERS);
        }
        self.lines.extend(changed);
        let has_batch = self.batch(new);
        let [old_expelled, new_expelled] =
            [old, new].map(|config| config.consensus.stake().map(|stake| &stake.expelled));
        // The options of BFT repeat the batch.
        let is_said = self.lines.len() > said
            && old.state == new.state
            && (was != kind || old_expelled == new_expelled)
            && (has_options || has_batch || old.consensus.bft() == new.consensus.bft());
        if is_said {
            self.take(Kind::Value, ORDERER, keys::CONSENSUS_TYPE);
        }
        let follows = new.consensus.block_validation(&new.consenters);
        let policies = group(self.after, keys::ORDERER).map(|group| &group.policies);
        let validation = policies.and_then(|policies| policies.get(keys::BLOCK_VALIDATION));
        if follows.is_some() && validation.is_some_and(|found| found.policy == follows) {
            self.take(Kind::Policy, ORDERER, keys::BLOCK_VALIDATION);
        }
    }

    /// Returns whether the batch changes.
    fn batch(&mut self, new: &OrdererConfig) -> bool {
        let has_size = self.take(Kind::Value, ORDERER, keys::BATCH_SIZE);
        let has_timeout = self.take(Kind::Value, ORDERER, keys::BATCH_TIMEOUT);
        if has_size || has_timeout {
            let size = new.batch_size;
            self.lines.push(format!(
                "set the batch to a timeout of {} and {} transactions ({} bytes preferred, {} at most)",
                duration::format(new.batch_timeout),
                size.max_message_count,
                size.preferred_max_bytes,
                size.absolute_max_bytes
            ));
        }
        has_size || has_timeout
    }

    /// The policies and ACLs of the application.
    fn access(&mut self) {
        let policies = group(self.after, keys::APPLICATION).into_iter();
        for (name, found) in policies.flat_map(|group| &group.policies) {
            if let Some(policy) = &found.policy
                && self.take(Kind::Policy, APPLICATION, name)
            {
                self.lines
                    .push(format!("set the policy {name} to {}", inspect::policy_text(policy)));
            }
        }
        let Some((old, new)) = self.before.application().zip(self.after.application()) else {
            return;
        };
        let resources: BTreeSet<&String> = old.acls.keys().chain(new.acls.keys()).collect();
        for resource in resources {
            if old.acls.get(resource) != new.acls.get(resource) {
                self.take(Kind::Value, APPLICATION, keys::ACLS);
                let policy = new.acls.get(resource).map(|path| format!("{path:?}"));
                let policy = policy.unwrap_or_else(|| "the default".to_owned());
                self.lines.push(format!("set the access to {resource:?} to {policy}"));
            }
        }
    }

    /// The parts that an organization usually changes alone.
    fn own_parts(&mut self) {
        let (before, after) = (self.before, self.after);
        let all = members(after).map(|org| (APPLICATION, org));
        for (section, org) in all.chain(ordering(after).map(|org| (ORDERER, org))) {
            let path = format!("{section}/{}", org.name);
            let msp_id = &org.msp_id;
            let earlier = before.organizations().into_iter().find(|was| was.msp_id == *msp_id);
            if let Some(earlier) = earlier
                && self.take(Kind::Value, &path, keys::MSP)
            {
                self.lines
                    .push(format!("change {} of {msp_id}", msp_parts(&earlier.msp, &org.msp)));
            }
            if self.take(Kind::Value, &path, keys::ANCHOR_PEERS) {
                self.lines.push(format!("set the anchor peers of {msp_id}"));
            }
            if self.take(Kind::Value, &path, keys::ENDPOINTS) {
                self.lines.push(format!("set the orderers' addresses of {msp_id}"));
            }
        }
    }
}

/// One line for each consenter that comes, goes, moves or changes.
fn consenters(before: &Bundle, after: &Bundle) -> Vec<String> {
    let by_stake = after.orderer().is_some_and(|orderer| orderer.consensus.stake().is_some());
    let mut gone = seats::consenters(before);
    let mut come = Vec::new();
    let mut kept = Vec::new();
    let mut lines = Vec::new();
    let listed = seats::consenters(after);
    for next in listed.iter().cloned() {
        let has_moved = |earlier: &Consenter| {
            let there = Consenter { endpoint: next.endpoint.clone(), ..earlier.clone() };
            is_same(&there, &next) && !listed.iter().any(|stays| is_same(earlier, stays))
        };
        let same = gone.iter().position(|earlier| is_same(earlier, &next));
        let Some(position) = same.or_else(|| gone.iter().position(has_moved)) else {
            come.push(next);
            continue;
        };
        let earlier = gone.remove(position);
        if earlier.endpoint != next.endpoint {
            lines.push(format!("move {} to {}", named(&earlier), next.endpoint));
        }
        if earlier.weight != next.weight && by_stake {
            lines.push(format!("set the stake of {} to {}", named(&next), next.weight));
        }
        kept.push(position);
    }
    for next in &come {
        let stake =
            if by_stake { format!(", with a stake of {}", next.weight) } else { String::new() };
        let position = gone.iter().position(|earlier| earlier.endpoint == next.endpoint);
        lines.push(match position.map(|position| gone.remove(position)) {
            None => format!("add {}{stake}", named(next)),
            Some(earlier) if earlier.owner == next.owner => {
                format!("replace {}{stake}", named(next))
            }
            Some(earlier) => format!("replace {} by {}{stake}", named(&earlier), named(next)),
        });
    }
    lines.extend(gone.iter().map(|earlier| format!("remove {}", named(earlier))));
    // Each was taken out of the earlier list, so positions fall only where the order has changed.
    if !kept.is_sorted() {
        lines.push("reorder the consenters".to_owned());
    }
    lines
}

/// Whether two are equal but for their stakes. An owner that is only inferred does not count.
fn is_same(earlier: &Consenter, next: &Consenter) -> bool {
    let owner = if next.id.is_some() { next.owner.clone() } else { earlier.owner.clone() };
    *earlier == Consenter { weight: earlier.weight, owner, ..next.clone() }
}

fn named(consenter: &Consenter) -> String {
    match &consenter.owner {
        Some(owner) => format!("consenter {} of {owner}", consenter.endpoint),
        None => format!("consenter {} of an unknown organization", consenter.endpoint),
    }
}

/// The parts in which two MSPs differ.
fn msp_parts(old: &FabricMspConfig, new: &FabricMspConfig) -> String {
    let cas = |msp: &FabricMspConfig| FabricMspConfig {
        root_certs: msp.root_certs.clone(),
        intermediate_certs: msp.intermediate_certs.clone(),
        tls_root_certs: msp.tls_root_certs.clone(),
        tls_intermediate_certs: msp.tls_intermediate_certs.clone(),
        ..FabricMspConfig::default()
    };
    let rest = |msp: &FabricMspConfig| FabricMspConfig {
        root_certs: Vec::new(),
        intermediate_certs: Vec::new(),
        tls_root_certs: Vec::new(),
        tls_intermediate_certs: Vec::new(),
        revocation_list: Vec::new(),
        ..msp.clone()
    };
    let mut parts = Vec::new();
    if cas(old) != cas(new) {
        parts.push(format!("the CAs (new fingerprint {})", fingerprint(new)));
    }
    if old.revocation_list != new.revocation_list {
        parts.push("the revocation lists".to_owned());
    }
    if rest(old) != rest(new) {
        parts.push("the administrators, roles or other rules".to_owned());
    }
    if parts.is_empty() { "the MSP".to_owned() } else { parts.join(" and ") }
}

fn seats_of(bundle: &Bundle, org: &Organization) -> usize {
    seats::seats(bundle, &seats::consenters(bundle), &org.msp_id)
}

fn belongs_to(bundle: &Bundle, orderers: &Organization, member: &Organization) -> bool {
    orderers.msp_id == member.msp_id
        || seats::company_of(bundle, &orderers.msp_id).contains(&member.msp_id)
}

fn members(bundle: &Bundle) -> impl Iterator<Item = &Organization> {
    bundle.application().into_iter().flat_map(|group| group.orgs.values()).map(|found| &found.org)
}

fn ordering(bundle: &Bundle) -> impl Iterator<Item = &Organization> {
    bundle.orderer().into_iter().flat_map(|group| group.orgs.values()).map(|found| &found.org)
}

fn group<'a>(bundle: &'a Bundle, name: &str) -> Option<&'a ConfigGroup> {
    bundle.config().channel_group.as_ref()?.groups.get(name)
}

#[cfg(test)]
#[path = "headlines_tests.rs"]
mod tests;
