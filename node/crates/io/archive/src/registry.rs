//! The calls of the OCI Distribution Specification 1.1 that backups need. The crates for registries
//! cannot delete.

use bytes::Bytes;
use parking_lot::Mutex;
use reqwest::header::{ACCEPT, CONTENT_LENGTH, CONTENT_TYPE, LINK, LOCATION, WWW_AUTHENTICATE};
use reqwest::redirect::Policy;
use reqwest::{Client, ClientBuilder, Method, RequestBuilder, Response, StatusCode, Url};
use serde::Deserialize;
use serde_json::json;
use weft_crypto::sha256;

use crate::remote::{Failure, LARGEST_INDEX, Login, at_most};
use crate::retry::{retrying, success};
use crate::segment::Segment;

const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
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

/// One repository. Each operation is repeated as a whole after a failure that may pass.
pub(crate) struct Registry {
    /// For the registry itself. It follows no redirect to another server.
    own: Client,
    /// For the servers that the registry refers to, whose certificates may be of other CAs.
    others: Client,
    /// `…/v2/NAME/`.
    base: Url,
    login: Option<Login>,
    token: Mutex<Option<String>>,
}

impl Registry {
    pub(crate) fn new(
        own: ClientBuilder,
        others: ClientBuilder,
        url: &str,
        login: Option<Login>,
    ) -> Result<Self, Failure> {
        let url = Url::parse(url)?;
        let base = url.join(&format!("/v2{}/", url.path()))?;
        let stays = Policy::custom(move |attempt| {
            if attempt.url().origin() == url.origin() {
                Policy::default().redirect(attempt)
            } else {
                attempt.stop()
            }
        });
        let own = own.redirect(stays).build()?;
        Ok(Self { own, others: others.build()?, base, login, token: Mutex::default() })
    }

    fn request(&self, method: Method, url: Url) -> RequestBuilder {
        let client = if url.origin() == self.base.origin() { &self.own } else { &self.others };
        client.request(method, url)
    }

    pub(crate) async fn put_blob(&self, digest: &str, bytes: Bytes) -> Result<(), Failure> {
        retrying(|| self.upload(digest, &bytes)).await
    }

    async fn upload(&self, digest: &str, bytes: &Bytes) -> Result<(), Failure> {
        let empty = |request: RequestBuilder| request.header(CONTENT_LENGTH, 0);
        let begun = success(self.send(Method::POST, "blobs/uploads/", empty).await?).await?;
        let place =
            begun.headers().get(LOCATION).ok_or("the registry names no place for a blob")?;
        let whole = |request: RequestBuilder| {
            let request = request.query(&[("digest", format!("sha256:{digest}"))]);
            request.header(CONTENT_TYPE, "application/octet-stream").body(bytes.clone())
        };
        success(self.send(Method::PUT, place.to_str()?, whole).await?).await.map(drop)
    }

    pub(crate) async fn blob(&self, digest: &str, most: u64) -> Result<Option<Bytes>, Failure> {
        self.read(&format!("blobs/sha256:{digest}"), most).await
    }

    /// Writes an artifact whose layers are there already.
    pub(crate) async fn tag(
        &self,
        tag: &str,
        config_type: &str,
        config: Bytes,
        layers: &[Segment],
    ) -> Result<(), Failure> {
        let own = Segment::of(&config);
        self.put_blob(&own.digest, config).await?;
        let descriptor = |kind, one: &Segment| json!({"mediaType": kind, "digest": format!("sha256:{}", one.digest), "size": one.bytes});
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": MANIFEST,
            "config": descriptor(config_type, &own),
            "layers": Vec::from_iter(layers.iter().map(|one| descriptor(SEGMENT, one))),
        });
        let body = |request: RequestBuilder| {
            request.header(CONTENT_TYPE, MANIFEST).body(manifest.to_string())
        };
        let path = format!("manifests/{tag}");
        retrying(|| async { success(self.send(Method::PUT, &path, body).await?).await.map(drop) })
            .await
    }

    pub(crate) async fn manifest(&self, tag: &str) -> Result<Option<Bytes>, Failure> {
        self.read(&format!("manifests/{tag}"), LONGEST_JSON).await
    }

    pub(crate) async fn config(&self, tag: &str) -> Result<Option<Bytes>, Failure> {
        let Some(manifest) = self.manifest(tag).await? else { return Ok(None) };
        let manifest: Manifest = serde_json::from_slice(&manifest)?;
        let digest = manifest.config.digest.strip_prefix("sha256:");
        self.blob(digest.ok_or("the artifact has no config")?, LARGEST_INDEX).await
    }

    /// The registry's own collection of garbage removes the layers.
    pub(crate) async fn delete(&self, tag: &str) -> Result<(), Failure> {
        // A DELETE whose answer was lost is not sent again, as the tag is gone.
        retrying(|| async {
            let found = self.read_once(&format!("manifests/{tag}"), LONGEST_JSON).await?;
            let Some(manifest) = found else { return Ok(()) };
            let path = format!("manifests/sha256:{}", sha256(&manifest));
            success(self.send(Method::DELETE, &path, |request| request).await?).await.map(drop)
        })
        .await
    }

    /// All tags, or an error: a part of the list might lack the newest backup.
    pub(crate) async fn tags(&self) -> Result<Vec<String>, Failure> {
        let mut tags = Vec::new();
        let mut path = "tags/list".to_owned();
        for _ in 0..MOST_PAGES {
            let (names, next) = retrying(|| self.page(&path)).await?;
            let next = next.filter(|_| !names.is_empty());
            // No tag is longer.
            tags.extend(names.into_iter().filter(|name| name.len() <= 128));
            match next {
                None => return Ok(tags),
                Some(_) if tags.len() >= MOST_TAGS => break,
                Some(next) => path = next,
            }
        }
        let most = format!("{MOST_TAGS} tags or {MOST_PAGES} pages of them");
        Err(format!("the repository has more than {most}: name the backup").into())
    }

    /// The tags of a page, and where the next page is.
    async fn page(&self, path: &str) -> Result<(Vec<String>, Option<String>), Failure> {
        let answer = self.send(Method::GET, path, |request| request).await?;
        let next = answer.headers().get(LINK).and_then(|link| link.to_str().ok());
        let next =
            next.and_then(|link| Some(link.strip_prefix('<')?.split_once('>')?.0.to_owned()));
        let Some(body) = body(answer, LONGEST_JSON).await? else { return Ok((Vec::new(), None)) };
        Ok((serde_json::from_slice::<Tags>(&body)?.tags.unwrap_or_default(), next))
    }

    async fn read(&self, path: &str, most: u64) -> Result<Option<Bytes>, Failure> {
        retrying(|| self.read_once(path, most)).await
    }

    async fn read_once(&self, path: &str, most: u64) -> Result<Option<Bytes>, Failure> {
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
            let request = complete(self.request(method.clone(), url.clone()));
            // A blob may go to another server.
            match self.token.lock().clone() {
                _ if url.origin() != self.base.origin() => request.send(),
                Some(token) => request.bearer_auth(token).send(),
                None => self.logged_in(request).send(),
            }
        };
        let answer = send().await?;
        let challenge = answer.headers().get(WWW_AUTHENTICATE).and_then(|one| one.to_str().ok());
        let answer = match challenge.and_then(|one| one.strip_prefix("Bearer ")) {
            Some(challenge) if answer.status() == StatusCode::UNAUTHORIZED => {
                let token = self.token_for(challenge).await?;
                *self.token.lock() = Some(token);
                send().await?
            }
            _ => answer,
        };
        self.follow(answer, method, complete).await
    }

    /// Follows a redirect to another server, without credentials.
    async fn follow(
        &self,
        answer: Response,
        method: Method,
        complete: impl Fn(RequestBuilder) -> RequestBuilder,
    ) -> Result<Response, Failure> {
        let place = answer.headers().get(LOCATION).filter(|_| answer.status().is_redirection());
        let Some(place) = place else { return Ok(answer) };
        let url = answer.url().join(place.to_str()?)?;
        Ok(complete(self.others.request(method, url)).send().await?)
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
        let request =
            self.request(Method::GET, realm).query(&Vec::from_iter(query.into_iter().flatten()));
        let answer = self.logged_in(request).send().await?;
        let answer = self.follow(answer, Method::GET, |request| request).await?;
        let answer = body(answer, LONGEST_JSON).await?;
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
    Ok(Some(at_most(success(answer).await?.bytes_stream(), most).await?))
}
