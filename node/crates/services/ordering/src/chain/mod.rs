//! The decisions of one channel as a value. It opens no file or socket, reads no clock, uses no
//! random numbers and starts no task. A runner passes [`Input`]s with the time, and executes the
//! [`Effect`]s that follow:
//!
//! ```text
//!            Input (+ Now)                  Vec<Effect>
//! inbox ───────────────▶ Core::take ─▶ Core::drain ──▶ store, links, readers, other orderers
//! ```
//!
//! Duties of the runner:
//!
//! 1. **Order.** Execute effects in order, each after the one before is done. If the store fails,
//!    the channel ends: execute nothing after the failed effect. One block that
//!    [may lag](Effect::may_lag) can be written beside the effects that
//!    [may overtake](Effect::may_overtake) it.
//! 2. **Answers.** Answer an effect with the input that it names.
//! 3. **Time.** Pass [`Input::Time`] at [`Core::wakeup`] at the latest.
//!
//! The core knows the end of the chain as it is once all effects are executed, so it never reads
//! the store. The same inputs at the same times have the same effects.
//!
//! | Module | Owns |
//! | --- | --- |
//! | `io` | inputs and effects |
//! | `stored` | the stored state of a channel |
//! | `state` | the core's state: [`Core`] |
//! | `role` | this node's role: consenter with an engine, or follower; its removal |
//! | `inquiry`, `offer`, `doubt`, `commands` | a ledger that is an old copy: finding that out, and continuing it |
//! | `order` | envelopes: into batches, to the engine, or to the leader |
//! | `apply` | the engine's actions, and blocks of other orderers |
//! | `sign`, `cores`, `hashed` | proposed blocks: writing, examining and signing them |
//! | `watch` | consenters that sign two blocks |
//! | `batch`, `pace`, `growth` | envelopes between the queue and a proposal; the time and size of batches |
//! | `custody` | accepted envelopes that wait for a leader or an answer |
//! | `hold`, `pool` | accepted envelopes of a channel whose leader may lie |
//! | [`carry`] | executing effects on a store, and signing |
//! | `status`, `error` | the state of a channel for others, and why it stops |

mod apply;
mod batch;
pub mod carry;
mod commands;
mod cores;
mod custody;
mod doubt;
mod error;
mod growth;
mod hashed;
mod hold;
mod inquiry;
mod io;
mod offer;
mod order;
mod pace;
mod pool;
mod role;
mod sign;
mod state;
mod status;
mod stored;
mod watch;

pub use cores::{Check, Cores};
pub use error::ChainError;
pub use io::{
    Answer, Command, Effect, Input, Loaded, Now, PeerAnswer, PeerAnswers, Proof, Submit, Ticket,
};
pub use offer::Offered;
pub use state::{Core, View};
pub use status::{ChannelStatus, Doubt};
pub use stored::Stored;
