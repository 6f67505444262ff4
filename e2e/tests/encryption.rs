//! Encryption on disk, on real processes: what the files of a peer show, its keys, and encrypted key
//! files.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::fs;
use std::path::{Path, PathBuf};

use crate::servers::files_below;
use crate::support::{Node, PATIENCE, eventually, node, spawn};
use weft_client::{Call, Gateway};
use weft_e2e::LocalNetwork;

/// Its collections get the third organization as a member.
const EXAMPLE: &str = include_str!("../../examples/private.yaml");
/// The organizations in the order of the manifest: without encryption, and with each scope.
const CLEAR: usize = 0;
const PRIVATE: usize = 1;
const ALL: usize = 2;

fn manifest() -> String {
    let encrypted = |manifest: String, (msp, scope)| {
        let peers = format!("peers: {{encryption: {{secretRef: {{name: disk}}, scope: {scope}}}}}");
        manifest.replace(&format!("mspId: {msp}\n"), &format!("mspId: {msp}\n  {peers}\n"))
    };
    let manifest =
        EXAMPLE.replace("organizations: [org1, org2]", "organizations: [org1, org2, org3]");
    [("Org2MSP", "PrivateData"), ("Org3MSP", "All")].into_iter().fold(manifest, encrypted)
}

fn random() -> String {
    weft_crypto::random_bytes::<32>().unwrap().iter().map(|byte| format!("{byte:02x}")).collect()
}

fn peer(network: &LocalNetwork, org: usize) -> Node {
    let org = format!("org{}", org + 1);
    node(&org, network.layout().node(&org, &format!("peer0.{org}")))
}

fn keys_file(network: &LocalNetwork, org: usize) -> PathBuf {
    let folder = network.layout().secret(&format!("org{}", org + 1), "disk");
    fs::create_dir_all(&folder).unwrap();
    folder.join("keys")
}

/// Names and values that nothing else contains.
struct Data {
    key: String,
    value: String,
    private_key: String,
    private_value: String,
    /// A key and its value that are endorsed and never submitted, so that they stay in the transient store.
    transient: String,
}

impl Data {
    async fn write(network: &LocalNetwork) -> Data {
        let [key, value, private_key, private_value, transient] = [(); 5].map(|()| random());
        let private = |collection: &str, key: &str, value: &String| {
            Call::new("asset", "PutPrivate", [collection, key])
                .with_transient("value", value.clone())
        };
        let gateway = network.gateway(CLEAR).unwrap();
        gateway.submit(Call::new("asset", "Put", [&key, &value])).await.unwrap();
        // The second expires, so that the name of its key is in the schedule of expiry too.
        for collection in ["prices", "quotes"] {
            gateway.submit(private(collection, &private_key, &private_value)).await.unwrap();
        }
        for org in [CLEAR, PRIVATE, ALL] {
            let call = private("prices", &transient, &transient)
                .endorsed_by([format!("Org{}MSP", org + 1)]);
            network.gateway(org).unwrap().endorse(call).await.unwrap();
        }
        Data { key, value, private_key, private_value, transient }
    }

    /// Each peer answers from its own ledger.
    async fn read(&self, gateways: &[Gateway]) {
        for (org, gateway) in gateways.iter().enumerate() {
            for (call, expected) in [
                (Call::new("asset", "Get", [&self.key]), &self.value),
                (
                    Call::new("asset", "GetPrivate", ["prices", &self.private_key]),
                    &self.private_value,
                ),
            ] {
                let call = call.endorsed_by([format!("Org{}MSP", org + 1)]);
                let ask = async || gateway.evaluate(call.clone()).await;
                eventually("the value", async || ask().await.is_ok_and(|found| found == expected))
                    .await;
            }
        }
    }

    /// What the files of each peer show.
    fn assert_hidden(&self, network: &LocalNetwork) {
        let texts =
            [&self.key, &self.value, &self.private_key, &self.private_value, &self.transient];
        let shown = |org| {
            let files = files_below(&peer(network, org).folder);
            let contents = Vec::from_iter(files.iter().map(|file| fs::read(file).unwrap()));
            texts.map(|text| contents.iter().any(|bytes| has_part(bytes, text)))
        };
        assert_eq!(shown(CLEAR), [true; 5]);
        // This contract takes the name of a private key as an argument, and blocks have those.
        assert_eq!(shown(PRIVATE), [true, true, true, false, false]);
        assert_eq!(shown(ALL), [false; 5]);
    }
}

/// Tables are compressed, which can cut a text where a few of its characters occurred before.
fn has_part(bytes: &[u8], text: &str) -> bool {
    let bytes = String::from_utf8_lossy(bytes);
    (0..text.len()).step_by(16).any(|at| bytes.contains(&text[at..at + 16]))
}

/// The peer ends at its start with this error.
async fn refuses(node: &Node, variables: &[(&str, &str)], expected: &str) {
    let before = node.log().len();
    let ended = tokio::time::timeout(PATIENCE, spawn(node, variables).wait()).await;
    assert_eq!(ended.unwrap().unwrap().code(), Some(1));
    let log = node.log();
    assert!(log[before..].contains(expected), "{}", &log[before..]);
}

#[track_caller]
fn weft(network: &LocalNetwork, args: &[&str]) {
    let done = network.weft(args).unwrap();
    assert!(done.status.success(), "{args:?}: {}", String::from_utf8_lossy(&done.stderr));
}

/// Encrypts the keys of an organization's CAs, peer and users, for signing and for TLS.
fn encrypt_key_files(network: &LocalNetwork, org: &str, password: &Path) -> Vec<PathBuf> {
    let is_clear = |file: &PathBuf| {
        fs::read_to_string(file).is_ok_and(|text| text.contains("-----BEGIN PRIVATE KEY-----"))
    };
    let mut files = files_below(&network.layout().organization(org));
    files.retain(is_clear);
    assert!(files.len() >= 8, "{files:?}");
    for (file, cipher) in files.iter().zip(["aes-256-cbc", "sm4-cbc", "sm4-gcm"].iter().cycle()) {
        let (key, password) = (file.to_str().unwrap(), password.to_str().unwrap());
        let options = ["--password-file", password, "--cipher", cipher, "--iterations", "1000"];
        weft(network, &[&["key", "encrypt", key], &options[..]].concat());
        assert!(!is_clear(file));
    }
    files
}

#[tokio::test(flavor = "multi_thread")]
async fn ledgers_and_keys_are_of_no_use_without_their_secrets() {
    let network = LocalNetwork::empty().unwrap();
    let [old, new, password] = [(); 3].map(|()| random());
    let set_keys = |text: &str| {
        [PRIVATE, ALL].iter().for_each(|org| fs::write(keys_file(&network, *org), text).unwrap());
    };
    set_keys(&old);
    network.apply(&manifest()).await.unwrap();
    let gateways = [CLEAR, PRIVATE, ALL].map(|org| network.gateway(org).unwrap());
    let data = Data::write(&network).await;
    data.read(&gateways).await;
    network.down().await.unwrap();
    data.assert_hidden(&network);
    let header =
        fs::read(peer(&network, ALL).folder.join("data/channels/supply/DATA-KEY")).unwrap();
    let cipher = match weft_e2e::suite() {
        weft_crypto::Suite::P256Sha256 => "weft AES-256-GCM 2 all ",
        weft_crypto::Suite::Sm2Sm3 => "weft SM4-GCM 1 all\n",
    };
    assert!(header.starts_with(cipher.as_bytes()));

    let (clear, encrypted) = (peer(&network, CLEAR), peer(&network, ALL));
    let (scope, keys) = ("WEFT_ENCRYPTION_SCOPE", "WEFT_ENCRYPTION_KEY_FILE");
    let file = keys_file(&network, ALL);
    refuses(&clear, &[(scope, "all"), (keys, file.to_str().unwrap())], "it is not encrypted").await;
    refuses(&encrypted, &[(scope, "none"), (keys, "")], "is none, but its scope is all").await;
    refuses(&encrypted, &[(scope, "privateData")], "is privateData, but its scope is all").await;
    refuses(&encrypted, &[(keys, "absent")], "No such file").await;
    set_keys(&new);
    refuses(&encrypted, &[], "none of the keys decrypts its data key").await;

    // The rotation. This start also moves the data from RocksDB's log to its tables.
    set_keys(&format!("{new}\n{old}\n"));
    network.up().await.unwrap();
    data.read(&gateways).await;
    network.down().await.unwrap();
    data.assert_hidden(&network);
    set_keys(&old);
    refuses(&encrypted, &[], "none of the keys decrypts its data key").await;
    set_keys(&new);

    let password_file = network.dir().join("password");
    fs::write(&password_file, &password).unwrap();
    let key_files = encrypt_key_files(&network, "org3", &password_file);
    fs::write(&password_file, "another").unwrap();
    refuses(&encrypted, &[], "the password is wrong").await;
    fs::write(&password_file, &password).unwrap();
    network.up().await.unwrap();
    data.read(&gateways).await;
    weft(&network, &["invoke", "--org", "Org3MSP", "Put", "afterwards", "v"]);
    let exported = network.dir().join("ada");
    weft(&network, &["identity", "issue", "org3", "ada", "--out", exported.to_str().unwrap()]);
    assert!([old, new, password].iter().all(|secret| !encrypted.log().contains(secret)));

    let read = || fs::read_to_string(&key_files[0]).unwrap();
    assert!(read().contains("BEGIN ENCRYPTED PRIVATE KEY"));
    weft(&network, &["key", "decrypt", key_files[0].to_str().unwrap()]);
    weft_crypto::PrivateKey::from_pkcs8_pem(&read()).unwrap();
}
