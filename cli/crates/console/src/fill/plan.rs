//! Chooses the nodes from which a gap's blocks are taken. Pure.

use std::ops::Range;

/// What a node has.
#[derive(Clone, Debug)]
pub(super) struct Offer {
    pub blocks: Range<u64>,
    /// Whether its validation codes are believed. No signature covers them, so this holds only for the
    /// peers that the profile names.
    pub has_codes: bool,
}

/// Blocks from the node of one offer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Leg {
    pub offer: usize,
    pub blocks: Range<u64>,
}

/// Consecutive legs that end with a gap's last block, each list oldest first.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Plan {
    /// If codes must be computed: the blocks from 0 up to the gap, which they depend on.
    pub history: Option<Vec<Leg>>,
    /// The blocks to index. Only the end of a gap can be linked to the index, so they are all of the
    /// gap or its end.
    pub missing: Vec<Leg>,
}

/// The cheapest plan for the whole gap, or else one for its end. Of equal offers the first is taken.
pub(super) fn choose(offers: &[Offer], gap: &Range<u64>, can_compute: bool) -> Option<Plan> {
    let with_codes = cover(offers, gap, |offer| offer.has_codes);
    if can_compute && !is_whole(&with_codes, gap) {
        let before = 0..gap.start;
        let history = cover(offers, &before, |_| true);
        let missing = cover(offers, gap, |_| true);
        if is_whole(&history, &before) && is_whole(&missing, gap) {
            return Some(Plan { history: Some(history), missing });
        }
    }
    (!with_codes.is_empty()).then_some(Plan { history: None, missing: with_codes })
}

/// Legs from the end of `wanted` back, as far as the offers go. Peers of the profile are preferred,
/// because they may have private data.
fn cover(offers: &[Offer], wanted: &Range<u64>, is_usable: fn(&Offer) -> bool) -> Vec<Leg> {
    let mut legs = Vec::new();
    let mut end = wanted.end;
    while end > wanted.start {
        let fits =
            |(_, offer): &(usize, &Offer)| is_usable(offer) && offer.blocks.contains(&(end - 1));
        let start = |offer: &Offer| offer.blocks.start.max(wanted.start);
        let fitting = offers.iter().enumerate().filter(fits);
        let best = fitting.min_by_key(|(_, offer)| (!offer.has_codes, start(offer)));
        let Some((place, offer)) = best else { break };
        legs.push(Leg { offer: place, blocks: start(offer)..end });
        end = start(offer);
    }
    legs.reverse();
    legs
}

fn is_whole(legs: &[Leg], wanted: &Range<u64>) -> bool {
    legs.first().map_or(wanted.end, |leg| leg.blocks.start) == wanted.start
}

#[cfg(test)]
mod tests {
    use super::*;

    const GAP: Range<u64> = 10..20;

    fn peer(blocks: Range<u64>) -> Offer {
        Offer { blocks, has_codes: true }
    }

    fn orderer(blocks: Range<u64>) -> Offer {
        Offer { blocks, has_codes: false }
    }

    fn leg(offer: usize, blocks: Range<u64>) -> Leg {
        Leg { offer, blocks }
    }

    #[test]
    fn peers_that_have_the_gap_between_them_spare_the_computation() {
        let plan = choose(&[orderer(0..30), peer(15..30), peer(0..17)], &GAP, true);
        let missing = vec![leg(2, 10..15), leg(1, 15..20)];
        assert_eq!(plan, Some(Plan { history: None, missing }));
    }

    #[test]
    fn codes_are_computed_from_block_0_with_blocks_of_any_node() {
        let plan = choose(&[peer(15..30), orderer(4..30), orderer(0..6)], &GAP, true);
        let history = Some(vec![leg(2, 0..4), leg(1, 4..10)]);
        assert_eq!(plan, Some(Plan { history, missing: vec![leg(1, 10..15), leg(0, 15..20)] }));
    }

    #[test]
    fn without_the_history_only_a_peers_end_of_the_gap_is_taken() {
        let end = Some(Plan { history: None, missing: vec![leg(0, 15..20)] });
        assert_eq!(choose(&[peer(15..30), orderer(1..30)], &GAP, true), end);
        assert_eq!(choose(&[peer(15..30), orderer(0..30)], &GAP, false), end);
        assert_eq!(choose(&[peer(20..30), peer(0..19), orderer(25..30)], &GAP, true), None);
    }
}
