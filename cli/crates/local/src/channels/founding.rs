//! The genesis block of a channel: made once, or fetched by an invitation.
//!
//! The network's record keeps its hash, so that no channel is created a second time.

use bytes::Bytes;
use prost::Message as _;
use weft_config::genesis;
use weft_converge::Access;
use weft_converge::channel::invited_genesis;
use weft_model::Channel;
use weft_model::channel_config::{self, DesiredChannel};
use weft_plan::Waiting;
use weft_plan::founding::{FoundingError, check_consent, check_hash, spent_consent};
use weft_protos::common::Block;
use weft_types::block::config_block_hash;

use super::desired::desired_channel;
use crate::directory::layout::ORDERING;
use crate::directory::state::ChannelRecord;
use crate::error::LocalError;
use crate::files;
use crate::manifest::owners::own_members;
use crate::network::LocalNetwork;

/// A channel whose genesis block is on disk.
pub(crate) struct Founded {
    pub(crate) desired: DesiredChannel,
    pub(crate) genesis: Block,
    /// Whether the block was made now.
    pub(crate) made: bool,
}

pub(crate) fn found_channel(
    local: &mut LocalNetwork,
    channel: &Channel,
) -> Result<Founded, LocalError> {
    let desired = desired_channel(local, channel)?;
    let (genesis, made) = ensure_genesis(local, channel, &desired)?;
    Ok(Founded { desired, genesis, made })
}

/// Checks what the manifest says about its ledgers before a run makes keys, which would be in the way
/// of a restore.
pub(crate) fn check_ledgers(local: &LocalNetwork) -> Result<(), LocalError> {
    for channel @ Channel { id, sharing, .. } in &local.network.channels {
        if let Some(record) = local.state.channels.get(id.as_str()) {
            check_hash(sharing, &record.genesis).map_err(|error| refusal(channel, &error))?;
            note_spent_consent(local, channel, &record.genesis);
        } else if sharing.is_founder() && !local.layout.genesis(id).exists() {
            check_consent(sharing).map_err(|error| refusal(channel, &error))?;
        }
    }
    Ok(())
}

fn refusal(channel: &Channel, error: &FoundingError) -> LocalError {
    LocalError::Channel { channel: channel.id.clone(), what: error.to_string() }
}

fn note_spent_consent(local: &LocalNetwork, channel: &Channel, hash: &str) {
    if let Some(advice) = spent_consent(&channel.sharing, hash) {
        local.progress.note(&format!("channel {}: {advice}", channel.id));
    }
}

/// Stores the genesis block of an invitation. Until the orderers give it, returns why they do not.
pub(crate) async fn fetch_genesis(
    local: &LocalNetwork,
    access: &Access,
    channel: &Channel,
) -> Result<Option<Waiting>, LocalError> {
    let path = local.layout.genesis(&channel.id);
    let Some(invitation) = channel.sharing.invitation.as_ref().filter(|_| !path.exists()) else {
        return Ok(None);
    };
    let members = own_members(&local.network, channel);
    let mut asking: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
    if asking.is_empty() {
        asking.push(ORDERING);
    }
    let mut refusal = None;
    for name in asking {
        match invited_genesis(access, &channel.id, invitation, name).await {
            Ok(block) => {
                files::write(&path, &block.encode_to_vec())?;
                return Ok(None);
            }
            Err(waiting) => refusal = Some(waiting),
        }
    }
    Ok(refusal)
}

/// The genesis block: made exactly once, recorded before any node joins with it, and read from
/// its file from then on. Also whether it was made now.
fn ensure_genesis(
    local: &mut LocalNetwork,
    channel: &Channel,
    desired: &DesiredChannel,
) -> Result<(Block, bool), LocalError> {
    let path = local.layout.genesis(&channel.id);
    let recorded = local.state.channels.get(channel.id.as_str()).map(|it| it.genesis.clone());
    let (block, made) = match (files::read(&path)?, &recorded) {
        (Some(bytes), _) => {
            let block = Block::decode(Bytes::from(bytes)).map_err(|error| LocalError::Block {
                path: path.clone(),
                reason: error.to_string(),
            })?;
            (block, false)
        }
        (None, Some(_)) => {
            let reason = "it is gone, and the channel was created with it; put the file back from \
                          a backup, or block 0 of the channel in its place";
            return Err(LocalError::Block { path, reason: reason.to_owned() });
        }
        (None, None) if !channel.sharing.is_founder() => {
            let reason = "another owner has founded the channel, and has not given it yet";
            return Err(LocalError::Block { path, reason: reason.to_owned() });
        }
        (None, None) => (make_genesis(local, channel, desired)?, true),
    };
    let hash = fingerprint(&block);
    let invitation = channel.sharing.invitation.as_ref();
    if invitation.is_some_and(|invitation| invitation.genesis_hash != hash) {
        let reason = "spec.invitation names another channel of this name; choose another --dir";
        return Err(LocalError::Block { path, reason: reason.to_owned() });
    }
    if recorded.as_ref().is_some_and(|recorded| *recorded != hash) {
        let reason = "it is not the channel's genesis block; put that one back";
        return Err(LocalError::Block { path, reason: reason.to_owned() });
    }
    check_hash(&channel.sharing, &hash).map_err(|error| refusal(channel, &error))?;
    if recorded.is_none() {
        note_spent_consent(local, channel, &hash);
        let record = ChannelRecord { genesis: hash, height: 0 };
        local.state.channels.insert(channel.id.to_string(), record);
    }
    Ok((block, made))
}

fn make_genesis(
    local: &LocalNetwork,
    channel: &Channel,
    desired: &DesiredChannel,
) -> Result<Block, LocalError> {
    check_consent(&channel.sharing).map_err(|error| refusal(channel, &error))?;
    let block = genesis::block(&desired.profile(local.now)?).map_err(|source| {
        channel_config::ChannelConfigError::Genesis { channel: channel.id.clone(), source }
    })?;
    files::write(&local.layout.genesis(&channel.id), &block.encode_to_vec())?;
    Ok(block)
}

/// Hash of a block's header, hexadecimal; it covers the block.
pub(crate) fn fingerprint(block: &Block) -> String {
    config_block_hash(block).map(|hash| hash.to_string()).unwrap_or_default()
}
