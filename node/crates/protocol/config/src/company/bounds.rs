//! How much one organization may put into a config, so that the others keep what they need.

use prost::Message as _;

use super::part::Part;
use crate::Bundle;

/// The most certificates in each list of an MSP. A rollover needs twice the usual one or two.
pub const MAX_CERTIFICATES: usize = 16;
/// The most anchor peers, addresses of orderers, and revocation lists.
pub const MAX_ENTRIES: usize = 64;
/// The most bytes of an organization's group apart from its revocation lists.
pub const MAX_DEFINITION_BYTES: usize = 64 << 10;

/// A bound that is exceeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{found} {what}; the limit is {limit}")]
pub struct Excess {
    what: &'static str,
    found: usize,
    limit: usize,
}

/// The most bytes of an organization's group. A config block has all groups, and its update repeats
/// some, within AbsoluteMaxBytes. The spare shares are for that update, and for a newcomer.
#[must_use]
pub fn share(bundle: &Bundle) -> usize {
    let block = bundle.orderer().map_or(0, |orderer| orderer.batch_size.absolute_max_bytes);
    (block as usize / (bundle.organizations().len() + 4)).max(2 * MAX_DEFINITION_BYTES)
}

/// The first bound that `after` exceeds further than `before` did.
#[must_use]
pub fn excess(bundle: &Bundle, before: Option<&Part<'_>>, after: &Part<'_>) -> Option<Excess> {
    let earlier = before.map(|before| sizes(bundle, before).map(|size| size.found));
    let mut both = sizes(bundle, after).into_iter().zip(earlier.unwrap_or_default());
    both.find(|(size, earlier)| size.found > size.limit.max(*earlier)).map(|(size, _)| size)
}

fn sizes(bundle: &Bundle, part: &Part<'_>) -> [Excess; 10] {
    let msp = &part.org.msp;
    let bytes = part.group.encoded_len();
    let revocations: usize = msp.revocation_list.iter().map(|list| list.len()).sum();
    [
        ("root CAs", msp.root_certs.len(), MAX_CERTIFICATES),
        ("intermediate CAs", msp.intermediate_certs.len(), MAX_CERTIFICATES),
        ("root CAs for TLS", msp.tls_root_certs.len(), MAX_CERTIFICATES),
        ("intermediate CAs for TLS", msp.tls_intermediate_certs.len(), MAX_CERTIFICATES),
        ("certificates of administrators", msp.admins.len(), MAX_CERTIFICATES),
        ("organizational units", msp.organizational_unit_identifiers.len(), MAX_CERTIFICATES),
        ("revocation lists", msp.revocation_list.len(), MAX_ENTRIES),
        ("addresses", part.addresses, MAX_ENTRIES),
        ("bytes besides revocations", bytes.saturating_sub(revocations), MAX_DEFINITION_BYTES),
        ("bytes in the config", bytes, share(bundle)),
    ]
    .map(|(what, found, limit)| Excess { what, found, limit })
}
