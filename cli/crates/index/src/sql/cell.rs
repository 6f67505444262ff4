//! The values of parameters and results.

use crate::data::{Data, Form, Position, Time};
use crate::text;

/// A value of either database.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Cell {
    Null,
    Bool(bool),
    Int(i64),
    Text(String),
    Bytes(Vec<u8>),
    Time(Time),
}

impl Cell {
    /// A key or a name of the ledger, in its stored form.
    pub(crate) fn name(text: &str) -> Self {
        Self::Text(text::bounded(text))
    }

    /// The columns `…_json`, `…_text` and `…_bytes`, of which one has the value.
    pub(crate) fn value(bytes: Option<&[u8]>) -> [Self; 3] {
        let Some(bytes) = bytes else { return [Self::Null, Self::Null, Self::Null] };
        match Form::of(bytes) {
            Form::Json(text) => [text.into(), Self::Null, Self::Null],
            Form::Text(text) => [Self::Null, text.into(), Self::Null],
            Form::Binary => [Self::Null, Self::Null, bytes.to_vec().into()],
        }
    }

    /// Its size in memory, roughly.
    pub(crate) fn size(&self) -> usize {
        size_of::<Self>()
            + match self {
                Self::Text(text) => text.len(),
                Self::Bytes(bytes) => bytes.len(),
                _ => 0,
            }
    }
}

impl From<bool> for Cell {
    fn from(value: bool) -> Self {
        Self::Bool(value)
    }
}

impl From<i64> for Cell {
    fn from(value: i64) -> Self {
        Self::Int(value)
    }
}

impl From<u64> for Cell {
    fn from(value: u64) -> Self {
        Self::Int(i64::try_from(value).unwrap_or(i64::MAX))
    }
}

impl From<usize> for Cell {
    fn from(value: usize) -> Self {
        (value as u64).into()
    }
}

impl From<&str> for Cell {
    fn from(value: &str) -> Self {
        Self::Text(value.to_owned())
    }
}

impl From<String> for Cell {
    fn from(value: String) -> Self {
        Self::Text(value)
    }
}

impl From<Vec<u8>> for Cell {
    fn from(value: Vec<u8>) -> Self {
        Self::Bytes(value)
    }
}

impl From<Time> for Cell {
    fn from(value: Time) -> Self {
        Self::Time(value)
    }
}

impl<T: Into<Cell>> From<Option<T>> for Cell {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

/// A row of a result. Each method takes the next columns; one that is `NULL` reads as empty.
pub(crate) struct Row(std::vec::IntoIter<Cell>);

impl Row {
    pub(crate) fn new(cells: Vec<Cell>) -> Self {
        Self(cells.into_iter())
    }

    pub(crate) fn maybe_number(&mut self) -> Option<u64> {
        match self.0.next()? {
            Cell::Int(number) => u64::try_from(number).ok(),
            _ => None,
        }
    }

    pub(crate) fn number(&mut self) -> u64 {
        self.maybe_number().unwrap_or_default()
    }

    pub(crate) fn flag(&mut self) -> bool {
        matches!(self.0.next(), Some(Cell::Bool(true) | Cell::Int(1)))
    }

    pub(crate) fn maybe_text(&mut self) -> Option<String> {
        match self.0.next()? {
            Cell::Text(text) => Some(text),
            _ => None,
        }
    }

    pub(crate) fn text(&mut self) -> String {
        self.maybe_text().unwrap_or_default()
    }

    /// The inverse of [`Cell::name`].
    pub(crate) fn maybe_name(&mut self) -> Option<String> {
        self.maybe_text().map(text::restore)
    }

    pub(crate) fn name(&mut self) -> String {
        text::restore(self.text())
    }

    pub(crate) fn maybe_bytes(&mut self) -> Option<Vec<u8>> {
        match self.0.next()? {
            Cell::Bytes(bytes) => Some(bytes),
            _ => None,
        }
    }

    pub(crate) fn maybe_time(&mut self) -> Option<Time> {
        match self.0.next()? {
            Cell::Time(time) => Some(time),
            Cell::Text(text) => Time::parse(&text),
            _ => None,
        }
    }

    pub(crate) fn time(&mut self) -> Time {
        self.maybe_time().unwrap_or_default()
    }

    pub(crate) fn position(&mut self) -> Position {
        Position { block: self.number(), position: self.number() }
    }

    pub(crate) fn json<T: serde::de::DeserializeOwned + Default>(&mut self) -> T {
        serde_json::from_str(&self.text()).unwrap_or_default()
    }

    /// A JSON array of [`Data::to_stored`].
    pub(crate) fn arguments(&mut self) -> Vec<Data> {
        self.json::<Vec<serde_json::Value>>().iter().map(Data::from_stored).collect()
    }

    /// The inverse of [`Cell::value`].
    pub(crate) fn value(&mut self) -> Option<Data> {
        let json = self.maybe_text().map(Data::from_json);
        let text = self.maybe_text().map(Data::from_text);
        let bytes = self.maybe_bytes().map(|bytes| Data::of(&bytes));
        json.or(text).or(bytes)
    }

    /// The same three columns as they were written.
    pub(crate) fn value_bytes(&mut self) -> Vec<u8> {
        let json = self.maybe_text().map(String::into_bytes);
        let text = self.maybe_text().map(String::into_bytes);
        json.or(text).or(self.maybe_bytes()).unwrap_or_default()
    }
}
