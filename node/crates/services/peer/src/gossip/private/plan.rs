//! The assignment of missing writes to the peers that are asked for them. Pure.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use weft_committer::private::{Found, Wanted, WritesId};
use weft_endorsing::gossip::message::PkiId;
use weft_endorsing::gossip::table::Member;
use weft_ledger::private::WritesProof;
use weft_protos::gossip::{PvtDataDigest, PvtDataElement};

/// Most digests of one request.
pub(super) const BATCH: usize = 64;

/// A request to one peer.
pub(super) struct PullRequest {
    pub(super) peer: Arc<Member>,
    pub(super) digests: Vec<WritesId>,
}

struct Missing {
    proof: WritesProof,
    /// The peers to ask, the next one first.
    peers: VecDeque<Arc<Member>>,
    is_asked: bool,
}

/// The evaluation of an answer.
#[derive(Debug, Default)]
pub(super) struct Taken {
    /// Verified writes.
    pub(super) found: Vec<Found>,
    /// Digests for which the peer sent other writes.
    pub(super) wrong: Vec<WritesId>,
}

/// The writes that are still missing.
#[derive(Default)]
pub(super) struct Plan {
    missing: BTreeMap<WritesId, Missing>,
    busy: BTreeSet<PkiId>,
}

impl Plan {
    /// Adds missing writes and the peers to ask for them, the best one first.
    pub(super) fn add(&mut self, wanted: Wanted, peers: impl IntoIterator<Item = Arc<Member>>) {
        let peers = peers.into_iter().collect();
        let missing = Missing { proof: wanted.proof, peers, is_asked: false };
        self.missing.insert(wanted.id, missing);
    }

    /// The next request that can be sent: each peer has one at a time, and writes are requested from one
    /// peer at a time.
    pub(super) fn next(&mut self) -> Option<PullRequest> {
        let waiting = self.missing.values().filter(|missing| !missing.is_asked);
        let mut peers = waiting.filter_map(|missing| missing.peers.front());
        let peer = Arc::clone(peers.find(|peer| !self.busy.contains(&peer.id))?);
        let same = self.missing.iter_mut().filter(|(_, missing)| {
            !missing.is_asked && missing.peers.front().is_some_and(|next| next.id == peer.id)
        });
        let digests = same.take(BATCH).map(|(digest, missing)| {
            missing.is_asked = true;
            digest.clone()
        });
        let digests = digests.collect();
        self.busy.insert(peer.id);
        Some(PullRequest { peer, digests })
    }

    /// Evaluates an answer. A peer that sent some of the writes is asked again for the rest, which can
    /// have been too large for one answer; otherwise the next peer is asked.
    pub(super) fn take(&mut self, request: PullRequest, answer: Vec<PvtDataElement>) -> Taken {
        self.busy.remove(&request.peer.id);
        let mut taken = Taken::default();
        let mut left: BTreeSet<_> = request.digests.into_iter().collect();
        for element in answer {
            let Some(digest) = element.digest.and_then(digest) else { continue };
            if element.payload.is_empty() || !left.contains(&digest) {
                continue;
            }
            let Some(missing) = self.missing.get(&digest) else { continue };
            let hit = element.payload.into_iter().find(|writes| missing.proof.accepts(writes));
            left.remove(&digest);
            match hit {
                Some(writes) => {
                    self.missing.remove(&digest);
                    taken.found.push(Found { id: digest, writes });
                }
                None => {
                    self.pass_on(&digest);
                    taken.wrong.push(digest);
                }
            }
        }
        for digest in left {
            if taken.found.is_empty() {
                self.pass_on(&digest);
            } else if let Some(missing) = self.missing.get_mut(&digest) {
                missing.is_asked = false;
            }
        }
        taken
    }

    /// The number of missing writes.
    pub(super) fn missing(&self) -> usize {
        self.missing.len()
    }

    fn pass_on(&mut self, digest: &WritesId) {
        if let Some(missing) = self.missing.get_mut(digest) {
            missing.is_asked = false;
            missing.peers.pop_front();
        }
    }
}

/// The digest in messages.
pub(super) fn encode(id: WritesId) -> PvtDataDigest {
    PvtDataDigest {
        tx_id: id.tx_id,
        namespace: id.namespace,
        collection: id.collection,
        block_seq: id.block,
        seq_in_block: id.index.into(),
    }
}

/// Reads a digest; `None` when a block cannot have so many transactions.
pub(super) fn digest(digest: PvtDataDigest) -> Option<WritesId> {
    Some(WritesId {
        block: digest.block_seq,
        index: u32::try_from(digest.seq_in_block).ok()?,
        tx_id: digest.tx_id,
        namespace: digest.namespace,
        collection: digest.collection,
    })
}

#[cfg(test)]
#[path = "plan_tests.rs"]
mod tests;
