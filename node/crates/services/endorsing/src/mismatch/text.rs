//! Subjects and facts as short text on one line. Keys, values and names are users' text.

use super::facts::{Fact, Key, Subject};

/// Longest key or name, bytes.
const NAME_BYTES: usize = 80;
/// Longest excerpt of a value, bytes.
const VALUE_BYTES: usize = 72;
/// The part of an excerpt before the first byte that differs, bytes.
const CONTEXT_BYTES: usize = 24;
/// The shown part of a hash, bytes.
const HASH_BYTES: usize = 8;

pub(super) fn subject(subject: &Subject) -> String {
    match subject {
        Subject::ChaincodeVersion => "version of the chaincode".to_owned(),
        Subject::Write(written) => format!("write of {}", key(written)),
        Subject::Metadata(written) => format!("metadata of {}", key(written)),
        Subject::Result => "result".to_owned(),
        Subject::Status => "status and message".to_owned(),
        Subject::EventName => "name of the event".to_owned(),
        Subject::EventPayload => "payload of the event".to_owned(),
        Subject::Read(read) => format!("read of {}", key(read)),
        Subject::Found(read) => format!("read of {}, in a range", key(read)),
        Subject::Range { chaincode, start, end } => {
            format!("range from \"{}\" to \"{}\" in {}", name(start), name(end), name(chaincode))
        }
    }
}

fn key(key: &Key) -> String {
    match key {
        Key::Public { chaincode, key } => format!("\"{}\" in {}", name(key), name(chaincode)),
        Key::Private { chaincode, collection, hash } => format!(
            "the private key with hash {} in {}/{}",
            short_hash(hash),
            name(chaincode),
            name(collection)
        ),
    }
}

/// A fact, or its absence. A long value is shown around the byte at `differs_at`.
pub(super) fn fact(subject: &Subject, fact: Option<&Fact>, differs_at: usize) -> String {
    match (fact, subject) {
        (None, Subject::Write(_) | Subject::Metadata(_)) => "(not written)".to_owned(),
        (None, Subject::Read(_) | Subject::Range { .. }) => "(not read)".to_owned(),
        (None, Subject::Found(_)) => "(not found)".to_owned(),
        (None, _) => "(none)".to_owned(),
        (Some(Fact::Value(value)), _) => excerpt(value, differs_at),
        (Some(Fact::Label(label)), _) => name(label),
        (Some(Fact::Hash(hash)), _) => format!("a value with hash {}", short_hash(hash)),
        (Some(Fact::Deleted), _) => "(deleted)".to_owned(),
        (Some(Fact::Purged), _) => "(purged)".to_owned(),
        (Some(Fact::Version(None)), _) => "(absent)".to_owned(),
        (Some(Fact::Version(Some((block, position)))), _) => {
            format!("as of block {block}, transaction {position}")
        }
        (Some(Fact::Range { count, hashes, is_exhausted }), _) => {
            let end = if *is_exhausted { "" } else { ", not read to the end" };
            match hashes.is_empty() {
                true => format!("keys found: {count}{end}"),
                false => format!("too many keys to list{end}"),
            }
        }
    }
}

fn short_hash(hash: &[u8]) -> String {
    format!("{}…", hex::encode(hash.get(..HASH_BYTES).unwrap_or(hash)))
}

fn excerpt(value: &[u8], differs_at: usize) -> String {
    if value.is_empty() {
        return "(empty)".to_owned();
    }
    let is_short = value.len() <= VALUE_BYTES;
    let start = if is_short { 0 } else { differs_at.saturating_sub(CONTEXT_BYTES) };
    let shown = match std::str::from_utf8(value) {
        Ok(text) => {
            let start = (0..=start).rev().find(|at| text.is_char_boundary(*at)).unwrap_or(0);
            escaped(text.get(start..).unwrap_or_default().chars().take(VALUE_BYTES + 1))
        }
        Err(_) => {
            let bytes = value.iter().skip(start).take(VALUE_BYTES + 1);
            bytes.flat_map(|byte| byte.escape_ascii()).map(char::from).collect()
        }
    };
    let before = if start > 0 { "…" } else { "" };
    // Escapes before the difference take room of their own.
    let room =
        VALUE_BYTES + shown.bytes().filter(|byte| *byte == b'\\').count().min(CONTEXT_BYTES) * 3;
    format!("{before}{}", cut(&shown, room))
}

/// A name or a key. A long one keeps its end, where ids and times usually are.
pub(super) fn name(text: &str) -> String {
    let start = escaped(text.chars().take(NAME_BYTES + 1));
    if start.len() <= NAME_BYTES {
        return start;
    }
    let mut end = String::new();
    for letter in text.chars().rev().map(|letter| escaped([letter].into_iter())) {
        if end.len() + letter.len() > NAME_BYTES / 2 {
            break;
        }
        end.insert_str(0, &letter);
    }
    format!("{}{end}", cut(&start, NAME_BYTES / 2))
}

/// Escapes all that could begin a line, move a cursor or reorder text.
fn escaped(letters: impl Iterator<Item = char>) -> String {
    let mut text = String::new();
    for letter in letters {
        match letter {
            '"' | '\'' | '\\' => text.push(letter),
            _ => text.extend(letter.escape_debug()),
        }
    }
    text
}

/// At most so many bytes of a text, and a mark if there are more.
pub(super) fn cut(text: &str, bytes: usize) -> String {
    if text.len() <= bytes {
        return text.to_owned();
    }
    let end = (0..=bytes).rev().find(|at| text.is_char_boundary(*at)).unwrap_or(0);
    format!("{}…", text.get(..end).unwrap_or_default())
}
