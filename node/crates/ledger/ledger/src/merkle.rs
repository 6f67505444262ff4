//! The Merkle tree over a block's transactions, as in RFC 6962, section 2.1, with the hash `H` of the
//! channel's [`Suite`]:
//!
//! ```text
//! leaf  = H(0x00 ‖ validation code (1 byte) ‖ envelope)
//! node  = H(0x01 ‖ left ‖ right)       the left subtree has the largest power of two of leaves
//! chain = H(0x02 ‖ chain of the block before ‖ root ‖ commit hash)
//! ```
//!
//! Fabric's header hashes the concatenated transactions and has no validation codes, and its commit
//! hash must stay as it is. So the roots go into a second chain of hashes, which is in no block. It
//! begins with 32 zero bytes. Peers with one chain value have the same transactions, codes and state
//! up to that block.

use bytes::Bytes;
use weft_crypto::batch::hash_all;
use weft_crypto::{Digest, Suite};

/// The side on which a sibling stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// Before the hash so far.
    Left,
    /// After it.
    Right,
}

/// The hash of a transaction with its validation code.
pub fn leaf(suite: Suite, code: u8, envelope: &[u8]) -> Digest {
    suite.hash_parts(leaf_parts(&code, envelope))
}

/// The [`leaf`] of each transaction.
pub(crate) fn leaves(suite: Suite, codes: &[u8], envelopes: &[Bytes]) -> Vec<Digest> {
    let parts = codes.iter().zip(envelopes).map(|(code, envelope)| leaf_parts(code, envelope));
    hash_all(suite, &Vec::from_iter(parts))
}

fn leaf_parts<'a>(code: &'a u8, envelope: &'a [u8]) -> [&'a [u8]; 3] {
    [&[0], std::slice::from_ref(code), envelope]
}

/// The hash of two subtrees.
pub fn node(suite: Suite, left: &Digest, right: &Digest) -> Digest {
    suite.hash_parts([&[1][..], left, right])
}

/// The chain's value after a block; `previous` is `None` for the genesis block.
pub fn chain(suite: Suite, previous: Option<Digest>, root: &Digest, commit_hash: &[u8]) -> Digest {
    let previous = previous.unwrap_or([0; Digest::LEN].into());
    suite.hash_parts([&[2][..], &previous, root, commit_hash])
}

/// The root of the tree over these leaves.
pub fn root(suite: Suite, leaves: &[Digest]) -> Digest {
    match leaves {
        [] => suite.hash(&[]),
        [only] => *only,
        _ => {
            let (left, right) = leaves.split_at(split(leaves.len()));
            node(suite, &root(suite, left), &root(suite, right))
        }
    }
}

/// The siblings on the way from leaf `index` up to the root (the audit path); `None` if there is no
/// such leaf.
pub fn path(suite: Suite, mut leaves: &[Digest], index: usize) -> Option<Vec<(Side, Digest)>> {
    let mut path = Vec::new();
    for side in sides(index, leaves.len())?.into_iter().rev() {
        let (left, right) = leaves.split_at(split(leaves.len()));
        let (own, sibling) = if side == Side::Left { (right, left) } else { (left, right) };
        path.push((side, root(suite, sibling)));
        leaves = own;
    }
    path.reverse();
    Some(path)
}

/// The sides of those siblings in any tree of `size` leaves. No two leaves have the same.
pub fn sides(mut index: usize, mut size: usize) -> Option<Vec<Side>> {
    if index >= size {
        return None;
    }
    let mut sides = Vec::new();
    while size > 1 {
        let left = split(size);
        sides.push(if index < left { Side::Right } else { Side::Left });
        (index, size) = if index < left { (index, left) } else { (index - left, size - left) };
    }
    sides.reverse();
    Some(sides)
}

/// The root to which a path leads from a leaf.
pub fn climb(suite: Suite, leaf: Digest, path: impl IntoIterator<Item = (Side, Digest)>) -> Digest {
    path.into_iter().fold(leaf, |hash, (side, sibling)| match side {
        Side::Left => node(suite, &sibling, &hash),
        Side::Right => node(suite, &hash, &sibling),
    })
}

/// The largest power of two below `size`, which is at least 2.
fn split(size: usize) -> usize {
    1 << (size - 1).ilog2()
}
