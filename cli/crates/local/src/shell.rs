//! Paths in the commands that messages suggest.

use std::path::Path;

/// A path as one argument of a shell command, so that the command can be copied.
#[must_use]
pub fn argument(path: &Path) -> String {
    let mut text = path.display().to_string();
    if text.starts_with('-') {
        // It would be taken for a flag.
        text.insert_str(0, "./");
    }
    let is_plain = text.chars().all(|sign| sign.is_ascii_alphanumeric() || "_-./".contains(sign));
    match is_plain {
        true => text,
        false => format!("'{}'", text.replace('\'', r"'\''")),
    }
}
