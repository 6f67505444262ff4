//! Affiliations: the tree of an organization's parts, such as `org1.department1`.

use serde::{Deserialize, Serialize};
use weft_msp::NodeRole;

use crate::error::Refusal;
use crate::request::check_name;

const MAX_DEPTH: usize = 8;

/// A path in the tree; the root by default. Its parts become organizational units of certificates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Affiliation(String);

impl Affiliation {
    /// `.` is the root too.
    pub(crate) fn parse(text: &str) -> Result<Self, Refusal> {
        if matches!(text, "" | ".") {
            return Ok(Self::default());
        }
        for (depth, part) in text.split('.').enumerate() {
            check_name("each part of an affiliation", part)?;
            if depth == MAX_DEPTH {
                return Err(Refusal::Malformed(format!(
                    "an affiliation has {MAX_DEPTH} parts at most"
                )));
            }
            if NodeRole::ALL.iter().any(|role| role.as_str() == part) {
                return Err(Refusal::Malformed(format!(
                    "an affiliation '{part}' would give its members that role"
                )));
            }
        }
        Ok(Self(text.to_owned()))
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    pub(crate) fn parts(&self) -> impl Iterator<Item = &str> {
        self.0.split_terminator('.')
    }

    /// Whether `other` is this one or below it.
    pub(crate) fn contains(&self, other: &Self) -> bool {
        let mut others = other.parts();
        self.parts().all(|part| others.next() == Some(part))
    }

    /// `None` for the root.
    pub(crate) fn parent(&self) -> Option<Self> {
        let (parent, _) = self.0.rsplit_once('.').unwrap_or_default();
        (!self.0.is_empty()).then(|| Self(parent.to_owned()))
    }

    /// Its name after `old`, which contains it, has become `new`.
    pub(crate) fn moved(&self, old: &Self, new: &Self) -> Result<Self, Refusal> {
        let parts: Vec<_> = new.parts().chain(self.parts().skip(old.parts().count())).collect();
        Self::parse(&parts.join("."))
    }
}

impl std::fmt::Display for Affiliation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}
