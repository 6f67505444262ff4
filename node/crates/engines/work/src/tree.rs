//! The mined blocks that a node knows.
//!
//! ```text
//!     trail            root          above the root
//!  h ─ h ─ h ─ h ─── delivered ─┬─ b ─ b ─ b ─ tip
//!  headers only      last       └─ b ─ b
//! ```

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use weft_engine::leaderless::Batch;
use weft_engine::{LogWrite, ReadKind};

use crate::block::{Block, BlockError};
use crate::hash::Hash;
use crate::header::Header;
use crate::link::Link;
use crate::options::{Bug, Options};
use crate::store;

/// The most headers below the root. They show how deep a fork is.
pub(crate) const TRAIL: usize = 1024;

/// A tree of valid blocks, and the writes that make the store equal to it.
pub(crate) struct Tree {
    options: Options,
    read: ReadKind,
    trail: VecDeque<Header>,
    root: Link,
    above: BTreeMap<Hash, Link>,
    /// The heaviest branch above the root, oldest first.
    best: Vec<Hash>,
    writes: Vec<LogWrite>,
}

impl Tree {
    /// The tree of those blocks that are connected with `root`. The others are deleted.
    pub fn new(
        root: Link,
        mut blocks: BTreeMap<Hash, Block>,
        options: Options,
        read: ReadKind,
    ) -> Self {
        blocks.remove(&root.hash);
        let (mut trail, mut below) = (VecDeque::new(), root.block.header.previous);
        while let Some(block) = (trail.len() < TRAIL).then(|| blocks.remove(&below)).flatten() {
            below = block.header.previous;
            trail.push_front(block.header);
        }
        let kept = trail.iter().copied().chain(root.header());
        let writes = kept.map(|header| store::put(&Block::bare(header))).collect();
        let mut parents = vec![root.clone()];
        let (above, best) = (BTreeMap::new(), Vec::new());
        let mut tree = Self { options, read, trail, root, above, best, writes };
        while let Some(parent) = parents.pop() {
            let children = blocks.values().filter(|block| block.header.previous == parent.hash);
            parents.extend(children.filter_map(|child| {
                let link = parent.follow(child.clone(), &options, read).ok()?;
                tree.attach(link.clone());
                Some(link)
            }));
        }
        let unused = blocks.keys().filter(|hash| !tree.above.contains_key(hash));
        tree.writes.extend(unused.map(store::delete));
        tree
    }

    /// The tree for a ledger that went on to `root` without this one, on a chain with these headers.
    pub fn replant(&mut self, root: Link, headers: &[Header]) {
        let bare = headers.iter().chain(&self.trail).copied().chain(self.root.header());
        let blocks =
            bare.map(Block::bare).chain(self.above.values().map(|link| link.block.clone()));
        let blocks = blocks.map(|block| (block.header.hash(), block)).collect();
        let mut next = Self::new(root, blocks, self.options, self.read);
        next.writes.splice(..0, self.take_writes());
        *self = next;
    }

    pub fn root(&self) -> &Link {
        &self.root
    }

    pub fn tip(&self) -> &Link {
        self.best.last().and_then(|tip| self.above.get(tip)).unwrap_or(&self.root)
    }

    pub fn get(&self, hash: &Hash) -> Option<&Link> {
        self.above.get(hash).or((*hash == self.root.hash).then_some(&self.root))
    }

    /// Whether a block is the root, or on the heaviest branch above it.
    pub fn is_best(&self, hash: &Hash) -> bool {
        *hash == self.root.hash || self.best.contains(hash)
    }

    fn best(&self) -> impl DoubleEndedIterator<Item = &Link> {
        self.best.iter().filter_map(|hash| self.above.get(hash))
    }

    /// The headers of the heaviest chain as far as they are remembered, oldest first.
    pub fn headers(&self) -> Vec<Header> {
        let links = std::iter::once(&self.root).chain(self.best());
        self.trail.iter().copied().chain(links.filter_map(Link::header)).collect()
    }

    /// The root and all blocks above it.
    pub fn locator(&self) -> Vec<Hash> {
        self.above.keys().copied().chain([self.root.hash]).collect()
    }

    /// The blocks of the heaviest branch that follow the last one in another node's locator.
    pub fn after(&self, locator: &[Hash]) -> impl Iterator<Item = &Block> {
        let known: BTreeSet<&Hash> = locator.iter().collect();
        let last = self.best.iter().rposition(|hash| known.contains(hash));
        let shared = last.map(|at| at + 1).or(known.contains(&self.root.hash).then_some(0));
        self.best().skip(shared.unwrap_or(usize::MAX)).map(|link| &link.block)
    }

    /// Validates the new ones among blocks that follow each other; none if their parent is missing.
    pub fn check(&self, blocks: Vec<Block>) -> Result<Vec<Link>, BlockError> {
        let mut links: Vec<Link> = Vec::new();
        for block in blocks.into_iter().skip_while(|block| self.get(&block.header.hash()).is_some())
        {
            if let Some(parent) = links.last().or_else(|| self.get(&block.header.previous)) {
                links.push(parent.follow(block, &self.options, self.read)?);
            }
        }
        Ok(links)
    }

    /// Adds a checked block, if its parent is still there. Returns the batches of each block that
    /// left the heaviest branch for it.
    pub fn add(&mut self, link: Link) -> Vec<Vec<Batch>> {
        if self.get(&link.block.header.previous).is_none() || self.get(&link.hash).is_some() {
            return Vec::new();
        }
        self.writes.push(store::put(&link.block));
        let hash = link.hash;
        let left = self.attach(link);
        let batches = left.iter().filter_map(|hash| Some(self.get(hash)?.block.batches.clone()));
        let batches = batches.collect();
        self.make_room(hash);
        batches
    }

    /// Of two equally heavy branches the first stays the best.
    fn attach(&mut self, link: Link) -> Vec<Hash> {
        let heavier = match self.options.has(Bug::LongestChain) {
            false => link.work > self.tip().work,
            true => link.height > self.tip().height,
        };
        let hash = link.hash;
        self.above.insert(hash, link);
        if !heavier {
            return Vec::new();
        }
        let branch = self.branch(hash);
        let before = std::mem::replace(&mut self.best, branch);
        let shared = before.iter().zip(&self.best).take_while(|(old, new)| old == new).count();
        before[shared..].to_vec()
    }

    /// The blocks above the root that lead to this one, oldest first.
    fn branch(&self, end: Hash) -> Vec<Hash> {
        let parent = |link: &&Link| self.above.get(&link.block.header.previous);
        let links = std::iter::successors(self.above.get(&end), parent);
        let mut branch: Vec<Hash> = links.map(|link| link.hash).collect();
        branch.reverse();
        branch
    }

    /// Forgets the end of the lightest branch if the tree is full. That of `newest` may still grow.
    fn make_room(&mut self, newest: Hash) {
        if self.above.len() <= self.options.max_blocks() {
            return;
        }
        let parents = self.above.values().map(|link| link.block.header.previous);
        let needed: BTreeSet<Hash> = parents.chain([self.tip().hash, newest]).collect();
        let ends = self.above.values().filter(|link| !needed.contains(&link.hash));
        let fallback = Some(newest).filter(|hash| !self.is_best(hash));
        if let Some(hash) = ends.min_by_key(|link| link.work).map(|link| link.hash).or(fallback) {
            self.above.remove(&hash);
            self.writes.push(store::delete(&hash));
        }
    }

    /// The oldest block with batches above the root, if it lies deep enough.
    pub fn confirmed(&self) -> Option<&Link> {
        let depth =
            if self.options.has(Bug::EarlyDelivery) { 1 } else { self.options.confirmations };
        let first = self.best().find(|link| link.entry.is_some())?;
        (self.tip().height - first.height >= u64::from(depth)).then_some(first)
    }

    /// Makes a block of the heaviest branch the root. Returns the number of blocks that are orphaned
    /// for good by that.
    pub fn advance(&mut self, to: Hash) -> u64 {
        let count = self.best.iter().position(|hash| *hash == to).map_or(0, |at| at + 1);
        for link in self.best.drain(..count).filter_map(|hash| self.above.remove(&hash)) {
            self.writes.push(store::put(&Block::bare(link.block.header)));
            self.trail.extend(std::mem::replace(&mut self.root, link).header());
        }
        let old = self.trail.drain(..self.trail.len().saturating_sub(TRAIL));
        self.writes.extend(old.map(|header| store::delete(&header.hash())));
        let is_cut_off = |hash: &&Hash| {
            let first = self.branch(**hash).first().and_then(|first| self.above.get(first));
            first.is_none_or(|first| first.block.header.previous != self.root.hash)
        };
        let aside = self.above.keys().filter(|hash| !self.is_best(hash));
        let orphans: Vec<Hash> = aside.filter(is_cut_off).copied().collect();
        for hash in &orphans {
            self.above.remove(hash);
            self.writes.push(store::delete(hash));
        }
        orphans.len() as u64
    }

    pub fn take_writes(&mut self) -> Vec<LogWrite> {
        std::mem::take(&mut self.writes)
    }
}
