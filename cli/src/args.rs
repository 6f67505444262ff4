//! The command line of `weft` and `kubectl weft`: one grammar for both programs.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};

use crate::answer::{CommandError, Output};
use crate::bench::BenchArgs;
use crate::block::{BlockArgs, TxArgs};
use crate::ca::CaCommand;
use crate::channel::InspectArgs;
use crate::checkpoint::CheckpointCommand;
use crate::console::ConsoleArgs;
use crate::consortium::{MemberCommand, ProposalCommand};
use crate::dev::DevArgs;
use crate::genesis::GenesisArgs;
use crate::help;
use crate::identity::IdentityCommand;
use crate::init::InitArgs;
use crate::invoke::{CallArgs, InvokeArgs};
use crate::key::KeyCommand;
use crate::lab::LabCommand;
use crate::ledger::LedgerCommand;
use crate::migrate::MigrateCommand;
use crate::network::{DEFAULT_DIR, DiffArgs, DownArgs, UpArgs, ValidateArgs};
use crate::offline::OfflineCommand;
use crate::pack::PackArgs;
use crate::peer::JoinArgs;
pub use crate::peer::{ChaincodeCommand, DeployArgs, InstallArgs};
use crate::profile::ProfileArgs;
use crate::proof::{ProofCommand, VerifyArgs};
use crate::replay::ReplayArgs;
use crate::snapshot::SnapshotCommand;
use crate::state::{IndexCommand, StateCommand};
use crate::trailing::with_flags_first;
use crate::verbs::Verb;
use crate::wallet::WalletArgs;

/// Runs permissioned ledger networks: on this machine from a manifest, and in a cluster.
#[derive(Debug, Parser)]
#[command(name = "weft", version = weft_ops::version::text(), propagate_version = true)]
pub struct Cli {
    /// Folder of the network on this machine.
    #[arg(long, global = true, value_name = "DIR", default_value = DEFAULT_DIR, env = "WEFT_DIR")]
    pub dir: PathBuf,
    /// Form of the answer.
    #[arg(short, long, global = true, value_enum, default_value_t)]
    pub output: Output,
    /// The cluster.
    #[command(flatten)]
    pub cluster: ClusterArgs,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

impl Cli {
    /// Reads a command line.
    ///
    /// # Errors
    /// What is wrong with it; also its help, when that is asked for.
    pub fn read(name: Name, args: impl IntoIterator<Item = OsString>) -> Result<Cli, clap::Error> {
        let mut command = name.command();
        let words = with_flags_first(command.clone(), args.into_iter().collect())?;
        let matches = command.try_get_matches_from_mut(words)?;
        Cli::from_arg_matches(&matches).map_err(|error| error.format(&mut command))
    }

    /// Whether the command is about a network in a cluster.
    pub fn is_for_cluster(&self, name: Name) -> bool {
        name == Name::KubectlWeft || self.cluster.chosen()
    }
}

/// The name by which the program was called.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Name {
    /// `weft`: the network on this machine, unless a flag chooses a cluster.
    Weft,
    /// `kubectl-weft`, which `kubectl weft` runs: a network in a cluster.
    KubectlWeft,
}

impl Name {
    /// The name by which a program of that path was called; links to it count.
    pub fn of(program: &Path) -> Name {
        match program.file_stem().and_then(|stem| stem.to_str()) {
            Some("kubectl-weft" | "kubectl_weft") => Name::KubectlWeft,
            _ => Name::Weft,
        }
    }

    fn file(self) -> &'static str {
        match self {
            Name::Weft => "weft",
            Name::KubectlWeft => "kubectl-weft",
        }
    }

    /// The grammar of the program of this name: its commands, flags and help.
    pub fn command(self) -> clap::Command {
        help::grouped(match self {
            Name::Weft => Cli::command(),
            Name::KubectlWeft => Cli::command().name("kubectl-weft").bin_name("kubectl weft"),
        })
    }
}

/// The completion script of a shell, for the name by which the program was called.
///
/// # Errors
/// When the script is not text.
pub fn completions(name: Name, shell: clap_complete::Shell) -> Result<String, CommandError> {
    let generate = |program: &str| {
        let mut script = Vec::new();
        clap_complete::generate(shell, &mut without_hidden(name), program, &mut script);
        String::from_utf8(script)
    };
    if shell != clap_complete::Shell::Bash {
        return Ok(generate(name.file())?);
    }
    // clap_complete escapes a hyphen of the program's name in two ways, and then finds no subcommand.
    // Only the `complete` commands, which end with the name, need the real one.
    let identifier = name.file().replace('-', "_");
    Ok(generate(&identifier)?.replace(&format!(" {identifier}\n"), &format!(" {}\n", name.file())))
}

/// The grammar without its hidden commands, which clap_complete would offer.
fn without_hidden(name: Name) -> clap::Command {
    let program = name.command();
    let visible = program.get_subcommands().filter(|command| !command.is_hide_set());
    clap::Command::new(name.file())
        .version(weft_ops::version::text())
        .propagate_version(true)
        .args(program.get_arguments().cloned())
        .subcommands(visible.cloned())
}

/// The commands. Those on a cluster alone are carried out by `kubectl-weft`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Write a new project: a manifest, and with --lang a contract and a client.
    Init(InitArgs),
    /// Start the network of a manifest on this machine, or update the running one.
    Up(UpArgs),
    /// Stop the network on this machine; its ledgers and keys stay.
    Down(DownArgs),
    /// Check a manifest and start nothing; -o yaml prints it with its defaults.
    Validate(ValidateArgs),
    /// Print the JSON Schema of manifests, for editors and validators.
    Schema,
    /// Show nodes, heights and certificates.
    Status(StatusArgs),
    /// Serve web pages, an HTTP API and a SQL index of a ledger, of Weft or of Fabric.
    Console(ConsoleArgs),
    /// Submit a transaction and wait until it is committed.
    Invoke(InvokeArgs),
    /// Call a function without a transaction.
    Query(CallArgs),
    /// Search a contract's state with a rich query, or explain one.
    #[command(subcommand)]
    State(StateCommand),
    /// List the indexes of rich queries, or drop one.
    #[command(subcommand)]
    Index(IndexCommand),
    /// Show a block: its transactions, what they read and write, and what came of them.
    Block(BlockArgs),
    /// Show a transaction and its outcome, or make one with an offline key.
    Tx(TxCommand),
    /// Show who has erased the private values that a transaction purged. Exits with 1 until all peers
    /// and consoles have.
    Erasure(crate::erasure::ErasureArgs),
    /// Make a proof for somebody who has no ledger.
    #[command(subcommand)]
    Proof(ProofCommand),
    /// Check a proof against a channel's genesis block, offline.
    VerifyProof(VerifyArgs),
    /// Measure throughput and latency of the network on this machine.
    Bench(BenchArgs),
    /// Show a channel's config, sign a change of it, or have a peer join.
    #[command(subcommand)]
    Channel(ChannelCommand),
    /// Invite, admit, list and remove the companies of a channel; join or leave one.
    #[command(subcommand)]
    Member(MemberCommand),
    /// List, approve and reject the changes that a channel's members propose.
    #[command(subcommand)]
    Proposal(ProposalCommand),
    /// Write, list, check and compare snapshots of a ledger.
    #[command(subcommand)]
    Snapshot(SnapshotCommand),
    /// Verify a chain from its genesis block.
    #[command(subcommand)]
    Ledger(LedgerCommand),
    /// Check a network of Fabric against Weft, and write the manifest of one company's part.
    #[command(subcommand)]
    Migrate(MigrateCommand),
    /// Run committed transactions against a contract's directory, and report where the results differ
    /// from the ledger's. Exits with 1 if any does.
    Replay(Box<ReplayArgs>),
    /// List the files of a contract that would be packed, and those that would be left out.
    Pack(PackArgs),
    /// Save the state of the network on this machine, or put it back.
    #[command(subcommand)]
    Checkpoint(CheckpointCommand),
    /// Run the network of the image weft-dev.
    #[command(hide = true)]
    Dev(DevArgs),
    /// Print what an SDK needs to use the network.
    ConnectionProfile(ProfileArgs),
    /// Deploy a contract's source to a cluster, or define a chaincode by hand.
    #[command(subcommand)]
    Chaincode(ChaincodeCommand),
    /// Make a genesis block from a profile of Fabric's configtx.yaml.
    Genesis(GenesisArgs),
    /// Replace the CAs of organizations.
    #[command(subcommand)]
    Ca(CaCommand),
    /// Issue, list, revoke and export the identities of users.
    #[command(subcommand)]
    Identity(IdentityCommand),
    /// Encrypt and decrypt files with private keys.
    #[command(subcommand)]
    Key(KeyCommand),
    /// Experiment with consensus: mining, forks, attacks, traitors. Needs no network.
    #[command(subcommand)]
    Lab(LabCommand),
    /// Keep keys, and pay with the coins of the coin contract.
    Wallet(Box<WalletArgs>),
    /// Print the log of a node or contract.
    Logs(LogsArgs),
    /// Say what applying a manifest to a cluster would restart, update and refuse.
    Diff(DiffArgs),
    /// Show CPU, memory and transactions of a cluster's nodes, continuously.
    Top(TopArgs),
    /// Collect what is needed to find a fault in a cluster, without secrets.
    Report(ReportArgs),
    /// What the operator is asked for.
    #[command(flatten)]
    Verb(Verb),
    /// Look after the network that `up --detach` left running.
    #[command(hide = true)]
    Supervise,
    /// Write the man pages of this program and its commands.
    #[command(hide = true)]
    Manpages {
        /// The directory for pages of section 1; it is created if it does not exist.
        #[arg(value_name = "DIR")]
        directory: PathBuf,
    },
    /// Print a completion script for a shell.
    Completions {
        /// The shell.
        shell: clap_complete::Shell,
    },
}

/// How a cluster is chosen.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Cluster")]
pub struct ClusterArgs {
    /// Use a network in a Kubernetes cluster, not one on this machine. Implied by `kubectl weft`
    /// and by each of the three flags below.
    #[arg(long, global = true)]
    pub cluster: bool,
    /// Namespace of the network; the context's when absent.
    #[arg(short, long, global = true, value_name = "NAMESPACE")]
    pub namespace: Option<String>,
    /// Kubeconfig file; $KUBECONFIG, ~/.kube/config or a pod's service account when absent.
    #[arg(long, global = true, value_name = "FILE")]
    pub kubeconfig: Option<PathBuf>,
    /// Context of the kubeconfig; its current one when absent.
    #[arg(long, global = true, value_name = "NAME")]
    pub context: Option<String>,
}

impl ClusterArgs {
    /// Whether one of the flags is given.
    pub fn chosen(&self) -> bool {
        self.cluster
            || self.namespace.is_some()
            || self.kubeconfig.is_some()
            || self.context.is_some()
    }
}

/// Arguments of `status`.
#[derive(Debug, Default, Args)]
pub struct StatusArgs {
    /// Show this network only, in a cluster.
    #[arg(value_name = "NETWORK")]
    pub network: Option<String>,
    /// Show the networks of all namespaces of a cluster.
    #[arg(short = 'A', long, conflicts_with_all = ["network", "namespace"])]
    pub all_namespaces: bool,
}

/// Arguments of `tx`.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub struct TxCommand {
    /// A step of signing offline.
    #[command(subcommand)]
    pub offline: Option<OfflineCommand>,
    /// The transaction to show otherwise.
    #[command(flatten)]
    pub show: TxArgs,
}

/// Arguments of `logs`.
#[derive(Debug, Args)]
pub struct LogsArgs {
    /// A node, such as `peer0.org1` here and `org1-peer-0` in a cluster, or a contract; all of them
    /// when absent.
    #[arg(value_name = "NODE")]
    pub node: Option<String>,
    /// Follow the log.
    #[arg(short, long)]
    pub follow: bool,
    /// Number of last lines to start with; -1 for all.
    #[arg(long, default_value_t = 200, allow_hyphen_values = true, value_name = "LINES")]
    pub tail: i64,
    /// Only lines of the last stretch of time, such as `10m`; in a cluster.
    #[arg(long, value_name = "DURATION", value_parser = weft_settings::duration::parse)]
    pub since: Option<std::time::Duration>,
    /// The log of the container before it was last restarted; in a cluster.
    #[arg(long)]
    pub previous: bool,
}

/// Arguments of `top`.
#[derive(Debug, Args)]
pub struct TopArgs {
    /// Seconds between updates; CPU and transactions are averages over them.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    pub interval: u64,
    /// Print once and exit.
    #[arg(long)]
    pub once: bool,
}

/// Arguments of `report`.
#[derive(Debug, Args)]
pub struct ReportArgs {
    /// The file; `weft-report-NAMESPACE-TIME.tar.gz` when absent.
    #[arg(long, value_name = "FILE.tar.gz")]
    pub out: Option<PathBuf>,
    /// The last lines taken of each log.
    #[arg(long, default_value_t = 2000, value_name = "LINES")]
    pub log_lines: i64,
}

/// Arguments of `channel sign-update`.
#[derive(Debug, Args)]
pub struct SignArgs {
    /// The channel.
    #[arg(value_name = "CHANNEL")]
    pub channel: String,
    /// MSP folder of an administrator of the organization (with `signcerts` and `keystore`), or
    /// the folder that holds it as `msp`.
    #[arg(long, value_name = "DIR")]
    pub msp: PathBuf,
    /// The organization's MSP id.
    #[arg(long, value_name = "MSP_ID")]
    pub msp_id: String,
    /// The change as a file, not from the cluster: the ChannelUpdate as YAML or JSON,
    /// an encoded ConfigUpdate, or an envelope of `peer channel signconfigtx`, whose signatures
    /// are kept.
    #[arg(long, value_name = "FILE")]
    pub update: Option<PathBuf>,
    /// Write the Secret's manifest to this file instead of printing it.
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    /// Put the Secret into the cluster.
    #[arg(long)]
    pub apply: bool,
}

/// Commands on channels.
#[derive(Debug, Subcommand)]
pub enum ChannelCommand {
    /// Show a channel's current config as a peer has it.
    Inspect(InspectArgs),
    /// Sign the pending change of a channel's config for an organization that runs elsewhere.
    SignUpdate(SignArgs),
    /// Print a ChannelUpdate with all its signatures, for the next owner to apply.
    ExportUpdate {
        /// Its name.
        update: String,
    },
    /// Have the peer of Fabric's variables (CORE_PEER_ADDRESS, …) join a channel.
    Join(JoinArgs),
    /// List the channels that this peer has joined.
    List,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(name: Name, line: &str) -> Result<Cli, clap::Error> {
        Cli::read(name, line.split_whitespace().map(OsString::from))
    }

    fn is_cluster(name: Name, line: &str) -> bool {
        read(name, line).unwrap().is_for_cluster(name)
    }

    #[test]
    fn the_command_line_is_consistent() {
        Name::Weft.command().debug_assert();
        Name::KubectlWeft.command().debug_assert();
    }

    #[test]
    fn the_programs_name_and_flags_choose_the_cluster() {
        assert!(!is_cluster(Name::Weft, "weft status"));
        assert!(!is_cluster(Name::Weft, "weft --dir a invoke Put -1 -- --cluster"));
        assert!(is_cluster(Name::Weft, "weft invoke Put -1 --cluster"));
        assert!(is_cluster(Name::Weft, "weft status --cluster"));
        assert!(is_cluster(Name::Weft, "weft -n ledger status"));
        assert!(is_cluster(Name::Weft, "weft query --context test Get a"));
        assert!(is_cluster(Name::Weft, "weft --kubeconfig a.yaml top --once"));
        assert!(is_cluster(Name::KubectlWeft, "kubectl-weft status net"));
    }

    #[test]
    fn a_link_is_known_by_its_name() {
        assert_eq!(Name::of(Path::new("/usr/local/bin/kubectl-weft")), Name::KubectlWeft);
        assert_eq!(Name::of(Path::new("kubectl-weft.exe")), Name::KubectlWeft);
        assert_eq!(Name::of(Path::new("./weft")), Name::Weft);
        assert_eq!(Name::of(Path::new("weft-0.1.0")), Name::Weft);
    }

    #[test]
    fn the_commands_are_those_of_the_documentation() {
        let lines = [
            "status -A",
            "status net -o yaml",
            "connection-profile org1 --channel supply --user ada --in-cluster",
            "connection-profile org1 --explorer --user ada",
            "connection-profile Org1MSP --local-port 17051 --out a.json",
            "invoke --org org1 --user ada --channel supply --chaincode asset Put a -1",
            "invoke --transient price=7 --transient deal=@deal.json --endorsers Org1MSP Sell a",
            "query --transient price=7 Check a",
            "invoke --init --chaincode asset InitLedger -1",
            "block",
            "block 7 --channel supply --org org1 -o json",
            "block newest",
            "state query - --limit 5 --bookmark g1 --collection prices --org org1",
            "state explain @query.json --chaincode asset",
            "index list --channel supply -o json",
            "index drop sizes/bySize --collection prices --org org1 --peer 0",
            "tx - -o yaml",
            "identity issue org1 ada --role admin --out keys",
            "channel inspect supply -o yaml",
            "channel sign-update supply --msp keys/msp --msp-id PartnerMSP --update a.yaml",
            "channel sign-update supply --msp keys --msp-id PartnerMSP --apply",
            "logs org1-peer-0 -f --tail -1 --since 10m --previous",
            "top --once --interval 5 -o json",
            "report --out a.tar.gz --log-lines 100",
            "pause",
            "wake basic",
            "restart org1 basic-orderer-0",
            "backup nightly --name before-upgrade",
            "restore before-upgrade --replace ordering --replace org1-peer-1",
            "approve supply-1a2b3c4d --org org2",
            "channel export-update supply-1a2b3c4d",
            "rollover ordering org1 --overlap 1h",
            "member invite --channel supply --out a.invitation",
            "member join supply.invitation -f own.yaml --name acme --orderers 1 --answer a.answer",
            "member join supply.invitation --name acme --manifest-only --out acme.yaml",
            "member admit acme.answer --dry-run -o json",
            "member remove Org2MSP --channel supply",
            "member leave --dry-run",
            "proposal approve abcd --channel supply",
            "proposal export abcd --out update.pb",
            "proposal import update.pb",
            "completions fish",
        ];
        for line in lines {
            let line = format!("kubectl-weft {line}");
            assert!(read(Name::KubectlWeft, &line).is_ok(), "{line}");
        }
        let refused = [
            "connection-profile org1 --in-cluster --local-port 1",
            "connection-profile org1 --explorer",
            "status net -A",
            "identity issue org1 ada --role owner",
            "logs a --since soon",
            "top --interval 0",
            "member join supply.invitation --manifest-only --answer-only",
            "invoke --transient price Sell a",
        ];
        for line in refused {
            let line = format!("kubectl-weft {line}");
            assert_eq!(read(Name::KubectlWeft, &line).unwrap_err().exit_code(), 2, "{line}");
        }
    }

    #[test]
    fn bash_completes_the_flags_of_a_subcommand() {
        let press_tab = r#"
            source "$2"
            [[ $(complete -p "$1") =~ -F\ ([^ ]+) ]]
            COMP_WORDS=("$1" invoke --or) COMP_CWORD=2
            "${BASH_REMATCH[1]}" "$1" --or invoke
            echo "${COMPREPLY[*]}""#;
        for name in [Name::Weft, Name::KubectlWeft] {
            let script = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(&script, completions(name, clap_complete::Shell::Bash).unwrap())
                .unwrap();
            let mut bash = std::process::Command::new("bash");
            bash.args(["-c", press_tab, "bash", name.file()]).arg(script.path());
            let output = bash.output().unwrap();
            assert_eq!(output.stdout, b"--org\n", "{}: {output:?}", name.file());
        }
    }

    #[test]
    fn completions_are_for_the_name_that_was_called() {
        for shell in
            [clap_complete::Shell::Bash, clap_complete::Shell::Zsh, clap_complete::Shell::Fish]
        {
            for name in [Name::Weft, Name::KubectlWeft] {
                let script = completions(name, shell).unwrap();
                assert!(script.contains(name.file()), "{shell} {}", name.file());
                assert!(script.contains("connection-profile"), "{shell} {}", name.file());
                for hidden in ["supervise", "manpages"] {
                    assert!(!script.contains(hidden), "{shell} offers {hidden}");
                }
            }
        }
    }
}
