//! Turns on hot keys: transactions that would invalidate each other are endorsed one after the other.
//!
//! Two transactions *collide* if one reads what the other writes. After a simulation, a transaction
//! *claims* its keys in the channel's [`Schedule`]. If it collides with a claim, it waits, and is
//! simulated again when it is woken. The claim ends with its block, or with a lease.
//!
//! - **No deadlock.** A waiter holds nothing, and gets all of its keys at once.
//! - **No starvation.** A waiter may pass older ones until they have waited for a quarter of their
//!   time. Then they *reserve* their keys, and only older waiters pass them.
//! - **No harm.** Every phase has an end. A transaction that cannot be scheduled is endorsed without a
//!   claim, and validation decides.
//!
//! # Several gateways
//!
//! What this peer endorses for another gateway becomes a claim too. That gateway never waits here: it
//! learns of a collision, and waits in its own schedule. If two gateways ask each other at once, the
//! earlier proposal wins at both. That wastes simulations, so `rivals` makes it rare.

mod contended;
mod entry;
mod footprint;
mod index;
mod lapses;
mod rivals;
mod slow_blocks;
mod table;

pub use entry::{Claim, ClientId, GatewayId, LEASE_MS, Millis, Patience, Ticket};
pub use footprint::Footprint;
pub use slow_blocks::BatchLimits;
pub use table::{Decision, Effects, Schedule};
