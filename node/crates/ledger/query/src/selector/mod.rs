//! Selectors in their normal form: operators that combine, over conditions on one field each.

mod matching;
mod parse;

use crate::document::Wanted;
use crate::field::Field;
use crate::json::Value;
use crate::pattern::Pattern;

#[derive(Clone, Debug)]
pub(crate) enum Selector {
    /// `{}`.
    Everything,
    And(Vec<Selector>),
    Or(Vec<Selector>),
    /// Only under an operator on elements. Elsewhere a negation is moved into the conditions, which
    /// is why a missing field fails it.
    Not(Box<Selector>),
    /// Only under an operator on elements, where CouchDB cannot evaluate it.
    Nor(Vec<Selector>),
    Field(Field, Condition),
}

#[derive(Clone, Debug)]
pub(crate) enum Condition {
    Compare(Comparison, Value<'static>),
    In(Vec<Value<'static>>),
    All(Vec<Value<'static>>),
    Exists(bool),
    Type(String),
    Size(i128),
    Mod { divisor: i128, remainder: i128 },
    Regex(Pattern),
    BeginsWith(String),
    ElemMatch(Box<Selector>),
    AllMatch(Box<Selector>),
    KeyMapMatch(Box<Selector>),
    Not(Box<Condition>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparison {
    Less,
    AtMost,
    Equal,
    Unequal,
    AtLeast,
    Greater,
}

impl Selector {
    /// Adds the fields that the selector reads.
    pub(crate) fn add_fields_to(&self, wanted: &mut Wanted) {
        match self {
            Self::Everything => {}
            Self::And(parts) | Self::Or(parts) | Self::Nor(parts) => {
                parts.iter().for_each(|part| part.add_fields_to(wanted));
            }
            Self::Not(part) => part.add_fields_to(wanted),
            Self::Field(field, _) => wanted.add(field),
        }
    }

    /// The conditions that every match satisfies: those that only `$and` encloses.
    pub(crate) fn certain(&self) -> Vec<(&Field, &Condition)> {
        match self {
            Self::And(parts) => parts.iter().flat_map(Self::certain).collect(),
            Self::Field(field, condition) => vec![(field, condition)],
            _ => Vec::new(),
        }
    }

    /// Whether every match has this field, as far as CouchDB can tell.
    pub(crate) fn requires(&self, name: &str) -> bool {
        match self {
            Self::And(parts) => parts.iter().any(|part| part.requires(name)),
            Self::Or(parts) => parts.iter().all(|part| part.requires(name)),
            Self::Field(field, condition) => {
                field.name() == name && !matches!(condition, Condition::Exists(false))
            }
            _ => false,
        }
    }
}
