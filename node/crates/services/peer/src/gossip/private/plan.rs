//! The assignment of missing writes to the peers that are asked for them. Pure.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use weft_committer::private::{Found, Wanted, WritesId};
use weft_endorsing::gossip::message::PkiId;
use weft_endorsing::gossip::table::Member;
use weft_ledger::private::WritesProof;
use weft_protos::gossip::{PvtDataDigest, PvtDataElement};

/// Most digests of one request.
pub(super) const BATCH: usize = 64;
/// Most hashes of keys in one request.
pub(super) const MAX_KEYS: usize = 1024;

/// A request to one peer.
pub(super) struct PullRequest {
    pub(super) peer: Arc<Member>,
    /// Each with the hashes of the keys whose current values are asked for too.
    pub(super) digests: BTreeMap<WritesId, Vec<Bytes>>,
}

struct Missing {
    /// What is still wanted.
    proof: WritesProof,
    /// The number of wanted keys that the next peer was asked for in vain.
    passed_keys: usize,
    /// The peers to ask, the next one first.
    peers: VecDeque<Arc<Member>>,
    is_asked: bool,
}

/// The evaluation of an answer.
#[derive(Debug, Default)]
pub(super) struct Taken {
    /// Writes that are the wanted ones, or have a wanted value.
    pub(super) found: Vec<Found>,
    /// Digests for which the peer sent nothing that is wanted.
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
        let missing = Missing { proof: wanted.proof, passed_keys: 0, peers, is_asked: false };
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
        let mut digests = BTreeMap::new();
        let mut room = MAX_KEYS;
        for (digest, missing) in same.take(BATCH) {
            let keys = missing.proof.wanted_keys().skip(missing.passed_keys).take(MAX_KEYS);
            let keys: Vec<Bytes> = keys.cloned().collect();
            let Some(left) = room.checked_sub(keys.len()) else { break };
            room = left;
            missing.is_asked = true;
            digests.insert(digest.clone(), keys);
        }
        self.busy.insert(peer.id);
        Some(PullRequest { peer, digests })
    }

    /// Evaluates an answer. A peer that sent something is asked again for the rest, which can have been
    /// too large for one answer; otherwise the next peer is asked.
    pub(super) fn take(&mut self, request: PullRequest, answer: Vec<PvtDataElement>) -> Taken {
        self.busy.remove(&request.peer.id);
        let mut taken = Taken::default();
        let mut left = request.digests;
        let asked = left.len();
        for element in answer {
            let Some(digest) = element.digest.and_then(digest) else { continue };
            if element.payload.is_empty() || left.remove(&digest).is_none() {
                continue;
            }
            let Some(missing) = self.missing.get_mut(&digest) else { continue };
            let mut useful = element.payload;
            useful.retain(|writes| missing.proof.take(writes));
            if useful.is_empty() {
                missing.pass_on();
                taken.wrong.push(digest);
                continue;
            }
            missing.is_asked = false;
            if missing.proof.is_satisfied() {
                self.missing.remove(&digest);
            }
            let found = useful.into_iter().map(|writes| Found { id: digest.clone(), writes });
            taken.found.extend(found);
        }
        let has_answered = left.len() < asked;
        for digest in left.keys() {
            match self.missing.get_mut(digest) {
                Some(missing) if has_answered => missing.is_asked = false,
                Some(missing) => missing.pass_on(),
                None => {}
            }
        }
        taken
    }

    /// The number of missing writes.
    pub(super) fn missing(&self) -> usize {
        self.missing.len()
    }
}

impl Missing {
    /// Continues with the keys that did not fit into the last request, or else with the next peer.
    fn pass_on(&mut self) {
        self.is_asked = false;
        self.passed_keys += MAX_KEYS;
        if self.passed_keys >= self.proof.wanted_keys().len() {
            self.passed_keys = 0;
            self.peers.pop_front();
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
        weft_key_hashes: Vec::new(),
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
