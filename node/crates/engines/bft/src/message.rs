//! The messages between consenters, as types.
//!
//! Bytes of other nodes become a [`Message`] only after every check that needs no state. Decoding
//! slices the input and copies no block.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use prost::encoding::{DecodeContext, decode_key, decode_varint, skip_field};

use super::protobuf::{self as wire, Content};
use weft_engine::block::ConsenterSignature;
use weft_engine::error::MessageError;
use weft_engine::proposal::{Decision, Proposal};
use weft_engine::units::{Index, NodeId};

/// The highest view and sequence in a message, so that no sum overflows.
const CEILING: u64 = 1 << 62;

/// The most fields of a message. Decoding reserves memory for each repeated field, also for empty
/// ones.
const MOST_FIELDS: u64 = 1_000;

/// The most bytes of a message besides blocks and reports.
const MOST_BYTES: usize = 1 << 16;

/// The most bytes of a report. It has headers and signatures only, so that a new view, with one of
/// each consenter, stays within the transport's limit whatever the size of the blocks.
const MOST_REPORT: usize = 1 << 20;

/// The length of a digest: SHA-256 in hexadecimal.
const MOST_DIGEST: usize = 64;

/// Computes [`Proposal::digest`] from the other fields.
pub type Digest = fn(&Proposal) -> String;

/// One attempt to decide a block: the sequence of the block and the view of the attempt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Slot {
    pub view: u64,
    pub sequence: Index,
}

/// A message of the protocol. SmartBFT's names are in [`Content`].
#[derive(Clone, Debug, PartialEq)]
pub enum Message {
    /// The leader proposes a block.
    PrePrepare { slot: Slot, proposal: Arc<Proposal> },
    /// The sender adopted the leader's proposal and no other in this slot.
    Prepare { slot: Slot, digest: String },
    /// A quorum adopted the proposal; the sender signed the block.
    Commit { slot: Slot, digest: String, signature: ConsenterSignature },
    /// The sender wants to leave the views before this one.
    ViewChange { next_view: u64 },
    /// The sender left them, and reports to the next leader, with the block in flight. Or, without a
    /// signature: the sender's last block for a node that lacks it.
    ViewData(SignedReport),
    /// The next leader starts its view with a quorum's reports.
    NewView(Vec<SignedReport>),
    /// The leader's view and last decision.
    HeartBeat(Slot),
    /// An answer to the heartbeat of a former leader.
    HeartBeatResponse { view: u64 },
    /// Asks for the receiver's view and last decision.
    StateRequest,
    /// The sender's view and last decision.
    State(Slot),
}

/// What a consenter reports when it leaves a view (SmartBFT: `ViewData`). The signed bytes have no
/// payload, as the headers identify the blocks. It is here if it came with the message.
#[derive(Clone, Debug, PartialEq)]
pub struct Report {
    /// The view that it waits for. It takes part in no earlier one.
    pub next_view: u64,
    /// The newest block of its ledger.
    pub last: Decision,
    /// The sequence of that block.
    pub sequence: Index,
    /// For the next block: the newest proposal that it prepared, or else adopted.
    pub in_flight: Option<InFlight>,
    /// The blocks that it adopted for the next sequence, by [`identity`], each with the last view
    /// of that.
    pub adopted: BTreeMap<Bytes, u64>,
}

/// A proposal that may have been decided.
#[derive(Clone, Debug, PartialEq)]
pub struct InFlight {
    pub proposal: Arc<Proposal>,
    /// The view in which it was proposed.
    pub view: u64,
    /// Whether the node signed the block.
    pub prepared: bool,
}

/// A report with the signature that covers its bytes.
#[derive(Clone, Debug, PartialEq)]
pub struct SignedReport {
    pub raw: Bytes,
    /// Whether these bytes have the blocks with their payloads, as SmartBFT's do.
    pub whole: bool,
    pub signature: ConsenterSignature,
    pub report: Arc<Report>,
}

/// The engine's part of a block's metadata (SmartBFT: `ViewMetadata`).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    /// Where the block was proposed.
    pub slot: Slot,
    /// The number of blocks before it in that view.
    pub decisions: u64,
    /// The random number that decides who leads next: see [`draw`](mod@super::draw). It belongs to
    /// the block like its header, and stays in later views.
    pub seed: Option<ConsenterSignature>,
}

impl Message {
    /// Reads a message of `from`.
    ///
    /// # Errors
    /// The first broken rule.
    pub fn decode(from: NodeId, bytes: Bytes, digest: Digest) -> Result<Self, MessageError> {
        if bytes.is_empty() {
            return Err(MessageError::Empty);
        }
        check_content(bytes.clone())?;
        let message = wire::Message::decode(bytes).map_err(undecodable)?;
        let read = Reader { from, digest };
        match message.content.ok_or_else(|| missing("content"))? {
            Content::PrePrepare(m) => {
                let proposal = read.proposal(m.proposal.ok_or_else(|| missing("proposal"))?);
                Ok(Self::PrePrepare { slot: slot(m.view, m.seq)?, proposal })
            }
            Content::Prepare(m) => {
                Ok(Self::Prepare { slot: slot(m.view, m.seq)?, digest: short(m.digest)? })
            }
            Content::Commit(m) => {
                let signature = read.own(m.signature.ok_or_else(|| missing("signature"))?)?;
                let digest = short(m.digest)?;
                Ok(Self::Commit { slot: slot(m.view, m.seq)?, digest, signature })
            }
            Content::ViewChange(m) => {
                Ok(Self::ViewChange { next_view: slot(m.next_view, 0)?.view })
            }
            Content::ViewData(m) => {
                let signed = read.signed_report(m)?;
                sent_by(signed.signature.node, from)?;
                Ok(Self::ViewData(signed))
            }
            Content::NewView(m) => {
                let reports = m.signed_view_data.into_iter().map(|m| read.signed_report(m));
                Ok(Self::NewView(reports.collect::<Result<_, _>>()?))
            }
            Content::HeartBeat(m) => Ok(Self::HeartBeat(slot(m.view, m.seq)?)),
            Content::HeartBeatResponse(m) => {
                Ok(Self::HeartBeatResponse { view: slot(m.view, 0)?.view })
            }
            Content::StateTransferRequest(_) => Ok(Self::StateRequest),
            Content::StateTransferResponse(m) => Ok(Self::State(slot(m.view, m.seq)?)),
        }
    }

    /// The bytes for other consenters.
    pub fn encode(&self) -> Bytes {
        let position = |slot: &Slot| wire::Position { view: slot.view, seq: slot.sequence };
        let content = match self {
            Self::PrePrepare { slot: Slot { view, sequence }, proposal } => {
                let proposal = Some(proposal.as_ref().into());
                Content::PrePrepare(wire::PrePrepare { view: *view, seq: *sequence, proposal })
            }
            Self::Prepare { slot: Slot { view, sequence }, digest } => {
                let digest = digest.clone();
                Content::Prepare(wire::Prepare { view: *view, seq: *sequence, digest })
            }
            Self::Commit { slot: Slot { view, sequence }, digest, signature } => {
                let (digest, signature) = (digest.clone(), Some(signature.into()));
                Content::Commit(wire::Commit { view: *view, seq: *sequence, digest, signature })
            }
            Self::ViewChange { next_view } => {
                Content::ViewChange(wire::ViewChange { next_view: *next_view })
            }
            Self::ViewData(signed) => {
                let block = signed.block().map(Into::into);
                Content::ViewData(wire::SignedViewData { block, ..signed.into() })
            }
            Self::NewView(reports) => {
                let signed_view_data = reports.iter().map(Into::into).collect();
                Content::NewView(wire::NewView { signed_view_data })
            }
            Self::HeartBeat(slot) => Content::HeartBeat(position(slot)),
            Self::HeartBeatResponse { view } => {
                Content::HeartBeatResponse(wire::HeartBeatResponse { view: *view })
            }
            Self::StateRequest => Content::StateTransferRequest(wire::StateTransferRequest {}),
            Self::State(slot) => Content::StateTransferResponse(position(slot)),
        };
        wire::Message { content: Some(content) }.encode_to_vec().into()
    }

    /// Whether a report in it has blocks with their payloads.
    pub fn has_whole_report(&self) -> bool {
        match self {
            Self::ViewData(signed) => signed.whole,
            Self::NewView(reports) => reports.iter().any(|signed| signed.whole),
            _ => false,
        }
    }

    /// The most bytes of a message of this kind, if a block has at most `block`, and a report has so
    /// many of them.
    pub fn most_bytes(&self, block: usize, consenters: usize, reported: usize) -> usize {
        let report = block.saturating_mul(reported).saturating_add(MOST_REPORT);
        let content = match self {
            Self::PrePrepare { .. } => block,
            Self::ViewData(_) => block.saturating_add(report),
            Self::NewView(_) => consenters.saturating_mul(report),
            _ => 0,
        };
        content.saturating_add(MOST_BYTES)
    }
}

impl Metadata {
    /// Reads the metadata of a proposal, or of the last block: [`Metadata::default`] if empty.
    ///
    /// # Errors
    /// [`MessageError`] if it is malformed.
    pub fn decode(bytes: &Bytes) -> Result<Self, MessageError> {
        let read = wire::ViewMetadata::decode(bytes.clone()).map_err(undecodable)?;
        let slot = slot(read.view_id, read.latest_sequence)?;
        match read.decisions_in_view {
            decisions if decisions <= slot.sequence => {
                Ok(Self { slot, decisions, seed: read.seed.map(Into::into) })
            }
            value => Err(MessageError::Implausible { field: "decisions_in_view", value }),
        }
    }

    /// The bytes in a block's metadata. One value has one encoding.
    pub fn encode(&self) -> Bytes {
        let Self { slot: Slot { view: view_id, sequence: latest_sequence }, .. } = *self;
        let (decisions_in_view, seed) = (self.decisions, self.seed.as_ref().map(Into::into));
        let metadata = wire::ViewMetadata { view_id, latest_sequence, decisions_in_view, seed };
        metadata.encode_to_vec().into()
    }
}

/// The seed in a proposal.
pub fn seed_of(proposal: &Proposal) -> Option<ConsenterSignature> {
    Metadata::decode(&proposal.metadata).ok()?.seed
}

/// What makes two proposals, of whatever views, the same block: the header, and the seed if there
/// is one. The DER of a header shows where it ends.
pub fn identity(proposal: &Proposal) -> Bytes {
    match seed_of(proposal) {
        None => proposal.header.clone(),
        Some(seed) => {
            let seed = wire::Signature::from(&seed).encode_to_vec();
            [&proposal.header[..], &seed].concat().into()
        }
    }
}

impl Report {
    /// The bytes to sign.
    pub fn encode(&self) -> Bytes {
        self.encode_with(without_payload)
    }

    fn encode_with(&self, write: impl Fn(&Proposal) -> wire::Proposal) -> Bytes {
        let adopted = self.adopted.iter();
        let in_flight = self.in_flight.as_ref();
        wire::ViewData {
            next_view: self.next_view,
            last_decision: Some(write(&self.last.proposal)),
            last_decision_signatures: self.last.signatures.iter().map(Into::into).collect(),
            in_flight_proposal: in_flight.map(|in_flight| write(&in_flight.proposal)),
            in_flight_prepared: in_flight.is_some_and(|in_flight| in_flight.prepared),
            adopted: adopted
                .map(|(header, view)| wire::Adopted { header: header.clone(), view: *view })
                .collect(),
        }
        .encode_to_vec()
        .into()
    }

    /// The sequence and the header of the last block.
    pub fn last_header(&self) -> (Index, &Bytes) {
        (self.sequence, &self.last.proposal.header)
    }

    /// The report without its signature.
    pub fn unsigned(self, node: NodeId) -> SignedReport {
        let signature = ConsenterSignature { node, header: Bytes::new(), signature: Bytes::new() };
        SignedReport { raw: self.encode(), whole: false, signature, report: self.into() }
    }

    /// The same with whole blocks, as SmartBFT's nodes expect it.
    pub fn unsigned_whole(self, node: NodeId) -> SignedReport {
        let raw = self.encode_with(|proposal| proposal.into());
        SignedReport { raw, whole: true, ..self.unsigned(node) }
    }

    fn has_payload(&self) -> bool {
        let in_flight = self.in_flight.as_ref().map(|in_flight| in_flight.proposal.as_ref());
        [Some(&self.last.proposal), in_flight].into_iter().flatten().any(|p| !p.payload.is_empty())
    }

    /// Adds the payload of the block that came with the report.
    fn complete(&mut self, block: Proposal) {
        let is_named =
            |named: &Proposal| (&named.header, &named.metadata) == (&block.header, &block.metadata);
        match &mut self.in_flight {
            Some(in_flight) if is_named(&in_flight.proposal) => in_flight.proposal = block.into(),
            None if is_named(&self.last.proposal) => self.last.proposal = block,
            _ => {}
        }
    }
}

impl SignedReport {
    /// Whether this is a report, and not just the sender's last block.
    pub fn is_signed(&self) -> bool {
        !self.signature.signature.is_empty()
    }

    /// The block that its receiver may need.
    fn block(&self) -> Option<&Proposal> {
        if self.whole {
            return None;
        }
        let last = (!self.is_signed()).then_some(&self.report.last.proposal);
        self.report.in_flight.as_ref().map(|in_flight| in_flight.proposal.as_ref()).or(last)
    }
}

/// What decoding needs besides the bytes.
struct Reader {
    from: NodeId,
    digest: Digest,
}

impl Reader {
    fn proposal(&self, read: wire::Proposal) -> Arc<Proposal> {
        read_proposal(read, self.digest).into()
    }

    /// A signature of the sender.
    fn own(&self, read: wire::Signature) -> Result<ConsenterSignature, MessageError> {
        sent_by(read.signer, self.from)?;
        Ok(read.into())
    }

    fn signed_report(&self, read: wire::SignedViewData) -> Result<SignedReport, MessageError> {
        let wire::SignedViewData { raw_view_data: raw, signer: node, signature, block } = read;
        let mut report = self.report(raw.clone())?;
        let whole = report.has_payload();
        let (size, limit) = (raw.len(), MOST_REPORT);
        if size > limit && !whole {
            return Err(MessageError::TooLarge { size, limit });
        }
        if let Some(block) = block {
            report.complete(read_proposal(block, self.digest));
        }
        let signature = ConsenterSignature { node, header: Bytes::new(), signature };
        Ok(SignedReport { raw, whole, signature, report: report.into() })
    }

    fn report(&self, raw: Bytes) -> Result<Report, MessageError> {
        check_fields(raw.clone())?;
        let read = wire::ViewData::decode(raw).map_err(undecodable)?;
        let proposal = read.last_decision.ok_or_else(|| missing("last_decision"))?;
        let sequence = Metadata::decode(&proposal.metadata)?.slot.sequence;
        let in_flight = match read.in_flight_proposal {
            Some(proposal) => {
                Some(self.in_flight(proposal, read.in_flight_prepared, sequence + 1)?)
            }
            None => None,
        };
        let mut adopted: BTreeMap<Bytes, u64> =
            read.adopted.into_iter().map(|adopted| (adopted.header, adopted.view)).collect();
        // SmartBFT's nodes report a proposal and no list.
        if let Some(InFlight { proposal, view, .. }) = &in_flight {
            adopted.entry(identity(proposal)).or_insert(*view);
        }
        let signatures = read.last_decision_signatures.into_iter().map(Into::into).collect();
        let last = Decision { proposal: read_proposal(proposal, self.digest), signatures };
        let next_view = slot(read.next_view, 0)?.view;
        Ok(Report { next_view, last, sequence, in_flight, adopted })
    }

    fn in_flight(
        &self,
        proposal: wire::Proposal,
        prepared: bool,
        expected: Index,
    ) -> Result<InFlight, MessageError> {
        let Slot { view, sequence } = Metadata::decode(&proposal.metadata)?.slot;
        if sequence != expected {
            return Err(MessageError::Implausible { field: "in_flight_proposal", value: sequence });
        }
        Ok(InFlight { proposal: self.proposal(proposal), view, prepared })
    }
}

/// Checks the content of a message, its only field, before memory is reserved for it.
fn check_content(mut message: Bytes) -> Result<(), MessageError> {
    decode_key(&mut message).map_err(undecodable)?;
    let length = decode_varint(&mut message).map_err(undecodable)?;
    if length != message.len() as u64 {
        return Err(MessageError::Undecodable("it is not one field".into()));
    }
    check_fields(message)
}

fn check_fields(mut message: Bytes) -> Result<(), MessageError> {
    let mut value = 0;
    while !message.is_empty() {
        let (tag, kind) = decode_key(&mut message).map_err(undecodable)?;
        skip_field(kind, tag, &mut message, DecodeContext::default()).map_err(undecodable)?;
        value += 1;
        if value > MOST_FIELDS {
            return Err(MessageError::Implausible { field: "number of fields", value });
        }
    }
    Ok(())
}

/// A proposal with its digest.
pub fn read_proposal(read: wire::Proposal, digest: Digest) -> Proposal {
    let wire::Proposal { header, payload, metadata, verification_sequence } = read;
    let config_sequence = verification_sequence;
    let proposal = Proposal { header, payload, metadata, config_sequence, digest: String::new() };
    Proposal { digest: digest(&proposal), ..proposal }
}

fn slot(view: u64, sequence: Index) -> Result<Slot, MessageError> {
    match [view, sequence].into_iter().find(|value| *value > CEILING) {
        Some(value) => Err(MessageError::Implausible { field: "view or seq", value }),
        None => Ok(Slot { view, sequence }),
    }
}

fn short(digest: String) -> Result<String, MessageError> {
    match digest.len() {
        0..=MOST_DIGEST => Ok(digest),
        size => Err(MessageError::Implausible { field: "length of digest", value: size as u64 }),
    }
}

fn without_payload(proposal: &Proposal) -> wire::Proposal {
    wire::Proposal { payload: Bytes::new(), ..proposal.into() }
}

fn sent_by(named: NodeId, from: NodeId) -> Result<(), MessageError> {
    if named == from { Ok(()) } else { Err(MessageError::WrongSender { named }) }
}

fn undecodable(error: prost::DecodeError) -> MessageError {
    MessageError::Undecodable(error.to_string())
}

fn missing(field: &str) -> MessageError {
    MessageError::Undecodable(format!("{field} is missing"))
}

impl From<&Proposal> for wire::Proposal {
    fn from(proposal: &Proposal) -> Self {
        let Proposal { header, payload, metadata, config_sequence, .. } = proposal.clone();
        Self { header, payload, metadata, verification_sequence: config_sequence }
    }
}

impl From<&ConsenterSignature> for wire::Signature {
    fn from(signature: &ConsenterSignature) -> Self {
        let ConsenterSignature { node, header, signature } = signature.clone();
        Self { signer: node, value: signature, msg: header }
    }
}

impl From<wire::Signature> for ConsenterSignature {
    fn from(read: wire::Signature) -> Self {
        Self { node: read.signer, header: read.msg, signature: read.value }
    }
}

impl From<&SignedReport> for wire::SignedViewData {
    fn from(signed: &SignedReport) -> Self {
        let ConsenterSignature { node, signature, .. } = signed.signature.clone();
        Self { raw_view_data: signed.raw.clone(), signer: node, signature, block: None }
    }
}
