//! What an orderer has asked the peers, and what it still waits for.

use std::collections::BTreeSet;
use std::sync::Arc;

use weft_config::PeerAddress;
use weft_engine::Millis;
use weft_protos::common::BlockHeader;
use weft_types::BlockNumber;

/// The longest wait for silent peers, milliseconds.
pub(super) const HOLD: u64 = 10_000;

/// The questions to the peers of one channel.
pub(super) struct Inquiry {
    /// All peers.
    pub peers: Arc<[PeerAddress]>,
    /// The peers that may have later blocks.
    pub open: BTreeSet<PeerAddress>,
    /// The end of the wait for them.
    pub hold: Option<Millis>,
    /// The height at the end of that wait.
    pub held_to: BlockNumber,
    /// When they are asked next; `None` while their answers are awaited.
    pub next: Option<Millis>,
    /// The header of a verified block that the chain lacks, and when it was shown.
    pub later: Option<(BlockHeader, Millis)>,
    /// Whether all of the owner's peers have answered once, or a quorum was seen to run.
    pub is_heard: bool,
}

impl Inquiry {
    /// The inquiry of an orderer that starts.
    pub fn begin(peers: Arc<[PeerAddress]>, now: Millis) -> Self {
        let hold = (!peers.is_empty()).then(|| now.plus(HOLD));
        let open = peers.iter().cloned().collect();
        Self { peers, open, hold, held_to: 0, next: Some(now), later: None, is_heard: false }
    }

    /// Replaces the peers. The owner's new ones are asked, and not waited for. Another member names new
    /// ones whenever it likes, so those count from the next start on.
    pub fn set_peers(&mut self, peers: Vec<PeerAddress>, now: Millis) {
        self.open.retain(|peer| peers.contains(peer));
        let is_new = |peer: &&PeerAddress| peer.is_own && !self.peers.contains(peer);
        self.open.extend(peers.iter().filter(is_new).cloned());
        self.next = self.next.map(|_| now);
        self.peers = peers.into();
    }
}
