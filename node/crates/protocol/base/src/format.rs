//! Versions of stored and exchanged formats. `docs/reference/formats.md` lists the formats and
//! explains how to change one.
//!
//! A reader finds the version first, passes it to [`Format::check`], and only then parses the rest:
//! data in a newer format must be reported as newer, not as damaged.

mod json;

use std::fmt;

pub use json::{JsonError, Stamped};

/// The version of Weft that this program is part of.
pub const WEFT_VERSION: &str = env!("CARGO_PKG_VERSION");

/// The version of data that states none.
pub const FIRST_VERSION: u64 = 1;

/// The longest version of Weft that a message repeats.
const MAX_WRITER_BYTES: usize = 40;

/// A format, at the version that this program writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Format {
    name: &'static str,
    version: u64,
}

impl Format {
    /// `name` is the subject of messages, such as "the Raft log".
    #[must_use]
    pub const fn new(name: &'static str, version: u64) -> Self {
        Self { name, version }
    }

    /// The version that this program writes, and the newest that it reads.
    #[must_use]
    pub const fn version(self) -> u64 {
        self.version
    }

    /// Accepts this version and all earlier ones, which the caller reads or migrates. `written_by` is
    /// the version of Weft that the data names, if it names one.
    ///
    /// # Errors
    /// [`FormatError`] for a newer version, and for 0.
    pub fn check(self, found: u64, written_by: Option<&str>) -> Result<(), FormatError> {
        if (FIRST_VERSION..=self.version).contains(&found) {
            return Ok(());
        }
        let written_by = written_by.filter(|text| is_weft_version(text)).map(Box::from);
        Err(FormatError(Box::new(Mismatch { format: self, found, written_by })))
    }
}

/// The text comes from a file, and goes to terminals and logs.
fn is_weft_version(text: &str) -> bool {
    text.len() <= MAX_WRITER_BYTES
        && text.starts_with(|first: char| first.is_ascii_digit())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".+-".contains(&byte))
}

/// Data has a format version that this program cannot read. The message says which Weft can.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormatError(Box<Mismatch>);

/// Boxed, because the errors of every store contain it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Mismatch {
    format: Format,
    found: u64,
    written_by: Option<Box<str>>,
}

impl FormatError {
    /// The version that the data states.
    #[must_use]
    pub fn found(&self) -> u64 {
        self.0.found
    }
}

impl fmt::Display for FormatError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Format { name, version } = self.0.format;
        write!(f, "{name} has format version {}, ", self.0.found)?;
        if self.0.found < FIRST_VERSION {
            return f.write_str("which no Weft writes: it is damaged");
        }
        write!(f, "but Weft {WEFT_VERSION} reads only up to version {version}; ")?;
        match self.0.written_by.as_deref() {
            Some(WEFT_VERSION) => {
                write!(f, "use the later build of Weft {WEFT_VERSION} that wrote it")
            }
            Some(writer) => write!(f, "use Weft {writer}, which wrote it, or a later release"),
            None => f.write_str("use the newer Weft that wrote it, or a later release"),
        }
    }
}

impl std::error::Error for FormatError {}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: Format = Format::new("the log", 2);

    fn refusal(found: u64, written_by: Option<&str>) -> String {
        LOG.check(found, written_by).unwrap_err().to_string()
    }

    #[test]
    fn this_version_and_earlier_ones_are_accepted() {
        assert_eq!(LOG.check(1, None), Ok(()));
        assert_eq!(LOG.check(2, Some("99.0.0")), Ok(()));
        assert!(refusal(0, None).ends_with("it is damaged"));
    }

    #[test]
    fn a_newer_version_is_refused_with_the_release_to_use() {
        let expected = format!(
            "the log has format version 3, but Weft {WEFT_VERSION} reads only up to version 2; \
             use Weft 99.1.0-rc.1, which wrote it, or a later release"
        );
        assert_eq!(refusal(3, Some("99.1.0-rc.1")), expected);
        assert!(refusal(3, Some(WEFT_VERSION)).contains("use the later build"));
    }

    #[test]
    fn only_a_version_number_is_repeated() {
        for text in ["", "1.0\nproved", "1.0 or run this", "\u{1b}[2J", &"1".repeat(41)] {
            assert_eq!(refusal(3, Some(text)), refusal(3, None));
        }
    }
}
