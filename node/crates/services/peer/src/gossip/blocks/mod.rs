//! Blocks between the peers of an organization (Fabric: gossip/election, gossip/state).
//!
//! - `leaders`: the declarations of leaders;
//! - `steer`: each channel's [election](weft_endorsing::gossip::election), and what follows from it;
//! - `serve`: blocks for Fabric's peers, pushed by a leader or sent on request.
//!
//! This peer takes blocks from another one by `protos.Deliver`, which both kinds of peer serve. That
//! stream has flow control and leaves no gaps, so the blocks that Fabric's peers push are not needed.

mod leaders;
mod serve;
mod steer;
