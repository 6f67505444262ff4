//! An own change that somebody keeps undoing, such as a second deployment of the same organization.
//!
//! Each round adds two config blocks to every member's ledger. So an owner gives way for a while; the
//! one that began the contest does so first.

use std::time::Duration;

use prost::Message as _;
use weft_api::RecordedChange;
use weft_protos::common::ConfigGroup;
use weft_types::Timestamp;

use super::record;

/// How often one change is made within [`PERIOD`].
const MAX_ROUNDS: u32 = 3;
/// The time from a change's first round after which it counts as new.
pub const PERIOD: Duration = Duration::from_secs(30 * 60);

/// The record after an update with this write set; `None` if the update must not be sent now.
pub fn next_round(
    last: Option<&RecordedChange>,
    mut writes: ConfigGroup,
    now: Timestamp,
) -> Option<RecordedChange> {
    clear_versions(&mut writes);
    let digest = record::digest(&writes.encode_to_vec());
    let is_recent = |last: &RecordedChange| {
        now.since(Timestamp::from_seconds(last.since)).is_some_and(|age| age < PERIOD)
    };
    match last.filter(|last| last.digest == digest && is_recent(last)) {
        Some(last) if last.count >= MAX_ROUNDS => None,
        Some(last) => Some(RecordedChange { digest, count: last.count + 1, since: last.since }),
        None => Some(RecordedChange { digest, count: 1, since: now.seconds() }),
    }
}

fn clear_versions(group: &mut ConfigGroup) {
    group.version = 0;
    group.values.values_mut().for_each(|value| value.version = 0);
    group.policies.values_mut().for_each(|policy| policy.version = 0);
    group.groups.values_mut().for_each(clear_versions);
}

#[cfg(test)]
mod tests {
    use weft_protos::common::ConfigValue;

    use super::*;

    #[test]
    fn one_change_is_made_three_times_in_a_period() {
        let mut last = None;
        let mut version = 0;
        let mut is_sent = |value: &'static str, seconds| {
            version += 1;
            let value = ConfigValue { version, value: value.into(), ..ConfigValue::default() };
            let writes =
                ConfigGroup { values: [("key".into(), value)].into(), ..Default::default() };
            let next = next_round(last.as_ref(), writes, Timestamp::from_seconds(seconds));
            next.map(|next| last = Some(next)).is_some()
        };
        assert_eq!(["a", "b", "a", "b", "a", "b", "a"].map(|value| is_sent(value, 0)), [true; 7]);
        let rounds = [1, 2, 3, 1799, 1800].map(|seconds| is_sent("a", seconds));
        assert_eq!(rounds, [true, true, false, false, true]);
    }
}
