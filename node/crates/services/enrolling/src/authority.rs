//! One CA of a server.

use std::sync::Arc;

use weft_crypto::{Certificate, CertificateAuthority};
use weft_ledger::kv::Kv;
use weft_settings::{Bootstrap, IssuingPolicy};

use crate::affiliation::Affiliation;
use crate::bounds::Bounds;
use crate::error::Refusal;
use crate::identity::{Identity, Standing};
use crate::registry::Registry;
use crate::request::check_name;
use crate::rights;
use crate::secret::{Cost, SecretHash, generate_secret};

/// A certificate that issues, with its key.
#[derive(Clone, Debug)]
pub struct Issuer {
    /// The certificate and the key.
    pub ca: CertificateAuthority,
    /// The certificates above it, up to the root.
    pub above: Vec<Certificate>,
}

impl Issuer {
    /// Its own certificate, then those above it.
    pub fn chain(&self) -> impl Iterator<Item = &Certificate> {
        std::iter::once(self.ca.certificate()).chain(&self.above)
    }
}

/// A CA with its registry.
pub struct Authority {
    /// The name by which requests choose it.
    pub name: String,
    /// Issues identities and CAs.
    pub issuer: Issuer,
    /// Issues TLS certificates; it may be the same.
    pub tls_issuer: Issuer,
    pub(crate) policy: IssuingPolicy,
    pub(crate) bounds: Bounds,
    pub(crate) registry: Registry,
}

impl Authority {
    /// The CA whose registry is in `store`, which has the [`COLUMNS`](crate::COLUMNS).
    pub fn new(
        name: &str,
        issuer: Issuer,
        tls_issuer: Issuer,
        policy: IssuingPolicy,
        store: Arc<dyn Kv>,
    ) -> Self {
        Self {
            name: name.to_owned(),
            issuer,
            tls_issuer,
            policy,
            bounds: Bounds::default(),
            registry: Registry::new(store),
        }
    }

    /// The same within `bounds`.
    #[must_use]
    pub fn within(self, bounds: Bounds) -> Self {
        Self { bounds, ..self }
    }

    /// The reserved names that hold a certificate from before they were reserved, which is not
    /// revoked. Expired ones count: blocks are validated without a clock.
    ///
    /// # Errors
    /// [`Refusal::Store`].
    pub fn twins(&self) -> Result<Vec<String>, Refusal> {
        let registry = self.registry.begin();
        let mut twins = Vec::new();
        for Identity { id, .. } in registry.identities(&Affiliation::default())? {
            if self.bounds.reserves(&id)
                && registry.certificates(Some(&id))?.iter().any(|one| one.revoked.is_none())
            {
                twins.push(id);
            }
        }
        Ok(twins)
    }

    /// Whether the registry is new or of an earlier generation, and so needs a
    /// [`bootstrap`](Self::bootstrap).
    ///
    /// # Errors
    /// [`Refusal::Store`], also for a registry of a later version.
    pub fn needs_bootstrap(&self, first: &Bootstrap) -> Result<bool, Refusal> {
        let registry = self.registry.begin();
        Ok(registry.is_new()? || registry.generation()? < first.generation.into())
    }

    /// Registers the first registrar and the first affiliations. No earlier secret or certificate
    /// authenticates afterwards: whoever had a registrar's may have registered any identity.
    ///
    /// # Errors
    /// [`Refusal::Malformed`] for an unusable name or an empty secret; [`Refusal::Store`].
    pub fn bootstrap(&self, first: &Bootstrap, secret: &str) -> Result<(), Refusal> {
        check_name("the registrar's id", &first.registrar)?;
        if secret.is_empty() {
            return Err(Refusal::Malformed("the registrar's secret is empty".to_owned()));
        }
        let registrar = Identity {
            id: first.registrar.clone(),
            kind: "client".to_owned(),
            affiliation: Affiliation::default(),
            attributes: rights::all(),
            secret: SecretHash::new(secret, Cost::CHOSEN)?,
            max_enrollments: -1,
            standing: Standing::default(),
        };
        let mut registry = self.registry.begin();
        registry.mark_bootstrap(first.generation.into());
        registry.disown_certificates()?;
        for identity in registry.identities(&Affiliation::default())? {
            let secret = SecretHash::new(&generate_secret()?, Cost::GENERATED)?;
            registry.put_identity(&Identity { secret, ..identity }, "locked");
        }
        registry.put_identity(&registrar, "registered");
        for name in &first.affiliations {
            registry.put_affiliation(&Affiliation::parse(name)?);
        }
        Ok(registry.commit().map(drop)?)
    }
}
