//! Slots of the gateway, shared by organizations.
//!
//! A call takes a slot of the organization whose client signed it, once the signature is verified. A
//! call without a verified signature takes one of the few slots for strangers, so that its answer can
//! name the fault.

use bytes::Bytes;
use tonic::{Request, Status};
use weft_protos::common::{Envelope, Header};
use weft_protos::ext::decode_bounded;
use weft_protos::peer::{Proposal, SignedProposal};
use weft_rpc::budget::{Call, Slot, Slots};
use weft_rpc::clock;
use weft_types::{ParsedEnvelope, ParsedHeader};

use super::inner::Inner;
use crate::caller;

/// A call that has no slot yet.
pub(super) struct Admission<'a> {
    slots: &'a Slots,
    method: &'static str,
    call: Option<Call>,
}

impl<'a> Admission<'a> {
    pub(super) fn new<T>(slots: &'a Slots, method: &'static str, request: &Request<T>) -> Self {
        Self { slots, method, call: Call::of(request).cloned() }
    }

    /// Takes a slot for the call, whose verified signer is `signer`.
    pub(super) fn slot(&self, signer: Option<&Bytes>) -> Result<Slot, Status> {
        let holder = caller::of(self.call.as_ref(), signer)?;
        self.slots.enter(&holder).map_err(|full| {
            let (method, limit, whose) = (self.method, full.limit, full.whose);
            Status::resource_exhausted(format!(
                "too many requests for /gateway.Gateway/{method}, exceeding concurrency limit ({limit}): {whose}"
            ))
        })
    }
}

impl Inner {
    /// The verified signer of a proposal.
    pub(super) fn proposer(&self, signed: &SignedProposal) -> Option<Bytes> {
        let proposal: Proposal = decode_bounded("proposal", signed.proposal_bytes.clone()).ok()?;
        let header: Header = decode_bounded("header", proposal.header).ok()?;
        let header = ParsedHeader::from_header(header).ok()?;
        self.signer(&header, &signed.proposal_bytes, &signed.signature)
    }

    /// The verified signer of a transaction.
    pub(super) fn submitter(&self, envelope: &Envelope) -> Option<Bytes> {
        let parsed = ParsedEnvelope::from_envelope(envelope.clone()).ok()?;
        self.signer(parsed.header(), &parsed.payload_bytes, &parsed.signature)
    }

    /// The creator in a header, if it is a valid identity of the header's channel and has signed `data`.
    fn signer(&self, header: &ParsedHeader, data: &[u8], signature: &[u8]) -> Option<Bytes> {
        let channel = self.deps.channels.get_str(header.channel_id())?;
        let bundle = channel.bundle();
        let creator = bundle.msps().deserialize_identity(header.creator()).ok()?;
        creator.validate(clock::now()).ok()?;
        creator.verify(data, signature).ok()?;
        Some(header.creator().clone())
    }
}
