//! The engine.
//!
//! | Module | Owns |
//! | --- | --- |
//! | `state` | the state, the start, and the [`Engine`](weft_engine::Engine) contract |
//! | `gossip` | messages: batches, blocks and locators |
//! | `sync` | who is ahead; the catch-up; the stop at a deep fork |
//! | `mine` | the next block, the heaviest chain, and deliveries |

mod gossip;
mod mine;
mod state;
mod sync;

pub use state::{RestoreError, WorkEngine};
