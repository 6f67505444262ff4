//! How a ledger's text is shown: indented, compared, and with its invisible characters visible. Pure.

use std::time::Duration;

use serde::Serialize;
use similar::{ChangeTag, TextDiff};
use weft_index::Data;

/// The most of a value that a brief page shows.
const SHOWN_BYTES: usize = 64 * 1024;
const SHOWN_LINES: usize = 200;
/// Deeper levels get no more indentation, which would multiply the size of a value.
const INDENTED_LEVELS: usize = 12;
const CONTEXT_LINES: usize = 4;
const COMPARE_TIMEOUT: Duration = Duration::from_millis(20);

/// Whether a page shortens what is long. Every page can be opened whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Extent {
    Brief,
    Whole,
}

impl Extent {
    /// The limit that holds on such a page.
    pub(super) fn most(self, limit: usize) -> usize {
        if self == Self::Brief { limit } else { usize::MAX }
    }
}

/// A value, or the difference of two.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Listing {
    lines: Vec<Line>,
    is_cut: bool,
    is_binary: bool,
    is_unchanged: bool,
}

#[derive(Serialize)]
struct Line {
    /// `same`, `added`, `removed`, or `skipped` for unchanged lines that are left out.
    kind: &'static str,
    text: String,
}

/// A value by itself.
pub(super) fn listing(value: &Data, extent: Extent) -> Listing {
    let text = text_of(Some(value), extent);
    let lines = text.lines().map(|line| Line { kind: "same", text: line.to_owned() });
    Listing::new(lines.take(extent.most(SHOWN_LINES + 1)).collect(), [None, Some(value)], extent)
}

/// What a write did, if there is something to see. After an unknown value it is the new one alone.
pub(super) fn change(
    [before, after]: [Option<&Data>; 2],
    is_put: bool,
    is_before_unknown: bool,
    extent: Extent,
) -> Option<Listing> {
    match after {
        _ if is_before_unknown => after.map(|after| listing(after, extent)),
        None if is_put || before.is_none() => None,
        _ => Some(difference(before, after, extent)),
    }
}

/// What changed from one value to the next; `None` is no value.
fn difference(before: Option<&Data>, after: Option<&Data>, extent: Extent) -> Listing {
    let [old, new] = [before, after].map(|value| text_of(value, extent));
    if let Some(same) = after.filter(|_| old == new) {
        let is_unchanged = before.is_some_and(|before| raw(before) == raw(same));
        return Listing { is_unchanged, ..listing(same, extent) };
    }
    let compared =
        TextDiff::configure().timeout(COMPARE_TIMEOUT).diff_lines(old.as_str(), new.as_str());
    let mut lines = Vec::new();
    for group in compared.grouped_ops(extent.most(CONTEXT_LINES).min(old.len() + new.len())) {
        if group.first().is_some_and(|first| first.old_range().start > 0) {
            lines.push(Line { kind: "skipped", text: "…".to_owned() });
        }
        lines.extend(group.iter().flat_map(|step| compared.iter_changes(step)).map(|change| {
            Line {
                kind: match change.tag() {
                    ChangeTag::Equal => "same",
                    ChangeTag::Delete => "removed",
                    ChangeTag::Insert => "added",
                },
                text: change.value().trim_end_matches('\n').to_owned(),
            }
        }));
    }
    Listing::new(lines, [before, after], extent)
}

impl Listing {
    fn new(mut lines: Vec<Line>, values: [Option<&Data>; 2], extent: Extent) -> Self {
        let is_cut = lines.len() > extent.most(SHOWN_LINES)
            || values.iter().flatten().any(|value| raw(value).len() > extent.most(SHOWN_BYTES));
        lines.truncate(extent.most(SHOWN_LINES));
        Self {
            lines,
            is_cut,
            is_binary: values.iter().flatten().any(|value| value.text.is_none()),
            is_unchanged: false,
        }
    }
}

/// Whether a value is only there because a key must have one, as that of an index entry.
pub(super) fn is_blank(value: &Data) -> bool {
    value.text.as_deref() == Some("") || value.base64.as_deref() == Some("AA==")
}

/// JSON with a space after each comma and colon, where a line may break.
pub(super) fn one_line(json: &str) -> String {
    let indented = indent(json);
    let lines = indented.lines().map(str::trim_start);
    lines.flat_map(|line| [line, if line.ends_with(',') { " " } else { "" }]).collect()
}

fn raw(value: &Data) -> &str {
    value.text.as_deref().or(value.base64.as_deref()).unwrap_or_default()
}

/// Whole lines, of at most [`SHOWN_BYTES`] before they are indented.
fn text_of(value: Option<&Data>, extent: Extent) -> String {
    let Some(value) = value else { return String::new() };
    let whole = raw(value);
    let end = whole.floor_char_boundary(extent.most(SHOWN_BYTES));
    if value.json.is_some() { indent(&whole[..end]) + "\n" } else { format!("{}\n", &whole[..end]) }
}

/// Indents JSON as text, so that numbers keep their digits and members their order.
fn indent(json: &str) -> String {
    let mut indented = String::new();
    let mut depth: usize = 0;
    let mut letters = json.chars();
    let new_line = |text: &mut String, depth: usize| {
        *text += &format!("\n{}", "  ".repeat(depth.min(INDENTED_LEVELS)))
    };
    while let Some(letter) = letters.next() {
        match letter {
            '"' => {
                indented.push(letter);
                while let Some(inner) = letters.next() {
                    indented.push(inner);
                    match inner {
                        '\\' => indented.extend(letters.next()),
                        '"' => break,
                        _ => {}
                    }
                }
            }
            '{' | '[' | ',' => {
                depth += usize::from(letter != ',');
                indented.push(letter);
                new_line(&mut indented, depth);
            }
            '}' | ']' => {
                depth = depth.saturating_sub(1);
                indented.truncate(indented.trim_end().len());
                if !indented.ends_with(['{', '[']) {
                    new_line(&mut indented, depth);
                }
                indented.push(letter);
            }
            ':' => indented += ": ",
            ' ' | '\t' | '\r' | '\n' => {}
            other => indented.push(other),
        }
    }
    indented
}

/// Whether a character is invisible, or changes the direction of the text around it.
pub(super) fn is_hidden(letter: char) -> bool {
    let is_format = matches!(letter, '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}');
    is_format || (letter.is_control() && !matches!(letter, '\n' | '\t'))
}

/// The text with a visible sign for each hidden character.
pub(super) fn visible(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            _ if !is_hidden(letter) => shown.push(letter),
            // Unicode's Control Pictures are in the order of the controls.
            '\0'..' ' => shown.extend(char::from_u32(0x2400 + u32::from(letter))),
            _ => shown += &format!("⟨U+{:04X}⟩", u32::from(letter)),
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compared(before: &str, after: &str) -> Vec<String> {
        let listing = difference(
            Some(&Data::of(before.as_bytes())),
            Some(&Data::of(after.as_bytes())),
            Extent::Brief,
        );
        listing.lines.iter().map(|line| format!("{} {}", line.kind, line.text)).collect()
    }

    #[test]
    fn json_is_compared_by_its_members_with_all_digits() {
        let found = compared(
            r#"{"n":12345678901234567890123, "s":"a\", {","e":[ ]}"#,
            r#"{"n":12345678901234567890124,"s":"a\", {","e":[]}"#,
        );
        let expected = [
            "same {",
            r#"removed   "n": 12345678901234567890123,"#,
            r#"added   "n": 12345678901234567890124,"#,
            r#"same   "s": "a\", {","#,
            r#"same   "e": []"#,
            "same }",
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn a_change_beyond_the_shown_part_is_not_called_unchanged() {
        let long = "é".repeat(SHOWN_BYTES);
        let listing = difference(
            Some(&Data::of(format!("x{long}a").as_bytes())),
            Some(&Data::of(format!("x{long}b").as_bytes())),
            Extent::Brief,
        );
        assert!(listing.is_cut && !listing.is_unchanged);
        let whole = super::listing(&Data::of(format!("x{long}b").as_bytes()), Extent::Whole);
        assert!(!whole.is_cut && whole.lines[0].text.ends_with('b'));
    }

    #[test]
    fn deep_json_is_not_indented_to_megabytes() {
        let json = format!("{}{}0{}", "[".repeat(120), "0,".repeat(30_000), "]".repeat(120));
        assert!(text_of(Some(&Data::of(json.as_bytes())), Extent::Brief).len() < 1024 * 1024);
    }

    #[test]
    fn a_value_after_an_unknown_one_is_not_shown_as_added() {
        let value = Data::of(b"red");
        let kind = |is_unknown| {
            change([None, Some(&value)], true, is_unknown, Extent::Brief).unwrap().lines[0].kind
        };
        assert_eq!([kind(false), kind(true)], ["added", "same"]);
    }

    #[test]
    fn hidden_characters_get_signs() {
        assert_eq!(visible("a\0b\u{1b}\u{202e}c\n"), "a␀b␛⟨U+202E⟩c\n");
    }
}
