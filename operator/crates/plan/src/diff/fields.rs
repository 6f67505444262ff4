//! The fields in which two values of one schema differ.
//!
//! Only what is known to mean the same is left out: a default that is written out, another order of a
//! set, another spelling of a duration or a quantity. A part that the schema does not describe is
//! compared as a whole.

use std::collections::BTreeSet;
use std::fmt;

use serde_json::{Map, Value};
use weft_api::{NUMBER_OR_TEXT, patterns};
use weft_model::quantity;

const LIST_TYPE: &str = "x-kubernetes-list-type";

/// Lists of text whose order means nothing. Their schemas cannot call them sets, because an API server
/// would then refuse stored objects that repeat an element.
const UNORDERED: [&str; 12] = [
    "affiliations",
    "allow",
    "channels",
    "collections",
    "groups",
    "hosts",
    "loadBalancerSourceRanges",
    "nodeHosts",
    "people",
    "revoked",
    "scopes",
    "tokens",
];

/// Fields of free text that is shown. Other free text, such as a variable or a command, may hold a
/// secret.
const PUBLIC_TEXT: [&str; 11] = [
    "acls",
    "admins",
    "endorsement",
    "endorsementPolicy",
    "fields",
    "lifecycleEndorsement",
    "policy",
    "requestedAt",
    "schedule",
    "source",
    "workingDir",
];

/// The most characters of one text that a line shows.
const MAX_SHOWN_CHARACTERS: usize = 200;

static FALSE: Value = Value::Bool(false);

/// One difference.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct FieldChange {
    /// Where it is, such as `spec.users["ada"].role`.
    pub(super) path: String,
    /// The same without keys and positions, such as `spec.users.role`.
    pub(super) field: String,
    pub(super) edit: FieldEdit,
}

/// What happens to a field.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum FieldEdit {
    /// An object appears. The changes that follow have its fields.
    Add,
    /// An object disappears.
    Remove,
    /// The named elements of a list get another order.
    Reorder,
    /// A set gains an element.
    Include(Value),
    /// A set loses an element.
    Exclude(Value),
    /// A value changes. An absent one is null.
    Set { was: Value, value: Value, is_public: bool },
}

/// Every difference between two values of the field `root`.
pub(super) fn changes(root: &str, schema: &Value, was: &Value, value: &Value) -> Vec<FieldChange> {
    Position { schema, path: root.to_owned(), field: root.to_owned() }.compare(was, value)
}

/// A position in a value, with its schema.
struct Position<'a> {
    schema: &'a Value,
    path: String,
    field: String,
}

impl<'a> Position<'a> {
    fn compare(&self, was: &Value, value: &Value) -> Vec<FieldChange> {
        let was = or_default(self.schema, was);
        let value = or_default(self.schema, value);
        let are_both = |is_type: fn(&Value) -> bool| {
            (was.is_null() || is_type(was)) && (value.is_null() || is_type(value))
        };
        if was == value {
            Vec::new()
        } else if self.schema["properties"].is_object() && are_both(Value::is_object) {
            self.compare_objects(was, value)
        } else if self.schema["additionalProperties"].is_object() && are_both(Value::is_object) {
            self.compare_maps(was, value)
        } else if self.schema["type"] == "array" && are_both(Value::is_array) {
            self.compare_lists(was, value)
        } else if amount(self.schema, was)
            .is_some_and(|was| amount(self.schema, value) == Some(was))
        {
            Vec::new()
        } else {
            vec![self.set(was, value)]
        }
    }

    fn compare_objects(&self, was: &Value, value: &Value) -> Vec<FieldChange> {
        if value.is_null() {
            return vec![self.change(FieldEdit::Remove)];
        }
        let mut found = Vec::from_iter(was.is_null().then(|| self.change(FieldEdit::Add)));
        for name in keys(was, value) {
            found.extend(self.property(name).compare(&was[name], &value[name]));
        }
        found
    }

    fn compare_maps(&self, was: &Value, value: &Value) -> Vec<FieldChange> {
        let mut found = Vec::new();
        for key in keys(was, value) {
            let entry = self.element("additionalProperties", key);
            found.extend(entry.compare(&was[key], &value[key]));
        }
        found
    }

    fn compare_lists(&self, was: &Value, value: &Value) -> Vec<FieldChange> {
        let old = elements(was);
        let new = elements(value);
        let item_type = &self.schema["items"]["type"];
        let is_unordered = item_type == "string" && UNORDERED.contains(&self.name());
        if old.is_empty() && new.is_empty() {
            // Only an optional list can mean something else when it is absent.
            Vec::from_iter((self.schema["nullable"] == true).then(|| self.set(was, value)))
        } else if self.schema[LIST_TYPE] == "set" || is_unordered {
            let removed = old.iter().filter(|item| !new.contains(item)).cloned();
            let added = new.iter().filter(|item| !old.contains(item)).cloned();
            let edits = removed.map(FieldEdit::Exclude).chain(added.map(FieldEdit::Include));
            edits.map(|edit| self.change(edit)).collect()
        } else if item_type != "object" {
            vec![self.set(was, value)]
        } else if let (Some(old_names), Some(new_names)) = (names(old), names(new)) {
            self.compare_named(was, &old_names, value, &new_names)
        } else {
            let compare_at =
                |index: usize| self.element("items", index).compare(&was[index], &value[index]);
            (0..old.len().max(new.len())).flat_map(compare_at).collect()
        }
    }

    fn compare_named(
        &self,
        was: &Value,
        old_names: &[&str],
        value: &Value,
        new_names: &[&str],
    ) -> Vec<FieldChange> {
        let mut found = Vec::new();
        let added = new_names.iter().filter(|name| !old_names.contains(name));
        for name in old_names.iter().chain(added) {
            // A position past the end of a list gives null.
            let index_in = |names: &[&str]| {
                names.iter().position(|other| other == name).unwrap_or(names.len())
            };
            let element = self.element("items", name);
            let key = format!("{}.name", element.path);
            let changes = element.compare(&was[index_in(old_names)], &value[index_in(new_names)]);
            found.extend(changes.into_iter().filter(|change| change.path != key));
        }
        let old_order = old_names.iter().filter(|name| new_names.contains(name));
        let new_order = new_names.iter().filter(|name| old_names.contains(name));
        if self.schema[LIST_TYPE] != "map" && !old_order.eq(new_order) {
            found.push(self.change(FieldEdit::Reorder));
        }
        found
    }

    fn property(&self, name: &str) -> Position<'a> {
        let schema: &'a Value = self.schema;
        Position {
            schema: &schema["properties"][name],
            path: format!("{}.{name}", self.path),
            field: format!("{}.{name}", self.field),
        }
    }

    /// An element of a list or a map, whose schema is under `keyword`.
    fn element(&self, keyword: &str, key: impl fmt::Debug) -> Position<'a> {
        let schema: &'a Value = self.schema;
        let path = format!("{}[{key:?}]", self.path);
        Position { schema: &schema[keyword], path, field: self.field.clone() }
    }

    fn name(&self) -> &str {
        self.field.rsplit('.').next().unwrap_or_default()
    }

    fn change(&self, edit: FieldEdit) -> FieldChange {
        FieldChange { path: self.path.clone(), field: self.field.clone(), edit }
    }

    fn set(&self, was: &Value, value: &Value) -> FieldChange {
        let schema = self.schema.get("items").unwrap_or(self.schema);
        let is_public = matches!(schema["type"].as_str(), Some("boolean" | "integer"))
            || ["enum", "pattern", NUMBER_OR_TEXT].iter().any(|rule| schema.get(*rule).is_some())
            || PUBLIC_TEXT.contains(&self.name());
        self.change(FieldEdit::Set { was: was.clone(), value: value.clone(), is_public })
    }
}

fn or_default<'a>(schema: &'a Value, value: &'a Value) -> &'a Value {
    let is_switch = schema["type"] == "boolean" && schema["nullable"] != true;
    match (value, &schema["default"]) {
        (Value::Null, Value::Null) if is_switch => &FALSE,
        (Value::Null, default) => default,
        _ => value,
    }
}

/// A duration or a quantity as a number.
fn amount(schema: &Value, value: &Value) -> Option<u128> {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    if schema["pattern"] == patterns::DURATION {
        weft_base::duration::parse(&text).ok().map(|duration| duration.as_nanos())
    } else if schema["pattern"] == patterns::QUANTITY {
        quantity::nanos(&text)
    } else {
        None
    }
}

fn keys<'a>(was: &'a Value, value: &'a Value) -> BTreeSet<&'a str> {
    let objects = was.as_object().into_iter().chain(value.as_object());
    objects.flat_map(Map::keys).map(String::as_str).collect()
}

fn elements(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// The names of a list's elements, if each has a name of its own.
fn names(items: &[Value]) -> Option<Vec<&str>> {
    let names = items.iter().map(|item| item["name"].as_str()).collect::<Option<Vec<&str>>>()?;
    let distinct = names.iter().collect::<BTreeSet<_>>().len();
    (distinct == names.len()).then_some(names)
}

/// A value on one line, with its text quoted, escaped and bounded.
pub(super) fn shown(value: &Value) -> String {
    match value {
        Value::String(text) => {
            let start: String = text.chars().take(MAX_SHOWN_CHARACTERS).collect();
            let rest = if start.len() < text.len() { "…" } else { "" };
            format!("{start:?}{rest}")
        }
        Value::Array(items) => {
            format!("[{}]", items.iter().map(shown).collect::<Vec<_>>().join(", "))
        }
        other => other.to_string(),
    }
}

impl fmt::Display for FieldChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = &self.path;
        match &self.edit {
            FieldEdit::Add => write!(f, "add {path}"),
            FieldEdit::Remove => write!(f, "remove {path}"),
            FieldEdit::Reorder => write!(f, "reorder {path}"),
            FieldEdit::Include(item) => write!(f, "add {} to {path}", shown(item)),
            FieldEdit::Exclude(item) => write!(f, "remove {} from {path}", shown(item)),
            FieldEdit::Set { was, value, is_public } => {
                match (value.is_null(), *is_public) {
                    (true, _) => write!(f, "unset {path}")?,
                    (false, true) => write!(f, "set {path} to {}", shown(value))?,
                    (false, false) => write!(f, "set {path}")?,
                }
                if *is_public && !was.is_null() {
                    write!(f, " (was {})", shown(was))?;
                }
                Ok(())
            }
        }
    }
}
