//! The order of JSON values, as a comparison and as bytes for indexes.
//!
//! Types ascend as null, false, true, numbers, strings, arrays, objects. Strings follow the root
//! collation of Unicode, also for equality.

use std::cmp::Ordering;
use std::sync::LazyLock;

use icu_collator::options::CollatorOptions;
use icu_collator::{CollationKeySink, CollatorBorrowed};

use crate::json::Value;

/// The version of the bytes of index entries. It rises with every change of them, also one through
/// the collation library. An index of another version must be built again.
pub const KEY_FORM: u32 = 1;

static COLLATOR: LazyLock<CollatorBorrowed<'static>> =
    LazyLock::new(|| CollatorBorrowed::new_root(CollatorOptions::default()));

/// Ends a string, an array or an object; below every other byte of a key.
const END: u8 = 0;
const NUMBER: u8 = 4;
const STRING: u8 = 5;
const ARRAY: u8 = 6;
const OBJECT: u8 = 7;
/// Above the first byte of every value, and above every byte of UTF-8.
pub(crate) const ABOVE_ALL: u8 = 0xff;

/// Most bytes that an index keeps of a document's values. Values that agree so far are ordered by
/// their documents' keys.
const MAX_KEY_BYTES: usize = 4096;

/// A way to order values.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Order {
    Collated,
    /// Erlang's order of terms, in which strings compare by their bytes. It applies to `_id`.
    Raw,
}

impl Order {
    pub(crate) fn compare(self, one: &Value<'_>, other: &Value<'_>) -> Ordering {
        match (one, other) {
            (Value::Number(one), Value::Number(other)) => one.compare(other),
            (Value::String(one), Value::String(other)) => self.compare_text(one, other),
            (Value::Array(one), Value::Array(other)) => {
                let orders = one.iter().zip(other).map(|(one, other)| self.compare(one, other));
                first_difference(orders).then(one.len().cmp(&other.len()))
            }
            (Value::Object(one), Value::Object(other)) => {
                let orders = one.iter().zip(other).map(|(one, other)| {
                    self.compare_text(&one.0, &other.0).then_with(|| self.compare(&one.1, &other.1))
                });
                first_difference(orders).then(one.len().cmp(&other.len()))
            }
            _ => self.rank(one).cmp(&self.rank(other)),
        }
    }

    pub(crate) fn equals(self, one: &Value<'_>, other: &Value<'_>) -> bool {
        // No two strings of printable ASCII collate alike.
        let is_plain = |text: &str| text.bytes().all(|byte| (b' '..=b'~').contains(&byte));
        match (one, other) {
            (Value::String(one), Value::String(other)) if is_plain(one) && is_plain(other) => {
                one == other
            }
            _ => self.compare(one, other).is_eq(),
        }
    }

    fn compare_text(self, one: &str, other: &str) -> Ordering {
        match self {
            Self::Collated => COLLATOR.compare(one, other),
            Self::Raw => one.cmp(other),
        }
    }

    fn rank(self, value: &Value<'_>) -> u8 {
        match (self, value) {
            (Self::Collated, value) => tag(value),
            (Self::Raw, Value::Number(_)) => 0,
            (Self::Raw, Value::Bool(false)) => 1,
            (Self::Raw, Value::Null) => 2,
            (Self::Raw, Value::Bool(true)) => 3,
            (Self::Raw, Value::Object(_)) => 4,
            (Self::Raw, Value::Array(_)) => 5,
            (Self::Raw, Value::String(_)) => 6,
        }
    }
}

fn first_difference(mut orders: impl Iterator<Item = Ordering>) -> Ordering {
    orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
}

/// Whether two values are the same to the letter: `1` is not `1.0`, and strings have the same bytes.
pub(crate) fn identical(one: &Value<'_>, other: &Value<'_>) -> bool {
    match (one, other) {
        (Value::Number(one), Value::Number(other)) => {
            one.integer().is_some() == other.integer().is_some() && one.compare(other).is_eq()
        }
        (Value::Array(one), Value::Array(other)) => {
            one.len() == other.len() && one.iter().zip(other).all(|(a, b)| identical(a, b))
        }
        (Value::Object(one), Value::Object(other)) => {
            one.len() == other.len()
                && one.iter().zip(other).all(|(a, b)| a.0 == b.0 && identical(&a.1, &b.1))
        }
        _ => Order::Raw.compare(one, other).is_eq(),
    }
}

fn tag(value: &Value<'_>) -> u8 {
    match value {
        Value::Null => 1,
        Value::Bool(false) => 2,
        Value::Bool(true) => 3,
        Value::Number(_) => NUMBER,
        Value::String(_) => STRING,
        Value::Array(_) => ARRAY,
        Value::Object(_) => OBJECT,
    }
}

/// Bytes whose order is that of these values under [`Order::Collated`], cut off at
/// [`MAX_KEY_BYTES`]. Below that length, the bytes of some values never begin with those of as many
/// others.
///
/// A query's bound also ends after a large integer: that number may decide the comparison, but shares
/// its bytes with its neighbors.
pub(crate) fn key_of<'v>(values: impl IntoIterator<Item = &'v Value<'v>>) -> Vec<u8> {
    let mut key = Key(Vec::with_capacity(64));
    // What does not fit is left out.
    let _ = values.into_iter().try_for_each(|value| key.add_value(value));
    key.0
}

struct Key(Vec<u8>);

/// A key takes no more bytes.
struct Full;

impl Key {
    fn add(&mut self, bytes: &[u8]) -> Result<(), Full> {
        let room = MAX_KEY_BYTES - self.0.len();
        self.0.extend_from_slice(&bytes[..bytes.len().min(room)]);
        if bytes.len() > room { Err(Full) } else { Ok(()) }
    }

    fn add_value(&mut self, value: &Value<'_>) -> Result<(), Full> {
        match value {
            Value::Null | Value::Bool(_) => self.add(&[tag(value)]),
            Value::Number(number) => {
                let bits = number.float().to_bits();
                let ascending = if number.float() < 0.0 { !bits } else { bits | 1 << 63 };
                self.add(&[NUMBER])?;
                self.add(&ascending.to_be_bytes())?;
                if number.is_exact_bound() { Ok(()) } else { Err(Full) }
            }
            Value::String(text) => self.add_text(text),
            Value::Array(items) => {
                self.add(&[ARRAY])?;
                items.iter().try_for_each(|item| self.add_value(item))?;
                self.add(&[END])
            }
            Value::Object(fields) => {
                self.add(&[OBJECT])?;
                for (name, value) in fields {
                    self.add_text(name)?;
                    self.add_value(value)?;
                }
                self.add(&[END])
            }
        }
    }

    fn add_text(&mut self, text: &str) -> Result<(), Full> {
        self.add(&[STRING])?;
        // A sort key has no zero byte.
        COLLATOR.write_sort_key_to(text, self)?;
        self.add(&[END])
    }
}

impl CollationKeySink for Key {
    type Error = Full;
    type State = ();
    type Output = ();

    fn write(&mut self, (): &mut (), bytes: &[u8]) -> Result<(), Full> {
        self.add(bytes)
    }

    fn finish(&mut self, (): ()) -> Result<(), Full> {
        Ok(())
    }
}

/// What follows the [`key_of`] `count` values in an index entry; `None` if there is none.
pub(crate) fn after_key(entry: &[u8], count: usize) -> Option<&[u8]> {
    let most = &entry[..entry.len().min(MAX_KEY_BYTES)];
    let length = after_values(most, count).map_or(MAX_KEY_BYTES, |rest| most.len() - rest.len());
    entry.get(length..)
}

/// What follows the bytes of `count` values; `None` if they are not there.
fn after_values(mut key: &[u8], mut count: usize) -> Option<&[u8]> {
    let mut depth = 0_usize;
    while count > 0 {
        let (tag, rest) = key.split_first()?;
        key = rest;
        match *tag {
            NUMBER => key = key.get(8..)?,
            STRING => key = key.get(key.iter().position(|byte| *byte == END)? + 1..)?,
            ARRAY | OBJECT => depth += 1,
            END => depth = depth.checked_sub(1)?,
            _ => {}
        }
        count -= usize::from(depth == 0);
    }
    Some(key)
}
