//! Pieces of user-facing sentences.

pub use weft_base::report;

/// A count with its noun: `1 peer`, `3 peers`. For nouns whose plural ends in `s`.
pub fn counted(count: usize, noun: &str) -> String {
    match count {
        1 => format!("1 {noun}"),
        _ => format!("{count} {noun}s"),
    }
}

/// Text of a manifest or of another member, such that it cannot act on a terminal or a viewer.
pub fn escaped(line: &str) -> String {
    let mut escaped = String::with_capacity(line.len());
    for character in line.chars() {
        let moves_text = matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        if character.is_control() || moves_text {
            escaped.extend(character.escape_default());
        } else {
            escaped.push(character);
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::counted;

    #[test]
    fn one_is_not_many() {
        assert_eq!(counted(0, "peer"), "0 peers");
        assert_eq!(counted(1, "peer"), "1 peer");
        assert_eq!(counted(2, "peer"), "2 peers");
    }
}
