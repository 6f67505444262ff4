//! Gives every anchor a name of its own.
//!
//! An alias means the latest anchor of its name. `serde_yaml` numbers an anchor by the count of the
//! names before it, so after a repeated name two anchors share a number, and aliases get the value
//! of the wrong one. With unique names it is right. `granit-parser` finds the anchors and aliases
//! among strings and comments.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use granit_parser::{ErrorKind, ScanError, Scanner, StrInput, TokenType};

use crate::{MAX_VALUES, YamlError, limits};

/// An anchor or an alias.
struct Mention {
    is_anchor: bool,
    /// The place of its name in the text.
    name: Range<usize>,
}

/// The text with the same meaning, and no anchor's name twice.
pub(crate) fn with_unique_names(text: String) -> Result<String, YamlError> {
    let mut document = 1;
    let mentions = scan(&text, &mut document);
    let mut anchors = HashSet::new();
    let may_repeat = !names_after(&text, '&').all(|name| anchors.insert(name));
    let malformed = |reason| YamlError::Malformed { document, reason };
    match mentions {
        Err(Stop::Limit(reason)) => Err(malformed(reason)),
        // `serde_yaml` takes some texts that the standard does not, and is right about them.
        _ if !may_repeat => Ok(text),
        Ok(mentions) => Ok(rename(&text, &mentions)),
        Err(Stop::Syntax(error)) => {
            limits::measure(&text)?;
            let line = error.marker().line();
            let why = "a file that repeats an anchor's name must be strict YAML";
            Err(malformed(format!("{} at line {line}: {why}", error.info())))
        }
    }
}

/// Why a scan did not reach the end.
enum Stop {
    Limit(String),
    Syntax(ScanError),
}

/// Also refuses what is plainly above the limits, because `serde_yaml` holds a whole document in
/// memory before its values can be counted.
fn scan(text: &str, document: &mut usize) -> Result<Vec<Mention>, Stop> {
    let mut mentions = Vec::new();
    let mut values = 0;
    let options = granit_parser::options! { emit_comments: false };
    for token in Scanner::with_options(StrInput::new(text), options) {
        let (span, kind) = token.map_err(stop)?.into_parts();
        match kind {
            TokenType::DocumentStart { .. } => *document += usize::from(values > 0),
            TokenType::Anchor { .. } | TokenType::Alias { .. } => {
                let is_anchor = matches!(kind, TokenType::Anchor { .. });
                let start = span.start.byte_offset().unwrap_or_default() + 1;
                let name = start..start + name_at(text, start).len();
                mentions.push(Mention { is_anchor, name });
                values += usize::from(!is_anchor);
            }
            TokenType::Scalar { .. }
            | TokenType::FlowSequenceStart { .. }
            | TokenType::FlowMappingStart { .. } => {
                values += 1;
            }
            _ => {}
        }
        if values > MAX_VALUES {
            let line = span.start.line();
            return Err(Stop::Limit(format!("{} at line {line}", limits::too_many_values())));
        }
    }
    Ok(mentions)
}

fn stop(error: ScanError) -> Stop {
    match error.kind() {
        ErrorKind::RecursionLimitExceeded => {
            Stop::Limit(format!("{} at line {}", limits::too_deep(), error.marker().line()))
        }
        _ => Stop::Syntax(error),
    }
}

/// The name at a place, of the characters that `serde_yaml` and Go's reader take for one.
fn name_at(text: &str, start: usize) -> &str {
    let rest = text.get(start..).unwrap_or_default();
    let is_end = |c: char| !c.is_ascii_alphanumeric() && !matches!(c, '_' | '-');
    rest.split(is_end).next().unwrap_or_default()
}

/// The names of all anchors (`&`) or aliases (`*`), and what looks like one in a string or comment.
fn names_after(text: &str, sign: char) -> impl Iterator<Item = &str> {
    let is_in_word = |at: usize| text[..at].ends_with(char::is_alphanumeric);
    let places = text.match_indices(sign).map(|(at, _)| at).filter(move |at| !is_in_word(*at));
    places.map(|at| name_at(text, at + 1)).filter(|name| !name.is_empty())
}

/// Replaces repeated names by numbers, as wide as the name if possible, so that columns stay.
fn rename(text: &str, mentions: &[Mention]) -> String {
    let used: HashSet<&str> = names_after(text, '&').chain(names_after(text, '*')).collect();
    let mut latest: HashMap<&str, String> = HashMap::new();
    let mut number = 0usize;
    let mut unused = |width: usize| loop {
        number += 1;
        let name = format!("{number:0width$}", width = width.min(64));
        if !used.contains(name.as_str()) {
            break name;
        }
    };
    let mut renamed = String::with_capacity(text.len());
    let mut copied = 0;
    for mention in mentions.iter().filter(|mention| !mention.name.is_empty()) {
        let name = &text[mention.name.clone()];
        if mention.is_anchor {
            let own = if latest.contains_key(name) { unused(name.len()) } else { name.to_owned() };
            latest.insert(name, own);
        }
        renamed.push_str(&text[copied..mention.name.start]);
        renamed.push_str(latest.get(name).map_or(name, String::as_str));
        copied = mention.name.end;
    }
    renamed + &text[copied..]
}
