//! `weft-node channel`: changes the ledgers of a peer that does not run.
//!
//! Each command is planned for all its channels first, and the plans say what would be lost. Nothing
//! changes before they are confirmed.

mod abandoned;
mod rewind;
mod site;
mod unjoin;

use std::io::{self, IsTerminal as _};
use std::path::PathBuf;

use anyhow::{bail, ensure};
use clap::{Args, Subcommand};
use weft_types::ChannelId;

use rewind::Rewind;
use site::Site;
use unjoin::Unjoin;

/// Commands on the channels of a stopped peer.
#[derive(Subcommand)]
pub enum ChannelCommand {
    /// Delete a channel's ledger. Its private data stays for the next join.
    Unjoin {
        /// Delete the private data too.
        #[arg(long)]
        delete_private_data: bool,
        #[command(flatten)]
        channel: OneChannel,
        #[command(flatten)]
        consent: Consent,
    },
    /// Drop the blocks after one. The peer fetches them again, and keeps their private data.
    Rollback {
        /// The last block to keep.
        #[arg(short, long, value_name = "NUMBER")]
        block: u64,
        #[command(flatten)]
        channel: OneChannel,
        #[command(flatten)]
        serving: Serving,
        #[command(flatten)]
        consent: Consent,
    },
    /// Roll back to the genesis block.
    Reset {
        #[command(flatten)]
        channels: SomeChannels,
        #[command(flatten)]
        serving: Serving,
        #[command(flatten)]
        consent: Consent,
    },
    /// Build state, history and indexes again from the peer's own blocks.
    #[command(visible_alias = "rebuild-dbs")]
    Rebuild {
        #[command(flatten)]
        channels: SomeChannels,
        #[command(flatten)]
        consent: Consent,
    },
    /// Have the peer leave a channel's ledger closed from its next start on.
    Pause(OneChannel),
    /// End a pause.
    Resume(OneChannel),
}

/// The peer.
#[derive(Args)]
pub struct PeerArgs {
    /// The peer's settings file. Without one, Fabric's core.yaml in $FABRIC_CFG_PATH and Fabric's
    /// variables.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
}

/// A channel of a peer.
#[derive(Args)]
pub struct OneChannel {
    /// The channel.
    #[arg(short, long, value_name = "ID", value_parser = channel_id)]
    channel: ChannelId,
    #[command(flatten)]
    peer: PeerArgs,
}

/// One or all channels of a peer.
#[derive(Args)]
pub struct SomeChannels {
    /// The channel; all of the peer's when absent.
    #[arg(short, long, value_name = "ID", value_parser = channel_id)]
    channel: Option<ChannelId>,
    #[command(flatten)]
    peer: PeerArgs,
}

/// When a peer serves after a rollback.
#[derive(Args)]
pub struct Serving {
    /// Run contracts before the former height is regained. This is for a channel that has lost those
    /// blocks for good.
    #[arg(long)]
    serve_at_once: bool,
}

/// Whether a plan is carried out.
#[derive(Args)]
pub struct Consent {
    /// Do not ask.
    #[arg(short, long)]
    yes: bool,
    /// Only say what would be lost.
    #[arg(long, conflicts_with = "yes")]
    dry_run: bool,
}

fn channel_id(text: &str) -> Result<ChannelId, String> {
    ChannelId::new(text).map_err(|error| error.to_string())
}

/// Carries out a command.
pub async fn run(command: ChannelCommand) -> anyhow::Result<()> {
    tokio::task::spawn_blocking(move || act(command)).await?
}

fn act(command: ChannelCommand) -> anyhow::Result<()> {
    match command {
        ChannelCommand::Unjoin { delete_private_data, channel, consent } => {
            let site = Site::open(channel.peer.config)?;
            let plan = Unjoin::plan(&site, channel.channel, delete_private_data)?;
            println!("{plan}");
            if consent.is_given()? { plan.carry_out(&site) } else { Ok(()) }
        }
        ChannelCommand::Rollback { block, channel, serving, consent } => {
            let channels = SomeChannels { channel: Some(channel.channel), peer: channel.peer };
            rewind(channels, Some(block), serving.serve_at_once, &consent)
        }
        ChannelCommand::Reset { channels, serving, consent } => {
            rewind(channels, Some(0), serving.serve_at_once, &consent)
        }
        ChannelCommand::Rebuild { channels, consent } => rewind(channels, None, false, &consent),
        ChannelCommand::Pause(channel) => set_paused(channel, true),
        ChannelCommand::Resume(channel) => set_paused(channel, false),
    }
}

fn rewind(
    chosen: SomeChannels,
    last_block: Option<u64>,
    serves_at_once: bool,
    consent: &Consent,
) -> anyhow::Result<()> {
    let site = Site::open(chosen.peer.config)?;
    let channels = chosen.channel.map_or_else(|| site.channels(), |channel| Ok(vec![channel]))?;
    ensure!(!channels.is_empty(), "there is no ledger in {}", site.settings.data_dir.display());
    let plan = |channel| Rewind::plan(&site, channel, last_block, serves_at_once);
    let plans = channels.into_iter().map(plan).collect::<anyhow::Result<Vec<_>>>()?;
    plans.iter().for_each(|plan| println!("{plan}"));
    if !consent.is_given()? {
        return Ok(());
    }
    plans.into_iter().try_for_each(|plan| plan.carry_out(&site))
}

fn set_paused(OneChannel { channel, peer }: OneChannel, is_paused: bool) -> anyhow::Result<()> {
    let site = Site::open(peer.config)?;
    site.require(&channel)?;
    site.stores.set_paused(&channel, is_paused)?;
    match is_paused {
        true => println!("{channel} is paused: the peer keeps its ledger, and does not serve it"),
        false => println!("{channel} is resumed: the peer serves it from its next start on"),
    }
    Ok(())
}

impl Consent {
    /// `false` for a dry run; a refusal is an error, so that a script does not go on.
    fn is_given(&self) -> anyhow::Result<bool> {
        if self.yes || self.dry_run {
            return Ok(self.yes);
        }
        ensure!(io::stdin().is_terminal(), "nothing was changed; confirm with --yes");
        eprint!("Go on? [y/N] ");
        let mut answer = String::new();
        io::stdin().read_line(&mut answer)?;
        match answer.trim() {
            "y" | "yes" => Ok(true),
            _ => bail!("nothing was changed"),
        }
    }
}
