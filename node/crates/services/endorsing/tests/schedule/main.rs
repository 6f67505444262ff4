//! Turns on hot keys: each rule by itself, and networks of gateways from a seed.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod rules;
mod simulation;

use std::sync::Arc;

use weft_endorsing::schedule::{BatchLimits, Claim, Footprint};
use weft_ledger::rwset::{CollectionRwSet, NsRwSet, TxRwSet};
use weft_protos::kvrwset::{KvRead, KvReadHash, KvWrite, KvWriteHash, RangeQueryInfo};

const BATCH: BatchLimits = BatchLimits { timeout: 2000, transactions: 10 };

/// Words such as `r:a`, `w:a`, `rw:a`, `private:a`, `range:a-c`, or `begun:a-c` for a range that
/// was read up to `c`.
fn footprint(words: &str) -> Option<Footprint> {
    let mut part = NsRwSet { namespace: "bank".into(), ..NsRwSet::default() };
    for (kind, key) in words.split_whitespace().map(|word| word.split_once(':').unwrap()) {
        if matches!(kind, "r" | "rw") {
            part.public.reads.push(KvRead { key: key.into(), version: None });
        }
        if matches!(kind, "w" | "rw") {
            part.public.writes.push(KvWrite { key: key.into(), ..KvWrite::default() });
        }
        if let Some((start, end)) = key.split_once('-') {
            part.public.range_queries_info.push(RangeQueryInfo {
                start_key: start.into(),
                end_key: end.into(),
                itr_exhausted: kind == "range",
                reads_info: None,
            });
        }
        if kind == "private" {
            let mut set = CollectionRwSet { collection: "prices".into(), ..Default::default() };
            let hash = || key.to_owned().into();
            set.hashed.hashed_reads.push(KvReadHash { key_hash: hash(), version: None });
            set.hashed.hashed_writes.push(KvWriteHash { key_hash: hash(), ..Default::default() });
            part.collections.push(set);
        }
    }
    Footprint::of(&TxRwSet { namespaces: vec![part] })
}

fn tx_id(number: u64) -> String {
    format!("{number:08}")
}

fn claim(number: u64, client: u64, words: &str) -> Claim {
    let footprint = Arc::new(footprint(words).unwrap());
    Claim { tx_id: tx_id(number).into(), client, proposed: None, footprint }
}
