//! The API by its requests. The calls of real clients are in `e2e/clients`; here is what must fail.
#![allow(clippy::unwrap_used, missing_docs)]

use std::cell::{Cell, RefCell};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use weft_crypto::{
    CaProfile, Certificate, CertificateAuthority, Crl, Csr, KeyAlgorithm, Name, PrivateKey,
    SubjectAltName, Timestamp, Validity,
};
use weft_enrolling::{Authority, COLUMNS, Issuer, Request, respond};
use weft_ledger::kv::memory::MemoryKv;
use weft_ledger::kv::{Direction, KeyRange, KvRead};
use weft_settings::{Bootstrap, CaSettings, IssuingPolicy};
use weft_testkit::clock::NOW;
use weft_testkit::org::{authority_valid, key};

const DAY: Duration = Duration::from_secs(24 * 3600);
const UNAUTHENTICATED: u64 = 20;
const FORBIDDEN: u64 = 71;
const LOCKED_OUT: u64 = 73;

/// The result, or the error's code.
type Answer<T = Value> = Result<T, u64>;
type User = (Certificate, PrivateKey);

struct Server {
    cas: [Authority; 1],
    store: Arc<MemoryKv>,
    now: Cell<Timestamp>,
    audit: RefCell<String>,
}

fn issuer() -> Issuer {
    Issuer { ca: authority_valid("ca", Validity::starting(NOW, 1000 * DAY)), above: Vec::new() }
}

/// A server and its first registrar.
fn start(change: impl FnOnce(&mut IssuingPolicy)) -> (Server, User) {
    let (mut policy, store) = (IssuingPolicy::default(), Arc::new(MemoryKv::new()));
    change(&mut policy);
    let ca = Authority::new("ca", issuer(), issuer(), policy, store.clone());
    let affiliations = ["org1.sales", "org10"].map(str::to_owned).into();
    ca.bootstrap(&Bootstrap { affiliations, ..Bootstrap::default() }, "adminpw").unwrap();
    let server = Server { cas: [ca], store, now: NOW.into(), audit: RefCell::default() };
    let admin = server.enroll("admin", "adminpw", json!({})).unwrap();
    (server, admin)
}

fn csr(key: &PrivateKey, name: &str) -> String {
    let name = Name { units: vec!["admin".into()], ..Name::common(name) };
    let sans =
        [SubjectAltName::host("peer0.org1"), SubjectAltName::Uri("weft:chaincode:a:b".into())];
    Csr::create(key, &name, &sans).unwrap().pem()
}

fn decoded(value: &Value) -> String {
    String::from_utf8(STANDARD.decode(value.as_str().unwrap()).unwrap()).unwrap()
}

fn token((certificate, key): &User, line: &str, body: &Value) -> String {
    let (method, target) = line.split_once(' ').unwrap();
    let [target, body, shown] =
        [target, &body.to_string(), &certificate.pem()].map(|part| STANDARD.encode(part));
    let signature = key.sign(format!("{method}.{target}.{body}.{shown}").as_bytes()).unwrap();
    format!("{shown}.{}", STANDARD.encode(signature))
}

fn attrs(pairs: &[(&str, &str)]) -> Value {
    pairs.iter().map(|(name, value)| json!({"name": name, "value": value})).collect()
}

impl Server {
    fn send(&self, authorization: &str, line: &str, body: &Value) -> Answer {
        let ((method, target), body) = (line.split_once(' ').unwrap(), body.to_string());
        let response = respond(
            &self.cas,
            Request { method, target, authorization, body: body.as_bytes() },
            self.now.get(),
        );
        *self.audit.borrow_mut() += &format!("{:?}\n", response.audit);
        response.body["errors"][0]["code"].as_u64().map_or(Ok(response.body["result"].clone()), Err)
    }

    fn call(&self, user: &User, line: &str, body: Value) -> Answer {
        self.send(&token(user, line, &body), line, &body)
    }

    fn enroll(&self, id: &str, secret: &str, mut body: Value) -> Answer<User> {
        let key = key();
        body.as_object_mut().unwrap().entry("certificate_request").or_insert(csr(&key, id).into());
        let basic = format!("Basic {}", STANDARD.encode(format!("{id}:{secret}")));
        let result = self.send(&basic, "POST /api/v1/enroll", &body)?;
        Ok((Certificate::from_pem(&decoded(&result["Cert"])).unwrap(), key))
    }

    fn reenroll(&self, user: &User, mut body: Value) -> Answer<Certificate> {
        body["certificate_request"] = csr(&user.1, user.0.subject_cn().unwrap()).into();
        Ok(Certificate::from_pem(&decoded(&self.call(user, "POST /reenroll", body)?["Cert"]))
            .unwrap())
    }

    fn user(&self, registrar: &User, fields: Value) -> Answer<User> {
        let made = self.call(registrar, "POST /register", fields)?;
        self.enroll(made["id"].as_str().unwrap(), made["secret"].as_str().unwrap(), json!({}))
    }

    fn restart(self, settings: &CaSettings) -> Self {
        Self { cas: self.cas.map(|ca| ca.within(settings.into())), ..self }
    }

    fn wait(&self, time: Duration) {
        self.now.set(self.now.get().saturating_add(time));
    }
}

/// Known from Fabric CA: a signing request whose common name is not the enrollment id.
#[test]
fn the_subject_comes_from_the_registry() {
    weft_testkit::rerun_on_gm();
    let (ca, admin) = start(|_| {});
    let (ada, _) = ca.user(&admin, json!({"id": "ada", "affiliation": "org1.sales"})).unwrap();
    assert_eq!(ada.subject_text(), "OU=org1 + OU=sales + OU=client, CN=ada");
    assert_eq!(ada.sans(), []);
    let asking = |request: String| {
        ca.enroll("admin", "adminpw", json!({"certificate_request": request})).map(drop)
    };
    assert_eq!(asking(csr(&key(), "ada")), Err(77));
    for kind in KeyAlgorithm::ALL {
        let fits = kind != KeyAlgorithm::Sm2 || kind.suite() == weft_testkit::suite();
        let request = csr(&PrivateKey::generate_for(kind).unwrap(), "admin");
        assert_eq!(asking(request), if fits { Ok(()) } else { Err(31) });
    }
    let rsa = csr(&PrivateKey::generate_for(KeyAlgorithm::Rsa).unwrap(), "admin");
    assert!(asking(rsa.clone()).is_err());
    ca.enroll("admin", "adminpw", json!({"certificate_request": rsa, "profile": "tls"})).unwrap();
    let mut unsigned = Csr::from_pem(&csr(&key(), "admin")).unwrap().der().to_vec();
    *unsigned.last_mut().unwrap() ^= 1;
    assert_eq!(asking(Csr::from_der(&unsigned).unwrap().pem()), Err(31));
    assert_eq!(ca.call(&admin, "POST /affiliations", json!({"name": "org1.admin"})), Err(5));
}

#[test]
fn only_nodes_get_hosts_and_only_permitted_ones() {
    let (ca, admin) = start(|policy| policy.hosts = vec!["*.org1".into()]);
    let peer = ca.user(&admin, json!({"id": "peer0", "type": "peer"})).unwrap();
    let tls = ca.reenroll(&peer, json!({"profile": "tls"})).unwrap();
    tls.verify_signed_by(ca.cas[0].tls_issuer.ca.certificate()).unwrap();
    assert_eq!(tls.sans(), [SubjectAltName::host("peer0.org1")]);
    assert_eq!(ca.reenroll(&admin, json!({"profile": "tls"})).unwrap().sans(), []);
    for host in ["peer0.org2", "bank.example\0.org1"] {
        assert_eq!(ca.reenroll(&peer, json!({"profile": "tls", "hosts": [host]})), Err(FORBIDDEN));
    }
}

/// Known from Fabric CA: intermediate CAs that outlive their parent.
#[test]
fn an_intermediate_ca_does_not_outlive_its_parent() {
    let (ca, admin) = start(|_| {});
    let below = ca.reenroll(&admin, json!({"profile": "ca"})).unwrap();
    assert_eq!((below.is_ca(), below.max_path_len()), (true, Some(0)));
    assert_eq!(below.not_after(), ca.cas[0].issuer.ca.certificate().not_after());
    let ada = ca.user(&admin, json!({"id": "ada"})).unwrap();
    assert_eq!(ca.reenroll(&ada, json!({"profile": "ca"})), Err(FORBIDDEN));
}

#[test]
fn the_path_length_of_a_ca_above_the_issuer_limits_intermediate_cas() {
    let (mut ca, _) = start(|_| {});
    let validity = Validity::starting(NOW, DAY);
    let profile =
        |name: &str, max_path_len| CaProfile { name: Name::common(name), validity, max_path_len };
    for (most, refusal) in [(1, Some(5)), (2, None)] {
        let root = CertificateAuthority::new_root(key(), &profile("root", Some(most))).unwrap();
        let below = root.new_intermediate(key(), &profile("below", None)).unwrap();
        ca.cas[0].issuer = Issuer { ca: below, above: vec![root.certificate().clone()] };
        assert_eq!(ca.enroll("admin", "adminpw", json!({"profile": "ca"})).err(), refusal);
    }
}

/// Known from Fabric CA: a token whose certificate is not verified.
#[test]
fn a_token_counts_for_its_own_request_and_a_certificate_of_this_ca() {
    let (ca, admin) = start(|_| {});
    let (line, body) = ("GET /identities", json!({}));
    let signed = token(&admin, line, &body);
    ca.send(&signed, line, &body).unwrap();
    for (line, body) in
        [("POST /identities", json!({})), ("GET /certificates", json!({})), (line, json!({"a": 1}))]
    {
        assert_eq!(ca.send(&signed, line, &body), Err(UNAUTHENTICATED));
    }
    // The registrar's name, issuer and serial number around another key.
    let (mut der, own) = (admin.0.der().to_vec(), key());
    let at = der.windows(65).position(|part| part == admin.1.public_key().bits()).unwrap();
    der[at..at + 65].copy_from_slice(own.public_key().bits());
    for forged in [(Certificate::from_der(&der).unwrap(), own), start(|_| {}).1] {
        assert_eq!(ca.call(&forged, line, json!({})), Err(UNAUTHENTICATED));
    }
}

#[test]
fn an_expired_certificate_renews_itself_by_policy_and_does_nothing_else() {
    for allowed in [false, true] {
        let (ca, admin) = start(|policy| policy.reenroll_expired = allowed);
        ca.wait(366 * DAY);
        assert_eq!(ca.call(&admin, "GET /identities", json!({})), Err(UNAUTHENTICATED));
        assert_eq!(ca.reenroll(&admin, json!({})).is_ok(), allowed);
    }
}

#[test]
fn identities_follow_a_ca_that_was_rolled_over() {
    let (mut ca, admin) = start(|_| {});
    ca.cas[0].issuer = issuer();
    ca.reenroll(&admin, json!({}))
        .unwrap()
        .verify_signed_by(ca.cas[0].issuer.ca.certificate())
        .unwrap();
}

/// Known from Fabric CA: secrets that can be guessed without end.
#[test]
fn guessing_locks_out_until_time_passes_or_a_registrar_helps() {
    let (ca, admin) = start(|policy| policy.max_attempts = 2);
    ca.call(&admin, "POST /register", json!({"id": "ada", "secret": "right"})).unwrap();
    let with = |secret| ca.enroll("ada", secret, json!({})).err();
    let (no, locked) = (Some(UNAUTHENTICATED), Some(LOCKED_OUT));
    assert_eq!(
        ["a", "right", "b", "c", "right", "d"].map(with),
        [no, None, no, no, locked, locked]
    );
    ca.wait(DAY);
    assert_eq!(["e", "right"].map(with), [no, locked]);
    ca.call(&admin, "PUT /identities/ada", json!({"secret": "new"})).unwrap();
    assert_eq!(["right", "new"].map(with), [no, None]);
}

#[test]
fn a_secret_for_one_enrollment_serves_one_of_many_at_once() {
    let (ca, admin) = start(|_| {});
    ca.call(&admin, "POST /register", json!({"id": "ada", "secret": "s", "max_enrollments": 1}))
        .unwrap();
    assert_eq!(ca.enroll("ada", "s", json!({"profile": "fails"})).err(), Some(5));
    let body = json!({"certificate_request": csr(&key(), "ada")}).to_string();
    let authorization = &format!("Basic {}", STANDARD.encode("ada:s"));
    let request =
        Request { method: "POST", target: "/enroll", authorization, body: body.as_bytes() };
    let mut statuses = std::thread::scope(|scope| {
        [(); 4]
            .map(|()| scope.spawn(|| respond(&ca.cas, request, NOW).status))
            .map(|one| one.join().unwrap())
    });
    statuses.sort();
    assert_eq!(statuses, [201, 401, 401, 401]);
}

#[test]
fn a_secret_lists_and_revokes_with_its_own_rights_and_leaves_no_certificate() {
    let (ca, admin) = start(|_| {});
    let ada = json!({"id": "ada", "secret": "right", "max_enrollments": 1});
    ca.call(&admin, "POST /register", ada).unwrap();
    let with = |login: &str, line: &str, body: Value| {
        ca.send(&format!("Basic {}", STANDARD.encode(login)), line, &body)
    };
    assert_eq!(with("admin:wrong", "GET /enrolled", json!({})), Err(UNAUTHENTICATED));
    assert_eq!(with("ada:right", "GET /enrolled", json!({})), Err(FORBIDDEN));
    assert_eq!(with("ada:right", "POST /unenroll", json!({"id": "admin"})), Err(FORBIDDEN));
    let ada = ca.enroll("ada", "right", json!({})).unwrap();
    assert_eq!(with("ada:right", "POST /unenroll", json!({"id": "ada"})), Err(UNAUTHENTICATED));

    with("admin:adminpw", "POST /unenroll", json!({"id": "ada"})).unwrap();
    assert_eq!(ca.reenroll(&ada, json!({})).err(), Some(UNAUTHENTICATED));
    let listed = with("admin:adminpw", "GET /enrolled", json!({})).unwrap();
    assert_eq!(listed["certs"], json!([{"PEM": ada.0.pem()}, {"PEM": admin.0.pem()}]));
}

#[test]
fn secrets_are_neither_stored_nor_logged() {
    let (ca, admin) = start(|_| {});
    let made = ca.call(&admin, "POST /register", json!({"id": "ada"})).unwrap();
    assert_eq!(
        ca.call(&admin, "POST /register", json!({"id": "bob", "secret": 9_753_186_420_u64})),
        Err(5)
    );
    let all =
        COLUMNS.iter().map(|one| ca.store.scan(*one, &KeyRange::all(), Direction::Forward, 99));
    let kept = format!("{:?} {}", all.collect::<Vec<_>>(), ca.audit.borrow());
    assert!(kept.contains("registered client ada") && kept.contains("salt"));
    for secret in ["adminpw", "9753186420", made["secret"].as_str().unwrap()] {
        assert!(!kept.contains(secret), "{secret}");
    }
}

#[test]
fn the_audit_log_names_what_was_modified_without_its_values() {
    let (ca, admin) = start(|_| {});
    let change = json!({"secret": "s3cret", "attrs": attrs(&[("app.pin", "hidden")])});
    ca.call(&admin, "PUT /identities/admin", change).unwrap();
    let log = ca.audit.borrow().replace(['\\', '"'], "");
    assert!(log.contains("modified [secret, app.pin] of client admin"), "{log}");
    assert!(!log.contains("s3cret") && !log.contains("hidden"), "{log}");
}

/// Known from Fabric CA: injection in look-ups (CVE-2026-53658).
#[test]
fn a_name_is_never_a_pattern() {
    let (ca, admin) = start(|_| {});
    for name in ["*", "%", "adm_n", "adm", "admin\0", "admin)(uid=*", "' OR '1'='1"] {
        assert_eq!(ca.enroll(name, "adminpw", json!({})).err(), Some(UNAUTHENTICATED));
        let name: String = name.bytes().map(|byte| format!("%{byte:02x}")).collect();
        assert_eq!(ca.call(&admin, &format!("GET /identities/{name}"), json!({})), Err(63));
        assert_eq!(
            ca.call(&admin, &format!("GET /certificates?id={name}"), json!({})).unwrap()["certs"],
            json!([])
        );
    }
}

#[test]
fn nobody_gains_a_right_that_they_do_not_hold() {
    let (ca, admin) = start(|policy| policy.allow_removal = true);
    let rights = attrs(&[
        ("hf.Registrar.Roles", "client,peer"),
        ("hf.Registrar.DelegateRoles", "client"),
        ("hf.Registrar.Attributes", "app.*,hf.*"),
    ]);
    let clerk =
        ca.user(&admin, json!({"id": "clerk", "affiliation": "org1", "attrs": rights})).unwrap();
    let revoker =
        json!({"id": "boss", "affiliation": "org1", "attrs": attrs(&[("hf.Revoker", "true")])});
    ca.user(&admin, revoker).unwrap();
    let ada = ca.user(&clerk, json!({"id": "ada", "attrs": attrs(&[("app.desk", "7")])})).unwrap();
    let giving = |name, value| ("PUT /identities/clerk", json!({"attrs": attrs(&[(name, value)])}));
    for (line, body) in [
        ("POST /register", json!({"id": "x", "type": "admin"})),
        ("POST /register", json!({"id": "x", "affiliation": "org10"})),
        ("PUT /identities/clerk", json!({"affiliation": "."})),
        ("PUT /identities/boss", json!({"secret": "mine"})),
        ("DELETE /identities/admin", json!({})),
        ("DELETE /identities/clerk", json!({})),
        ("POST /revoke", json!({"id": "ada"})),
        ("POST /gencrl", json!({})),
        ("POST /affiliations", json!({"name": "org1.mine"})),
        giving("other", "1"),
        giving("hf.Type", "admin"),
        giving("hf.Revoker", "true"),
        giving("hf.Registrar.Roles", "*"),
        giving("hf.Registrar.Roles", "peer"),
        giving("hf.Registrar.DelegateRoles", ""),
        giving("hf.Registrar.Attributes", "*"),
    ] {
        assert_eq!(ca.call(&clerk, line, body.clone()), Err(FORBIDDEN), "{line} {body}");
    }
    for (line, list) in [("GET /identities", "identities"), ("GET /certificates", "certs")] {
        assert_eq!(ca.call(&ada, line, json!({})), Err(FORBIDDEN));
        assert_eq!(ca.call(&clerk, line, json!({})).unwrap()[list].as_array().unwrap().len(), 3);
    }
}

#[test]
fn what_is_revoked_or_removed_is_listed_by_date_and_signs_nothing() {
    let (ca, admin) = start(|policy| policy.allow_removal = true);
    let [ada, bob] =
        ["ada", "bob"].map(|id| ca.user(&admin, json!({"id": id, "secret": "s"})).unwrap());
    ca.call(&ada, "POST /revoke", json!({"id": "ada"})).unwrap();
    ca.wait(2 * DAY);
    ca.call(&admin, "DELETE /identities/bob", json!({})).unwrap();
    ca.user(&admin, json!({"id": "bob"})).unwrap();
    assert_eq!(ca.enroll("ada", "s", json!({})).err(), Some(UNAUTHENTICATED));
    assert_eq!(
        [&ada, &bob].map(|user| ca.reenroll(user, json!({})).err()),
        [Some(UNAUTHENTICATED); 2]
    );

    let listed = |answer: Answer| {
        let list = Crl::from_pem(&decoded(&answer.unwrap()["CRL"])).unwrap();
        list.verify_signed_by(ca.cas[0].issuer.ca.certificate()).unwrap();
        [&ada, &bob].map(|user| list.revokes(&user.0))
    };
    let by = |date: &str, at: Duration| {
        ca.call(&admin, "POST /gencrl", json!({date: NOW.saturating_add(at).to_string()}))
    };
    assert_eq!(listed(ca.send("", "GET /crl", &json!({}))), [true, true]);
    assert_eq!(listed(by("revokedBefore", DAY)), [true, false]);
    assert_eq!(listed(by("revokedafter", DAY)), [false, true]);
    assert_eq!(listed(by("expireafter", 400 * DAY)), [false, false]);
}

#[test]
fn the_ca_for_tls_signs_a_list_of_its_own() {
    let (ca, admin) = start(|_| {});
    let tls = ca.reenroll(&admin, json!({"profile": "tls"})).unwrap();
    ca.call(&admin, "POST /revoke", json!({"serial": hex::encode(tls.serial())})).unwrap();
    let lists = ca.send("", "GET /crl", &json!({})).unwrap();
    let list = Crl::from_pem(&decoded(&lists["TLSCRL"])).unwrap();
    list.verify_signed_by(ca.cas[0].tls_issuer.ca.certificate()).unwrap();
    assert!(list.revokes(&tls));
}

#[test]
fn a_registrar_neither_becomes_nor_disarms_one_who_has_more() {
    let (ca, admin) = start(|policy| policy.allow_removal = true);
    let user = |id, pairs: &[_]| {
        let affiliation = if id == "clerk" { "." } else { "org1" };
        ca.user(&admin, json!({"id": id, "affiliation": affiliation, "attrs": attrs(pairs)}))
            .unwrap()
    };
    let roles = ("hf.Registrar.Roles", "client,peer");
    let limit = ("hf.Registrar.DelegateRoles", "client");
    let clerk = user(
        "clerk",
        &[roles, limit, ("hf.Registrar.Attributes", "app.*,hf.*"), ("hf.AffiliationMgr", "1")],
    );
    user("unlimited", &[roles]);
    user("revoker", &[("hf.Revoker", "true")]);
    user("treasurer", &[("bank.signs", "true")]);
    user("ada", &[("app.desk", "7"), ("hf.Revoker", "false")]);
    for (line, body) in [
        ("PUT /identities/treasurer", json!({"secret": "mine"})),
        ("PUT /identities/unlimited", json!({"secret": "mine"})),
        ("PUT /identities/revoker", json!({"affiliation": "."})),
        ("PUT /identities/admin", json!({"attrs": attrs(&[("hf.Registrar.Roles", "")])})),
        ("DELETE /identities/admin", json!({})),
        ("DELETE /affiliations/org1?force=true", json!({})),
    ] {
        assert_eq!(ca.call(&clerk, line, body), Err(FORBIDDEN), "{line}");
    }
    for line in ["PUT /identities/ada", "PUT /identities/clerk"] {
        ca.call(&clerk, line, json!({"secret": "new"})).unwrap();
    }
}

#[test]
fn a_revoker_does_not_end_an_identity_that_has_more_rights() {
    let (ca, admin) = start(|_| {});
    let rights = attrs(&[("hf.Revoker", "true"), ("hf.Registrar.Roles", "client")]);
    let revoker = ca.user(&admin, json!({"id": "revoker", "attrs": rights})).unwrap();
    ca.user(&admin, json!({"id": "ada", "attrs": attrs(&[("app.desk", "7")])})).unwrap();
    ca.call(&revoker, "POST /revoke", json!({"id": "ada"})).unwrap();
    assert_eq!(ca.call(&revoker, "POST /revoke", json!({"id": "admin"})), Err(FORBIDDEN));
    ca.call(&revoker, "POST /revoke", json!({"serial": hex::encode(admin.0.serial())})).unwrap();
    ca.enroll("admin", "adminpw", json!({})).unwrap();
}

#[test]
fn tls_certificates_are_for_the_types_that_the_policy_names() {
    let (ca, admin) = start(|policy| policy.tls_types = vec!["orderer".to_owned()]);
    let tls = json!({"profile": "tls"});
    let orderer = ca.user(&admin, json!({"id": "orderer0", "type": "orderer"})).unwrap();
    ca.reenroll(&orderer, tls.clone()).unwrap();
    let client = ca.user(&admin, json!({"id": "ada"})).unwrap();
    assert_eq!(ca.reenroll(&client, tls), Err(FORBIDDEN));
}

#[test]
fn a_key_for_tls_does_not_lead_to_an_identity() {
    let (mut ca, _) = start(|_| {});
    let tls = ca.enroll("admin", "adminpw", json!({"profile": "tls"})).unwrap();
    ca.reenroll(&tls, json!({"profile": "tls"})).unwrap();
    assert_eq!(ca.reenroll(&tls, json!({})), Err(FORBIDDEN));
    let ada = json!({"id": "ada", "profile": "tls"});
    assert_eq!(ca.call(&tls, "POST /register", ada.clone()), Err(FORBIDDEN));
    // The registrar of a CA that is for TLS alone has no other certificate.
    ca.cas[0].issuer = ca.cas[0].tls_issuer.clone();
    ca.call(&tls, "POST /register", ada).unwrap();
}

#[test]
fn the_key_of_an_intermediate_ca_is_no_registrar_of_its_parent() {
    let (ca, _) = start(|_| {});
    let below = ca.enroll("admin", "adminpw", json!({"profile": "ca"})).unwrap();
    ca.reenroll(&below, json!({"profile": "ca"})).unwrap();
    assert_eq!(ca.reenroll(&below, json!({})), Err(FORBIDDEN));
    assert_eq!(ca.call(&below, "POST /register", json!({"id": "ada"})), Err(FORBIDDEN));
}

#[test]
fn one_member_does_not_fill_the_revocation_list() {
    let (ca, admin) = start(|policy| policy.max_certificates = 2);
    let ada = ca.user(&admin, json!({"id": "ada", "secret": "s"})).unwrap();
    let serial = hex::encode(ca.reenroll(&ada, json!({})).unwrap().serial());
    ca.call(&ada, "POST /revoke", json!({"serial": serial})).unwrap();
    assert_eq!(ca.reenroll(&ada, json!({})), Err(FORBIDDEN));
    ca.wait(366 * DAY);
    ca.enroll("ada", "s", json!({})).unwrap();
}

#[test]
fn reserved_names_are_neither_registered_nor_enrolled() {
    let (ca, admin) = start(|_| {});
    let early = ca.user(&admin, json!({"id": "user1@org1", "secret": "s"})).unwrap();
    let reserved_names = ["admin@org1", "user1@org1", "peer{n}.org1"].map(str::to_owned).into();
    let ca = ca.restart(&CaSettings { reserved_names, ..CaSettings::default() });
    for id in ["admin@org1", "peer0.org1", "peer12.org1"] {
        assert_eq!(ca.call(&admin, "POST /register", json!({"id": id})), Err(FORBIDDEN), "{id}");
    }
    for id in ["user2@org1", "peer.org1", "peers.org1", "peer0.org10"] {
        ca.user(&admin, json!({"id": id})).unwrap();
    }
    assert_eq!(ca.enroll("user1@org1", "s", json!({})).err(), Some(FORBIDDEN));
    assert_eq!(ca.reenroll(&early, json!({"profile": "tls"})), Err(FORBIDDEN));
    assert_eq!(ca.cas[0].twins().unwrap(), ["user1@org1"]);
    ca.call(&admin, "POST /revoke", json!({"id": "user1@org1"})).unwrap();
    assert!(ca.cas[0].twins().unwrap().is_empty());
}

#[test]
fn a_revocation_that_would_not_fit_the_list_is_refused() {
    let (ca, admin) = start(|policy| policy.allow_removal = true);
    let ca = ca.restart(&CaSettings { max_revoked: 4, ..CaSettings::default() });
    let users =
        ["a", "b", "c", "d", "e"].map(|id| (id, ca.user(&admin, json!({"id": id})).unwrap()));
    let own: Vec<_> = users
        .iter()
        .map(|(id, user)| ca.call(user, "POST /revoke", json!({"id": id})).err())
        .collect();
    assert_eq!(own, [None, None, None, Some(FORBIDDEN), Some(FORBIDDEN)]);
    ca.call(&admin, "POST /revoke", json!({"id": "d"})).unwrap();
    assert_eq!(ca.call(&admin, "POST /revoke", json!({"id": "e"})), Err(FORBIDDEN));
    assert_eq!(ca.call(&admin, "DELETE /identities/e", json!({})), Err(FORBIDDEN));
    ca.reenroll(&users[4].1, json!({})).expect("a refused call changes nothing");
    let list = decoded(&ca.send("", "GET /crl", &json!({})).unwrap()["CRL"]);
    assert_eq!(Crl::from_pem(&list).unwrap().entries().len(), 4);
}

#[test]
fn no_certificate_is_larger_than_nodes_take() {
    let (ca, admin) = start(|_| {});
    let enrolled = |id: &str, kind: &str, value: String| {
        let attrs = json!([{"name": "dept", "value": value, "ecert": true}]);
        ca.user(&admin, json!({"id": id, "type": kind, "attrs": attrs})).err()
    };
    assert_eq!(enrolled("escaped", "client", "\u{1}".repeat(8180)), Some(5));
    assert_eq!(enrolled("quoted", "client", "\"".repeat(8180)), None);
    assert_eq!(enrolled("quoted peer", "peer", "\"".repeat(8180)), Some(5));
    assert_eq!(enrolled("plain peer", "peer", "x".repeat(8180)), None);
    let peer = ca.user(&admin, json!({"id": "peer0", "type": "peer"})).unwrap();
    let hosts: Vec<_> = (0..1000).map(|number| format!("host{number:050}")).collect();
    assert_eq!(ca.reenroll(&peer, json!({"profile": "tls", "hosts": hosts})), Err(5));
}

#[test]
fn strangers_are_accountable_only_until_the_lock_out() {
    let (ca, admin) = start(|policy| policy.max_attempts = 2);
    let is_accountable = || ca.audit.take().contains("is_accountable: true");
    assert!(is_accountable(), "an enrollment");
    ca.call(&admin, "GET /identities/nobody", json!({})).unwrap_err();
    assert!(is_accountable(), "a member's refused call");
    ca.send("", "GET /cainfo?ca=other", &json!({})).unwrap_err();
    ca.enroll("nobody", "guess", json!({})).unwrap_err();
    assert!(!is_accountable());
    let guesses =
        [(); 3].map(|()| ca.enroll("admin", "guess", json!({})).is_err() && is_accountable());
    assert_eq!(guesses, [true, true, false]);
}

#[test]
fn after_a_leak_no_earlier_secret_or_certificate_authenticates() {
    let (ca, admin) = start(|_| {});
    ca.call(&admin, "POST /register", json!({"id": "ada", "secret": "adapw"})).unwrap();
    let ada = ca.enroll("ada", "adapw", json!({})).unwrap();
    let [authority] = &ca.cas;
    let next = Bootstrap { generation: 1, ..Bootstrap::default() };
    assert!(!authority.needs_bootstrap(&Bootstrap::default()).unwrap());
    assert!(authority.needs_bootstrap(&next).unwrap());
    authority.bootstrap(&next, "newpw").unwrap();
    assert!(!authority.needs_bootstrap(&next).unwrap());
    assert!(!authority.needs_bootstrap(&Bootstrap::default()).unwrap(), "a revert");

    for (id, secret, user) in [("admin", "adminpw", &admin), ("ada", "adapw", &ada)] {
        assert_eq!(ca.enroll(id, secret, json!({})).map(drop), Err(UNAUTHENTICATED));
        assert_eq!(ca.reenroll(user, json!({})).map(drop), Err(UNAUTHENTICATED));
    }
    let admin = ca.enroll("admin", "newpw", json!({})).unwrap();
    ca.call(&admin, "PUT /identities/ada", json!({"secret": "again"})).unwrap();
    ca.enroll("ada", "again", json!({})).unwrap();
}
