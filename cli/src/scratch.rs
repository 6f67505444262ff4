//! A node's blocks in a ledger of their own, for `weft migrate check` and `weft replay`. The node is
//! only read.

mod beginning;
mod block_files;
mod ledger;
mod peer_args;
mod source;

pub(crate) use beginning::{Start, first_block, origin};
pub(crate) use ledger::{Input, Replaying, Scratch, lock, progress_bar};
pub(crate) use peer_args::PeerArgs;
pub(crate) use source::{Chain, Source, in_time};
