//! Bytes as lines of base64 between two marks, in a form that mail and editors do not spoil.

use std::collections::BTreeSet;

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

/// The one file in a text, as `read` makes it of its bytes. Only the digits of base64 count, so lines
/// may be wrapped, indented and quoted. The signature shows any other change.
///
/// A mail also has marks around what is no file: words of a sentence, or a copy with HTML's tags. So
/// only what `read` accepts counts, and it has to verify the signatures.
pub(super) fn unwrap<T>(
    kind: FileKind,
    text: &str,
    read: impl Fn(Vec<u8>) -> Result<T, MembershipError>,
) -> Result<T, MembershipError> {
    if text.len() > MAX_TEXT_BYTES {
        return Err(MembershipError::TooLarge { kind, what: "bytes", limit: MAX_TEXT_BYTES });
    }
    let is_digit = |sign: &char| sign.is_ascii_alphanumeric() || matches!(*sign, '+' | '/');
    let digits: String = text.chars().filter(is_digit).collect();
    let mut file = None;
    let mut faults = Vec::new();
    for block in blocks(kind, &digits) {
        match decode(kind, block).and_then(&read) {
            // One of a newer format may well be intact.
            found @ (Ok(_) | Err(MembershipError::Format(_))) => {
                if file.replace(found).is_some() {
                    return Err(MembershipError::Several { kind });
                }
            }
            Err(error) => faults.push((block.len(), error)),
        }
    }
    file.unwrap_or_else(|| {
        Err(most_telling(faults).unwrap_or_else(|| {
            match blocks(kind.other(), &digits).is_empty() {
                true => MembershipError::Absent { kind },
                false => MembershipError::OtherKind { kind },
            }
        }))
    })
}

/// The fault of a block that could be parsed, or else of the longest, which is least likely a sentence.
fn most_telling(faults: Vec<(usize, MembershipError)>) -> Option<MembershipError> {
    let is_parsed = |error: &MembershipError| !matches!(error, MembershipError::Damaged { .. });
    let fault = faults.into_iter().max_by_key(|(length, error)| (is_parsed(error), *length));
    fault.map(|(_, error)| error)
}

fn decode(kind: FileKind, block: &str) -> Result<Vec<u8>, MembershipError> {
    let bytes = STANDARD_NO_PAD
        .decode(block)
        .map_err(|_| MembershipError::damaged(kind, "characters were lost or added"))?;
    if bytes.len() > kind.max_bytes() {
        return Err(MembershipError::TooLarge { kind, what: "bytes", limit: kind.max_bytes() });
    }
    Ok(bytes)
}

fn blocks(kind: FileKind, digits: &str) -> BTreeSet<&str> {
    let name = kind.to_string().to_uppercase();
    let begin = format!("BEGINWEFT{name}");
    let end = format!("ENDWEFT{name}");
    let begun = digits.split(begin.as_str()).skip(1);
    begun.filter_map(|rest| Some(rest.split_once(end.as_str())?.0)).collect()
}
