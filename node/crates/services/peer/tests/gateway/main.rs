//! The gateway, discovery and gossip: plans as tables, and the services over loopback.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, dead_code)]

#[path = "../endorsing/serving.rs"]
mod serving;
#[path = "../../../committer/tests/support/mod.rs"]
mod support;
#[path = "../endorsing/world.rs"]
mod world;

mod blocks;
mod broadcast;
mod calls;
mod discovery;
mod dropped;
mod events;
mod gossip;
mod health;
mod hedge;
mod late_shim;
mod node;
mod private;
mod submit;
mod turns;
