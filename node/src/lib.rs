//! `weft-node`: one node of a ledger network, an orderer, a peer, a CA server or a remote signer.
//!
//! Reads a YAML file with overrides from the environment (`WEFT_…`), sets logging and the
//! operations port up, starts the node and ends it in order on SIGTERM or SIGINT. Everything
//! else is in the crates.

mod allocator;
mod args;
mod backup;
mod ca;
mod chain;
mod channel;
mod contract;
mod encryption;
mod erasing;
mod findings;
mod identity;
mod memory;
mod orderer;
mod peer;
mod pruning;
mod scratch;
mod setup;
mod shutdown;
mod signer;
mod sizing;
mod stores;
#[cfg(test)]
mod surface;

use std::process::ExitCode;

use anyhow::Context;
use args::NodeArgs;
use clap::{Parser, Subcommand};

#[derive(Parser)]
#[command(name = "weft-node", version = weft_ops::version::text())]
#[command(about = "One node of a ledger network")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Run an orderer.
    Orderer(NodeArgs),
    /// Run a peer.
    Peer(NodeArgs),
    /// Run a CA server with the REST API of Fabric CA.
    Ca(NodeArgs),
    /// Keep keys, and sign with them for nodes and users on other machines.
    Signer(NodeArgs),
    /// Unjoin, roll back, rebuild, pause or resume a channel of a peer that does not run.
    #[command(subcommand)]
    Channel(channel::ChannelCommand),
    /// The steps of a pod that builds and runs a source package. The operator calls them.
    #[command(subcommand, hide = true)]
    Contract(contract::Step),
    /// Read or continue a chain of an orderer that does not run. `weft up` calls it.
    #[command(hide = true)]
    Chain(chain::ChainArgs),
    /// Validate a peer's blocks again in a ledger of their own. `weft migrate check` and `weft replay`
    /// call it.
    #[command(hide = true)]
    Scratch(scratch::ScratchArgs),
}

/// Runs `weft-node` with the arguments of this process.
pub fn main() -> ExitCode {
    weft_ops::private::by_default();
    weft_ops::open_files::raise_limit();
    match start(Cli::parse().command) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {}", weft_ops::escape::Lines(format_args!("{error:#}")));
            ExitCode::FAILURE
        }
    }
}

fn start(command: Command) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        // Idle threads take work in turn, so with the default of 10 s periodic work keeps 100 alive.
        .thread_keep_alive(std::time::Duration::from_secs(1))
        .build()
        .context("failed to start the runtime")?;
    runtime.block_on(async {
        match command {
            Command::Orderer(args) => orderer::run(args).await,
            Command::Peer(args) => peer::run(args).await,
            Command::Ca(args) => ca::run(args).await,
            Command::Signer(args) => signer::run(args).await,
            Command::Contract(step) => contract::run(step).await,
            Command::Chain(args) => chain::run(args).await,
            Command::Channel(command) => channel::run(command).await,
            Command::Scratch(args) => scratch::run(args).await,
        }
    })
}
