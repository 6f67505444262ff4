//! Messages of a consenter that lies, to the others of a BFT channel in the middle of their work.

use std::collections::VecDeque;

use bytes::Bytes;
use weft_bft::testing::{Node, drawing, options, rotating, smart};
use weft_bft::{Options, ViewChanges};
use weft_engine::{Entry, Event, NodeId, Severity};

use crate::parts;

const CONSENTERS: NodeId = 4;
/// Messages that the honest ones exchange after an input. Their work takes fewer.
const MOST: usize = 400;

/// Inputs to begin with, by their first byte: a leader's votes, the beginning of a view, and what the
/// others send for both.
pub const SEEDS: &[(&str, u8)] = &[
    ("leader", 0),
    ("follower", 1),
    ("next-leader", 10 << 2 | 1),
    ("left-behind", 12 << 2 | 2),
    ("smart-next-leader", 1 << 6 | 10 << 2 | 1),
    ("smart-left-behind", 1 << 6 | 12 << 2 | 2),
    ("rotating", 2 << 6 | 1),
    ("drawn", 3 << 6),
    ("drawn-later", 3 << 6 | 10 << 2 | 1),
];

/// The first byte says who lies (two bits), how far the consenters are until then (four), and which
/// rules the channel has (two). A part is a message; its kind says who receives it (two bits), and
/// how many of the others' messages follow.
pub(crate) fn step(data: &[u8]) {
    let Some((first, rest)) = data.split_first() else { return };
    let mut run = Run::until(*first);
    let liar = run.liar;
    for (kind, message) in parts::split(rest) {
        let (to, message) = (NodeId::from(kind) % CONSENTERS + 1, Bytes::copy_from_slice(message));
        if to != liar {
            run.queue.push_front((liar, to, message));
        }
        (0..=kind >> 2).for_each(|_| run.advance());
    }
    (0..MOST).for_each(|_| run.advance());
    // A liar can make two blocks final by SmartBFT's rules.
    if rules(*first).view_changes == ViewChanges::Own {
        run.check();
    }
}

fn rules(first: u8) -> Options {
    [options, smart, rotating, drawing][usize::from(first >> 6)]()
}

/// The messages of an honest consenter, as an input: what a liar would send if it did not lie.
///
/// # Panics
/// If a message is longer than a part.
#[must_use]
pub fn honest(first: u8) -> Vec<u8> {
    let mut run = Run::until(first);
    let (liar, mut sent) = (run.liar, Vec::new());
    run.liar = 0;
    while sent.len() < 20 {
        if let Some((_, to, message)) = run.queue.front().filter(|(from, ..)| *from == liar) {
            sent.push((4 << 2 | (*to as u8 - 1), message.to_vec()));
        }
        run.advance();
    }
    parts::join(first, &sent)
}

/// Four consenters that decide blocks and replace their leader, and the messages on their way.
struct Run {
    nodes: Vec<Node>,
    queue: VecDeque<(NodeId, NodeId, Bytes)>,
    /// What happened when nothing was on its way.
    prompts: u64,
    liar: NodeId,
}

impl Run {
    fn until(first: u8) -> Self {
        let nodes = (1..=CONSENTERS).map(|node| Node::new(node, "genesis").expect("a consenter"));
        let nodes = nodes.map(|node| node.with(rules(first)));
        let mut run = Self { nodes: nodes.collect(), queue: VecDeque::new(), prompts: 0, liar: 0 };
        (0..first >> 2 & 15).for_each(|_| (0..3).for_each(|_| run.advance()));
        run.liar = NodeId::from(first) % CONSENTERS + 1;
        run.nodes.iter_mut().for_each(|node| node.liar = Some(run.liar));
        run
    }

    /// The next message arrives; without any, there is a batch, a suspicion, or time passes.
    fn advance(&mut self) {
        if let Some((from, to, message)) = self.queue.pop_front() {
            self.give(to, Event::Message { from, message });
            return;
        }
        self.prompts += 1;
        for to in 1..=CONSENTERS {
            let batch = vec![Bytes::from(format!("envelope {}", self.prompts))];
            let event = match self.prompts % 4 {
                1 | 3 => Event::Propose(Entry::normal(batch)),
                2 => Event::Suspected { term: self.prompts / 4 },
                _ => Event::Tick,
            };
            self.give(to, event);
        }
    }

    fn give(&mut self, to: NodeId, event: Event) {
        if to == self.liar {
            return;
        }
        let node = &mut self.nodes[to as usize - 1];
        if self.prompts.is_multiple_of(4) {
            node.now = node.now.plus(100);
        }
        match node.run(event) {
            Ok(sent) => {
                self.queue.extend(sent.into_iter().map(|(next, message)| (to, next, message)));
            }
            Err(error) => assert_ne!(error.severity(), Severity::Stop, "{error}"),
        }
    }

    /// Honest consenters have the same blocks.
    fn check(&self) {
        let honest = self.nodes.iter().zip(1..).filter(|(_, node)| *node != self.liar);
        let chains: Vec<Vec<&Entry>> =
            honest.map(|(node, _)| node.chain.iter().map(|d| &d.block.entry).collect()).collect();
        let longest = chains.iter().max_by_key(|chain| chain.len()).expect("honest consenters");
        assert!(chains.iter().all(|chain| longest.starts_with(chain)), "{chains:?}");
    }
}
