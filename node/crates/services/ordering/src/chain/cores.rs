//! The processor's cores, for checks that do not depend on each other.

use bytes::Bytes;

use crate::msgprocessor::Rejection;

/// Checks one envelope.
pub type Check<'a> = &'a (dyn Fn(&Bytes) -> Result<(), Rejection> + Sync);

/// Checks envelopes, in any order and on any thread. Returns the first of them that fails, with its
/// index: so the result is the same however the work is divided.
pub type Cores = fn(&[Bytes], Check<'_>) -> Option<(usize, Rejection)>;

/// Checks them one after the other.
pub(super) fn one(envelopes: &[Bytes], check: Check<'_>) -> Option<(usize, Rejection)> {
    envelopes.iter().enumerate().find_map(|(index, envelope)| Some((index, check(envelope).err()?)))
}
