//! Labels and ids of packages.

use std::fmt;
use std::str::FromStr;

use weft_crypto::{Digest, Suite};

/// Prefix of the name of a package's contract in its TLS certificate.
const CERTIFICATE_NAME: &str = "weft:chaincode:";
/// Longest label: with its hash it must make a file's name.
const MAX_LABEL: usize = 180;

/// A text that cannot be a package's label.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "invalid label '{0}'. Label must be non-empty, can only consist of alphanumerics, symbols \
     from '.+-_', and can only begin with alphanumerics; at most {MAX_LABEL} characters"
)]
pub struct LabelError(String);

/// A text that is not a package's id.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid package id '{0}': it is a label, a colon and 64 lower-case hexadecimal digits")]
pub struct PackageIdError(String);

/// A package's label: ASCII letters and digits, `.`, `+`, `-`, `_`, the first a letter or digit
/// (Fabric: core/chaincode/persistence/chaincode_package.go LabelRegexp).
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Label(String);

impl Label {
    /// Checks a label.
    ///
    /// # Errors
    /// Fails on an empty or overlong text, or one with other characters.
    pub fn new(label: impl Into<String>) -> Result<Self, LabelError> {
        let label = label.into();
        let starts = label.bytes().next().is_some_and(|b| b.is_ascii_alphanumeric());
        let allowed = |b: u8| b.is_ascii_alphanumeric() || b"_.+-".contains(&b);
        if starts && label.len() <= MAX_LABEL && label.bytes().all(allowed) {
            Ok(Self(label))
        } else {
            Err(LabelError(label.chars().take(MAX_LABEL).collect()))
        }
    }

    /// The label's text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A package's id: `label:hash`. A package belongs to no channel, so its hash is by the suite of
/// the peer's own key.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PackageId {
    label: Label,
    hash: Digest,
}

impl PackageId {
    /// The id of a package of this label and these bytes.
    #[must_use]
    pub fn of(suite: Suite, label: &Label, package: &[u8]) -> Self {
        Self { label: label.clone(), hash: suite.hash(package) }
    }

    /// The label.
    #[must_use]
    pub fn label(&self) -> &Label {
        &self.label
    }

    /// The hash of the package's bytes.
    #[must_use]
    pub fn hash(&self) -> &Digest {
        &self.hash
    }

    /// The name that a TLS certificate of the package's contract has: the URI
    /// `weft:chaincode:LABEL:HASH` among its subject alternative names. A common name is too short
    /// for it: RFC 5280 allows 64 characters, which the hash alone takes.
    #[must_use]
    pub fn certificate_name(&self) -> String {
        format!("{CERTIFICATE_NAME}{self}")
    }

    /// The package id in a URI of a certificate; `None` for URIs of other kinds.
    ///
    /// # Errors
    /// Fails for a URI with our prefix but without a valid package id.
    pub fn from_certificate_name(uri: &str) -> Option<Result<Self, PackageIdError>> {
        uri.strip_prefix(CERTIFICATE_NAME).map(str::parse)
    }

    /// Name of the file that keeps the package (Fabric: persistence.go CCFileName).
    #[must_use]
    pub fn file_name(&self) -> String {
        format!("{}.{}.tar.gz", self.label, self.hash)
    }

    /// Reads the name of a file that keeps a package.
    #[must_use]
    pub fn from_file_name(name: &str) -> Option<Self> {
        let (label, hash) = name.strip_suffix(".tar.gz")?.rsplit_once('.')?;
        format!("{label}:{hash}").parse().ok()
    }
}

impl fmt::Display for PackageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.label, self.hash)
    }
}

impl FromStr for PackageId {
    type Err = PackageIdError;

    fn from_str(text: &str) -> Result<Self, PackageIdError> {
        let fail = || PackageIdError(text.chars().take(MAX_LABEL + 65).collect());
        let (label, digits) = text.split_once(':').ok_or_else(fail)?;
        let label = Label::new(label).map_err(|_| fail())?;
        Ok(Self { label, hash: digits.parse().map_err(|_| fail())? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_package_keeps_its_id() {
        let label = Label::new("asset_1.0").unwrap();
        // printf package | openssl sm3
        let expected = "b6275775a6817758e36bb805e10b0e8598ee59bd1ecc5b0cca31283796c4857e";
        assert_eq!(PackageId::of(Suite::Sm2Sm3, &label, b"package").hash().to_string(), expected);
        let id = PackageId::of(Suite::P256Sha256, &label, b"package");
        // printf package | sha256sum
        let expected = "bc4a71180870f7945155fbb02f4b0a2e3faa2a62d6d31b7039013055ed19869a";
        assert_eq!(id.to_string(), format!("asset_1.0:{expected}"));
        assert_eq!(id.file_name(), format!("asset_1.0.{expected}.tar.gz"));
    }
}
