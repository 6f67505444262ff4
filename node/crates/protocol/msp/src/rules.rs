//! The versions of the rules for identities.
//!
//! Peers must reach the same result for the same block in every release, so a rule never changes:
//! a channel's configuration selects a version.

/// The rules by which an MSP reads its definition and judges identities.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum Rules {
    /// Those of a channel that selects none. They differ from Fabric's in the points below.
    #[default]
    V0,
    /// As Fabric:
    ///
    /// - an identity that is read from a block may have any size;
    /// - a certificate with a negative serial number, or with several paths to a root, is refused;
    /// - a revocation list is matched by key identifier and signature alone, its critical extensions
    ///   are ignored, and its negative serial numbers revoke nothing;
    /// - a list that does not name its CA makes all identities of the MSP invalid.
    V1,
}
