//! The outcome of a dry run for programs. It is written by hand, because a JSON library would rewrite
//! the numbers in values.

use serde_json::json;
use weft_client::dryrun::value::Known;
use weft_client::dryrun::{Change, Endorsers, MetadataChange, Outcome, Policy, Value};
use weft_client::inspect::NamespaceView;

use super::text::hex;
use crate::answer::Output;
use crate::invoke::returned::{embedded, escape_controls};

pub(super) fn outcome(outcome: &Outcome, namespaces: &[NamespaceView], output: Output) -> String {
    let result = outcome.response.as_ref().map_or(&[][..], |response| &response.payload);
    let event = outcome.event.iter().map(|event| {
        let name = json!(event.event_name).to_string();
        object(&[("name", name), ("payload", embedded(output, &event.payload))])
    });
    let fields = [
        ("result", embedded(output, result)),
        ("chaincodeVersion", json!(outcome.chaincode_version).to_string()),
        ("reads", list(namespaces.iter().flat_map(reads))),
        ("ranges", list(namespaces.iter().flat_map(ranges))),
        ("writes", list(outcome.changes.iter().map(|change| write(change, output)))),
        ("events", list(event)),
        ("policies", list(outcome.policies.iter().map(policy))),
        ("endorsers", list(outcome.endorsers.iter().map(endorsers))),
    ];
    let text = match output {
        Output::Yaml => fields.map(|(name, value)| format!("{name}: {value}\n")).concat(),
        _ => format!("{}\n", object(&fields)),
    };
    escape_controls(&text)
}

fn reads(namespace: &NamespaceView) -> Vec<String> {
    let chaincode = &namespace.name;
    let public = namespace.reads.iter();
    let public = public
        .map(|read| json!({"chaincode": chaincode, "key": read.key, "version": read.version}));
    let private = namespace.collections.iter().flat_map(|collection| {
        collection.reads.iter().map(|read| {
            json!({
                "chaincode": namespace.name,
                "collection": collection.name,
                "keyHash": read.key_hash,
                "version": read.version,
            })
        })
    });
    public.chain(private).map(|read| read.to_string()).collect()
}

fn ranges(namespace: &NamespaceView) -> impl Iterator<Item = String> {
    namespace.ranges.iter().map(|range| {
        let mut view = json!(range);
        if let Some(fields) = view.as_object_mut() {
            fields.insert("chaincode".to_owned(), json!(namespace.name));
        }
        view.to_string()
    })
}

fn write(change: &Change, output: Output) -> String {
    let texts = [
        ("chaincode", &change.chaincode),
        ("collection", &change.collection),
        ("key", &change.key),
        ("keyHash", &hex(&change.key_hash)),
    ];
    let texts = texts.iter().filter(|(_, text)| !text.is_empty());
    let mut fields: Vec<_> = texts.map(|(name, text)| (*name, json!(text).to_string())).collect();
    fields.extend(values(&change.before, &change.after, output));
    if change.is_purge {
        fields.push(("purged", "true".to_owned()));
    }
    if !change.metadata.is_empty() {
        let entry = |entry: &MetadataChange| {
            let mut fields = vec![("name", json!(entry.name).to_string())];
            fields.extend(values(&entry.before, &entry.after, output));
            object(&fields)
        };
        fields.push(("metadata", list(change.metadata.iter().map(entry))));
    }
    object(&fields)
}

fn values(
    before: &Option<Value>,
    after: &Option<Value>,
    output: Output,
) -> Vec<(&'static str, String)> {
    let field = |(name, value): (&'static str, &Option<Value>)| {
        let text = match value.as_ref()?.known.as_ref()? {
            Known::Plain(value) => object(&[("value", embedded(output, value))]),
            Known::Hash(hash) => json!({"hash": hex(hash)}).to_string(),
            Known::IsWithheld(_) => json!({"withheld": true}).to_string(),
            Known::IsAbsent(_) => "null".to_owned(),
        };
        Some((name, text))
    };
    [("before", before), ("after", after)].into_iter().filter_map(field).collect()
}

fn policy(policy: &Policy) -> String {
    let collection = Some(&policy.collection).filter(|name| !name.is_empty());
    let of = match collection {
        _ if policy.is_of_keys => "keys",
        Some(_) => "collection",
        None => "chaincode",
    };
    json!({"of": of, "chaincode": policy.chaincode, "collection": collection, "rule": policy.rule})
        .to_string()
}

fn endorsers(endorsers: &Endorsers) -> String {
    let each = endorsers.principals.iter();
    list(each.map(|one| json!({"mspId": one.msp_id, "principal": one.name}).to_string()))
}

/// An object of fields whose values are JSON already.
fn object(fields: &[(&str, String)]) -> String {
    let fields: Vec<String> =
        fields.iter().map(|(name, value)| format!("\"{name}\":{value}")).collect();
    format!("{{{}}}", fields.join(","))
}

fn list(items: impl Iterator<Item = String>) -> String {
    format!("[{}]", items.collect::<Vec<_>>().join(","))
}
