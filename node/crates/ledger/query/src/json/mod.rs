//! JSON as Go's `encoding/json` reads and writes it, which is how Fabric hands values and queries
//! to CouchDB.
//!
//! General libraries differ from it where results would then differ: it accepts invalid UTF-8 and
//! lone surrogates, and sorts the fields of objects. A scan also needs to pass over the fields
//! that a selector does not name.

mod number;
mod parse;
mod write;

use std::borrow::Cow;

pub(crate) use number::Number;
pub(crate) use parse::{Malformed, parse_object, parse_prefix};
pub(crate) use write::{Numbers, to_text};

/// The fields of an object, in the byte order of their names, each name once.
pub(crate) type Fields<'a> = Vec<(Cow<'a, str>, Value<'a>)>;

/// A JSON value, which may borrow from its text.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Value<'a> {
    Null,
    Bool(bool),
    Number(Number<'a>),
    String(Cow<'a, str>),
    Array(Vec<Value<'a>>),
    Object(Fields<'a>),
}

impl<'a> Value<'a> {
    /// The name of its type, as `$type` has it.
    pub(crate) fn type_name(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Bool(_) => "boolean",
            Self::Number(_) => "number",
            Self::String(_) => "string",
            Self::Array(_) => "array",
            Self::Object(_) => "object",
        }
    }

    pub(crate) fn as_str(&self) -> Option<&str> {
        match self {
            Self::String(text) => Some(text),
            _ => None,
        }
    }

    pub(crate) fn as_integer(&self) -> Option<i128> {
        match self {
            Self::Number(number) => number.integer(),
            _ => None,
        }
    }

    /// Lets its large integers compare by all their digits.
    pub(crate) fn keep_digits(&mut self) {
        match self {
            Self::Number(number) => number.keep_digits(),
            Self::Array(items) => items.iter_mut().for_each(Self::keep_digits),
            Self::Object(fields) => fields.iter_mut().for_each(|(_, value)| value.keep_digits()),
            Self::Null | Self::Bool(_) | Self::String(_) => {}
        }
    }

    pub(crate) fn text(text: impl Into<Cow<'a, str>>) -> Self {
        Self::String(text.into())
    }

    pub(crate) fn to_static(&self) -> Value<'static> {
        match self {
            Self::Null => Value::Null,
            Self::Bool(value) => Value::Bool(*value),
            Self::Number(number) => Value::Number(number.to_static()),
            Self::String(text) => Value::text(text.to_string()),
            Self::Array(items) => Value::Array(items.iter().map(Self::to_static).collect()),
            Self::Object(fields) => {
                let owned = fields
                    .iter()
                    .map(|(name, value)| (Cow::Owned(name.to_string()), value.to_static()));
                Value::Object(owned.collect())
            }
        }
    }
}

/// The position of a field, or the position at which it belongs.
fn position(fields: &Fields<'_>, name: &str) -> Result<usize, usize> {
    fields.binary_search_by(|(other, _)| other.as_ref().cmp(name))
}

pub(crate) fn get<'v, 'a>(fields: &'v Fields<'a>, name: &str) -> Option<&'v Value<'a>> {
    let (_, value) = fields.get(position(fields, name).ok()?)?;
    Some(value)
}

/// A field's value; a missing field is added as an empty object.
pub(crate) fn get_or_add<'v, 'a>(fields: &'v mut Fields<'a>, name: &'a str) -> &'v mut Value<'a> {
    let at = position(fields, name).unwrap_or_else(|at| {
        fields.insert(at, (Cow::Borrowed(name), Value::Object(Vec::new())));
        at
    });
    &mut fields[at].1
}
