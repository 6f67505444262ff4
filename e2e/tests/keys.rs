//! Keys in a PKCS#11 token and at a remote signer, for nodes, CAs and the command line; every kind of
//! key; and no secret where others read.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use crate::servers::{Caller, Server, basic, ca_named, files_below, program};
use crate::support::{BASIC, authority, eventually, http, msp_id, node_named, spawn, valid};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::json;
use weft_client::{Call, Connection, ConnectionSpec, Gateway};
use weft_crypto::{Certificate, KeyAlgorithm, PrivateKey};
use weft_e2e::LocalNetwork;
use weft_model::pki::RootUse;
use weft_msp::SigningIdentity;
use weft_testkit::org;

const PIN: &str = "pin-of-the-token";
const CHOSEN: &str = "a-chosen-secret";
const KEY: &str = "msp/keystore/key.pem";

/// A token and a signer in one folder, and the secrets of the test.
struct Vault {
    folder: PathBuf,
    secrets: Vec<String>,
}

impl Vault {
    fn new(folder: &Path) -> Vault {
        let vault = Vault { folder: folder.to_owned(), secrets: vec![PIN.into(), CHOSEN.into()] };
        fs::create_dir(folder.join("tokens")).unwrap();
        fs::write(vault.config(), format!("directories.tokendir = {}/tokens", folder.display()))
            .unwrap();
        fs::write(folder.join("pin"), PIN).unwrap();
        vault.softhsm(&["--init-token", "--free", "--label", "weft", "--so-pin", PIN]);
        vault
    }

    fn config(&self) -> String {
        format!("{}/softhsm2.conf", self.folder.display())
    }

    fn run(&self, command: &mut Command) {
        let done = command.env("SOFTHSM2_CONF", self.config()).output();
        assert!(done.as_ref().is_ok_and(|done| done.status.success()), "{command:?}: {done:?}");
    }

    fn softhsm(&self, arguments: &[&str]) {
        self.run(Command::new("softhsm2-util").args(arguments).args(["--pin", PIN]));
    }

    /// Notes the keys below a folder in each form that a log could have. Their files are private.
    fn note_keys(&mut self, folder: &Path) {
        let before = self.secrets.len();
        for file in files_below(folder) {
            let text = fs::read_to_string(&file).unwrap_or_default();
            let Ok(key) = PrivateKey::from_pkcs8_pem(&text) else { continue };
            assert_private(&file);
            // Bytes 36 to 68 of a P-256 key in PKCS#8 are its secret number.
            let number = &key.to_pkcs8_der().unwrap()[40..56];
            self.secrets.extend([
                text.lines().nth(2).unwrap()[..24].to_owned(),
                number.iter().map(|byte| format!("{byte:02x}")).collect(),
                format!("{number:?}").replace(['[', ']'], ""),
            ]);
        }
        assert!(self.secrets.len() > before);
    }

    fn move_to_token(&self, file: &Path, id: &str) {
        self.softhsm(&[
            "--import",
            file.to_str().unwrap(),
            "--token",
            "weft",
            "--label",
            id,
            "--id",
            id,
        ]);
        let (module, at) = ("/usr/lib/softhsm/libsofthsm2.so", self.folder.display());
        fs::write(
            file,
            format!("pkcs11:token=weft;object={id}?module-path={module}&pin-source={at}/pin"),
        )
        .unwrap();
    }

    async fn move_to_signer(&mut self, files: &[&Path]) -> Server {
        let ca = org::authority("signer");
        for name in ["signer", "client"] {
            org::tls_identity(&ca, name, &["127.0.0.1"], valid(&ca)).write(&self.folder.join(name));
            self.note_keys(&self.folder.join(name));
        }
        let keys = files.iter().enumerate().map(|(index, file)| {
            let name = format!("key{index}");
            fs::copy(file, self.folder.join(&name)).unwrap();
            json!({"name": name, "key": name, "clients": ["client"]})
        });
        let tls = json!({"cert": "signer/server.crt", "key": "signer/server.key", "rootCas": ["signer/ca.crt"]});
        let settings =
            json!({"tls": tls, "keys": Vec::from_iter(keys), "logging": {"spec": "trace"}});
        let signer = Server::start("signer", &self.folder, settings).await;
        let (address, at) = (&signer.address, self.folder.join("client").display().to_string());
        let tls = format!("root={at}/ca.crt&cert={at}/server.crt&cert-key={at}/server.key");
        for (index, file) in files.iter().enumerate() {
            fs::write(file, format!("signer:address={address};key=key{index}?{tls}")).unwrap();
        }
        signer
    }

    /// A server with the CAs of both organizations, and one that it creates.
    async fn serve_cas(&mut self, network: &LocalNetwork) -> Server {
        let [org1, org2] = ["org1", "org2"].map(|name| {
            let (mut ca, folder) = (ca_named(name), network.layout().ca(name, RootUse::Identity));
            ca["cert"] = json!(folder.join("ca.pem"));
            ca["key"] = json!(folder.join("key.pem"));
            ca
        });
        let cas = [ca_named("new"), org1, org2];
        let settings = json!({"dataDir": "data", "cas": cas, "logging": {"spec": "trace"}});
        let server = Server::start("ca", &self.folder, settings).await;
        self.note_keys(&self.folder.join("new"));
        server
    }

    /// A client of each kind of key that Fabric knows enrolls at an organization's CA, and commits.
    async fn enroll_and_commit(&mut self, network: &LocalNetwork, server: &Server, ca: &str) {
        let root = fs::read_to_string(self.folder.join("new/ca.pem")).unwrap();
        let caller = Caller::new(&server.address, &Certificate::from_pem(&root).unwrap(), None);
        let file = self.folder.join(ca).join("secret");
        assert_private(&file);
        let secret = fs::read_to_string(file).unwrap();
        let admin = caller.enroll(ca, "admin", &secret).await.unwrap();
        self.secrets.extend([basic("admin", &secret), basic("ada", CHOSEN), secret]);
        let ada = json!({"caname": ca, "id": "ada", "secret": CHOSEN});
        caller.call(&admin, "POST /register", ada).await.unwrap();
        let peer = ConnectionSpec {
            address: node_named(network, &format!("peer0.{ca}")).grpc,
            roots: vec![authority(network, ca, RootUse::Tls).certificate().clone()],
            server_name: None,
            client: None,
        };
        let kinds = KeyAlgorithm::ALL.into_iter().filter(|kind| *kind != KeyAlgorithm::Sm2);
        for key in kinds.map(|kind| PrivateKey::generate_for(kind).unwrap()) {
            let put = Call::new("asset", "Put", [ca.to_owned(), key.algorithm().to_string()]);
            let ada = caller.enroll_key(ca, "ada", CHOSEN, key).await.unwrap();
            let ada =
                SigningIdentity::new(msp_id(network, ca), ada.certificate(), ada.key).unwrap();
            let (peer, channel) = (Connection::new(&peer).unwrap(), network.channel().unwrap());
            Gateway::new(peer, channel, Arc::new(ada)).submit(put).await.unwrap();
        }
    }

    /// Neither a process's log nor its metrics have a secret, and it would leave no core.
    async fn assert_discreet(&self, network: &LocalNetwork, pid: u32, port: &str, log: &str) {
        let client = http(network, &node_named(network, "orderer0"), None);
        let metrics = client.get(&format!("http://{port}/metrics")).await.unwrap().text();
        assert!(metrics.contains("# TYPE") && log.contains("TRACE"));
        for secret in &self.secrets {
            assert!(!log.contains(secret) && !metrics.contains(secret), "{secret}");
        }
        let read = |file| fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap();
        let limits = read("limits");
        assert!(
            limits.split_once("core file size").unwrap().1.trim().starts_with("0 "),
            "{limits}"
        );
        assert_eq!(read("coredump_filter").trim(), "00000000");
    }
}

fn assert_private(file: &Path) {
    assert_eq!(fs::metadata(file).unwrap().permissions().mode() & 0o777, 0o600, "{file:?}");
}

async fn commits(gateway: &Gateway) {
    let put = || Call::new("asset", "Put", ["k", "v"]);
    eventually("a commit", async || gateway.submit(put()).await.is_ok()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_network_runs_on_keys_that_are_elsewhere_and_shows_no_secret() {
    if weft_e2e::skips_gm("SoftHSM") {
        return;
    }
    let core = getrlimit(Resource::Core);
    setrlimit(Resource::Core, Rlimit { current: core.maximum, ..core }).unwrap();
    // No transaction commits without the signatures of this orderer and of org1's peer.
    let manifest = BASIC.replace("replicas: 3", "replicas: 1").replace("OR(", "AND(");
    let network = LocalNetwork::start(&manifest).await.unwrap();
    let (gateways, layout) = ([0, 1].map(|org| network.gateway(org).unwrap()), network.layout());
    let folder = tempfile::tempdir().unwrap();
    let mut vault = Vault::new(folder.path());
    vault.note_keys(&network.dir());

    let nodes = ["peer0.org1", "orderer0"].map(|name| node_named(&network, name));
    for node in &nodes {
        network.kill(&node.name).await.unwrap();
    }
    let [peer, orderer] = nodes.each_ref().map(|node| node.folder.join(KEY));
    let [ca1, ca2] = ["org1", "org2"].map(|org| layout.ca(org, RootUse::Identity).join("key.pem"));
    let [user1, user2] = ["org1", "org2"].map(|org| layout.user(org, "user1").join(KEY));
    // The last one is behind both: the signer has it in the token.
    for (file, id) in [(&peer, "01"), (&ca1, "02"), (&user1, "03"), (&ca2, "04")] {
        vault.move_to_token(file, id);
    }
    let mut signer = vault.move_to_signer(&[&orderer, &ca2, &user2]).await;
    let config = vault.config();
    let variables = [("SOFTHSM2_CONF", &*config), ("WEFT_LOGGING_SPEC", "trace")];
    let children = nodes.each_ref().map(|node| spawn(node, &variables));
    let cas = vault.serve_cas(&network).await;
    commits(&gateways[0]).await;

    signer.kill();
    let meanwhile = gateways[0].submit(Call::new("asset", "Put", ["meanwhile", "v"]));
    let (meanwhile, ()) = tokio::join!(meanwhile, async {
        eventually("a block that waits", async || nodes[1].log().contains("failed to sign")).await;
        signer.restart().await;
    });
    meanwhile.expect("what was ordered is signed when the signer is back");

    for (org, gateway) in ["org1", "org2"].into_iter().zip(&gateways) {
        commits(gateway).await;
        vault.enroll_and_commit(&network, &cas, org).await;
        let msp = msp_id(&network, org);
        let invoke = ["invoke", "--org", msp.as_str(), "Put", org, "v"];
        vault.run(Command::new(program("weft")).arg("--dir").arg(network.dir()).args(invoke));
    }
    network.settled().await.unwrap();
    for server in [&signer, &cas] {
        vault.assert_discreet(&network, server.pid(), &server.operations, &server.log()).await;
    }
    for (node, child) in nodes.iter().zip(&children) {
        vault.assert_discreet(&network, child.id().unwrap(), &node.operations, &node.log()).await;
    }
}
