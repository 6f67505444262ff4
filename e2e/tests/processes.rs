//! The tests on networks of processes on this machine.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

#[path = "support/servers.rs"]
mod servers;
#[path = "support/shell.rs"]
mod shell;
mod support;

mod adoption;
mod bench_order;
mod bench_workloads;
mod by_hand;
mod ca_server;
mod changes;
mod coins;
mod commands;
mod deletion;
mod directory_copies;
mod encryption;
mod fatal_errors;
mod fault_catch_up;
mod fault_certificates;
mod fault_clock;
mod fault_disk;
mod fault_failover;
mod fault_fork;
mod fault_hostile;
mod fault_kafka;
mod fault_kill;
mod fault_links;
mod fault_memory;
mod fault_tls;
mod fault_torn;
mod fault_wall_clock;
mod files;
mod fixed_ports;
mod flood;
mod gm_network;
mod holdings;
mod hung_contracts;
mod identities;
mod idle_channels;
mod init;
mod keys;
mod leaders;
mod learn;
mod ledger_converge;
mod life;
mod listen_hosts;
mod local;
mod machine;
mod operations;
mod private_data;
mod proofs;
mod pruning;
mod public_addresses;
mod releases;
mod replay;
mod restore;
mod rich_queries;
mod rollover;
mod shared_channels;
mod snapshots;
mod source;
mod status;
mod version;
mod voting;
