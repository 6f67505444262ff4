//! Finds the blocks in which transactions can match a filter, by the summary in `call_spans`. An index
//! for each filter would slow the writer, and would not serve their combinations.

use std::ops::RangeInclusive;

use serde::Serialize;

use super::reader::Reader;
use super::transactions::TransactionFilter;
use crate::error::IndexError;
use crate::sql::{Cell, Sql};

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
    /// Ranges of blocks up to `last_block` that may have a match, newest first. If they are not empty,
    /// more may lie below the last.
    pub(super) fn spans(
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
            functions: self.names(functions)?,
            organizations: self.names(organizations)?,
        })
    }

    fn names(&mut self, select: Sql) -> Result<Vec<String>, IndexError> {
        let sql = select.then("AND valid ORDER BY 1 LIMIT ?").bind(MAX_NAMES);
        let mut names = self.connection.all(sql, |row| row.name())?;
        names.retain(|name| !name.is_empty());
        Ok(names)
    }
}
