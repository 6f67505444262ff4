//! Bytes as lines of base64 between two marks, in a form that mail and editors do not spoil.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;

use super::error::MembershipError;
use super::kind::FileKind;

/// The size of the largest text in which an invitation or an answer is looked for, in bytes.
pub const MAX_TEXT_BYTES: usize = 4 * 1024 * 1024;
const LINE_LENGTH: usize = 64;

/// The text of these bytes.
pub(super) fn wrap(kind: FileKind, bytes: &[u8]) -> String {
    let name = kind.to_string().to_uppercase();
    let mut text = format!("-----BEGIN WEFT {name}-----\n");
    for line in STANDARD_NO_PAD.encode(bytes).as_bytes().chunks(LINE_LENGTH) {
        text.push_str(&String::from_utf8_lossy(line));
        text.push('\n');
    }
    text + &format!("-----END WEFT {name}-----\n")
}

/// The bytes in a text. Only the digits of base64 count, so lines may be wrapped, indented and quoted.
/// The signature shows any other change.
pub(super) fn unwrap(kind: FileKind, text: &str) -> Result<Vec<u8>, MembershipError> {
    if text.len() > MAX_TEXT_BYTES {
        return Err(MembershipError::TooLarge { kind, what: "bytes", limit: MAX_TEXT_BYTES });
    }
    let is_digit = |sign: &char| sign.is_ascii_alphanumeric() || matches!(*sign, '+' | '/');
    let digits: String = text.chars().filter(is_digit).collect();
    let found = blocks(kind, &digits);
    let Some(block) = found.first() else {
        return Err(match blocks(kind.other(), &digits).is_empty() {
            true => MembershipError::Absent { kind },
            false => MembershipError::OtherKind { kind },
        });
    };
    if found.iter().any(|other| other != block) {
        return Err(MembershipError::Several { kind });
    }
    let bytes = STANDARD_NO_PAD
        .decode(block)
        .map_err(|_| MembershipError::damaged(kind, "characters were lost or added"))?;
    if bytes.len() > kind.max_bytes() {
        return Err(MembershipError::TooLarge { kind, what: "bytes", limit: kind.max_bytes() });
    }
    Ok(bytes)
}

fn blocks(kind: FileKind, digits: &str) -> Vec<&str> {
    let name = kind.to_string().to_uppercase();
    let begin = format!("BEGINWEFT{name}");
    let end = format!("ENDWEFT{name}");
    let begun = digits.split(begin.as_str()).skip(1);
    begun.filter_map(|rest| Some(rest.split_once(end.as_str())?.0)).collect()
}
