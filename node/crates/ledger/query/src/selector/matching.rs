//! Whether a document matches a selector (CouchDB: `mango_selector:match`).

use super::{Comparison, Condition, Selector};
use crate::collate::{Order, identical};
use crate::error::QueryError;
use crate::field::{Absent, KEY};
use crate::json::Value;
use crate::limits::Meter;

impl Selector {
    pub(crate) fn matches(
        &self,
        document: &Value<'_>,
        meter: &Meter<'_>,
    ) -> Result<bool, QueryError> {
        settled(Matcher { order: Order::Collated, meter }.selector(self, document))
    }
}

/// Why matching ends early.
enum Stop {
    /// CouchDB raises an error here, which fails the enclosing operator on elements.
    NoMatch,
    Failed(QueryError),
}

type Verdict = Result<bool, Stop>;

fn settled(verdict: Verdict) -> Result<bool, QueryError> {
    match verdict {
        Ok(matches) => Ok(matches),
        Err(Stop::NoMatch) => Ok(false),
        Err(Stop::Failed(error)) => Err(error),
    }
}

fn any<T>(items: impl IntoIterator<Item = T>, mut test: impl FnMut(T) -> Verdict) -> Verdict {
    for item in items {
        if test(item)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn all<T>(items: impl IntoIterator<Item = T>, mut test: impl FnMut(T) -> Verdict) -> Verdict {
    Ok(!any(items, |item| Ok(!test(item)?))?)
}

#[derive(Clone, Copy)]
struct Matcher<'m> {
    order: Order,
    meter: &'m Meter<'m>,
}

impl Matcher<'_> {
    fn selector(self, selector: &Selector, value: &Value<'_>) -> Verdict {
        self.spend(1)?;
        match selector {
            Selector::Everything => Ok(true),
            Selector::And(parts) => all(parts, |part| self.selector(part, value)),
            Selector::Or(parts) if parts.is_empty() => Ok(true),
            Selector::Or(parts) => any(parts, |part| self.selector(part, value)),
            Selector::Not(part) => Ok(!self.selector(part, value)?),
            Selector::Nor(_) => Err(Stop::NoMatch),
            Selector::Field(field, condition) => match field.find(value) {
                Ok(found) if field.name() == KEY => {
                    Self { order: Order::Raw, ..self }.condition(condition, found)
                }
                Ok(found) => self.condition(condition, found),
                Err(Absent::Missing) => Ok(matches!(condition, Condition::Exists(false))),
                Err(Absent::Unreachable) => Ok(false),
            },
        }
    }

    fn condition(self, condition: &Condition, value: &Value<'_>) -> Verdict {
        let caught = |verdict: Verdict| settled(verdict).map_err(Stop::Failed);
        match (condition, value) {
            (Condition::Not(condition), _) => Ok(!self.condition(condition, value)?),
            (Condition::Compare(comparison, operand), _) => {
                self.compare(*comparison, value, operand)
            }
            (Condition::In(operands), Value::Array(items)) => {
                any(items, |item| self.is_among(item, operands))
            }
            (Condition::In(operands), _) => self.is_among(value, operands),
            (Condition::All(operands), Value::Array(items)) => self.has_all(value, items, operands),
            (Condition::Exists(exists), _) => Ok(*exists),
            (Condition::Type(name), _) => Ok(name == value.type_name()),
            (Condition::Size(size), Value::Array(items)) => {
                Ok(usize::try_from(*size) == Ok(items.len()))
            }
            (Condition::Mod { divisor, remainder }, Value::Number(number)) => {
                let found = number.integer().and_then(|integer| integer.checked_rem(*divisor));
                Ok(found == Some(*remainder))
            }
            (Condition::Regex(pattern), Value::String(text)) => {
                pattern.is_match(text, self.meter).map_err(Stop::Failed)
            }
            (Condition::BeginsWith(prefix), Value::String(text)) => Ok(text.starts_with(prefix)),
            (Condition::ElemMatch(inner), Value::Array(items)) => {
                caught(any(items, |item| self.selector(inner, item)))
            }
            (Condition::AllMatch(inner), Value::Array(items)) if !items.is_empty() => {
                caught(all(items, |item| self.selector(inner, item)))
            }
            (Condition::KeyMapMatch(inner), Value::Object(fields)) => {
                caught(any(fields, |(name, _)| self.selector(inner, &Value::text(name.as_ref()))))
            }
            _ => Ok(false),
        }
    }

    fn compare(self, comparison: Comparison, value: &Value<'_>, operand: &Value<'_>) -> Verdict {
        self.spend(cost(value))?;
        let order = || self.order.compare(value, operand);
        Ok(match comparison {
            Comparison::Less => order().is_lt(),
            Comparison::AtMost => order().is_le(),
            Comparison::Equal => self.order.equals(value, operand),
            Comparison::Unequal => !self.order.equals(value, operand),
            Comparison::AtLeast => order().is_ge(),
            Comparison::Greater => order().is_gt(),
        })
    }

    fn is_among(self, value: &Value<'_>, operands: &[Value<'_>]) -> Verdict {
        any(operands, |operand| self.compare(Comparison::Equal, value, operand))
    }

    /// `$all`: the array has every operand, or it is the only operand. Neither uses collation.
    fn has_all(self, array: &Value<'_>, items: &[Value<'_>], operands: &[Value<'_>]) -> Verdict {
        let is_item = |operand: &Value<'_>| {
            self.spend(items.len())?;
            Ok(items.iter().any(|item| identical(item, operand)))
        };
        match operands {
            [] => Ok(false),
            [only] if Order::Raw.equals(array, only) => Ok(true),
            _ => all(operands, is_item),
        }
    }

    fn spend(self, steps: usize) -> Result<(), Stop> {
        self.meter.spend(steps).map_err(Stop::Failed)
    }
}

/// The steps that one comparison of a value is charged.
fn cost(value: &Value<'_>) -> usize {
    1 + value.as_str().map_or(0, |text| text.len() / 16)
}
