//! Writes values as YAML that versions 1.1 and 1.2 read alike.
//!
//! The YAML library cannot do this: it leaves words such as `on` without quotes, which `kubectl` and
//! our reader take for booleans.

use serde_json::Value;

/// Words that are not text in YAML 1.1 unless they have quotes, in lower case.
const RESERVED: [&str; 9] = ["y", "n", "yes", "no", "on", "off", "true", "false", "null"];

/// A document in block style.
pub(super) fn document(value: &Value) -> String {
    format!("---{}\n", block(value, 0))
}

/// A value on one line, in flow style. Its text cannot act on a terminal.
pub fn flow(value: &Value) -> String {
    match value {
        Value::Object(fields) => {
            let field =
                |(name, value): (&String, &Value)| format!("{}: {}", scalar(name), flow(value));
            format!("{{{}}}", fields.iter().map(field).collect::<Vec<_>>().join(", "))
        }
        Value::Array(items) => {
            format!("[{}]", items.iter().map(flow).collect::<Vec<_>>().join(", "))
        }
        Value::String(text) => scalar(text),
        other => other.to_string(),
    }
}

/// What follows a key's colon: a space and a scalar, or indented lines.
fn block(value: &Value, depth: usize) -> String {
    let begin = format!("\n{}", "  ".repeat(depth));
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            let field = |(name, value): (&String, &Value)| {
                format!("{begin}{}:{}", scalar(name), block(value, depth + 1))
            };
            fields.iter().map(field).collect()
        }
        Value::Array(items) if !items.is_empty() => {
            let item = |item| format!("{begin}- {}", block(item, depth + 1).trim_start());
            items.iter().map(item).collect()
        }
        Value::String(text) if is_pem(text) => {
            let lines: String = text.lines().map(|line| format!("{begin}{line}")).collect();
            format!(" |{lines}")
        }
        Value::String(text) => format!(" {}", scalar(text)),
        other => format!(" {other}"),
    }
}

/// Whether a text is lines as certificates have them, which a literal block keeps exactly.
fn is_pem(text: &str) -> bool {
    let is_plain = |line: &str| {
        let is_printable = line.bytes().all(|byte| byte.is_ascii_graphic() || byte == b' ');
        is_printable && !line.is_empty() && line.trim() == line
    };
    text.starts_with("-----BEGIN ")
        && text.strip_suffix('\n').is_some_and(|lines| lines.split('\n').all(is_plain))
}

/// A word as it is; any other text in quotes.
fn scalar(text: &str) -> String {
    let is_word = text.starts_with(|first: char| first.is_ascii_alphabetic())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c))
        && !RESERVED.contains(&text.to_ascii_lowercase().as_str());
    if is_word {
        return text.to_owned();
    }
    // JSON leaves these as they are. YAML forbids them or reads them as line breaks, or they reorder
    // the text on a screen.
    let escape = |c: char| match c {
        '\u{7f}'..='\u{9f}'
        | '\u{2028}'..='\u{202e}'
        | '\u{2066}'..='\u{2069}'
        | '\u{feff}'
        | '\u{fffe}'
        | '\u{ffff}' => {
            format!("\\u{:04x}", u32::from(c))
        }
        _ => c.to_string(),
    };
    Value::from(text).to_string().chars().map(escape).collect()
}
