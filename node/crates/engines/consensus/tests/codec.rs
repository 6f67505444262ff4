//! Blocks in a log: golden bytes, round trips, and decoding without a panic.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use bytes::Bytes;
use proptest::prelude::*;
use weft_engine::{Change, Entry, EntryError, EntryKind, Hashes, LoggedBlock};

fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

fn block(number: u64, envelopes: &[&str]) -> LoggedBlock {
    let hashes = Hashes { previous: bytes("pp"), data: bytes("dd") };
    Entry { hashes, ..Entry::normal(envelopes.iter().map(|e| bytes(e)).collect()) }
        .into_block(number)
}

/// `common.Block` with header 1, data 2 and five empty items of metadata 3, as Fabric's leader
/// proposes it.
#[test]
fn golden() {
    let expected = b"\x0a\x0b\x08\xac\x02\x12\x02pp\x1a\x02dd\x12\x07\x0a\x02ab\x0a\x01c\
                     \x1a\x0a\x0a\x00\x0a\x00\x0a\x00\x0a\x00\x0a\x00";
    let block = block(300, &["ab", "c"]);
    assert_eq!(block.encode(), expected);
    assert_eq!(LoggedBlock::decode(Bytes::from_static(expected)).unwrap(), block);
}

#[test]
fn refused() {
    fn check(input: &'static [u8], expected: &str) {
        let error = LoggedBlock::decode(Bytes::from_static(input)).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
    check(b"", "it has no header");
    check(b"\x0a\x00", "it has no envelope");
    check(b"\x0a\x00\x12\x02\x0a\x00", "its envelope 0 is empty");
    check(b"\x0a\x05a", "it does not decode");
    check(b"\x01\x00\x02\x02ab\x01c", "it does not decode");
}

#[test]
fn the_kind_is_read_from_the_envelopes() {
    let none = weft_engine::ConsenterSet::genesis(&[bytes("a")]).unwrap();
    let entry = block(1, &["a", "b"]).into_entry(|_, _| Ok(EntryKind::Normal), &none).unwrap();
    assert!(!entry.is_config());
    let config = |_: &[Bytes], _: &_| Ok(EntryKind::Config { change: Change::None });
    assert!(block(1, &["a"]).into_entry(config, &none).unwrap().is_config());
    let both = block(1, &["a", "b"]).into_entry(config, &none);
    assert_eq!(both, Err(EntryError::ConfigNotAlone(2)));
    let unreadable = block(1, &["a"]).into_entry(|_, _| Err("no".into()), &none);
    assert_eq!(unreadable, Err(EntryError::Undecodable("no".into())));
}

proptest! {
    #[test]
    fn blocks_round_trip(
        number: u64,
        previous in prop::collection::vec(any::<u8>(), 0..40),
        envelopes in prop::collection::vec(prop::collection::vec(any::<u8>(), 1..200), 1..20),
    ) {
        let hashes = Hashes { previous: previous.into(), data: Bytes::new() };
        let envelopes = envelopes.into_iter().map(Bytes::from).collect();
        let block = LoggedBlock { number, hashes, envelopes };
        prop_assert_eq!(LoggedBlock::decode(block.encode().into()), Ok(block));
    }

    #[test]
    fn noise_does_not_panic(noise in prop::collection::vec(any::<u8>(), 0..300)) {
        let _ = LoggedBlock::decode(Bytes::from(noise));
    }
}
