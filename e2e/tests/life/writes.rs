//! The transactions of a life. Pure.

use serde_json::json;
use weft_e2e::script::{Change, Query, Write};

use super::manifest::MSP_IDS;
use super::story::{OWN, RANK, SIZE};
use crate::support::Random;

/// The keys of the public state and of each collection.
pub const KEYS: [&str; 5] = ["k0", "k1", "k2", "k3", "k4"];
/// A range with these keys and no others.
pub const RANGE: (&str, &str) = ("k", "l");

/// So many keys are written only at the start, so that old values must outlast every event.
const OLD_KEYS: usize = 2;
/// Enough for an index's build to take several steps.
const BALLAST_KEYS: usize = 1000;

pub struct Writes {
    random: Random,
    has_key_policies: bool,
    count: u64,
}

impl Writes {
    pub fn of(seed: u64, has_key_policies: bool) -> Writes {
        Writes { random: Random::of(!seed), has_key_policies, count: 0 }
    }

    /// The first writes of the public state or a collection. They leave what is hard to pass on: a
    /// transaction of which a part is overwritten, and a key whose version is that of its policy. An
    /// index reverses the order of the old keys.
    pub fn opening(&mut self, collection: Option<&str>) -> Vec<Write> {
        let mut all = vec![
            vec![(0, self.put(0, 9, 9)), (1, self.put(1, 3, 3)), (2, self.put(2, 1, 1))],
            vec![(2, self.put(2, 5, 5))],
        ];
        if self.has_key_policies {
            all.push(vec![(1, protect(1))]);
        }
        all.into_iter().map(|changes| self.write(collection, changes)).collect()
    }

    /// Changes one or two keys of one of these spaces.
    pub fn any(&mut self, spaces: &[Option<&str>]) -> Write {
        let collection = spaces[self.below(spaces.len())];
        let first = OLD_KEYS + self.below(KEYS.len() - OLD_KEYS);
        let count = 1 + self.below(2);
        let keys = (first..KEYS.len()).take(count);
        let changes = keys.map(|key| (key, self.any_change(collection, key))).collect();
        self.write(collection, changes)
    }

    pub fn public_put(&mut self) -> Write {
        let change = self.any_put(OLD_KEYS);
        self.write(None, vec![(OLD_KEYS, change)])
    }

    /// A transaction that only returns the rows of a query.
    pub fn report(&mut self) -> Write {
        Write { query: Some(query(SIZE, false)), ..self.write(None, Vec::new()) }
    }

    /// Public keys that no read returns.
    pub fn ballast(&mut self) -> Write {
        let put = |number: usize| (format!("z{number}"), Change::Put("{}".to_owned()));
        Write { changes: (0..BALLAST_KEYS).map(put).collect(), ..self.write(None, Vec::new()) }
    }

    pub fn below(&mut self, limit: usize) -> usize {
        self.random.below(limit)
    }

    fn any_change(&mut self, collection: Option<&str>, key: usize) -> Change {
        // Only members may see the values of a collection, so only they can endorse them.
        let members = if collection == Some(OWN) { 1 } else { MSP_IDS.len() };
        match self.below(10) {
            0 => Change::Delete,
            1 if collection.is_some() => Change::Purge,
            2 | 3 if self.has_key_policies => protect(1 + self.below(members)),
            _ => self.any_put(key),
        }
    }

    fn any_put(&mut self, key: usize) -> Change {
        let size = self.below(10);
        let rank = self.below(10);
        self.put(key, size, rank)
    }

    /// No two keys have the same number in a field, so an index alone decides their order.
    fn put(&self, key: usize, size: usize, rank: usize) -> Change {
        let value = json!({SIZE: 10 * size + key, RANK: 10 * rank + key, "after": self.count});
        Change::Put(value.to_string())
    }

    fn write(&mut self, collection: Option<&str>, changes: Vec<(usize, Change)>) -> Write {
        self.count += 1;
        let changes = changes.into_iter().map(|(key, change)| (KEYS[key].to_owned(), change));
        Write {
            event: format!("write-{}", self.count),
            collection: collection.map(str::to_owned),
            changes: changes.collect(),
            query: None,
        }
    }
}

/// A query that most values match.
pub fn query(field: &str, is_sorted: bool) -> Query {
    Query { field: field.to_owned(), above: 20, is_sorted }
}

/// The policy that needs so many of the organizations, from the first.
fn protect(organizations: usize) -> Change {
    Change::Protect(MSP_IDS.into_iter().take(organizations).map(str::to_owned).collect())
}
