//! The messages between consenters, in Protocol Buffers, and their validation.

use bytes::Bytes;
use prost::Message as _;
use weft_engine::link::SMALL_BYTES;
use weft_engine::{Lane, LoggedBlock, MessageError, NodeId};

use crate::ballot::{self, Ballot};
use crate::value::{MOST_VALUES, Slot, Snapshot, Value, Vote};

/// No honest ballot, slot or height comes near this, and sums of numbers below it do not overflow.
pub(crate) const LARGEST: u64 = 1 << 62;

/// A message. Each also tells what its sender has promised and learned.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Message {
    /// The highest ballot that the sender has promised: the ballot of a [`Body::Prepare`],
    /// [`Promise`], [`Accept`], [`Accepted`] or [`Body::TakeOver`].
    #[prost(uint64, tag = "1")]
    pub ballot: Ballot,
    /// The sender knows that all slots up to this one are chosen.
    #[prost(uint64, tag = "2")]
    pub chosen: Slot,
    /// Whether the sender lost its log and gives no promises yet.
    #[prost(bool, tag = "3")]
    pub quarantined: bool,
    /// The rest; `None` is refused.
    #[prost(oneof = "Body", tags = "4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16")]
    pub body: Option<Body>,
}

/// The kinds of messages.
#[derive(Clone, PartialEq, Eq, prost::Oneof)]
pub enum Body {
    /// Asks whether a ballot would disturb a leader.
    #[prost(message, tag = "4")]
    Probe(Probe),
    /// The probe with this ballot would not.
    #[prost(uint64, tag = "5")]
    Support(Ballot),
    /// Phase 1a, for all slots from this one on.
    #[prost(uint64, tag = "6")]
    Prepare(Slot),
    /// Phase 1b.
    #[prost(message, tag = "7")]
    Promise(Promise),
    /// Phase 2a.
    #[prost(message, tag = "8")]
    Accept(Accept),
    /// Phase 2b.
    #[prost(message, tag = "9")]
    Accepted(Accepted),
    /// Declines a probe, a prepare or an accept.
    #[prost(message, tag = "10")]
    Refusal(()),
    /// Asks for the chosen values from this slot on.
    #[prost(uint64, tag = "11")]
    Fetch(Slot),
    /// Answers [`Body::Fetch`].
    #[prost(message, tag = "12")]
    Chosen(Chosen),
    /// Answers [`Body::Fetch`] if the values were dropped.
    #[prost(message, tag = "13")]
    Snapshot(Snapshot),
    /// The leader names the receiver as its successor.
    #[prost(message, tag = "14")]
    TakeOver(()),
    /// An acceptor that lost its log asks for the highest ballot, with a nonce.
    #[prost(uint64, tag = "15")]
    Rejoin(u64),
    /// Answers [`Body::Rejoin`].
    #[prost(message, tag = "16")]
    Seen(Seen),
}

/// See [`Body::Probe`].
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Probe {
    /// The ballot that the sender would prepare.
    #[prost(uint64, tag = "1")]
    pub ballot: Ballot,
    /// The ballot of the leader that named the sender as its successor, or 0.
    #[prost(uint64, tag = "2")]
    pub succeeds: Ballot,
}

/// A promise, with one page of the votes in slots beyond [`Message::chosen`].
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Promise {
    /// The slot of the prepare.
    #[prost(uint64, tag = "1")]
    pub from: Slot,
    /// The votes, by ascending slot.
    #[prost(message, repeated, tag = "2")]
    pub votes: Vec<Vote>,
    /// Whether there are more, for another prepare.
    #[prost(bool, tag = "3")]
    pub more: bool,
}

/// Proposals for consecutive slots. Without any, it only tells what is chosen.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Accept {
    /// The slot of the first value; without values the next slot of the leader.
    #[prost(uint64, tag = "1")]
    pub first: Slot,
    /// The values.
    #[prost(message, repeated, tag = "2")]
    pub values: Vec<Value>,
    /// Only an acceptor that knows this slot as chosen may vote: the last of the former acceptors.
    #[prost(uint64, tag = "3")]
    pub requires: Slot,
    /// Whether it needs an answer even without values.
    #[prost(bool, tag = "4")]
    pub heartbeat: bool,
    /// Whether [`Message::chosen`] includes all that earlier ballots can have chosen.
    #[prost(bool, tag = "5")]
    pub recovered: bool,
    /// The highest slot that the receiver has accepted in this ballot.
    #[prost(uint64, tag = "6")]
    pub held: Slot,
}

impl Accept {
    /// A heartbeat that may overtake proposals: it names no slot that the receiver could lack.
    pub(crate) fn pulse(held: Slot) -> Self {
        Self { first: 1, heartbeat: true, held, ..Self::default() }
    }
}

/// Votes for consecutive slots; none in the answer to a heartbeat.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Accepted {
    /// [`Accept::first`].
    #[prost(uint64, tag = "1")]
    pub first: Slot,
    /// The number of slots.
    #[prost(uint32, tag = "2")]
    pub count: u32,
}

/// The chosen values of consecutive slots.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Chosen {
    /// The slot of the first.
    #[prost(uint64, tag = "1")]
    pub first: Slot,
    /// The values.
    #[prost(message, repeated, tag = "2")]
    pub values: Vec<Value>,
}

/// See [`Body::Seen`].
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Seen {
    /// The nonce of the question.
    #[prost(uint64, tag = "1")]
    pub nonce: u64,
    /// The highest ballot that the sender has seen.
    #[prost(uint64, tag = "2")]
    pub ballot: Ballot,
}

impl Message {
    /// Its bytes.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        self.encode_to_vec().into()
    }

    /// Reads a message of node `from` that has `limit` bytes at most.
    ///
    /// # Errors
    /// [`MessageError`] if no consenter that follows the protocol sends it.
    pub fn parse(from: NodeId, bytes: &Bytes, limit: usize) -> Result<Self, MessageError> {
        match bytes.len() {
            0 => return Err(MessageError::Empty),
            size if size > limit => return Err(MessageError::TooLarge { size, limit }),
            _ => check_count(bytes)?,
        }
        let message = Self::decode(bytes.clone()).map_err(undecodable)?;
        message.check(from).map(|()| message)
    }

    /// The lane of an encoded message. An ordinary heartbeat finds lost proposals by following them.
    pub(crate) fn lane(bytes: &Bytes) -> Lane {
        let small = (bytes.len() <= SMALL_BYTES).then(|| Self::decode(bytes.clone()).ok());
        match small.flatten().and_then(|message| message.body) {
            Some(Body::Accept(accept)) if accept == Accept::pulse(accept.held) => Lane::Control,
            Some(Body::Accept(_) | Body::Chosen(_) | Body::Snapshot(_) | Body::TakeOver(()))
            | None => Lane::Data,
            Some(_) => Lane::Control,
        }
    }

    fn check(&self, from: NodeId) -> Result<(), MessageError> {
        let own = |ballot| plausible("ballot", ballot, ballot::proposer(ballot) == from);
        bounded("ballot", self.ballot)?;
        bounded("chosen", self.chosen)?;
        match self.body.as_ref().ok_or_else(|| MessageError::Type("unknown".into()))? {
            Body::Probe(probe) => own(probe.ballot).and(bounded("ballot", probe.ballot)),
            Body::Prepare(first) => own(self.ballot).and(slot(*first)),
            Body::Promise(Promise { from, votes, more }) => {
                slot(*from).and(plausible("votes", 0, !(*more && votes.is_empty())))?;
                votes.iter().try_for_each(|vote| {
                    plausible("ballot of a vote", vote.ballot, vote.ballot <= self.ballot)?;
                    slot(vote.slot).and(check_value(vote.slot, &vote.value))
                })
            }
            Body::Accept(Accept { first, values, .. }) => {
                own(self.ballot).and(check_values(*first, values))
            }
            Body::Accepted(accepted) => slot(accepted.first),
            Body::Fetch(first) => slot(*first),
            Body::Chosen(Chosen { first, values }) => {
                check_values(*first, values)?;
                plausible("chosen", self.chosen, first + values.len() as u64 <= self.chosen + 1)
            }
            Body::Snapshot(Snapshot { slot, height }) => {
                plausible("slot", *slot, *slot <= self.chosen)?;
                plausible("height", *height, (1..=slot + 1).contains(height))
            }
            Body::TakeOver(()) => own(self.ballot),
            Body::Seen(seen) => bounded("ballot", seen.ballot),
            Body::Support(_) | Body::Refusal(()) | Body::Rejoin(_) => Ok(()),
        }
    }
}

/// The bodies with values, which they have in field 2. Decoding `()` allocates nothing.
#[derive(prost::Message)]
struct Outline {
    #[prost(message, required, tag = "7")]
    promise: Items,
    #[prost(message, required, tag = "8")]
    accept: Items,
    #[prost(message, required, tag = "12")]
    chosen: Items,
}

#[derive(prost::Message)]
struct Items {
    #[prost(message, repeated, tag = "2")]
    items: Vec<()>,
}

/// Counts values before they are decoded: each takes many times its two bytes in memory.
fn check_count(bytes: &Bytes) -> Result<(), MessageError> {
    let Outline { promise, accept, chosen } =
        Outline::decode(bytes.clone()).map_err(undecodable)?;
    let count = promise.items.len() + accept.items.len() + chosen.items.len();
    plausible("number of values", count as u64, count <= MOST_VALUES)
}

fn check_values(first: Slot, values: &[Value]) -> Result<(), MessageError> {
    slot(first)?;
    (first..).zip(values).try_for_each(|(slot, value)| check_value(slot, value))
}

fn check_value(index: Slot, value: &Value) -> Result<(), MessageError> {
    if value.is_noop() {
        return Ok(());
    }
    plausible("predecessor", value.predecessor.slot, value.predecessor.slot < index)?;
    let block = LoggedBlock::decode(value.block.clone());
    block.map(|_| ()).map_err(|reason| MessageError::Entry { index, reason })
}

fn slot(slot: Slot) -> Result<(), MessageError> {
    plausible("slot", slot, (1..LARGEST).contains(&slot))
}

fn bounded(field: &'static str, value: u64) -> Result<(), MessageError> {
    plausible(field, value, value < LARGEST)
}

pub(crate) fn plausible(field: &'static str, value: u64, is: bool) -> Result<(), MessageError> {
    if is { Ok(()) } else { Err(MessageError::Implausible { field, value }) }
}

fn undecodable(error: prost::DecodeError) -> MessageError {
    MessageError::Undecodable(error.to_string())
}
