//! Deletes a channel's ledger, and keeps its private data.

use std::fmt;

use anyhow::Context;
use weft_channels::Stores as _;
use weft_committer::Inheritance;
use weft_committer::private::kept;
use weft_ledger::kv::column::TIP;
use weft_types::{BlockNumber, ChannelId};

use super::abandoned::Abandoned;
use super::site::Site;

/// The plan of an unjoin.
pub struct Unjoin {
    channel: ChannelId,
    deletes_private_data: bool,
    /// `None` if the ledger cannot be read, or only the private data of an earlier unjoin is left.
    contents: Option<Contents>,
    abandoned: Option<Abandoned>,
}

struct Contents {
    height: BlockNumber,
    private_values: u64,
    has_forked: bool,
}

impl Unjoin {
    /// Reads what the ledger has.
    pub fn plan(
        site: &Site,
        channel: ChannelId,
        deletes_private_data: bool,
    ) -> anyhow::Result<Self> {
        if !(deletes_private_data && site.stores.unjoined().has(&channel)) {
            site.require(&channel)?;
        }
        let contents = match Contents::read(site, &channel) {
            Ok(contents) => Some(contents),
            Err(_) if deletes_private_data => None,
            Err(error) => {
                let way = "--delete-private-data unjoins without it";
                return Err(error.context(format!("failed to read the private data ({way})")));
            }
        };
        // The branches may have parted before the first block that is known to differ.
        let abandoned = match &contents {
            Some(contents) if contents.has_forked => Abandoned::plan(site, &channel, 0)?,
            _ => None,
        };
        Ok(Self { channel, deletes_private_data, contents, abandoned })
    }

    /// The private data is on disk in its own store before the ledger goes.
    pub fn carry_out(self, site: &Site) -> anyhow::Result<()> {
        let channel = &self.channel;
        let unjoined = site.stores.unjoined();
        if self.deletes_private_data {
            unjoined.delete(channel)?;
        } else {
            let (store, created) = unjoined.open(channel)?.into_parts();
            kept::carry(&*site.store(channel)?, &*store)
                .context("failed to keep the private data")?;
            created.iter().try_for_each(|created| unjoined.keep(created))?;
            unjoined.sync_names()?;
        }
        self.abandoned.iter().try_for_each(Abandoned::carry_out)?;
        site.stores.delete(channel)?;
        println!("unjoined {channel}");
        Ok(())
    }
}

impl Contents {
    fn read(site: &Site, channel: &ChannelId) -> anyhow::Result<Self> {
        let store = site.store(channel)?;
        let height = TIP.get(&*store)?.unwrap_or_default().height;
        let has_forked = Inheritance::of(&*store, 0)?.leaves_fork;
        Ok(Self { height, private_values: kept::count_values(&*store)?, has_forked })
    }
}

impl fmt::Display for Unjoin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}: unjoin", self.channel)?;
        let Some(Contents { height, private_values, .. }) = self.contents else {
            return write!(f, "  lost: all that the peer has of it, with its private data");
        };
        let last = height.saturating_sub(1);
        writeln!(f, "  lost: the blocks up to {last}, and their state, history and indexes")?;
        let private = format!("the private data (current values: {private_values})");
        match self.deletes_private_data {
            true => write!(f, "  lost: {private}; this may be its only copy"),
            false => write!(f, "  kept: {private}, for the next join"),
        }?;
        self.abandoned.iter().try_for_each(|abandoned| write!(f, "{abandoned}"))
    }
}
