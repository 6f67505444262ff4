//! What differs between two versions of a channel's config. Pure.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;
use weft_config::inspect::GroupView;

/// One thing that was added, removed or changed.
#[derive(Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub(crate) struct Difference {
    /// Where it is, such as `/Channel/Orderer/BatchSize.maxMessageCount`.
    pub path: String,
    /// What it was; `null` if it was added.
    pub before: Option<String>,
    /// What it is; `null` if it was removed.
    pub after: Option<String>,
}

pub(super) fn between(before: &GroupView, after: &GroupView) -> Vec<Difference> {
    let mut found = Differences(Vec::new());
    found.of_group("/Channel", before, after);
    found.0
}

struct Differences(Vec<Difference>);

impl Differences {
    fn note(&mut self, path: String, before: Option<String>, after: Option<String>) {
        if before != after {
            self.0.push(Difference { path, before, after });
        }
    }

    fn of_group(&mut self, path: &str, before: &GroupView, after: &GroupView) {
        self.of_guard(path, &before.mod_policy, &after.mod_policy);
        for (name, pair) in paired(&before.groups, &after.groups) {
            match pair {
                [Some(before), Some(after)] => {
                    self.of_group(&format!("{path}/{name}"), before, after)
                }
                [before, after] => self.note(
                    format!("{path}/{name}"),
                    before.map(|_| name.clone()),
                    after.map(|_| name.clone()),
                ),
            }
        }
        for (name, [before, after]) in paired(&before.values, &after.values) {
            let path = format!("{path}/{name}");
            self.of_value(&path, before.map(|one| &one.value), after.map(|one| &one.value));
            if let Some((before, after)) = before.zip(after) {
                self.of_guard(&path, &before.mod_policy, &after.mod_policy);
            }
        }
        for (name, [before, after]) in paired(&before.policies, &after.policies) {
            let path = format!("{path}/{name}");
            self.note(
                path.clone(),
                before.map(|one| one.rule.clone()),
                after.map(|one| one.rule.clone()),
            );
            if let Some((before, after)) = before.zip(after) {
                self.of_guard(&path, &before.mod_policy, &after.mod_policy);
            }
        }
    }

    fn of_guard(&mut self, path: &str, before: &str, after: &str) {
        self.note(format!("{path} (mod_policy)"), Some(before.to_owned()), Some(after.to_owned()));
    }

    fn of_value(&mut self, path: &str, before: Option<&Value>, after: Option<&Value>) {
        match (before, after) {
            (Some(Value::Object(before)), Some(Value::Object(after))) => {
                for name in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
                    self.of_value(&format!("{path}.{name}"), before.get(name), after.get(name));
                }
            }
            (Some(Value::Array(before)), Some(Value::Array(after))) => {
                for gone in before.iter().filter(|item| !after.contains(item)) {
                    self.note(path.to_owned(), Some(in_brief(gone)), None);
                }
                for new in after.iter().filter(|item| !before.contains(item)) {
                    self.note(path.to_owned(), None, Some(in_brief(new)));
                }
            }
            _ => self.note(path.to_owned(), before.map(in_brief), after.map(in_brief)),
        }
    }
}

fn paired<'a, T>(
    before: &'a BTreeMap<String, T>,
    after: &'a BTreeMap<String, T>,
) -> impl Iterator<Item = (&'a String, [Option<&'a T>; 2])> {
    let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    names.into_iter().map(|name| (name, [before.get(name), after.get(name)]))
}

/// A value as text, without the punctuation of JSON.
fn in_brief(value: &Value) -> String {
    let nested = |value: &Value| match value {
        Value::Object(_) | Value::Array(_) => format!("({})", in_brief(value)),
        _ => in_brief(value),
    };
    let parts: Vec<String> = match value {
        Value::String(text) => return text.clone(),
        Value::Array(items) => items.iter().map(nested).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(name, field)| format!("{name} {}", nested(field))).collect()
        }
        other => return other.to_string(),
    };
    parts.join(", ")
}
