//! The MSPs that decide whether an identity is a peer.
//!
//! An MSP id stands for the organization that one channel's configuration defines, and can stand for
//! another one on the next channel. So an identity is a peer within a scope: this peer's own
//! organization, or one channel. Whatever belongs to a channel is sent to peers in that channel's scope
//! only.

use std::sync::Arc;

use bytes::Bytes;
use weft_committer::Channel;
use weft_config::Bundle;
use weft_endorsing::acl::{channel_peer, check_peer};
use weft_endorsing::gossip::message::PkiId;
use weft_msp::{Authenticated, Identity, Msp, MspManager};
use weft_rpc::clock::now;
use weft_types::MspId;

use super::remote::Refusal;

/// A set of MSPs.
pub(super) enum Scope {
    /// This peer's own organization.
    Own(Arc<MspManager>),
    /// A channel.
    Channel(Arc<Bundle>),
}

impl Scope {
    pub(super) fn of(channel: &Channel) -> Self {
        Self::Channel(channel.bundle())
    }

    fn msps(&self) -> &MspManager {
        match self {
            Self::Own(msps) => msps,
            Self::Channel(bundle) => bundle.msps(),
        }
    }

    /// The definition of an organization.
    pub(super) fn msp(&self, org: &MspId) -> Option<&Msp> {
        self.msps().get(org.as_str()).map(|msp| &**msp)
    }

    /// Reads the identity of a peer, which must be valid now. The peer's organization need not transact
    /// here.
    pub(super) fn read_peer(
        &self,
        id: PkiId,
        serialized: &Bytes,
    ) -> Result<Arc<Identity>, Refusal> {
        if PkiId::of(serialized).ok() != Some(id) {
            return Err(Refusal::Id);
        }
        let identity =
            self.msps().deserialize_identity(serialized).map_err(|_| Refusal::Stranger)?;
        check_peer(self.msps(), &identity, now()).map_err(|_| Refusal::Role)?;
        Ok(identity)
    }

    /// The identity as a peer of an organization that transacts here, valid now.
    pub(super) fn peer(&self, who: &Authenticated) -> Option<Arc<Identity>> {
        match self {
            Self::Own(msps) => {
                let identity = msps.identity_of(who).ok()?;
                check_peer(msps, &identity, now()).ok()?;
                Some(identity)
            }
            Self::Channel(bundle) => channel_peer(bundle, who, now()),
        }
    }

    /// Whether an identity may receive what belongs to this scope.
    pub(super) fn includes(&self, who: &Authenticated) -> bool {
        self.peer(who).is_some()
    }
}
