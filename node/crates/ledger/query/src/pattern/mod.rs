//! `$regex`. CouchDB runs PCRE on the bytes of a string, and takes each byte for a character of
//! Latin-1: `^.$` does not match `é`.
//!
//! Most patterns run in linear time. Those that need backtracking, such as look-ahead, have limits
//! of their own.

mod translate;

use std::borrow::Cow;
use std::sync::{Arc, OnceLock};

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
/// Most steps back in one match.
const MAX_BACKTRACKS: usize = 100_000;
/// Largest product of that work and the steps back, each of which can repeat it.
const MAX_BACKTRACKED_WORK: usize = 1_000_000_000;
/// The lengths of strings for which a pattern that backtracks has a limit of its own, bytes.
const LENGTH_CLASSES: [usize; 6] = [1 << 8, 1 << 10, 1 << 12, 1 << 14, 1 << 18, 1 << 25];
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
        let is_one = after_newline.text == usual.text;
        let build = |translation: Translation| {
            Compiled::new(translation).map(Arc::new).map_err(|error| invalid(&reason_of(&error)))
        };
        let compiled = build(usual)?;
        let for_newline = if is_one { Arc::clone(&compiled) } else { build(after_newline)? };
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
    translation: Translation,
    /// The library fixes the limit of steps back when it compiles, so there is a regex for each of
    /// [`LENGTH_CLASSES`] that is met. A pattern that does not backtrack needs only the first.
    by_class: [OnceLock<Regex>; LENGTH_CLASSES.len()],
}

impl Compiled {
    fn new(translation: Translation) -> Result<Self, fancy_regex::Error> {
        let compiled = Self { translation, by_class: Default::default() };
        compiled.regex(0)?;
        Ok(compiled)
    }

    fn class_of(&self, text: &str) -> usize {
        let longer = LENGTH_CLASSES.iter().position(|length| text.len() <= *length);
        if self.translation.backtracks { longer.unwrap_or(LENGTH_CLASSES.len() - 1) } else { 0 }
    }

    fn max_backtracks(&self, class: usize) -> usize {
        let work = self.translation.size.max(1).saturating_mul(LENGTH_CLASSES[class]);
        (MAX_BACKTRACKED_WORK / work).min(MAX_BACKTRACKS)
    }

    fn regex(&self, class: usize) -> Result<&Regex, fancy_regex::Error> {
        if let Some(regex) = self.by_class[class].get() {
            return Ok(regex);
        }
        let regex = RegexBuilder::new(&self.translation.text)
            .backtrack_limit(self.max_backtracks(class))
            .delegate_dfa_size_limit(CACHE_BYTES)
            .build()?;
        Ok(self.by_class[class].get_or_init(|| regex))
    }
}

impl Pattern {
    pub(crate) fn is_match(&self, text: &str, meter: &Meter<'_>) -> Result<bool, QueryError> {
        let compiled = if text.ends_with('\n') { &self.for_newline } else { &self.compiled };
        let work = compiled.translation.size.saturating_mul(text.len());
        if work > MAX_WORK {
            let what = "the size of a regular expression times the bytes of a string";
            return Err(QueryError::Limit { what, limit: MAX_WORK });
        }
        meter.spend(work / 16)?;
        if compiled.translation.backtracks {
            meter.look()?;
        }
        let latin1: Cow<'_, str> = match text.is_ascii() {
            true => Cow::Borrowed(text),
            false => Cow::Owned(text.bytes().map(char::from).collect()),
        };
        let class = compiled.class_of(text);
        let found = compiled.regex(class).and_then(|regex| regex.is_match::<str>(&latin1));
        found.map_err(|_| QueryError::Limit {
            what: "the number of steps back of a regular expression on a string of this length",
            limit: compiled.max_backtracks(class),
        })
    }
}
