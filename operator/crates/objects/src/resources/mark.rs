//! The mark by which a restore knows the volumes that it fills.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;

use crate::names::annotation;

/// A claim with a restore's mark, if there is one.
pub fn marked(mut claim: PersistentVolumeClaim, mark: Option<String>) -> PersistentVolumeClaim {
    claim.metadata.annotations =
        mark.map(|mark| [(annotation::RESTORED_BY.to_owned(), mark)].into());
    claim
}
