//! The consenters' votes: which groups of them can decide, and who leads.

use std::collections::BTreeMap;

use weft_engine::consenter_set::ConsenterSet;
use weft_engine::units::NodeId;

/// The consenters with their votes.
///
/// With `T` votes in total, up to `F = (T − 1) / 3` may belong to consenters that lie. A quorum has
/// `⌈(T + F + 1) / 2⌉` votes (SmartBFT: `internal/bft/util.go`, `computeQuorum`, where every
/// consenter has one). It follows that
///
/// * the consenters of any two quorums share more than `F` votes, so an honest one is in both;
/// * the honest consenters are a quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voters {
    /// Votes of each consenter: its weight.
    votes: BTreeMap<NodeId, u64>,
    faulty: u64,
    quorum: u64,
}

impl Voters {
    /// The voters of a consenter set.
    pub fn new(consenters: &ConsenterSet) -> Self {
        let votes: BTreeMap<NodeId, u64> = consenters.iter().map(|c| (c.id, c.weight)).collect();
        let total: u64 = votes.values().sum();
        let faulty = total.saturating_sub(1) / 3;
        // ⌈(T + F + 1) / 2⌉ without a sum that may not fit.
        let quorum = total - (total - faulty).saturating_sub(1) / 2;
        Self { votes, faulty, quorum }
    }

    /// The voters where votes are stakes: a quorum has more than two thirds of them. So up to `F`
    /// votes may belong to liars here, too, and both statements above hold.
    pub fn by_stake(consenters: &ConsenterSet) -> Self {
        let voters = Self::new(consenters);
        Self { quorum: voters.votes.values().sum::<u64>() - voters.faulty, ..voters }
    }

    /// The votes of each consenter, in the order of their ids.
    pub fn votes(&self) -> impl Iterator<Item = (NodeId, u64)> + Clone + '_ {
        self.votes.iter().map(|(id, votes)| (*id, *votes))
    }

    /// Whether the node is a consenter.
    pub fn contains(&self, node: NodeId) -> bool {
        self.votes.contains_key(&node)
    }

    /// The other consenters of `node`.
    pub fn others(&self, node: NodeId) -> Vec<NodeId> {
        self.votes.keys().copied().filter(|id| *id != node).collect()
    }

    /// The leader of a view: the consenters lead in the order of their ids (SmartBFT: `getLeaderID`
    /// without rotation).
    pub fn leader(&self, view: u64) -> Option<NodeId> {
        let turn = view.checked_rem(self.votes.len() as u64)?;
        self.votes.keys().nth(turn as usize).copied()
    }

    /// Whether these nodes, each named once, are a quorum.
    pub fn is_quorum(&self, nodes: impl IntoIterator<Item = NodeId>) -> bool {
        self.count(nodes) >= self.quorum
    }

    /// Whether one of these nodes, each named once, has to be honest.
    pub fn has_honest(&self, nodes: impl IntoIterator<Item = NodeId>) -> bool {
        self.count(nodes) > self.faulty
    }

    /// The highest number that a quorum has reached; 0 if there is none.
    pub fn reached_by_quorum(&self, numbers: &BTreeMap<NodeId, u64>) -> u64 {
        highest(numbers, |nodes| self.is_quorum(nodes))
    }

    /// The highest number that an honest consenter has reached for sure; 0 if there is none.
    pub fn reached_by_honest(&self, numbers: &BTreeMap<NodeId, u64>) -> u64 {
        highest(numbers, |nodes| self.has_honest(nodes))
    }

    /// Voters with a quorum that is too small, as a planted bug.
    #[cfg(feature = "sim")]
    pub fn weakened(self) -> Self {
        Self { quorum: self.quorum - 1, ..self }
    }

    fn count(&self, nodes: impl IntoIterator<Item = NodeId>) -> u64 {
        nodes.into_iter().filter_map(|node| self.votes.get(&node)).sum()
    }
}

/// The highest number that `enough` nodes have reached.
fn highest(numbers: &BTreeMap<NodeId, u64>, enough: impl Fn(Vec<NodeId>) -> bool) -> u64 {
    let reached = |least: u64| {
        let nodes = numbers.iter().filter(|(_, number)| **number >= least);
        enough(nodes.map(|(node, _)| *node).collect())
    };
    numbers.values().copied().filter(|number| reached(*number)).max().unwrap_or(0)
}

#[cfg(test)]
#[allow(clippy::expect_used)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use weft_engine::consenter_set::Consenter;

    fn voters(weights: &[u64]) -> Voters {
        Voters::new(&consenters(weights))
    }

    fn consenters(weights: &[u64]) -> ConsenterSet {
        let consenter = |(at, weight): (usize, &u64)| {
            let identity = Bytes::from(format!("consenter {at}"));
            Consenter { id: at as u64 + 1, weight: *weight, identity }
        };
        let consenters: Vec<_> = weights.iter().enumerate().map(consenter).collect();
        let next_id = consenters.len() as u64 + 1;
        ConsenterSet::new(consenters, next_id).expect("consenters")
    }

    /// The sizes of SmartBFT's `computeQuorum`.
    #[test]
    fn quorums_have_fabrics_sizes() {
        let sizes = [(1, 1, 0), (2, 2, 0), (3, 2, 0), (4, 3, 1), (5, 4, 1), (6, 4, 1), (7, 5, 2)];
        for (size, quorum, faulty) in sizes {
            let voters = voters(&vec![1; size]);
            assert_eq!((voters.quorum, voters.faulty), (quorum, faulty), "{size} consenters");
        }
    }

    #[test]
    fn quorums_share_an_honest_consenter() {
        let sets = [vec![1; 4], vec![1; 6], vec![1; 9], vec![5, 1, 1, 3], vec![2, 2, 3, 4, 1]];
        let by_stake = sets.iter().map(|weights| Voters::by_stake(&consenters(weights)));
        let by_number = sets.iter().map(|weights| voters(weights));
        for (weights, voters) in sets.iter().zip(by_number).chain(sets.iter().zip(by_stake)) {
            let subsets = 0..1_u32 << weights.len();
            let members =
                |set: u32| (1..=weights.len() as u64).filter(move |id| set >> (id - 1) & 1 == 1);
            let quorums: Vec<u32> =
                subsets.clone().filter(|set| voters.is_quorum(members(*set))).collect();
            for a in &quorums {
                assert!(quorums.iter().all(|b| voters.has_honest(members(a & b))));
            }
            let may_lie = |set: &u32| !voters.has_honest(members(*set));
            assert!(subsets.filter(may_lie).all(|set| voters.is_quorum(members(!set))));
        }
    }

    #[test]
    fn a_quorum_of_stake_is_more_than_two_thirds() {
        for (weights, quorum) in [([1; 6], 5), ([10; 6], 41), ([70, 1, 1, 1, 1, 1], 51)] {
            assert_eq!(Voters::by_stake(&consenters(&weights)).quorum, quorum, "{weights:?}");
        }
    }

    #[test]
    fn numbers_count_once_enough_nodes_reached_them() {
        let voters = voters(&[1; 4]);
        let numbers = BTreeMap::from([(1, 9), (2, 7), (3, 7), (4, 2), (77, 99)]);
        assert_eq!(voters.reached_by_honest(&numbers), 7);
        assert_eq!(voters.reached_by_quorum(&numbers), 7);
        let numbers = BTreeMap::from([(1, 9), (2, 7)]);
        assert_eq!(
            (voters.reached_by_honest(&numbers), voters.reached_by_quorum(&numbers)),
            (7, 0)
        );
    }

    #[test]
    fn consenters_lead_in_turn() {
        let voters = voters(&[1; 4]);
        let leaders: Vec<_> = (0..6).filter_map(|view| voters.leader(view)).collect();
        assert_eq!(leaders, [1, 2, 3, 4, 1, 2]);
    }
}
