//! What packages of other types than a service contain: source code, or the name of an image.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The language of a source package.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Language {
    /// The type `golang`.
    Go,
    /// The type `node`: JavaScript and TypeScript.
    Node,
    /// The type `java`.
    Java,
}

impl Language {
    /// All languages.
    pub const ALL: [Self; 3] = [Self::Go, Self::Node, Self::Java];

    /// The type of its packages.
    #[must_use]
    pub fn kind(self) -> &'static str {
        match self {
            Self::Go => "golang",
            Self::Node => "node",
            Self::Java => "java",
        }
    }

    /// The language of a package's type, which has any case.
    #[must_use]
    pub fn from_kind(kind: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|language| language.kind().eq_ignore_ascii_case(kind))
    }
}

impl fmt::Display for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// `image.json` of a package of the type `k8s` (fabric-builder-k8s:
/// chaincode-package.md).
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Image {
    /// The image's repository.
    pub name: String,
    /// Its digest, such as `sha256:…`.
    pub digest: String,
}

impl Image {
    pub(crate) fn is_valid(&self) -> bool {
        let in_name = |byte: u8| byte.is_ascii_alphanumeric() || b"._-/:[]".contains(&byte);
        let has_name = (1..=255).contains(&self.name.len()) && self.name.bytes().all(in_name);
        let has_digest = self.digest.split_once(':').is_some_and(|(algorithm, digits)| {
            matches!((algorithm, digits.len()), ("sha256", 64) | ("sha512", 128))
                && digits.bytes().all(|byte| byte.is_ascii_hexdigit())
        });
        has_name && has_digest
    }
}

impl fmt::Display for Image {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.name, self.digest)
    }
}
