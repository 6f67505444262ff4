//! One suite for every holder of keys: files, SoftHSM, a remote signer.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use cryptoki::context::Pkcs11;
use cryptoki::object::Attribute;
use cryptoki::session::UserType;
use tokio::runtime::Runtime;
use weft_base::report;
use weft_crypto::{Csr, KeyAlgorithm, Name, PrivateKey, SignError, Validity};
use weft_encryption::{DataKey, HeaderError, Scope};
use weft_keyfile::pkcs8::{self, Cipher, Prf};
use weft_keystore::{ServedKey, SignerService, WrappingKeys};
use weft_rpc::clock;
use weft_rpc::listen::Security;
use weft_rpc::server::GrpcServer;
use weft_rpc::tls::{ClientAuth, ReloadingTls, TlsFiles};
use weft_settings::Limits;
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
}

fn forbid_decrypting(label: &str) {
    let module = Pkcs11::new(SOFTHSM).unwrap();
    let is_ours = |slot: &_| module.get_token_info(*slot).unwrap().label() == "weft";
    let slot = module.get_slots_with_token().unwrap().into_iter().find(is_ours).unwrap();
    let session = module.open_rw_session(slot).unwrap();
    session.login(UserType::User, Some(&"1234".into())).unwrap();
    let key = session.find_objects(&[Attribute::Label(label.into())]).unwrap()[0];
    session.update_attributes(key, &[Attribute::Decrypt(false)]).unwrap();
}

/// A signer, which ends with its runtime, and its address.
fn serve(folder: &Path, address: &str, keys: &[PrivateKey]) -> (Runtime, String) {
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
    let pinned = weft_keystore::open(&folder.join("pinned.key")).unwrap();
    let pinned = weft_crypto::sha256(pinned.public_key().spki_der());
    let clients = vec!["peer0".to_owned(), format!("sha256:{pinned}")];
    let served = |key: &PrivateKey| ServedKey { key: key.clone(), clients: clients.clone() };
    let keys = keys.iter().map(|key| (key.algorithm().to_string(), served(key))).collect();
    let address = server.local_addr().to_string();
    runtime.spawn(server.serve(SignerService(keys).routes(), std::future::pending()));
    (runtime, address)
}

#[test]
fn a_remote_signer() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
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
    let served = keys();
    let (signer, address) = serve(folder, "127.0.0.1:0", &served);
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

    let held = open(folder, &uri("P-256", "peer0")).unwrap();
    assert_eq!(held.prove(b"input").unwrap().0, served[0].prove(b"input").unwrap().0);
    drop(signer);
    assert!(held.sign(b"away").unwrap_err().to_string().contains(&address));
    let _back = serve(folder, &address, &served);
    held.sign(b"back").unwrap();
}
