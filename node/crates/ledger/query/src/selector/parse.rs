//! From a selector's JSON to its normal form (CouchDB: `mango_selector:normalize`).

use super::{Comparison, Condition, Selector};
use crate::error::{QueryError, quoted};
use crate::field::Field;
use crate::json::Value;
use crate::pattern::Patterns;

/// Most conditions of a selector.
const MAX_CONDITIONS: usize = 10_000;
/// Longest name of a field with the names around it, bytes. Each condition has its own copy.
const MAX_NAME_BYTES: usize = 1024;
/// Most bytes of these names in all conditions together.
const MAX_ALL_NAMES_BYTES: usize = 128 * 1024;

impl Selector {
    pub(crate) fn parse(json: &Value<'_>) -> Result<Self, QueryError> {
        let Value::Object(fields) = json else {
            let reason = format!("the selector must be an object, not {}", json.type_name());
            return Err(QueryError::invalid("invalid_selector_json", reason));
        };
        if fields.is_empty() {
            return Ok(Self::Everything);
        }
        match Parser::default().selector(json, "")?.without_negations(false) {
            Self::Field(field, _) if field.steps().is_empty() => {
                Err(QueryError::invalid("invalid_selector", "a condition has no field name"))
            }
            selector => Ok(selector),
        }
    }

    /// Moves negations into the conditions; negates the whole if `is_negated`.
    fn without_negations(self, is_negated: bool) -> Self {
        let each = |parts: Vec<Self>, is_negated: bool| -> Vec<Self> {
            parts.into_iter().map(|part| part.without_negations(is_negated)).collect()
        };
        match (self, is_negated) {
            (Self::Not(part), _) => part.without_negations(!is_negated),
            (Self::And(parts), false) => Self::And(each(parts, false)),
            (Self::And(parts), true) => Self::Or(each(parts, true)),
            (Self::Or(parts), false) | (Self::Nor(parts), true) => Self::Or(each(parts, false)),
            (Self::Or(parts), true) | (Self::Nor(parts), false) => Self::And(each(parts, true)),
            (Self::Field(field, condition), true) => Self::Field(field, condition.negated()),
            (selector, _) => selector,
        }
    }
}

impl Condition {
    fn negated(self) -> Self {
        match self {
            Self::Compare(comparison, operand) => Self::Compare(comparison.opposite(), operand),
            Self::Exists(exists) => Self::Exists(!exists),
            Self::Not(condition) => *condition,
            condition => Self::Not(Box::new(condition)),
        }
    }
}

impl Comparison {
    fn opposite(self) -> Self {
        match self {
            Self::Less => Self::AtLeast,
            Self::AtMost => Self::Greater,
            Self::Equal => Self::Unequal,
            Self::Unequal => Self::Equal,
            Self::AtLeast => Self::Less,
            Self::Greater => Self::AtMost,
        }
    }
}

#[derive(Default)]
struct Parser {
    conditions: usize,
    name_bytes: usize,
    patterns: Patterns,
}

impl Parser {
    /// The selector that `json` states about the field `path`.
    fn selector(&mut self, json: &Value<'_>, path: &str) -> Result<Selector, QueryError> {
        let members = match json {
            Value::Object(members) => members.as_slice(),
            _ => &[],
        };
        match members {
            [] => self.on_field(path, Condition::Compare(Comparison::Equal, json.to_static())),
            [(name, argument)] => self.member(name, argument, path),
            _ => {
                let parts = members.iter().map(|(name, value)| self.member(name, value, path));
                Ok(Selector::And(parts.collect::<Result<_, _>>()?))
            }
        }
    }

    fn member(
        &mut self,
        name: &str,
        argument: &Value<'_>,
        path: &str,
    ) -> Result<Selector, QueryError> {
        match name {
            "$and" => self.parts(name, argument, path).map(Selector::And),
            "$or" => self.parts(name, argument, path).map(Selector::Or),
            "$nor" => self.parts(name, argument, path).map(Selector::Nor),
            "$not" => self.inner(name, argument, path).map(Selector::Not),
            _ if name.starts_with('$') => {
                let condition = self.condition(name, argument)?;
                self.on_field(path, condition)
            }
            _ if path.len() + name.len() > MAX_NAME_BYTES => {
                let what = "the length of a field name in bytes";
                Err(QueryError::Limit { what, limit: MAX_NAME_BYTES })
            }
            _ if path.is_empty() => self.selector(argument, name),
            _ => self.selector(argument, &format!("{path}.{name}")),
        }
    }

    fn parts(
        &mut self,
        operator: &str,
        argument: &Value<'_>,
        path: &str,
    ) -> Result<Vec<Selector>, QueryError> {
        let Value::Array(parts) = argument else { return Err(needs(operator, "an array")) };
        parts.iter().map(|part| self.selector(part, path)).collect()
    }

    fn inner(
        &mut self,
        operator: &str,
        argument: &Value<'_>,
        path: &str,
    ) -> Result<Box<Selector>, QueryError> {
        match argument {
            Value::Object(_) => self.selector(argument, path).map(Box::new),
            _ => Err(needs(operator, "an object")),
        }
    }

    fn on_field(&mut self, path: &str, condition: Condition) -> Result<Selector, QueryError> {
        self.conditions += 1;
        if self.conditions > MAX_CONDITIONS {
            let what = "the number of conditions";
            return Err(QueryError::Limit { what, limit: MAX_CONDITIONS });
        }
        self.name_bytes += path.len();
        if self.name_bytes > MAX_ALL_NAMES_BYTES {
            let what = "the length of all conditions' field names in bytes";
            return Err(QueryError::Limit { what, limit: MAX_ALL_NAMES_BYTES });
        }
        let field = if path.is_empty() { Field::whole() } else { Field::parse(path)? };
        Ok(Selector::Field(field, condition))
    }

    fn condition(&mut self, operator: &str, argument: &Value<'_>) -> Result<Condition, QueryError> {
        let compare = |comparison| Condition::Compare(comparison, argument.to_static());
        let text = || argument.as_str().ok_or_else(|| needs(operator, "a string"));
        let list = || match argument.to_static() {
            Value::Array(items) => Ok(items),
            _ => Err(needs(operator, "an array")),
        };
        Ok(match operator {
            "$lt" => compare(Comparison::Less),
            "$lte" => compare(Comparison::AtMost),
            "$eq" => compare(Comparison::Equal),
            "$ne" => compare(Comparison::Unequal),
            "$gte" => compare(Comparison::AtLeast),
            "$gt" => compare(Comparison::Greater),
            "$in" => Condition::In(list()?),
            "$nin" => Condition::In(list()?).negated(),
            "$all" => Condition::All(list()?),
            "$type" => Condition::Type(text()?.to_owned()),
            "$regex" => Condition::Regex(self.patterns.compile(text()?)?),
            "$beginsWith" => Condition::BeginsWith(text()?.to_owned()),
            "$elemMatch" => Condition::ElemMatch(self.inner(operator, argument, "")?),
            "$allMatch" => Condition::AllMatch(self.inner(operator, argument, "")?),
            "$keyMapMatch" => Condition::KeyMapMatch(self.inner(operator, argument, "")?),
            "$exists" => match argument {
                Value::Bool(exists) => Condition::Exists(*exists),
                _ => return Err(needs(operator, "true or false")),
            },
            "$size" => {
                let size = argument.as_integer().filter(|size| *size >= 0);
                Condition::Size(size.ok_or_else(|| needs(operator, "an integer from 0 on"))?)
            }
            "$mod" => modulo(argument)
                .ok_or_else(|| needs(operator, "two integers, of which the first is not 0"))?,
            "$text" => return Err(QueryError::invalid("not_supported", "there is no text search")),
            _ => {
                let reason = format!("there is no operator {}", quoted(operator));
                return Err(QueryError::invalid("invalid_operator", reason));
            }
        })
    }
}

fn modulo(argument: &Value<'_>) -> Option<Condition> {
    let Value::Array(items) = argument else { return None };
    let [divisor, remainder] = items.as_slice() else { return None };
    let divisor = divisor.as_integer().filter(|divisor| *divisor != 0)?;
    Some(Condition::Mod { divisor, remainder: remainder.as_integer()? })
}

fn needs(operator: &str, what: &str) -> QueryError {
    QueryError::invalid("bad_arg", format!("{operator} needs {what}"))
}
