//! The small values that rows and answers share: bytes, keys, positions and times.

use std::fmt;
use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use schemars::JsonSchema;
use serde::{Serialize, Serializer};
use serde_json::value::RawValue;
use serde_json::{Value, json};
use weft_crypto::Timestamp;

use crate::text;

/// The largest value that is recognized as JSON, bytes: the test builds the value in memory.
const MAX_JSON_BYTES: usize = 1024 * 1024;

/// Bytes of the ledger. Exactly one of `text` and `base64` has them, unchanged.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct Data {
    /// The bytes, if they are UTF-8 without U+0000.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// Other bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base64: Option<String>,
    /// The text once more, if it is JSON. Its numbers keep their digits.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Value>")]
    pub json: Option<Box<RawValue>>,
}

/// What bytes are, for the column that stores them.
pub(crate) enum Form<'a> {
    Json(&'a str),
    Text(&'a str),
    Binary,
}

impl<'a> Form<'a> {
    pub(crate) fn of(bytes: &'a [u8]) -> Self {
        match as_text(bytes) {
            Some(text) if is_json(text) => Self::Json(text),
            Some(text) => Self::Text(text),
            None => Self::Binary,
        }
    }
}

fn as_text(bytes: &[u8]) -> Option<&str> {
    std::str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'))
}

/// Whether both databases can query the text as JSON. PostgreSQL fails on an escaped U+0000.
fn is_json(text: &str) -> bool {
    text.len() <= MAX_JSON_BYTES
        && !text.contains("\\u0000")
        && serde_json::from_str::<Value>(text).is_ok()
}

impl Data {
    /// The view of some bytes.
    pub fn of(bytes: &[u8]) -> Self {
        match Form::of(bytes) {
            Form::Json(text) => Self::from_json(text.to_owned()),
            Form::Text(text) => Self::from_text(text.to_owned()),
            Form::Binary => Self { base64: Some(STANDARD.encode(bytes)), ..Self::default() },
        }
    }

    /// The bytes.
    pub fn bytes(&self) -> Vec<u8> {
        match (&self.text, &self.base64) {
            (Some(text), _) => text.clone().into_bytes(),
            (None, encoded) => {
                encoded.iter().flat_map(|it| STANDARD.decode(it)).flatten().collect()
            }
        }
    }

    pub(crate) fn from_json(text: String) -> Self {
        Self { json: RawValue::from_string(text.clone()).ok(), ..Self::from_text(text) }
    }

    pub(crate) fn from_text(text: String) -> Self {
        Self { text: Some(text), ..Self::default() }
    }

    /// The bytes in a JSON column: a string, or `{"base64": …}`.
    pub(crate) fn to_stored(bytes: &[u8]) -> Value {
        as_text(bytes).map_or_else(|| json!({ "base64": STANDARD.encode(bytes) }), Value::from)
    }

    /// The inverse of [`Data::to_stored`].
    pub(crate) fn from_stored(stored: &Value) -> Self {
        match stored.as_str() {
            Some(text) => Self::of(text.as_bytes()),
            None => {
                Self { base64: stored["base64"].as_str().map(str::to_owned), ..Self::default() }
            }
        }
    }
}

/// A key of a contract's state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Key {
    /// The contract.
    pub chaincode: String,
    /// The collection of a private key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub collection: Option<String>,
    /// The key; in a collection, its hash.
    pub key: String,
    /// A short name for a key that may be too long for a URL.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_id: Option<String>,
    /// The private key itself, if it is indexed and you may read it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub private_key: Option<String>,
    /// The type and the attributes of a composite key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parts: Option<Vec<String>>,
}

impl Key {
    /// A public key, or the hash of a private one.
    pub fn new(chaincode: &str, collection: Option<&str>, key: &str) -> Self {
        Self {
            chaincode: chaincode.to_owned(),
            collection: collection.map(str::to_owned),
            key: key.to_owned(),
            key_id: text::overflow(key).map(|_| URL_SAFE_NO_PAD.encode(text::bounded(key))),
            private_key: None,
            parts: parts_of(key),
        }
    }
}

/// The type and the attributes of a composite key; `None` for a simple key.
pub(crate) fn parts_of(key: &str) -> Option<Vec<String>> {
    let inner = key.strip_prefix('\0')?.strip_suffix('\0')?;
    Some(inner.split('\0').map(str::to_owned).collect())
}

/// The place of a transaction in a ledger. As text it is `BLOCK.POSITION`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
pub struct Position {
    /// Its block.
    pub block: u64,
    /// Its place in the block, from 0.
    pub position: u64,
}

impl Position {
    /// The place before all transactions of a block.
    pub fn start_of(block: u64) -> Self {
        Self { block, position: 0 }
    }

    /// The place after this one.
    #[must_use]
    pub fn following(self) -> Self {
        Self { position: self.position.saturating_add(1), ..self }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.block, self.position)
    }
}

impl FromStr for Position {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (block, position) = text.split_once('.').ok_or(())?;
        Ok(Self { block: block.parse().map_err(drop)?, position: position.parse().map_err(drop)? })
    }
}

/// A moment, in milliseconds since 1970. As text it is RFC 3339 of a fixed width, which sorts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, JsonSchema)]
pub struct Time(#[schemars(with = "String", extend("format" = "date-time"))] i64);

impl Time {
    /// The last millisecond of the year 9999.
    const MAX_MILLIS: i64 = 253_402_300_799_999;

    /// Moments outside the years 1970 to 9999 become the nearest one inside.
    pub fn from_millis(millis: i64) -> Self {
        Self(millis.clamp(0, Self::MAX_MILLIS))
    }

    /// Reads RFC 3339.
    pub fn parse(text: &str) -> Option<Self> {
        Timestamp::from_rfc3339(text).map(Self::from)
    }

    /// Milliseconds since 1970.
    pub fn millis(self) -> i64 {
        self.0
    }
}

impl From<Timestamp> for Time {
    fn from(at: Timestamp) -> Self {
        Self((at.unix_nanos() / 1_000_000).clamp(0, Self::MAX_MILLIS.into()) as i64)
    }
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at =
            time::OffsetDateTime::from_unix_timestamp(self.0 / 1000).map_err(|_| fmt::Error)?;
        write!(f, "{:04}-{:02}-{:02}T", at.year(), u8::from(at.month()), at.day())?;
        write!(f, "{:02}:{:02}:{:02}.{:03}Z", at.hour(), at.minute(), at.second(), self.0 % 1000)
    }
}

impl Serialize for Time {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(bytes: &[u8]) -> String {
        serde_json::to_string(&Data::of(bytes)).unwrap()
    }

    #[test]
    fn large_integers_and_bytes_stay_as_they_are() {
        let large = "123456789012345678901234567890";
        assert_eq!(shown(large.as_bytes()), format!(r#"{{"text":"{large}","json":{large}}}"#));
        assert_eq!(shown(b"red"), r#"{"text":"red"}"#);
        assert_eq!(shown(&[0xff, 0]), r#"{"base64":"/wA="}"#);
        assert_eq!(shown(&[0]), r#"{"base64":"AA=="}"#);
    }

    #[test]
    fn json_that_a_database_fails_on_is_text() {
        let deep = "[".repeat(200) + &"]".repeat(200);
        for text in [r#""\u0000""#, r#""\ud800""#, "1e999999", &deep] {
            assert!(matches!(Form::of(text.as_bytes()), Form::Text(_)), "{text}");
        }
    }

    #[test]
    fn every_time_has_one_width() {
        assert_eq!(Time::from_millis(-5).to_string(), "1970-01-01T00:00:00.000Z");
        assert_eq!(Time::from_millis(i64::MAX).to_string(), "9999-12-31T23:59:59.999Z");
        let offset = Time::parse("2026-03-01T10:00:00.5+02:00").unwrap();
        assert_eq!(offset.to_string(), "2026-03-01T08:00:00.500Z");
    }
}
