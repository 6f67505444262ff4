//! What a caller says about a channel.

use std::collections::BTreeMap;

use weft_api::ManifestRecord;
use weft_model::SnapshotJoin;
use weft_model::channel_config::DesiredChannel;
use weft_model::channel_config::succession::Successor;
use weft_protos::common::Block;
use weft_types::MspId;

use crate::node_ref::NodeRef;

/// A channel, and everything that concerns it here.
#[derive(Clone, Copy)]
pub struct ChannelInput<'a> {
    /// What the channel should be. Its orderers are all that should be consenters in the end.
    pub desired: &'a DesiredChannel,
    /// Its genesis block.
    pub genesis: &'a Block,
    /// Every running orderer, those included that are to be removed.
    pub orderers: &'a [NodeRef],
    /// Peers of the members that are run here.
    pub peers: &'a [NodeRef],
    /// The members whose peers join by snapshots.
    pub snapshot_joins: &'a BTreeMap<MspId, SnapshotJoin>,
    /// Name of the ordering service, as [`Access`](crate::Access) has it.
    pub ordering: &'a str,
    /// Organizations whose administrators sign, beside the ordering service: all that run here and that
    /// the manifest or the ledger has as members. One that the config does not have signs nothing.
    pub signers: &'a [String],
    /// The greatest height that was ever reported, 0 for none. A channel that had blocks is not
    /// created a second time when no orderer has it.
    pub known_height: u64,
    /// Whether no node ever had the channel: the caller made its genesis block and has kept a
    /// record since.
    pub never_created: bool,
    /// The last outcome's record of the manifest.
    pub record: Option<&'a ManifestRecord>,
    /// The organization that the orderers here are to give the channel to.
    pub successor: Option<&'a Successor>,
    /// The MSP ids whose later blocks a person has given up, for orderers that wait for them now.
    pub accept_loss_at: &'a [String],
}
