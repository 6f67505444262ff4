//! Decides each node's state from its answer and from earlier surveys. Pure: the time is an input.

use std::collections::{HashMap, VecDeque};
use std::time::{Duration, Instant};

use crate::channel::{NodeKind, NodeState, NodeStatus};

/// A node is behind when it lacks a block that another one had this long ago.
const ASKED_LAG: Duration = Duration::from_secs(2);
/// The same for a height that gossip reports, which is some seconds old itself.
const GOSSIPED_LAG: Duration = Duration::from_secs(15);
/// A peer that has left gossip counts as down for this long, and then as removed.
const MISSED_FOR: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(super) struct History {
    /// The greatest height of each recent survey, oldest first.
    heights: VecDeque<(Instant, u64)>,
    /// Each node's last answer.
    answers: HashMap<(NodeKind, String), (Instant, NodeStatus)>,
}

impl History {
    /// Completes the statuses of one survey. They come as `Up`, `Down` or `Unknown`.
    pub(super) fn complete(&mut self, mut nodes: Vec<NodeStatus>, now: Instant) -> Vec<NodeStatus> {
        // Any peer can announce any height, so only those that were asked count.
        let asked = nodes.iter().filter(|node| node.is_asked);
        let greatest = asked.filter_map(|node| node.height).max().unwrap_or_default();
        nodes.extend(self.missed(&nodes, now));
        for node in &mut nodes {
            let key = (node.kind, node.name.clone());
            if node.answers() {
                self.answers.insert(key, (now, node.clone()));
                let lag = if node.is_asked { ASKED_LAG } else { GOSSIPED_LAG };
                if node
                    .height
                    .is_some_and(|height| height < self.height_before(now, lag).min(greatest))
                {
                    node.state = NodeState::Behind;
                }
            } else if let Some((_, last)) = self.answers.get(&key) {
                node.state = NodeState::Down;
                node.height = last.height;
            }
            if node.state != NodeState::Up {
                node.blocks_behind =
                    node.height.map_or(0, |height| greatest.saturating_sub(height));
            }
        }
        self.heights.push_back((now, greatest));
        while self.heights.get(1).is_some_and(|(at, _)| now - *at >= GOSSIPED_LAG) {
            self.heights.pop_front();
        }
        nodes.sort_by(|a, b| (a.kind, &a.msp_id, &a.name).cmp(&(b.kind, &b.msp_id, &b.name)));
        nodes
    }

    /// Forgets what gossip said of the peers that are asked from now on, under another name.
    pub(super) fn forget_gossiped(&mut self, is_asked_now: impl Fn(&NodeStatus) -> bool) {
        self.answers.retain(|_, (_, old)| old.is_asked || !is_asked_now(old));
    }

    /// The peers that gossip knew lately and knows no more.
    fn missed(&mut self, nodes: &[NodeStatus], now: Instant) -> Vec<NodeStatus> {
        let is_listed = |old: &NodeStatus| {
            nodes.iter().any(|node| node.kind == old.kind && node.name == old.name)
        };
        self.answers
            .retain(|_, (at, old)| is_listed(old) || (!old.is_asked && now - *at < MISSED_FOR));
        let missed = self.answers.values().filter(|(_, old)| !is_listed(old));
        let error = Some("no peer of the profile hears from it".to_owned());
        missed
            .map(|(_, old)| NodeStatus {
                state: NodeState::Down,
                error: error.clone(),
                ..old.clone()
            })
            .collect()
    }

    fn height_before(&self, now: Instant, lag: Duration) -> u64 {
        self.heights.iter().rev().find(|(at, _)| now - *at >= lag).map_or(0, |(_, height)| *height)
    }
}

#[cfg(test)]
mod tests {
    use NodeState::{Behind, Down, Unknown, Up};

    use super::*;

    fn peer(name: &str, state: NodeState, height: Option<u64>, is_asked: bool) -> NodeStatus {
        NodeStatus {
            name: name.to_owned(),
            kind: NodeKind::Peer,
            msp_id: String::new(),
            address: String::new(),
            state,
            height,
            blocks_behind: 0,
            is_leader: None,
            is_asked,
            is_denied: false,
            error: None,
            certificate: None,
        }
    }

    fn last_of(surveys: Vec<(u64, Vec<NodeStatus>)>) -> Vec<(NodeState, u64)> {
        let start = Instant::now();
        let mut history = History::default();
        let mut last = Vec::new();
        for (second, nodes) in surveys {
            last = history.complete(nodes, start + Duration::from_secs(second));
        }
        last.iter().map(|node| (node.state, node.blocks_behind)).collect()
    }

    #[test]
    fn a_peer_is_behind_only_when_it_stays_so() {
        let pair = |a, b| vec![peer("a", Up, Some(a), true), peer("b", Up, Some(b), true)];
        assert_eq!(last_of(vec![(0, pair(9, 7)), (2, pair(20, 18))]), [(Up, 0), (Up, 0)]);
        assert_eq!(last_of(vec![(0, pair(9, 7)), (2, pair(20, 7))]), [(Up, 0), (Behind, 13)]);
    }

    #[test]
    fn an_announced_height_puts_nobody_behind() {
        let pair = || vec![peer("a", Up, Some(5), true), peer("b", Up, Some(u64::MAX), false)];
        assert_eq!(last_of(vec![(0, pair()), (30, pair())]), [(Up, 0), (Up, 0)]);
    }

    #[test]
    fn a_peer_that_joins_the_profile_is_listed_once() {
        let (mut history, now) = (History::default(), Instant::now());
        history.complete(vec![peer("b:1", Up, Some(7), false), peer("c:1", Up, None, false)], now);
        history.forget_gossiped(|old| old.name == "b:1");
        let nodes = history.complete(vec![peer("b", Up, Some(7), true)], now);
        let listed: Vec<_> = nodes.iter().map(|node| (node.name.as_str(), node.state)).collect();
        assert_eq!(listed, [("b", Up), ("c:1", Down)]);
    }

    #[test]
    fn the_orderers_tell_the_height_while_no_peer_answers() {
        let height = |own: NodeState, of_orderers: &[u64]| {
            let orderer =
                |at: &u64| NodeStatus { kind: NodeKind::Orderer, ..peer("o", Up, Some(*at), true) };
            let nodes = of_orderers.iter().map(orderer).chain([peer("a", own, Some(5), true)]);
            crate::channel::Survey { nodes: nodes.collect(), ..Default::default() }
                .ledger_height("")
        };
        assert_eq!(height(Up, &[8]), Some(5));
        assert_eq!(height(Down, &[8]), Some(8));
        assert_eq!(height(Down, &[u64::MAX, 2, 8]), Some(8));
        assert_eq!(height(Down, &[u64::MAX, 8]), Some(8));
        assert_eq!(height(Down, &[]), None);
    }

    #[test]
    fn a_node_that_has_answered_before_is_down_until_it_is_forgotten() {
        let own = || peer("a", Up, Some(9), true);
        let both = || vec![own(), peer("b", Up, Some(7), false)];
        assert_eq!(last_of(vec![(0, both()), (5, vec![own()])]), [(Up, 0), (Down, 2)]);
        assert_eq!(last_of(vec![(0, both()), (601, vec![own()])]), [(Up, 0)]);
        let silent = || vec![peer("a", Unknown, None, true)];
        assert_eq!(last_of(vec![(0, silent())]), [(Unknown, 0)]);
        assert_eq!(last_of(vec![(0, vec![own()]), (2, silent())]), [(Down, 0)]);
    }
}
