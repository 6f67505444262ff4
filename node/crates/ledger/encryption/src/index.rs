//! The ordered set of the keys of a column whose stored keys are pseudonyms.
//!
//! It has the shape of a Merkle search tree (Auvolat and Taïani, 2019), without the hashes. A keyed
//! hash gives each key a level, and one key of 16 reaches the next. A page holds the keys of one
//! level that lie between two keys of higher levels; the first of those two is the page's *head*.
//!
//! ```text
//! level 1   –: [d  k]
//! level 0   –: [a  b]   d: [e  g  h]   k: [m]
//! ```
//!
//! Level and head name a page, so there are no pointers and nothing to balance. An empty page is
//! not stored. Without the data key nobody can choose keys that fill one page.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use bytes::Bytes;
use prost::Message as _;
use weft_ledger::kv::{Batch, Column, Direction, KeyRange, KvError, KvRead};

use crate::cipher::{Cipher, Purpose};

/// The highest level. Its only page has 16 keys when the column has 16⁷.
const TOP: u8 = 6;

/// The head of a page; `None` for the first page of a level.
type Head = Option<Bytes>;

#[derive(Clone, PartialEq, prost::Message)]
struct Page {
    /// In order.
    #[prost(bytes = "bytes", repeated, tag = "1")]
    keys: Vec<Bytes>,
}

/// A page that was read, and perhaps changed since.
struct Loaded {
    page: Page,
    is_changed: bool,
}

/// The index of one column for one read or write; `store` must not change meanwhile.
pub(crate) struct Index<'a, S: ?Sized> {
    store: &'a S,
    cipher: &'a Cipher,
    column: Column,
    pages: BTreeMap<(u8, Head), Loaded>,
}

impl<'a, S: KvRead + ?Sized> Index<'a, S> {
    pub(crate) fn new(store: &'a S, cipher: &'a Cipher, column: Column) -> Self {
        Self { store, cipher, column, pages: BTreeMap::new() }
    }

    /// Adds a key, which splits one page of each level below its own.
    pub(crate) fn insert(&mut self, key: &Bytes) -> Result<(), KvError> {
        let path = self.path(key)?;
        let Some((own, below)) = path.split_first().filter(|(own, _)| !own.has_key) else {
            return Ok(());
        };
        self.change(own.level, &own.head)?.insert(own.at, key.clone());
        for step in below {
            let tail = self.change(step.level, &step.head)?.split_off(step.at);
            *self.change(step.level, &Some(key.clone()))? = tail;
        }
        Ok(())
    }

    /// Removes a key, and joins the pages that it had split.
    pub(crate) fn remove(&mut self, key: &Bytes) -> Result<(), KvError> {
        let path = self.path(key)?;
        let Some((own, below)) = path.split_first().filter(|(own, _)| own.has_key) else {
            return Ok(());
        };
        self.change(own.level, &own.head)?.remove(own.at);
        for step in below {
            let tail = std::mem::take(self.change(step.level, &Some(key.clone()))?);
            self.change(step.level, &step.head)?.extend(tail);
        }
        Ok(())
    }

    /// The first `limit` keys of a range.
    pub(crate) fn scan(
        &mut self,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Bytes>, KvError> {
        let mut found = Vec::new();
        // The last is next.
        let mut pending = Vec::from_iter((!range.is_empty()).then_some(Visit::Page(TOP, None)));
        while let Some(visit) = pending.pop().filter(|_| found.len() < limit) {
            match visit {
                Visit::Key(key) => found.push(key),
                Visit::Page(level, head) => {
                    let visits = visits(level, &head, &self.load(level, &head)?.page.keys, range);
                    match direction {
                        Direction::Forward => pending.extend(visits.into_iter().rev()),
                        Direction::Reverse => pending.extend(visits),
                    }
                }
            }
        }
        Ok(found)
    }

    /// Adds the changed pages to a batch for the store below.
    pub(crate) fn save(self, batch: &mut Batch) -> Result<(), KvError> {
        let Self { cipher, column, pages, .. } = self;
        for ((level, head), loaded) in pages.iter().filter(|(_, loaded)| loaded.is_changed) {
            let key = stored_key(cipher, column, *level, head);
            if loaded.page.keys.is_empty() {
                batch.delete(column, key);
            } else {
                let sealed = cipher.seal_at(column, &key, &loaded.page.encode_to_vec())?;
                batch.put(column, key, sealed);
            }
        }
        Ok(())
    }

    /// The position of a key in the page of its level, and in one page of each level below.
    fn path(&mut self, key: &Bytes) -> Result<Vec<Step>, KvError> {
        let [a, b, c, d, ..] = self.cipher.tag(Purpose::Level, self.column, key);
        let own = u32::from_be_bytes([a, b, c, d]).leading_zeros() / 4;
        let (mut path, mut head) = (Vec::new(), None);
        for level in (0..=TOP).rev() {
            let keys = &self.load(level, &head)?.page.keys;
            let at = keys.partition_point(|other| other < key);
            if u32::from(level) <= own {
                path.push(Step {
                    level,
                    head: head.clone(),
                    at,
                    has_key: keys.get(at) == Some(key),
                });
            }
            head = keys[..at].last().cloned().or(head);
        }
        Ok(path)
    }

    fn change(&mut self, level: u8, head: &Head) -> Result<&mut Vec<Bytes>, KvError> {
        let loaded = self.load(level, head)?;
        loaded.is_changed = true;
        Ok(&mut loaded.page.keys)
    }

    fn load(&mut self, level: u8, head: &Head) -> Result<&mut Loaded, KvError> {
        let (cipher, column) = (self.cipher, self.column);
        let vacant = match self.pages.entry((level, head.clone())) {
            Entry::Occupied(loaded) => return Ok(loaded.into_mut()),
            Entry::Vacant(vacant) => vacant,
        };
        let key = stored_key(cipher, column, level, head);
        let page = match self.store.get(column, &key)? {
            None => Page::default(),
            Some(stored) => Page::decode(cipher.open_at(column, &key, &stored)?).map_err(|_| {
                KvError::Corrupt { what: format!("column {column}: a page of keys is malformed") }
            })?,
        };
        Ok(vacant.insert(Loaded { page, is_changed: false }))
    }
}

/// Where a key is or belongs in a page.
struct Step {
    level: u8,
    head: Head,
    at: usize,
    has_key: bool,
}

enum Visit {
    Page(u8, Head),
    Key(Bytes),
}

/// The keys of a page within a range that is not empty, and the pages around them; in order.
fn visits(level: u8, head: &Head, keys: &[Bytes], range: &KeyRange) -> Vec<Visit> {
    let position = |bound: &Bytes| keys.partition_point(|key| key < bound);
    let from = range.start.as_ref().map_or(0, position);
    let to = range.end.as_ref().map_or(keys.len(), position);
    let below = |head: Option<&Bytes>| Some(Visit::Page(level.checked_sub(1)?, head.cloned()));
    let first = below(keys[..from].last().or(head.as_ref()));
    let others =
        keys[from..to].iter().flat_map(|key| [Some(Visit::Key(key.clone())), below(Some(key))]);
    [first].into_iter().chain(others).flatten().collect()
}

fn stored_key(cipher: &Cipher, column: Column, level: u8, head: &Head) -> Bytes {
    let name = [&[level, head.is_some().into()], head.as_deref().unwrap_or_default()].concat();
    Bytes::copy_from_slice(&cipher.tag(Purpose::Page, column, &name))
}
