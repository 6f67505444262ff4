//! The ordering engine that forms blocks from a Kafka partition.
//!
//! The brokers agree on the order; the consenters only follow it. None leads and none votes, so any
//! number of them may be down. The scheme is that of Fabric 1.x (`orderer/consensus/kafka`), with
//! records of its own. Brokers, and all who may write to the topic, are trusted.
//!
//! # Rules
//!
//! 1. **Append.** A consenter appends each batch that it accepts, again and again until it has read it
//!    back. The rules of [`weft_engine::leaderless`] let one copy count.
//! 2. **Fill.** Batches that count are added to the open block. It is cut before a batch that does not
//!    fit, once it is full, and around a config entry. The limits are those of the last config entry.
//! 3. **Time to cut.** No clock cuts a block. A consenter appends the wish to cut block *n*: at once if a
//!    batch of its own is in it, otherwise after a while. The first such record cuts it for all.
//! 4. **Bookmark.** A block's index is the offset behind its last record. Its engine data has the rest
//!    of the state, and the digest of that record. Nothing else is stored.
//! 5. **The same log.** Reading begins one record early. Unless that record has the digest, or has
//!    expired with all before it, the partition is another one and is refused. So is one that ends before
//!    any consenter's ledger does. The topic is created only while nobody is known to have read a record.
//! 6. **Gaps.** Consenters tell each other where their ledgers end. If records are lost to either of two,
//!    the one with fewer blocks fetches the other's, and goes on at their bookmark.
//!
//! Blocks are a function of the records alone (2 to 4), and all read the same records (5), so all have
//! the same blocks.
//!
//! | Module | Owns |
//! | --- | --- |
//! | `options` | [`Options`], [`Limits`] |
//! | `wire` | the encodings of records, bookmarks and reports |
//! | `cutter` | records in, blocks out: rules 2 and 4 |
//! | `session` | reading, and why it stops: rule 5 |
//! | `engine` | [`KafkaEngine`]: proposals, timers, the other consenters |
//! | `testing` | for tests (feature `sim`): the engine in the simulator |

mod cutter;
mod engine;
#[cfg(test)]
mod mutants;
mod options;
mod session;
#[cfg(feature = "sim")]
pub mod testing;
mod wire;

pub use cutter::{BookmarkError, first_bookmark};
pub use engine::{KafkaEngine, RestoreError};
pub use options::{Limits, Options};
