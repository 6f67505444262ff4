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

/// How often one change is made in a row.
const MAX_ROUNDS: u32 = 3;
/// A change that has stood this long has won, so its next round is the first of a new contest.
const SETTLED: Duration = Duration::from_secs(60);
/// How long an owner gives way.
pub const PAUSE: Duration = Duration::from_secs(30 * 60);

/// The record after an update with this write set; `None` if the update must not be sent now.
pub fn next_round(
    last: Option<&RecordedChange>,
    mut writes: ConfigGroup,
    now: Timestamp,
) -> Option<RecordedChange> {
    clear_versions(&mut writes);
    let digest = record::digest(&writes.encode_to_vec());
    let same = last.filter(|last| last.digest == digest);
    let rounds = same.map_or(0, |last| last.count);
    let age = same.and_then(|last| now.since(Timestamp::from_seconds(last.at)));
    let count = match age {
        Some(age) if rounds >= MAX_ROUNDS && age < PAUSE => return None,
        Some(age) if age < SETTLED => rounds + 1,
        _ => 1,
    };
    Some(RecordedChange { digest, count, at: now.seconds() })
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
    fn one_change_is_made_three_times_in_quick_succession() {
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
        let rounds = [60, 61, 62, 63, 1861, 1862].map(|seconds| is_sent("a", seconds));
        assert_eq!(rounds, [true, true, true, false, false, true]);
    }
}
