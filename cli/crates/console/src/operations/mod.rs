//! All that can be asked on a channel. Each operation takes a [`Scope`](crate::scope::Scope) and typed
//! parameters, and returns a typed answer. The API's document is generated from these types, and the
//! pages show the same answers.

pub(crate) mod audit;
pub(crate) mod calls;
pub(crate) mod certificates;
pub(crate) mod completeness;
pub(crate) mod config;
pub(crate) mod contracts;
mod difference;
mod disclosure;
pub(crate) mod dry_run;
mod endorsement;
pub(crate) mod explanation;
pub(crate) mod fuzzing;
mod idempotency;
pub(crate) mod identities;
pub(crate) mod input;
mod issued;
pub(crate) mod ledger;
pub(crate) mod metadata;
pub(crate) mod overview;
pub(crate) mod parameters;
pub(crate) mod pasted;
pub(crate) mod pending;
pub(crate) mod people;
pub(crate) mod proof;
pub(crate) mod proposals;
mod renewals;
pub(crate) mod repeats;
mod request;
mod revocations;
pub(crate) mod search;
mod standing;
pub(crate) mod state;
mod submission;
mod turn;
pub(crate) mod webhooks;
