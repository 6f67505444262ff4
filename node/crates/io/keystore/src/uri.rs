//! The attributes of a key's URI, in the syntax of RFC 7512: `a=1;b=2?c=3&d=4`, percent-encoded.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use percent_encoding::percent_decode_str;

use crate::error::KeystoreError;

/// The attributes that were not taken yet.
pub(crate) struct Uri<'a> {
    attributes: BTreeMap<&'a str, Vec<u8>>,
    folder: &'a Path,
}

impl<'a> Uri<'a> {
    /// Reads what follows the scheme. Relative paths start at `folder`.
    pub(crate) fn parse(text: &'a str, folder: &'a Path) -> Result<Self, KeystoreError> {
        let mut attributes = BTreeMap::new();
        for part in text.split([';', '?', '&']).map(str::trim).filter(|part| !part.is_empty()) {
            let malformed = || KeystoreError::Uri("a part is not NAME=VALUE".to_owned());
            let (name, value) = part.split_once('=').ok_or_else(malformed)?;
            if attributes.insert(name, percent_decode_str(value).collect()).is_some() {
                return Err(KeystoreError::Uri(format!("it has {name} twice")));
            }
        }
        Ok(Self { attributes, folder })
    }

    pub(crate) fn optional(&mut self, name: &str) -> Option<Vec<u8>> {
        self.attributes.remove(name)
    }

    pub(crate) fn text(&mut self, name: &str) -> Result<String, KeystoreError> {
        let text = self.optional(name).and_then(|value| String::from_utf8(value).ok());
        text.ok_or_else(|| KeystoreError::Uri(format!("it needs {name}")))
    }

    pub(crate) fn path(&mut self, name: &str) -> Result<PathBuf, KeystoreError> {
        let text = self.text(name)?;
        Ok(self.folder.join(text.strip_prefix("file:").unwrap_or(&text)))
    }

    /// An attribute that is ignored could lead to another key than the one that is meant.
    pub(crate) fn finish(self) -> Result<(), KeystoreError> {
        match self.attributes.keys().next() {
            Some(name) => Err(KeystoreError::Uri(format!("{name} is not supported"))),
            None => Ok(()),
        }
    }
}
