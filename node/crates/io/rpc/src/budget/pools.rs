//! The two pools of a resource: for organizations, and for unauthenticated callers.

use bytes::Bytes;
use weft_base::memory::Size;
use weft_base::shares::{Exhausted, Share, Shares};

use crate::holder::Holder;

/// Units for organizations and for unauthenticated callers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Quota {
    /// For organizations.
    pub organizations: usize,
    /// For unauthenticated callers.
    pub strangers: usize,
}

/// Pools of one resource.
#[derive(Debug, Clone)]
pub(crate) struct Pools {
    pub(super) organizations: Shares<Holder>,
    pub(super) strangers: Shares<Holder>,
}

impl Pools {
    pub(crate) fn new(quota: Quota) -> Self {
        Self::sized(Size::fixed(quota.organizations), Size::fixed(quota.strangers))
    }

    pub(super) fn sized(organizations: Size, strangers: Size) -> Self {
        let organizations = Shares::sized(organizations).grouped(Holder::group);
        Self { organizations, strangers: Shares::sized(strangers) }
    }

    /// The pool of a holder.
    pub(crate) fn of(&self, holder: &Holder) -> &Shares<Holder> {
        if holder.is_stranger() { &self.strangers } else { &self.organizations }
    }

    pub(crate) fn take(&self, holder: &Holder, units: usize) -> Result<Share<Holder>, Exhausted> {
        self.of(holder).try_take(holder, units)
    }

    /// Units that may never come back: up to an eighth of the pool for a holder, and a quarter for
    /// all. A [fitted](Shares::fitted) request still finds room beside them.
    pub(super) fn take_spare(&self, holder: &Holder, units: usize) -> Option<Share<Holder>> {
        let pool = self.of(holder);
        let total = pool.total();
        let is_spare =
            pool.held_by(holder) + units <= total / 8 && pool.used() + units <= total / 4;
        is_spare.then(|| pool.try_take(holder, units).ok()).flatten()
    }
}

/// The same bytes, which keep `share` until their last clone or slice is dropped.
pub fn counted(data: Bytes, share: impl Send + 'static) -> Bytes {
    Bytes::from_owner(Counted { data, _share: share })
}

struct Counted<S> {
    data: Bytes,
    _share: S,
}

impl<S> AsRef<[u8]> for Counted<S> {
    fn as_ref(&self) -> &[u8] {
        &self.data
    }
}
