//! Durations written as text: `500ms`, `30s`, `15m`, `1h`, or a sum such as `1m30s`.
//!
//! Use with `#[serde(with = "weft_settings::duration")]`, and
//! `weft_settings::duration::option` for optional ones. `0s` is zero.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serializer};
pub use weft_base::duration::DurationError;

const UNITS: [(&str, u128); 6] = [
    ("ns", 1),
    ("us", 1_000),
    ("ms", 1_000_000),
    ("s", 1_000_000_000),
    ("m", 60_000_000_000),
    ("h", 3_600_000_000_000),
];

/// Reads a duration from text.
///
/// # Errors
/// Those of [`weft_base::duration::parse`].
pub fn parse(text: &str) -> Result<Duration, DurationError> {
    weft_base::duration::parse(text.trim())
}

/// Writes a duration as text that [`parse`] reads back to the same value, in the largest
/// unit that is exact.
pub fn format(value: Duration) -> impl fmt::Display {
    let nanos = value.as_nanos();
    let (name, scale) = UNITS
        .iter()
        .rev()
        .find(|(_, scale)| nanos != 0 && nanos.is_multiple_of(*scale))
        .copied()
        .unwrap_or(("s", 1_000_000_000));
    format!("{}{name}", nanos / scale)
}

/// Serde: writes a duration as text.
///
/// # Errors
/// Those of the serializer.
pub fn serialize<S: Serializer>(value: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&format(*value))
}

/// Serde: reads a duration from text.
///
/// # Errors
/// See [`parse`].
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
    let text = String::deserialize(deserializer)?;
    parse(&text).map_err(serde::de::Error::custom)
}

/// The same for `Option<Duration>`.
pub mod option {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serializer};

    /// Serde: writes a duration as text, or null.
    ///
    /// # Errors
    /// Those of the serializer.
    pub fn serialize<S: Serializer>(
        value: &Option<Duration>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        match value {
            Some(value) => super::serialize(value, serializer),
            None => serializer.serialize_none(),
        }
    }

    /// Serde: reads a duration from text, or null.
    ///
    /// # Errors
    /// See [`super::parse`].
    pub fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<Duration>, D::Error> {
        let text = Option::<String>::deserialize(deserializer)?;
        text.map(|text| super::parse(&text)).transpose().map_err(serde::de::Error::custom)
    }
}
