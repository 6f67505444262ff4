//! The history of some addresses, as a bank would print it.

use serde::Serialize;
use weft_coin::answers::Record;
use weft_coin::{Address, Hex, Lock, Output, Payment, Preimage};
use weft_crypto::{Digest, Timestamp};

/// What one payment did to the addresses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Line {
    /// The payment.
    pub payment: Hex<Digest>,
    /// Its transaction.
    pub tx_id: String,
    /// That transaction's time stamp, RFC 3339.
    pub time: String,
    /// `minted`, `received`, `paid`, `moved`, `locked`, `claimed` or `refunded`.
    pub kind: &'static str,
    /// What they own after it, less what they owned before. Nobody owns what has a hash lock.
    pub change: i64,
    /// The secrets that it published.
    pub secrets: Vec<Hex<Preimage>>,
}

/// The records of all `addresses` as one list, the oldest first.
pub fn statement(addresses: &[Address], mut records: Vec<Record>) -> Vec<Line> {
    records.sort_by_key(|record| (record.millis, record.id.0));
    records.dedup_by_key(|record| record.id.0);
    let owned = |output: &Output| match output.owner() {
        Some(owner) if addresses.contains(owner) => output.amount.get().cast_signed(),
        _ => 0,
    };
    let line = |Record { id, tx_id, millis, payment: Hex(payment) }| {
        let change = payment.outputs.iter().map(owned).sum::<i64>()
            - payment.spent().map(owned).sum::<i64>();
        let secrets = payment.inputs.iter().filter_map(|input| input.preimage.map(Hex)).collect();
        let time = Timestamp::from_seconds(millis / 1000).to_string();
        Line { payment: id, tx_id, time, kind: kind(&payment, change), change, secrets }
    };
    records.into_iter().map(line).collect()
}

fn kind(payment: &Payment, change: i64) -> &'static str {
    let has_hash_lock = |output: &Output| matches!(output.lock, Lock::Hash { .. });
    match change {
        _ if payment.inputs.is_empty() => "minted",
        _ if payment.inputs.iter().any(|input| input.preimage.is_some()) => "claimed",
        _ if payment.spent().any(has_hash_lock) => "refunded",
        _ if payment.outputs.iter().any(has_hash_lock) => "locked",
        ..0 => "paid",
        0 => "moved",
        1.. => "received",
    }
}
