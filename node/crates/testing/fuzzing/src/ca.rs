//! Requests to a CA server, most of them from its registrar.

use std::sync::{Arc, LazyLock};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use weft_crypto::{Csr, Name, PrivateKey};
use weft_enrolling::{Authority, COLUMNS, Issuer, Request, respond};
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Batch, Direction, Durability, KeyRange, Kv, KvRead};
use weft_settings::{Bootstrap, IssuingPolicy};
use weft_testkit::clock::NOW;
use weft_testkit::org::{authority, key};

/// A CA whose registrar has enrolled.
struct Fixture {
    issuer: Issuer,
    registry: Batch,
    key: PrivateKey,
    /// The registrar's signing request, as a JSON value.
    request: String,
    /// Its certificate, as a token has it.
    certificate: String,
}

fn server(issuer: &Issuer, store: Arc<MemoryKv>) -> [Authority; 1] {
    let policy = IssuingPolicy { allow_removal: true, ..IssuingPolicy::default() };
    [Authority::new("ca", issuer.clone(), issuer.clone(), policy, store)]
}

static FIXTURE: LazyLock<Fixture> = LazyLock::new(|| {
    let (issuer, store) =
        (Issuer { ca: authority("ca"), above: Vec::new() }, Arc::new(MemoryKv::new()));
    let (server, key) = (server(&issuer, store.clone()), key());
    server[0].bootstrap(&Bootstrap::default(), "pw").unwrap();
    let request = format!("{:?}", Csr::create(&key, &Name::common("admin"), &[]).unwrap().pem());
    let body = format!(r#"{{"certificate_request": {request}}}"#);
    let authorization = &format!("Basic {}", STANDARD.encode("admin:pw"));
    let enrolled = respond(
        &server,
        Request { method: "POST", target: "/enroll", authorization, body: body.as_bytes() },
        NOW,
    );
    let mut registry = Batch::new();
    for column in COLUMNS {
        let entries =
            store.scan(*column, &KeyRange::all(), Direction::Forward, usize::MAX).unwrap();
        entries.into_iter().for_each(|(key, value)| registry.put(*column, key, value));
    }
    Fixture {
        issuer,
        registry,
        key,
        request,
        certificate: enrolled.body["result"]["Cert"].as_str().unwrap().to_owned(),
    }
});

/// A line is `METHOD|TARGET|BODY`, with `$` for a valid signing request. The registrar signs it, unless
/// `|AUTHORIZATION` follows.
pub(crate) fn requests(data: &[u8]) {
    let Fixture { issuer, registry, key, request, certificate } = &*FIXTURE;
    let store = Arc::new(MemoryKv::new());
    store.write(registry.clone(), Durability::Buffered).unwrap();
    let server = server(issuer, store);
    for line in String::from_utf8_lossy(data).lines().take(8) {
        let mut parts = line.split('|');
        let [method, target, body] = [(); 3].map(|()| parts.next().unwrap_or_default());
        let (body, stranger) = (body.replacen('$', request, 1), parts.next());
        let signed = format!(
            "{method}.{}.{}.{certificate}",
            STANDARD.encode(target),
            STANDARD.encode(&body)
        );
        let token =
            format!("{certificate}.{}", STANDARD.encode(key.sign(signed.as_bytes()).unwrap()));
        let authorization = stranger.unwrap_or(&token);
        let response =
            respond(&server, Request { method, target, authorization, body: body.as_bytes() }, NOW);
        assert_ne!(response.status, 500, "{:?}", response.audit);
        let needs_token = !["cainfo", "crl", "enroll"].contains(&response.audit.call);
        assert!(
            stranger.is_none() || !needs_token || response.status >= 400,
            "{:?}",
            response.audit
        );
    }
}
