//! The ledger's basic types: identifiers, time, blocks, envelopes, proposals and transactions.
//!
//! This crate owns the rules for hashed and signed bytes: the coverage of a block's header hash and
//! of an endorser's signature, and the computation of transaction ids. It parses envelopes,
//! proposals and transactions into values that keep the original bytes beside the decoded form, and
//! builds signed ones. The `msp` and `config` crates decide whether a signer is authorized. This
//! crate reads neither clock nor random generator: callers pass times and nonces.

pub mod block;
pub mod channel;
pub mod config;
pub mod envelope;
pub mod msp_id;
pub mod proposal;
pub mod seek;
pub mod signer;
mod suite;
pub mod transaction;
pub mod tx_id;

pub use block::{BlockNumber, TxFilter};
pub use channel::{ChannelId, ChannelIdError};
pub use envelope::{EnvelopeError, ParsedEnvelope, ParsedHeader, ParsedPayload};
pub use msp_id::{MspId, MspIdError};
pub use signer::{NONCE_LEN, Nonce, SignError, Signer};
pub use suite::SuiteError;
pub use tx_id::{TxId, TxIdError};
pub use weft_crypto::{Timestamp, TimestampError};
pub use weft_protos::peer::TxValidationCode as ValidationCode;
