//! The outcome of a dry run for a terminal.

use weft_client::dryrun::value::Known;
use weft_client::dryrun::{Change, Endorsers, MetadataChange, Outcome, Policy, Value};
use weft_client::inspect::{NamespaceView, VersionView, printable};
use weft_protos::names::LIFECYCLE;

use super::fields::{self, Field};
use crate::answer::Output;
use crate::invoke::returned::embedded;

/// Longest value that is shown whole, in characters.
const LONGEST_CHARS: usize = 1000;
/// Most alternatives among endorsers that are shown.
const MAX_ALTERNATIVES: usize = 6;
/// The entry of a key's metadata with its endorsement policy.
const KEY_POLICY: &str = "VALIDATION_PARAMETER";

/// Lines with a label in their first column.
#[derive(Default)]
struct Lines(String);

impl Lines {
    fn add(&mut self, label: &str, text: &str) {
        self.0.push_str(&format!("{label:<11}{}\n", printable(text)));
    }
}

pub(super) fn outcome(outcome: &Outcome, namespaces: &[NamespaceView]) -> String {
    let mut lines = Lines::default();
    let result = outcome.response.as_ref().map(|response| &response.payload);
    let result = result.filter(|result| !result.is_empty());
    lines.add("result", &result.map_or("none".to_owned(), |result| shown(result)));
    // Every transaction reads the definition of its chaincode.
    for namespace in namespaces.iter().filter(|namespace| namespace.name != LIFECYCLE) {
        add_reads(&mut lines, namespace, &outcome.changes);
    }
    for change in &outcome.changes {
        add_write(&mut lines, change);
        for entry in &change.metadata {
            add_metadata(&mut lines, change, entry);
        }
    }
    if outcome.changes.is_empty() {
        lines.add("writes", "none");
    }
    if let Some(event) = &outcome.event {
        lines.add("event", &format!("{} {}", event.event_name, shown(&event.payload)));
    }
    for policy in &outcome.policies {
        lines.add("policy", &format!("{}: {}", owner(policy), policy.rule));
    }
    add_endorsers(&mut lines, &outcome.endorsers);
    lines.0
}

fn add_reads(lines: &mut Lines, namespace: &NamespaceView, changes: &[Change]) {
    let chaincode = &namespace.name;
    for read in &namespace.reads {
        lines.add("read", &format!("{chaincode} {:?} {}", read.key, at(read.version)));
    }
    for range in &namespace.ranges {
        lines.add("range", &format!("{chaincode} {range}"));
    }
    for collection in &namespace.collections {
        let name = &collection.name;
        for read in &collection.reads {
            let is_written = |change: &&Change| {
                change.chaincode == *chaincode
                    && change.collection == *name
                    && hex(&change.key_hash) == read.key_hash
            };
            let unnamed = || format!("{chaincode}/{name} hash {}", read.key_hash);
            let key = changes.iter().find(is_written).map_or_else(unnamed, key);
            lines.add("read", &format!("{key} {}", at(read.version)));
        }
    }
}

fn at(version: Option<VersionView>) -> String {
    match version {
        Some(VersionView { block, transaction }) => {
            format!("of block {block}, transaction {transaction}")
        }
        None => "is absent".to_owned(),
    }
}

fn add_write(lines: &mut Lines, change: &Change) {
    let (Some(before), Some(after)) = (known(&change.before), known(&change.after)) else { return };
    let label = match (before, after) {
        _ if change.is_purge => "purge",
        (_, Known::IsAbsent(_)) => "delete",
        (Known::IsAbsent(_), _) => "create",
        (Known::IsWithheld(_), _) => "write",
        _ => "update",
    };
    if before == after {
        return lines.add(label, &format!("{}, which changes nothing", key(change)));
    }
    lines.add(label, &key(change));
    let fields = match (before, after) {
        (Known::Plain(before), Known::Plain(after)) => fields::differing(before, after),
        _ => Vec::new(),
    };
    for Field { path, before, after } in &fields {
        for (sign, value) in [('-', before), ('+', after)] {
            if let Some(value) = value {
                lines.add("", &format!("{sign} {path}: {}", shown(value.as_bytes())));
            }
        }
    }
    if fields.is_empty() {
        add_values(lines, before, after, shown);
    }
}

fn add_metadata(lines: &mut Lines, change: &Change, entry: &MetadataChange) {
    let (Some(before), Some(after)) = (known(&entry.before), known(&entry.after)) else { return };
    let name = if entry.name == KEY_POLICY { "its endorsement policy" } else { &entry.name };
    lines.add("metadata", &format!("{}: {name}", key(change)));
    add_values(lines, before, after, |text| cut(&String::from_utf8_lossy(text)));
}

fn add_values(lines: &mut Lines, before: &Known, after: &Known, plain: fn(&[u8]) -> String) {
    for (sign, value) in [('-', before), ('+', after)] {
        let text = match value {
            Known::Plain(value) => plain(value),
            Known::Hash(hash) => format!("hash {}", hex(hash)),
            Known::IsWithheld(_) => "(this user may not read the ledger)".to_owned(),
            Known::IsAbsent(_) => continue,
        };
        lines.add("", &format!("{sign} {text}"));
    }
}

fn add_endorsers(lines: &mut Lines, alternatives: &[Endorsers]) {
    if alternatives.is_empty() {
        lines.add("endorsers", "none can satisfy these policies and read these collections");
    }
    for (index, endorsers) in alternatives.iter().take(MAX_ALTERNATIVES).enumerate() {
        let names: Vec<&str> = endorsers.principals.iter().map(|one| one.name.as_str()).collect();
        let names = names.join(" and ");
        match index {
            0 => lines.add("endorsers", &names),
            _ => lines.add("", &format!("or {names}")),
        }
    }
    let rest = alternatives.len().saturating_sub(MAX_ALTERNATIVES);
    if rest > 0 {
        lines.add("", &format!("or one of {rest} more, which -o json lists"));
    }
}

fn owner(policy: &Policy) -> String {
    let chaincode = &policy.chaincode;
    match policy.collection.as_str() {
        _ if policy.is_of_keys => format!("written keys of {chaincode}"),
        "" => format!("chaincode {chaincode}"),
        collection => format!("collection {chaincode}/{collection}"),
    }
}

fn key(change: &Change) -> String {
    let Change { chaincode, collection, key, key_hash, .. } = change;
    match (collection.is_empty(), key.is_empty()) {
        (true, _) => format!("{chaincode} {key:?}"),
        (false, false) => format!("{chaincode}/{collection} {key:?}"),
        (false, true) => format!("{chaincode}/{collection} hash {}", hex(key_hash)),
    }
}

fn known(value: &Option<Value>) -> Option<&Known> {
    value.as_ref()?.known.as_ref()
}

fn shown(value: &[u8]) -> String {
    cut(&embedded(Output::Text, value))
}

fn cut(text: &str) -> String {
    match text.char_indices().nth(LONGEST_CHARS) {
        Some((end, _)) => format!("{} … (-o json has all of it)", text.split_at(end).0),
        None => text.to_owned(),
    }
}

pub(super) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
