//! Which nodes of a group take their new template now. Pure.
//!
//! New nodes start together. A node that runs changes alone, when every other one serves and has
//! caught up. The leader changes last: it hands its leadership over when it stops, so that the group
//! never elects twice. A node that serves nothing loses nothing by a new template, which may repair
//! it: it never waits. An unready node that still serves a channel has the first turn.

use k8s_openapi::api::apps::v1::StatefulSet;
use kube::ResourceExt;

use crate::names::annotation;

/// A StatefulSet that may be written only in its node's turn.
#[derive(Clone, Debug)]
pub struct ByTurn(StatefulSet);

impl ByTurn {
    /// Keeps the object until its node's turn.
    pub fn new(set: StatefulSet) -> ByTurn {
        ByTurn(set)
    }

    /// The object, if it is the node's turn.
    pub fn due(&self, rollout: &Rollout) -> Option<&StatefulSet> {
        rollout.apply.contains(&self.0.name_any()).then_some(&self.0)
    }

    /// Whether another StatefulSet has the same pod template.
    pub fn has_template_of(&self, other: &StatefulSet) -> bool {
        let hash = |set: &StatefulSet| set.annotations().get(annotation::TEMPLATE_HASH).cloned();
        hash(&self.0) == hash(other)
    }
}

/// A node as it is, compared with what it should be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeState {
    /// Its name.
    pub name: String,
    /// Whether it exists, and with which template.
    pub template: Template,
    /// Whether it serves, and has no fault of its own.
    pub ready: bool,
    /// Whether it is unready, and still serves some channel.
    pub serves_partly: bool,
    /// Whether it has the blocks that the others report.
    pub caught_up: bool,
    /// Whether it leads a channel.
    pub leads: bool,
    /// Why it must not stop now.
    pub held: Option<String>,
}

/// A node's pod template, compared with the one that it should have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Template {
    /// The node does not exist yet.
    Missing,
    /// The node has no pod, on purpose.
    Asleep,
    /// They are the same.
    Current,
    /// They differ.
    Outdated,
}

/// Which nodes change now.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rollout {
    /// Nodes that get their template now.
    pub apply: Vec<String>,
    /// Nodes that wait for their turn.
    pub waiting: Vec<String>,
    /// What they wait for.
    pub because: Option<String>,
}

impl Rollout {
    /// Whether it stops this node while the node serves. That is true of one node at most.
    pub fn stops(&self, node: &NodeState) -> bool {
        !is_free(node) && self.apply.contains(&node.name)
    }
}

fn is_free(node: &NodeState) -> bool {
    node.template != Template::Outdated || !(node.ready || node.serves_partly)
}

/// Decides which nodes change now.
pub fn decide(nodes: &[NodeState]) -> Rollout {
    let (free, rest): (Vec<&NodeState>, Vec<&NodeState>) =
        nodes.iter().partition(|node| is_free(node));
    let mut rollout = Rollout::default();
    rollout.apply.extend(free.iter().map(|node| node.name.clone()));
    let Some(next) = rest.iter().min_by_key(|node| (node.ready, node.leads)) else {
        return rollout;
    };
    // Two such nodes would wait for each other, although the template may repair both.
    let is_alike = |node: &NodeState| node.serves_partly && next.serves_partly;
    let mut others = nodes.iter().filter(|node| node.name != next.name && !is_alike(node));
    let hindrance = |node: &NodeState| Some(format!("{} {}", node.name, hindrance(node)?));
    let hindrance = others.find_map(hindrance).or_else(|| next.held.clone());
    if hindrance.is_none() {
        rollout.apply.push(next.name.clone());
    }
    rollout.because = hindrance;
    let waits = |node: &&&NodeState| !rollout.apply.contains(&node.name);
    rollout.waiting = rest.iter().filter(waits).map(|node| node.name.clone()).collect();
    rollout
}

fn hindrance(node: &NodeState) -> Option<&'static str> {
    match (node.ready, node.caught_up) {
        (false, _) => Some("does not serve yet"),
        (_, false) => Some("has not caught up yet"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `a!` outdated, `a-` not ready, `a~` behind, `a*` leads, `a?` missing, `a=` held, `a%` serves partly.
    fn node(text: &str) -> NodeState {
        let has = |mark: char| text.contains(mark);
        NodeState {
            name: text.chars().filter(|c| c.is_alphanumeric()).collect(),
            template: match (has('?'), has('!')) {
                (true, _) => Template::Missing,
                (_, true) => Template::Outdated,
                _ => Template::Current,
            },
            ready: !has('-') && !has('?') && !has('%'),
            serves_partly: has('%'),
            caught_up: !has('~'),
            leads: has('*'),
            held: has('=').then(|| "quorum".to_owned()),
        }
    }

    #[track_caller]
    fn check(nodes: &str, apply: &str, waiting: &str) {
        let nodes: Vec<NodeState> = nodes.split(' ').map(node).collect();
        let rollout = decide(&nodes);
        assert_eq!(rollout.apply.join(" "), apply);
        assert_eq!(rollout.waiting.join(" "), waiting);
    }

    #[test]
    fn new_nodes_start_together() {
        check("a? b? c?", "a b c", "");
        check("a b c?", "a b c", "");
    }

    #[test]
    fn a_change_goes_one_node_at_a_time_and_the_leader_is_last() {
        check("a!* b! c!", "b", "a c");
        check("a!* b- c!", "b", "a c");
        check("a!* b c!", "b c", "a");
        check("a!* b c", "b c a", "");
    }

    #[test]
    fn only_the_serving_node_whose_turn_it_is_counts_as_stopped() {
        let stopped = |nodes: [&str; 3]| {
            let nodes = nodes.map(node);
            nodes.each_ref().map(|node| decide(&nodes).stops(node))
        };
        assert_eq!(stopped(["a", "b!*", "c!"]), [false, false, true]);
        assert_eq!(stopped(["a?", "b!-", "c!"]), [false; 3]);
    }

    #[test]
    fn a_node_behind_or_down_holds_the_others_back() {
        check("a!* b~ c!", "b", "a c");
        check("a! b? c", "b c", "a");
        check("a!= b c", "b c", "a");
    }

    #[test]
    fn unready_nodes_that_still_serve_a_channel_take_turns() {
        check("a!% b!% c!%", "a", "b c");
        check("a! b!% c!", "b", "a c");
        check("a- b!% c!%", "a", "b c");
        check("a% b!% c!%", "a b", "c");
        check("a% b! c!", "a", "b c");
        check("a b!%= c", "a c", "b");
    }

    #[test]
    fn nodes_that_do_not_serve_are_mended_first() {
        check("a! b!- c!", "b", "a c");
        check("a!- b!- c", "a b c", "");
        check("a!- b!- c!-", "a b c", "");
    }
}
