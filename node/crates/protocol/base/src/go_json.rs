//! Reads a JSON object as Go's `encoding/json` reads it into a struct, so that the files and requests
//! that Fabric takes are taken here too.

use std::fmt;

use serde::de::{DeserializeOwned, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};

/// Reads an object into a type whose fields have names in lower case.
///
/// The case of the object's names does not matter, the last of equal names counts, and `null` is
/// absence. Bytes that are not UTF-8 become U+FFFD. Names in nested objects stay as they are.
///
/// # Errors
/// Fails for anything but an object or `null`, and for a field of another type.
pub fn from_slice<T: DeserializeOwned>(json: &[u8]) -> Result<T, serde_json::Error> {
    let object: Option<Fields> = serde_json::from_str(&String::from_utf8_lossy(json))?;
    serde_json::from_value(Value::Object(object.unwrap_or_default().0))
}

#[derive(Default)]
struct Fields(Map<String, Value>);

impl<'de> Deserialize<'de> for Fields {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_map(Self::default())
    }
}

impl<'de> Visitor<'de> for Fields {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut entries: A) -> Result<Self, A::Error> {
        while let Some((name, value)) = entries.next_entry::<String, Value>()? {
            if !value.is_null() {
                self.0.insert(name.to_ascii_lowercase(), value);
            }
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Deserialize)]
    struct Labelled {
        #[serde(default)]
        label: String,
    }

    fn label(json: &[u8]) -> Option<String> {
        from_slice::<Labelled>(json).ok().map(|read| read.label)
    }

    #[test]
    fn spellings_mean_what_they_mean_in_go() {
        let cases: [(&[u8], Option<&str>); 10] = [
            (br#"{"Label": "a"}"#, Some("a")),
            (br#"{"label": "a", "LABEL": "b"}"#, Some("b")),
            (br#"{"LABEL": "a", "label": "b", "label": "c"}"#, Some("c")),
            (br#"{"label": "a", "Label": null}"#, Some("a")),
            (br#"{"label": null, "other": [1]}"#, Some("")),
            (b"null", Some("")),
            (b"{\"label\": \"\xe9\"}", Some("\u{fffd}")),
            (br#"["a"]"#, None),
            (br#"{"Label": 1}"#, None),
            (b"{} {}", None),
        ];
        for (json, expected) in cases {
            assert_eq!(label(json).as_deref(), expected, "{}", json.escape_ascii());
        }
    }
}
