//! The command line of `weft`, and the commands on the network of this machine.
//!
//! `weft` and `kubectl weft` have one grammar ([`args`]). This crate carries out what concerns
//! processes and files of this machine; `kubectl-weft` carries out what concerns a cluster, and
//! `weft` hands such commands over to it ([`cluster`]). So `weft` needs no Kubernetes client.
//!
//! Answers go to standard output, everything else to standard error. `-o json` makes every
//! answer machine-readable. Exit code 0 is success, 1 a failure, 2 a wrong command line.

// Its print macros escape control characters on a terminal.
#[macro_use]
extern crate weft_ops;

mod amend;
pub mod answer;
pub mod args;
mod bench;
pub mod block;
pub mod ca;
pub mod call;
pub mod channel;
pub mod checkpoint;
pub mod choice;
pub mod cluster;
mod console;
pub mod consortium;
pub mod dev;
pub mod erasure;
mod exports;
pub mod genesis;
mod help;
pub mod identity;
pub mod init;
mod installed;
pub mod invoke;
pub mod key;
pub mod lab;
pub mod ledger;
mod local;
mod logs;
pub mod manpages;
pub mod migrate;
pub mod network;
pub mod offline;
pub mod pack;
mod peer;
pub mod profile;
pub mod proof;
pub mod replay;
mod scratch;
pub mod snapshot;
pub mod state;
mod status;
#[cfg(test)]
mod surface;
pub mod table;
mod trailing;
pub mod verbs;
pub mod wallet;

use std::path::Path;
use std::process::ExitCode;

pub use answer::{CommandError, Output, patiently, put, save};
use answer::{UnknownOutcome, UsageError};
use args::{ChannelCommand, Cli, Command, Name, completions};
use call::{Reached, Wanted};
pub use status::RoundTrips;
use weft_local::directory::layout::Layout;
use weft_local::network::reach::await_edits;
use weft_model::text::report;
use weft_settings::key_tables;
use weft_types::ChannelId;

/// Runs `weft` with the arguments of this process.
pub fn main() -> ExitCode {
    let called = std::env::args_os().next();
    let name = called.map_or(Name::Weft, |program| Name::of(Path::new(&program)));
    start(name, async |cli| run(cli, name).await.map_err(network::point_to_nearby_network))
}

/// Reads the command line, awaits `run` and turns its result into the exit code. Files that the
/// command and the programs started by it write are for their owner alone.
pub fn start(name: Name, run: impl AsyncFnOnce(Cli) -> Result<(), CommandError>) -> ExitCode {
    weft_ops::private::by_default();
    let cli = match Cli::read(name, std::env::args_os()) {
        Ok(cli) => cli,
        Err(error) => error.exit(),
    };
    // Few commands read a cluster's LedgerNetwork, so all act as if it had `libraryCryptography`.
    let usual = matches!(name, Name::KubectlWeft).then(|| "0".into());
    match key_tables::limit(std::env::var_os(key_tables::VARIABLE).or(usual)) {
        Ok(limit) => weft_crypto::limit_key_tables(limit),
        Err(error) => {
            eprintln!("error: {error}");
            return ExitCode::FAILURE;
        }
    }
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    if let Command::Bench(args) = &cli.command
        && let Some(threads) = args.threads()
    {
        builder.worker_threads(threads);
    }
    let runtime = match builder.enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            eprintln!("error: failed to start the runtime: {error}");
            return ExitCode::FAILURE;
        }
    };
    match runtime.block_on(run(cli)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) if answer::is_closed(&error) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {}", report(error.as_ref()));
            match error {
                _ if error.is::<UsageError>() => ExitCode::from(2),
                _ if error.is::<UnknownOutcome>() => ExitCode::from(3),
                _ => ExitCode::FAILURE,
            }
        }
    }
}

/// Carries out a command of `weft`.
///
/// # Errors
/// What went wrong, with its causes.
pub async fn run(cli: Cli, name: Name) -> Result<(), CommandError> {
    if cli.is_for_cluster(name) {
        return Err(cluster::hand_over());
    }
    let (dir, output) = (cli.dir, cli.output);
    let uses_variables = || !dir.exists() && std::env::var_os(peer::MSP_PATH).is_some();
    let reach = async |wanted: &Wanted| -> Result<Reached, CommandError> {
        match uses_variables() {
            true => peer::reach(wanted).await,
            false => {
                if wanted.needs_chaincode {
                    let layout = Layout::new(dir.clone());
                    patiently("waiting for the edited contract", await_edits(&layout)).await;
                }
                local::reach(&dir, wanted)
            }
        }
    };
    match cli.command {
        Command::Init(_) if is_named_by_flag(&dir) => Err(UsageError(
            "--dir names a network's directory; name a project's with `weft init DIR`",
        )
        .into()),
        Command::Init(args) => init::init(args, output),
        Command::Schema => network::schema(output),
        Command::Up(args) => network::up(&dir, args, output).await,
        Command::Down(args) => network::down(&dir, args).await,
        Command::Validate(args) => network::validate_local(&dir, args, output),
        Command::Status(args) if args.network.is_none() && !args.all_namespaces => {
            status::status(&dir, output).await
        }
        Command::Invoke(args) => invoke::invoke(args, output, reach).await,
        Command::Query(args) => invoke::query(args, output, reach).await,
        Command::State(command) => state::run(command, output, reach).await,
        Command::Index(command) => {
            let members = async |channel: &ChannelId| match uses_variables() {
                true => Ok(Vec::new()),
                false => local::members(&dir, channel),
            };
            state::index(command, output, reach, members).await
        }
        Command::Block(args) => block::block(args, output, reach).await,
        Command::Tx(args) => match args.offline {
            Some(step) => offline::run(step, reach).await,
            None => block::transaction(args.show, output, reach).await,
        },
        Command::Console(args) => console::run(&dir, args, output).await,
        Command::Erasure(args) => {
            erasure::run(args, output, reach, async |_| erasure::local::holders(&dir).await).await
        }
        Command::Key(command) => key::run(command),
        Command::Lab(command) => lab::run(command, output),
        Command::Proof(command) => proof::run(command, reach).await,
        Command::Ledger(command) => ledger::run(command, output, reach).await,
        Command::Snapshot(command) => snapshot::run(command, output, reach).await,
        Command::Migrate(command) => migrate::run(command, output).await,
        Command::Replay(args) => {
            let local_network = (!uses_variables()).then_some(dir.as_path());
            replay::run(*args, output, local_network, reach).await
        }
        Command::Pack(args) => pack::run(&dir, args, output),
        Command::Checkpoint(command) => checkpoint::run(&dir, command, output).await,
        Command::Dev(args) => dev::run(&dir, args, output).await,
        Command::VerifyProof(args) => proof::verify(args, output),
        Command::Genesis(args) => genesis::genesis(args),
        Command::Channel(ChannelCommand::Join(args)) => peer::join(args).await,
        Command::Channel(ChannelCommand::List) => peer::list(output).await,
        Command::Chaincode(command) => peer::chaincode(command).await,
        Command::Identity(command) => amend::identity(&dir, command, output).await,
        Command::Member(command) => {
            consortium::member(&consortium::Machine::new(&dir)?, command, output).await
        }
        Command::Proposal(command) => {
            consortium::proposal(&consortium::Machine::new(&dir)?, command, output).await
        }
        Command::Wallet(args) => wallet::run(*args, output, reach).await,
        Command::Ca(command) => amend::ca(&dir, command).await,
        Command::Bench(args) => bench::bench(&dir, args, output).await,
        Command::Channel(ChannelCommand::Inspect(args)) => {
            channel::inspect(args, output, reach).await
        }
        // Signing a file needs no cluster, only its types.
        Command::Channel(ChannelCommand::SignUpdate(args))
            if args.update.is_some() && !args.apply =>
        {
            Err(cluster::hand_over())
        }
        Command::ConnectionProfile(args)
            if !args.in_cluster && !args.public && args.local_port.is_none() =>
        {
            local::profile(&dir, &args)?.write(&args, output)
        }
        Command::Completions { shell } => put(&completions(name, shell)?),
        Command::Manpages { directory } => manpages::write(name.command(), &directory),
        // A network's name or all namespaces mean a cluster as well.
        Command::Status(_) => Err(cluster::not_chosen("status")),
        Command::Channel(ChannelCommand::SignUpdate(_)) => {
            Err(cluster::not_chosen("channel sign-update"))
        }
        Command::ConnectionProfile(_) => Err(cluster::not_chosen("connection-profile")),
        Command::Logs(args) => logs::logs(&dir, args).await,
        Command::Supervise => network::supervise(&dir).await,
        Command::Verb(verbs::Verb::Rollover(args)) => {
            amend::ca(&dir, ca::CaCommand::Rollover(args)).await
        }
        Command::Verb(_) | Command::Channel(ChannelCommand::ExportUpdate { .. }) => {
            Err("this command is for a network in a cluster: call it as `kubectl weft`".into())
        }
        Command::Diff(_) => {
            Err(format!("{}; on this machine: `weft up --dry-run`", cluster::not_chosen("diff"))
                .into())
        }
        Command::Top(_) => Err(cluster::not_chosen("top")),
        Command::Report(_) => Err(cluster::not_chosen("report")),
    }
}

/// Whether `--dir` differs from its default and from its variable.
fn is_named_by_flag(dir: &Path) -> bool {
    dir != std::env::var_os("WEFT_DIR").unwrap_or_else(|| network::DEFAULT_DIR.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_command_on_clusters_says_how_to_choose_one() {
        let cli = Cli::read(Name::Weft, ["weft", "top", "--once"].map(Into::into)).unwrap();
        let error = run(cli, Name::Weft).await.unwrap_err().to_string();
        assert!(error.ends_with("`kubectl weft top`, or add --cluster or -n NAMESPACE"), "{error}");
    }
}
