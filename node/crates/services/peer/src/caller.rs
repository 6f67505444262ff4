//! The organization whose share of the peer a call uses (see [`weft_rpc::budget`]).

use std::net::{Ipv4Addr, SocketAddr};

use bytes::Bytes;
use tonic::Status;
use weft_rpc::budget::{Call, Holder};

/// The holder of a call. `identity` is its verified signer, an encoded `msp.SerializedIdentity`, if there
/// is one; the call then counts for the signer's organization. A caller known by its TLS certificate
/// keeps that holder.
///
/// # Errors
/// RESOURCE_EXHAUSTED when the organization's share is used up.
pub(crate) fn of(call: Option<&Call>, identity: Option<&Bytes>) -> Result<Holder, Status> {
    let signer = identity.map(|identity| Holder::signer(identity));
    match (call, signer) {
        (Some(call), Some(signer)) => call.own(&signer),
        (Some(call), None) => Ok(call.holder()),
        (None, Some(signer)) => Ok(signer),
        (None, None) => Ok(Holder::address(SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0)))),
    }
}
