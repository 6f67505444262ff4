//! The encrypting store behaves as any other, and the store below it learns nothing.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use proptest::prelude::*;
use weft_crypto::Suite;
use weft_encryption::{DataKey, EncryptedKv, FileKey, Header, HeaderError, Scope, WrappingKey};
use weft_ledger::kv::column::{self, PEER_COLUMNS};
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Batch, Column, Direction, Durability, Entry, KeyRange, Kv, KvRead, suite};

const AES: Suite = Suite::P256Sha256;
const PRIVATE: Column = column::PRIVATE_STATE.raw();
const BLOCKS: Column = column::BLOCKS.raw();

/// An encrypting store, and the store below it.
fn stores(scope: Scope) -> (EncryptedKv, Arc<MemoryKv>) {
    let below = Arc::new(MemoryKv::new());
    (EncryptedKv::new(below.clone(), &DataKey::generate(AES, scope).unwrap()), below)
}

fn put(kv: &dyn Kv, column: Column, key: impl Into<Bytes>, value: impl Into<Bytes>) {
    let mut batch = Batch::new();
    batch.put(column, key, value);
    kv.write(batch, Durability::Buffered).unwrap();
}

fn all(kv: &dyn KvRead, column: Column) -> Vec<Entry> {
    kv.scan(column, &KeyRange::all(), Direction::Forward, usize::MAX).unwrap()
}

#[test]
fn passes_the_suite() {
    for scope in [Scope::PrivateData, Scope::All] {
        suite::run(|| Arc::new(stores(scope).0)).unwrap();
    }
}

/// The columns in which the store below shows keys, and those in which it shows values.
fn readable(scope: Scope) -> [Vec<&'static str>; 2] {
    let (kv, below) = stores(scope);
    PEER_COLUMNS.iter().for_each(|column| put(&kv, *column, "the name", "the value"));
    ["the name", "the value"].map(|text| {
        let has = |bytes: &Bytes| bytes.windows(text.len()).any(|part| part == text.as_bytes());
        let shows = |column: &&Column| all(&*below, **column).iter().any(|(k, v)| has(k) || has(v));
        PEER_COLUMNS.iter().filter(shows).map(|column| column.name()).collect()
    })
}

#[test]
fn a_scope_leaves_only_these_columns_readable() {
    let [keys, values] = readable(Scope::All);
    assert_eq!(keys.join(" "), "chain blocks block_hashes transactions trees pinned_blocks spans");
    assert_eq!(values.join(" "), "");
    let [keys, values] = readable(Scope::PrivateData);
    let (first, last) = (
        "blocks block_hashes transactions state state_hashes",
        "missing_private purged history trees",
    );
    assert_eq!(
        keys.join(" "),
        format!(
            "chain {first} private_data private_inventory {last} indexes index_entries base_hashes pinned_blocks spans"
        )
    );
    assert_eq!(
        values.join(" "),
        format!("{first} {last} index_entries base_hashes pinned_blocks spans")
    );
}

#[test]
fn copies_of_a_store_never_repeat_a_key_stream() {
    let key = DataKey::generate(AES, Scope::All).unwrap();
    let first_write = |_| {
        let below = Arc::new(MemoryKv::new());
        put(&EncryptedKv::new(below.clone(), &key), BLOCKS, "0", vec![0; 16]);
        all(&*below, BLOCKS)[0].1.slice(24..40)
    };
    assert_eq!((0..100).map(first_write).collect::<BTreeSet<_>>().len(), 100);
}

#[test]
fn a_value_that_was_changed_or_moved_is_an_error() {
    let (kv, below) = stores(Scope::All);
    put(&kv, BLOCKS, "a", "value");
    let stored = below.get(BLOCKS, b"a").unwrap().unwrap();
    let is_refused = |column, key: &'static str, stored: Vec<u8>| {
        put(&*below, column, key, stored);
        kv.get(column, key.as_bytes()).is_err_and(|error| error.is_corruption())
    };
    for at in 0..stored.len() {
        let mut changed = stored.to_vec();
        changed[at] ^= 1;
        assert!(is_refused(BLOCKS, "a", changed) && is_refused(BLOCKS, "a", stored[..at].to_vec()));
    }
    assert!(is_refused(BLOCKS, "b", stored.to_vec()));
    assert!(is_refused(column::CHAIN, "a", stored.to_vec()));
    assert!(!is_refused(BLOCKS, "a", stored.to_vec()));
    let other = EncryptedKv::new(below, &DataKey::generate(AES, Scope::All).unwrap());
    assert!(other.get(BLOCKS, b"a").unwrap_err().is_corruption());
}

#[test]
fn a_header_opens_with_its_key_and_unchanged() {
    check_header(AES, "weft AES-256-GCM 2 all ");
    check_header(Suite::Sm2Sm3, "weft SM4-GCM 1 all\n");
}

fn check_header(suite: Suite, beginning: &str) {
    let [old, new] = [1, 2].map(|byte| FileKey::new(&[byte; 16]).unwrap());
    let (old, new): (&dyn WrappingKey, &dyn WrappingKey) = (&old, &new);
    let (below, key) = (Arc::new(MemoryKv::new()), DataKey::generate(suite, Scope::All).unwrap());
    put(&EncryptedKv::new(below.clone(), &key), PRIVATE, "a", "1");
    let stored = key.wrap(old).unwrap().to_stored();

    let header = Header::from_stored(&stored).unwrap();
    assert!(matches!(header.open([new]), Err(HeaderError::WrongKey)));
    let (key, position) = header.open([new, old]).unwrap();
    assert_eq!(position, 1);
    let (key, _) = key.wrap(new).unwrap().open([new]).unwrap();
    assert_eq!(all(&EncryptedKv::new(below, &key), PRIVATE), [("a".into(), "1".into())]);

    let rest = stored.strip_prefix(beginning.as_bytes()).unwrap();
    let narrowed = [beginning.replace("all", "privateData").as_bytes(), rest].concat();
    let narrowed = Header::from_stored(&narrowed);
    assert!(matches!(narrowed.unwrap().open([old]), Err(HeaderError::WrongKey)));
    for end in 0..stored.len() {
        assert!(Header::from_stored(&stored[..end]).and_then(|cut| cut.open([old])).is_err());
    }
}

/// Later versions must read what this one wrote.
#[test]
fn the_stored_form_does_not_change() {
    let bytes = |hex: &str| {
        let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
        Vec::from_iter((0..hex.len()).step_by(2).map(byte))
    };
    let mut lines = include_str!("stored.txt").lines();
    let header = Header::from_stored(&bytes(lines.next().unwrap())).unwrap();
    let (key, _) = header.open([&FileKey::new(&[7; 16]).unwrap() as &dyn WrappingKey]).unwrap();
    let below = Arc::new(MemoryKv::new());
    for (key, value) in lines.map(|line| line.split_once(' ').unwrap()) {
        put(&*below, PRIVATE, bytes(key), bytes(value));
    }
    let kv = EncryptedKv::new(below, &key);
    let expected = Vec::from_iter((0..12).map(|number| (name(number), Bytes::from("v"))));
    assert_eq!(all(&kv, PRIVATE), expected);
    // Each key is found at the level at which it was put.
    let mut batch = Batch::new();
    expected.into_iter().for_each(|(key, _)| batch.delete(PRIVATE, key));
    kv.write(batch, Durability::Buffered).unwrap();
    assert_eq!(all(&kv, PRIVATE), []);
}

#[test]
fn concurrent_writers_lose_no_key() {
    let (kv, _) = stores(Scope::PrivateData);
    std::thread::scope(|scope| {
        for writer in 0..4 {
            let kv = &kv;
            scope
                .spawn(move || (0..200).for_each(|at| put(kv, PRIVATE, name(at * 4 + writer), "")));
        }
        (0..20).for_each(|_| drop(all(&kv, PRIVATE)));
    });
    assert_eq!(all(&kv, PRIVATE).len(), 800);
}

fn name(number: u16) -> Bytes {
    number.to_be_bytes().to_vec().into()
}

/// Enough keys for three levels of the index.
const KEYS: u16 = 1500;

fn batch() -> impl Strategy<Value = Batch> {
    let changes = proptest::collection::vec((0..40_u8, 0..KEYS, 0..60_u16), 0..300);
    changes.prop_map(|changes| {
        let mut batch = Batch::new();
        for (kind, key, other) in changes {
            match kind {
                0 => batch.delete_range(PRIVATE, name(key), name(key + other)),
                1..10 => batch.delete(PRIVATE, name(key)),
                _ => batch.put(PRIVATE, name(key), name(other)),
            }
        }
        batch
    })
}

fn range() -> impl Strategy<Value = KeyRange> {
    let bound = || proptest::option::weighted(0.9, (0..KEYS).prop_map(name));
    (bound(), bound()).prop_map(|(start, end)| KeyRange { start, end })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]

    #[test]
    fn hidden_keys_keep_their_order(
        steps in proptest::collection::vec((batch(), range(), 0..100_usize), 12),
    ) {
        let ((kv, below), model) = (stores(Scope::PrivateData), MemoryKv::new());
        for (batch, range, limit) in steps {
            kv.write(batch.clone(), Durability::Buffered).unwrap();
            model.write(batch, Durability::Buffered).unwrap();
            for direction in [Direction::Forward, Direction::Reverse] {
                let scan = |kv: &dyn KvRead| kv.scan(PRIVATE, &range, direction, limit).unwrap();
                prop_assert_eq!(scan(&kv), scan(&model));
            }
        }
        prop_assert_eq!(all(&kv, PRIVATE), all(&model, PRIVATE));
        // No page outlives its keys.
        let mut batch = Batch::new();
        batch.delete_range(PRIVATE, name(0), name(KEYS));
        kv.write(batch, Durability::Buffered).unwrap();
        prop_assert_eq!(all(&*below, PRIVATE), []);
    }
}
