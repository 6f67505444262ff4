//! Where a run differs from the ledger, in a form that can be shown.

use serde::{Deserialize, Serialize};

/// Longest name or message that is kept, in characters.
const MAX_TEXT_CHARS: usize = 300;
/// Longest part of a value that is kept.
const EXCERPT_BYTES: usize = 120;
/// What an excerpt has before the first byte that differs.
const LEAD_BYTES: usize = 40;
const CUT: &str = "…";

/// One difference of one transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Difference {
    /// Where it is.
    #[serde(flatten)]
    pub place: Place,
    /// What the ledger has.
    pub recorded: Side,
    /// What the contract did.
    pub replayed: Side,
}

/// A part of what a transaction did.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Place {
    /// Its kind.
    pub part: Part,
    /// The chaincode of a key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chaincode: Option<String>,
    /// The collection of a private key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub collection: Option<String>,
    /// The key, or the hash of a private one in hexadecimal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
}

/// The kinds of things that a transaction does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Part {
    /// The contract refused the call, crashed or did not answer.
    Failure,
    /// The status of the response, with its message.
    Status,
    /// The payload of the response.
    Result,
    /// The event's name.
    EventName,
    /// The event's payload.
    EventPayload,
    /// A key's value; for a private key, the value's hash.
    Write,
    /// A key's metadata, such as its endorsement policy.
    Metadata,
}

/// One side of a difference. A long value is cut to the bytes around the first one that differs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Side {
    /// There is no such write, event or failure.
    Nothing,
    /// The key is deleted.
    Deleted,
    /// The private key is deleted with all its values.
    Purged,
    /// A value that is UTF-8.
    Text(String),
    /// Any other value.
    Hex(String),
}

impl Place {
    /// A part that has no key.
    pub(crate) fn of(part: Part) -> Self {
        Self { part, chaincode: None, collection: None, key: None }
    }
}

impl Side {
    /// The part of `value` in which it begins to differ from `other`.
    pub(crate) fn excerpt(value: &[u8], other: &[u8]) -> Self {
        let common = value.iter().zip(other).take_while(|(own, theirs)| own == theirs).count();
        let is_short = value.len().max(other.len()) <= EXCERPT_BYTES;
        let start = if is_short { 0 } else { common.saturating_sub(LEAD_BYTES) };
        let end = value.len().min(start + EXCERPT_BYTES);
        let marked = |part: &str| {
            let before = if start > 0 { CUT } else { "" };
            let after = if end < value.len() { CUT } else { "" };
            format!("{before}{part}{after}")
        };
        let Ok(text) = std::str::from_utf8(value) else {
            return Self::Hex(marked(&hex::encode(&value[start..end])));
        };
        let inside = text.char_indices().filter(|(at, _)| (start..end).contains(at));
        Self::Text(marked(&String::from_iter(inside.map(|(_, character)| character))))
    }
}

/// A name or a message within [`MAX_TEXT_CHARS`].
pub(crate) fn shortened(text: &str) -> String {
    match text.char_indices().nth(MAX_TEXT_CHARS) {
        Some((end, _)) => format!("{}{CUT}", &text[..end]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_excerpt_shows_the_first_difference() {
        assert_eq!(Side::excerpt(b"10.01", b"10.02"), Side::Text("10.01".to_owned()));
        assert_eq!(Side::excerpt(&[0xff, 1], b""), Side::Hex("ff01".to_owned()));

        let with = |middle: &str| format!("{0}{middle}{0}", "ä".repeat(500));
        let Side::Text(shown) = Side::excerpt(with("1").as_bytes(), with("2").as_bytes()) else {
            panic!("it is text")
        };
        assert_eq!(shown, format!("…{}1{}…", "ä".repeat(20), "ä".repeat(40)));
    }

    #[test]
    fn a_value_that_only_ends_earlier_shows_its_end() {
        let long = "a".repeat(300);
        let shown = Side::excerpt(&long.as_bytes()[..200], long.as_bytes());
        assert_eq!(shown, Side::Text(format!("…{}", "a".repeat(LEAD_BYTES))));
    }
}
