//! From values to objects of `weft.dev`: lists are taken apart, and what belongs to other API groups is
//! left to `kubectl`.

use std::fmt;

use serde_json::Value;
use weft_api::{API_VERSION, GROUP};

use super::error::ManifestError;
use super::schema;
use crate::problem::{CHAINCODE, CHANNEL, NETWORK, ORGANIZATION, ObjectId, Problem};

/// Kinds that are no part of a network, and mean nothing without a cluster.
const OF_CLUSTERS: [&str; 3] = ["ChannelUpdate", "LedgerBackup", "ScheduledLedgerBackup"];

/// An object of `weft.dev`, unchecked but for what identifies it.
#[derive(Clone, Debug, PartialEq)]
pub struct Raw {
    /// Its kind and name.
    pub id: ObjectId,
    /// The whole object, with its metadata.
    pub value: Value,
}

impl Raw {
    /// Whether a [`Manifest`](super::Manifest) has objects of its kind.
    pub fn is_of_network(&self) -> bool {
        !OF_CLUSTERS.contains(&self.id.kind)
    }

    /// The parts of its spec that do not fit `spec_schema`.
    pub(crate) fn faults(&self, spec_schema: &Value) -> Vec<Problem> {
        let mut faults = Vec::new();
        schema::fit(spec_schema, &mut self.value["spec"].clone(), "spec", &mut faults);
        faults.into_iter().map(|(field, message)| Problem::new(&self.id, field, message)).collect()
    }
}

/// An object that is no part of a network. It is for `kubectl`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeftOut {
    kind: String,
    name: String,
    api_version: String,
}

impl LeftOut {
    /// Whether it is of another API group.
    pub fn is_foreign(&self) -> bool {
        group(&self.api_version) != GROUP
    }
}

impl fmt::Display for LeftOut {
    /// Names the object, and why it is left out.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LeftOut { kind, name, api_version } = self;
        match group(api_version) == GROUP {
            true => write!(f, "{kind} {name:?} applies only in a cluster and is not checked here"),
            false => write!(f, "{kind} {name:?} ({api_version}) is not of {GROUP} and left out"),
        }
    }
}

fn group(api_version: &str) -> &str {
    api_version.split_once('/').map_or("", |(group, _)| group)
}

/// The objects of a document, and those that are left out.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Sorted {
    pub(super) ours: Vec<Raw>,
    /// An object of a kind that only a cluster has is in both lists.
    pub(super) others: Vec<LeftOut>,
}

impl Sorted {
    /// Adds a document, or each element of a list such as `kubectl get -o yaml` writes.
    pub(super) fn add(&mut self, index: usize, mut value: Value) -> Result<(), ManifestError> {
        let text =
            |path| value.pointer(path).and_then(Value::as_str).unwrap_or_default().to_owned();
        let (version, kind) = (text("/apiVersion"), text("/kind"));
        let name = text("/metadata/name");
        if version.is_empty() || kind.is_empty() {
            return Err(ManifestError::Untyped { index });
        }
        if kind.ends_with("List")
            && let Some(Value::Array(items)) = value.get_mut("items").map(Value::take)
        {
            return items.into_iter().try_for_each(|item| self.add(index, item));
        }
        if group(&version) != GROUP {
            self.others.push(LeftOut { kind, name, api_version: version });
        } else if let Some(known) = OF_CLUSTERS.into_iter().find(|known| *known == kind) {
            self.ours.push(Raw { id: ObjectId::new(known, &name), value });
            self.others.push(LeftOut { kind, name, api_version: version });
        } else if version != API_VERSION {
            return Err(ManifestError::Version { index, found: version });
        } else {
            let mut known = [NETWORK, ORGANIZATION, CHANNEL, CHAINCODE].into_iter();
            let Some(kind) = known.find(|known| *known == kind) else {
                return Err(ManifestError::Kind { index, found: kind });
            };
            self.ours.push(Raw { id: ObjectId::new(kind, &name), value });
        }
        Ok(())
    }
}
