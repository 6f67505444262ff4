//! Finds the blocks in which transactions can match a filter, by the summary in `call_spans`. An index
//! for each filter would slow the writer, and would not serve their combinations.

use std::ops::RangeInclusive;

use serde::Serialize;

use super::page::{Page, Paging};
use super::reader::Reader;
use super::transactions::TransactionFilter;
use crate::data::Position;
use crate::error::IndexError;
use crate::sql::{Cell, RESULT_BYTES, Sql};

const SPANS_AT_ONCE: usize = 64;
const MAX_NAMES: usize = 200;

/// Some of the names that filters of transactions can have, in their order.
#[derive(Clone, Debug, Default, Serialize)]
pub struct CallNames {
    /// The functions of valid transactions.
    pub functions: Vec<String>,
    /// The MSP ids of their creators.
    pub organizations: Vec<String>,
}

impl Reader<'_> {
    /// A page, newest first, of what `query` finds in the blocks that may have a match. `query` gets the
    /// place before which it searches, and its limit. `weigh` gives an item's place and size.
    pub(super) fn by_spans<T>(
        &mut self,
        filter: &TransactionFilter,
        paging: &Paging,
        weigh: impl Fn(&T) -> (Position, usize),
        query: impl Fn(
            &mut Self,
            &RangeInclusive<u64>,
            Option<Position>,
            usize,
        ) -> Result<Page<T>, IndexError>,
    ) -> Result<Page<T>, IndexError> {
        let before = paging.position()?;
        let mut items: Vec<T> = Vec::new();
        let mut unread = Some(before.map_or(u64::MAX, |at| at.block));
        while let Some(last_block) = unread.take() {
            for blocks in self.spans(filter, last_block)? {
                // With two upper bounds, a database may start at the greater.
                let before = before.filter(|at| at.block <= *blocks.end());
                // One more, which shows that a next page exists.
                let page = query(self, &blocks, before, paging.limit + 1 - items.len())?;
                items.extend(page.items);
                let bytes: usize = items.iter().map(|item| weigh(item).1).sum();
                if page.next.is_some() || items.len() > paging.limit || bytes >= RESULT_BYTES {
                    items.truncate(paging.limit);
                    let next = items.last().map(|last| weigh(last).0.to_string());
                    return Ok(Page { items, next });
                }
                unread = blocks.start().checked_sub(1);
            }
        }
        Ok(Page::whole(items))
    }

    /// Ranges of blocks up to `last_block` that may have a match, newest first. If they are not empty,
    /// more may lie below the last.
    fn spans(
        &mut self,
        filter: &TransactionFilter,
        last_block: u64,
    ) -> Result<Vec<RangeInclusive<u64>>, IndexError> {
        let name = |text: &Option<String>| text.as_deref().map(Cell::name);
        let sql = self.sql(
            "SELECT min(first_block), max(last_block) FROM call_spans
             WHERE channel = ? AND span <= ? AND first_block <= ?",
        );
        let sql = sql
            .bind(last_block)
            .bind(last_block)
            .when("AND chaincode = ?", name(&filter.chaincode))
            .when("AND function = ?", name(&filter.function))
            .when("AND msp_id = ?", name(&filter.organization))
            .when("AND valid = ?", filter.valid)
            .when("AND last_time >= ?", filter.period.from)
            .when("AND first_time < ?", filter.period.until);
        let sql = sql.then("GROUP BY span ORDER BY span DESC LIMIT ?").bind(SPANS_AT_ONCE);
        self.connection.all(sql, |row| row.number()..=row.number().min(last_block))
    }

    /// Up to 200 functions and organizations, to suggest.
    pub fn call_names(&mut self) -> Result<CallNames, IndexError> {
        let functions = self.sql("SELECT DISTINCT function FROM call_spans WHERE channel = ?");
        let organizations = self.sql("SELECT DISTINCT msp_id FROM call_spans WHERE channel = ?");
        Ok(CallNames {
            functions: self.suggestions(functions)?,
            organizations: self.suggestions(organizations)?,
        })
    }

    fn suggestions(&mut self, select: Sql) -> Result<Vec<String>, IndexError> {
        let sql = select.then("AND valid ORDER BY 1 LIMIT ?").bind(MAX_NAMES);
        let mut names = self.connection.all(sql, |row| row.name())?;
        names.retain(|name| !name.is_empty());
        Ok(names)
    }
}
