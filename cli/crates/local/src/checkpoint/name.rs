//! The name of a checkpoint, which is also that of its directory.

use std::fmt;
use std::str::FromStr;

/// Longest name, bytes.
const MAX_BYTES: usize = 100;

/// A valid name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Name(String);

/// A text is no name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a name begins with a letter or a digit, continues with those, spaces and . _ -, and has at most {MAX_BYTES} bytes"
)]
pub struct NameError;

impl Name {
    /// The name as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for Name {
    type Err = NameError;

    fn from_str(text: &str) -> Result<Self, NameError> {
        let is_allowed = |letter: char| letter.is_alphanumeric() || " ._-".contains(letter);
        let is_valid = text.starts_with(char::is_alphanumeric)
            && text.chars().all(is_allowed)
            && text.len() <= MAX_BYTES;
        if is_valid { Ok(Self(text.to_owned())) } else { Err(NameError) }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stays_in_its_directory_and_on_its_line() {
        for name in ["seeded", "2 assets", "v1.0_before-upgrade", "初始", "größe"] {
            assert_eq!(name.parse::<Name>().unwrap().as_str(), name);
        }
        for text in ["", "..", ".staging", "a/b", "-a", " a", "a\n", "a\u{1b}[2J", &"a".repeat(101)]
        {
            assert_eq!(text.parse::<Name>(), Err(NameError), "{text:?}");
        }
    }
}
