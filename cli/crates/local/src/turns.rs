//! What a supervisor does on channels with other owners, who may act at any time.

mod deferred;
pub(crate) mod logged;
mod news;
pub(crate) mod round;
pub(crate) mod schedule;
