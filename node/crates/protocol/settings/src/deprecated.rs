//! Settings that a release had and that no new file needs. They stay fields of their types, so that
//! the files, variables and manifests of that release keep working.

use std::fmt;

use serde::Serialize;

/// A setting that is accepted with a warning.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Deprecated {
    /// Path of the field, such as `ledger.queryPageSize`.
    pub path: &'static str,
    /// What the setting still does, and what replaces it.
    pub advice: &'static str,
}

/// The field of each is an `Option` that is written only when it is set.
pub(crate) const DEPRECATED: [Deprecated; 2] = [
    Deprecated {
        path: "chaincode.requireClientCert",
        advice: "contracts that register need a certificate for their package, unless \
                 chaincode.development is on; only then does true have an effect",
    },
    Deprecated {
        path: "ledger.queryPageSize",
        advice: "it has no effect; contracts get results in batches of 100, as from Fabric's peers",
    },
];

/// The deprecated settings that have a value in `settings`, from the file or from a variable.
pub fn deprecated_in<T: Serialize>(settings: &T) -> Vec<Deprecated> {
    let document = serde_yaml::to_value(settings).unwrap_or_default();
    let is_set = |setting: &Deprecated| {
        setting.path.split('.').try_fold(&document, |section, key| section.get(key)).is_some()
    };
    DEPRECATED.into_iter().filter(is_set).collect()
}

impl fmt::Display for Deprecated {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the setting {} is deprecated: {}", self.path, self.advice)
    }
}
