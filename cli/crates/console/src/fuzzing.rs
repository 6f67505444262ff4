//! The console's private parsers, for the targets of `weft-fuzzing`. Each function takes any bytes,
//! opens no file and no connection, and panics where a rule is broken.

use axum::http::{HeaderMap, HeaderValue, header};
use serde_json::json;
use weft_index::{Environment, PostgresServer, TlsSettings};
use weft_model::console::{Oidc, Settings};

use crate::access::TOKEN_PREFIX;
use crate::feed::Feed;
use crate::login::claims::Claims;
use crate::origins::{self, Source};
use crate::sessions::cookie;
use crate::{api, operations, outbound, pages, profile};

/// The first `N - 1` lines, and the rest.
fn lines<const N: usize>(data: &[u8]) -> [&[u8]; N] {
    let mut lines = data.splitn(N, |byte| *byte == b'\n');
    std::array::from_fn(|_| lines.next().unwrap_or_default())
}

/// `Host`, `Origin`, `Cookie`, `Last-Event-ID`, a path to return to and a webhook's URL, one a line.
pub fn headers(data: &[u8]) {
    const LISTED: &str = "https://app.example";
    let [host, origin, cookies, event_id, back, hook] = lines(data);
    let sent = [(header::HOST, host), (header::ORIGIN, origin), (header::COOKIE, cookies)];
    let headers: HeaderMap = sent
        .into_iter()
        .filter_map(|(name, bytes)| Some((name, HeaderValue::from_bytes(bytes).ok()?)))
        .collect();
    let settings = Settings {
        url: Some("https://ledger.example".to_owned()),
        origins: vec![LISTED.to_owned()],
        ..Settings::default()
    };
    if let Ok(Source::Listed(origin)) = origins::source(&settings, &headers, true) {
        assert_eq!(origin, LISTED);
        assert!(origins::source(&settings, &headers, false).is_err(), "only the API is shared");
    }
    assert!(cookie(&headers, "weft").is_none_or(|value| !value.contains(';')));
    Feed::after(&String::from_utf8_lossy(event_id));

    let back = String::from_utf8_lossy(back);
    let target = outbound::parse(LISTED).and_then(|own| own.join(pages::local_path(&back)).ok());
    let target = target.map(|url| url.origin().ascii_serialization());
    assert_eq!(target.as_deref(), Some(LISTED), "a redirect stays on the console");

    let allowed = [format!("{LISTED}/hooks")];
    if let Some(url) = outbound::allowed(&String::from_utf8_lossy(hook), &allowed) {
        assert!(url.as_str().starts_with(&allowed[0]), "{url}");
    }
}

/// The setting `groupsClaim`, an ID token's claims and those of UserInfo, one a line.
pub fn claims(data: &[u8]) {
    let [path, id_token, user_info] = lines(data);
    let path = String::from_utf8_lossy(path);
    let settings = json!({"issuer": "", "clientId": "", "groupsClaim": path});
    let Ok(settings) = serde_json::from_value::<Oidc>(settings) else { return };
    let [id_token, user_info] =
        [id_token, user_info].map(|bytes| serde_json::from_slice(bytes).unwrap_or_default());
    let claims = Claims { id_token, user_info, ..Claims::default() };
    let Ok(found) = claims.recognize(&settings) else { return };
    found.explain();
    let name = found.person.name();
    let has_proof = [&claims.id_token, &claims.user_info]
        .iter()
        .any(|source| source.get("email_verified").or(source.get("xms_edov")).is_some());
    assert!(has_proof || name.starts_with("sub:"), "{name}");
    assert!(!name.starts_with(TOKEN_PREFIX), "{name}");
}

/// The body of a call, and on the further lines a contract's metadata.
pub fn call(data: &[u8]) {
    let [body, metadata] = lines(data);
    let metadata = serde_json::from_slice(metadata).unwrap_or_default();
    operations::fuzzing::call(body, &metadata);
    api::fuzzing::schemas(&metadata);
}

/// Values of a ledger, one a line, as a page shows them.
pub fn values(data: &[u8]) {
    pages::fuzzing::values(data.split(|byte| *byte == b'\n'));
}

/// A connection profile.
pub fn connection_profile(data: &[u8]) {
    profile::fuzzing::document(&String::from_utf8_lossy(data));
}

/// PostgreSQL's URL, or its keywords and values.
pub fn database_url(data: &[u8]) {
    // A service is read from a file, which the input could name.
    let mut decoded = form_urlencoded::parse(data).flat_map(|(name, value)| [name, value]);
    if decoded.any(|part| part.contains("service")) {
        return;
    }
    let url = String::from_utf8_lossy(data);
    let environment = Environment { user: Some("weft".to_owned()), ..Environment::default() };
    match PostgresServer::new(&url, &environment, TlsSettings::default()) {
        Ok(server) => assert!(!server.to_string().contains('\n'), "its name is one line of a log"),
        Err(error) => assert!(!weft_base::report(&error).is_empty()),
    }
}
