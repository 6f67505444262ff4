//! What a new view has to begin with.
//!
//! The rule is that of PBFT with authenticated channels instead of signed votes (Castro and Liskov,
//! "Practical Byzantine Fault Tolerance and Proactive Recovery", 2002, section 4.4). Let `L` be the
//! last sequence in a quorum's reports. The block of `L + 1` has to be `B` if a report says that it
//! was prepared in view `v`, and
//!
//! * **A1** a quorum does not contradict: none of them prepared another block in `v` or any block
//!   in a later view;
//! * **A2** more than `F` votes adopted `B` in `v` or later, so an honest consenter did.
//!
//! Otherwise the leader is free to propose, if
//!
//! * **B** a quorum prepared nothing.
//!
//! If neither holds, further reports are needed; those of all honest consenters are enough. The
//! text of [`bft`](super) says why.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::message::{InFlight, Report, identity};
use super::voters::Voters;
use weft_engine::proposal::Proposal;
use weft_engine::units::{Index, NodeId};

/// What a quorum's reports permit for the next block.
#[derive(Clone, Debug, PartialEq)]
pub enum Conclusion {
    /// No block was decided in an earlier view, and none will be.
    Free,
    /// This block may have been decided, and no other.
    Bound {
        /// The block as it was proposed in an earlier view.
        proposal: Arc<Proposal>,
        /// The consenter that reported it. A liar may have altered the data behind the header.
        reporter: NodeId,
    },
}

/// Applies the rule to the reports of different consenters, whose last sequence is `last`. `None`
/// if they are not enough.
pub fn conclude(
    reports: &BTreeMap<NodeId, Arc<Report>>,
    last: Index,
    voters: &Voters,
) -> Option<Conclusion> {
    // Who has not reached `last` can have promised nothing about the block after it.
    let prepared = |report: &'_ Report| {
        let in_flight = report.in_flight.as_ref().filter(|in_flight| in_flight.prepared);
        in_flight.filter(|_| report.sequence == last).cloned()
    };
    let claims: Vec<(NodeId, Option<InFlight>)> =
        reports.iter().map(|(node, report)| (*node, prepared(report))).collect();
    let mut candidates: Vec<(NodeId, &InFlight)> =
        claims.iter().filter_map(|(node, claim)| Some((*node, claim.as_ref()?))).collect();
    candidates.sort_by_key(|(_, candidate)| std::cmp::Reverse(candidate.view));
    let bound = candidates.into_iter().find(|(_, candidate)| {
        let agree = claims.iter().filter(|(_, claim)| !contradicts(claim.as_ref(), candidate));
        let adopted = reports.iter().filter(|(_, report)| {
            let view = report.adopted.get(&identity(&candidate.proposal));
            report.sequence == last && view.is_some_and(|view| *view >= candidate.view)
        });
        voters.is_quorum(agree.map(|(node, _)| *node))
            && voters.has_honest(adopted.map(|(node, _)| *node))
    });
    if let Some((reporter, candidate)) = bound {
        return Some(Conclusion::Bound { proposal: Arc::clone(&candidate.proposal), reporter });
    }
    let nothing = claims.iter().filter(|(_, claim)| claim.is_none());
    voters.is_quorum(nothing.map(|(node, _)| *node)).then_some(Conclusion::Free)
}

fn contradicts(claim: Option<&InFlight>, candidate: &InFlight) -> bool {
    claim.is_some_and(|claim| {
        let other = identity(&claim.proposal) != identity(&candidate.proposal);
        claim.view > candidate.view || (claim.view == candidate.view && other)
    })
}

#[cfg(test)]
#[allow(clippy::expect_used)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use weft_engine::consenter_set::ConsenterSet;
    use weft_engine::proposal::Decision;

    fn proposal(header: &'static str) -> Proposal {
        Proposal {
            header: Bytes::from_static(header.as_bytes()),
            payload: Bytes::new(),
            metadata: Bytes::new(),
            config_sequence: 0,
            digest: String::new(),
        }
    }

    /// `A@3` was adopted in view 3, `A!3` was prepared there. The last one is in flight.
    fn report(last: Index, blocks: &'static str) -> Report {
        let mut report = Report {
            next_view: 9,
            last: Decision { proposal: proposal(""), signatures: Vec::new() },
            sequence: last,
            in_flight: None,
            adopted: BTreeMap::new(),
        };
        for block in blocks.split_whitespace() {
            let (header, view) = block.split_once(['@', '!']).expect("a block and a view");
            let view = view.parse().expect("a view");
            let (proposal, prepared) = (Arc::new(proposal(header)), block.contains('!'));
            report.adopted.insert(proposal.header.clone(), view);
            report.in_flight = Some(InFlight { proposal, view, prepared });
        }
        report
    }

    /// Consenter 1 reports the first, and so on; `expected` is `-`, `free` or the bound block.
    #[track_caller]
    fn check(size: u64, reports: &[&'static str], expected: &str) {
        let identities: Vec<Bytes> = (1..=size).map(|id| Bytes::from(format!("{id}"))).collect();
        let voters = Voters::new(&ConsenterSet::genesis(&identities).expect("consenters"));
        let reports = reports.iter().enumerate().filter(|(_, blocks)| **blocks != "silent");
        let reports = reports.map(|(at, blocks)| match blocks.strip_prefix("behind") {
            Some(blocks) => (at as u64 + 1, report(4, blocks).into()),
            None => (at as u64 + 1, report(5, blocks).into()),
        });
        let found = match conclude(&reports.collect(), 5, &voters) {
            None => "-".to_owned(),
            Some(Conclusion::Free) => "free".to_owned(),
            Some(Conclusion::Bound { proposal, .. }) => {
                String::from_utf8_lossy(&proposal.header).into_owned()
            }
        };
        assert_eq!(found, expected);
    }

    #[test]
    fn nothing_was_prepared() {
        check(4, &["", "", "", "silent"], "free");
        check(4, &["A@1", "A@1", "", "silent"], "free");
        check(4, &["", "", "silent", "silent"], "-");
        // The fourth could not have decided with its own vote alone.
        check(4, &["A!1", "", "", ""], "free");
    }

    #[test]
    fn a_block_may_have_been_decided() {
        check(4, &["A!1", "A@1", "", "silent"], "A");
        check(4, &["A!1", "A!1", "A!1", "silent"], "A");
        // Who lacks the block before cannot contradict.
        check(4, &["A!1", "A@1", "behind B!1", "silent"], "A");
        check(7, &["A!1", "A!1", "A@1", "", "", "silent", "silent"], "A");
    }

    /// One report is not enough: its sender may lie.
    #[test]
    fn a_block_that_only_one_knows() {
        check(4, &["A!1", "", "", "silent"], "-");
        check(4, &["A!1", "", "", ""], "free");
        check(7, &["A!1", "A@1", "", "", "", "silent", "silent"], "-");
    }

    #[test]
    fn the_later_view_counts() {
        check(4, &["A!1 B!2", "B@2", "A!1", "silent"], "B");
        check(4, &["B!2", "A!1 B!2", "A!1", "A!1"], "B");
        // A liar names a later view, in which no honest node adopted its block.
        check(4, &["A!1", "A!1", "A@1", "B!8"], "A");
    }

    /// Node 1 prepared A, which was given up in view 2; B was never prepared. Without the list of
    /// what node 2 adopted, nothing could be concluded while node 4 is silent.
    #[test]
    fn a_block_that_was_given_up_does_not_block_the_channel() {
        check(4, &["A!1", "A@1 B@2", "", "silent"], "A");
    }
}
