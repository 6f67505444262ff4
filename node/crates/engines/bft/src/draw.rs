//! Who leads where votes are weighted by stake: each block's leader is drawn, and a consenter with
//! twice the stake leads twice as often.
//!
//! [`draw`] computes the leader of a block from its number, the view, the stakes and a *seed*,
//! which is in the metadata of the block before. Everybody with the chain can check it.
//!
//! # Where the seed comes from
//!
//! The next seed is the random number that the leader's key has for the present one (a verifiable
//! random function, RFC 9381). The leader puts it into its proposal, with the proof. A consenter
//! adopts no proposal with another seed, or without a valid proof. The first seed is empty.
//!
//! Nobody chooses a seed: a key has exactly one number for an input, and the input is fixed by the
//! block before. Nobody else can compute it before the leader shows it. In contrast,
//!
//! * the *hash of the block* would be the leader's choice, who orders the envelopes as it likes;
//! * so would a hash of the *consenters' signatures*. ECDSA has many signatures for one message, and a
//!   liar signs again until it likes the result. Even without that, the next leader picks a quorum
//!   among those that signed; and until the next block is decided, each consenter has other ones.
//!
//! The seed belongs to the block like its header ([`identity`](super::message::identity)): a block
//! that may have been decided is proposed again with the same seed, by any leader. Otherwise
//! two copies of a block could name different leaders for the next one.
//!
//! # What a liar can still gain
//!
//! The leader knows the next seed before the others. If it dislikes the leaders that follow, it can
//! keep its proposal back, resign, or let the view fail after it. Each such view draws again. It
//! costs the leader its own block, and the channel the time of a view change, and every orderer
//! logs it. Liars that are drawn in `k` views in a row choose among `k + 1` draws. They never
//! choose the seed of an honest leader, and so nothing beyond its turn.
//!
//! Who leads next is public as soon as the present block is proposed, so an attacker can aim at
//! that node. The others then replace it as any leader that is silent.
//!
//! # A consenter that does not run
//!
//! It is drawn like the others. To lose no time then, all consenters send heartbeats, not only the
//! leader, and complain at once about one that they have not heard for the whole timeout.

use weft_engine::units::NodeId;

/// Hashes the concatenation of the parts.
pub type Hash = fn(&[&[u8]]) -> [u8; 32];

/// The consenter that leads in `view` when block `number` is next. `stakes` are in the order of the
/// consenters' ids. `None` if there is no stake.
///
/// The first 128 bits of `hash(number, view, seed)`, both numbers as eight bytes, big-endian, are a
/// fraction of 2¹²⁸. The leader owns the unit of stake at this fraction of the total.
pub fn draw(
    hash: Hash,
    seed: &[u8],
    number: u64,
    view: u64,
    mut stakes: impl Iterator<Item = (NodeId, u64)> + Clone,
) -> Option<NodeId> {
    let total: u128 = stakes.clone().map(|(_, stake)| u128::from(stake)).sum();
    let random = hash(&[&number.to_be_bytes(), &view.to_be_bytes(), seed]);
    let (high, low) = random.split_at(8);
    let part = |bytes: &[u8]| {
        bytes.iter().take(8).fold(0_u128, |number, byte| (number << 8) | u128::from(*byte))
    };
    // The upper half of the product with the total, which fits in 64 bits.
    let mut place = (part(high) * total + ((part(low) * total) >> 64)) >> 64;
    let owner = stakes.find(|(_, stake)| match place.checked_sub(u128::from(*stake)) {
        Some(rest) => {
            place = rest;
            false
        }
        None => true,
    });
    owner.map(|(node, _)| node)
}
