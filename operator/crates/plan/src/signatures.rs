//! Whether the signatures made here suffice for a config update, and which are missing.
//!
//! An update is checked against the config on the ledger by the rules that orderers apply
//! ([`Bundle::propose`]), so that nothing is sent that they would refuse, and missing signatures
//! are known beforehand.

use std::collections::BTreeSet;

use bytes::Bytes;
use prost::Message;
use weft_config::update::{self, UpdateError};
use weft_config::{Bundle, Organization, keys};
use weft_model::text::report;
use weft_msp::{Principal, SigningIdentity};
use weft_protos::common::{ConfigSignature, ConfigUpdate, ConfigUpdateEnvelope, Envelope};
use weft_types::config::{sign_update, update_envelope};
use weft_types::{SignError, Timestamp};

use crate::error::PlanError;

/// A config update with signatures.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedUpdate {
    /// The encoded `ConfigUpdate` that they sign.
    pub update: Bytes,
    /// The signatures.
    pub signatures: Vec<ConfigSignature>,
}

impl SignedUpdate {
    /// Reads an encoded `ConfigUpdateEnvelope`, bare or in the envelope that Fabric's
    /// `peer channel signconfigtx` leaves it in.
    ///
    /// # Errors
    /// [`PlanError::Signatures`].
    pub fn read(bytes: &[u8]) -> Result<SignedUpdate, PlanError> {
        let bytes = Bytes::copy_from_slice(bytes);
        let wrapped = Envelope::decode(bytes.clone()).ok().and_then(|e| update::update_of(&e).ok());
        let signed = match wrapped {
            Some(signed) => signed,
            None => ConfigUpdateEnvelope::decode(bytes).map_err(unreadable)?,
        };
        let content = ConfigUpdate::decode(signed.config_update.clone()).map_err(unreadable)?;
        if content.channel_id.is_empty() || signed.signatures.is_empty() {
            return Err(unreadable("it has no channel or no signature"));
        }
        Ok(SignedUpdate { update: signed.config_update, signatures: signed.signatures })
    }

    /// Adds an administrator's signature.
    ///
    /// # Errors
    /// [`PlanError::Sign`], [`PlanError::Nonce`].
    pub fn sign(&mut self, admin: &SigningIdentity) -> Result<(), PlanError> {
        self.signatures.push(sign_update(&self.update, admin, nonce()?).map_err(unsigned)?);
        Ok(())
    }

    /// MSP ids of the channel's organizations whose administrators have signed.
    pub fn signers(&self, bundle: &Bundle, now: Timestamp) -> BTreeSet<String> {
        let signatures = update::signed_data(&self.envelope()).unwrap_or_default();
        let members = bundle.application().into_iter().flat_map(|one| one.orgs.values());
        let ordering = bundle.orderer().into_iter().flat_map(|one| one.orgs.values());
        let members = members.map(|one| (keys::APPLICATION, &one.org));
        let has_signed = |(group, org): &(&str, &Organization)| {
            let admins = format!("/{}/{group}/{}/{}", keys::CHANNEL, org.name, keys::ADMINS);
            bundle.policies().evaluate(&admins, &signatures, now).is_ok()
        };
        let all = members.chain(ordering.map(|one| (keys::ORDERER, &one.org)));
        all.filter(has_signed).map(|(_, org)| org.msp_id.to_string()).collect()
    }

    /// Checks the update as orderers would. `sender` signs the envelope, which approves nothing.
    ///
    /// # Errors
    /// [`PlanError::Update`] when no signature can help, [`PlanError::Sign`], [`PlanError::Nonce`].
    pub fn check(
        self,
        bundle: &Bundle,
        sender: &SigningIdentity,
        now: Timestamp,
    ) -> Result<Verdict, PlanError> {
        let channel = bundle.channel_id();
        let envelope = update_envelope(channel, self.envelope(), sender, now, nonce()?);
        let envelope = envelope.map_err(unsigned)?;
        let Err(error) = bundle.propose(&envelope, now) else {
            return Ok(Verdict::Enough(Box::new(envelope)));
        };
        let message = report(&error);
        let UpdateError::Refused { policy, .. } = error else {
            return Err(PlanError::Update { channel: channel.clone(), what: message });
        };
        let missing =
            named_by(bundle, &policy).difference(&self.signers(bundle, now)).cloned().collect();
        Ok(Verdict::Missing(NeedsSignatures { signed: self, missing, message }))
    }

    fn envelope(&self) -> ConfigUpdateEnvelope {
        ConfigUpdateEnvelope {
            config_update: self.update.clone(),
            signatures: self.signatures.clone(),
        }
    }
}

fn unreadable(what: impl ToString) -> PlanError {
    PlanError::Signatures { what: what.to_string() }
}

/// An update that needs the agreement of others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NeedsSignatures {
    /// The update, with the signatures that it has.
    pub signed: SignedUpdate,
    /// MSP ids of organizations whose administrators can sign.
    pub missing: Vec<String>,
    /// A user-facing sentence: what is to be changed, and which policy asks for more.
    pub message: String,
}

/// The result of a check.
#[derive(Debug)]
pub enum Verdict {
    /// The signatures suffice: this envelope can be sent.
    Enough(Box<Envelope>),
    /// Signatures are missing.
    Missing(NeedsSignatures),
}

/// The administrators who sign here.
pub struct Signatories<'a> {
    /// Administrators, the one who sends first.
    pub admins: Vec<&'a SigningIdentity>,
    /// The time by which certificates must be valid.
    pub now: Timestamp,
}

impl Signatories<'_> {
    /// Signs an update and checks it.
    ///
    /// # Errors
    /// As [`SignedUpdate::check`].
    pub fn check(&self, bundle: &Bundle, update: &ConfigUpdate) -> Result<Verdict, PlanError> {
        let sender = self.admins.first().ok_or_else(|| PlanError::NoAdmin {
            organization: format!("the ordering service of channel {}", bundle.channel_id()),
        })?;
        let mut signed =
            SignedUpdate { update: update.encode_to_vec().into(), signatures: Vec::new() };
        self.admins.iter().try_for_each(|admin| signed.sign(admin))?;
        signed.check(bundle, sender, self.now)
    }
}

/// The MSPs that a policy names.
pub(crate) fn named_by(bundle: &Bundle, policy: &str) -> BTreeSet<String> {
    let named = bundle.policies().get(policy).and_then(|policy| policy.to_envelope());
    let principals = named.map(|envelope| envelope.identities).unwrap_or_default();
    let principals = principals.iter().filter_map(|one| Principal::decode(one).ok());
    principals.filter_map(|one| one.msp_id().map(str::to_owned)).collect()
}

fn unsigned(source: SignError) -> PlanError {
    PlanError::Sign { what: "a config update".to_owned(), source }
}

fn nonce() -> Result<weft_types::Nonce, PlanError> {
    weft_crypto::random_bytes().map_err(PlanError::Nonce)
}

#[cfg(test)]
#[path = "signatures_tests.rs"]
mod tests;
