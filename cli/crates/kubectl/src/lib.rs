//! `kubectl-weft`, which `kubectl weft` runs: the commands on a network in a cluster. They read
//! objects from the API server, and reach nodes through it by port-forwards; nothing is installed
//! for them, and nothing depends on them.
//!
//! - `context`: kubeconfig, namespace, client; `objects`: our kinds, and the choice among
//!   them.
//! - `pods`, `forward`: nodes' pods, and their ports brought to this machine.
//! - `invoke`: a peer and an identity for a call. Every other file is a command.

// Its print macros escape control characters on a terminal.
#[macro_use]
extern crate weft_ops;

mod backup;
mod ca;
mod channel;
mod consortium;
mod context;
mod deploy;
mod diff;
mod enrolled;
mod erasure;
mod error;
mod follow;
mod forward;
mod identity;
mod invoke;
mod listing;
mod logs;
mod metrics;
#[cfg(test)]
mod newer_tests;
mod objects;
mod pods;
mod profile;
mod redact;
mod rehearsal;
mod report;
mod revocation;
mod secret;
mod signer;
mod status;
mod times;
mod top;
mod verbs;

use std::process::ExitCode;

use consortium::Cluster;
use context::Context;
use weft_cli::args::{ChaincodeCommand, ChannelCommand, Cli, Command, Name, completions};
use weft_cli::call::{Member, Reached, Wanted};
use weft_cli::consortium::MemberCommand;
use weft_cli::{CommandError, block, invoke as call, network, put};
use weft_model::Place;
use weft_types::ChannelId;

/// Runs `kubectl-weft` with the arguments of this process.
pub fn main() -> ExitCode {
    context::proxy::restart_without_bad_exceptions();
    weft_cli::start(Name::KubectlWeft, run)
}

async fn run(cli: Cli) -> Result<(), CommandError> {
    let (cluster, output) = (cli.cluster, cli.output);
    let open = || Context::open(&cluster);
    let reach = async |wanted: &Wanted| -> Result<Reached, CommandError> {
        invoke::reach(&open().await?, wanted).await
    };
    match cli.command {
        Command::Up(_) => Err(elsewhere("up", "in a cluster: kubectl apply -f MANIFEST")),
        Command::Down(_) => Err(elsewhere("down", "in a cluster: kubectl delete -f MANIFEST")),
        Command::Bench(_) => {
            Err(elsewhere("bench", "it measures processes, which it starts itself"))
        }
        Command::Console(_) => {
            Err(elsewhere("console", "in a cluster: set spec.console of an Organization"))
        }
        Command::Supervise => Err(elsewhere("supervise", "a cluster has its operator")),
        Command::Checkpoint(_) => Err(elsewhere("checkpoint", "a cluster has backups")),
        Command::Dev(_) => Err(elsewhere("dev", "a cluster has its operator")),
        Command::Replay(args) => weft_cli::replay::run(*args, output, None, reach).await,
        Command::Pack(args) => weft_cli::pack::run(&cli.dir, args, output),
        Command::Validate(args) => network::validate(args, Place::Cluster, output),
        Command::Diff(args) => diff::diff(&open().await?, args, output).await,
        Command::Init(args) => weft_cli::init::init(args, output),
        Command::Schema => network::schema(output),
        Command::Status(args) => status::status(open().await?, args, output).await,
        Command::Invoke(args) => call::invoke(args, output, reach).await,
        Command::Query(args) => call::query(args, output, reach).await,
        Command::State(command) => weft_cli::state::run(command, output, reach).await,
        Command::Index(command) => {
            let members = async |channel: &ChannelId| -> Result<Vec<Member>, CommandError> {
                Ok(objects::Objects::read(&open().await?).await?.members(channel.as_str())?)
            };
            weft_cli::state::index(command, output, reach, members).await
        }
        Command::Block(args) => block::block(args, output, reach).await,
        Command::Tx(args) => match args.offline {
            Some(step) => weft_cli::offline::run(step, reach).await,
            None => block::transaction(args.show, output, reach).await,
        },
        Command::Erasure(args) => {
            let holders =
                async |channel: &ChannelId| erasure::holders(&open().await?, channel).await;
            weft_cli::erasure::run(args, output, reach, holders).await
        }
        Command::Key(command) => weft_cli::key::run(command),
        Command::Lab(command) => weft_cli::lab::run(command, output),
        Command::Migrate(command) => weft_cli::migrate::run(command, output).await,
        Command::Proof(command) => weft_cli::proof::run(command, reach).await,
        Command::Ledger(command) => weft_cli::ledger::run(command, output, reach).await,
        Command::Snapshot(command) => weft_cli::snapshot::run(command, output, reach).await,
        Command::VerifyProof(args) => weft_cli::proof::verify(args, output),
        Command::Genesis(args) => weft_cli::genesis::genesis(args),
        Command::Channel(ChannelCommand::Join(_) | ChannelCommand::List) => {
            Err(elsewhere("this command", "a cluster has objects of the kind Channel"))
        }
        Command::Chaincode(ChaincodeCommand::Deploy(args)) => {
            deploy::deploy(&open().await?, args, output).await
        }
        Command::Chaincode(ChaincodeCommand::Install(args)) => {
            deploy::install_files(&open().await?, args, output).await
        }
        Command::Chaincode(_) => {
            Err(elsewhere("chaincode define", "a cluster has objects of the kind Chaincode"))
        }
        Command::Wallet(args) => weft_cli::wallet::run(*args, output, reach).await,
        Command::Ca(command) => ca::run(&open().await?, command).await,
        Command::Channel(ChannelCommand::Inspect(args)) => {
            weft_cli::channel::inspect(args, output, reach).await
        }
        Command::Channel(ChannelCommand::SignUpdate(args)) => {
            channel::sign(&cluster, args, output).await
        }
        Command::Channel(ChannelCommand::ExportUpdate { update }) => {
            channel::export(&open().await?, &update).await
        }
        Command::Verb(verb) => verbs::run(&open().await?, verb, output).await,
        Command::ConnectionProfile(args) => profile::profile(&open().await?, args, output).await,
        Command::Identity(command) => identity::run(&open().await?, command, output).await,
        // A manifest alone needs no cluster.
        Command::Member(MemberCommand::Join(args)) if args.manifest_only => {
            weft_cli::consortium::write_manifest(&args, Place::Cluster, output)
        }
        Command::Member(command) => {
            weft_cli::consortium::member(&Cluster(open().await?), command, output).await
        }
        Command::Proposal(command) => {
            weft_cli::consortium::proposal(&Cluster(open().await?), command, output).await
        }
        Command::Logs(args) => logs::logs(&open().await?, args, output).await,
        Command::Top(args) => top::top(&open().await?, args, output).await,
        Command::Report(args) => report::report(&open().await?, args, output).await,
        Command::Manpages { directory } => {
            weft_cli::manpages::write(Name::KubectlWeft.command(), &directory)
        }
        Command::Completions { shell } => put(&completions(Name::KubectlWeft, shell)?),
    }
}

/// Why a command cannot be carried out in a cluster.
fn elsewhere(command: &str, instead: &str) -> CommandError {
    format!("{command} is for a network on this machine; {instead}").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_command_on_processes_says_what_to_do_in_a_cluster() {
        let line = ["kubectl-weft", "up", "-f", "a.yaml"].map(Into::into);
        let error = run(Cli::read(Name::KubectlWeft, line).unwrap()).await.unwrap_err();
        assert_eq!(
            error.to_string(),
            "up is for a network on this machine; in a cluster: kubectl apply -f MANIFEST"
        );
    }
}
