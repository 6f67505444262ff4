//! One suite for every holder of keys: files, SoftHSM, Vault, a remote signer.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use cryptoki::context::Pkcs11;
use cryptoki::object::{Attribute, ObjectClass};
use cryptoki::session::{Session, UserType};
use tokio::runtime::Runtime;
use weft_base::report;
use weft_crypto::reference::{KeyReference, SignerAccess};
use weft_crypto::{Certificate, Csr, KeyAlgorithm, Name, PrivateKey, SignError, Validity};
use weft_encryption::{DataKey, HeaderError, Scope};
use weft_keyfile::pkcs8::{self, Cipher, Prf};
use weft_keystore::{KeyStore, ServedKey, SignerService, WrappingKeys};
use weft_rpc::clock;
use weft_rpc::listen::Security;
use weft_rpc::server::GrpcServer;
use weft_rpc::tls::{ClientAuth, ReloadingTls, TlsFiles};
use weft_settings::{Limits, SignerSettings, SignerToken};
use weft_testkit::org::{authority_valid, tls_identity};

const SOFTHSM: &str = "/usr/lib/softhsm/libsofthsm2.so";

fn keys() -> Vec<PrivateKey> {
    KeyAlgorithm::ALL.map(|kind| PrivateKey::generate_for(kind).unwrap()).into()
}

fn open(folder: &Path, text: &str) -> Result<PrivateKey, String> {
    fs::write(folder.join("key"), text).unwrap();
    weft_keystore::open(&folder.join("key")).map_err(|error| report(&error))
}

#[track_caller]
fn refused(folder: &Path, text: &str, expected: &str) {
    let error = open(folder, text).unwrap_err();
    assert!(error.contains(expected), "{error}");
}

/// It signs for the ledger, where half of a token's signatures would be refused, and for X.509.
fn conforms(held: &PrivateKey, original: &PrivateKey) {
    assert_eq!(held.public_key(), original.public_key());
    let signs = |byte| original.public_key().verify(&[byte], &held.sign(&[byte]).unwrap()).unwrap();
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| (0..4).for_each(signs));
        }
    });
    Csr::create(held, &Name::common("ada"), &[]).unwrap().verify().unwrap();
}

#[test]
fn a_file() {
    let folder = tempfile::tempdir().unwrap();
    for key in keys() {
        conforms(&open(folder.path(), &key.to_pkcs8_pem().unwrap()).unwrap(), &key);
    }
}

#[test]
fn an_encrypted_file() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("password"), "secret\n").unwrap();
    for key in keys() {
        let block = pkcs8::encrypt(&key, b"secret", Prf::HmacSm3, 10, Cipher::Sm4Gcm).unwrap();
        conforms(&open(folder.path(), &format!("{block}Password-File: password")).unwrap(), &key);
    }
}

fn wrapping(folder: &Path, text: &str) -> Result<WrappingKeys, String> {
    fs::write(folder.join("keys"), text).unwrap();
    WrappingKeys::open(&folder.join("keys")).map_err(|error| report(&error))
}

/// What `old` has wrapped needs `old`, in any line.
fn rotates(folder: &Path, old: &str, new: &str) {
    let keys = |text: &str| wrapping(folder, text).unwrap();
    let header = DataKey::generate(weft_crypto::Suite::P256Sha256, Scope::All)
        .unwrap()
        .wrap(keys(old).current())
        .unwrap();
    assert!(matches!(header.open(keys(new).all()), Err(HeaderError::WrongKey)));
    let both = keys(&format!("{new}\r\n\n{old}\n"));
    let (key, position) = header.open(both.all()).unwrap();
    assert_eq!(position, 1);
    key.wrap(both.current()).unwrap().open(keys(new).all()).unwrap();
}

#[test]
fn wrapping_keys_in_a_file() {
    let (folder, good) = (tempfile::tempdir().unwrap(), "a1".repeat(16));
    rotates(folder.path(), &good, &"B2".repeat(32));
    assert!(wrapping(folder.path(), "\n").is_err());
    for bad in ["a1".repeat(15), "a".repeat(33), "a passphrase that is long enough".to_owned()] {
        let error = wrapping(folder.path(), &format!("{good}\n{bad}")).err().unwrap();
        assert!(error.starts_with("line 2 ") && !error.contains(&bad), "{error}");
    }
}

#[test]
fn a_token() {
    // The module reads its variable, and a test cannot set one safely: it runs itself again.
    let Some(folder) = std::env::var_os("TOKENS") else {
        let folder = tempfile::tempdir().unwrap();
        let config = folder.path().join("softhsm2.conf");
        fs::write(&config, format!("directories.tokendir = {}", folder.path().display())).unwrap();
        let mut again = Command::new(std::env::current_exe().unwrap());
        again.arg("a_token").env("SOFTHSM2_CONF", config).env("TOKENS", folder.path());
        return assert!(again.status().unwrap().success());
    };
    let folder = Path::new(&folder);
    let util = |words: &str| {
        let done =
            Command::new("softhsm2-util").args(words.split(' ')).current_dir(folder).output();
        assert!(done.expect("Debian's softhsm2").status.success(), "{words}");
    };
    util("--init-token --free --label weft --pin 1234 --so-pin 5678");
    let mut keys = keys();
    // PKCS#11 has no mechanism for it.
    keys.retain(|key| key.algorithm() != KeyAlgorithm::Sm2);
    for (id, key) in keys.iter().enumerate() {
        fs::write(folder.join("pem"), key.to_pkcs8_pem().unwrap()).unwrap();
        util(&format!(
            "--import pem --token weft --pin 1234 --id 0{id} --label {}",
            key.algorithm()
        ));
    }
    let uri = |name: &str| format!("pkcs11:token=weft;{name}?module-path={SOFTHSM}&pin-source=pin");

    fs::write(folder.join("pin"), "4321").unwrap();
    refused(folder, &uri("id=%00"), "failed to log in with the PIN");
    fs::write(folder.join("pin"), "1234\n").unwrap();
    refused(folder, &uri("object=other"), "0 objects");
    refused(folder, &uri("type=private"), "3 objects");
    refused(folder, &uri("pin-value=1234"), "pin-value is not supported");
    refused(folder, &uri("id=%00").replace("=weft", "=other"), "no token \"other\"");
    assert_eq!(open(folder, &uri("id=%00")).unwrap().prove(b""), Err(SignError::NoRandomFunction));

    for key in keys {
        let held = open(folder, &uri(&format!("object={}", key.algorithm()))).unwrap();
        conforms(&held, &key);
        // All sessions end, as when a token is restarted.
        Pkcs11::new(SOFTHSM).unwrap().finalize().unwrap();
        held.sign(b"again").unwrap();
        conforms(&held, &key);
    }

    for id in [7, 8] {
        fs::write(folder.join("aes"), [id; 32]).unwrap();
        util(&format!("--import aes --aes --token weft --pin 1234 --id 0{id} --label aes{id}"));
    }
    // The module reads the token's objects again.
    Pkcs11::new(SOFTHSM).unwrap().finalize().unwrap();
    let (first, second, digits) = (uri("object=aes7"), uri("object=aes8"), "07".repeat(32));
    for (old, new) in [(&digits, &first), (&first, &second), (&second, &digits)] {
        rotates(folder, old, new);
    }
    assert!(wrapping(folder, &uri("object=P-256")).err().unwrap().contains("0 objects"));

    let keys = wrapping(folder, &first).unwrap();
    let header = DataKey::generate(weft_crypto::Suite::P256Sha256, Scope::All)
        .unwrap()
        .wrap(keys.current())
        .unwrap();
    forbid_decrypting("aes7");
    let error = header.open(keys.all()).err().unwrap().to_string();
    assert!(error.contains("KeyFunctionNotPermitted"), "{error}");
    // It could wrap a data key that nothing recovers.
    assert!(wrapping(folder, &first).err().unwrap().contains("KeyFunctionNotPermitted"));

    let token =
        SignerToken { module: SOFTHSM.into(), token: "weft".into(), pin_file: folder.join("pin") };
    let _signer = creates_keys(folder, &SignerSettings { pkcs11: token, ..Default::default() });
    let generated_and_bound = [
        Attribute::Class(ObjectClass::PRIVATE_KEY),
        Attribute::Local(true),
        Attribute::NeverExtractable(true),
    ];
    assert_eq!(session().find_objects(&generated_and_bound).unwrap().len(), 2);
}

fn session() -> Session {
    let module = Pkcs11::new(SOFTHSM).unwrap();
    let is_ours = |slot: &_| module.get_token_info(*slot).unwrap().label() == "weft";
    let slot = module.get_slots_with_token().unwrap().into_iter().find(is_ours).unwrap();
    let session = module.open_rw_session(slot).unwrap();
    // A login lasts as long as any session of the process.
    session.login(UserType::User, Some(&"1234".into())).ok();
    session
}

fn forbid_decrypting(label: &str) {
    let session = session();
    let key = session.find_objects(&[Attribute::Label(label.into())]).unwrap()[0];
    session.update_attributes(key, &[Attribute::Decrypt(false)]).unwrap();
}

/// A signer, which ends with its runtime, and its address.
fn serve(folder: &Path, address: &str, service: SignerService) -> (Runtime, String) {
    let files = TlsFiles {
        cert: folder.join("signer.crt"),
        key: folder.join("signer.key"),
        client_root_cas: vec![folder.join("ca.crt")],
        ..TlsFiles::default()
    };
    let security = Security::tls(&ReloadingTls::load(files).unwrap(), ClientAuth::Required);
    let runtime = Runtime::new().unwrap();
    let bound = GrpcServer::bind(address, (&Limits::default()).into(), security, None);
    let server = runtime.block_on(bound).unwrap();
    let address = server.local_addr().to_string();
    runtime.spawn(server.serve(service.routes(), std::future::pending()));
    (runtime, address)
}

fn with_files(folder: &Path, keys: &[PrivateKey]) -> SignerService {
    let pinned = weft_keystore::open(&folder.join("pinned.key")).unwrap();
    let pinned = weft_crypto::sha256(pinned.public_key().spki_der());
    let clients = vec!["peer0".to_owned(), format!("sha256:{pinned}")];
    let served = |key: &PrivateKey| ServedKey { key: Some(key.clone()), clients: clients.clone() };
    let keys = keys.iter().map(|key| (key.algorithm().to_string(), served(key))).collect();
    SignerService { keys, ..SignerService::default() }
}

fn write_certificates(folder: &Path) {
    let life = Validity::starting(clock::now(), Duration::from_secs(3600));
    let (ca, other) = (authority_valid("ca", life), authority_valid("ca", life));
    fs::write(folder.join("ca.crt"), ca.certificate().pem()).unwrap();
    for (file, name, ca) in [
        ("signer", "signer", &ca),
        ("peer0", "peer0", &ca),
        ("peer1", "peer1", &ca),
        ("pinned", "peer1", &ca),
        ("forged", "peer0", &other),
    ] {
        let tls = tls_identity(ca, name, &["127.0.0.1"], life);
        fs::write(folder.join(format!("{file}.crt")), tls.cert_pem()).unwrap();
        fs::write(folder.join(format!("{file}.key")), tls.key_pem()).unwrap();
    }
}

fn access(folder: &Path, address: &str, client: &str) -> SignerAccess {
    let text = |name: String| fs::read_to_string(folder.join(name)).unwrap();
    SignerAccess {
        address: address.to_owned(),
        root: Certificate::from_pem(&text("ca.crt".to_owned())).unwrap(),
        certificate: Certificate::from_pem(&text(format!("{client}.crt"))).unwrap(),
        key: PrivateKey::from_pkcs8_pem(&text(format!("{client}.key"))).unwrap(),
    }
}

/// Two clients of one name get a key each, once. Returns the signer, its address and the first key.
fn creates_keys(folder: &Path, settings: &SignerSettings) -> (Runtime, String, PrivateKey) {
    write_certificates(folder);
    let named = ServedKey { key: None, clients: vec!["peer0".to_owned()] };
    let (keys, store) = ([("named".to_owned(), named)].into(), KeyStore::of(settings).unwrap());
    let (signer, address) =
        serve(folder, "127.0.0.1:0", SignerService { keys, store, has_client_keys: true });
    let create = |client| weft_keystore::create_key(access(folder, &address, client), &address);
    let [first, again, namesake] = ["peer1", "peer1", "pinned"].map(|it| create(it).unwrap());
    assert!(first.public == again.public && first.public != namesake.public);
    create("forged").unwrap_err();

    let held = open(folder, &first.to_text().unwrap()).unwrap();
    conforms(&held, &held);
    assert_eq!(held.to_stored(), first.to_text());
    let other = KeyReference { public: first.public, ..namesake };
    let error = open(folder, &other.to_text().unwrap()).unwrap().sign(b"").unwrap_err();
    assert!(error.to_string().contains("another key"), "{error}");
    (signer, address, held)
}

/// A server for development.
struct Vault(Child);

impl Drop for Vault {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).unwrap();
    }
}

#[test]
fn vault() {
    if !weft_skip::has_program("vault") {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let listen = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let mut settings = SignerSettings::default();
    settings.vault.address = format!("https://{listen}");
    settings.vault.token_file = folder.join("token");
    settings.vault.root_cas = vec![folder.join("vault-ca.pem")];
    let command = |words: &str| {
        let mut command = Command::new("vault");
        command.args(words.split(' ')).current_dir(folder).stdout(Stdio::null());
        command.env("VAULT_ADDR", &settings.vault.address).env("VAULT_CACERT", "vault-ca.pem");
        command.env("VAULT_TOKEN", "root").env("HOME", folder);
        command
    };
    let run = |words: &str| command(words).output().unwrap().status.success();
    let server = format!(
        "server -dev-tls -dev-tls-cert-dir=. -dev-listen-address={listen} -dev-root-token-id=root"
    );
    let server = Vault(command(&server).stderr(Stdio::null()).spawn().unwrap());
    let has_started = |_| {
        std::thread::sleep(Duration::from_millis(200));
        run("secrets enable transit")
    };
    assert!((0..300).any(has_started));
    fs::write(folder.join("token"), "root\r\n").unwrap();
    let (_signer, address, held) = creates_keys(folder, &settings);

    let uri = |client: &str| {
        format!(
            "signer:address={address};key=named?root=ca.crt&cert={client}.crt&cert-key={client}.key"
        )
    };
    refused(folder, &uri("peer0"), "transit/keys/named: 404");
    assert!(run("write transit/keys/named type=ecdsa-p384"));
    let named = open(folder, &uri("peer0")).unwrap();
    assert!(run("write -force transit/keys/named/rotate"));
    conforms(&named, &named);
    refused(folder, &uri("peer1"), "there is no key named for peer1");

    fs::write(folder.join("token"), "an-expired-token").unwrap();
    let error = held.sign(b"").unwrap_err().to_string();
    assert!(error.contains("permission denied") && !error.contains("an-expired"), "{error}");
    fs::write(folder.join("token"), "root").unwrap();
    held.sign(b"").unwrap();
    drop(server);
    assert!(held.sign(b"").unwrap_err().to_string().contains("failed to use Vault at"));
}

#[test]
fn a_remote_signer() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    write_certificates(folder);
    let served = keys();
    let (signer, address) = serve(folder, "127.0.0.1:0", with_files(folder, &served));
    let uri = |key: &str, client: &str| {
        format!(
            "signer:address={address};key={key}?root=ca.crt&cert={client}.crt&cert-key={client}.key"
        )
    };
    for key in &served {
        conforms(&open(folder, &uri(&key.algorithm().to_string(), "peer0")).unwrap(), key);
    }
    open(folder, &uri("P-256", "pinned")).unwrap();
    refused(folder, &uri("P-256", "peer1"), "there is no key P-256 for peer1");
    refused(folder, &uri("P-256", "forged"), "certificate");
    let refusal = weft_keystore::create_key(access(folder, &address, "peer0"), &address);
    assert!(refusal.unwrap_err().to_string().contains("there is no key weft-peer0-"));

    let held = open(folder, &uri("P-256", "peer0")).unwrap();
    assert_eq!(held.prove(b"input").unwrap().0, served[0].prove(b"input").unwrap().0);
    drop(signer);
    assert!(held.sign(b"away").unwrap_err().to_string().contains(&address));
    let _back = serve(folder, &address, with_files(folder, &served));
    held.sign(b"back").unwrap();
}
