//! The form in which a ledger's text is stored. PostgreSQL has no U+0000 in text, which separates the
//! parts of a composite key, and no index entry above 2,704 bytes.
//!
//! U+0000 becomes U+0001 U+0001, and U+0001 becomes U+0001 U+0002. That keeps order and prefixes.

/// The longest stored key or name, bytes. An index entry has up to three of them.
const MAX_BYTES: usize = 640;
/// What is kept of a longer one, before its hash.
const KEPT_BYTES: usize = MAX_BYTES - 2 - 64;
/// Stands between the kept part and the hash, and in no escaped text.
const SHORTENED: &str = "\u{1}\u{3}";

/// Text without U+0000, of any length.
pub(crate) fn escape(text: &str) -> String {
    if !text.bytes().any(|byte| byte <= 1) {
        return text.to_owned();
    }
    text.replace('\u{1}', "\u{1}\u{2}").replace('\0', "\u{1}\u{1}")
}

/// The inverse of [`escape`]. Shortened text ends in an ellipsis.
pub(crate) fn restore(stored: String) -> String {
    if !stored.contains('\u{1}') {
        return stored;
    }
    let mut text = String::with_capacity(stored.len());
    let mut letters = stored.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '\u{1}' => match letters.next() {
                Some('\u{1}') => text.push('\0'),
                Some('\u{2}') => text.push('\u{1}'),
                _ => return text + "…",
            },
            other => text.push(other),
        }
    }
    text
}

/// Escaped text that fits an index: a long one is its beginning and its hash.
pub(crate) fn bounded(text: &str) -> String {
    let escaped = escape(text);
    if escaped.len() <= MAX_BYTES {
        return escaped;
    }
    format!("{}{SHORTENED}{}", prefix(text), weft_crypto::sha256(text.as_bytes()))
}

/// The whole escaped text, if [`bounded`] shortens it.
pub(crate) fn overflow(text: &str) -> Option<String> {
    (escaped_len(text) > MAX_BYTES).then(|| escape(text))
}

/// What the bounded form of every text with this beginning starts with.
pub(crate) fn prefix(text: &str) -> String {
    let mut room = KEPT_BYTES;
    let fits = |letter: &char| {
        let left = room.checked_sub(escaped_len(letter.encode_utf8(&mut [0; 4])));
        room = left.unwrap_or_default();
        left.is_some()
    };
    escape(&text.chars().take_while(fits).collect::<String>())
}

/// The least text above all that start with `prefix`; `None` if there is none.
pub(crate) fn after_prefix(prefix: &str) -> Option<String> {
    let mut end = prefix.to_owned();
    while let Some(last) = end.pop() {
        if let Some(next) = (last..=char::MAX).nth(1) {
            end.push(next);
            return Some(end);
        }
    }
    None
}

fn escaped_len(text: &str) -> usize {
    text.len() + text.bytes().filter(|byte| *byte <= 1).count()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const TEXT: &str = "[\\x00-\\x04a\u{d7ff}\u{10ffff}]{0,6}";

    proptest! {
        #[test]
        fn escaping_is_undone_and_keeps_order(a in TEXT, b in TEXT) {
            prop_assert!(!escape(&a).contains('\0'));
            prop_assert_eq!(restore(escape(&a)), a.clone());
            prop_assert_eq!(escape(&a).cmp(&escape(&b)), a.cmp(&b));
        }

        #[test]
        fn a_prefix_is_a_range(start in TEXT, text in TEXT) {
            let stored = bounded(&text);
            let is_below_end = after_prefix(&prefix(&start)).is_none_or(|end| stored < end);
            prop_assert_eq!(prefix(&start) <= stored && is_below_end, text.starts_with(&start));
        }
    }

    #[test]
    fn long_texts_fit_and_stay_apart() {
        let long = "\0世".repeat(400);
        let other = format!("{long}x");
        assert!(bounded(&long).len() <= MAX_BYTES);
        assert_ne!(bounded(&long), bounded(&other));
        assert!(bounded(&other).starts_with(&prefix(&long)));
        assert_eq!(overflow(&long).map(restore), Some(long.clone()));
        assert!(restore(bounded(&long)).ends_with('…'));
        assert_eq!(overflow("short"), None);
    }
}
