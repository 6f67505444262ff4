//! The proof that a heavier chain lacks a delivered block.

use std::collections::BTreeSet;
use std::fmt;

use bytes::Bytes;
use prost::Message as Protobuf;
use weft_engine::NodeId;

use crate::hash::Hash;
use crate::header::{self, Header};
use crate::target::Target;

/// Two branches, each oldest first. They begin at the fork, if both nodes remember it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Evidence {
    /// The consenter that showed the other branch.
    pub witness: NodeId,
    /// The number of the ledger's last block, which the other branch lacks.
    pub number: u64,
    /// This node's branch.
    pub own: Vec<Header>,
    /// The other one.
    pub other: Vec<Header>,
}

#[derive(Clone, PartialEq, Protobuf)]
struct Encoded {
    #[prost(uint64, tag = "1")]
    witness: NodeId,
    #[prost(uint64, tag = "2")]
    number: u64,
    #[prost(bytes = "bytes", tag = "3")]
    own: Bytes,
    #[prost(bytes = "bytes", tag = "4")]
    other: Bytes,
}

impl Evidence {
    /// Cuts off what two chains share. Where the fork is not among the headers, the own branch
    /// begins at `root`.
    pub(crate) fn new(
        witness: NodeId,
        number: u64,
        root: Hash,
        own: &[Header],
        other: &[Header],
    ) -> Self {
        let shared: BTreeSet<Hash> = own.iter().map(Header::hash).collect();
        let other: Vec<Header> =
            other.iter().filter(|h| !shared.contains(&h.hash())).copied().collect();
        let fork =
            other.first().and_then(|first| own.iter().position(|h| h.previous == first.previous));
        let begin = fork.or_else(|| own.iter().position(|header| header.hash() == root));
        Self { witness, number, own: own[begin.unwrap_or(0)..].to_vec(), other }
    }

    /// Whether the other branch shows more work than this node's.
    #[must_use]
    pub fn is_heavier(&self) -> bool {
        work(&self.other) > work(&self.own)
    }

    /// The headers of this node's branch and of the other one: 160 hexadecimal digits each.
    pub(crate) fn to_hex(&self) -> [String; 2] {
        let digits = |byte: &u8| format!("{byte:02x}");
        [&self.own, &self.other].map(|branch| header::join(branch).iter().map(digits).collect())
    }

    pub(crate) fn to_bytes(&self) -> Bytes {
        let (own, other) = (header::join(&self.own), header::join(&self.other));
        Encoded { witness: self.witness, number: self.number, own, other }.encode_to_vec().into()
    }

    pub(crate) fn from_bytes(bytes: Bytes) -> Option<Self> {
        let Encoded { witness, number, own, other } = Encoded::decode(bytes).ok()?;
        Some(Self { witness, number, own: header::split(&own)?, other: header::split(&other)? })
    }
}

fn work(branch: &[Header]) -> u128 {
    let targets = branch.iter().filter_map(|header| Target::from_bits(header.bits));
    targets.fold(0, |sum, target| sum.saturating_add(target.work()))
}

impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [own, other] = [&self.own, &self.other].map(|branch| {
            let tip = branch.last().map(Header::hash).unwrap_or_default();
            format!("{} headers with work {} up to {tip}", branch.len(), work(branch))
        });
        write!(
            f,
            "a heavier chain forks below block {} of the ledger: consenter {} has {other}, this \
             orderer {own}; the ledger is not rewritten, see docs/runbooks/ChannelFailed.md",
            self.number, self.witness,
        )
    }
}
