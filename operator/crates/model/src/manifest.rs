//! Reading files into the kinds of [`weft_api`], as `kubectl apply` and an API server read them.
//!
//! [`Reading::add`] goes from bytes to text, to the values of YAML or JSON documents
//! (`documents.rs`), to objects of `weft.dev` (`objects.rs`), which must fit the schemas of their kinds
//! (`schema.rs`), and so to typed specs. What is wrong with objects is collected, each fault with its
//! object and field. Rules that concern several fields or objects are [`crate::validate()`]'s.

use std::collections::BTreeMap;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use weft_api::{
    API_VERSION, ChaincodeSpec, ChannelSpec, LedgerNetworkSpec, OrganizationSpec, patterns,
    schema_of,
};

use crate::problem::{CHAINCODE, CHANNEL, NETWORK, ORGANIZATION, Problem, Problems};

mod documents;
mod error;
mod objects;
mod schema;
mod yaml;

pub use error::ManifestError;
use objects::Sorted;
pub use objects::{LeftOut, Raw};
pub use yaml::flow;

/// An object: its name and what its user wants of it.
#[derive(Clone, Debug, PartialEq)]
pub struct Object<S> {
    /// `metadata.name`.
    pub name: String,
    /// `spec`.
    pub spec: S,
}

/// The objects of a network's files, in their order.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Manifest {
    /// Networks.
    pub networks: Vec<Object<LedgerNetworkSpec>>,
    /// Organizations.
    pub organizations: Vec<Object<OrganizationSpec>>,
    /// Channels.
    pub channels: Vec<Object<ChannelSpec>>,
    /// Chaincodes.
    pub chaincodes: Vec<Object<ChaincodeSpec>>,
}

/// What was read of one file or several.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Reading {
    /// The objects, also those that do not fit the schemas of their kinds, as far as they have the right
    /// types.
    pub manifest: Manifest,
    /// What does not fit the schemas.
    pub problems: Vec<Problem>,
    /// Whether objects are missing in the manifest: their values have wrong types, or another object has
    /// their name.
    pub is_partial: bool,
    /// Objects of other API groups, and of kinds that only a cluster has.
    pub others: Vec<LeftOut>,
    /// The objects of every kind of `weft.dev`, as they are written.
    pub written: Vec<Raw>,
}

impl Reading {
    /// Reads the objects of a file, whose bytes these are.
    ///
    /// # Errors
    /// [`ManifestError`] for a file that is not YAML or JSON, or that has an object of no known kind.
    pub fn add(&mut self, bytes: &[u8]) -> Result<(), ManifestError> {
        let mut sorted = Sorted::default();
        for (index, value) in documents::documents(&weft_yaml::decode(bytes)?)? {
            sorted.add(index, value)?;
        }
        self.others.extend(sorted.others);
        self.written.extend(sorted.ours.iter().cloned());
        let mut schemas = BTreeMap::new();
        for raw in sorted.ours.into_iter().filter(Raw::is_of_network) {
            let kind = raw.id.kind;
            let schema = schemas.entry(kind).or_insert_with(|| object_schema(kind));
            let (manifest, problems) = (&mut self.manifest, &mut self.problems);
            let is_whole = match kind {
                NETWORK => take(raw, schema, &mut manifest.networks, problems),
                ORGANIZATION => take(raw, schema, &mut manifest.organizations, problems),
                CHANNEL => take(raw, schema, &mut manifest.channels, problems),
                _ => take(raw, schema, &mut manifest.chaincodes, problems),
            };
            self.is_partial |= !is_whole;
        }
        Ok(())
    }
}

/// Checks an object against the schema of its kind and adds it to the others; whether it could be added.
fn take<S: DeserializeOwned>(
    mut raw: Raw,
    schema: &Value,
    into: &mut Vec<Object<S>>,
    problems: &mut Vec<Problem>,
) -> bool {
    let mut faults = Vec::new();
    schema::fit(schema, &mut raw.value, "", &mut faults);
    let is_known = into.iter().any(|other| other.name == raw.id.name);
    if is_known {
        faults.push(("metadata.name".to_owned(), "is in the manifest twice".to_owned()));
    }
    // The rules would report what follows from a misspelt name, such as a field that is missing.
    if schema::has_unknown_field(&schema["properties"]["spec"], &raw.value["spec"]) {
        raw.value["spec"].take();
    }
    let spec = serde_json::from_value(raw.value["spec"].take());
    let is_whole = spec.is_ok() && !is_known;
    match spec {
        Ok(spec) if !is_known => into.push(Object { name: raw.id.name.clone(), spec }),
        // The faults are more precise.
        Err(error) if faults.is_empty() => faults.push(("spec".to_owned(), error.to_string())),
        _ => {}
    }
    for (field, message) in faults {
        let problem = Problem::new(&raw.id, field, message);
        if !problems.contains(&problem) {
            problems.push(problem);
        }
    }
    is_whole
}

/// The schema of a whole object. Other metadata than this is the API server's.
fn object_schema(kind: &str) -> Value {
    let spec = match kind {
        NETWORK => schema_of::<LedgerNetworkSpec>(),
        ORGANIZATION => schema_of::<OrganizationSpec>(),
        CHANNEL => schema_of::<ChannelSpec>(),
        _ => schema_of::<ChaincodeSpec>(),
    };
    let text = json!({"type": "string"});
    let label = json!({"type": "string", "pattern": patterns::LABEL_VALUE, "maxLength": 63});
    json!({
        "type": "object",
        "required": ["metadata", "spec"],
        "properties": {
            "apiVersion": text,
            "kind": text,
            "metadata": {
                "type": "object",
                "required": ["name"],
                "x-kubernetes-preserve-unknown-fields": true,
                "properties": {
                    "name": {"type": "string", "minLength": 1},
                    "namespace": text,
                    "labels": {"type": "object", "additionalProperties": label},
                    "annotations": {"type": "object", "additionalProperties": text},
                },
            },
            "spec": spec,
            "status": {},
        },
    })
}

impl Manifest {
    /// Reads a text whose objects are all as they should be.
    ///
    /// # Errors
    /// [`ManifestError`], with everything that is wrong with the objects.
    pub fn parse(text: &str) -> Result<Manifest, ManifestError> {
        let mut reading = Reading::default();
        reading.add(text.as_bytes())?;
        match reading.problems.is_empty() {
            true => Ok(reading.manifest),
            false => Err(ManifestError::Invalid(Problems(reading.problems))),
        }
    }

    /// The manifest as YAML documents, which [`Manifest::parse`] reads back.
    ///
    /// # Errors
    /// When a spec has no form in JSON.
    pub fn to_yaml(&self) -> Result<String, serde_json::Error> {
        Ok(self.to_objects()?.iter().map(yaml::document).collect())
    }

    /// The objects with their defaults, as JSON. Of their metadata they have only the name.
    ///
    /// # Errors
    /// When a spec has no form in JSON.
    pub fn to_objects(&self) -> Result<Vec<Value>, serde_json::Error> {
        let mut all = Vec::new();
        append(&mut all, NETWORK, &self.networks)?;
        append(&mut all, ORGANIZATION, &self.organizations)?;
        append(&mut all, CHANNEL, &self.channels)?;
        append(&mut all, CHAINCODE, &self.chaincodes)?;
        Ok(all)
    }
}

/// A value as a YAML document, which begins with a line `---`.
pub fn to_document(value: &Value) -> String {
    yaml::document(value)
}

fn append<S: Serialize>(
    all: &mut Vec<Value>,
    kind: &str,
    objects: &[Object<S>],
) -> Result<(), serde_json::Error> {
    for Object { name, spec } in objects {
        let spec = serde_json::to_value(spec)?;
        let metadata = json!({ "name": name });
        all.push(
            json!({"apiVersion": API_VERSION, "kind": kind, "metadata": metadata, "spec": spec}),
        );
    }
    Ok(())
}

#[cfg(test)]
#[path = "manifest/tests.rs"]
mod tests;
