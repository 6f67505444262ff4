//! The two CAs of a group together, and the MSP that they make up.

use weft_crypto::{Certificate, Crl};
use weft_model::Certificates;
use weft_model::pki::rollover::Rollover;
use weft_model::pki::{self, CaChain, Cause, RootUse, rollover};
use weft_msp::folder::{FolderParts, NodeOus};
use weft_protos::msp::FabricMspConfig;
use weft_types::{MspId, Timestamp};

use super::ca::Ca;
use super::error::IdentityError;
use super::place::KeyPlace;

/// The two CAs of a group, which make up an MSP.
#[derive(Clone, Debug)]
pub struct CaPair {
    msp_id: MspId,
    identity: Ca,
    tls: Ca,
    certificates: Certificates,
    /// The other two during a roll-over.
    beside: Vec<Ca>,
    /// The last roll-over.
    rollover: Option<Rollover>,
    /// Where the new keys of its leaves are created.
    pub(super) place: KeyPlace,
    parts: FolderParts,
    definition: FabricMspConfig,
}

impl CaPair {
    /// Combines the two. Certificates from before a renewal are left out when the MSP cannot hold
    /// both.
    ///
    /// # Errors
    /// [`IdentityError::Msp`] when they do not make up an MSP that nodes accept.
    pub fn new(
        msp_id: MspId,
        identity: Ca,
        tls: Ca,
        certificates: Certificates,
    ) -> Result<CaPair, IdentityError> {
        let (identity, tls) = match definition_of(&msp_id, &parts(&identity, &tls)) {
            Ok(_) => (identity, tls),
            Err(_) => (identity.without_earlier(), tls.without_earlier()),
        };
        let parts = parts(&identity, &tls);
        let definition = definition_of(&msp_id, &parts)?;
        Ok(CaPair {
            msp_id,
            identity,
            tls,
            certificates,
            beside: Vec::new(),
            rollover: None,
            place: KeyPlace::default(),
            parts,
            definition,
        })
    }

    /// The same after this roll-over, or during it.
    #[must_use]
    pub fn after(self, rollover: Option<Rollover>) -> CaPair {
        CaPair { rollover, ..self }
    }

    /// The same, which creates new keys in this place. A signer keeps each of them for good.
    #[must_use]
    pub fn creating_keys(self, place: KeyPlace) -> CaPair {
        CaPair { place, ..self }
    }

    /// As [`Rollover::has_leaked`].
    pub(super) fn has_leaked(&self, use_: RootUse, found: Option<&Certificate>) -> bool {
        let beside = RootUse::ALL.iter().zip(&self.beside).find(|(one, _)| **one == use_);
        let beside = beside.map(|(_, ca)| ca.certificate());
        let issuing = self.ca(use_).certificate();
        self.rollover.as_ref().is_some_and(|last| last.has_leaked(found, issuing, beside))
    }

    /// As [`Rollover::secrets_generation`].
    pub fn secrets_generation(&self) -> u32 {
        Rollover::secrets_generation(self.rollover.as_ref())
    }

    /// The same, with an MSP that trusts the other two CAs of a roll-over as well.
    ///
    /// # Errors
    /// [`IdentityError::Msp`] when the four cannot be in one MSP.
    pub fn beside(self, [identity, tls]: [Ca; 2]) -> Result<CaPair, IdentityError> {
        rollover::check_overlap(self.identity.chain(), identity.chain())
            .map_err(|source| IdentityError::Msp { msp_id: self.msp_id.clone(), source })?;
        let CaPair { identity, tls, parts, .. } =
            CaPair::new(self.msp_id.clone(), identity, tls, self.certificates)?;
        let parts = rollover::overlapping(self.parts.clone(), parts);
        CaPair { beside: vec![identity, tls], ..self }.with(parts)
    }

    /// The same with lists that also revoke `serials`, on purpose.
    ///
    /// # Errors
    /// [`IdentityError::Msp`] when a CA cannot revoke.
    pub fn revoking(
        self,
        known: &[Crl],
        serials: &[String],
        now: Timestamp,
    ) -> Result<CaPair, IdentityError> {
        self.revoking_for(known, &pki::on_purpose(serials), now)
    }

    /// The same with [revocation lists](pki::revocation_lists).
    ///
    /// # Errors
    /// [`IdentityError::Msp`] when a CA cannot revoke.
    pub fn revoking_for(
        self,
        known: &[Crl],
        revoked: &[(String, Cause)],
        now: Timestamp,
    ) -> Result<CaPair, IdentityError> {
        let revocation_lists = pki::revocation_lists(self.chains(), known, revoked, now)
            .map_err(|source| IdentityError::Msp { msp_id: self.msp_id.clone(), source })?;
        let parts = FolderParts { revocation_lists, ..self.parts.clone() };
        self.with(parts)
    }

    /// Those of the lists that one of its CAs has signed.
    pub fn signed(&self, lists: &[Crl]) -> Vec<Crl> {
        let is_own =
            |list: &&Crl| self.chains().any(|ca| list.verify_signed_by(ca.certificate()).is_ok());
        lists.iter().filter(is_own).cloned().collect()
    }

    fn chains(&self) -> impl Iterator<Item = &CaChain> {
        [&self.identity, &self.tls].into_iter().chain(&self.beside).map(Ca::chain)
    }

    fn with(self, parts: FolderParts) -> Result<CaPair, IdentityError> {
        Ok(CaPair { definition: definition_of(&self.msp_id, &parts)?, parts, ..self })
    }

    /// The certificates and lists of the MSP.
    pub fn parts(&self) -> &FolderParts {
        &self.parts
    }

    /// The MSP's id.
    pub fn msp_id(&self) -> &MspId {
        &self.msp_id
    }

    /// Issues identities.
    pub fn identity(&self) -> &Ca {
        &self.identity
    }

    /// Issues TLS certificates.
    pub fn tls(&self) -> &Ca {
        &self.tls
    }

    /// Lifetimes of what they issue.
    pub fn certificates(&self) -> &Certificates {
        &self.certificates
    }

    /// The MSP as a channel's config holds it.
    pub fn definition(&self) -> &FabricMspConfig {
        &self.definition
    }

    /// The CA for that use.
    pub fn ca(&self, use_: RootUse) -> &Ca {
        match use_ {
            RootUse::Identity => &self.identity,
            RootUse::Tls => &self.tls,
        }
    }
}

/// The MSP of the two, as nodes accept it.
fn definition_of(msp_id: &MspId, parts: &FolderParts) -> Result<FabricMspConfig, IdentityError> {
    pki::define_msp(msp_id, parts)
        .map_err(|source| IdentityError::Msp { msp_id: msp_id.clone(), source })
}

/// The parts of a group's MSP. Roles are tied to the issuing CA, except while certificates from before
/// its renewal are trusted too: a role can be tied to one certificate alone, and identities exist under
/// both.
fn parts(identity: &Ca, tls: &Ca) -> FolderParts {
    let parts = pki::msp_parts(identity.chain(), tls.chain());
    let untied = identity.has_earlier().then(|| NodeOus::customary(""));
    FolderParts {
        roots: identity.roots(),
        intermediates: identity.intermediates(),
        tls_roots: tls.roots(),
        tls_intermediates: tls.intermediates(),
        node_ous: untied.or(parts.node_ous),
        ..FolderParts::default()
    }
}
