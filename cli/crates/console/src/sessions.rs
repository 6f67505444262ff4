//! Recognizes people by their tokens and session cookies. Only hashes of both are kept, in memory.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use axum::http::{HeaderMap, header};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use parking_lot::Mutex;
use weft_crypto::{Digest, RandomError, sha256};
use weft_model::console::Settings;

use crate::access::Person;
use crate::error::ConsoleError;
use crate::files;

const LIFETIME: Duration = Duration::from_secs(12 * 3600);
/// A person's oldest session ends when there are more.
const SESSIONS_OF_A_PERSON: usize = 20;
const MAX_SESSIONS: usize = 20_000;
const MIN_TOKEN_CHARS: usize = 32;

/// Who makes a request, and how that is known.
#[derive(Clone, Debug)]
pub(crate) struct Visitor {
    pub person: Person,
    /// What a request that changes something must repeat, if a cookie authenticates it.
    pub csrf: Option<String>,
}

pub(crate) struct Sessions {
    /// Browsers share cookies between the ports of a host, so the name has the port.
    cookie: String,
    is_secure: bool,
    tokens: Mutex<HashMap<Digest, Person>>,
    open: Mutex<HashMap<Digest, Session>>,
}

struct Session {
    person: Person,
    csrf: String,
    started: Instant,
    /// The token that opened it. The session ends when that is revoked.
    token: Option<Digest>,
}

/// 256 random bits as text.
pub(crate) fn random_text() -> Result<String, RandomError> {
    Ok(URL_SAFE_NO_PAD.encode(weft_crypto::random_bytes::<32>()?))
}

/// The value of a cookie.
pub(crate) fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let lines = headers.get_all(header::COOKIE).iter().filter_map(|line| line.to_str().ok());
    let mut pairs =
        lines.flat_map(|line| line.split(';')).filter_map(|pair| pair.trim().split_once('='));
    pairs.find(|(found, _)| *found == name).map(|(_, value)| value)
}

impl Sessions {
    pub(crate) fn new(port: u16, is_secure: bool) -> Self {
        // The prefix keeps other hosts of the domain from setting the cookie.
        let prefix = if is_secure { "__Host-" } else { "" };
        Self {
            cookie: format!("{prefix}weft-{port}"),
            is_secure,
            tokens: Mutex::default(),
            open: Mutex::default(),
        }
    }

    pub(crate) fn set_owner_token(&self, token: &str) {
        *self.tokens.lock() = HashMap::from([(sha256(token.as_bytes()), Person::Owner)]);
    }

    /// Reads the API tokens. One whose file is gone or unfit stops working, and is the error.
    pub(crate) fn read_tokens(&self, settings: &Settings) -> Result<(), ConsoleError> {
        let mut tokens = HashMap::new();
        let mut outcome = Ok(());
        for (name, path) in &settings.tokens {
            let hash = files::secret(path).and_then(|token| match sha256(token.as_bytes()) {
                _ if token.len() < MIN_TOKEN_CHARS => {
                    let fault = format!("a token needs {MIN_TOKEN_CHARS} characters; `openssl rand -hex 32` makes one");
                    Err(ConsoleError::file(path)(fault))
                }
                hash if tokens.contains_key(&hash) => Err(ConsoleError::file(path)("another token is the same")),
                hash => Ok(hash),
            });
            match hash {
                Ok(hash) => drop(tokens.insert(hash, Person::Token { name: name.clone() })),
                Err(error) => outcome = Err(error),
            }
        }
        *self.tokens.lock() = tokens;
        outcome
    }

    /// Who sends these headers. A bearer token decides alone.
    pub(crate) fn visitor(&self, headers: &HeaderMap) -> Option<Visitor> {
        let authorization =
            headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
        if let Some((scheme, token)) = authorization.and_then(|value| value.split_once(' '))
            && scheme.eq_ignore_ascii_case("bearer")
        {
            let person = self.tokens.lock().get(&sha256(token.trim().as_bytes()))?.clone();
            return Some(Visitor { person, csrf: None });
        }
        let open = self.open.lock();
        let session = open.get(&sha256(cookie(headers, &self.cookie)?.as_bytes()))?;
        let is_revoked =
            session.token.is_some_and(|token| !self.tokens.lock().contains_key(&token));
        let visitor = Visitor { person: session.person.clone(), csrf: Some(session.csrf.clone()) };
        (session.started.elapsed() < LIFETIME && !is_revoked).then_some(visitor)
    }

    /// Opens a session for the holder of a token, and returns its `Set-Cookie`.
    pub(crate) fn open_by_token(&self, token: &str) -> Result<Option<String>, RandomError> {
        let hash = sha256(token.trim().as_bytes());
        let person = self.tokens.lock().get(&hash).cloned();
        person.map(|person| self.open(person, Some(hash))).transpose()
    }

    /// Opens a session, and returns its `Set-Cookie`.
    pub(crate) fn open(
        &self,
        person: Person,
        token: Option<Digest>,
    ) -> Result<String, RandomError> {
        let id = random_text()?;
        let session = Session { person, csrf: random_text()?, started: Instant::now(), token };
        let mut open = self.open.lock();
        open.retain(|_, other| other.started.elapsed() < LIFETIME);
        let is_full = open.len() >= MAX_SESSIONS;
        let rivals: Vec<_> =
            open.iter().filter(|(_, other)| is_full || other.person == session.person).collect();
        let oldest = rivals.iter().min_by_key(|(_, other)| other.started).map(|(hash, _)| **hash);
        if let Some(oldest) = oldest.filter(|_| rivals.len() >= SESSIONS_OF_A_PERSON) {
            open.remove(&oldest);
        }
        open.insert(sha256(id.as_bytes()), session);
        Ok(self.set_cookie(&self.cookie, &id, LIFETIME))
    }

    /// Ends the session of these headers, and returns the `Set-Cookie` that removes its cookie.
    pub(crate) fn close(&self, headers: &HeaderMap) -> String {
        if let Some(id) = cookie(headers, &self.cookie) {
            self.open.lock().remove(&sha256(id.as_bytes()));
        }
        self.set_cookie(&self.cookie, "", Duration::ZERO)
    }

    /// The name of the cookie that a login at a provider keeps meanwhile.
    pub(crate) fn login_cookie(&self) -> String {
        format!("{}-login", self.cookie)
    }

    /// A `Set-Cookie` that scripts cannot read and that other sites' forms do not send.
    pub(crate) fn set_cookie(&self, name: &str, value: &str, lifetime: Duration) -> String {
        let secure = if self.is_secure { "; Secure" } else { "" };
        format!(
            "{name}={value}; Path=/; Max-Age={}; HttpOnly; SameSite=Lax{secure}",
            lifetime.as_secs()
        )
    }
}
