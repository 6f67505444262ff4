//! Finds the files that a profile names.

use std::path::{Path, PathBuf};

use weft_profile::{KeyPair, Pem};

use super::KeySource;
use super::fault::Fault;
use crate::files;

/// What the meaning of a path depends on.
pub(super) struct Surroundings<'a> {
    /// The profile's directory.
    pub directory: &'a Path,
    /// The SDKs start relative paths here.
    pub working_directory: &'a Path,
    pub variable: &'a dyn Fn(&str) -> Option<String>,
}

impl Surroundings<'_> {
    pub(super) fn text(&self, source: &Pem) -> Result<String, Fault> {
        if source.pem.is_empty() {
            return Ok(files::text(&self.find(&source.path)?)?);
        }
        Ok(unescaped(&source.pem))
    }

    /// A key's file is read later: it may need a password, or name a token.
    pub(super) fn pair(&self, pair: &KeyPair) -> Result<(String, KeySource), Fault> {
        let key = match pair.key.pem.as_str() {
            "" => KeySource::File(self.find(&pair.key.path)?),
            text => KeySource::Pem(unescaped(text)),
        };
        Ok((self.text(&pair.cert)?, key))
    }

    fn find(&self, written: &str) -> Result<PathBuf, Fault> {
        let (path, unset) = self.expand(written);
        let places = [self.directory, self.working_directory].map(|start| start.join(&path));
        match (places.into_iter().find(|place| place.exists()), unset) {
            (Some(found), _) => Ok(found),
            (None, Some(variable)) => Err(Fault::Variable { path: written.to_owned(), variable }),
            (None, None) if path.is_relative() => Err(Fault::NoFile(path)),
            (None, None) => Ok(path),
        }
    }

    /// Replaces each `${NAME}`. As in the Go SDK, one that is not set stays; the first is returned.
    fn expand(&self, written: &str) -> (PathBuf, Option<String>) {
        let mut parts = written.split("${");
        let mut path = parts.next().unwrap_or_default().to_owned();
        let mut unset = None;
        for part in parts {
            let reference = part.split_once('}');
            match reference.and_then(|(name, rest)| Some((self.value(name)?, rest))) {
                Some((value, rest)) => path.extend([value.as_str(), rest]),
                None => {
                    unset = unset.or(reference.map(|(name, _)| name.to_owned()));
                    path.extend(["${", part]);
                }
            }
        }
        (path.into(), unset)
    }

    /// `GOPATH` is the first directory of Go's list, which has a default.
    fn value(&self, name: &str) -> Option<String> {
        let value = (self.variable)(name);
        if name != "GOPATH" {
            return value;
        }
        match value.filter(|list| !list.is_empty()) {
            Some(list) => list.split(':').next().map(str::to_owned),
            None => Some(format!("{}/go", (self.variable)("HOME")?)),
        }
    }
}

/// Scripts that paste PEM into a template may leave `\n` as two characters, which PEM never has.
fn unescaped(text: &str) -> String {
    text.replace("\\r", "").replace("\\n", "\n")
}
