//! The settings and stores of a peer that does not run.

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, bail};
use weft_channels::Stores as _;
use weft_ledger::kv::Kv;
use weft_ledger::kv::column::PEER_COLUMNS;
use weft_settings::PeerSettings;
use weft_types::ChannelId;

use crate::args::NodeArgs;
use crate::encryption::Encryption;
use crate::pruning::Pruning;
use crate::sizing::Resources;
use crate::stores::{self, DataLock, RocksStores};

/// A peer's data. The peer cannot start while this exists.
pub struct Site {
    pub settings: PeerSettings,
    pub stores: RocksStores,
    _lock: DataLock,
}

impl Site {
    /// Reads the settings as the peer does.
    pub fn open(config: Option<PathBuf>) -> anyhow::Result<Self> {
        let settings: PeerSettings =
            NodeArgs::with_config(config).load_or_fabrics()?.into_settings();
        stores::check_formats(&settings.data_dir.join(stores::CHANNELS))?;
        let lock = DataLock::of_command(&settings.data_dir)?;
        let pruning = Pruning::load(&settings.storage, &settings.external_address)?;
        let options = stores::options(&settings.storage, Resources::of_process(&settings.limits));
        let stores = RocksStores::new(&settings.data_dir, PEER_COLUMNS, options).pruned(&pruning);
        stores.settle()?;
        let stores = stores.encrypted(Encryption::load(&settings)?)?;
        Ok(Self { settings, stores, _lock: lock })
    }

    /// The channels that have a ledger.
    pub fn channels(&self) -> anyhow::Result<Vec<ChannelId>> {
        let mut channels = self.stores.list().context("failed to list the ledgers")?;
        channels.retain(|channel| self.stores.has(channel));
        Ok(channels)
    }

    /// Fails unless a channel has a ledger.
    pub fn require(&self, channel: &ChannelId) -> anyhow::Result<()> {
        if self.stores.has(channel) {
            return Ok(());
        }
        let others: Vec<String> = self.channels()?.iter().map(ToString::to_string).collect();
        let others = if others.is_empty() { "none".to_owned() } else { others.join(", ") };
        let directory = self.settings.data_dir.display();
        bail!("there is no ledger of {channel} in {directory}; its channels: {others}")
    }

    /// The store of a channel that has a ledger.
    pub fn store(&self, channel: &ChannelId) -> anyhow::Result<Arc<dyn Kv>> {
        self.require(channel)?;
        Ok(self.stores.open(channel)?.into_parts().0)
    }
}
