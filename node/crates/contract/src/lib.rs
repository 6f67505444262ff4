//! Contracts in Rust: the library for a contract's author, and the contract's side of the chaincode
//! protocol. It works with peers of Weft and of Hyperledger Fabric.
//!
//! ```no_run
//! use weft_contract::{Context, ContractError, Functions};
//!
//! async fn put(ctx: Context, key: String, value: String) -> Result<(), ContractError> {
//!     ctx.put_state(&key, value).await
//! }
//!
//! async fn get(ctx: Context, key: String) -> Result<String, ContractError> {
//!     let value = ctx.get_state(&key).await?.ok_or_else(|| {
//!         ContractError::not_found(format!("key {key} does not exist"))
//!     })?;
//!     Ok(String::from_utf8_lossy(&value).into_owned())
//! }
//!
//! #[tokio::main]
//! async fn main() -> Result<(), weft_contract::RunError> {
//!     weft_contract::run(Functions::new().on("Put", put).on("Get", get)).await
//! }
//! ```
//!
//! A contract must be deterministic: endorsers run it independently, and their results must be
//! equal byte by byte. It must not read a clock, random numbers or another system; time comes from
//! [`Context::timestamp`].
//!
//! Reads return committed values, never the transaction's own writes.
//!
//! [`testing`] runs contracts in memory, without a peer.

#![deny(rustdoc::broken_intra_doc_links)]

mod args;
mod backend;
mod composite;
mod context;
mod creator;
mod environment;
mod error;
mod function;
mod functions;
mod handler;
mod policy;
mod proposal;
mod query;
mod register;
mod run;
mod schema;
mod serve;
mod session;
pub mod testing;
mod timestamp;

use async_trait::async_trait;
pub use bytes::Bytes;

pub use args::{FromArgument, IntoPayload, Json, from_json, to_json};
pub use context::Context;
pub use creator::{Creator, CreatorError};
pub use environment::RunError;
pub use error::ContractError;
pub use function::Function;
pub use functions::Functions;
pub use handler::{Arity, Handler};
pub use policy::{KeyPolicy, Role};
pub use query::{HistoryQuery, KeyValue, Modification, Page, Query, StateQuery};
pub use register::{ClientTls, RegisterOptions, register};
pub use run::run;
pub use schema::Schema;
pub use serve::{ServeOptions, ServerTls, serve};
pub use session::SessionLimits;
pub use timestamp::Timestamp;
pub use weft_crypto::{Digest, Suite};

/// A contract. [`Functions`] implements this over a table of functions, which suits most contracts;
/// implement it directly for another way of dispatching.
#[async_trait]
pub trait Contract: Send + Sync + 'static {
    /// Runs one transaction and returns the response's payload.
    ///
    /// A panic becomes an error of this transaction and affects no other.
    ///
    /// # Errors
    /// An error refuses the transaction: its writes are dropped and the client gets the text.
    async fn invoke(&self, ctx: Context) -> Result<Bytes, ContractError>;

    /// Runs the initialization that the contract's definition requires. Default: as any other
    /// transaction.
    ///
    /// # Errors
    /// As [`invoke`](Self::invoke).
    async fn init(&self, ctx: Context) -> Result<Bytes, ContractError> {
        self.invoke(ctx).await
    }
}

/// The programs in the guide, compiled and run as doctests.
#[cfg(doctest)]
#[doc = include_str!("../../../../docs/develop/rust-contracts.md")]
struct Guide;
