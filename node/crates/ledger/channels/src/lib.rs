//! The channels of a node, as one state machine for orderers and peers. No I/O, no clock.
//!
//! ```text
//!            join, found                     opened
//!   (none) ──────────────▶ Joining ─────────────────────────▶ Running
//!      ▲                   │     │                            │  │  ▲
//!      │ a failed join     │     │ the ledger was there       │  │  │ opened
//!      │ that made its     │     ▼                            │  │  │
//!      ├───────────────────┘   Failed ◀───────────────────────┘  │  │
//!      │ ledger                │  │ ▲  └── at its retry ──────────┼──┘
//!      │                       │  │ └─ the ledger stays           │
//!      └────────── Leaving ◀───┘  └───────────────────────────────┘
//! ```
//!
//! [`Channels`] decides; its owner opens stores, starts and stops channels, and reports the
//! results. Every channel with a state is listed, including failed ones and those that are
//! reopened, with the reason. A listed channel cannot be joined.
//!
//! The deletion of a ledger requires a [`Removal`]. There are two ways to get one: an administrator
//! leaves the channel, or an attempt fails that itself [`Created`] the ledger. A ledger that was
//! [`Opened::Found`] has no such token, so no failure can cause its deletion.
//!
//! Every attempt has a [`Run`]. Reports of earlier runs have no effect.

mod cure;
pub mod memory;
mod states;
mod stores;

pub use cure::Cure;
pub use states::{
    Aftermath, Channels, Failure, JoinRefused, LeaveRefused, Left, Retry, Run, State,
};
pub use stores::{Created, Opened, Removal, Stores};
