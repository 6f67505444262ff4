//! `weft dev`: the entry point of the image `weft-dev`, and the commands that are run in its container.
//!
//! The entry point (`serve`) runs `weft up --watch` and `weft console` as its children. The nodes
//! listen on loopback, as on any machine; the `router` leads to all of them from one published port.
//! So nothing that the network stores depends on the container's name, address or mapped ports.

mod children;
mod console;
mod health;
mod hello;
mod place;
mod profile;
mod project;
mod router;
mod routes;
mod serve;

use std::net::SocketAddr;
use std::path::Path;

use clap::{Args, Subcommand};

use self::place::Place;
use crate::answer::{CommandError, Output, put};

/// Arguments of `weft dev`.
#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true)]
pub struct DevArgs {
    #[command(subcommand)]
    command: Option<DevCommand>,
    #[command(flatten)]
    project: project::ProjectArgs,
    /// Where clients reach all peers and orderers. CA servers get the ports after it.
    #[arg(long, value_name = "IP:PORT", env = "WEFT_DEV_LISTEN", default_value = "127.0.0.1:7070")]
    listen: SocketAddr,
    /// Where the console listens.
    #[arg(
        long,
        value_name = "IP:PORT",
        env = "WEFT_DEV_CONSOLE",
        default_value = "127.0.0.1:7080"
    )]
    console: SocketAddr,
    /// Names besides localhost by which the console is opened.
    #[arg(long, value_name = "NAME,…", env = "WEFT_DEV_HOSTS", value_delimiter = ',')]
    hosts: Vec<String>,
}

#[derive(Subcommand, Debug)]
enum DevCommand {
    /// Print a connection profile with a user's key, for a client outside the container.
    Profile(profile::ProfileArgs),
    /// Print the token with which people and programs log in to the console.
    Token,
    /// Fail unless nodes, contracts and the console serve.
    Health,
}

pub(crate) async fn run(dir: &Path, args: DevArgs, output: Output) -> Result<(), CommandError> {
    let place = Place::new(dir, args.listen, args.console)?;
    match args.command {
        None => serve::serve(&place, &args.project, &args.hosts).await,
        Some(DevCommand::Profile(args)) => profile::print(&place, &args, output),
        Some(DevCommand::Token) => put(&format!("{}\n", console::read_token(&place)?)),
        Some(DevCommand::Health) => health::check(&place).await,
    }
}
