//! A membership service provider: what makes a certificate a member of an organization.
//!
//! The rules are those of Fabric's X.509 MSP from version 1.4.3 on, which 3.0 keeps
//! (msp/mspimplsetup.go `setupV142`, msp/mspimplvalidate.go).

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};

use bytes::Bytes;
use weft_base::report;
use weft_crypto::pem::Leading;
use weft_crypto::{Certificate, Crl, KeyAlgorithm, Suite};
use weft_protos::{
    common::MspPrincipal,
    ext::decode,
    msp::{FabricCryptoConfig, FabricMspConfig, MspConfig, SerializedIdentity},
};
use weft_types::MspId;

use crate::{
    chain::{Cas, ChainError, Issuer, Roots, is_sm2},
    error::{DeserializeError, MAX_SERIALIZED_IDENTITY, MspError},
    identity::{Identity, IdentityError, IdentityId, NodeRole, ValidAt, Window},
    principal::PrincipalError,
    realm::Realm,
    recent::Recent,
    revocation::{self, Revocations},
    rules::Rules,
    units::Units,
};

/// `MspConfig.type` of an X.509 MSP.
const TYPE_X509: i32 = 0;

/// An X.509 MSP, set up and unchanging.
#[derive(Debug, Clone)]
pub struct Msp {
    parsed: Arc<Parsed>,
    takes_ed25519: bool,
    only_sm2: bool,
}

/// What follows from a definition and the rules alone, so that channels can share it.
#[derive(Debug)]
struct Parsed {
    id: MspId,
    cas: Cas,
    roots: Vec<Certificate>,
    intermediates: Vec<Certificate>,
    tls_roots: Vec<Certificate>,
    tls_intermediates: Vec<Certificate>,
    revocations: Revocations,
    tls_lists: Vec<(Certificate, Crl)>,
    units: Units,
    admins: Vec<Certificate>,
    admin_ids: BTreeSet<IdentityId>,
}

impl Msp {
    /// Sets up the MSP that `config` defines. Its CAs may have expired: that matters only when an
    /// identity is validated at a time.
    ///
    /// # Errors
    /// [`MspError`] naming the part of the definition that cannot be used.
    pub fn new(config: &FabricMspConfig) -> Result<Self, MspError> {
        Self::with_rules(config, Rules::V0)
    }

    /// As [`Self::new`], under the rules that a channel selects.
    ///
    /// # Errors
    /// [`MspError`] naming the part of the definition that cannot be used.
    pub fn with_rules(config: &FabricMspConfig, rules: Rules) -> Result<Self, MspError> {
        static RECENT: LazyLock<Recent<Msp>> = LazyLock::new(Recent::new);
        RECENT.get_or_parse(config, rules, || Self::parse(config, rules))
    }

    fn parse(config: &FabricMspConfig, rules: Rules) -> Result<Self, MspError> {
        let id = MspId::new(&config.name).map_err(MspError::Id)?;
        let read = Reader { id: &id, rules };
        let roots = read.certificates("root certificate", &config.root_certs)?;
        read.check_hashes(config.crypto_config.as_ref(), &roots)?;
        let intermediates =
            read.certificates("intermediate certificate", &config.intermediate_certs)?;
        let (tls_roots, tls_intermediates) = read.tls(config)?;
        let cas = read.cas(&roots, &intermediates)?;
        let lists = read.lists(&config.revocation_list)?;
        let revocations = Revocations::new(&cas, &lists, rules);
        let units = Units::new(config, &cas).map_err(|(unit, error)| MspError::Unit {
            msp_id: id.clone(),
            unit,
            reason: report(&error),
        })?;
        let admins = read.certificates("administrator", &config.admins)?;
        let admin_ids = admins.iter().map(Certificate::canonical_fingerprint).collect();
        let tls_lists = revocation::signed_by(tls_roots.iter().chain(&tls_intermediates), &lists);
        let parsed = Parsed {
            id,
            cas,
            roots,
            intermediates,
            tls_roots,
            tls_intermediates,
            revocations,
            tls_lists,
            units,
            admins,
            admin_ids,
        };
        let msp = Self { parsed: Arc::new(parsed), takes_ed25519: true, only_sm2: false };
        msp.check_intermediates()?;
        msp.check_admins()?;
        Ok(msp)
    }

    /// Sets up the MSP of a channel's `MSP` value.
    ///
    /// # Errors
    /// [`MspError`] as for [`Self::new`]; [`MspError::Type`] when it is not an X.509 MSP.
    pub fn from_config(config: &MspConfig) -> Result<Self, MspError> {
        if config.r#type != TYPE_X509 {
            return Err(MspError::Type(config.r#type));
        }
        let config: FabricMspConfig =
            decode("X.509 MSP definition", config.config.clone()).map_err(MspError::Decode)?;
        Self::new(&config)
    }

    /// The same in a channel without the capability V3_0: identities of Ed25519 are invalid.
    #[must_use]
    pub fn without_ed25519(self) -> Self {
        Self { takes_ed25519: false, ..self }
    }

    /// The same in a GM channel: only identities of SM2 are valid. `None` without a root of SM2.
    #[must_use]
    pub fn only_sm2(self) -> Option<Self> {
        self.parsed.roots.iter().any(is_sm2).then_some(Self { only_sm2: true, ..self })
    }

    /// The revocation lists that a CA of TLS signed, each with that CA.
    #[must_use]
    pub fn tls_revocation_lists(&self) -> &[(Certificate, Crl)] {
        &self.parsed.tls_lists
    }

    /// The MSP's id.
    #[must_use]
    pub fn id(&self) -> &MspId {
        &self.parsed.id
    }

    /// Root certificates of identities.
    #[must_use]
    pub fn root_certificates(&self) -> &[Certificate] {
        &self.parsed.roots
    }

    /// Intermediate certificates of identities.
    #[must_use]
    pub fn intermediate_certificates(&self) -> &[Certificate] {
        &self.parsed.intermediates
    }

    /// Root certificates of TLS.
    #[must_use]
    pub fn tls_root_certificates(&self) -> &[Certificate] {
        &self.parsed.tls_roots
    }

    /// Intermediate certificates of TLS.
    #[must_use]
    pub fn tls_intermediate_certificates(&self) -> &[Certificate] {
        &self.parsed.tls_intermediates
    }

    /// The certificates of all its CAs.
    pub fn cas(&self) -> impl Iterator<Item = &Certificate> {
        [
            &self.parsed.roots,
            &self.parsed.intermediates,
            &self.parsed.tls_roots,
            &self.parsed.tls_intermediates,
        ]
        .into_iter()
        .flatten()
    }

    /// A CA that is listed with two certificates of one key, whose lifetimes overlap. Under
    /// [`Rules::V1`] nothing that it issues in that time is valid.
    #[must_use]
    pub fn ca_listed_twice(&self) -> Option<&Certificate> {
        self.parsed.cas.listed_twice()
    }

    /// Certificates of the administrators that are listed.
    #[must_use]
    pub fn admins(&self) -> &[Certificate] {
        &self.parsed.admins
    }

    /// Whether identities are distinguished by role (NodeOUs).
    #[must_use]
    pub fn roles_enabled(&self) -> bool {
        self.parsed.units.roles_enabled()
    }

    /// Whether an organizational unit stands for `role`.
    #[must_use]
    pub fn defines(&self, role: NodeRole) -> bool {
        self.parsed.units.defines(role)
    }

    /// Reads an encoded `msp.SerializedIdentity` of this MSP.
    ///
    /// # Errors
    /// [`DeserializeError`] when it is malformed, of another MSP, or its certificate does not lead
    /// to a root.
    pub fn deserialize_identity(&self, serialized: &[u8]) -> Result<Identity, DeserializeError> {
        if serialized.len() > MAX_SERIALIZED_IDENTITY {
            return Err(DeserializeError::TooLarge { size: serialized.len() });
        }
        let serialized = Bytes::copy_from_slice(serialized);
        let decoded: SerializedIdentity =
            decode("serialized identity", serialized.clone()).map_err(DeserializeError::Decode)?;
        if decoded.mspid != self.parsed.id.as_str() {
            let expected = self.parsed.id.clone();
            return Err(DeserializeError::OtherMsp { expected, found: decoded.mspid });
        }
        self.read_identity(serialized, &decoded.id_bytes)
    }

    pub(crate) fn read_identity(
        &self,
        serialized: Bytes,
        pem: &[u8],
    ) -> Result<Identity, DeserializeError> {
        let msp_id = || self.parsed.id.clone();
        let plain = Leading::of(pem).is_some_and(|block| block.is_plain_certificate());
        let certificate = Certificate::from_channel_pem(pem)
            .map_err(|source| DeserializeError::Certificate { msp_id: msp_id(), source })?;
        self.identity(certificate, serialized)
            .map(|identity| Identity { plain, ..identity })
            .map_err(|source| DeserializeError::Untrusted { msp_id: msp_id(), source })
    }

    /// Checks that `identity` is a valid member of its MSP: [`Identity::validate`].
    ///
    /// # Errors
    /// [`IdentityError`] when it is not.
    pub fn validate(
        &self,
        identity: &Identity,
        at: impl Into<ValidAt>,
    ) -> Result<(), IdentityError> {
        identity.validate(at)
    }

    /// Checks an identity against a principal: [`Identity::satisfies`].
    ///
    /// # Errors
    /// [`PrincipalError`] when it does not satisfy it.
    pub fn satisfies(
        &self,
        identity: &Identity,
        principal: &MspPrincipal,
        at: impl Into<ValidAt>,
    ) -> Result<(), PrincipalError> {
        identity.satisfies(principal, at)
    }

    fn identity(
        &self,
        certificate: Certificate,
        serialized: Bytes,
    ) -> Result<Identity, ChainError> {
        let issuer = self.parsed.cas.issuer_of(&certificate)?;
        let id = certificate.canonical_fingerprint();
        Ok(Identity {
            msp_id: self.parsed.id.clone(),
            serialized,
            plain: false,
            id,
            certifiers: issuer.path.certifiers,
            roles: self.parsed.units.roles(certificate.subject_ous()),
            roles_enabled: self.parsed.units.roles_enabled(),
            listed_admin: self.parsed.admin_ids.contains(&id),
            window: Window::of(&certificate).intersect(issuer.path.window),
            verdict: self.verdict_on(&certificate, issuer),
            realm: Realm::NONE,
            certificate,
        })
    }

    /// The conditions of a certificate's validity, except time.
    fn verdict_on(
        &self,
        certificate: &Certificate,
        issuer: Issuer<'_>,
    ) -> Result<(), IdentityError> {
        if certificate.is_ca() {
            return Err(IdentityError::IsAuthority);
        }
        match certificate.public_key().algorithm() {
            KeyAlgorithm::Ed25519 if !self.takes_ed25519 => {
                return Err(IdentityError::KeyAlgorithm);
            }
            KeyAlgorithm::Rsa => return Err(IdentityError::Rsa),
            _ => {}
        }
        if self.only_sm2 && !is_sm2(certificate) {
            return Err(IdentityError::NotSm2);
        }
        // Fabric ignores the key usage, so under CAs that it can load it counts for nothing.
        let signs = certificate.key_usage().is_none_or(|usage| usage.digital_signature);
        if !signs && is_sm2(&issuer.ca.certificate) {
            return Err(IdentityError::NotForSigning);
        }
        if issuer.ca.is_inner {
            return Err(IdentityError::IssuerNotLeaf { issuer: issuer.ca.name() });
        }
        if self.parsed.revocations.has_unnamed_list {
            return Err(IdentityError::UnnamedList);
        }
        if self.parsed.revocations.contain(issuer.index, certificate) {
            let serial = revocation::serial_text(certificate);
            return Err(IdentityError::Revoked { serial });
        }
        self.parsed.units.check(certificate.subject_ous(), &issuer.path.certifiers)
    }

    /// The issuer is found by its signature alone: a CA need not meet the rules for a leaf.
    fn check_intermediates(&self) -> Result<(), MspError> {
        let revoked = self.parsed.cas.intermediates().find(|ca| {
            let certificate = &ca.certificate;
            self.parsed.cas.iter().enumerate().any(|(index, above)| {
                self.parsed.revocations.contain(index, certificate)
                    && certificate.verify_signed_by(&above.certificate).is_ok()
            })
        });
        match revoked {
            None => Ok(()),
            Some(ca) => Err(MspError::AuthorityRevoked {
                msp_id: self.parsed.id.clone(),
                subject: ca.certificate.subject_text().to_owned(),
            }),
        }
    }

    fn check_admins(&self) -> Result<(), MspError> {
        for (index, certificate) in self.parsed.admins.iter().enumerate() {
            self.check_admin(index, certificate)?;
        }
        if self.parsed.admins.is_empty() && !self.parsed.units.defines(NodeRole::Admin) {
            return Err(MspError::NoAdministrators { msp_id: self.parsed.id.clone() });
        }
        Ok(())
    }

    fn check_admin(&self, index: usize, certificate: &Certificate) -> Result<(), MspError> {
        let msp_id = || self.parsed.id.clone();
        let admin = self
            .identity(certificate.clone(), Bytes::new())
            .map_err(|source| MspError::AdminUntrusted { msp_id: msp_id(), index, source })?;
        if !self.parsed.units.roles_enabled() {
            return admin.validate(ValidAt::Issuance).map_err(|source| MspError::AdminInvalid {
                msp_id: msp_id(),
                index,
                source,
            });
        }
        let roles = admin.roles();
        if roles.contains(NodeRole::Client) || roles.contains(NodeRole::Admin) {
            return Ok(());
        }
        Err(MspError::AdminRole { msp_id: msp_id(), index })
    }
}

/// Reads the parts of a definition, adding the MSP's id to what goes wrong.
struct Reader<'a> {
    id: &'a MspId,
    rules: Rules,
}

impl Reader<'_> {
    /// The names decide nothing: each key has its own hash. Tools write Fabric's for any root.
    fn check_hashes(
        &self,
        config: Option<&FabricCryptoConfig>,
        roots: &[Certificate],
    ) -> Result<(), MspError> {
        let Some(config) = config else { return Ok(()) };
        let suites = roots.iter().map(|root| root.public_key().suite()).chain([Suite::P256Sha256]);
        let check = |name: &str, name_of: fn(Suite) -> &'static str| {
            if name.is_empty() || suites.clone().any(|suite| name_of(suite) == name) {
                return Ok(());
            }
            Err(MspError::HashFunction { msp_id: self.id.clone(), name: name.to_owned() })
        };
        check(&config.signature_hash_family, Suite::hash_family)?;
        check(&config.identity_identifier_hash_function, Suite::hash_name)
    }

    fn certificates(
        &self,
        list: &'static str,
        pems: &[Bytes],
    ) -> Result<Vec<Certificate>, MspError> {
        let read = |(index, pem): (usize, &Bytes)| {
            Certificate::from_channel_pem(pem).map_err(|source| MspError::Certificate {
                msp_id: self.id.clone(),
                list,
                index,
                source,
            })
        };
        pems.iter().enumerate().map(read).collect()
    }

    fn cas(&self, roots: &[Certificate], intermediates: &[Certificate]) -> Result<Cas, MspError> {
        if roots.is_empty() {
            return Err(MspError::NoRoots { msp_id: self.id.clone() });
        }
        Cas::new(roots, intermediates, Roots::SelfSigned, self.rules)
            .map_err(|source| MspError::Authorities { msp_id: self.id.clone(), source })
    }

    fn tls(
        &self,
        config: &FabricMspConfig,
    ) -> Result<(Vec<Certificate>, Vec<Certificate>), MspError> {
        let roots = self.certificates("TLS root certificate", &config.tls_root_certs)?;
        let intermediates =
            self.certificates("TLS intermediate certificate", &config.tls_intermediate_certs)?;
        Cas::new(&roots, &intermediates, Roots::AnySigner, self.rules)
            .map_err(|source| MspError::TlsAuthorities { msp_id: self.id.clone(), source })?;
        Ok((roots, intermediates))
    }

    fn lists(&self, lists: &[Bytes]) -> Result<Vec<Crl>, MspError> {
        let read = |(index, list): (usize, &Bytes)| {
            revocation::parse(list, self.rules).map_err(|error| MspError::RevocationList {
                msp_id: self.id.clone(),
                index,
                reason: report(&error),
            })
        };
        lists.iter().enumerate().map(read).collect()
    }
}
