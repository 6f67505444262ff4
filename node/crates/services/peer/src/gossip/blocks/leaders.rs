//! Who leads a channel in this peer's organization.

use std::sync::Arc;
use std::time::Instant;

use weft_committer::Channel;
use weft_endorsing::gossip::election::{DECLARATION_LASTS, Neighbor};
use weft_endorsing::gossip::message;
use weft_endorsing::gossip::table::ChannelPeer;
use weft_protos::gossip::GossipMessage;
use weft_protos::gossip::gossip_message::Content;

use crate::gossip::inner::Gossip;
use crate::gossip::link::Link;

/// A peer of the own organization on a channel, with the link to it.
pub(super) struct Linked {
    pub(super) peer: ChannelPeer,
    pub(super) link: Arc<Link>,
}

impl Linked {
    /// A static leader of Fabric declares nothing, so the blocks that it pushes count instead, if
    /// `by_pushes`. They do not expire, as an idle channel has none.
    pub(super) fn as_neighbor(&self, channel: &Channel, by_pushes: bool) -> Neighbor {
        let signs = self.link.signs.lock();
        let declared = signs.declared.get(channel.id());
        let leads = declared.is_some_and(|at| at.elapsed() < DECLARATION_LASTS)
            || (by_pushes && signs.pushes.contains(channel.id()));
        Neighbor { id: self.peer.member.id, height: self.peer.state.height, leads }
    }
}

impl Gossip {
    /// The link of a killed peer ends at once, long before its membership does.
    pub(super) fn linked(&self, channel: &Channel) -> Vec<Linked> {
        let own_org = self.0.deps.acl.msp_id();
        (self.others_of(channel).into_iter())
            .filter(|peer| peer.member.identity.claimed_msp_id() == own_org)
            .filter_map(|peer| {
                let link = self.0.links.of(peer.member.id).current(self.id())?;
                Some(Linked { peer, link })
            })
            .collect()
    }

    pub(super) fn declare(&self, channel: &Channel, to: &[Linked]) {
        let signer = self.signer();
        match message::declaration(&*signer.key, signer.id, channel.id(), self.next_time()) {
            // A link that takes none is ending, or gets the next one.
            Ok(declaration) => {
                to.iter().for_each(|other| drop(other.link.send(declaration.clone())))
            }
            Err(error) => tracing::error!(%error, "failed to sign a declaration of this peer"),
        }
    }

    /// Notes what a message shows of its sender's part in passing on blocks. Leaders declare
    /// themselves to every peer directly, so the link authenticates a declaration.
    pub(in crate::gossip) fn note_signs(&self, link: &Link, message: &GossipMessage) {
        let channel = || Some(self.common_channel(&link.remote, &message.channel)?.id().clone());
        match &message.content {
            Some(Content::Hello(_)) => link.signs.lock().wants_pushes = true,
            Some(Content::DataMsg(_)) => link.signs.lock().pushes.extend(channel()),
            Some(Content::LeadershipMsg(claim))
                if claim.is_declaration && claim.pki_id[..] == link.remote.id.0 =>
            {
                link.signs.lock().declared.extend(channel().map(|id| (id, Instant::now())));
            }
            _ => {}
        }
    }
}
