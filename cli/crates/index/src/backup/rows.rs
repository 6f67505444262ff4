//! Rows as JSON objects, with the names of their columns. Text is as it is stored, and bytes are base64.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Map, Value};

use crate::data::Time;
use crate::sql::{Cell, Row};

/// A row, without its columns that are `NULL`.
pub(super) type Fields = Map<String, Value>;

#[derive(Clone, Copy)]
pub(super) enum Kind {
    Number,
    Time,
    Text,
    Bytes,
}

/// The columns of [`AUDIT`] after `number`.
macro_rules! audit_columns {
    () => {
        "time, channel, person, action, target, identity, function, arguments, tx_id, outcome, \
         block, idempotency_key, request_hash, envelope, result, detail"
    };
}

/// The columns of [`WEBHOOKS`].
macro_rules! webhook_columns {
    () => {
        "id, channel, person, url, kind, chaincode, event, secret, next_block, next_position, \
         failure, state"
    };
}

pub(super) use {audit_columns, webhook_columns};

pub(super) const AUDIT: &[(&str, Kind)] = &[
    ("number", Kind::Number),
    ("time", Kind::Time),
    ("channel", Kind::Text),
    ("person", Kind::Text),
    ("action", Kind::Text),
    ("target", Kind::Text),
    ("identity", Kind::Text),
    ("function", Kind::Text),
    ("arguments", Kind::Text),
    ("tx_id", Kind::Text),
    ("outcome", Kind::Text),
    ("block", Kind::Number),
    ("idempotency_key", Kind::Text),
    ("request_hash", Kind::Text),
    ("envelope", Kind::Bytes),
    ("result", Kind::Bytes),
    ("detail", Kind::Text),
];

pub(super) const WEBHOOKS: &[(&str, Kind)] = &[
    ("id", Kind::Text),
    ("channel", Kind::Text),
    ("person", Kind::Text),
    ("url", Kind::Text),
    ("kind", Kind::Text),
    ("chaincode", Kind::Text),
    ("event", Kind::Text),
    ("secret", Kind::Bytes),
    ("next_block", Kind::Number),
    ("next_position", Kind::Number),
    ("failure", Kind::Text),
    ("state", Kind::Text),
];

pub(super) fn read(row: &mut Row, columns: &[(&str, Kind)]) -> Fields {
    let field = |(name, kind): &(&str, Kind)| {
        let value = match kind {
            Kind::Number => row.maybe_number()?.into(),
            Kind::Time => row.maybe_time()?.to_string().into(),
            Kind::Text => row.maybe_text()?.into(),
            Kind::Bytes => BASE64_STANDARD.encode(row.maybe_bytes()?).into(),
        };
        Some(((*name).to_owned(), value))
    };
    columns.iter().filter_map(field).collect()
}

/// `None` if a value is not of its column's kind, or the first, which is the key, is missing.
pub(super) fn cells(fields: &Fields, columns: &[(&str, Kind)]) -> Option<Vec<Cell>> {
    fields.get(columns.first()?.0)?;
    let cell = |(name, kind): &(&str, Kind)| {
        let Some(value) = fields.get(*name) else { return Some(Cell::Null) };
        Some(match kind {
            Kind::Number => value.as_u64()?.into(),
            Kind::Time => Time::parse(value.as_str()?)?.into(),
            Kind::Text => value.as_str()?.into(),
            Kind::Bytes => BASE64_STANDARD.decode(value.as_str()?).ok()?.into(),
        })
    };
    columns.iter().map(cell).collect()
}
