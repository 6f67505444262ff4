//! The two files by which a company joins a channel: a member's invitation, and its answer.
//!
//! Neither has a secret. Each is signed by an administrator under the CA that the file itself carries,
//! which proves that its author has that CA's keys. People prove who the author is: they compare the
//! file's fingerprint over another way than the file took.
//!
//! `docs/reference/formats.md` describes the bytes.

mod answer;
mod armor;
mod contract;
mod error;
mod invitation;
mod kind;
mod msp;
mod signed;
#[cfg(test)]
mod tests;

pub use answer::{AnswerFile, Applicant, Nodes, read_answer};
pub use armor::MAX_TEXT_BYTES;
pub use contract::Contract;
pub use error::MembershipError;
pub use invitation::{ConsensusOptions, InvitationFile, Terms};
pub use kind::FileKind;
pub use msp::fingerprint;
