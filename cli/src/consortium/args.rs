//! The arguments of `member` and `proposal`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use weft_local::DEFAULT_MANIFEST;
use weft_model::sharing::ProposalId;

/// Commands on the members of a channel.
#[derive(Debug, Subcommand)]
pub enum MemberCommand {
    /// Write an invitation for another company, and print its fingerprint.
    Invite {
        /// The file; CHANNEL.invitation when absent.
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
        /// The channel.
        #[command(flatten)]
        on: ChannelArg,
    },
    /// Answer an invitation: write your company's manifest and the answer, and print both fingerprints.
    Join(JoinArgs),
    /// Propose to admit the company that wrote an answer.
    Admit {
        /// The file of the answer, or a mail that contains it; - for standard input.
        answer: PathBuf,
        /// Consent to an item by which the admission differs from a standard one. Repeat it for each.
        #[arg(long, value_name = "ITEM")]
        accept: Vec<ProposalId>,
        /// The channel, and whether to act.
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// List the members with their orderers and fingerprints, and say whose failure the channel survives.
    List(ChannelArg),
    /// Print what to change in a manifest that is behind the channel.
    Patch(ChannelArg),
    /// Propose that your company leaves, with its orderers.
    Leave(ChangeArgs),
    /// Propose to remove a member, with its orderers.
    Remove {
        /// The member's MSP id.
        #[arg(value_name = "MSP_ID")]
        member: String,
        /// The channel, and whether to act.
        #[command(flatten)]
        change: ChangeArgs,
    },
}

/// Commands on the open proposals of a channel.
#[derive(Debug, Subcommand)]
pub enum ProposalCommand {
    /// List the open proposals, and whom each waits for.
    List(ChannelArg),
    /// Show all that a proposal changes, its risks, and who has decided.
    Show(ProposalArgs),
    /// Sign another member's proposal.
    Approve {
        /// The proposal.
        #[command(flatten)]
        which: ProposalArgs,
        /// Consent to an item by which the admission differs from a standard one. Repeat it for each.
        #[arg(long, value_name = "ITEM")]
        accept: Vec<ProposalId>,
        /// Do not ask on a terminal, even after a warning.
        #[arg(long)]
        yes: bool,
    },
    /// Tell the members that your company does not sign a proposal.
    Reject(ProposalArgs),
    /// Take back a proposal of your company.
    Withdraw(ProposalArgs),
    /// Write a change of the config with its signatures, for Fabric's `peer channel signconfigtx`.
    Export {
        /// The proposal.
        #[command(flatten)]
        which: ProposalArgs,
        /// The file; ID.pb when absent.
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// Pass on a config update that a member on Fabric has signed. That does not approve it.
    Import {
        /// The file, as `peer channel signconfigtx` leaves it; - for standard input.
        file: PathBuf,
        /// The channel.
        #[command(flatten)]
        on: ChannelArg,
    },
}

/// The channel that a command is about.
#[derive(Debug, Args)]
pub struct ChannelArg {
    /// The channel; the only one when absent.
    #[arg(long, value_name = "NAME")]
    pub channel: Option<String>,
}

/// Arguments of the commands that propose other members.
#[derive(Debug, Args)]
pub struct ChangeArgs {
    /// The channel; the only one when absent.
    #[arg(long, value_name = "NAME")]
    pub channel: Option<String>,
    /// Propose nothing, and print the lines that do so in the Channel's manifest.
    #[arg(long)]
    pub dry_run: bool,
    /// Do not ask on a terminal.
    #[arg(long)]
    pub yes: bool,
}

/// An open proposal.
#[derive(Debug, Args)]
pub struct ProposalArgs {
    /// The proposal's id. Except to approve, a beginning that no other has will do.
    pub id: String,
    /// The channel; the only one when absent.
    #[arg(long, value_name = "NAME")]
    pub channel: Option<String>,
}

/// Arguments of `member join`.
#[derive(Debug, Args)]
pub struct JoinArgs {
    /// The file of the invitation, or a mail that contains it; - for standard input.
    pub invitation: PathBuf,
    /// Your company's own LedgerNetwork, Organization and Chaincodes: a file or a directory. Repeat the
    /// flag to combine several.
    #[arg(short = 'f', long, value_name = "FILE")]
    pub file: Vec<PathBuf>,
    /// The name of your Organization, such as `acme`. Without -f, its MSP id is then AcmeMSP.
    #[arg(long)]
    pub name: Option<String>,
    /// How many orderers your company runs. When absent, as many as -f says; else 1 where the members
    /// share the ordering, and 0 elsewhere.
    #[arg(long, value_name = "NUMBER")]
    pub orderers: Option<u32>,
    /// The manifest to write.
    #[arg(long, value_name = "MANIFEST", default_value = DEFAULT_MANIFEST)]
    pub out: PathBuf,
    /// The answer to write; NAME.answer when absent.
    #[arg(long, value_name = "FILE")]
    pub answer: Option<PathBuf>,
    /// Only write the manifest, and apply nothing: the first run with GitOps.
    #[arg(long, conflicts_with_all = ["answer", "answer_only"])]
    pub manifest_only: bool,
    /// Only write the answer, for a manifest that is applied already: the second run with GitOps.
    #[arg(long)]
    pub answer_only: bool,
    /// How long to wait for the operator, in seconds.
    #[arg(long, default_value_t = 120, value_name = "SECONDS")]
    pub timeout: u64,
}
