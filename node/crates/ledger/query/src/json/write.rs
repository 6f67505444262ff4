//! Writes JSON without blanks, with Go's escapes.

use super::Value;

/// How numbers are written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Numbers {
    AsWritten,
    /// As they come back from CouchDB.
    Rewritten,
}

pub(crate) fn to_text(value: &Value<'_>, numbers: Numbers) -> String {
    let mut text = String::new();
    write_value(&mut text, value, numbers);
    text
}

fn write_value(text: &mut String, value: &Value<'_>, numbers: Numbers) {
    match value {
        Value::Null => text.push_str("null"),
        Value::Bool(true) => text.push_str("true"),
        Value::Bool(false) => text.push_str("false"),
        Value::Number(number) if numbers == Numbers::AsWritten => text.push_str(number.literal()),
        Value::Number(number) => text.push_str(&number.rewritten()),
        Value::String(string) => write_string(text, string),
        Value::Array(items) => {
            text.push('[');
            for (position, item) in items.iter().enumerate() {
                text.extend((position > 0).then_some(','));
                write_value(text, item, numbers);
            }
            text.push(']');
        }
        Value::Object(fields) => {
            text.push('{');
            for (position, (name, value)) in fields.iter().enumerate() {
                text.extend((position > 0).then_some(','));
                write_string(text, name);
                text.push(':');
                write_value(text, value, numbers);
            }
            text.push('}');
        }
    }
}

fn write_string(text: &mut String, string: &str) {
    text.push('"');
    for character in string.chars() {
        match character {
            '"' => text.push_str("\\\""),
            '\\' => text.push_str("\\\\"),
            '\u{8}' => text.push_str("\\b"),
            '\u{c}' => text.push_str("\\f"),
            '\n' => text.push_str("\\n"),
            '\r' => text.push_str("\\r"),
            '\t' => text.push_str("\\t"),
            '\0'..='\u{1f}' | '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => {
                text.push_str(&format!("\\u{:04x}", u32::from(character)));
            }
            _ => text.push(character),
        }
    }
    text.push('"');
}
