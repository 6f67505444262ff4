//! From verified blocks to rows ([`Batch`], pure), and from rows to the database.

mod batch;
mod block;
mod commit;
mod identity;
mod rwset;

pub(crate) use batch::ACTIVITY_SECONDS;
pub use batch::Batch;
pub use block::Arrival;
pub(crate) use commit::{commit, erase};
pub use identity::identity_id;
