//! Chooses the index of a query, and the part of it to read (CouchDB: `mango_idx_view`,
//! `mango_cursor_view`).
//!
//! The choice decides the order of the results, so it has to be CouchDB's even where another index
//! would be faster.

use std::cmp::{Ordering, Reverse};
use std::collections::BTreeMap;

use crate::collate::{self, ABOVE_ALL, Order};
use crate::error::QueryError;
use crate::field::{Field, KEY};
use crate::index::IndexDefinition;
use crate::json::{self, Numbers, Value};
use crate::query::Query;
use crate::selector::{Comparison, Condition, Selector};

/// A part of an ordered set of keys or index entries, and the direction in which it is read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    /// The smallest member.
    pub start: Vec<u8>,
    /// The first member that is too large. The span is empty unless it is above `start`.
    pub end: Vec<u8>,
    /// Whether the largest member comes first.
    pub descends: bool,
}

impl Span {
    /// Makes reading begin at `position`, or just past it.
    pub(crate) fn resume_at(&mut self, mut position: Vec<u8>, includes_it: bool) {
        if includes_it == self.descends {
            position.push(0);
        }
        match self.descends {
            true => self.end = position,
            false => self.start = position,
        }
    }
}

pub(crate) struct Plan {
    /// The position of the index among those at hand; `None` reads the keys themselves.
    pub(crate) index: Option<usize>,
    /// `None` where the conditions contradict each other.
    pub(crate) span: Option<Span>,
    /// Whether it reads every key.
    pub(crate) scans: bool,
}

pub(crate) fn plan(query: &Query, indexes: &[&IndexDefinition]) -> Result<Plan, QueryError> {
    let ranges = Ranges::of(&query.selector);
    let descends = query.sort.descends;
    let is_void =
        matches!(&query.selector, Selector::And(parts) | Selector::Or(parts) if parts.is_empty());
    if let Some((position, index)) = choose(query, indexes, &ranges) {
        let is_empty = is_void || index.fields().next().is_some_and(|first| ranges.excludes(first));
        let span = (!is_empty).then(|| index_span(&ranges.prefix(index), descends));
        return Ok(Plan { index: Some(position), span, scans: false });
    }
    let sorts_by_key = matches!(query.sort.fields.as_slice(), [only] if only.name() == KEY);
    let bounds_key = query
        .selector
        .certain()
        .into_iter()
        .any(|(field, condition)| field.name() == KEY && !bounds_of(condition).is_empty());
    if !(query.sort.fields.is_empty() || sorts_by_key && bounds_key) {
        return Err(QueryError::NoIndex { advice: advice(query).unwrap_or_default() });
    }
    let is_empty = is_void || ranges.excludes(KEY);
    let span = (!is_empty).then(|| key_span(ranges.by_field.get(KEY), descends));
    let scans = span.as_ref().is_some_and(|span| span.start.is_empty() && span.end == [ABOVE_ALL]);
    Ok(Plan { index: None, span, scans })
}

/// The position of the index that a query would read among these; `None` if none is usable.
#[must_use]
pub fn chosen_index(query: &Query, indexes: &[&IndexDefinition]) -> Option<usize> {
    choose(query, indexes, &Ranges::of(&query.selector)).map(|(position, _)| position)
}

/// Of the usable indexes: one that the query names, then the one with most leading fields that
/// have bounds, then the one with fewest fields, then the first by name.
fn choose<'i>(
    query: &Query,
    indexes: &[&'i IndexDefinition],
    ranges: &Ranges,
) -> Option<(usize, &'i IndexDefinition)> {
    let is_named = |index: &IndexDefinition| {
        query.use_index.as_ref().is_some_and(|choice| {
            choice.design == index.design()
                && choice.name.as_ref().is_none_or(|name| name == index.name())
        })
    };
    let usable =
        indexes.iter().copied().enumerate().filter(|(_, index)| {
            (is_named(index) || !index.is_partial()) && is_usable(query, index)
        });
    usable.min_by_key(|&(_, index)| {
        let bounded = ranges.prefix(index).len();
        (!is_named(index), Reverse(bounded), index.columns.len(), index.design(), index.name())
    })
}

/// Whether an index has every match that has the fields to sort by, and has them in that order.
fn is_usable(query: &Query, index: &IndexDefinition) -> bool {
    let sort = query.sort.fields.as_slice();
    let is_present = |column: &Field| {
        column.name() == KEY || sort.contains(column) || query.selector.requires(column.name())
    };
    if !index.columns.iter().all(is_present) {
        return false;
    }
    let Some(first) = sort.first() else { return true };
    let Some(start) = index.columns.iter().position(|column| column == first) else { return false };
    let (leading, rest) = index.columns.split_at(start);
    let constant = constant_fields(&query.selector);
    rest.starts_with(sort) && leading.iter().all(|column| constant.contains(&column))
}

/// The fields that have one value in all matches.
fn constant_fields(selector: &Selector) -> Vec<&Field> {
    let certain = selector.certain().into_iter();
    let equal = certain
        .filter(|(_, condition)| matches!(condition, Condition::Compare(Comparison::Equal, _)));
    equal.map(|(field, _)| field).collect()
}

/// An index file that serves a query: its constant fields, then those to sort by, or else one with
/// bounds. `None` if no index can narrow the query.
pub(crate) fn advice(query: &Query) -> Option<String> {
    let sort = query.sort.fields.as_slice();
    let is_indexable = |field: &&Field| !field.steps().is_empty() && field.name() != KEY;
    let mut fields: Vec<&Field> = Vec::new();
    for field in constant_fields(&query.selector).into_iter().filter(is_indexable) {
        if !sort.contains(field) && !fields.contains(&field) {
            fields.push(field);
        }
    }
    let certain = query.selector.certain().into_iter();
    let bounded = certain.filter(|(_, condition)| !bounds_of(condition).is_empty());
    let bounded =
        bounded.map(|(field, _)| field).filter(is_indexable).find(|field| !fields.contains(field));
    fields.extend(sort);
    fields.extend(bounded.filter(|_| sort.is_empty()));
    let names: Vec<&str> = fields.into_iter().map(Field::name).collect();
    if names.is_empty() {
        return None;
    }
    let write = |value: Value<'_>| json::to_text(&value, Numbers::AsWritten);
    let name = write(Value::text(format!("by-{}", names.join("-"))));
    let fields = write(Value::Array(names.into_iter().map(Value::text).collect()));
    Some(format!(r#"{{"index":{{"fields":{fields}}},"ddoc":{name},"name":{name},"type":"json"}}"#))
}

fn index_span(ranges: &[&Range], descends: bool) -> Span {
    let lows = ranges.iter().map_while(|range| range.low.as_ref());
    let start = collate::key_of(lows.map(|low| &low.value));
    let highs = ranges.iter().map_while(|range| range.high.as_ref());
    let mut end = collate::key_of(highs.map(|high| &high.value));
    end.push(ABOVE_ALL);
    Span { start, end, descends }
}

fn key_span(range: Option<&Range>, descends: bool) -> Span {
    let low = range.and_then(|range| range.low.as_ref()?.value.as_str());
    let high = range.and_then(|range| range.high.as_ref()?.value.as_str());
    let start = low.unwrap_or_default().as_bytes().to_vec();
    let end = high.map_or(vec![ABOVE_ALL], |high| [high.as_bytes(), &[0]].concat());
    Span { start, end, descends }
}

/// The bounds that a selector sets on fields.
struct Ranges {
    by_field: BTreeMap<String, Range>,
}

impl Ranges {
    fn of(selector: &Selector) -> Self {
        let mut by_field: BTreeMap<String, Range> = BTreeMap::new();
        for (field, condition) in selector.certain() {
            for (side, bound) in bounds_of(condition) {
                by_field.entry(field.name().to_owned()).or_default().narrow(side, bound);
            }
        }
        // CouchDB plans with the first contradiction alone.
        if let Some((name, range)) = by_field.iter().find(|(_, range)| range.is_contradictory) {
            return Self { by_field: BTreeMap::from([(name.clone(), range.clone())]) };
        }
        Self { by_field }
    }

    /// The ranges of the leading fields of an index, as far as each has one.
    fn prefix(&self, index: &IndexDefinition) -> Vec<&Range> {
        index.fields().map_while(|name| self.by_field.get(name)).collect()
    }

    fn excludes(&self, name: &str) -> bool {
        self.by_field.get(name).is_some_and(|range| range.is_contradictory)
    }
}

#[derive(Clone, Default)]
struct Range {
    low: Option<Bound>,
    high: Option<Bound>,
    /// Whether CouchDB finds it empty. It misses `$gt` after `$eq` with the same value.
    is_contradictory: bool,
}

#[derive(Clone)]
struct Bound {
    value: Value<'static>,
    is_strict: bool,
}

#[derive(Clone, Copy)]
enum Side {
    Low,
    High,
}

impl Range {
    fn narrow(&mut self, side: Side, new: Bound) {
        let (bound, narrower) = match side {
            Side::Low => (&mut self.low, Ordering::Greater),
            Side::High => (&mut self.high, Ordering::Less),
        };
        let order =
            bound.as_ref().map_or(narrower, |old| Order::Collated.compare(&new.value, &old.value));
        if order == narrower || order.is_eq() && new.is_strict {
            *bound = Some(new);
        }
        let is_checked = order == narrower || order.is_eq() && matches!(side, Side::High);
        self.is_contradictory |= is_checked && self.is_empty();
    }

    fn is_empty(&self) -> bool {
        let (Some(low), Some(high)) = (&self.low, &self.high) else { return false };
        let order = Order::Collated.compare(&low.value, &high.value);
        order.is_gt() || order.is_eq() && (low.is_strict || high.is_strict)
    }
}

fn bounds_of(condition: &Condition) -> Vec<(Side, Bound)> {
    let bound =
        |side, value: &Value<'static>, is_strict| (side, Bound { value: value.clone(), is_strict });
    match condition {
        Condition::Compare(comparison, value) => match comparison {
            Comparison::Less => vec![bound(Side::High, value, true)],
            Comparison::AtMost => vec![bound(Side::High, value, false)],
            Comparison::Equal => {
                vec![bound(Side::Low, value, false), bound(Side::High, value, false)]
            }
            Comparison::Unequal => Vec::new(),
            Comparison::AtLeast => vec![bound(Side::Low, value, false)],
            Comparison::Greater => vec![bound(Side::Low, value, true)],
        },
        // U+FFFF collates above every other character.
        Condition::BeginsWith(prefix) => vec![
            bound(Side::Low, &Value::text(prefix.clone()), false),
            bound(Side::High, &Value::text(format!("{prefix}\u{ffff}")), false),
        ],
        _ => Vec::new(),
    }
}
