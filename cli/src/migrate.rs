//! `weft migrate`: what a company needs before it moves from Fabric. No command changes the network.

mod cas;
mod check;
mod compare;
mod findings;
mod manifest;
mod metrics;
mod part;
mod report;
mod settings;
mod variables;

use clap::Subcommand;

use crate::answer::{CommandError, Output};

/// Commands for the move from Fabric.
#[derive(Debug, Subcommand)]
pub enum MigrateCommand {
    /// Validate a peer's ledgers with Weft's rules, compare the results, and name what blocks a move.
    /// Exits with 1 unless the check has passed.
    Check(Box<check::CheckArgs>),
    /// Write the manifest and Secrets that run your organization's peers in a cluster, and list what
    /// applying them changes.
    Manifest(Box<manifest::ManifestArgs>),
}

/// Carries out a command.
///
/// # Errors
/// What keeps it from reading the network, and a check that has not passed.
pub async fn run(command: MigrateCommand, output: Output) -> Result<(), CommandError> {
    match command {
        MigrateCommand::Check(args) => check::run(*args, output).await,
        MigrateCommand::Manifest(args) => manifest::run(*args, output).await,
    }
}
