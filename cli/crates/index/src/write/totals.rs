//! The counts of a channel's transactions.

use super::batch::{Batch, Counts};
use crate::sql::Sql;

/// The beginning of a statement that adds a batch's transactions to its channel's.
pub(super) fn add_totals(batch: &Batch) -> Sql {
    let mut total = Counts::default();
    batch.activity.values().for_each(|counts| total.merge(*counts));
    let sql =
        Sql::new("UPDATE channels SET transactions = transactions + ?, invalid = invalid + ?");
    sql.bind(total.transactions).bind(total.invalid)
}
