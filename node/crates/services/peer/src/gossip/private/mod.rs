//! The exchange of private data between peers over gossip streams (Fabric: gossip/privdata,
//! gossip/state).
//!
//! - `ask`: requests to other peers;
//! - `push`: values of an endorsement, sent to members;
//! - `plan`, `pull`: missing values, requested from other peers;
//! - `answer`: pushes and requests of other peers.
//!
//! # On the wire
//!
//! | Request | Answer |
//! | --- | --- |
//! | `PrivateDataMessage`: one transaction's writes in one collection | `Acknowledgement` |
//! | `RemotePvtDataRequest`: digests of missing writes | `RemotePvtDataResponse` |
//!
//! A digest may also have `weft_key_hashes`. Its element of the answer then has one more read-write set,
//! with the current values of those keys. A peer gets these also where their transaction only set a
//! key-level policy, or where the other peer lacks its writes. Fabric's peers and earlier releases
//! ignore the field, and never get such a set.
//!
//! An answer has the nonce of its request, and goes on the link on which that came (see `link`). A link
//! can have many pending requests; they are answered as soon as they are processed.
//!
//! # Access to values
//!
//! Values go to peers of a collection's members only, and only after both ends of the stream have
//! authenticated each other on its own connection (see `open`), under the MSPs of the values' channel.
//! The organization's membership of the collection and the validity of the identity are checked for every
//! message, as streams can be older than a revocation.
//!
//! # Where this differs from Fabric
//!
//! - Writes larger than `privateData.maxBytes` are not sent: their endorsement fails where the collection
//!   has other members' peers.
//! - A peer answers with values from its transient store even when its own organization is not a member:
//!   it has them as an endorser, and the asking peer may have them.

mod answer;
mod ask;
mod plan;
mod pull;
mod push;

use std::time::Duration;

use async_trait::async_trait;
use weft_committer::Channel;
use weft_committer::private::{Exchange, Found, Push, PushError, Wanted};
use weft_protos::gossip::GossipMessage;
use weft_protos::gossip::gossip_message::Content;

use super::inner::Gossip;

#[async_trait]
impl Exchange for Gossip {
    async fn push(&self, channel: &Channel, push: Push) -> Result<(), PushError> {
        self.push_private(channel, push).await
    }

    async fn pull(&self, channel: &Channel, wanted: Vec<Wanted>) -> Vec<Found> {
        self.pull_private(channel, wanted, Duration::ZERO).await
    }
}

/// The exchange for pulls that no block waits for. They allow for the largest value on a long way.
pub(crate) struct Unhurried(pub Gossip);

#[async_trait]
impl Exchange for Unhurried {
    async fn push(&self, channel: &Channel, push: Push) -> Result<(), PushError> {
        self.0.push(channel, push).await
    }

    async fn pull(&self, channel: &Channel, wanted: Vec<Wanted>) -> Vec<Found> {
        let gossip = &self.0;
        let peers = gossip.others_of(channel);
        let addresses = peers.iter().map(|peer| peer.member.endpoint.as_str());
        let allowance = gossip.allowance(addresses, gossip.0.options.private_data.max_bytes);
        gossip.pull_private(channel, wanted, allowance).await
    }
}

impl Gossip {
    /// The time that a limit adds for sending so many bytes to or from the farthest of these peers.
    fn allowance<'a>(&self, addresses: impl Iterator<Item = &'a str>, bytes: usize) -> Duration {
        let round_trips = self.0.deps.connector.round_trips();
        addresses.map(|address| round_trips.allowance(address, bytes)).max().unwrap_or_default()
    }
}

/// Whether [`Gossip::answer_private`] has to answer a message.
pub(super) fn is_request(message: &GossipMessage) -> bool {
    matches!(message.content, Some(Content::PrivateData(_) | Content::PrivateReq(_)))
}
