//! cert-manager's `CertificateRequest`, as far as a CA that asks for its certificate needs it.

use std::borrow::Cow;
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::{ByteString, NamespaceResourceScope};
use kube::Resource;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use weft_api::IssuerRef;

use crate::identity::SecretData;
use crate::names::key;

/// A request to an issuer of cert-manager. It holds no key.
#[derive(Serialize, Deserialize, Clone, Debug)]
#[serde(rename_all = "camelCase")]
pub struct CertificateRequest {
    api_version: String,
    kind: String,
    metadata: ObjectMeta,
    spec: Value,
    #[serde(default, skip_serializing)]
    status: Status,
}

#[derive(Deserialize, Clone, Debug, Default)]
#[serde(default)]
struct Status {
    certificate: Option<ByteString>,
    ca: ByteString,
    conditions: Vec<Value>,
}

impl CertificateRequest {
    /// Asks for the certificate of a CA; `request` is PEM.
    pub fn new(
        metadata: ObjectMeta,
        issuer: &IssuerRef,
        request: &ByteString,
        lifetime: Duration,
    ) -> Self {
        let group = issuer.group.clone().unwrap_or_else(|| Self::group(&()).into());
        let issuer = IssuerRef { group: Some(group), ..issuer.clone() };
        let spec = json!({
            "request": request,
            "issuerRef": issuer,
            "isCA": true,
            "duration": format!("{}s", lifetime.as_secs()),
            "usages": ["digital signature", "cert sign", "crl sign"],
        });
        let (api_version, kind) = (Self::api_version(&()).into(), Self::kind(&()).into());
        Self { api_version, kind, metadata, spec, status: Status::default() }
    }

    /// Whether both ask the same issuer about the same key.
    pub fn asks_as(&self, other: &Self) -> bool {
        ["request", "issuerRef"].iter().all(|field| self.spec[field] == other.spec[field])
    }

    /// The certificates, under the keys of a CA's Secret.
    ///
    /// # Errors
    /// What the issuer says instead.
    pub fn answer(self) -> Result<SecretData, String> {
        let Status { certificate, ca, conditions } = self.status;
        let said = conditions.iter().rev().find(|one| one["type"] != "Approved");
        let said = said.and_then(|one| one["message"].as_str()).unwrap_or("no answer yet");
        Ok([(key::CA_CERT.to_owned(), certificate.ok_or(said)?), (key::CA_ROOT.to_owned(), ca)]
            .into())
    }
}

impl Resource for CertificateRequest {
    type DynamicType = ();
    type Scope = NamespaceResourceScope;

    fn kind((): &()) -> Cow<'_, str> {
        "CertificateRequest".into()
    }

    fn group((): &()) -> Cow<'_, str> {
        "cert-manager.io".into()
    }

    fn version((): &()) -> Cow<'_, str> {
        "v1".into()
    }

    fn plural((): &()) -> Cow<'_, str> {
        "certificaterequests".into()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}
