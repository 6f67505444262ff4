//! A registered identity.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::affiliation::Affiliation;
use crate::secret::SecretHash;

/// A statement about an identity. Those that begin with `hf.` are rights at the CA.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Attribute {
    pub name: String,
    pub value: String,
    /// Whether certificates state it without being asked to.
    pub ecert: bool,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Identity {
    /// The enrollment id: the common name of its certificates.
    pub id: String,
    /// Its type, such as `client`: an organizational unit of its certificates.
    pub kind: String,
    pub affiliation: Affiliation,
    pub attributes: Vec<Attribute>,
    pub secret: SecretHash,
    /// -1 is no limit.
    pub max_enrollments: i64,
    pub standing: Standing,
}

/// What has happened to an identity since it was registered.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Standing {
    pub enrollments: i64,
    /// Wrong secrets in a row.
    pub failures: u32,
    /// Seconds since 1970.
    pub locked_until: i64,
    pub revoked: bool,
}

impl Identity {
    /// Empty if it has no such attribute.
    pub(crate) fn value(&self, name: &str) -> &str {
        self.attributes.iter().find(|one| one.name == name).map_or("", |one| &one.value)
    }

    /// Sets an attribute; an empty value removes it.
    pub(crate) fn set(&mut self, attribute: Attribute) {
        self.attributes.retain(|one| one.name != attribute.name);
        self.attributes.extend(Some(attribute).filter(|one| !one.value.is_empty()));
    }

    /// Its attributes, and the three that follow from its other fields.
    pub(crate) fn all_attributes(&self) -> Vec<Attribute> {
        let fixed = [
            ("hf.EnrollmentID", &*self.id),
            ("hf.Type", &self.kind),
            ("hf.Affiliation", self.affiliation.as_str()),
        ];
        let fixed = fixed.map(|(name, value)| Attribute {
            name: name.into(),
            value: value.into(),
            ecert: true,
        });
        [&self.attributes[..], &fixed].concat()
    }

    /// As the API shows it.
    pub(crate) fn view(&self) -> Value {
        json!({
            "id": self.id,
            "type": self.kind,
            "affiliation": self.affiliation,
            "attrs": self.all_attributes(),
            "max_enrollments": self.max_enrollments,
        })
    }
}
