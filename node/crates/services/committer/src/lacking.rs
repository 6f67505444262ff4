//! Whether this peer has its private data, for its report and its gauges. Volumes are deleted on the
//! report's word.
//!
//! `private_data_lacking` counts the current values that the peer should have and lacks. It is read
//! from the ledger's inventory after every write that can change it, and has no value while that
//! cannot be read. It leaves out the organization's approvals of chaincodes, which are private data of
//! `_lifecycle`. The peer reconstructs the approval in force from its hashes. Earlier ones cannot be
//! written or deleted again, so after the loss of an organization's only peer they would count for ever.
//!
//! `private_data_searching` covers the rest: approvals and overwritten values. No peer may have these
//! any more, so it says only whether the other members are still to be asked for them.

use std::collections::btree_map::Entry;
use std::time::{Duration, Instant};

use weft_base::report;
use weft_ledger::kv::KvError;
use weft_ledger::private::Incomplete;
use weft_ledger::state::StateError;
use weft_msp::CurrentIdentity;
use weft_protos::names::LIFECYCLE;
use weft_validation::collection;
use weft_validation::lifecycle::DefinitionError;

use crate::channel::{Channel, Memberships};
use crate::metrics::{CommitMetrics, field};

/// The lacking values cannot be counted.
#[derive(Debug, thiserror::Error)]
enum CountError {
    #[error("failed to read the inventory of private state")]
    Inventory(#[source] KvError),
    #[error("failed to look up a collection")]
    Collection(#[source] StateError),
}

/// Sets the number of lacking values from the store. It blocks.
pub(crate) fn update(
    channel: &Channel,
    identity: &CurrentIdentity,
    metrics: Option<&CommitMetrics>,
) {
    // Locked until the count is published, so that an older count never replaces a newer one.
    let mut memberships = channel.memberships();
    let counted = count(channel, identity, &mut memberships).inspect_err(|error| {
        tracing::warn!(
            { field::CHANNEL } = %channel.id(), error = %report(error),
            "failed to count the private values that this peer lacks"
        );
    });
    let values = counted.ok();
    channel.set_private_lack(|lack| lack.values = values);
    metrics.inspect(|metrics| metrics.lacks(channel.id(), values));
}

/// As [`update`], after a definition, the channel's config or this peer's identity may have changed.
pub(crate) fn update_with_memberships(
    channel: &Channel,
    identity: &CurrentIdentity,
    metrics: Option<&CommitMetrics>,
) {
    channel.memberships().clear();
    update(channel, identity, metrics);
}

/// Reports that writes may be missing which no member has been asked for.
pub(crate) fn begin_search(channel: &Channel, metrics: Option<&CommitMetrics>) {
    let mut went_missing = channel.went_missing();
    *went_missing = Instant::now();
    set_searching(channel, true, metrics);
}

/// Reports the end of a pass over all missing writes. It counts if it `began` at least `delay` after the
/// last of them went missing.
pub(crate) fn end_search(
    channel: &Channel,
    began: Instant,
    delay: Duration,
    metrics: Option<&CommitMetrics>,
) {
    let went_missing = channel.went_missing();
    let counts = began.checked_duration_since(*went_missing).is_some_and(|after| after >= delay);
    if counts {
        set_searching(channel, false, metrics);
    }
}

fn set_searching(channel: &Channel, is_searching: bool, metrics: Option<&CommitMetrics>) {
    channel.set_private_lack(|lack| lack.is_searching = is_searching);
    metrics.inspect(|metrics| metrics.searches(channel.id(), is_searching));
}

fn count(
    channel: &Channel,
    identity: &CurrentIdentity,
    memberships: &mut Memberships,
) -> Result<u64, CountError> {
    let incomplete = Incomplete::all(&**channel.ledger().kv()).map_err(CountError::Inventory)?;
    let mut lacking = 0;
    for Incomplete { namespace, collection, absent } in incomplete {
        if namespace == LIFECYCLE {
            continue;
        }
        let is_counted = match memberships.entry((namespace, collection)) {
            Entry::Occupied(known) => *known.get(),
            Entry::Vacant(unknown) => {
                let (namespace, name) = unknown.key();
                let found = is_member(channel, identity, namespace, name)?;
                *unknown.insert(found)
            }
        };
        if is_counted {
            lacking += absent;
        }
    }
    Ok(lacking)
}

fn is_member(
    channel: &Channel,
    identity: &CurrentIdentity,
    namespace: &str,
    name: &str,
) -> Result<bool, CountError> {
    let bundle = channel.bundle();
    let found = collection::find(&channel.ledger().state(), &bundle, namespace, name);
    match found.map_err(DefinitionError::into_state) {
        Ok(Some(found)) => Ok(found.admits(bundle.msps(), &identity.current().authenticated())),
        // A definition that cannot be used has no collections, as at a commit.
        Ok(None) | Err(Err(_)) => Ok(false),
        Err(Ok(unreadable)) => Err(CountError::Collection(unreadable)),
    }
}
