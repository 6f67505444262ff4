//! The console as a client of an OpenID Connect provider: the authorization code flow with PKCE
//! (OpenID Connect Core 1.0, section 3.1; RFC 7636). The provider's document and keys are read for each
//! login, so that new keys work at once.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{AlgorithmFamily, DecodingKey, Validation};
use reqwest::{Client, RequestBuilder, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use weft_crypto::sha256;
use weft_model::console::Oidc;

use crate::access::{Person, TOKEN_PREFIX};
use crate::error::{Cause, ConsoleError};
use crate::{files, outbound};

pub(super) const CALLBACK: &str = "/login/callback";
const MAX_ANSWER_BYTES: usize = 1024 * 1024;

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

    pub(super) async fn authorization_url(&self, seed: &str) -> Result<Url, OidcError> {
        let endpoint = self.discover().await?.authorization_endpoint;
        let mut url = outbound::parse(&endpoint)
            .ok_or_else(|| refused("its authorization_endpoint is no URL"))?;
        let scopes = self
            .settings
            .scopes
            .as_ref()
            .map_or("email profile".to_owned(), |scopes| scopes.join(" "));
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
    pub(super) async fn person(&self, code: &str, seed: &str) -> Result<Person, OidcError> {
        let discovery = self.discover().await?;
        let tokens: Tokens = read("a token", self.token_request(&discovery, code, seed)?).await?;
        let keys: Keys = read("its keys", self.client.get(&discovery.jwks_uri)).await?;
        let mut claims =
            verify(&tokens.id_token, &keys.keys, &discovery.issuer, &self.settings.client_id)?;
        if claims["nonce"] != derive("nonce", seed) {
            return Err(refused("the ID token is of another login"));
        }
        let name_claim = self.settings.name_claim.as_deref().unwrap_or("email");
        let groups_claim = self.settings.groups_claim.as_deref().unwrap_or("groups");
        // In this flow a provider may state the claims of scopes only at its UserInfo endpoint.
        let is_complete = claims.get(name_claim).is_some() && claims.get(groups_claim).is_some();
        if let Some((endpoint, token)) =
            discovery.userinfo_endpoint.zip(tokens.access_token).filter(|_| !is_complete)
        {
            match read::<Value>("the person's claims", self.client.get(endpoint).bearer_auth(token))
                .await
            {
                Ok(Value::Object(more)) if more.get("sub") == claims.get("sub") => {
                    for (name, value) in more {
                        claims.as_object_mut().map(|claims| claims.entry(name).or_insert(value));
                    }
                }
                Err(error) if claims.get(name_claim).is_none() => return Err(error),
                _ => {}
            }
        }
        person_of(&claims, name_claim, groups_claim)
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
            return Err(format!("it answered {}: {}", response.status(), error["error"]).into());
        }
        Ok::<T, Cause>(serde_json::from_slice(&body)?)
    };
    reading.await.map_err(|source| OidcError::Provider { what, source })
}

/// The claims of an ID token that one of the provider's public keys has signed for this client.
fn verify(token: &str, keys: &[Value], issuer: &str, client_id: &str) -> Result<Value, OidcError> {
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
        validation.set_audience(&[client_id]);
        validation.set_required_spec_claims(&["exp", "iss", "aud", "sub"]);
        outcome = outcome
            .or_else(|_| jsonwebtoken::decode::<Value>(token, &key, &validation).map_err(refused));
    }
    let claims = outcome?.claims;
    let is_for_us = claims.get("azp").is_none_or(|party| party == client_id);
    is_for_us.then_some(claims).ok_or_else(|| refused("the ID token was issued to another client"))
}

fn person_of(claims: &Value, name_claim: &str, groups_claim: &str) -> Result<Person, OidcError> {
    let name = claims[name_claim]
        .as_str()
        .filter(|name| !name.is_empty() && !name.starts_with(TOKEN_PREFIX));
    let name = name.ok_or_else(|| refused(format!("it has no usable claim {name_claim}")))?;
    if name_claim == "email"
        && (claims["email_verified"] == false || claims["email_verified"] == "false")
    {
        return Err(refused("the email address is not verified"));
    }
    let groups =
        claims[groups_claim].as_array().into_iter().flatten().chain([&claims[groups_claim]]);
    Ok(Person::Login {
        name: name.to_owned(),
        groups: groups.filter_map(Value::as_str).map(str::to_owned).collect(),
    })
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

    #[test]
    fn an_unverified_address_or_a_tokens_name_is_nobody() {
        let person = |claims: Value| person_of(&claims, "email", "groups").ok();
        let ada =
            Person::Login { name: "ada@example.com".to_owned(), groups: vec!["staff".to_owned()] };
        assert_eq!(person(json!({"email": "ada@example.com", "groups": "staff"})), Some(ada));
        assert_eq!(person(json!({"email": "ada@example.com", "email_verified": false})), None);
        assert_eq!(person(json!({"email": "token:ci"})), None);
    }
}
