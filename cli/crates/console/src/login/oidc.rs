//! The console as a client of an OpenID Connect provider: the authorization code flow with PKCE
//! (OpenID Connect Core 1.0, section 3.1; RFC 7636). The provider's document and keys are read for each
//! login, so that new keys work at once.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{AlgorithmFamily, DecodingKey, Validation};
use reqwest::header::RETRY_AFTER;
use reqwest::{Client, RequestBuilder, StatusCode, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use weft_base::report;
use weft_crypto::sha256;
use weft_model::console::Oidc;

use super::claims::{Claims, Nobody, Recognized};
use crate::error::{Cause, ConsoleError};
use crate::{files, outbound};

pub(super) const CALLBACK: &str = "/login/callback";
const MAX_ANSWER_BYTES: usize = 1024 * 1024;
const GROUPS_SCOPE: &str = "groups";
/// How often a busy UserInfo endpoint is asked again, while the person waits.
const RETRIES: usize = 2;
const DEFAULT_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(3);

/// A login fails.
#[derive(Debug, thiserror::Error)]
pub(super) enum OidcError {
    #[error("failed to get {what} from the provider; the console's log has the cause")]
    Provider {
        what: &'static str,
        #[source]
        source: Cause,
    },
    #[error("the provider's answer is refused: {0}")]
    Refused(String),
}

/// The provider answers with an error.
#[derive(Debug, thiserror::Error)]
#[error("it answered {status}: {code}")]
struct Declined {
    status: StatusCode,
    code: Value,
    retry_after: Option<Duration>,
}

/// Whether a login asks for the scope `groups` although the settings do not name it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum GroupsScope {
    IfListed,
    /// Keycloak lists all scopes of a realm, also those that it refuses to this client.
    Never,
}

pub(crate) struct Provider {
    settings: Oidc,
    redirect: String,
    client: Client,
}

#[derive(Deserialize)]
struct Discovery {
    issuer: String,
    authorization_endpoint: String,
    token_endpoint: String,
    jwks_uri: String,
    userinfo_endpoint: Option<String>,
    scopes_supported: Option<Vec<String>>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
}

#[derive(Deserialize)]
struct Tokens {
    id_token: String,
    access_token: Option<String>,
}

#[derive(Deserialize)]
struct Keys {
    /// One of an unknown kind must not hide the others.
    keys: Vec<Value>,
}

impl Provider {
    /// `url` is the console's own address.
    pub(crate) fn new(settings: &Oidc, url: &str) -> Result<Self, ConsoleError> {
        let is_safe = |issuer: Url| {
            issuer.scheme() == "https" || issuer.host_str().is_some_and(outbound::is_loopback)
        };
        if !outbound::parse(&settings.issuer).is_some_and(is_safe) {
            return Err(ConsoleError::Settings("oidc.issuer must be an https URL".to_owned()));
        }
        settings.client_secret_file.as_deref().map(files::secret).transpose()?;
        let redirect = format!("{}{CALLBACK}", url.trim_end_matches('/'));
        Ok(Self {
            settings: settings.clone(),
            redirect,
            client: outbound::client(settings.ca.as_deref())?,
        })
    }

    pub(super) async fn authorization_url(
        &self,
        seed: &str,
        groups: GroupsScope,
    ) -> Result<Url, OidcError> {
        let discovery = self.discover().await?;
        let mut url = outbound::parse(&discovery.authorization_endpoint)
            .ok_or_else(|| refused("its authorization_endpoint is no URL"))?;
        let is_listed = discovery.scopes_supported.iter().flatten().any(|one| one == GROUPS_SCOPE);
        let scopes = match &self.settings.scopes {
            Some(scopes) => scopes.join(" "),
            None if is_listed && groups == GroupsScope::IfListed => {
                format!("email profile {GROUPS_SCOPE}")
            }
            None => "email profile".to_owned(),
        };
        url.query_pairs_mut().extend_pairs([
            ("response_type", "code"),
            ("client_id", &self.settings.client_id),
            ("redirect_uri", &self.redirect),
            ("scope", format!("openid {scopes}").trim_end()),
            ("state", &state(seed)),
            ("nonce", &derive("nonce", seed)),
            (
                "code_challenge",
                &URL_SAFE_NO_PAD.encode(sha256(derive("verifier", seed).as_bytes())),
            ),
            ("code_challenge_method", "S256"),
        ]);
        Ok(url)
    }

    /// Redeems a code, and returns the person whom it stands for.
    pub(super) async fn person(&self, code: &str, seed: &str) -> Result<Recognized, OidcError> {
        let discovery = self.discover().await?;
        let tokens: Tokens = read("a token", self.token_request(&discovery, code, seed)?).await?;
        let Keys { keys } = read("its keys", self.client.get(&discovery.jwks_uri)).await?;
        let client_id = self.settings.client_id.as_str();
        let id_token = verify(&tokens.id_token, &keys, &discovery.issuer, client_id)?;
        if id_token["nonce"] != derive("nonce", seed) {
            return Err(refused("the ID token is of another login"));
        }
        let subject = id_token["sub"].clone();
        let mut claims = Claims { id_token, ..Claims::default() };
        let Some(token) = tokens.access_token.filter(|_| !claims.are_complete(&self.settings))
        else {
            return claims.recognize(&self.settings).map_err(refused);
        };
        // Most providers' access tokens are opaque, or meant for another service.
        let is_ours = |stated: &Value| stated["azp"] == client_id && stated["sub"] == subject;
        let signed = signed_claims(&token, &keys, &discovery.issuer, None);
        claims.access_token = signed.ok().filter(is_ours).unwrap_or_default();
        // In this flow a provider may state the claims of scopes only at its UserInfo endpoint.
        let mut failure = None;
        if let Some(endpoint) = &discovery.userinfo_endpoint {
            match self.user_info(endpoint, &token).await {
                Ok(stated) if stated["sub"] == subject => claims.user_info = stated,
                Ok(_) => claims.user_info_failure = Some("it is about another person".to_owned()),
                Err(error) => {
                    tracing::warn!(error = report(&error), "UserInfo failed");
                    claims.user_info_failure = Some(match error.declined() {
                        Some(declined) => format!("it answered {}", declined.status),
                        None => "the console's log has the cause".to_owned(),
                    });
                    failure = Some(error);
                }
            }
        }
        claims.recognize(&self.settings).map_err(|nobody| match (nobody, failure) {
            (Nobody::Unnamed { .. }, Some(failure)) => failure,
            (nobody, _) => refused(nobody),
        })
    }

    async fn user_info(&self, endpoint: &str, token: &str) -> Result<Value, OidcError> {
        let ask = || read("the person's claims", self.client.get(endpoint).bearer_auth(token));
        let mut answer = ask().await;
        for _ in 0..RETRIES {
            let declined = answer.as_ref().err().and_then(OidcError::declined);
            let Some(pause) = declined.and_then(Declined::pause) else { break };
            tokio::time::sleep(pause).await;
            answer = ask().await;
        }
        answer
    }

    async fn discover(&self) -> Result<Discovery, OidcError> {
        let issuer = self.settings.issuer.trim_end_matches('/');
        let request = self.client.get(format!("{issuer}/.well-known/openid-configuration"));
        let discovery: Discovery = read("its document", request).await?;
        let is_same = discovery.issuer.trim_end_matches('/') == issuer;
        is_same.then_some(discovery).ok_or_else(|| refused("its document names another issuer"))
    }

    fn token_request(
        &self,
        discovery: &Discovery,
        code: &str,
        seed: &str,
    ) -> Result<RequestBuilder, OidcError> {
        let secret = self.settings.client_secret_file.as_deref().map(files::secret).transpose();
        let secret = secret
            .map_err(|error| OidcError::Provider { what: "a token", source: error.into() })?;
        let id = self.settings.client_id.as_str();
        let verifier = derive("verifier", seed);
        let mut form = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", &self.redirect),
            ("code_verifier", &verifier),
        ];
        let methods = discovery.token_endpoint_auth_methods_supported.as_ref();
        let takes_basic = methods
            .is_none_or(|methods| methods.iter().any(|method| method == "client_secret_basic"));
        let encoded =
            |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
        let mut request = self.client.post(&discovery.token_endpoint);
        match &secret {
            Some(secret) if takes_basic => {
                request = request.basic_auth(encoded(id), Some(encoded(secret)))
            }
            Some(secret) => form.extend([("client_id", id), ("client_secret", secret)]),
            None => form.push(("client_id", id)),
        }
        Ok(request.form(&form))
    }
}

impl OidcError {
    /// Whether the provider is down or busy, so that a later login may work.
    pub(super) fn is_outage(&self) -> bool {
        matches!(self, Self::Provider { .. }) && self.declined().is_none_or(Declined::is_busy)
    }

    fn declined(&self) -> Option<&Declined> {
        match self {
            Self::Provider { source, .. } => source.downcast_ref(),
            Self::Refused(_) => None,
        }
    }
}

impl Declined {
    fn is_busy(&self) -> bool {
        self.status == StatusCode::TOO_MANY_REQUESTS || self.status.is_server_error()
    }

    /// The time after which to ask again; `None` if that is of no use, or too long for a person.
    fn pause(&self) -> Option<Duration> {
        let pause = self.retry_after.unwrap_or(DEFAULT_PAUSE);
        (self.is_busy() && pause <= MAX_PAUSE).then_some(pause)
    }
}

pub(super) fn state(seed: &str) -> String {
    derive("state", seed)
}

fn derive(purpose: &str, seed: &str) -> String {
    URL_SAFE_NO_PAD.encode(sha256(format!("{purpose} {seed}").as_bytes()))
}

fn refused(reason: impl ToString) -> OidcError {
    OidcError::Refused(reason.to_string())
}

async fn read<T: DeserializeOwned>(
    what: &'static str,
    request: RequestBuilder,
) -> Result<T, OidcError> {
    let reading = async {
        let mut response = request.send().await?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await?.filter(|_| body.len() < MAX_ANSWER_BYTES) {
            body.extend(chunk);
        }
        if !response.status().is_success() {
            let error = serde_json::from_slice::<Value>(&body).unwrap_or_default();
            let seconds = response.headers().get(RETRY_AFTER);
            let seconds = seconds.and_then(|value| value.to_str().ok()?.parse().ok());
            return Err(Declined {
                status: response.status(),
                code: error["error"].clone(),
                retry_after: seconds.map(Duration::from_secs),
            }
            .into());
        }
        Ok::<T, Cause>(serde_json::from_slice(&body)?)
    };
    reading.await.map_err(|source| OidcError::Provider { what, source })
}

/// The claims of an ID token that one of the provider's public keys has signed for this client.
fn verify(token: &str, keys: &[Value], issuer: &str, client_id: &str) -> Result<Value, OidcError> {
    let claims = signed_claims(token, keys, issuer, Some(client_id))?;
    let is_for_us = claims.get("azp").is_none_or(|party| party == client_id);
    is_for_us.then_some(claims).ok_or_else(|| refused("the ID token was issued to another client"))
}

/// The claims of a current token of the provider; for any audience, if none is given.
fn signed_claims(
    token: &str,
    keys: &[Value],
    issuer: &str,
    audience: Option<&str>,
) -> Result<Value, OidcError> {
    let header = jsonwebtoken::decode_header(token).map_err(refused)?;
    let keys = keys.iter().filter_map(|key| Jwk::deserialize(key).ok());
    let named = keys.filter(|key| header.kid.is_none() || key.common.key_id == header.kid);
    let public = named
        .filter_map(|key| DecodingKey::from_jwk(&key).ok())
        .filter(|key| key.family() != AlgorithmFamily::Hmac);
    let mut outcome = Err(refused("no key of the provider has signed the ID token"));
    for key in public {
        let mut validation = Validation::new_for_family(key.family());
        validation.set_issuer(&[issuer]);
        match audience {
            Some(audience) => {
                validation.set_audience(&[audience]);
                validation.set_required_spec_claims(&["exp", "iss", "aud", "sub"]);
            }
            None => {
                validation.validate_aud = false;
                validation.set_required_spec_claims(&["exp", "iss", "sub"]);
            }
        }
        outcome = outcome
            .or_else(|_| jsonwebtoken::decode::<Value>(token, &key, &validation).map_err(refused));
    }
    Ok(outcome?.claims)
}

#[cfg(test)]
mod tests {
    use jsonwebtoken::{Algorithm, EncodingKey, Header};
    use serde_json::json;
    use weft_crypto::PrivateKey;

    use super::*;

    /// A token of a new key, and that key as the provider would publish it.
    fn signed(changes: Value) -> (String, Value) {
        let key = PrivateKey::generate().unwrap();
        let (x, y) = key.public_key().bits()[1..].split_at(32);
        let jwk = json!({"kty": "EC", "crv": "P-256", "x": URL_SAFE_NO_PAD.encode(x), "y": URL_SAFE_NO_PAD.encode(y)});
        let mut claims =
            json!({"iss": "https://id", "aud": "console", "sub": "1", "exp": 9_999_999_999_u64});
        claims.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
        let encode = |part: Value| URL_SAFE_NO_PAD.encode(part.to_string());
        let message = format!("{}.{}", encode(json!({"alg": "ES256"})), encode(claims));
        let algorithm = &aws_lc_rs::signature::ECDSA_P256_SHA256_FIXED_SIGNING;
        let pair =
            aws_lc_rs::signature::EcdsaKeyPair::from_pkcs8(algorithm, &key.to_pkcs8_der().unwrap())
                .unwrap();
        let signature =
            pair.sign(&aws_lc_rs::rand::SystemRandom::new(), message.as_bytes()).unwrap();
        (format!("{message}.{}", URL_SAFE_NO_PAD.encode(signature)), jwk)
    }

    fn passes(token: &str, key: Value) -> bool {
        verify(token, &[json!({"kty": "unknown"}), key], "https://id", "console").is_ok()
    }

    #[test]
    fn only_a_current_token_of_the_provider_for_this_client_passes() {
        let (token, key) = signed(json!({}));
        assert!(passes(&token, key));
        assert!(!passes(&token, signed(json!({})).1));
        for wrong in [
            json!({"iss": "https://other"}),
            json!({"aud": "other"}),
            json!({"exp": 1}),
            json!({"azp": "other"}),
        ] {
            let (token, key) = signed(wrong.clone());
            assert!(!passes(&token, key), "{wrong}");
        }
    }

    #[test]
    fn a_shared_key_signs_no_token() {
        let secret = [7; 32];
        let claims =
            json!({"iss": "https://id", "aud": "console", "sub": "1", "exp": 9_999_999_999_u64});
        let key = EncodingKey::from_secret(&secret).unwrap();
        let token = jsonwebtoken::encode(&Header::new(Algorithm::HS256), &claims, &key).unwrap();
        assert!(!passes(&token, json!({"kty": "oct", "k": URL_SAFE_NO_PAD.encode(secret)})));
    }
}
