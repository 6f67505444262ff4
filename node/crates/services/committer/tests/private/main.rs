//! Private data on a peer that receives its blocks from an orderer: held, pulled, reconciled, purged and
//! expired. Other members are scripted.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

#[path = "../support/mod.rs"]
mod support;

mod commit;
mod ending;
mod erasure;
mod lacking;
mod later;
mod rewound;
mod snapshots;
mod world;
