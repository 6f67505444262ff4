//! The Secrets of a group's CAs. One that holds a key is created and never written again.

use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use weft_api::IssuerRef;
use weft_crypto::Certificate;
use weft_model::pki::{self, CaSubject, Leaf, RootUse};
use weft_objects::group::GroupSpec;
use weft_objects::identity::{Ca, CaError, KeyPlace, SecretData};
use weft_objects::names::{component, key};
use weft_objects::resources::certificate_request::CertificateRequest;
use weft_objects::resources::labels;
use weft_objects::topology::Node;

use super::error::GroupError;
use super::routes::is_not_served;
use crate::apply::{ApplyError, Created};
use crate::controllers::context::Context;
use crate::controllers::stores::find;

/// Those of one group.
#[derive(Clone, Copy)]
pub(super) struct Secrets<'a> {
    pub context: &'a Context,
    pub spec: &'a GroupSpec,
}

impl Secrets<'_> {
    /// The cache may lag behind what was made a moment ago: a Secret counts as missing only when the
    /// API server says so.
    pub(super) async fn read(self, name: &str) -> Result<Option<SecretData>, GroupError> {
        let Self { context, spec } = self;
        let secret = match find(&context.stores.secrets, &spec.namespace, name) {
            Some(secret) => Some(Secret::clone(&secret)),
            None => context.applier.get::<Secret>(&spec.namespace, name).await?,
        };
        Ok(secret.and_then(|secret| secret.data))
    }

    /// No owner: it outlives its organization, unless the deletion policy is `Delete`.
    pub(super) fn build(self, name: &str, data: SecretData) -> Secret {
        let metadata = ObjectMeta {
            name: Some(name.to_owned()),
            namespace: Some(self.spec.namespace.clone()),
            labels: Some(labels::for_part(&self.spec.group, &self.spec.network, component::CA)),
            ..ObjectMeta::default()
        };
        let type_ = data.contains_key(key::CA_CERT).then(|| "kubernetes.io/tls".to_owned());
        Secret { metadata, type_, data: Some(data), ..Secret::default() }
    }

    /// If another writer was faster, its data counts.
    pub(super) async fn create(
        self,
        name: &str,
        data: SecretData,
    ) -> Result<SecretData, GroupError> {
        let (Created::New(secret) | Created::Existing(secret)) =
            self.context.applier.create(&self.build(name, data)).await?;
        Ok(secret.data.unwrap_or_default())
    }

    /// Makes a managed CA: a root, or one below the spec's issuer. `follows` is the identity CA whose
    /// place it takes.
    pub(super) async fn make(
        self,
        use_: RootUse,
        generation: u32,
        follows: Option<&Certificate>,
        place: &KeyPlace,
    ) -> Result<Ca, GroupError> {
        let (Self { context, spec }, now) = (self, self.context.now());
        let name = spec.group.ca_of(use_, generation);
        let subject = match follows {
            Some(present) => CaSubject::after(present, &spec.ca)
                .map_err(|source| CaError::Unusable { secret: name.clone(), source })?,
            None => pki::ca_name(&spec.msp_id, use_, generation).into(),
        };
        let Some(issuer) = &spec.ca.issuer_ref else {
            let made = Ca::make(&name, subject, use_, &spec.certificates, place, now)?;
            return Ok(Ca::read(&name, &self.create(&name, made.data).await?, place, now)?);
        };
        let request = format!("{name}-request");
        let signed = self.signed(&request, &subject, use_, issuer, place).await?;
        let data = signed.map_err(|why| CaError::Unsigned { secret: name.clone(), why })?;
        self.check(use_, &request, &Ca::read(&request, &data, place, context.now())?, follows)?;
        let data = self.create(&name, data).await?;
        self.delete_request(&name, &data).await?;
        Ok(Ca::read(&name, &data, place, context.now())?)
    }

    /// Deletes the request of the CA in the Secret `name`, if it has a copy of that CA's key.
    pub(super) async fn delete_request(
        self,
        name: &str,
        data: &SecretData,
    ) -> Result<(), GroupError> {
        let (Self { context, spec }, request) = (self, format!("{name}-request"));
        let copy = find(&context.stores.secrets, &spec.namespace, &request);
        let copy = copy.as_ref().and_then(|secret| secret.data.as_ref()?.get(key::CA_KEY));
        if copy.is_none() || copy != data.get(key::CA_KEY) {
            return Ok(());
        }
        if spec.ca.issuer_ref.as_ref().is_some_and(|issuer| !issuer.is_manual()) {
            context.applier.delete::<CertificateRequest>(&spec.namespace, &request).await?;
        }
        Ok(context.applier.delete::<Secret>(&spec.namespace, &request).await?)
    }

    /// A key with the certificate that `issuer` has given it, or who has to do what.
    async fn signed(
        self,
        name: &str,
        subject: &CaSubject,
        use_: RootUse,
        issuer: &IssuerRef,
        place: &KeyPlace,
    ) -> Result<Result<SecretData, String>, GroupError> {
        let spec = self.spec;
        let mut data = match self.read(name).await? {
            Some(data) => data,
            None => {
                self.create(name, Ca::request(name, subject, use_, &spec.certificates, place)?)
                    .await?
            }
        };
        let request = data.remove(key::CA_REQUEST).unwrap_or_default();
        if data.contains_key(key::CA_CERT) {
            return Ok(Ok(data));
        }
        if issuer.is_manual() {
            let (request, answer) = (key::CA_REQUEST, key::CA_CERT);
            return Ok(Err(format!(
                "sign {request} of Secret {name} as a CA, and add the chain up to your root there as {answer}"
            )));
        }
        let metadata = self.build(name, SecretData::new()).metadata;
        let metadata = ObjectMeta { owner_references: Some(vec![spec.owner.clone()]), ..metadata };
        let asking =
            CertificateRequest::new(metadata, issuer, &request, spec.certificates.ca_duration);
        let answer = match self.ask(name, asking).await {
            Err(error) if is_not_served(&error) => Err("cert-manager is not installed".to_owned()),
            asked => asked?.answer().map_err(|said| format!("CertificateRequest {name}: {said}")),
        };
        Ok(answer.map(|certificates| data.into_iter().chain(certificates).collect()))
    }

    /// A request cannot be changed: one for another key or issuer is replaced.
    async fn ask(
        self,
        name: &str,
        asking: CertificateRequest,
    ) -> Result<CertificateRequest, ApplyError> {
        let (applier, namespace) = (&self.context.applier, &self.spec.namespace);
        if let Some(asked) = applier.get::<CertificateRequest>(namespace, name).await? {
            if asked.asks_as(&asking) {
                return Ok(asked);
            }
            applier.delete::<CertificateRequest>(namespace, name).await?;
        }
        applier.create(&asking).await.map(|_| asking)
    }

    /// Checks that a CA is of the network's suite.
    pub(super) fn check_suite(self, use_: RootUse, secret: &str, ca: &Ca) -> Result<(), CaError> {
        pki::check_suite(ca.chain().iter(), use_.suite(&self.spec.certificates))
            .map_err(|source| CaError::Unusable { secret: secret.to_owned(), source })
    }

    /// Checks that nodes accept what a CA from elsewhere issues to the group, and that it may take the
    /// place of the identity CA `follows`.
    pub(super) fn check(
        self,
        use_: RootUse,
        secret: &str,
        ca: &Ca,
        follows: Option<&Certificate>,
    ) -> Result<(), CaError> {
        self.check_suite(use_, secret, ca)?;
        let (spec, group) = (self.spec, self.spec.group.name());
        let users = spec.users.iter().flat_map(|user| pki::leaves_of(user, &group));
        let leaves: Vec<Leaf> = spec.nodes.iter().flat_map(Node::leaves).chain(users).collect();
        let now = self.context.now();
        let succeeds = |present| pki::check_successor(present, ca.certificate(), &spec.ca);
        pki::check_issuer(ca.chain(), use_, &spec.msp_id, &leaves, now, &spec.certificates)
            .and_then(|()| follows.map_or(Ok(()), succeeds))
            .map_err(|source| CaError::Unusable { secret: secret.to_owned(), source })
    }
}
