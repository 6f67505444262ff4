//! `$regex`. CouchDB runs PCRE on the bytes of a string, and takes each byte for a character of
//! Latin-1: `^.$` does not match `é`.
//!
//! Most patterns run in linear time. Those that need backtracking, such as look-ahead, have limits
//! of their own.

mod translate;

use std::borrow::Cow;
use std::sync::Arc;

use fancy_regex::{Regex, RegexBuilder};

use self::translate::{Ending, Translation, translate};
use crate::error::{QueryError, quoted};
use crate::limits::Meter;

/// Largest size of all patterns of a selector: their characters, with counted repetitions written
/// out. It bounds their memory.
const MAX_SIZE: usize = 20_000;
/// What each pattern counts beside its characters.
const BASE_SIZE: usize = 100;
/// Largest product of a pattern's size and a string's bytes. It bounds the time of one match.
const MAX_WORK: usize = 250_000_000;
/// Longest string for a pattern that backtracks, bytes.
const MAX_BACKTRACKED_BYTES: usize = 64 * 1024;
/// Most steps back in one match.
const MAX_BACKTRACKS: usize = 100_000;
/// Largest cache of states for one pattern, bytes.
const CACHE_BYTES: usize = 256 * 1024;

/// Compiles the patterns of one selector, within their common limit.
#[derive(Default)]
pub(crate) struct Patterns {
    size: usize,
}

impl Patterns {
    pub(crate) fn compile(&mut self, source: &str) -> Result<Pattern, QueryError> {
        let invalid = |reason: &str| {
            QueryError::invalid(
                "bad_arg",
                format!("$regex {} is invalid: {reason}", quoted(source)),
            )
        };
        let usual = translate(source, Ending::Other).map_err(invalid)?;
        let after_newline = translate(source, Ending::Newline).map_err(invalid)?;
        self.size = self.size.saturating_add(usual.size).saturating_add(BASE_SIZE);
        if self.size > MAX_SIZE {
            let what = "the size of the regular expressions, with repetitions written out,";
            return Err(QueryError::Limit { what, limit: MAX_SIZE });
        }
        let build = |translation: &Translation| {
            Compiled::new(translation).map(Arc::new).map_err(|error| invalid(&reason_of(&error)))
        };
        let compiled = build(&usual)?;
        let for_newline = match after_newline.text == usual.text {
            true => Arc::clone(&compiled),
            false => build(&after_newline)?,
        };
        Ok(Pattern { compiled, for_newline })
    }
}

/// The library's reason without its position, which is one in the translation.
fn reason_of(error: &fancy_regex::Error) -> String {
    let reason = match error {
        fancy_regex::Error::ParseError(_, reason) => reason.to_string(),
        other => other.to_string(),
    };
    quoted(&reason)
}

#[derive(Clone, Debug)]
pub(crate) struct Pattern {
    compiled: Arc<Compiled>,
    /// For strings that end with a newline, before which `$` matches too. That takes look-ahead,
    /// which other strings are spared.
    for_newline: Arc<Compiled>,
}

#[derive(Debug)]
struct Compiled {
    regex: Regex,
    size: usize,
    backtracks: bool,
}

impl Compiled {
    fn new(translation: &Translation) -> Result<Self, fancy_regex::Error> {
        let regex = RegexBuilder::new(&translation.text)
            .backtrack_limit(MAX_BACKTRACKS)
            .delegate_dfa_size_limit(CACHE_BYTES)
            .max_prog_size(10 * MAX_SIZE)
            .build()?;
        Ok(Self { regex, size: translation.size, backtracks: translation.backtracks })
    }
}

impl Pattern {
    pub(crate) fn is_match(&self, text: &str, meter: &Meter<'_>) -> Result<bool, QueryError> {
        let compiled = if text.ends_with('\n') { &self.for_newline } else { &self.compiled };
        let work = compiled.size.saturating_mul(text.len());
        if work > MAX_WORK {
            let what = "the size of a regular expression times the bytes of a string";
            return Err(QueryError::Limit { what, limit: MAX_WORK });
        }
        if compiled.backtracks && text.len() > MAX_BACKTRACKED_BYTES {
            let what = "the length in bytes of a string for a regular expression that backtracks";
            return Err(QueryError::Limit { what, limit: MAX_BACKTRACKED_BYTES });
        }
        meter.spend(if compiled.backtracks { MAX_BACKTRACKS } else { work / 16 })?;
        let latin1: Cow<'_, str> = match text.is_ascii() {
            true => Cow::Borrowed(text),
            false => Cow::Owned(text.bytes().map(char::from).collect()),
        };
        compiled.regex.is_match::<str>(&latin1).map_err(|_| QueryError::Limit {
            what: "the number of steps back of a regular expression",
            limit: MAX_BACKTRACKS,
        })
    }
}
