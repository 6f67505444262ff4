//! Access rules: each resource of the peer has a policy.
//!
//! A resource such as `qscc/GetBlockByNumber` stands for a function of the peer. Resources of the
//! peer as a whole require an administrator or member of the peer's own organization, and no channel
//! can change that. All others have a policy of the channel's configuration, which the channel's ACLs
//! may replace (Fabric: core/aclmgmt/defaultaclprovider.go, resourceprovider.go). Weft's functions
//! that read the state directly require such an administrator until the ACLs name a policy.
//!
//! Every check deserializes the caller's identity with the MSPs of the channel concerned, or with the
//! peer's own for a resource of the peer. The result of other MSPs for the same certificate never
//! counts (Fabric: `CheckACL` reads the signed proposal for the channel of the call).

use std::sync::Arc;

use weft_config::Bundle;
pub use weft_config::resources::{
    DefaultRule, EVENT_BLOCK, EVENT_FILTERED_BLOCK, GATEWAY_CHAINCODE_EVENTS,
    GATEWAY_COMMIT_STATUS, PEER_CHAINCODE_TO_CHAINCODE, PEER_PROPOSE, READERS, WRITERS,
    default_rule,
};
use weft_crypto::SignatureError;
use weft_msp::policy::{PolicyError, SignedData};
use weft_msp::{
    Authenticated, CurrentMsps, DeserializeError, Identity, MspManager, Principal, PrincipalError,
    PrincipalRole,
};
use weft_types::{MspId, SuiteError, Timestamp};

/// Access is denied. The texts reach clients.
#[derive(Debug, thiserror::Error)]
pub enum AclError {
    /// The resource has no rule, so access is denied.
    #[error("no policy is defined for resource {resource}")]
    Unmapped {
        /// The resource.
        resource: String,
    },
    /// The resource belongs to a channel and the request names none.
    #[error("resource {resource} belongs to a channel, and none is named")]
    NoChannel {
        /// The resource.
        resource: String,
    },
    /// The channel's policy is not satisfied.
    #[error(
        "failed evaluating policy on signed data during check policy on channel [{channel}] with policy [{policy}]: [{source}]"
    )]
    Policy {
        /// The channel.
        channel: String,
        /// Path of the policy.
        policy: String,
        /// The cause.
        source: PolicyError,
    },
    /// The identity is not one of the peer's organization.
    #[error(
        "failed deserializing proposal creator during channelless check policy with policy [{policy}]: [{source}]"
    )]
    Stranger {
        /// The required role.
        policy: &'static str,
        /// The cause.
        source: DeserializeError,
    },
    /// The identity does not have the required role.
    #[error(
        "failed verifying that proposal's creator satisfies local MSP principal during channelless check policy with policy [{policy}]: [{source}]"
    )]
    Local {
        /// The required role.
        policy: &'static str,
        /// The cause.
        source: PrincipalError,
    },
    /// The channel does not take the signer's kind of key.
    #[error(transparent)]
    Suite(#[from] SuiteError),
    /// The signature is invalid.
    #[error("failed to verify the signature of the request: {0}")]
    Signature(#[source] SignatureError),
}

/// Checks access. Clones share everything.
#[derive(Debug, Clone)]
pub struct Acl {
    local: CurrentMsps,
    msp_id: MspId,
}

impl Acl {
    /// Access rules for a peer of the organization `msp_id`; `local` holds that organization's MSP, as
    /// the peer's own folder defines it.
    #[must_use]
    pub fn new(local: impl Into<CurrentMsps>, msp_id: MspId) -> Self {
        Self { local: local.into(), msp_id }
    }

    /// The current MSP of the peer's organization.
    #[must_use]
    pub fn local(&self) -> Arc<MspManager> {
        self.local.current()
    }

    /// The id of the peer's organization.
    #[must_use]
    pub fn msp_id(&self) -> &MspId {
        &self.msp_id
    }

    /// Checks that the signer may use `resource` on the channel of `bundle`, and verifies the
    /// signature.
    ///
    /// # Errors
    /// [`AclError`] when access is denied.
    pub fn check(
        &self,
        bundle: &Bundle,
        resource: &str,
        signed: &SignedData,
        now: Timestamp,
    ) -> Result<(), AclError> {
        match rule(bundle, resource)? {
            Rule::Local(role) => self.check_role(role, Caller::Signed(signed), now),
            Rule::Channel(path) => {
                bundle.check_key(&signed.identity)?;
                evaluate(bundle, path, |policy| policy.evaluate(std::slice::from_ref(signed), now))
            }
        }
    }

    /// As [`check`](Self::check), for an identity whose signature was verified.
    ///
    /// # Errors
    /// [`AclError`] when access is denied.
    pub fn check_authenticated(
        &self,
        bundle: &Bundle,
        resource: &str,
        who: &Authenticated,
        now: Timestamp,
    ) -> Result<(), AclError> {
        match rule(bundle, resource)? {
            Rule::Local(role) => self.check_role(role, Caller::Authenticated(who), now),
            Rule::Channel(path) => evaluate(bundle, path, |policy| {
                policy.evaluate_authenticated(std::slice::from_ref(who), now)
            }),
        }
    }

    /// Checks that the signer may use a resource of the peer as a whole.
    ///
    /// # Errors
    /// [`AclError`] when access is denied.
    pub fn check_local(
        &self,
        resource: &str,
        signed: &SignedData,
        now: Timestamp,
    ) -> Result<(), AclError> {
        self.check_role(local_role(resource)?, Caller::Signed(signed), now)
    }

    /// As [`check_local`](Self::check_local), for an identity whose signature was verified.
    ///
    /// # Errors
    /// [`AclError`] when access is denied.
    pub fn check_local_authenticated(
        &self,
        resource: &str,
        who: &Authenticated,
        now: Timestamp,
    ) -> Result<(), AclError> {
        self.check_role(local_role(resource)?, Caller::Authenticated(who), now)
    }

    /// Checks that the signer is an administrator of the peer's organization.
    ///
    /// # Errors
    /// [`AclError`] when access is denied.
    pub fn check_admin(&self, signed: &SignedData, now: Timestamp) -> Result<(), AclError> {
        self.check_role(PrincipalRole::Admin, Caller::Signed(signed), now)
    }

    /// Checks that the signer is a member of the peer's organization.
    ///
    /// # Errors
    /// [`AclError`] when access is denied.
    pub fn check_member(&self, signed: &SignedData, now: Timestamp) -> Result<(), AclError> {
        self.check_role(PrincipalRole::Member, Caller::Signed(signed), now)
    }

    fn check_role(
        &self,
        role: PrincipalRole,
        caller: Caller<'_>,
        now: Timestamp,
    ) -> Result<(), AclError> {
        let policy = if role == PrincipalRole::Admin { "Admins" } else { "Members" };
        let identity = caller.identity(&self.local());
        let identity = identity.map_err(|source| AclError::Stranger { policy, source })?;
        Principal::Role { msp_id: self.msp_id.to_string(), role }
            .check(&identity, now)
            .map_err(|source| AclError::Local { policy, source })?;
        match caller {
            // The signature was verified with the same certificate.
            Caller::Authenticated(_) => Ok(()),
            Caller::Signed(signed) => {
                identity.verify(&signed.data, &signed.signature).map_err(AclError::Signature)
            }
        }
    }
}

/// The identity to check.
#[derive(Clone, Copy)]
enum Caller<'a> {
    Signed(&'a SignedData),
    Authenticated(&'a Authenticated),
}

impl Caller<'_> {
    fn identity(&self, msps: &MspManager) -> Result<Arc<Identity>, DeserializeError> {
        match self {
            Self::Signed(signed) => msps.deserialize_identity(&signed.identity),
            Self::Authenticated(who) => msps.identity_of(who),
        }
    }
}

/// An identity as a peer of a channel: valid by the channel's MSPs, of an organization of the
/// application group. `None` for all others, whatever their role on other channels.
#[must_use]
pub fn channel_peer(bundle: &Bundle, who: &Authenticated, now: Timestamp) -> Option<Arc<Identity>> {
    let identity = bundle.msps().identity_of(who).ok()?;
    bundle.application()?.org_of(identity.msp_id())?;
    check_peer(bundle.msps(), &identity, now).ok()?;
    Some(identity)
}

/// Checks that an identity is valid and has the role of a peer, or of a member if its MSP has no other
/// roles. `msps` are those that deserialized it.
///
/// # Errors
/// [`PrincipalError`] when it does not.
pub fn check_peer(
    msps: &MspManager,
    identity: &Identity,
    now: Timestamp,
) -> Result<(), PrincipalError> {
    let msp = msps.get(identity.msp_id().as_str());
    let roles = msp.is_some_and(|msp| msp.roles_enabled());
    let role = if roles { PrincipalRole::Peer } else { PrincipalRole::Member };
    Principal::Role { msp_id: identity.msp_id().to_string(), role }.check(identity, now)
}

/// The rule of a resource on a channel.
enum Rule {
    Local(PrincipalRole),
    Channel(String),
}

fn rule(bundle: &Bundle, resource: &str) -> Result<Rule, AclError> {
    let replaced = || bundle.application().and_then(|application| application.acl(resource));
    match default_rule(resource) {
        Some(DefaultRule::LocalAdmins) => Ok(Rule::Local(PrincipalRole::Admin)),
        Some(DefaultRule::LocalMembers) => Ok(Rule::Local(PrincipalRole::Member)),
        Some(DefaultRule::LocalAdminsByDefault) => {
            Ok(replaced().map_or(Rule::Local(PrincipalRole::Admin), Rule::Channel))
        }
        Some(DefaultRule::Channel(path)) => {
            Ok(Rule::Channel(replaced().unwrap_or_else(|| path.to_owned())))
        }
        None => replaced()
            .map(Rule::Channel)
            .ok_or_else(|| AclError::Unmapped { resource: resource.to_owned() }),
    }
}

fn local_role(resource: &str) -> Result<PrincipalRole, AclError> {
    match default_rule(resource) {
        Some(DefaultRule::LocalAdmins) => Ok(PrincipalRole::Admin),
        Some(DefaultRule::LocalMembers) => Ok(PrincipalRole::Member),
        Some(DefaultRule::Channel(_) | DefaultRule::LocalAdminsByDefault) => {
            Err(AclError::NoChannel { resource: resource.to_owned() })
        }
        None => Err(AclError::Unmapped { resource: resource.to_owned() }),
    }
}

fn evaluate(
    bundle: &Bundle,
    path: String,
    check: impl FnOnce(&weft_msp::policy::Policy) -> Result<(), PolicyError>,
) -> Result<(), AclError> {
    let policy = bundle.policies().get(&path);
    policy.and_then(|policy| check(policy)).map_err(|source| AclError::Policy {
        channel: bundle.channel_id().to_string(),
        policy: path,
        source,
    })
}
