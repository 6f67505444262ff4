//! Whether a shared setting was edited, or merely lags: manifest, record and ledger compared.
//!
//! An edit counts only if the manifest had the ledger's value before it. It stays pending while the
//! ledger provably still has that value. So neither a late nor a restored manifest asks for the way
//! back.

use std::time::Duration;

use weft_api::{ManifestRecord, PendingEdit, RecordedItem};
use weft_crypto::sha256;
use weft_model::sharing::{Decision, ProposalId};
use weft_types::Timestamp;

/// How long an edit is proposed.
pub const PROPOSAL_LIFETIME: Duration = Duration::from_secs(30 * 24 * 3600);

/// A setting as manifest and ledger have it now. A digest is empty where the setting is absent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Values {
    /// The [`digest`] of the manifest's value.
    pub wanted: String,
    /// The digest of the ledger's value.
    pub ledger: String,
    /// A number that grows with each change of the ledger's value.
    pub version: u64,
    /// Whether the ledger reaches the wanted value in several steps, which only this owner proposes.
    pub is_stepwise: bool,
}

impl Values {
    /// The record of a manifest whose past is unknown: it has no edit.
    pub fn unedited(&self) -> RecordedItem {
        RecordedItem { seen: self.wanted.clone(), pending: None }
    }

    /// The record of a manifest that had the ledger's value until now.
    pub fn edited(&self) -> RecordedItem {
        RecordedItem { seen: self.ledger.clone(), pending: None }
    }

    /// The record that follows `last`.
    pub fn follow(&self, last: &RecordedItem, now: Timestamp) -> RecordedItem {
        let earlier = last.pending.as_ref().filter(|edit| self.is_still_open(edit, now));
        let since = if self.wanted == self.ledger {
            None
        } else if last.seen == self.wanted {
            earlier.map(|edit| edit.since)
        } else {
            (last.seen == self.ledger || earlier.is_some()).then(|| now.seconds())
        };
        let pending = since.map(|since| PendingEdit {
            base: self.ledger.clone(),
            version: self.version,
            since,
        });
        RecordedItem { seen: self.wanted.clone(), pending }
    }

    fn is_still_open(&self, edit: &PendingEdit, now: Timestamp) -> bool {
        let expiry = Timestamp::from_seconds(edit.since).saturating_add(PROPOSAL_LIFETIME);
        (self.is_stepwise || edit.base == self.ledger)
            && is_within_one_step(edit.version, self.version)
            && now < expiry
    }
}

/// Whether at most one update lies between two versions. One update cannot make a change and undo
/// it, so a value that is the same after it was never another.
pub fn is_within_one_step(then: u64, now: u64) -> bool {
    now.checked_sub(then).is_some_and(|steps| steps <= 1)
}

/// What a record keeps of a value.
pub fn digest(value: &[u8]) -> String {
    sha256(value).to_string().chars().take(16).collect()
}

/// The ids that decisions reject, as a record keeps them.
pub fn rejections(decisions: &[Decision]) -> Vec<String> {
    let rejected = decisions.iter().filter_map(|decision| match decision {
        Decision::Reject(id) => Some(id.to_string()),
        _ => None,
    });
    rejected.collect()
}

/// Whether a proposal was rejected since the `last` record. An earlier rejection does not withdraw
/// an edit that was made after it.
pub fn is_newly_rejected(
    id: &ProposalId,
    last: Option<&ManifestRecord>,
    decisions: &[Decision],
) -> bool {
    let count = |ids: &[String]| ids.iter().filter(|rejected| *rejected == id.as_str()).count();
    count(&rejections(decisions)) > last.map_or(0, |last| count(&last.rejections))
}
