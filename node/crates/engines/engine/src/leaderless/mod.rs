//! What engines without a leader share ([`Properties::leaderless`](crate::Properties::leaderless)).
//!
//! Every consenter accepts proposals and offers them to a medium that orders them: a log of somebody
//! else, or a race of miners. The medium may lose, repeat and reorder them. Two rules, which every
//! node applies to the same sequence, turn that into a ledger:
//!
//! 1. **Once, in order.** A consenter numbers its [`Batch`]es. One counts if it is the next of its
//!    origin, so the origin may offer it as often as it likes.
//! 2. **Under one config.** A batch names the epoch in which its envelopes were validated. A config
//!    entry ends the epoch and voids all batches that have not counted yet. Their origins take them
//!    back ([`Action::Returned`](crate::Action::Returned)), and validate them again.
//!
//! [`Marks`] is the state of both rules; it is part of each block's engine data. An [`Outbox`] has a
//! consenter's own batches until they are in a block or void. Nothing else is stored: after a restart
//! a consenter goes on at its mark. If a batch from before the restart takes that number, the new one
//! is returned.

mod batch;
mod marks;
mod outbox;

pub use batch::Batch;
pub use marks::{Marks, Verdict};
pub use outbox::Outbox;
