//! `weft genesis`.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::Args;
use prost::Message as _;
use weft_config::configtx::{self, Files};
use weft_model::text::report;
use weft_protos::msp::FabricMspConfig;
use weft_rpc::clock::now;
use weft_types::{ChannelId, MspId};

use crate::answer::{CommandError, load, put, save};

/// Arguments of `genesis`.
#[derive(Debug, Args)]
pub struct GenesisArgs {
    /// The profile.
    #[arg(long, value_name = "NAME")]
    profile: String,
    /// The new channel.
    #[arg(long, value_name = "ID")]
    channel: ChannelId,
    /// The folder of configtx.yaml, at which its relative paths start.
    #[arg(long, value_name = "DIR", default_value = ".", env = "FABRIC_CFG_PATH")]
    config_path: PathBuf,
    /// The file to write; `ID.block` when absent.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

struct Folder<'a>(&'a Path);

impl Files for Folder<'_> {
    fn read(&self, path: &str) -> Result<Bytes, String> {
        load(&self.0.join(path)).map(Bytes::from).map_err(|error| error.to_string())
    }

    fn msp(&self, path: &str, id: &MspId) -> Result<FabricMspConfig, String> {
        weft_msp_folder::load_definition(&self.0.join(path), id).map_err(|error| report(&error))
    }
}

/// Writes the block, and prints its path.
///
/// # Errors
/// Names the value of the file that is at fault.
pub fn genesis(
    GenesisArgs { profile, channel, config_path, out }: GenesisArgs,
) -> Result<(), CommandError> {
    let (path, out) =
        (config_path.join("configtx.yaml"), out.unwrap_or(format!("{channel}.block").into()));
    let profile = configtx::profile(
        &String::from_utf8(load(&path)?)?,
        &profile,
        channel,
        now(),
        &Folder(&config_path),
    );
    let profile = profile.map_err(|error| format!("{}: {error}", path.display()))?;
    save(&out, &weft_config::genesis::block(&profile)?.encode_to_vec(), true)?;
    put(&format!("{}\n", out.display()))
}
