//! The types of arguments and results, as contract metadata states them.

use serde::de::{self, DeserializeOwned, Deserializer, Visitor};
use serde_json::{Map, Number, Value};

/// The type of an argument or result, in the subset of JSON Schema that Fabric's contract metadata
/// allows. It informs clients; arguments are not validated against it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Schema(Map<String, Value>);

impl Schema {
    /// Text, sent without quotes.
    #[must_use]
    pub fn string() -> Self {
        Self::of_type("string")
    }

    /// A whole number.
    #[must_use]
    pub fn integer() -> Self {
        Self::of_type("integer")
    }

    /// A number that may have a fraction.
    #[must_use]
    pub fn number() -> Self {
        Self::of_type("number")
    }

    /// `true` or `false`.
    #[must_use]
    pub fn boolean() -> Self {
        Self::of_type("boolean")
    }

    /// A JSON object.
    #[must_use]
    pub fn object() -> Self {
        Self::of_type("object")
    }

    /// A JSON array.
    #[must_use]
    pub fn array() -> Self {
        Self::of_type("array")
    }

    /// Any JSON value: a string is sent with its quotes.
    #[must_use]
    pub fn json() -> Self {
        // Fabric's schema rejects keywords that it does not list, such as `contentMediaType`.
        Self(Map::new()).with("format", "json")
    }

    /// Sets the smallest number allowed.
    #[must_use]
    pub fn minimum(self, minimum: impl Into<Number>) -> Self {
        self.with("minimum", minimum.into())
    }

    /// Sets the largest number allowed.
    #[must_use]
    pub fn maximum(self, maximum: impl Into<Number>) -> Self {
        self.with("maximum", maximum.into())
    }

    /// The JSON that `T` reads: an object or an array if `T` asks for one, otherwise any JSON.
    pub(crate) fn read_by<T: DeserializeOwned>() -> Self {
        T::deserialize(Probe).err().map_or_else(Self::json, |Requested(schema)| schema)
    }

    pub(crate) fn to_value(&self) -> Value {
        Value::Object(self.0.clone())
    }

    fn of_type(name: &str) -> Self {
        Self(Map::new()).with("type", name)
    }

    fn with(mut self, keyword: &str, value: impl Into<Value>) -> Self {
        self.0.insert(keyword.to_owned(), value.into());
        self
    }
}

/// A deserializer without data. Serde has no reflection, but a type's first request shows its kind.
struct Probe;

/// The result of a [`Probe`]. It is an error because a probe has no value to return.
#[derive(Debug, thiserror::Error)]
#[error("the type reads {0:?}")]
struct Requested(Schema);

impl de::Error for Requested {
    fn custom<T: std::fmt::Display>(_: T) -> Self {
        Self(Schema::json())
    }
}

macro_rules! requests {
    ($( $method:ident($($argument:ty),*) => $schema:ident; )*) => { $(
        fn $method<V: Visitor<'de>>(self, $(_: $argument,)* _: V) -> Result<V::Value, Requested> {
            Err(Requested(Schema::$schema()))
        }
    )* };
}

impl<'de> Deserializer<'de> for Probe {
    type Error = Requested;

    requests! {
        deserialize_any() => json;
        deserialize_map() => object;
        deserialize_struct(&'static str, &'static [&'static str]) => object;
        deserialize_seq() => array;
        deserialize_tuple(usize) => array;
        deserialize_tuple_struct(&'static str, usize) => array;
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf
        option unit unit_struct newtype_struct enum identifier ignored_any
    }
}
