//! Numbers. CouchDB keeps integers and floats apart, and Fabric decides which one it gets.

use std::borrow::Cow;
use std::cmp::Ordering;

/// From here on, a 64-bit float does not hold every integer.
const EXACT_BELOW: f64 = 9_007_199_254_740_992.0;
/// From here on, Go writes a float with an exponent.
const PLAIN_BELOW: f64 = 1e21;
/// Below this, Go writes a float with an exponent.
const PLAIN_FROM: f64 = 1e-6;

/// A finite number and the way it was written.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Number<'a> {
    literal: Cow<'a, str>,
    float: f64,
    /// A stored value reaches CouchDB through a float, so `1.0` arrives as the integer 1. A query's
    /// numbers arrive as they were written.
    is_stored: bool,
}

impl<'a> Number<'a> {
    /// `None` for a number outside the range of floats.
    pub(crate) fn new(literal: impl Into<Cow<'a, str>>, is_stored: bool) -> Option<Self> {
        let literal = literal.into();
        let float: f64 = literal.parse().ok()?;
        float.is_finite().then_some(Self { literal, float, is_stored })
    }

    pub(crate) fn literal(&self) -> &str {
        &self.literal
    }

    /// The nearest float; zero has no sign.
    pub(crate) fn float(&self) -> f64 {
        self.float + 0.0
    }

    /// Its value, if CouchDB has it as an integer.
    pub(crate) fn integer(&self) -> Option<i128> {
        if !self.is_stored {
            return self.literal.parse().ok();
        }
        if self.float.fract() != 0.0 || self.float.abs() >= PLAIN_BELOW {
            return None;
        }
        if self.float.abs() < EXACT_BELOW {
            return Some(self.float as i128);
        }
        // The shortest digits that name the float, followed by zeros.
        self.float.to_string().parse().ok()
    }

    pub(crate) fn compare(&self, other: &Number<'_>) -> Ordering {
        let order = self.float().total_cmp(&other.float());
        if order.is_ne() || self.float.abs() < EXACT_BELOW {
            return order;
        }
        let exact = |number: &Number<'_>| number.integer().unwrap_or(number.float as i128);
        exact(self).cmp(&exact(other))
    }

    /// Whether it can bound a range of an index together with further values. A query's large integer
    /// shares its float with its neighbors.
    pub(crate) fn is_exact_bound(&self) -> bool {
        self.is_stored || self.float.abs() < EXACT_BELOW
    }

    /// Keeps all digits of a large integer, which CouchDB would get rounded.
    pub(crate) fn keep_digits(&mut self) {
        self.is_stored &= self.float.abs() < EXACT_BELOW || self.literal.parse::<i128>().is_err();
    }

    /// The text that comes back from CouchDB.
    pub(crate) fn rewritten(&self) -> String {
        let float = self.float();
        if float == 0.0 || (PLAIN_FROM..PLAIN_BELOW).contains(&float.abs()) {
            return float.to_string();
        }
        let text = format!("{float:e}");
        if text.contains("e-") { text } else { text.replace('e', "e+") }
    }

    pub(crate) fn to_static(&self) -> Number<'static> {
        let literal = Cow::Owned(self.literal.to_string());
        Number { literal, float: self.float, is_stored: self.is_stored }
    }
}
