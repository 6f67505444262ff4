//! What the contract answers to questions, as JSON.

use serde::{Deserialize, Serialize};
use weft_crypto::Digest;

use crate::encoding::Hex;
use crate::payment::Payment;

/// A part of a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page<T> {
    /// The items.
    pub entries: Vec<T>,
    /// What to ask with for the next page; empty at the end.
    pub bookmark: String,
}

/// A payment or a mint in the history of an address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Record {
    /// What its outputs are named after.
    pub id: Hex<Digest>,
    /// The transaction that made it.
    pub tx_id: String,
    /// That transaction's time stamp, in milliseconds since 1970.
    pub millis: i64,
    /// The payment.
    pub payment: Hex<Payment>,
}
