//! The rows of `call_spans`: which calls a run of blocks has, so that a filter can skip the others.

use std::collections::BTreeMap;

use crate::data::Time;
use crate::error::IndexError;
use crate::sql::{Cell, Connection, Insert};

const DAY_MILLIS: i64 = 86_400_000;

/// A span's blocks are written in their order, but clients' times have none.
const CALL_SPANS: Insert = Insert {
    into: "INSERT INTO call_spans",
    conflict: "ON CONFLICT (channel, span, day, chaincode, function, msp_id, valid) DO UPDATE SET
        last_block = excluded.last_block,
        first_time = CASE WHEN excluded.first_time < call_spans.first_time
            THEN excluded.first_time ELSE call_spans.first_time END,
        last_time = CASE WHEN excluded.last_time > call_spans.last_time
            THEN excluded.last_time ELSE call_spans.last_time END",
};

/// What a filter can ask of a transaction, in the stored form.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Call {
    pub chaincode: String,
    pub function: String,
    pub msp_id: String,
    pub is_valid: bool,
}

struct Extent {
    first_block: u64,
    last_block: u64,
    first_time: Time,
    last_time: Time,
}

/// The extents by span, day and call.
#[derive(Default)]
pub(super) struct CallSpans(BTreeMap<(u64, i64, Call), Extent>);

impl CallSpans {
    pub(super) fn add(&mut self, span: u64, call: Call, block: u64, time: Time) {
        let first =
            Extent { first_block: block, last_block: block, first_time: time, last_time: time };
        let extent = self.0.entry((span, time.millis() / DAY_MILLIS, call)).or_insert(first);
        extent.last_block = block;
        extent.first_time = extent.first_time.min(time);
        extent.last_time = extent.last_time.max(time);
    }

    pub(super) fn write(
        self,
        connection: &mut Connection,
        channel: &str,
    ) -> Result<(), IndexError> {
        let row = |((span, day, call), extent): ((u64, i64, Call), Extent)| -> Vec<Cell> {
            vec![
                channel.into(),
                span.into(),
                day.into(),
                call.chaincode.into(),
                call.function.into(),
                call.msp_id.into(),
                call.is_valid.into(),
                extent.first_block.into(),
                extent.last_block.into(),
                extent.first_time.into(),
                extent.last_time.into(),
            ]
        };
        connection.insert(&CALL_SPANS, &self.0.into_iter().map(row).collect::<Vec<_>>())
    }
}
