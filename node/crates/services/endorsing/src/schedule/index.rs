//! Finds the transactions that collide with a footprint.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::entry::Ticket;
use super::footprint::{Footprint, Key};

/// A key, and a transaction that collides on it.
pub(super) type Collision<'a> = (&'a Key, Ticket);

/// The footprints of some transactions.
#[derive(Debug, Default)]
pub(super) struct Index {
    reads: BTreeSet<(Key, Ticket)>,
    writes: BTreeSet<(Key, Ticket)>,
    with_ranges: BTreeMap<Ticket, Arc<Footprint>>,
    transactions: usize,
}

impl Index {
    pub fn transactions(&self) -> usize {
        self.transactions
    }

    pub fn insert(&mut self, ticket: Ticket, footprint: &Arc<Footprint>) {
        for key in &footprint.reads {
            self.reads.insert((key.clone(), ticket));
        }
        for key in &footprint.writes {
            self.writes.insert((key.clone(), ticket));
        }
        if !footprint.ranges.is_empty() {
            self.with_ranges.insert(ticket, Arc::clone(footprint));
        }
        self.transactions += 1;
    }

    pub fn remove(&mut self, ticket: Ticket, footprint: &Footprint) {
        for key in &footprint.reads {
            self.reads.remove(&(key.clone(), ticket));
        }
        for key in &footprint.writes {
            self.writes.remove(&(key.clone(), ticket));
        }
        self.with_ranges.remove(&ticket);
        self.transactions -= 1;
    }

    /// The key of the first collision with a transaction that `counts`.
    pub fn find<'a>(
        &'a self,
        footprint: &'a Footprint,
        counts: impl Fn(Ticket) -> bool,
    ) -> Option<&'a Key> {
        if self.transactions == 0 {
            return None;
        }
        self.collisions(footprint).find(|(_, ticket)| counts(*ticket)).map(|(key, _)| key)
    }

    /// A transaction appears once for each key.
    pub fn collisions<'a>(
        &'a self,
        footprint: &'a Footprint,
    ) -> impl Iterator<Item = Collision<'a>> {
        let of_keys = footprint.reads.iter().flat_map(|key| users(&self.writes, key));
        let of_ranges = footprint.ranges.iter().flat_map(|range| {
            let inside = self.writes.range((range.start.clone(), 0)..(range.end.clone(), 0));
            inside.map(|(key, ticket)| (key, *ticket))
        });
        of_keys.chain(of_ranges).chain(self.readers(footprint))
    }

    /// The transactions that read what the footprint writes.
    pub fn readers<'a>(&'a self, footprint: &'a Footprint) -> impl Iterator<Item = Collision<'a>> {
        let of_keys = footprint.writes.iter().flat_map(|key| users(&self.reads, key));
        let of_ranges = self.with_ranges.iter().filter_map(|(ticket, reader)| {
            let key = reader.ranges.iter().find_map(|range| footprint.first_write_in(range))?;
            Some((key, *ticket))
        });
        of_keys.chain(of_ranges)
    }
}

fn users<'a>(
    uses: &'a BTreeSet<(Key, Ticket)>,
    key: &'a Key,
) -> impl Iterator<Item = Collision<'a>> {
    let from_key = uses.range((key.clone(), 0)..);
    from_key.map_while(move |(used, ticket)| (used == key).then_some((key, *ticket)))
}
