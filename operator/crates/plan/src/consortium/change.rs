//! A change of a config apart from that config, so that an approval outlasts changes of other parts.
//!
//! A Fabric update names the versions of its neighbours too, and its signatures are void when one of
//! them moves. A [`Change`] names only what it touches. It is the same in a later config if every
//! element that it replaces has the same version and content, and if every group that it adds to or
//! removes from has changed [once at most](is_within_one_step).

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message;
use weft_config::company::SEATS_PREFIX;
use weft_config::{Bundle, keys, update};
use weft_crypto::sha256;
use weft_model::channel_config::seats;
use weft_model::sharing::ProposalId;
use weft_protos::board::step::Action;
use weft_protos::board::{self, Step};
use weft_protos::common::{Config, ConfigGroup, ConfigPolicy, ConfigUpdate, ConfigValue};
use weft_protos::ext::decode;

use super::record::is_within_one_step;

/// The most steps of a change that another member proposes.
const MAX_STEPS: usize = 256;

/// A change that fits a config, with the update that makes it there.
#[derive(Clone, Debug, PartialEq)]
pub struct Change {
    id: ProposalId,
    steps: board::Change,
    after: Config,
    update: Bytes,
}

impl Change {
    /// The change from a channel's config to `after`; `None` if nothing differs.
    pub fn to(bundle: &Bundle, after: Config) -> Option<Change> {
        let update = update::compute(bundle.channel_id(), bundle.config(), &after).ok()?;
        let mut steps = Vec::new();
        let before = bundle.config().channel_group.as_ref()?;
        compare_groups(&[], before, after.channel_group.as_ref()?, &mut steps);
        let steps = board::Change { steps };
        let id = ProposalId::of(&steps.encode_to_vec());
        Some(Change { id, steps, after, update: update.encode_to_vec().into() })
    }

    /// The change that an encoded update makes; `None` if it does not fit the config.
    pub fn of_update(bundle: &Bundle, update: &Bytes) -> Option<Change> {
        let update: ConfigUpdate = decode("config update", update.clone()).ok()?;
        Change::to(bundle, bundle.preview(&update).ok()?.config)
    }

    /// A change of an earlier config in the present one; `None` unless it is provably the same.
    pub fn follow(bundle: &Bundle, earlier: &board::Change) -> Option<Change> {
        if earlier.steps.len() > MAX_STEPS {
            return None;
        }
        let mut after = bundle.config().clone();
        let removes = |step: &Step| matches!(step.action, Some(Action::RemoveGroup(_)));
        let expels = earlier.steps.iter().any(|it| removes(it) && it.group == [keys::APPLICATION]);
        for step in &earlier.steps {
            let root = after.channel_group.as_mut()?;
            let group =
                step.group.iter().try_fold(root, |group, name| group.groups.get_mut(name))?;
            match unseating(step).filter(|_| expels) {
                Some((org, none)) if group.groups.contains_key(org) => {
                    group.policies.insert(step.name.clone(), none.clone());
                }
                Some(_) => {}
                None => take_step(group, step)?,
            }
        }
        Change::to(bundle, after)
    }

    /// Its id. That changes when a group that it adds to or removes from does.
    pub fn id(&self) -> &ProposalId {
        &self.id
    }

    /// Its steps.
    pub fn steps(&self) -> &board::Change {
        &self.steps
    }

    /// The config after it, with the versions of the one before.
    pub fn after(&self) -> &Config {
        &self.after
    }

    /// The encoded update that makes it. Every owner computes the same bytes.
    pub fn update(&self) -> &Bytes {
        &self.update
    }
}

/// The organization that a step leaves without seats, and the policy that says so. Where that goes with
/// a removal, it does not matter which seats the organization has given up meanwhile: otherwise it could
/// void the approvals.
fn unseating(step: &Step) -> Option<(&str, &ConfigPolicy)> {
    let org = step.name.strip_prefix(SEATS_PREFIX).filter(|_| step.group == [keys::ORDERER])?;
    let Some(Action::Policy(policy)) = &step.action else { return None };
    (seats::counted_by(policy) == Some(0)).then_some((org, policy))
}

/// A value or a policy.
trait Leaf: Message + Clone {
    const REMOVAL: Action;

    fn version(&self) -> u64;

    fn with_version(&self, version: u64) -> Self;

    fn into_action(self) -> Action;

    fn content_hash(&self) -> Bytes {
        sha256(&self.with_version(0).encode_to_vec()).into()
    }
}

impl Leaf for ConfigValue {
    const REMOVAL: Action = Action::RemoveValue(true);

    fn version(&self) -> u64 {
        self.version
    }

    fn with_version(&self, version: u64) -> Self {
        ConfigValue { version, ..self.clone() }
    }

    fn into_action(self) -> Action {
        Action::Value(self)
    }
}

impl Leaf for ConfigPolicy {
    const REMOVAL: Action = Action::RemovePolicy(true);

    fn version(&self) -> u64 {
        self.version
    }

    fn with_version(&self, version: u64) -> Self {
        ConfigPolicy { version, ..self.clone() }
    }

    fn into_action(self) -> Action {
        Action::Policy(self)
    }
}

fn compare_groups(
    path: &[String],
    before: &ConfigGroup,
    after: &ConfigGroup,
    steps: &mut Vec<Step>,
) {
    let in_group = |name: &str, action: Action| Step {
        group: path.to_vec(),
        name: name.to_owned(),
        version: before.version,
        before: Bytes::new(),
        action: Some(action),
    };
    if before.mod_policy != after.mod_policy {
        let earlier = sha256(before.mod_policy.as_bytes()).into();
        steps.push(Step {
            before: earlier,
            ..in_group("", Action::ModPolicy(after.mod_policy.clone()))
        });
    }
    compare_leaves(&before.values, &after.values, &in_group, steps);
    compare_leaves(&before.policies, &after.policies, &in_group, steps);
    let gone = before.groups.keys().filter(|name| !after.groups.contains_key(*name));
    steps.extend(gone.map(|name| in_group(name, Action::RemoveGroup(true))));
    for (name, next) in &after.groups {
        match before.groups.get(name) {
            None => steps.push(in_group(name, Action::AddGroup(next.clone()))),
            Some(present) => {
                let below = [path, std::slice::from_ref(name)].concat();
                compare_groups(&below, present, next, steps);
            }
        }
    }
}

fn compare_leaves<T: Leaf + PartialEq>(
    before: &BTreeMap<String, T>,
    after: &BTreeMap<String, T>,
    in_group: &impl Fn(&str, Action) -> Step,
    steps: &mut Vec<Step>,
) {
    for (name, gone) in before.iter().filter(|(name, _)| !after.contains_key(*name)) {
        steps.push(Step { before: gone.content_hash(), ..in_group(name, T::REMOVAL) });
    }
    for (name, next) in after {
        let step = || in_group(name, next.with_version(0).into_action());
        match before.get(name) {
            None => steps.push(step()),
            Some(present) if *present == next.with_version(present.version()) => {}
            Some(present) => {
                let step = step();
                let before = replaced_hash(present, name, step.version);
                steps.push(Step { version: present.version(), before, ..step });
            }
        }
    }
}

/// What a step expects of an element that it replaces. The ACLs go with their last entry and return
/// with version 0, which only the version of their group shows.
fn replaced_hash(present: &impl Leaf, name: &str, group_version: u64) -> Bytes {
    let content = present.content_hash();
    if name != keys::ACLS {
        return content;
    }
    sha256(&[&content[..], &group_version.to_be_bytes()].concat()).into()
}

/// `None` if the group is not as the step expects it.
fn take_step(group: &mut ConfigGroup, step: &Step) -> Option<()> {
    let is_recent = is_within_one_step(step.version, group.version);
    let name = step.name.clone();
    let fits = match step.action.as_ref()? {
        Action::Value(next) => put_leaf(&mut group.values, step, next, group.version),
        Action::Policy(next) => put_leaf(&mut group.policies, step, next, group.version),
        Action::RemoveValue(_) => is_recent && remove_leaf(&mut group.values, step),
        Action::RemovePolicy(_) => is_recent && remove_leaf(&mut group.policies, step),
        Action::AddGroup(new) => is_recent && group.groups.insert(name, new.clone()).is_none(),
        Action::RemoveGroup(_) => is_recent && group.groups.remove(&name).is_some(),
        Action::ModPolicy(next) => {
            let present = std::mem::replace(&mut group.mod_policy, next.clone());
            is_recent && sha256(present.as_bytes()) == *step.before
        }
    };
    fits.then_some(())
}

fn put_leaf<T: Leaf>(
    all: &mut BTreeMap<String, T>,
    step: &Step,
    next: &T,
    group_version: u64,
) -> bool {
    match all.insert(step.name.clone(), next.with_version(0)) {
        None => is_within_one_step(step.version, group_version) && step.before.is_empty(),
        Some(present) => {
            present.version() == step.version
                && replaced_hash(&present, &step.name, group_version) == step.before
        }
    }
}

fn remove_leaf<T: Leaf>(all: &mut BTreeMap<String, T>, step: &Step) -> bool {
    all.remove(&step.name).is_some_and(|present| present.content_hash() == step.before)
}
