//! The version of a JSON file: the top-level fields `version` and `writtenBy`, called its stamp.

use std::fmt;
use std::marker::PhantomData;

use serde::de::value::MapAccessDeserializer;
use serde::de::{
    DeserializeOwned, DeserializeSeed, IgnoredAny, IntoDeserializer, MapAccess, Visitor,
};
use serde::{Deserialize, Deserializer, Serialize};

use super::{FIRST_VERSION, Format, FormatError, WEFT_VERSION};

const STAMP_FIELDS: [&str; 2] = ["version", "writtenBy"];

/// A JSON file cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum JsonError {
    /// It is in a newer format.
    #[error(transparent)]
    Format(FormatError),
    /// It is not JSON, or has other fields than its format.
    #[error(transparent)]
    Shape(serde_json::Error),
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", expecting = "an object")]
struct Stamp {
    version: Option<u64>,
    written_by: Option<String>,
}

/// A value that is serialized with the stamp of its format before its own fields.
#[derive(Serialize)]
pub struct Stamped<'a, T> {
    #[serde(flatten)]
    stamp: Option<Stamp>,
    #[serde(flatten)]
    body: &'a T,
}

impl Format {
    /// `body` with the stamp.
    pub fn stamp<T: Serialize>(self, body: &T) -> Stamped<'_, T> {
        let written_by = Some(WEFT_VERSION.to_owned());
        Stamped { stamp: Some(Stamp { version: Some(self.version), written_by }), body }
    }

    /// `body` with the stamp from version 2 on. For formats whose version 1 must stay byte for byte
    /// the same, for example because released programs refuse unknown fields in it.
    pub fn stamp_after_first<T: Serialize>(self, body: &T) -> Stamped<'_, T> {
        match self.version {
            FIRST_VERSION => Stamped { stamp: None, body },
            _ => self.stamp(body),
        }
    }

    /// Checks the stamp of a file, whatever its other fields are. Returns the file's version.
    ///
    /// # Errors
    /// [`JsonError`].
    pub fn check_json(self, json: &[u8]) -> Result<u64, JsonError> {
        let stamp: Stamp = serde_json::from_slice(json).map_err(JsonError::Shape)?;
        let found = stamp.version.unwrap_or(FIRST_VERSION);
        self.check(found, stamp.written_by.as_deref()).map_err(JsonError::Format)?;
        Ok(found)
    }

    /// Checks the stamp of a file, and reads its other fields as a `T`.
    ///
    /// # Errors
    /// [`JsonError`].
    pub fn read_json<T: DeserializeOwned>(self, json: &[u8]) -> Result<T, JsonError> {
        self.check_json(json)?;
        let mut reader = serde_json::Deserializer::from_slice(json);
        reader.deserialize_map(BodyVisitor(PhantomData)).map_err(JsonError::Shape)
    }
}

/// Reads a `T` from an object without its stamp. With `#[serde(flatten)]` or a detour through
/// `serde_json::Value`, `T` could no longer refuse unknown or repeated fields.
struct BodyVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for BodyVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<T, A::Error> {
        T::deserialize(MapAccessDeserializer::new(WithoutStamp(fields)))
    }
}

struct WithoutStamp<A>(A);

impl<'de, A: MapAccess<'de>> MapAccess<'de> for WithoutStamp<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        while let Some(name) = self.0.next_key::<String>()? {
            if !STAMP_FIELDS.contains(&name.as_str()) {
                return seed.deserialize(name.into_deserializer()).map(Some);
            }
            self.0.next_value::<IgnoredAny>()?;
        }
        Ok(None)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.0.next_value_seed(seed)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const FIRST: Format = Format::new("the note", 1);
    const SECOND: Format = Format::new("the note", 2);

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Note {
        size: u8,
    }

    const NOTE: Note = Note { size: 7 };

    fn read(json: &str) -> Result<Note, JsonError> {
        FIRST.read_json(json.as_bytes())
    }

    #[test]
    fn version_1_may_be_stated_or_not() {
        assert_eq!(json!(FIRST.stamp_after_first(&NOTE)), json!({"size": 7}));
        let stamped = json!(FIRST.stamp(&NOTE));
        assert_eq!(stamped, json!({"version": 1, "writtenBy": WEFT_VERSION, "size": 7}));
        for json in [r#"{"size": 7}"#, r#"{"size": 7, "version": 1}"#, &stamped.to_string()] {
            assert_eq!(read(json).unwrap(), NOTE);
        }
    }

    #[test]
    fn a_newer_file_is_reported_as_newer_whatever_its_fields_are() {
        let second = json!(SECOND.stamp_after_first(&NOTE)).to_string();
        assert_eq!(SECOND.read_json::<Note>(second.as_bytes()).unwrap(), NOTE);
        assert!(matches!(read(&second), Err(JsonError::Format(_))));
        let error = read(r#"{"size": [], "other": 1, "version": 5, "writtenBy": "9.0.0"}"#);
        assert!(error.unwrap_err().to_string().contains("use Weft 9.0.0"));
    }

    #[test]
    fn the_body_stays_strict() {
        for (json, reason) in [
            (r#"{"version": 1, "size": 7, "other": 1}"#, "unknown field `other`"),
            (r#"{"version": 1, "size": 7, "size": 8}"#, "duplicate field `size`"),
            (r#"{"version": 2, "version": 1, "size": 7}"#, "duplicate field `version`"),
            (r#"{"version": "2", "size": 7}"#, "invalid type"),
            (r#"{"size": 7} {}"#, "trailing characters"),
            ("{\n\"size\": true}", "line 2"),
            ("7", "expected an object"),
        ] {
            let error = read(json).unwrap_err();
            assert!(matches!(error, JsonError::Shape(_)), "{json}");
            assert!(error.to_string().contains(reason), "{json}: {error}");
        }
    }
}
