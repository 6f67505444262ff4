//! The events of contracts.

use schemars::JsonSchema;
use serde::Serialize;

use super::history::Period;
use super::page::{Page, Paging};
use super::reader::Reader;
use super::transactions::TransactionFilter;
use crate::data::{Data, Position, Time};
use crate::error::IndexError;
use crate::sql::{Cell, Row, Sql};
use crate::text;

/// The event of a valid transaction.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Event {
    /// The place of its transaction.
    #[serde(flatten)]
    pub at: Position,
    /// The id of its transaction.
    pub transaction_id: String,
    /// The time of its transaction.
    pub time: Time,
    /// The contract.
    pub chaincode: String,
    /// Its name.
    pub name: String,
    /// Its data.
    pub payload: Data,
}

/// Which events are wanted.
#[derive(Clone, Debug, Default)]
pub struct EventFilter {
    /// Those of one contract.
    pub chaincode: Option<String>,
    /// Those of one name.
    pub name: Option<String>,
}

impl Event {
    fn read(row: &mut Row) -> (Self, String) {
        let event = Self {
            at: row.position(),
            transaction_id: row.name(),
            time: row.time(),
            chaincode: row.name(),
            name: row.name(),
            payload: row.value().unwrap_or_default(),
        };
        let cursor = event.at.to_string();
        (event, cursor)
    }
}

impl Reader<'_> {
    /// The events of a period, newest first.
    pub fn events(
        &mut self,
        filter: &EventFilter,
        period: Period,
        paging: &Paging,
    ) -> Result<Page<Event>, IndexError> {
        let newest = |reader: &mut Self, sql: Sql, before, limit| {
            let sql = sql.when_at("AND (block, position) < (?, ?)", before);
            reader.page(sql.then("ORDER BY block DESC, position DESC"), limit, Event::read)
        };
        if period.from.is_none() && period.until.is_none() {
            return newest(self, self.select_events(filter), paging.position()?, paging.limit);
        }
        let chaincode = filter.chaincode.clone();
        let calls =
            TransactionFilter { chaincode, valid: Some(true), period, ..Default::default() };
        let weigh = |event: &Event| (event.at, event.payload.bytes().len());
        self.by_spans(&calls, paging, weigh, |reader, blocks, before, limit| {
            let sql = reader.select_events(filter).then("AND block >= ? AND block <= ?");
            let sql = sql.bind(*blocks.start()).bind(*blocks.end());
            let sql = sql.when("AND time >= ?", period.from).when("AND time < ?", period.until);
            newest(reader, sql, before, limit)
        })
    }

    /// Events from a place on and below a block, oldest first. `next` is set if there are more.
    pub fn events_from(
        &mut self,
        filter: &EventFilter,
        (first, below_block): (Position, u64),
        limit: usize,
    ) -> Result<Page<Event>, IndexError> {
        let sql = self.select_events(filter).then("AND (block, position) >= (?, ?) AND block < ?");
        let sql = sql.bind_position(first).bind(below_block).then("ORDER BY block, position");
        self.page(sql, limit, Event::read)
    }

    pub(super) fn event_at(&mut self, at: Position) -> Result<Option<Event>, IndexError> {
        let sql =
            self.select_events(&EventFilter::default()).then("AND block = ? AND position = ?");
        Ok(self.connection.all(sql.bind_position(at), |row| Event::read(row).0)?.pop())
    }

    fn select_events(&self, filter: &EventFilter) -> Sql {
        let sql = self.sql(
            "SELECT block, position, tx_id, time, chaincode, name, payload_json, payload_text,
             payload_bytes FROM events WHERE channel = ?",
        );
        let sql = sql.when("AND chaincode = ?", filter.chaincode.as_deref().map(Cell::name));
        sql.when("AND name = ?", filter.name.as_deref().map(text::escape))
    }
}
