//! Slots of the gateway, shared by organizations.
//!
//! A call takes a slot of the organization whose client signed it, once the signature is verified. A
//! call without a verified signature takes one of the few slots for strangers, so that its answer can
//! name the fault.

use std::sync::Arc;

use bytes::Bytes;
use tonic::{Request, Status};
use weft_msp::SignedBy;
use weft_protos::cause::Cause;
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

    pub(super) fn call(&self) -> Option<Call> {
        self.call.clone()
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
    pub(super) async fn proposer(
        &self,
        signed: Option<&SignedProposal>,
    ) -> Result<Option<Bytes>, Status> {
        let Some(signed) = signed else { return Ok(None) };
        let Some(header) = header_of(signed) else { return Ok(None) };
        self.signer(&header, &signed.proposal_bytes, &signed.signature).await
    }

    /// The header of a transaction, if its creator has signed it.
    pub(super) async fn signed_header(
        &self,
        envelope: Option<&Envelope>,
    ) -> Result<Option<ParsedHeader>, Status> {
        let Some(envelope) = envelope else { return Ok(None) };
        let Ok(parsed) = ParsedEnvelope::from_envelope(envelope.clone()) else { return Ok(None) };
        let signer = self.signer(parsed.header(), &parsed.payload_bytes, &parsed.signature).await?;
        Ok(signer.map(|_| parsed.payload.header))
    }

    /// The creator in a header, if it is a valid identity of the header's channel and has signed `data`.
    /// A client of another suite is refused here: among the details of failed endorsements, its user
    /// might never see why.
    async fn signer(
        &self,
        header: &ParsedHeader,
        data: &Bytes,
        signature: &Bytes,
    ) -> Result<Option<Bytes>, Status> {
        let Some(channel) = self.deps.channels.get_str(header.channel_id()) else {
            return Ok(None);
        };
        let bundle = channel.bundle();
        bundle.check_suite(header).map_err(|error| {
            Cause::Invalid.stated_in(Status::failed_precondition(error.to_string()))
        })?;
        let creator = bundle.msps().deserialize_identity(header.creator()).ok();
        let Some(creator) = creator.filter(|creator| creator.validate(clock::now()).is_ok()) else {
            return Ok(None);
        };
        let signed_by = || SignedBy {
            identity: Arc::clone(&creator),
            message: data.clone(),
            signature: signature.clone(),
        };
        self.bursts.verify_ahead(|| Some(signed_by())).await;
        let signed = creator.verify_ahead(data, signature).is_ok();
        Ok(signed.then(|| header.creator().clone()))
    }
}

fn header_of(signed: &SignedProposal) -> Option<ParsedHeader> {
    let proposal: Proposal = decode_bounded("proposal", signed.proposal_bytes.clone()).ok()?;
    let header: Header = decode_bounded("header", proposal.header).ok()?;
    ParsedHeader::from_header(header).ok()
}
