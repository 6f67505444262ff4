//! A small HTTP client for the participation and operations APIs: limits on time and size, no
//! redirects, and by default one connection for each request.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_TYPE, HOST};
use http::{HeaderValue, Method, Request, StatusCode, Uri};
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use weft_crypto::Suite;

use crate::connect::{ConnectError, ConnectOptions, Connector, Endpoint, EndpointTls};
use crate::tls::{Alpn, HandshakeFailure, ReloadingTls};

/// A connection is used again only this soon: later, another server may have the address.
const REUSE_WITHIN: Duration = Duration::from_secs(1);
/// Most connections that are kept between requests.
const MAX_IDLE: usize = 16;

/// Errors of a request without a response.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The URL is not `http://host:port/…` or `https://host:port/…`.
    #[error("failed to parse the URL {url:?}")]
    Url {
        /// The URL given.
        url: String,
    },
    /// No connection could be made, or the server refused the client's certificate.
    #[error("{source}")]
    Connect {
        /// The cause, which names the server.
        #[from]
        source: ConnectError,
    },
    /// The request could not be made from the parts given.
    #[error("failed to make a request for {url}: {source}")]
    Request {
        /// The URL given.
        url: String,
        /// The HTTP library's error.
        #[source]
        source: http::Error,
    },
    /// The connection broke or the answer is not HTTP.
    #[error("failed to exchange HTTP with {url}: {source}")]
    Http {
        /// The URL given.
        url: String,
        /// The HTTP library's error.
        #[source]
        source: hyper::Error,
    },
    /// The response's body broke off or is larger than the limit.
    #[error("failed to read the response of {url}: {source}")]
    Body {
        /// The URL given.
        url: String,
        /// The cause.
        #[source]
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// No complete response came in time.
    #[error("failed to get a response of {url} in {} ms", limit.as_millis())]
    Timeout {
        /// The URL given.
        url: String,
        /// The limit.
        limit: Duration,
    },
}

impl ClientError {
    /// Whether trying again later can help.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Connect { source } => source.is_transient(),
            Self::Http { .. } | Self::Body { .. } | Self::Timeout { .. } => true,
            Self::Url { .. } | Self::Request { .. } => false,
        }
    }
}

/// Limits of a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClientOptions {
    /// Time for a connection and its TLS handshake.
    pub dial_timeout: Duration,
    /// Time for the whole request, connecting included.
    pub timeout: Duration,
    /// Largest response body, bytes.
    pub max_response_bytes: usize,
}

impl Default for ClientOptions {
    /// 5 s to connect, 30 s in all, 16 MiB.
    fn default() -> Self {
        Self {
            dial_timeout: Duration::from_secs(5),
            timeout: Duration::from_secs(30),
            max_response_bytes: 16 * 1024 * 1024,
        }
    }
}

/// A part of a multipart form (RFC 7578).
#[derive(Debug, Clone)]
pub struct Part {
    /// Name of the field.
    pub name: String,
    /// Name of the file.
    pub file_name: String,
    /// Its content.
    pub content: Bytes,
}

/// A server's response of any status.
#[derive(Debug, Clone)]
pub struct Response {
    /// The status.
    pub status: StatusCode,
    /// The body.
    pub body: Bytes,
}

impl Response {
    /// The body as text, with invalid UTF-8 replaced.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    /// The body as JSON.
    ///
    /// # Errors
    /// The parser's.
    pub fn json(&self) -> Result<serde_json::Value, serde_json::Error> {
        serde_json::from_slice(&self.body)
    }
}

/// An HTTP client. It presents `tls`'s certificate and trusts its server roots.
#[derive(Debug, Clone)]
pub struct Client {
    connector: Connector,
    options: ClientOptions,
    server_name: Option<String>,
    authorization: Option<HeaderValue>,
    idle: Option<Arc<Mutex<Vec<Open>>>>,
}

/// A connection. It is dropped with its request, so that a timeout closes it.
#[derive(Debug)]
struct Open {
    endpoint: Endpoint,
    sender: http1::SendRequest<Full<Bytes>>,
    driver: Driver,
    used: Instant,
}

impl Client {
    /// A client with this TLS material.
    pub fn new(tls: ReloadingTls, options: ClientOptions) -> Self {
        let connect = ConnectOptions {
            dial_timeout: options.dial_timeout,
            keepalive_interval: Duration::ZERO,
            keepalive_timeout: Duration::ZERO,
        };
        Self {
            connector: Connector::new(tls, connect),
            options,
            server_name: None,
            authorization: None,
            idle: None,
        }
    }

    /// Sends a GET on the connection of a request just before it. Clones share the connections.
    #[must_use]
    pub fn reusing_connections(mut self) -> Self {
        self.idle = Some(Arc::default());
        self
    }

    /// Expects this name in servers' certificates instead of the URL's host.
    #[must_use]
    pub fn with_server_name(mut self, name: impl Into<String>) -> Self {
        self.server_name = Some(name.into());
        self
    }

    /// Sends this `Authorization` with each request. One that no header can hold is left out.
    #[must_use]
    pub fn with_authorization(mut self, value: &str) -> Self {
        self.authorization = HeaderValue::from_str(value).ok();
        self.authorization.iter_mut().for_each(|value| value.set_sensitive(true));
        self
    }

    /// GET.
    ///
    /// # Errors
    /// [`ClientError`] when there is no response; a status of failure is a response.
    pub async fn get(&self, url: &str) -> Result<Response, ClientError> {
        self.send(Method::GET, url, None).await
    }

    /// DELETE.
    ///
    /// # Errors
    /// [`ClientError`] when there is no response; a status of failure is a response.
    pub async fn delete(&self, url: &str) -> Result<Response, ClientError> {
        self.send(Method::DELETE, url, None).await
    }

    /// PUT with a JSON body.
    ///
    /// # Errors
    /// [`ClientError`] when there is no response; a status of failure is a response.
    pub async fn put_json(
        &self,
        url: &str,
        body: &serde_json::Value,
    ) -> Result<Response, ClientError> {
        let body = Bytes::from(body.to_string());
        self.send(Method::PUT, url, Some(("application/json".to_owned(), body))).await
    }

    /// POST with a JSON body.
    ///
    /// # Errors
    /// [`ClientError`] when there is no response; a status of failure is a response.
    pub async fn post_json(
        &self,
        url: &str,
        body: &serde_json::Value,
    ) -> Result<Response, ClientError> {
        let body = Bytes::from(body.to_string());
        self.send(Method::POST, url, Some(("application/json".to_owned(), body))).await
    }

    /// POST of a multipart form.
    ///
    /// # Errors
    /// [`ClientError`] when there is no response; a status of failure is a response.
    pub async fn post_multipart(&self, url: &str, parts: &[Part]) -> Result<Response, ClientError> {
        let (content_type, body) = multipart(parts);
        self.send(Method::POST, url, Some((content_type, body))).await
    }

    /// POST of bytes.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn post_bytes(&self, url: &str, body: Bytes) -> Result<Response, ClientError> {
        self.send(Method::POST, url, Some(("application/octet-stream".to_owned(), body))).await
    }

    async fn send(
        &self,
        method: Method,
        url: &str,
        body: Option<(String, Bytes)>,
    ) -> Result<Response, ClientError> {
        let limit = self.options.timeout;
        tokio::time::timeout(limit, self.exchange(method, url, body))
            .await
            .map_err(|_| ClientError::Timeout { url: url.to_owned(), limit })?
    }

    async fn exchange(
        &self,
        method: Method,
        url: &str,
        body: Option<(String, Bytes)>,
    ) -> Result<Response, ClientError> {
        let here = || url.to_owned();
        let (endpoint, host, target) = self.locate(url)?;
        let mut request = Request::builder().method(method).uri(target).header(HOST, host);
        if let Some(value) = &self.authorization {
            request = request.header(AUTHORIZATION, value);
        }
        let content = body.map(|(content_type, content)| {
            request = std::mem::take(&mut request).header(CONTENT_TYPE, content_type);
            content
        });
        let request = request
            .body(Full::new(content.unwrap_or_default()))
            .map_err(|source| ClientError::Request { url: here(), source })?;
        // The server may have closed the connection, and only a GET can safely be sent again.
        if request.method() == Method::GET
            && let Some(mut open) = self.take_idle(&endpoint)
            && open.sender.ready().await.is_ok()
            && let Ok(response) = open.sender.send_request(request.clone()).await
        {
            return self.finish(url, response, open).await;
        }
        let dialer = self.connector.dialer(&endpoint, Alpn::Http1)?;
        let io = dialer.dial().await?;
        let broken = |source: hyper::Error| match HandshakeFailure::behind(&source) {
            Some(failure) => dialer.refused(failure.clone()).into(),
            None => ClientError::Http { url: here(), source },
        };
        let (mut sender, connection) = http1::handshake(TokioIo::new(io)).await.map_err(broken)?;
        let mut driver = Driver(tokio::spawn(connection));
        let response = match sender.send_request(request).await {
            Ok(response) => response,
            Err(error) => {
                drop(sender);
                // Either of the two knows why the server refused.
                let ended = driver.failure().await;
                let ended = ended.filter(|ended| HandshakeFailure::behind(ended).is_some());
                return Err(broken(ended.unwrap_or(error)));
            }
        };
        self.finish(url, response, Open { endpoint, sender, driver, used: Instant::now() }).await
    }

    fn take_idle(&self, endpoint: &Endpoint) -> Option<Open> {
        let mut idle = self.idle.as_ref()?.lock();
        idle.retain(|open| open.used.elapsed() < REUSE_WITHIN && !open.driver.0.is_finished());
        idle.pop_if(|open| {
            open.endpoint.address == endpoint.address
                && open.endpoint.tls.is_some() == endpoint.tls.is_some()
        })
    }

    async fn finish(
        &self,
        url: &str,
        response: http::Response<hyper::body::Incoming>,
        open: Open,
    ) -> Result<Response, ClientError> {
        let status = response.status();
        let body = Limited::new(response.into_body(), self.options.max_response_bytes);
        let body = body
            .collect()
            .await
            .map_err(|source| ClientError::Body { url: url.to_owned(), source })?;
        if let Some(mut idle) = self.idle.as_ref().map(|idle| idle.lock())
            && idle.len() < MAX_IDLE
        {
            idle.push(Open { used: Instant::now(), ..open });
        }
        Ok(Response { status, body: body.to_bytes() })
    }

    /// Where to connect, the `Host` header and the request's target.
    fn locate(&self, url: &str) -> Result<(Endpoint, String, Uri), ClientError> {
        let malformed = || ClientError::Url { url: url.to_owned() };
        let uri: Uri = url.parse().map_err(|_| malformed())?;
        let secure = match uri.scheme_str() {
            Some("https") => true,
            Some("http") => false,
            _ => return Err(malformed()),
        };
        let authority = uri.authority().filter(|a| !a.as_str().contains('@'));
        let authority = authority.ok_or_else(malformed)?;
        let port = authority.port_u16().unwrap_or(if secure { 443 } else { 80 });
        let address = format!("{}:{port}", authority.host());
        let target = uri.path_and_query().map_or("/", |path| path.as_str());
        let target = target.parse().map_err(|_| malformed())?;
        let tls = secure.then(|| EndpointTls {
            server_name: self.server_name.clone(),
            ..EndpointTls::default()
        });
        Ok((Endpoint { address, tls }, authority.as_str().to_owned(), target))
    }
}

#[derive(Debug)]
struct Driver(tokio::task::JoinHandle<Result<(), hyper::Error>>);

impl Driver {
    /// The error that ended the connection.
    async fn failure(&mut self) -> Option<hyper::Error> {
        (&mut self.0).await.ok().and_then(Result::err)
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// The content type and body of a form. The boundary is the hash of the contents, so none of
/// them can hold it.
fn multipart(parts: &[Part]) -> (String, Bytes) {
    let suite = Suite::P256Sha256;
    let hashes = parts.iter().map(|part| suite.hash(&part.content));
    let boundary: String = suite.hash_parts(hashes).to_string().chars().take(48).collect();
    let mut body = Vec::new();
    for part in parts {
        let head = format!(
            "--{boundary}\r\nContent-Disposition: form-data; name=\"{}\"; filename=\"{}\"\r\n\
             Content-Type: application/octet-stream\r\n\r\n",
            quoted(&part.name),
            quoted(&part.file_name),
        );
        body.extend_from_slice(head.as_bytes());
        body.extend_from_slice(&part.content);
        body.extend_from_slice(b"\r\n");
    }
    body.extend_from_slice(format!("--{boundary}--\r\n").as_bytes());
    (format!("multipart/form-data; boundary={boundary}"), body.into())
}

/// A name inside quotation marks, as browsers write it (RFC 7578, 4.2).
fn quoted(name: &str) -> String {
    name.replace('"', "%22").replace('\r', "%0D").replace('\n', "%0A")
}
