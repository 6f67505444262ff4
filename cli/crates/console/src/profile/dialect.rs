//! Reads the spellings of the SDKs and tools as the one [`Document`].
//!
//! The Go SDK ignores the case of keys, templates leave `null`, `""` or `[]` where they have nothing,
//! and names come as a list or as the keys of a map. [`Lenient`] learns from the document's type what
//! is wanted at each place, so no field is listed here a second time.

use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{Deserializer, IntoDeserializer, Visitor};
use serde_json::{Error, Map, Value};
use weft_profile::Document;

use super::fault::Fault;

/// Other names of a field: the Java SDK's, and the Python SDK's `private_key`.
const SYNONYMS: [(&str, &[&str]); 2] =
    [("cert", &["certPem", "certfile"]), ("key", &["keyPem", "keyfile", "privateKey"])];

/// The start of every PEM block.
const PEM_MARK: &str = "-----BEGIN";

pub(super) fn parse(text: &str) -> Result<Document, Fault> {
    let tree = tree(text).map_err(Fault::NoProfile)?;
    let document = serde_path_to_error::deserialize(Lenient(&tree));
    document.map_err(|error| Fault::NoProfile(error.to_string()))
}

/// JSON is not read as YAML, which has no surrogate pairs such as `\ud83d\ude00`.
fn tree(text: &str) -> Result<Value, String> {
    let as_yaml = || weft_yaml::from_str(text).map_err(|error| weft_base::report(&error));
    if !text.trim_start().starts_with('{') {
        return as_yaml();
    }
    serde_json::from_str(text).or_else(|error| as_yaml().map_err(|_| error.to_string()))
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.trim().is_empty(),
        Value::Array(items) => items.iter().all(is_empty),
        Value::Object(entries) => entries.is_empty(),
        Value::Bool(_) | Value::Number(_) => false,
    }
}

/// Whether two keys differ only in case and in the signs between their words.
fn is_same_key(one: &str, other: &str) -> bool {
    let letters = |key: &str| key.replace(['-', '_'], "").to_ascii_lowercase();
    letters(one) == letters(other)
}

/// The value of a field, unless it is empty. The exact spelling goes first.
fn field<'a>(entries: &'a Map<String, Value>, name: &str) -> Option<&'a Value> {
    let synonyms = SYNONYMS.iter().filter(|(of, _)| *of == name).flat_map(|(_, names)| *names);
    let similar = [&name].into_iter().chain(synonyms).flat_map(|name| {
        entries.iter().filter(move |(key, _)| is_same_key(key, name)).map(|(_, value)| value)
    });
    entries.get(name).into_iter().chain(similar).find(|value| !is_empty(value))
}

#[derive(Clone, Copy)]
struct Lenient<'a>(&'a Value);

fn visit_entries<'a, V: Visitor<'a>>(
    entries: impl IntoIterator<Item = (&'a str, &'a Value)>,
    visitor: V,
) -> Result<V::Value, Error> {
    let entries = entries.into_iter().map(|(key, value)| (key, Lenient(value)));
    visitor.visit_map(MapDeserializer::new(entries))
}

impl<'a> IntoDeserializer<'a, Error> for Lenient<'a> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'a> Deserializer<'a> for Lenient<'a> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        self.0.deserialize_any(visitor)
    }

    /// An empty field is left out, so one that is asked for has a value.
    fn deserialize_option<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_some(self)
    }

    fn deserialize_bool<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.0.as_str().and_then(|text| text.to_ascii_lowercase().parse().ok()) {
            Some(quoted) => visitor.visit_bool(quoted),
            None => self.0.deserialize_bool(visitor),
        }
    }

    /// A list of texts is their lines, as in `pem`.
    fn deserialize_string<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.0 {
            Value::Number(_) | Value::Bool(_) => visitor.visit_string(self.0.to_string()),
            Value::Array(items) if items.iter().all(|item| item.is_string() || item.is_null()) => {
                let lines: Vec<&str> = items.iter().filter_map(Value::as_str).collect();
                visitor.visit_string(lines.join("\n"))
            }
            other => other.deserialize_string(visitor),
        }
    }

    /// A map stands for its keys, and a text for a list of one.
    fn deserialize_seq<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        let items = match self.0 {
            Value::Array(items) => &items[..],
            Value::Object(entries) => {
                return visitor.visit_seq(SeqDeserializer::new(entries.keys().map(String::as_str)));
            }
            single => std::slice::from_ref(single),
        };
        let items = items.iter().filter(|item| !is_empty(item));
        visitor.visit_seq(SeqDeserializer::new(items.map(Lenient)))
    }

    /// A list stands for the entries that it names or holds.
    fn deserialize_map<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        let items = match self.0 {
            Value::Array(items) => &items[..],
            Value::Object(_) | Value::String(_) => std::slice::from_ref(self.0),
            other => return other.deserialize_map(visitor),
        };
        let names = items.iter().filter_map(Value::as_str).map(|name| (name, &Value::Null));
        let entries = items.iter().filter_map(Value::as_object).flatten();
        visit_entries(names.chain(entries.map(|(key, value)| (key.as_str(), value))), visitor)
    }

    fn deserialize_struct<V: Visitor<'a>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let is_pem = fields.contains(&"pem");
        match self.0 {
            Value::Object(entries) => {
                let found = fields.iter().filter_map(|name| Some((*name, field(entries, name)?)));
                visit_entries(found, visitor)
            }
            other if is_empty(other) || fields.is_empty() => visit_entries([], visitor),
            Value::String(text) if is_pem && !text.contains(PEM_MARK) => {
                visit_entries([("path", self.0)], visitor)
            }
            Value::String(_) | Value::Array(_) if is_pem => {
                visit_entries([("pem", self.0)], visitor)
            }
            // The value is not quoted: the file may be a key.
            _ => Err(serde::de::Error::custom("expected keys with values")),
        }
    }

    serde::forward_to_deserialize_any! {
        <W: Visitor<'a>>
        i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str bytes byte_buf unit unit_struct
        newtype_struct tuple tuple_struct enum identifier ignored_any
    }
}
