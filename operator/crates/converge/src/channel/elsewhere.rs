//! Nodes that nobody here runs: the consenters of a channel that was created by other means, and the
//! orderers and peers of other owners. The newest config names them and their TLS CAs.

use weft_config::{Bundle, Endpoint, Organization};
use weft_crypto::Certificate;
use weft_model::NodeKind;
use weft_model::sharing::Invitation;
use weft_plan::Waiting;
use weft_plan::consortium::exclusion::Exclusion;
use weft_protos::common::Block;
use weft_types::ChannelId;

use crate::access::Access;
use crate::node_ref::NodeRef;

/// The most addresses of one organization that are dialled.
pub(super) const MAX_ADDRESSES: usize = 25;

/// The orderers that the organizations of a config name. [`Access::trusting`] reaches them.
pub(crate) fn config_orderers(access: &Access, bundle: &Bundle) -> Vec<NodeRef> {
    let orgs = bundle.orderer().into_iter().flat_map(|group| group.orgs.values());
    let orderers = orgs.flat_map(|found| {
        let endpoints = found.endpoints.iter().take(MAX_ADDRESSES);
        endpoints.map(move |at| access.elsewhere(at.clone(), found.org.msp_id.clone()))
    });
    orderers.collect()
}

/// The anchor peers of the members for which `is_elsewhere` holds. [`Access::trusting`] reaches them.
pub fn anchor_peers(
    access: &Access,
    bundle: &Bundle,
    is_elsewhere: impl Fn(&Organization) -> bool,
) -> Vec<NodeRef> {
    let members = bundle.application().into_iter().flat_map(|group| group.orgs.values());
    let members = members.filter(|member| is_elsewhere(&member.org));
    let peers = members.flat_map(|member| {
        let addresses = member.anchor_peers.iter().take(MAX_ADDRESSES);
        let endpoints = addresses.filter_map(|peer| peer.address().parse::<Endpoint>().ok());
        endpoints.map(|at| access.elsewhere_as(NodeKind::Peer, at, member.org.msp_id.clone()))
    });
    peers.collect()
}

/// The genesis block that an invitation names, from one of its orderers. They give it only to members,
/// so `asking` is one of the newcomer's organizations.
///
/// # Errors
/// What the newcomer waits for.
pub async fn invited_genesis(
    access: &Access,
    channel: &ChannelId,
    invitation: &Invitation,
    asking: &str,
) -> Result<Block, Waiting> {
    let roots: Vec<Certificate> = invitation.tls_roots.clone();
    let access = access.asking_elsewhere(asking, roots);
    let unreachable = |why: String| {
        Waiting::new("OrderersNotReady", format!("no orderer of the invitation answers: {why}"))
    };
    let Some(msp_id) = access.msp_id(asking) else {
        return Err(unreachable(format!("{asking} has no administrator here")));
    };
    let asked = invitation.orderers.iter().map(|at| {
        let node = access.elsewhere(at.clone(), msp_id.clone());
        let access = &access;
        async move {
            let call = async { access.node(&node)?.block(channel, 0).await };
            access.within(&node, "the genesis block", call).await
        }
    });
    let mut waiting = unreachable("it names none".to_owned());
    let mut is_refused = false;
    for answer in futures::future::join_all(asked).await {
        match answer {
            Ok(block) if is_genesis(&block, &invitation.genesis_hash) => return Ok(block),
            Err(error) if crate::observe::is_forbidden(&error) => is_refused = true,
            Ok(_) => waiting = unreachable("one has another channel of this name".to_owned()),
            Err(error) => waiting = unreachable(weft_model::text::report(&error)),
        }
    }
    Err(if is_refused { Exclusion::of_newcomer() } else { waiting })
}

/// Whether a block has this header, and the content that the header names.
pub fn is_genesis(block: &Block, hash: &str) -> bool {
    let bundle = weft_config::block::bundle_from_block(block);
    hash_of(block) == hash
        && bundle.is_ok_and(|bundle| weft_types::block::check(bundle.suite(), block).is_ok())
}

/// Hash of a block's header, hexadecimal.
pub(super) fn hash_of(block: &Block) -> String {
    weft_types::block::config_block_hash(block).map(|hash| hash.to_string()).unwrap_or_default()
}
