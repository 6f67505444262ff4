//! Why a policy cannot be set up, or is not satisfied.

use weft_protos::ext::DecodeError;

use super::unsatisfied::Unsatisfied;

/// A policy cannot be set up.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CompileError {
    /// The policy is empty.
    #[error("the policy is empty")]
    Empty,
    /// The type is not one Weft knows: 1 is a signature policy, 3 an implicit meta policy.
    #[error("policy type {0} is not supported, only 1 (signature) and 3 (implicit meta)")]
    Type(i32),
    /// The policy's bytes do not match its type.
    #[error("failed to read the policy")]
    Decode(#[source] DecodeError),
    /// The version of the signature policy is not 0.
    #[error("version {0} of signature policies is not supported, only 0")]
    Version(i32),
    /// A rule refers to a principal that does not exist.
    #[error("a rule asks for principal {index}, and there are {count}")]
    PrincipalIndex {
        /// Index of the principal.
        index: i32,
        /// Number of principals.
        count: usize,
    },
    /// The rule of an implicit meta policy is not ANY, ALL or MAJORITY.
    #[error("rule {0} of implicit meta policies is not known")]
    ImplicitRule(i32),
}

/// A policy is not satisfied.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PolicyError {
    /// The policy does not exist, so no signature satisfies it.
    #[error("policy {path:?} does not exist")]
    Missing {
        /// The requested path.
        path: String,
    },
    /// Too few of the required identities signed.
    #[error("{0}")]
    Unsatisfied(Box<Unsatisfied>),
    /// The policy refers to one that does not exist, so it cannot be written as a signature policy.
    #[error("policy {path:?} depends on {missing:?}, which does not exist")]
    Incomplete {
        /// The policy.
        path: String,
        /// The missing policy.
        missing: String,
    },
}
