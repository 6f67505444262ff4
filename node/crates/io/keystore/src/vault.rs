//! Keys in the transit engine of Vault
//! (<https://developer.hashicorp.com/vault/api-docs/secret/transit>).

use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::header::HeaderValue;
use reqwest::redirect::Policy;
use reqwest::{Certificate, Client, Method, StatusCode};
use serde_json::{Value, json};
use weft_base::report;
use weft_crypto::{PrivateKey, PublicKey, Scheme, SignError, Signer};
use weft_keyfile::read_secret;
use weft_rpc::tls::certificates_from_pem;
use weft_settings::SignerVault;

use crate::calls;
use crate::error::KeystoreError;

/// Shorter than the wait of a signer's clients, so that they learn what has failed.
const TIMEOUT: Duration = Duration::from_secs(2);

/// One transit engine.
pub(crate) struct Vault {
    settings: SignerVault,
    client: Client,
}

/// One version of a key. A rotation in Vault adds another, which no certificate has.
struct TransitKey {
    vault: Arc<Vault>,
    name: String,
    version: u64,
}

impl Vault {
    pub(crate) fn new(settings: SignerVault) -> Result<Arc<Self>, KeystoreError> {
        let mut roots = Vec::new();
        for file in &settings.root_cas {
            let origin = file.display().to_string();
            roots.extend(certificates_from_pem(read_secret(file)?.as_bytes(), &origin)?);
        }
        if roots.is_empty() {
            roots.extend_from_slice(webpki_root_certs::TLS_SERVER_ROOT_CERTS);
        }
        let roots = roots.iter().filter_map(|root| Certificate::from_der(root).ok());
        // The token goes to no other server.
        let builder = Client::builder().redirect(Policy::none()).no_proxy().tls_certs_only(roots);
        let client = builder.build().map_err(|error| failed(&settings, report(&error)))?;
        Ok(Arc::new(Self { settings, client }))
    }

    /// Vault keeps a key that exists. A new one cannot be exported.
    pub(crate) fn create(&self, name: &str) -> Result<(), KeystoreError> {
        self.call(&format!("keys/{name}"), Some(json!({"type": "ecdsa-p256"}))).map(drop)
    }

    /// The oldest version of a key.
    pub(crate) fn open(self: &Arc<Self>, name: &str) -> Result<PrivateKey, KeystoreError> {
        let data = self.call(&format!("keys/{name}"), None)?;
        let versions = data["keys"].as_object().into_iter().flatten();
        let versions = versions.filter_map(|(version, key)| {
            let public = PublicKey::from_spki_pem(key["public_key"].as_str()?).ok()?;
            Some((version.parse::<u64>().ok()?, public))
        });
        let Some((version, public)) = versions.min_by_key(|(version, _)| *version) else {
            return Err(failed(&self.settings, format!("{name} is no key of ECDSA")));
        };
        let key = TransitKey { vault: self.clone(), name: name.to_owned(), version };
        Ok(PrivateKey::held_by(key, public))
    }

    /// Writes `body` to a path of the engine, or else reads it. Returns the answer's data.
    fn call(&self, path: &str, body: Option<Value>) -> Result<Value, KeystoreError> {
        let SignerVault { address, mount, namespace, token_file, .. } = &self.settings;
        let mut token = HeaderValue::from_str(read_secret(token_file)?.trim())
            .map_err(|_| failed(&self.settings, "the token is not one line".to_owned()))?;
        token.set_sensitive(true);
        let path = format!("{}/{path}", mount.trim_matches('/'));
        let url = format!("{}/v1/{path}", address.trim_end_matches('/'));
        let mut request = match body {
            Some(body) => self.client.request(Method::POST, url).body(body.to_string()),
            None => self.client.request(Method::GET, url),
        };
        if !namespace.is_empty() {
            request = request.header("X-Vault-Namespace", namespace);
        }
        let request = request.header("X-Vault-Token", token);
        let answer = calls::wait_for(TIMEOUT, async move {
            let unanswered = |error: reqwest::Error| report(&error.without_url());
            let response = request.send().await.map_err(unanswered)?;
            let status = response.status();
            data_of(&path, status, &response.bytes().await.map_err(unanswered)?)
        });
        answer.map_err(|reason| failed(&self.settings, reason))
    }
}

fn data_of(path: &str, status: StatusCode, body: &[u8]) -> Result<Value, String> {
    let mut body: Value = serde_json::from_slice(body).unwrap_or_default();
    if status.is_success() {
        return Ok(body.get_mut("data").map(Value::take).unwrap_or_default());
    }
    let errors = body["errors"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let words = Vec::from_iter(errors.flat_map(str::split_whitespace));
    Err(format!("{path}: {status} {:.300}", words.join(" ")).trim_end().to_owned())
}

fn failed(settings: &SignerVault, reason: String) -> KeystoreError {
    KeystoreError::Vault { address: settings.address.clone(), reason }
}

impl Signer for TransitKey {
    /// Vault gets only the message's hash.
    fn sign(&self, scheme: Scheme, message: &[u8]) -> Result<Vec<u8>, SignError> {
        let hash = match scheme {
            Scheme::EcdsaSha256 => "sha2-256",
            Scheme::EcdsaSha384 => "sha2-384",
            _ => return Err(SignError::Failed),
        };
        let request = json!({
            "input": STANDARD.encode(scheme.input(message)),
            "prehashed": true,
            "hash_algorithm": hash,
            "key_version": self.version,
        });
        let data = self.vault.call(&format!("sign/{}", self.name), Some(request))?;
        // It has the form `vault:v1:BASE64`.
        let encoded = data["signature"].as_str().and_then(|text| text.rsplit(':').next());
        encoded.and_then(|encoded| STANDARD.decode(encoded).ok()).ok_or(SignError::Failed)
    }
}
