//! Erlang's external term format, as far as CouchDB's JSON values need it.

use crate::json::{Number, Value};

const FLOAT: u8 = 70;
const SMALL_INTEGER: u8 = 97;
const INTEGER: u8 = 98;
const ATOM: u8 = 100;
const TUPLE: u8 = 104;
const EMPTY_LIST: u8 = 106;
/// A list of integers from 0 to 255.
const BYTE_LIST: u8 = 107;
const LIST: u8 = 108;
const BINARY: u8 = 109;
const BIG_INTEGER: u8 = 110;
const SMALL_UTF8_ATOM: u8 = 119;

/// Deepest term that is read. An object takes three levels.
const MAX_DEPTH: usize = 256;

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Term {
    Atom(String),
    Integer(i128),
    Float(f64),
    Binary(String),
    Tuple(Vec<Term>),
    List(Vec<Term>),
}

impl Term {
    /// A value as CouchDB holds it. An object is a tuple around a list of pairs.
    pub(super) fn of(value: &Value<'_>) -> Self {
        match value {
            Value::Null => Self::Atom("null".to_owned()),
            Value::Bool(value) => Self::Atom(value.to_string()),
            Value::Number(number) => {
                number.integer().map_or(Self::Float(number.float()), Self::Integer)
            }
            Value::String(text) => Self::Binary(text.to_string()),
            Value::Array(items) => Self::List(items.iter().map(Self::of).collect()),
            Value::Object(fields) => {
                let pairs = fields.iter().map(|(name, value)| {
                    Self::Tuple(vec![Self::Binary(name.to_string()), Self::of(value)])
                });
                Self::Tuple(vec![Self::List(pairs.collect())])
            }
        }
    }

    pub(super) fn to_value(&self) -> Option<Value<'static>> {
        let number = |literal: String| Number::new(literal, true).map(Value::Number);
        match self {
            Self::Atom(name) if name == "null" => Some(Value::Null),
            Self::Atom(name) => name.parse().ok().map(Value::Bool),
            Self::Integer(integer) => number(integer.to_string()),
            Self::Float(float) => number(format!("{float:e}")),
            Self::Binary(text) => Some(Value::text(text.clone())),
            Self::List(items) => {
                items.iter().map(Self::to_value).collect::<Option<_>>().map(Value::Array)
            }
            Self::Tuple(members) => {
                let [Self::List(pairs)] = members.as_slice() else { return None };
                let fields = pairs.iter().map(|pair| match pair.as_pair()? {
                    (Self::Binary(name), value) => Some((name.clone().into(), value.to_value()?)),
                    _ => None,
                });
                fields.collect::<Option<_>>().map(Value::Object)
            }
        }
    }

    pub(super) fn as_pair(&self) -> Option<(&Self, &Self)> {
        let Self::Tuple(members) = self else { return None };
        let [first, second] = members.as_slice() else { return None };
        Some((first, second))
    }

    pub(super) fn write(&self, to: &mut Vec<u8>) {
        match self {
            Self::Atom(name) => write_sized(to, ATOM, 2, name.as_bytes()),
            Self::Binary(text) => write_sized(to, BINARY, 4, text.as_bytes()),
            Self::Integer(integer) => write_integer(to, *integer),
            Self::Float(float) => {
                to.push(FLOAT);
                to.extend_from_slice(&float.to_be_bytes());
            }
            Self::Tuple(members) => {
                write_head(to, TUPLE, 1, members.len());
                members.iter().for_each(|member| member.write(to));
            }
            Self::List(items) if items.is_empty() => to.push(EMPTY_LIST),
            Self::List(items) => match as_bytes(items) {
                Some(bytes) => write_sized(to, BYTE_LIST, 2, &bytes),
                None => {
                    write_head(to, LIST, 4, items.len());
                    items.iter().for_each(|item| item.write(to));
                    to.push(EMPTY_LIST);
                }
            },
        }
    }

    pub(super) fn read(bytes: &[u8]) -> Option<Self> {
        Reader { rest: bytes }.term(MAX_DEPTH)
    }
}

fn as_bytes(items: &[Term]) -> Option<Vec<u8>> {
    u16::try_from(items.len()).ok()?;
    let bytes = items.iter().map(|item| match item {
        Term::Integer(integer) => u8::try_from(*integer).ok(),
        _ => None,
    });
    bytes.collect()
}

/// Writes a tag and a count of `width` bytes.
fn write_head(to: &mut Vec<u8>, tag: u8, width: usize, count: usize) {
    to.push(tag);
    to.extend_from_slice(&(count as u64).to_be_bytes()[8 - width..]);
}

fn write_sized(to: &mut Vec<u8>, tag: u8, width: usize, bytes: &[u8]) {
    write_head(to, tag, width, bytes.len());
    to.extend_from_slice(bytes);
}

fn write_integer(to: &mut Vec<u8>, integer: i128) {
    if let Ok(small) = u8::try_from(integer) {
        to.extend_from_slice(&[SMALL_INTEGER, small]);
    } else if let Ok(medium) = i32::try_from(integer) {
        to.push(INTEGER);
        to.extend_from_slice(&medium.to_be_bytes());
    } else {
        let magnitude = integer.unsigned_abs();
        let length = (u128::BITS - magnitude.leading_zeros()).div_ceil(8) as usize;
        write_head(to, BIG_INTEGER, 1, length);
        to.push(u8::from(integer < 0));
        to.extend_from_slice(&magnitude.to_le_bytes()[..length]);
    }
}

struct Reader<'a> {
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    fn term(&mut self, depth_left: usize) -> Option<Term> {
        let depth_left = depth_left.checked_sub(1)?;
        let [tag] = self.array()?;
        Some(match tag {
            FLOAT => Term::Float(f64::from_be_bytes(self.array()?)),
            SMALL_INTEGER => Term::Integer(u8::from_be_bytes(self.array()?).into()),
            INTEGER => Term::Integer(i32::from_be_bytes(self.array()?).into()),
            BIG_INTEGER => Term::Integer(self.big_integer()?),
            ATOM => Term::Atom(self.text(2)?),
            SMALL_UTF8_ATOM => Term::Atom(self.text(1)?),
            BINARY => Term::Binary(self.text(4)?),
            TUPLE => Term::Tuple(self.terms(1, depth_left)?),
            EMPTY_LIST => Term::List(Vec::new()),
            BYTE_LIST => Term::List(
                self.sized(2)?.iter().map(|byte| Term::Integer((*byte).into())).collect(),
            ),
            LIST => {
                let items = self.terms(4, depth_left)?;
                (self.array()? == [EMPTY_LIST]).then_some(Term::List(items))?
            }
            _ => return None,
        })
    }

    fn terms(&mut self, width: usize, depth_left: usize) -> Option<Vec<Term>> {
        let mut terms = Vec::new();
        for _ in 0..self.count(width)? {
            terms.push(self.term(depth_left)?);
        }
        Some(terms)
    }

    fn big_integer(&mut self) -> Option<i128> {
        let [length, sign] = self.array()?;
        let magnitude =
            self.take(length.into())?.iter().rev().try_fold(0_i128, |value, byte| {
                value.checked_mul(256)?.checked_add((*byte).into())
            })?;
        Some(if sign == 0 { magnitude } else { -magnitude })
    }

    fn text(&mut self, width: usize) -> Option<String> {
        String::from_utf8(self.sized(width)?.to_vec()).ok()
    }

    fn sized(&mut self, width: usize) -> Option<&'a [u8]> {
        let length = self.count(width)?;
        self.take(length)
    }

    fn count(&mut self, width: usize) -> Option<usize> {
        Some(self.take(width)?.iter().fold(0, |count, byte| count << 8 | usize::from(*byte)))
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.take(N)?.try_into().ok()
    }

    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.rest.split_at_checked(length)?;
        self.rest = rest;
        Some(taken)
    }
}
