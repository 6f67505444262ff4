//! The calls of the OCI Distribution Specification 1.1 that backups need. The crates for registries
//! cannot delete.

use bytes::Bytes;
use parking_lot::Mutex;
use reqwest::header::{ACCEPT, CONTENT_LENGTH, CONTENT_TYPE, LINK, LOCATION, WWW_AUTHENTICATE};
use reqwest::{Client, Method, RequestBuilder, Response, StatusCode, Url};
use serde::Deserialize;
use serde_json::json;
use weft_crypto::sha256;

use crate::remote::{Failure, LARGEST_INDEX, Login, at_most};
use crate::segment::Segment;

const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const INDEX: &str = "application/vnd.weft.backup.index.v1";
const SEGMENT: &str = "application/vnd.weft.backup.segment.v1";

/// The largest manifest that registries take (Distribution Specification, "Pushing Manifests"). No other
/// answer in JSON is longer.
const LONGEST_JSON: u64 = 4 << 20;

/// Pages of tags, and tags, that are read at most.
const MOST_PAGES: usize = 1000;
const MOST_TAGS: usize = 100_000;

#[derive(Deserialize)]
struct Tags {
    tags: Option<Vec<String>>,
}

#[derive(Deserialize)]
struct Manifest {
    config: Descriptor,
}

#[derive(Deserialize)]
struct Descriptor {
    digest: String,
}

#[derive(Deserialize)]
struct Token {
    token: Option<String>,
    access_token: Option<String>,
}

/// One repository.
pub(crate) struct Registry {
    client: Client,
    /// `…/v2/NAME/`.
    base: Url,
    login: Option<Login>,
    token: Mutex<Option<String>>,
}

impl Registry {
    pub(crate) fn new(client: Client, url: &str, login: Option<Login>) -> Result<Self, Failure> {
        let url = Url::parse(url)?;
        let base = url.join(&format!("/v2{}/", url.path()))?;
        Ok(Self { client, base, login, token: Mutex::default() })
    }

    pub(crate) async fn put_blob(&self, digest: &str, bytes: Bytes) -> Result<(), Failure> {
        let empty = |request: RequestBuilder| request.header(CONTENT_LENGTH, 0);
        let begun = self.send(Method::POST, "blobs/uploads/", empty).await?.error_for_status()?;
        let place =
            begun.headers().get(LOCATION).ok_or("the registry names no place for a blob")?;
        let whole = |request: RequestBuilder| {
            let request = request.query(&[("digest", format!("sha256:{digest}"))]);
            request.header(CONTENT_TYPE, "application/octet-stream").body(bytes.clone())
        };
        self.send(Method::PUT, place.to_str()?, whole).await?.error_for_status()?;
        Ok(())
    }

    pub(crate) async fn blob(&self, digest: &str, most: u64) -> Result<Option<Bytes>, Failure> {
        self.read(&format!("blobs/sha256:{digest}"), most).await
    }

    /// Writes an artifact whose layers are there already.
    pub(crate) async fn tag(
        &self,
        tag: &str,
        config: Bytes,
        layers: Vec<&Segment>,
    ) -> Result<(), Failure> {
        let own = Segment::of(&config);
        self.put_blob(&own.digest, config).await?;
        let descriptor = |kind, one: &Segment| json!({"mediaType": kind, "digest": format!("sha256:{}", one.digest), "size": one.bytes});
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": MANIFEST,
            "config": descriptor(INDEX, &own),
            "layers": Vec::from_iter(layers.into_iter().map(|one| descriptor(SEGMENT, one))),
        });
        let body = |request: RequestBuilder| {
            request.header(CONTENT_TYPE, MANIFEST).body(manifest.to_string())
        };
        self.send(Method::PUT, &format!("manifests/{tag}"), body).await?.error_for_status()?;
        Ok(())
    }

    pub(crate) async fn config(&self, tag: &str) -> Result<Option<Bytes>, Failure> {
        let Some(manifest) = self.read(&format!("manifests/{tag}"), LONGEST_JSON).await? else {
            return Ok(None);
        };
        let manifest: Manifest = serde_json::from_slice(&manifest)?;
        let digest = manifest.config.digest.strip_prefix("sha256:");
        self.blob(digest.ok_or("the artifact has no config")?, LARGEST_INDEX).await
    }

    /// The registry's own collection of garbage removes the layers.
    pub(crate) async fn delete(&self, tag: &str) -> Result<(), Failure> {
        if let Some(manifest) = self.read(&format!("manifests/{tag}"), LONGEST_JSON).await? {
            let path = format!("manifests/sha256:{}", sha256(&manifest));
            self.send(Method::DELETE, &path, |request| request).await?.error_for_status()?;
        }
        Ok(())
    }

    pub(crate) async fn tags(&self) -> Result<Vec<String>, Failure> {
        let (mut tags, mut page) = (Vec::new(), Some("tags/list".to_owned()));
        for _ in 0..MOST_PAGES {
            let Some(path) = page.take() else { break };
            let answer = self.send(Method::GET, &path, |request| request).await?;
            let next = answer.headers().get(LINK).and_then(|link| link.to_str().ok());
            let next =
                next.and_then(|link| Some(link.strip_prefix('<')?.split_once('>')?.0.to_owned()));
            let Some(body) = body(answer, LONGEST_JSON).await? else { break };
            let names = serde_json::from_slice::<Tags>(&body)?.tags.unwrap_or_default();
            page = next.filter(|_| !names.is_empty() && tags.len() < MOST_TAGS);
            // No tag is longer.
            tags.extend(names.into_iter().filter(|name| name.len() <= 128));
        }
        Ok(tags)
    }

    async fn read(&self, path: &str, most: u64) -> Result<Option<Bytes>, Failure> {
        body(self.send(Method::GET, path, |request| request.header(ACCEPT, MANIFEST)).await?, most)
            .await
    }

    /// Sends a request, and once more with a new token if the registry asks for one.
    async fn send(
        &self,
        method: Method,
        path: &str,
        complete: impl Fn(RequestBuilder) -> RequestBuilder,
    ) -> Result<Response, Failure> {
        let url = self.base.join(path)?;
        let send = || {
            let request = complete(self.client.request(method.clone(), url.clone()));
            // A blob may go to another server.
            match self.token.lock().clone() {
                _ if url.origin() != self.base.origin() => request.send(),
                Some(token) => request.bearer_auth(token).send(),
                None => self.logged_in(request).send(),
            }
        };
        let answer = send().await?;
        let challenge = answer.headers().get(WWW_AUTHENTICATE).and_then(|one| one.to_str().ok());
        match challenge.and_then(|one| one.strip_prefix("Bearer ")) {
            Some(challenge) if answer.status() == StatusCode::UNAUTHORIZED => {
                let token = self.token_for(challenge).await?;
                *self.token.lock() = Some(token);
                Ok(send().await?)
            }
            _ => Ok(answer),
        }
    }

    /// Docker's token authentication: the challenge is `realm="URL",service="…",scope="…"`.
    async fn token_for(&self, challenge: &str) -> Result<String, Failure> {
        let field =
            |name: &str| Some(challenge.split_once(&format!("{name}=\""))?.1.split_once('"')?.0);
        let realm = Url::parse(field("realm").ok_or("the registry names no server for tokens")?)?;
        if realm.scheme() != "https" && self.base.scheme() == "https" {
            return Err("the registry's server for tokens has no TLS".into());
        }
        let query = ["service", "scope"].map(|name| field(name).map(|value| (name, value)));
        let request = self.client.get(realm).query(&Vec::from_iter(query.into_iter().flatten()));
        let answer = body(self.logged_in(request).send().await?, LONGEST_JSON).await?;
        let answer: Token = serde_json::from_slice(&answer.unwrap_or_default())?;
        Ok(answer.token.or(answer.access_token).ok_or("the registry gives no token")?)
    }

    fn logged_in(&self, request: RequestBuilder) -> RequestBuilder {
        match &self.login {
            Some((name, password)) => request.basic_auth(name, Some(password)),
            None => request,
        }
    }
}

/// `None` for what is not found.
async fn body(answer: Response, most: u64) -> Result<Option<Bytes>, Failure> {
    if answer.status() == StatusCode::NOT_FOUND {
        return Ok(None);
    }
    Ok(Some(at_most(answer.error_for_status()?.bytes_stream(), most).await?))
}
