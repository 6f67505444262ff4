//! The nodes of an organization, or of the ordering service, with all that belongs to them: what the
//! group should be ([`GroupSpec`]), its objects ([`plan()`]), and which nodes change now
//! ([`rollout`]).

mod evictions;
mod plan;
pub mod rollout;
mod spec;
mod volume;

pub use evictions::evictable;
pub use plan::{Existing, Identity, NodeError, NodeObjects, Planned, Wanted, plan};
pub use spec::{Contract, GroupSpec, Recorded, Renewal, labels_of};
pub use volume::{Volume, is_blank};
