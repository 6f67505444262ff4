//! From verified blocks to rows ([`Batch`], pure), and from rows to the database.

mod backfill;
mod batch;
mod block;
mod commit;
mod identity;
pub(crate) mod private;
mod rwset;
mod spans;
mod totals;

pub(crate) use batch::ACTIVITY_SECONDS;
pub use batch::Batch;
pub use block::Arrival;
pub(crate) use commit::{commit, forget};
pub use identity::identity_id;
