//! Names of fields: `owner.name`, `tags.0`, or `file\.txt` for a name with a dot.

use crate::error::{QueryError, quoted};
use crate::json::{self, Value};

/// The field that has a document's key.
pub(crate) const KEY: &str = "_id";

/// A path into a value. The empty one names the value itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Field {
    name: String,
    steps: Vec<String>,
}

/// Why a value has no such field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Absent {
    /// An object lacks it. Only this satisfies `$exists: false`.
    Missing,
    /// The path leads through a scalar, or past the end of an array.
    Unreachable,
}

impl Field {
    /// The value itself, as a condition under `$elemMatch` names it.
    pub(crate) fn whole() -> Self {
        Self { name: String::new(), steps: Vec::new() }
    }

    pub(crate) fn parse(name: &str) -> Result<Self, QueryError> {
        let mut previous = None;
        let is_separator = |character: char| {
            let is_escaped = previous.replace(character) == Some('\\');
            character == '.' && !is_escaped
        };
        let steps: Vec<&str> = name.split(is_separator).collect();
        if steps.contains(&"") {
            let reason = format!("the field name {} has an empty part", quoted(name));
            return Err(QueryError::invalid("invalid_field_name", reason));
        }
        let steps = steps.into_iter().map(|step| step.replace('\\', "")).collect();
        Ok(Self { name: name.to_owned(), steps })
    }

    /// The name as it was written, by which selectors, sorts and indexes are compared.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn steps(&self) -> &[String] {
        &self.steps
    }

    pub(crate) fn find<'v, 'a>(&self, value: &'v Value<'a>) -> Result<&'v Value<'a>, Absent> {
        self.steps.iter().try_fold(value, |value, step| match value {
            Value::Object(fields) => json::get(fields, step).ok_or(Absent::Missing),
            Value::Array(items) => {
                let position = step.parse::<i64>().ok().and_then(|at| usize::try_from(at).ok());
                position.and_then(|at| items.get(at)).ok_or(Absent::Unreachable)
            }
            _ => Err(Absent::Unreachable),
        })
    }
}
