//! Recognizes a private key by its bytes.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use memchr::memmem;

/// No key is shorter in base64.
const MIN_KEY_LETTERS: usize = 40;
/// A key's first line ends this close to its PEM label, also after headers of encryption.
const PEM_START_BYTES: usize = 300;
/// The starts of Java's key stores JKS and JCEKS, of OpenSSH's keys and of `PuTTY`'s.
const MAGIC: [&[u8]; 4] =
    [b"\xfe\xed\xfe\xed", b"\xce\xce\xce\xce", b"openssh-key-v1\0", b"PuTTY-User-Key-File-"];
/// The arc 1.2.840.113549.1 of the PKCS standards, as an OID begins in DER.
const PKCS: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01";

const INTEGER: u8 = 0x02;
const OCTETS: u8 = 0x04;
const OID: u8 = 0x06;
const SEQUENCE: u8 = 0x30;

/// Whether the bytes are a key, be it encrypted, or have one as PEM. Every key store counts, as its
/// certificates and keys cannot be distinguished without its password.
pub(super) fn has_key(bytes: &[u8]) -> bool {
    MAGIC.iter().any(|magic| bytes.starts_with(magic)) || is_der_key(bytes) || has_pem(bytes)
}

/// Whether a result of [`text_of`] has a key.
pub(super) fn has_key_as_text(text: &str) -> bool {
    has_pem(text.as_bytes()) || has_json_key(text)
}

/// The text without the zeros of UTF-16, and without the escapes of strings in JSON and in code.
pub(super) fn text_of(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    text.replace('\0', "").replace("\\r", "").replace("\\n", "\n").replace('\\', "")
}

fn is_base64(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '+' | '/')
}

/// The label alone is no key: code that reads keys has it too.
fn has_pem(bytes: &[u8]) -> bool {
    memmem::find_iter(bytes, b"PRIVATE KEY").any(|at| {
        let label = String::from_utf8_lossy(&bytes[at.saturating_sub(30)..at]);
        let rest = String::from_utf8_lossy(&bytes[at..bytes.len().min(at + PEM_START_BYTES)]);
        let begins = label.rsplit("----").next().is_some_and(|label| label.contains("BEGIN "));
        begins && rest.split_once("----").is_some_and(|(_, body)| is_pem_body(body))
    })
}

fn is_pem_body(text: &str) -> bool {
    let body = text.trim_start_matches('-').split("----").next().unwrap_or_default().trim();
    let is_key_line =
        |run: &str| run.len() >= MIN_KEY_LETTERS && run.contains(|one: char| one.is_ascii_digit());
    body.split(|letter| !is_base64(letter)).any(is_key_line)
        || !body.is_empty() && STANDARD.decode(body).is_ok()
}

/// A JSON Web Key with its private part, or the sealed seed of `weft wallet`.
fn has_json_key(text: &str) -> bool {
    let has_secret = |field: &str| {
        text.split(field).skip(1).any(|rest| {
            let value = rest.trim_start().strip_prefix(':').unwrap_or_default().trim_start();
            let value = value.strip_prefix('"').and_then(|value| value.split('"').next());
            value.is_some_and(|value| value.len() >= MIN_KEY_LETTERS && !value.contains(' '))
        })
    };
    text.contains("\"kty\"") && has_secret("\"d\"")
        || text.contains("\"argon2id\"") && text.contains("\"aes256Gcm\"")
}

/// The decoded runs of base64, which may be wrapped.
pub(super) fn base64_blobs(text: &str) -> impl Iterator<Item = Vec<u8>> {
    let pieces = text.split(|letter: char| !is_base64(letter) && !letter.is_ascii_whitespace());
    pieces.filter(|piece| piece.len() >= MIN_KEY_LETTERS).filter_map(|piece| {
        let lines = piece.split_whitespace().skip_while(|word| word.len() < MIN_KEY_LETTERS);
        let mut letters: String = lines.collect();
        letters.truncate(letters.len() / 4 * 4);
        STANDARD.decode(letters).ok().filter(|decoded| !decoded.is_empty())
    })
}

/// What follows the header of a value with this tag.
fn enter(der: &[u8], tag: u8) -> Option<&[u8]> {
    let ([found, length], rest) = der.split_first_chunk::<2>()?;
    let length_bytes = length.checked_sub(0x80).unwrap_or_default();
    rest.get(usize::from(length_bytes)..).filter(|_| *found == tag)
}

/// By the first fields of each structure.
fn is_der_key(der: &[u8]) -> bool {
    fn algorithm(der: &[u8]) -> Option<&[u8]> {
        enter(enter(der, SEQUENCE)?, OID)
    }
    let pkcs_number = |der| algorithm(der)?.strip_prefix(PKCS)?.first().copied();
    match enter(der, SEQUENCE) {
        // SEC 1 (RFC 5915).
        Some([INTEGER, 1, 1, OCTETS, 24..=66, ..]) => true,
        // PKCS #1 (RFC 8017).
        Some([INTEGER, 1, 0 | 1, INTEGER, 0x81 | 0x82, ..]) => true,
        // PKCS #8 (RFC 5958).
        Some([INTEGER, 1, 0 | 1, rest @ ..]) => algorithm(rest).is_some(),
        // PKCS #12 (RFC 7292).
        Some([INTEGER, 1, 3, rest @ ..]) => pkcs_number(rest) == Some(7),
        // PKCS #8 under a password.
        Some(fields) => matches!(pkcs_number(fields), Some(5 | 12)),
        None => false,
    }
}
