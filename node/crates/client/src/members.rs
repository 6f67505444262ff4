//! The peers of a channel, as one peer's discovery service knows them.

use prost::Message as _;
use weft_protos::discovery::{self, PeerMembershipQuery, query, query_result};
use weft_protos::gossip::gossip_message::Content;
use weft_protos::gossip::{Envelope, GossipMessage};
use weft_types::ChannelId;

use crate::error::ClientError;
use crate::peer::Peer;

/// A peer of a channel.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Member {
    /// Its organization.
    pub msp_id: String,
    /// `host:port` for other organizations; empty if it announces none.
    pub endpoint: String,
    /// The ledger height that it announced last.
    pub height: Option<u64>,
    /// Its serialized identity.
    pub identity: bytes::Bytes,
}

impl Peer {
    /// The live peers of a channel that this one knows, including itself.
    ///
    /// # Errors
    /// [`ClientError::Rpc`], or [`ClientError::Answer`] for an unexpected response.
    pub async fn members(&self, channel: &ChannelId) -> Result<Vec<Member>, ClientError> {
        let query = query::Query::PeerQuery(PeerMembershipQuery { filter: None });
        let Some(query_result::Result::Members(found)) = self.discover(channel, query).await?
        else {
            return Err(ClientError::answer(self.address(), "no answer to a query for peers"));
        };
        let of_organization = |(msp_id, known): (String, discovery::Peers)| {
            known.peers.into_iter().map(move |peer| member(&msp_id, peer))
        };
        Ok(found.peers_by_org.into_iter().flat_map(of_organization).collect())
    }
}

fn member(msp_id: &str, peer: discovery::Peer) -> Member {
    let endpoint = match content(peer.membership_info) {
        Some(Content::AliveMsg(alive)) => alive.membership.unwrap_or_default().endpoint,
        _ => String::new(),
    };
    let height = match content(peer.state_info) {
        Some(Content::StateInfo(state)) => state.properties.map(|found| found.ledger_height),
        _ => None,
    };
    Member { msp_id: msp_id.to_owned(), endpoint, height, identity: peer.identity }
}

fn content(envelope: Option<Envelope>) -> Option<Content> {
    GossipMessage::decode(envelope?.payload).ok()?.content
}
