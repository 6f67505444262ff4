//! Huffman codes for DEFLATE. Equal counts leave a choice, which is made as in zlib: by the depth of
//! subtrees, and then by the accidents of a binary heap.

/// The words of a canonical code (RFC 1951, 3.2.2), reversed for writing.
pub(super) struct Code {
    words: Vec<(usize, u32)>,
}

impl Code {
    pub(super) fn new(lengths: &[u8]) -> Self {
        let mut words = vec![(0, 0); lengths.len()];
        let mut next = 0_usize;
        for width in 1..=15 {
            next <<= 1;
            for (word, _) in words.iter_mut().zip(lengths).filter(|(_, l)| u32::from(**l) == width)
            {
                *word = (next.reverse_bits() >> (usize::BITS - width), width);
                next += 1;
            }
        }
        Self { words }
    }

    /// A symbol's bits and their number.
    pub(super) fn word(&self, symbol: usize) -> (usize, u32) {
        self.words.get(symbol).copied().unwrap_or_default()
    }
}

/// A symbol, or two subtrees.
#[derive(Clone, Copy)]
struct Node {
    count: usize,
    depth: usize,
    parent: Option<usize>,
}

/// The length of each symbol's word, at most `longest`, up to the last symbol that has one.
pub(super) fn code_lengths(counts: &[usize], longest: u8) -> Vec<u8> {
    let leaf = |count: &usize| Node { count: *count, depth: 0, parent: None };
    let mut nodes: Vec<Node> = counts.iter().map(leaf).collect();
    let mut used: Vec<usize> = (0..counts.len()).filter(|symbol| counts[*symbol] > 0).collect();
    // A code needs two words.
    while used.len() < 2 {
        let next = used.iter().max().map_or(0, |last| last + 1);
        let added = if next <= 2 { next } else { 0 };
        nodes[added].count = 1;
        used.push(added);
    }
    let symbols = used.iter().max().map_or(0, |last| last + 1);
    let rarest_first = join(&mut nodes, used);

    let mut lengths = vec![0_u8; nodes.len()];
    let mut with_length = [0_usize; 16];
    let mut too_deep = 0_usize;
    for node in rarest_first.iter().rev().copied() {
        let length = nodes[node].parent.map_or(0, |parent| lengths[parent] + 1);
        too_deep += usize::from(length > longest);
        lengths[node] = length.min(longest);
        with_length[usize::from(lengths[node])] += usize::from(node < symbols);
    }
    if too_deep > 0 {
        // Each round moves one word down a level, and gives it an overlong word as its sibling.
        let last = usize::from(longest);
        for _ in 0..too_deep.div_ceil(2) {
            let Some(level) = (1..last).rfind(|level| with_length[*level] > 0) else { break };
            with_length[level] -= 1;
            with_length[level + 1] += 2;
            with_length[last] = with_length[last].saturating_sub(1);
        }
        let longest_first = (1..=longest)
            .rev()
            .flat_map(|length| std::iter::repeat_n(length, with_length[usize::from(length)]));
        let leaves = rarest_first.iter().filter(|node| **node < symbols);
        leaves.zip(longest_first).for_each(|(leaf, length)| lengths[*leaf] = length);
    }
    lengths.truncate(symbols);
    lengths
}

/// Joins the two rarest subtrees until one is left. Returns all nodes in the order of their use.
fn join(nodes: &mut Vec<Node>, mut heap: Vec<usize>) -> Vec<usize> {
    for start in (0..heap.len() / 2).rev() {
        sink(&mut heap, start, nodes);
    }
    let mut order = Vec::new();
    while heap.len() > 1 {
        let rarest = heap.swap_remove(0);
        sink(&mut heap, 0, nodes);
        let second = heap[0];
        let parent = nodes.len();
        nodes.push(Node {
            count: nodes[rarest].count + nodes[second].count,
            depth: nodes[rarest].depth.max(nodes[second].depth) + 1,
            parent: None,
        });
        for child in [rarest, second] {
            nodes[child].parent = Some(parent);
            order.push(child);
        }
        heap[0] = parent;
        sink(&mut heap, 0, nodes);
    }
    order.extend(heap);
    order
}

fn sink(heap: &mut [usize], mut at: usize, nodes: &[Node]) {
    let weight = |node: usize| (nodes[node].count, nodes[node].depth);
    while 2 * at + 1 < heap.len() {
        let left = 2 * at + 1;
        let takes_right =
            heap.get(left + 1).is_some_and(|right| weight(*right) <= weight(heap[left]));
        let child = left + usize::from(takes_right);
        if weight(heap[at]) <= weight(heap[child]) {
            break;
        }
        heap.swap(at, child);
        at = child;
    }
}
