//! What turns a ledger's values into columns, for [`crate::fuzzing`].

use weft_index::Data;

use super::columns;
use super::display::Extent;

pub(crate) fn values<'a>(values: impl Iterator<Item = &'a [u8]>) {
    let values: Vec<Data> = values.map(Data::of).collect();
    let table = serde_json::to_value(columns::table(&values, Extent::Brief)).unwrap_or_default();
    assert_eq!(table["rows"].as_array().map(Vec::len), Some(values.len()));
}
