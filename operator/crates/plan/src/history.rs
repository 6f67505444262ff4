//! The early blocks of a channel that none of an organization's running peers has.
//!
//! Each peer that joins by a snapshot works, so nothing else shows that the last whole chain is gone.

use std::fmt;

use weft_model::{Network, storage};
use weft_types::ChannelId;

use crate::holdings::Lack;

/// Where a peer's ledger of a channel begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LedgerStart {
    /// The peer's name.
    pub peer: String,
    /// The name of its organization.
    pub organization: String,
    /// The channel.
    pub channel: String,
    /// The block from which on it serves all. It is 0 if that is not known, which raises no alarm.
    pub first_block: u64,
}

/// The blocks that all running peers of an organization lack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The organization's name.
    pub organization: String,
    /// The channel.
    pub channel: ChannelId,
    /// The earliest block that one of them has.
    pub first_block: u64,
}

/// The gaps that these ledgers leave. An organization that prunes without an archive has given up
/// its early blocks, and has none.
pub fn gaps(network: &Network, starts: &[LedgerStart]) -> Vec<Gap> {
    let mut found = Vec::new();
    for channel in &network.channels {
        let members = channel.organizations.iter().filter_map(|name| network.organization(name));
        for member in members.filter(|member| !storage::discards_blocks(&member.node)) {
            let own = starts.iter().filter(|start| {
                start.organization == member.name && start.channel == channel.id.as_str()
            });
            let first_block = own.map(|start| start.first_block).min().unwrap_or(0);
            if first_block > 0 {
                let organization = member.name.clone();
                found.push(Gap { organization, channel: channel.id.clone(), first_block });
            }
        }
    }
    found
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Gap { organization, channel, first_block } = self;
        let blocks = Lack::History(Some(*first_block));
        write!(
            f,
            "no running peer of {organization} has {blocks} of channel {channel}, which histories \
             and proofs need; a peer gets them if it joins from block 0, without `peers.join`"
        )
    }
}
