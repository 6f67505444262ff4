//! The record of blocks without history.

use weft_ledger::history_gap::{first_block, record};
use weft_ledger::kv::memory::MemoryKv;
use weft_types::BlockNumber;

#[test]
fn a_gap_stays_once_a_block_is_in_it() {
    let after = |starts: &[(BlockNumber, bool)]| {
        let store = MemoryKv::new();
        starts.iter().for_each(|(height, keeps)| record(&store, *height, *keeps).unwrap());
        first_block(&store).unwrap()
    };
    assert_eq!(after(&[(1, true), (5, true)]), None);
    assert_eq!(after(&[(1, true), (5, false), (5, true)]), None);
    assert_eq!(after(&[(1, true), (5, false), (6, true), (9, true)]), Some(5));
    assert_eq!(after(&[(5, false), (7, false), (7, true)]), Some(5));
}
