//! The keys for which most transactions have waited.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use weft_protos::inspection::HotKey;

use super::entry::Millis;
use super::footprint::Key;

const MAX_KEYS: usize = 256;
/// Longer keys are counted by their beginning.
const MAX_KEY_BYTES: usize = 256;
/// A key is forgotten so long after its last wait.
const MEMORY_MS: Millis = 15 * 60_000;

#[derive(Debug, Default)]
pub(super) struct Contended(BTreeMap<Key, Count>);

#[derive(Debug)]
struct Count {
    waits: u64,
    /// What decides which key goes. A new key takes over the weight of the one that it replaces, so
    /// a frequent key always gets in (Metwally, Agrawal and El Abbadi: "Space-Saving", 2005).
    weight: u64,
    last: Millis,
}

impl Contended {
    /// All private keys of a collection count as one: a hash gives away a key that can be guessed.
    pub fn add(&mut self, key: &Key, now: Millis) {
        let [chaincode, collection, key] = key.parts();
        let shown = if collection.is_empty() { key.len().min(MAX_KEY_BYTES) } else { 0 };
        let key = Key::new(chaincode, collection, &key[..shown]);
        match self.0.get_mut(&key).filter(|count| count.is_recent(now)) {
            Some(count) => {
                *count = Count { waits: count.waits + 1, weight: count.weight + 1, last: now };
            }
            None => {
                let weight = self.make_room(now).unwrap_or(0) + 1;
                self.0.insert(key, Count { waits: 1, weight, last: now });
            }
        }
    }

    /// Returns the weight of the key that had to go.
    fn make_room(&mut self, now: Millis) -> Option<u64> {
        self.0.retain(|_, count| count.is_recent(now));
        if self.0.len() < MAX_KEYS {
            return None;
        }
        let lightest = self.0.iter().min_by_key(|(_, count)| count.weight)?.0.clone();
        self.0.remove(&lightest).map(|count| count.weight)
    }

    pub fn list(&self, now: Millis) -> Vec<HotKey> {
        let recent = self.0.iter().filter(|(_, count)| count.is_recent(now));
        let mut keys = Vec::from_iter(recent.map(|(key, count)| {
            let [chaincode, collection, key] =
                key.parts().map(|part| String::from_utf8_lossy(part).into_owned());
            let seconds_ago = now.saturating_sub(count.last) / 1000;
            HotKey { chaincode, collection, key, waits: count.waits, seconds_ago }
        }));
        keys.sort_by_key(|key| Reverse(key.waits));
        keys
    }
}

impl Count {
    fn is_recent(&self, now: Millis) -> bool {
        now < self.last + MEMORY_MS
    }
}
