//! The decisions of a manifest's channels. Commands add them to the recorded manifest alone, so a
//! manifest that is brought up later must not drop them.

use weft_api::DecisionSpec;
use weft_model::manifest::Manifest;

/// The most decisions that a Channel may have.
const MAX_DECISIONS: usize = 100;

/// Adds the latest decision.
pub(crate) fn append(decisions: &mut Vec<DecisionSpec>, decision: DecisionSpec) {
    decisions.push(decision);
    drop_oldest(decisions);
}

/// Adds to each channel of `manifest` the recorded decisions that it lacks.
pub(crate) fn keep_recorded(manifest: &mut Manifest, recorded: &Manifest) {
    for channel in &mut manifest.channels {
        if let Some(earlier) = recorded.channels.iter().find(|known| known.name == channel.name) {
            channel.spec.decisions = merged(&earlier.spec.decisions, &channel.spec.decisions);
        }
    }
}

/// Both lists, each in its order. A `given` decision that precedes a recorded one is no new one: it was
/// dropped as the oldest, and must not come back as the latest.
fn merged(recorded: &[DecisionSpec], given: &[DecisionSpec]) -> Vec<DecisionSpec> {
    let mut all = Vec::new();
    let mut unrecorded = Vec::new();
    let mut rest = recorded;
    for decision in given {
        let Some(position) = rest.iter().position(|known| known == decision) else {
            unrecorded.push(decision.clone());
            continue;
        };
        let (passed, later) = rest.split_at(position + 1);
        all.append(&mut unrecorded);
        all.extend_from_slice(passed);
        rest = later;
    }
    all.extend_from_slice(rest);
    all.append(&mut unrecorded);
    drop_oldest(&mut all);
    all
}

fn drop_oldest(decisions: &mut Vec<DecisionSpec>) {
    let surplus = decisions.len().saturating_sub(MAX_DECISIONS);
    decisions.drain(..surplus);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(ids: impl IntoIterator<Item = u32>) -> Vec<DecisionSpec> {
        let approval =
            |id: u32| DecisionSpec { approve: Some(id.to_string()), ..DecisionSpec::default() };
        ids.into_iter().map(approval).collect()
    }

    #[test]
    fn recorded_decisions_stay_in_their_order_and_new_ones_follow() {
        assert_eq!(merged(&list([1, 2, 3]), &[]), list([1, 2, 3]));
        assert_eq!(merged(&list([1, 2, 3]), &list([2, 4])), list([1, 2, 3, 4]));
        assert_eq!(merged(&list([1, 2, 1]), &list([1, 2, 1])), list([1, 2, 1]));
        assert_eq!(merged(&list([1, 2]), &list([1, 2, 1])), list([1, 2, 1]), "it is decided again");
    }

    #[test]
    fn the_oldest_go_beyond_the_limit_and_do_not_return() {
        let mut recorded = list(0..100);
        append(&mut recorded, list([100]).remove(0));
        assert_eq!(recorded, list(1..101));
        assert_eq!(merged(&recorded, &list(0..100)), recorded);
        assert_eq!(merged(&recorded, &list([101])), list(2..102));
    }
}
