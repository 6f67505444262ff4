//! The consenters of a channel that no manifest describes any more.

use std::collections::BTreeMap;

use weft_config::{Bundle, block as config_block};
use weft_model::channel_config::{DesiredChannel, DesiredOrderer};
use weft_model::sharing::Sharing;
use weft_protos::common::Block;
use weft_types::ChannelId;

use super::input::ChannelInput;
use super::outcome::ChannelOutcome;
use super::run::Run;
use crate::access::Access;
use crate::error::LedgerError;
use crate::node_ref::NodeRef;

/// A channel that nobody describes any more, whose ledgers stayed.
#[derive(Clone, Copy, Debug)]
pub struct Retained<'a> {
    /// The channel.
    pub id: &'a ChannelId,
    /// Its genesis block.
    pub genesis: &'a Block,
    /// The network's ordering service.
    pub service: &'a weft_model::Ordering,
    /// The orderers that should be its consenters.
    pub wanted: &'a [DesiredOrderer],
    /// Every running orderer, those included that are to be removed.
    pub orderers: &'a [NodeRef],
    /// Name of the ordering service, as [`Access`] has it.
    pub ordering: &'a str,
}

/// Has the orderers of a retained channel follow those of its network: new ones join, certificates
/// are exchanged, surplus ones leave the consenters. The rest of its config stays as it is. Where
/// other owners run consenters too, it proposes that for its own.
///
/// # Errors
/// As [`converge`](super::converge).
pub async fn keep_consenters(
    access: &Access,
    channel: &Retained<'_>,
) -> Result<ChannelOutcome, LedgerError> {
    let genesis = config_block::bundle_from_block(channel.genesis);
    let genesis = genesis.map_err(|source| LedgerError::Genesis {
        channel: channel.id.clone(),
        source: source.into(),
    })?;
    let desired = with_orderers(channel, &genesis);
    let signers = [channel.ordering.to_owned()];
    let input = ChannelInput {
        desired: &desired,
        genesis: channel.genesis,
        orderers: channel.orderers,
        peers: &[],
        snapshot_joins: &BTreeMap::new(),
        ordering: channel.ordering,
        signers: &signers,
        known_height: 1,
        never_created: false,
        record: None,
        successor: None,
        accept_loss_at: &[],
    };
    Run::start(access, input, &[]).await?.keep_consenters().await
}

/// The channel as it was founded, with other orderers.
pub(super) fn with_orderers(channel: &Retained<'_>, genesis: &Bundle) -> DesiredChannel {
    let service = channel.service;
    let orderer = genesis.orderer();
    let size = orderer.map(|orderer| orderer.batch_size).unwrap_or_default();
    let org = orderer.and_then(|orderer| orderer.org_of(&service.msp_id));
    DesiredChannel {
        id: channel.id.clone(),
        suite: genesis.suite(),
        consensus: service.consensus.clone(),
        orderer_msp_id: service.msp_id.clone(),
        orderer_msp: org.map(|org| org.org.msp.clone()).unwrap_or_default(),
        orderers: channel.wanted.to_vec(),
        batch: weft_model::Batch {
            timeout: orderer.map(|orderer| orderer.batch_timeout).unwrap_or_default(),
            max_message_count: size.max_message_count,
            absolute_max_bytes: size.absolute_max_bytes,
            preferred_max_bytes: size.preferred_max_bytes,
        },
        members: BTreeMap::new(),
        policies: Default::default(),
        acls: BTreeMap::new(),
        sharing: Sharing {
            ordering_elsewhere: service.external.is_some() && !service.shared,
            ..Sharing::default()
        },
    }
}
