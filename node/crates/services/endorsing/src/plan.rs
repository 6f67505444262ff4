//! The choice of endorsers to call next. Pure: answers are inputs.
//!
//! A layout requires a number of endorsements from each of some groups; a peer can belong to several
//! groups but counts once. The plan tries the layouts in order. For one layout it assigns peers to all
//! places, first those that have endorsed or are being called, and calls the missing ones together.
//! When a peer fails, another one takes its place; when there is none, the next layout is tried.
//! Endorsements count for all layouts.
//!
//! A late peer may still answer, but any other one is preferred, of the same layout or of a later one.
//! When there is none, the plan waits for the late peer.

use std::collections::BTreeMap;

/// The index of a peer in the plan's list.
pub type PeerIndex = usize;

/// The caller's next step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Call these too, and wait for any answer.
    Ask(Vec<PeerIndex>),
    /// The endorsements of these are enough.
    Done(Vec<PeerIndex>),
    /// The peers that are left cannot satisfy any layout.
    Exhausted,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum PeerStatus {
    Endorsed,
    Asked,
    Untried,
    Late,
    Failed,
}

/// A plan.
#[derive(Debug, Clone)]
pub struct Plan {
    groups: Vec<Vec<PeerIndex>>,
    layouts: Vec<BTreeMap<usize, usize>>,
    peers: Vec<PeerStatus>,
}

impl Plan {
    /// A plan over `peers` peers. Each group lists its peers, preferred ones first; each layout maps
    /// groups to the number of endorsements required, preferred layouts first.
    #[must_use]
    pub fn new(
        peers: usize,
        groups: Vec<Vec<PeerIndex>>,
        layouts: Vec<BTreeMap<usize, usize>>,
    ) -> Self {
        Self { groups, layouts, peers: vec![PeerStatus::Untried; peers] }
    }

    /// A peer has endorsed.
    pub fn endorsed(&mut self, peer: PeerIndex) {
        self.set(peer, PeerStatus::Endorsed);
    }

    /// A peer has failed and is not called again.
    pub fn failed(&mut self, peer: PeerIndex) {
        self.set(peer, PeerStatus::Failed);
    }

    /// A peer has not answered within its delay.
    pub fn late(&mut self, peer: PeerIndex) {
        if self.status(peer) == PeerStatus::Asked {
            self.set(peer, PeerStatus::Late);
        }
    }

    /// Whether a peer that was not called could take this one's place.
    #[must_use]
    pub fn has_other(&self, peer: PeerIndex) -> bool {
        let mut after = self.clone();
        after.late(peer);
        matches!(after.step(), Step::Ask(peers) if !peers.is_empty())
    }

    /// For each group whose peers have only failed so far, the next one. It counts as called.
    ///
    /// These cannot save an exhausted plan. But Fabric calls them, and without them the peers in an
    /// error would depend on the order of the failures.
    pub fn stand_ins(&mut self) -> Vec<PeerIndex> {
        let mut chosen = Vec::new();
        for group in self.groups.clone() {
            let (untried, tried): (Vec<_>, Vec<_>) =
                group.into_iter().partition(|peer| self.status(*peer) == PeerStatus::Untried);
            let has_failed = |peer: &PeerIndex| self.status(*peer) == PeerStatus::Failed;
            if let Some(next) = untried.first()
                && !tried.is_empty()
                && tried.iter().all(has_failed)
            {
                self.set(*next, PeerStatus::Asked);
                chosen.push(*next);
            }
        }
        chosen
    }

    fn set(&mut self, peer: PeerIndex, status: PeerStatus) {
        if let Some(known) = self.peers.get_mut(peer) {
            *known = status;
        }
    }

    fn status(&self, peer: PeerIndex) -> PeerStatus {
        self.peers.get(peer).copied().unwrap_or(PeerStatus::Failed)
    }

    /// The next step. Peers in [`Step::Ask`] count as called from here on.
    pub fn step(&mut self) -> Step {
        let Some(chosen) = self.choose() else { return Step::Exhausted };
        let with = |status| {
            let chosen = chosen.iter().copied();
            chosen.filter(|peer| self.status(*peer) == status).collect::<Vec<_>>()
        };
        if with(PeerStatus::Endorsed).len() == chosen.len() {
            return Step::Done(chosen);
        }
        let untried = with(PeerStatus::Untried);
        for peer in &untried {
            self.set(*peer, PeerStatus::Asked);
        }
        Step::Ask(untried)
    }

    /// Peers for the first layout that needs no late peer, else for the first layout.
    fn choose(&self) -> Option<Vec<PeerIndex>> {
        let with = |worst| self.layouts.iter().find_map(|layout| self.fill(layout, worst));
        with(PeerStatus::Untried).or_else(|| with(PeerStatus::Late))
    }

    /// Peers for all places of a layout, none worse than `limit`; `None` when there are not enough.
    fn fill(&self, layout: &BTreeMap<usize, usize>, limit: PeerStatus) -> Option<Vec<PeerIndex>> {
        let places: Vec<usize> =
            layout.iter().flat_map(|(group, count)| std::iter::repeat_n(*group, *count)).collect();
        let mut matching = Matching { plan: self, places: &places, taken: BTreeMap::new() };
        // A peer with a place keeps one, so the better peers are all used.
        let worsts =
            [PeerStatus::Endorsed, PeerStatus::Asked, PeerStatus::Untried, PeerStatus::Late];
        for worst in worsts.into_iter().filter(|worst| *worst <= limit) {
            for place in 0..places.len() {
                if !matching.taken.values().any(|taken| *taken == place) {
                    matching.find(place, worst, &mut vec![false; self.peers.len()]);
                }
            }
        }
        let complete = matching.taken.len() == places.len();
        complete.then(|| matching.taken.into_keys().collect())
    }
}

/// Assigns peers to places, each to one (Kuhn's algorithm).
struct Matching<'a> {
    plan: &'a Plan,
    places: &'a [usize],
    taken: BTreeMap<PeerIndex, usize>,
}

impl Matching<'_> {
    /// Finds a peer for a place, moving others to other places where that helps.
    fn find(&mut self, place: usize, worst: PeerStatus, seen: &mut [bool]) -> bool {
        let plan = self.plan;
        let group = self.places.get(place).and_then(|group| plan.groups.get(*group));
        for peer in group.into_iter().flatten().copied() {
            if plan.status(peer) > worst || seen.get(peer).copied().unwrap_or(true) {
                continue;
            }
            if let Some(seen) = seen.get_mut(peer) {
                *seen = true;
            }
            let free = match self.taken.get(&peer).copied() {
                None => true,
                Some(other) => self.find(other, worst, seen),
            };
            if free {
                self.taken.insert(peer, place);
                return true;
            }
        }
        false
    }
}
