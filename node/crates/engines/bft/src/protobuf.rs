//! SmartBFT's messages (`smartbftprotos/messages.proto`), and this engine's own record.
//!
//! The field numbers are SmartBFT's. Those from 100 on are additions, which its nodes ignore.

use bytes::Bytes;
use prost::{Message as Protobuf, Oneof};
use weft_engine::link::Lane;

#[derive(Clone, PartialEq, Protobuf)]
pub struct Message {
    #[prost(oneof = "Content", tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10")]
    pub content: Option<Content>,
}

#[derive(Clone, PartialEq, Oneof)]
pub enum Content {
    #[prost(message, tag = "1")]
    PrePrepare(PrePrepare),
    #[prost(message, tag = "2")]
    Prepare(Prepare),
    #[prost(message, tag = "3")]
    Commit(Commit),
    #[prost(message, tag = "4")]
    ViewChange(ViewChange),
    #[prost(message, tag = "5")]
    ViewData(SignedViewData),
    #[prost(message, tag = "6")]
    NewView(NewView),
    #[prost(message, tag = "7")]
    HeartBeat(Position),
    #[prost(message, tag = "8")]
    HeartBeatResponse(HeartBeatResponse),
    #[prost(message, tag = "9")]
    StateTransferRequest(StateTransferRequest),
    #[prost(message, tag = "10")]
    StateTransferResponse(Position),
}

/// The lane of an encoded [`Message`], by the tag of its [`Content`]. Questions for the last block stay
/// in order with the blocks.
pub fn lane(mut message: &[u8], may_votes_overtake: bool) -> Lane {
    const VOTES: [u32; 3] = [2, 3, 4];
    const HEARTBEATS: [u32; 2] = [7, 8];
    match prost::encoding::decode_key(&mut message) {
        Ok((tag, _)) if HEARTBEATS.contains(&tag) => Lane::Control,
        Ok((tag, _)) if may_votes_overtake && VOTES.contains(&tag) => Lane::Control,
        _ => Lane::Data,
    }
}

#[derive(Clone, PartialEq, Protobuf)]
pub struct PrePrepare {
    #[prost(uint64, tag = "1")]
    pub view: u64,
    #[prost(uint64, tag = "2")]
    pub seq: u64,
    #[prost(message, optional, tag = "3")]
    pub proposal: Option<Proposal>,
}

#[derive(Clone, PartialEq, Protobuf)]
pub struct Prepare {
    #[prost(uint64, tag = "1")]
    pub view: u64,
    #[prost(uint64, tag = "2")]
    pub seq: u64,
    #[prost(string, tag = "3")]
    pub digest: String,
}

#[derive(Clone, PartialEq, Protobuf)]
pub struct Commit {
    #[prost(uint64, tag = "1")]
    pub view: u64,
    #[prost(uint64, tag = "2")]
    pub seq: u64,
    #[prost(string, tag = "3")]
    pub digest: String,
    #[prost(message, optional, tag = "4")]
    pub signature: Option<Signature>,
}

#[derive(Clone, PartialEq, Protobuf)]
pub struct ViewChange {
    #[prost(uint64, tag = "1")]
    pub next_view: u64,
}

#[derive(Clone, PartialEq, Protobuf)]
pub struct SignedViewData {
    #[prost(bytes = "bytes", tag = "1")]
    pub raw_view_data: Bytes,
    #[prost(uint64, tag = "2")]
    pub signer: u64,
    #[prost(bytes = "bytes", tag = "3")]
    pub signature: Bytes,
    /// One of the blocks in the report, with its payload.
    #[prost(message, optional, tag = "100")]
    pub block: Option<Proposal>,
}

#[derive(Clone, PartialEq, Protobuf)]
pub struct ViewData {
    #[prost(uint64, tag = "1")]
    pub next_view: u64,
    #[prost(message, optional, tag = "2")]
    pub last_decision: Option<Proposal>,
    #[prost(message, repeated, tag = "3")]
    pub last_decision_signatures: Vec<Signature>,
    #[prost(message, optional, tag = "4")]
    pub in_flight_proposal: Option<Proposal>,
    #[prost(bool, tag = "5")]
    pub in_flight_prepared: bool,
    /// The headers that the node adopted for the next block.
    #[prost(message, repeated, tag = "100")]
    pub adopted: Vec<Adopted>,
}

#[derive(Clone, PartialEq, Protobuf)]
pub struct Adopted {
    #[prost(bytes = "bytes", tag = "1")]
    pub header: Bytes,
    /// The last view in which it was adopted.
    #[prost(uint64, tag = "2")]
    pub view: u64,
}

#[derive(Clone, PartialEq, Protobuf)]
pub struct NewView {
    #[prost(message, repeated, tag = "2")]
    pub signed_view_data: Vec<SignedViewData>,
}

/// SmartBFT's `HeartBeat` and `StateTransferResponse`.
#[derive(Clone, PartialEq, Protobuf)]
pub struct Position {
    #[prost(uint64, tag = "1")]
    pub view: u64,
    #[prost(uint64, tag = "2")]
    pub seq: u64,
}

#[derive(Clone, PartialEq, Protobuf)]
pub struct HeartBeatResponse {
    #[prost(uint64, tag = "1")]
    pub view: u64,
}

#[derive(Clone, PartialEq, Protobuf)]
pub struct StateTransferRequest {}

#[derive(Clone, PartialEq, Protobuf)]
pub struct Signature {
    #[prost(uint64, tag = "1")]
    pub signer: u64,
    #[prost(bytes = "bytes", tag = "2")]
    pub value: Bytes,
    #[prost(bytes = "bytes", tag = "3")]
    pub msg: Bytes,
}

#[derive(Clone, PartialEq, Protobuf)]
pub struct Proposal {
    #[prost(bytes = "bytes", tag = "1")]
    pub header: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    pub payload: Bytes,
    #[prost(bytes = "bytes", tag = "3")]
    pub metadata: Bytes,
    #[prost(uint64, tag = "4")]
    pub verification_sequence: u64,
}

#[derive(Clone, PartialEq, Protobuf)]
pub struct ViewMetadata {
    #[prost(uint64, tag = "1")]
    pub view_id: u64,
    #[prost(uint64, tag = "2")]
    pub latest_sequence: u64,
    #[prost(uint64, tag = "3")]
    pub decisions_in_view: u64,
    /// Where votes are weighted by stake.
    #[prost(message, optional, tag = "100")]
    pub seed: Option<Signature>,
}

/// The record of a node's promises, see `promises.rs`. Not part of SmartBFT.
#[derive(Clone, PartialEq, Protobuf)]
pub struct Promises {
    #[prost(uint64, tag = "1")]
    pub version: u64,
    #[prost(uint64, tag = "2")]
    pub node: u64,
    #[prost(bool, tag = "3")]
    pub mute: bool,
    #[prost(uint64, tag = "4")]
    pub view: u64,
    #[prost(message, optional, tag = "5")]
    pub entrance: Option<Entrance>,
    #[prost(uint64, tag = "6")]
    pub seq: u64,
    #[prost(message, repeated, tag = "7")]
    pub adopted: Vec<Adopted>,
    /// The view of the newest adopted proposal.
    #[prost(uint64, optional, tag = "8")]
    pub latest: Option<u64>,
    /// The view of the newest prepared proposal.
    #[prost(uint64, optional, tag = "9")]
    pub prepared: Option<u64>,
    /// The signature over that one.
    #[prost(message, optional, tag = "10")]
    pub signature: Option<Signature>,
}

/// The fields that every version of [`Promises`] keeps.
#[derive(Clone, PartialEq, Protobuf)]
pub struct Stamp {
    #[prost(uint64, tag = "1")]
    pub version: u64,
    /// The version of Weft, from version 2 on.
    #[prost(string, optional, tag = "15")]
    pub written_by: Option<String>,
}

/// How a node came into its view.
#[derive(Clone, PartialEq, Protobuf)]
pub struct Entrance {
    #[prost(uint64, tag = "1")]
    pub first: u64,
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub bound: Option<Bytes>,
}
