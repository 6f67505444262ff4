//! Pairs the objects of two manifests, and gives each changed field its line.

use std::sync::LazyLock;

use serde_json::{Value, json};
use weft_api::{ChaincodeSpec, ChannelSpec, GROUP, LedgerNetworkSpec, OrganizationSpec, schema_of};
use weft_model::Place;
use weft_model::manifest::{Manifest, Raw};

use super::consequences::{self, Owner};
use super::defaults::spelled_out;
use super::fields::{FieldChange, FieldEdit, changes};
use crate::preview::Plan;

/// The annotation in which `kubectl apply` keeps the object that it last applied.
pub const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The schemas of the specs in a manifest, by kind.
static SCHEMAS: LazyLock<Value> = LazyLock::new(|| {
    json!({
        "LedgerNetwork": schema_of::<LedgerNetworkSpec>(),
        "Organization": schema_of::<OrganizationSpec>(),
        "Channel": schema_of::<ChannelSpec>(),
        "Chaincode": schema_of::<ChaincodeSpec>(),
    })
});

/// How the objects of a manifest differ from those of an earlier one.
pub(super) struct ObjectChanges {
    kept: Vec<ObjectChange>,
    removed: Vec<Spec>,
}

impl ObjectChanges {
    pub(super) fn between(
        before: &Manifest,
        after: &Manifest,
    ) -> Result<ObjectChanges, serde_json::Error> {
        let mut earlier = Spec::all(before)?;
        let mut kept = Vec::new();
        for spec in Spec::all(after)? {
            let by_name = earlier.iter().find(|was| was.kind == spec.kind && was.name == spec.name);
            // Another object may take over a chaincode.
            let was = by_name.or_else(|| earlier.iter().find(|was| was.subject == spec.subject));
            let schema = &SCHEMAS[spec.kind.as_str()];
            kept.push(ObjectChange::new(schema, was, spec));
        }
        earlier.retain(|was| kept.iter().all(|change| change.spec.subject != was.subject));
        Ok(ObjectChanges { kept, removed: earlier })
    }

    /// The first edit of a field, or of one below it. An inherited change counts, too.
    pub(super) fn edit_of(&self, subject: &str, field: &str) -> Option<&FieldEdit> {
        let object = self.kept.iter().find(|object| object.spec.subject == subject)?;
        let found = object.effective.iter().find(|change| is_within(&change.field, field))?;
        Some(&found.edit)
    }

    /// Whether there is such an edit.
    pub(super) fn touches(&self, subject: &str, field: &str) -> bool {
        self.edit_of(subject, field).is_some()
    }

    pub(super) fn add_to(&self, plan: &mut Plan, place: Place) {
        for Spec { kind, subject, .. } in &self.removed {
            plan.change(subject, format!("remove it; {}", consequences::of_removal(kind)));
        }
        self.kept.iter().for_each(|object| object.add_to(plan, place));
    }
}

/// Adds the changes of one object of a cluster that no [`Manifest`] shows: its annotations and labels
/// for the operator, and the spec of a kind that is no part of a network. `schema` describes that spec,
/// and `live` is the whole object in the cluster.
pub fn compare_written(plan: &mut Plan, object: &Raw, schema: &Value, live: Option<&Value>) {
    let subject = object.id.to_string();
    if !object.is_of_network() {
        let spec_of = |value: &Value| Spec {
            kind: object.id.kind.to_owned(),
            name: object.id.name.clone(),
            subject: subject.clone(),
            written: value["spec"].clone(),
            effective: value["spec"].clone(),
        };
        let was = live.map(spec_of);
        let change = ObjectChange::new(schema, was.as_ref(), spec_of(&object.value));
        change.add_to(plan, Place::Cluster);
    }
    for change in mark_changes(&object.value, live.unwrap_or(&Value::Null)) {
        match consequences::of_mark(&change) {
            Some(consequence) => plan.change(&subject, format!("{change}; {consequence}")),
            None => plan.change(&subject, change.to_string()),
        }
    }
}

/// The changes of annotations and labels in our domain. `kubectl apply` removes only those that it has
/// applied.
fn mark_changes(given: &Value, live: &Value) -> Vec<FieldChange> {
    let applied = live["metadata"]["annotations"][LAST_APPLIED].as_str();
    let applied: Value = serde_json::from_str(applied.unwrap_or_default()).unwrap_or_default();
    // Text with a pattern is shown.
    let schema = json!({"additionalProperties": {"type": "string", "pattern": ".*"}});
    let mut found = Vec::new();
    for part in ["annotations", "labels"] {
        let has = |object: &Value, key: &str| object["metadata"][part].get(key).is_some();
        let marks_of = |object: &Value| {
            let mut marks = object["metadata"][part].as_object().cloned().unwrap_or_default();
            marks.retain(|key, _| is_ours(key) && (has(given, key) || has(&applied, key)));
            Value::Object(marks)
        };
        let root = format!("metadata.{part}");
        found.extend(changes(&root, &schema, &marks_of(live), &marks_of(given)));
    }
    found
}

fn is_ours(key: &str) -> bool {
    key.split_once('/').is_some_and(|(domain, _)| domain.ends_with(GROUP))
}

/// Whether `path` is `parent`, or a field below it.
fn is_within(path: &str, parent: &str) -> bool {
    path.strip_prefix(parent).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// The spec of an object.
struct Spec {
    kind: String,
    name: String,
    /// How a plan names the object.
    subject: String,
    written: Value,
    /// With what its absent fields stand for.
    effective: Value,
}

impl Spec {
    fn all(manifest: &Manifest) -> Result<Vec<Spec>, serde_json::Error> {
        let pairs = manifest.to_objects()?.into_iter().zip(spelled_out(manifest)?);
        Ok(pairs.map(|(written, effective)| Spec::of(written, effective)).collect())
    }

    fn of(mut written: Value, mut effective: Value) -> Spec {
        let text = |path: &str| {
            effective.pointer(path).and_then(Value::as_str).unwrap_or_default().to_owned()
        };
        let kind = text("/kind");
        let name = text("/metadata/name");
        let subject = match kind.as_str() {
            "LedgerNetwork" => format!("network {name}"),
            "Chaincode" => format!("chaincode {}.{}", text("/spec/channelRef"), text("/spec/name")),
            other => format!("{} {name}", other.to_lowercase()),
        };
        let written = written["spec"].take();
        let effective = effective["spec"].take();
        Spec { kind, name, subject, written, effective }
    }
}

/// An object of the new manifest, and how it differs.
struct ObjectChange {
    spec: Spec,
    /// The earlier spec as it was written; null for a new object.
    was: Value,
    written: Vec<FieldChange>,
    effective: Vec<FieldChange>,
}

impl ObjectChange {
    fn new(schema: &Value, earlier: Option<&Spec>, spec: Spec) -> ObjectChange {
        let was = earlier.map(|earlier| earlier.written.clone()).unwrap_or_default();
        let effective_was = earlier.map_or(&Value::Null, |earlier| &earlier.effective);
        let written = changes("spec", schema, &was, &spec.written);
        let effective = changes("spec", schema, effective_was, &spec.effective);
        ObjectChange { spec, was, written, effective }
    }

    fn add_to(&self, plan: &mut Plan, place: Place) {
        let Spec { kind, subject, written: spec, .. } = &self.spec;
        let is_new = self.was.is_null();
        if is_new && plan.entries.iter().all(|entry| entry.subject != *subject) {
            plan.change(subject, format!("add this {kind}"));
        }
        if let Some(text) = consequences::of_restore(&self.was, spec) {
            plan.change(subject, text);
        }
        // The manifest only spells out, or leaves out, what holds anyway.
        if self.effective.is_empty() {
            return;
        }
        let owner = Owner { kind, spec, place, is_new };
        for (index, change) in self.written.iter().enumerate() {
            match consequences::of_field(&owner, change) {
                Some(consequence) => plan.change(subject, format!("{change}; {consequence}")),
                None if is_new || is_implied(change, self.written.get(index + 1)) => {}
                None => plan.change(subject, change.to_string()),
            }
        }
    }
}

/// A new object needs no line of its own where one of its fields has one. A new element does.
fn is_implied(change: &FieldChange, next: Option<&FieldChange>) -> bool {
    change.edit == FieldEdit::Add
        && !change.path.ends_with(']')
        && next.is_some_and(|next| is_within(&next.path, &change.path))
}
