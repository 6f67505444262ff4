//! What the releases stored opens whole, and the networks commit again: see `fixtures/README.md`.

mod console;
mod consortium;
mod formats;
mod membership;
mod operator;
mod originals;
mod pruned;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::thread;

use futures::{TryStreamExt, stream};
use serde::Deserialize;
use serde_json::{Value, json};
use weft_archive::{Backup, Index, Keys, Repository, Segment};
use weft_client::{Call, Connection, ConnectionSpec, Copies};
use weft_crypto::{Certificate, Csr, Name, PrivateKey};
use weft_e2e::load::assert_all_there;
use weft_e2e::{LocalNetwork, programs};
use weft_model::pki::RootUse;
use weft_protos::common::Block;
use weft_types::block::metadata::orderer_metadata;
use weft_types::seek::Position;

use crate::servers::{Caller, Holder, decoded};
use crate::shell::can_run_apart;
use crate::support::{Node, authority, eventually, nodes, orderer, spawn, user_tls};

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures");
const BROKERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/kafka/brokers");
/// Names the archive for the process that opens it.
const ARCHIVE: &str = "WEFT_FIXTURE";
/// The directory in which the fixtures were written.
const WRITTEN_IN: &str = "/srv/ledger";

/// Each Kafka fixture has three brokers, so only the oldest is opened in every run.
const OLDEST_KAFKA: &str = "5e2aab0c/kafka.tar.xz";

/// Declares a test for each fixture, which opens it as each release wrote it.
macro_rules! fixtures {
    ($($name:ident: $check:path,)*) => {
        const NAMES: &[&str] = &[$(stringify!($name)),*];
        $(
            #[tokio::test(flavor = "multi_thread")]
            async fn $name() {
                match std::env::var_os(ARCHIVE) {
                    Some(archive) => $check(Fixture::unpack(Path::new(&archive))).await,
                    None => open_in_own_processes(stringify!($name), |path| !is_later_kafka(path)),
                }
            }
        )*
    };
}

fixtures! {
    solo: check_checkpoint,
    raft: check_growth,
    raft_killed: check_network,
    bft: check_network,
    stake: check_network,
    paxos: check_network,
    work: check_network,
    kafka: check_kafka,
    gm: check_network,
    encrypted: check_network,
    applications: check_applications,
    consortium: consortium::check,
    pruned: pruned::check,
    backup: check_backup,
    operator: operator::check,
}

/// The archives of all releases, each with the name of its test.
fn archives() -> Vec<(String, PathBuf)> {
    let list = |directory: &Path| directory.read_dir().unwrap().map(|entry| entry.unwrap().path());
    let releases = list(Path::new(FIXTURES)).filter(|path| path.is_dir());
    let named = |path: PathBuf| {
        let file = path.file_name().unwrap().to_str().unwrap();
        (file.trim_end_matches(".tar.xz").replace('-', "_"), path)
    };
    let files = releases.flat_map(|release| list(&release));
    // A test of weft-archive opens the increments, which belong to no network.
    let files = files.filter(|path| !path.ends_with("increments.tar.xz"));
    files.filter(|path| !path.ends_with("VERSION")).map(named).collect()
}

#[test]
fn every_fixture_has_a_test() {
    for (name, path) in archives() {
        assert!(NAMES.contains(&name.as_str()), "no test opens {}", path.display());
    }
}

fn is_later_kafka(archive: &Path) -> bool {
    archive.ends_with("kafka.tar.xz") && !archive.ends_with(OLDEST_KAFKA)
}

#[test]
fn kafka_of_later_releases() {
    open_in_own_processes("kafka", is_later_kafka);
}

/// Runs the test again for the chosen archives at once, as each mostly waits. Channel configs name the ports,
/// so each gets a network namespace. Where the system allows none, the fixtures take turns.
fn open_in_own_processes(test: &str, is_chosen: fn(&Path) -> bool) {
    if test == "kafka" {
        if !weft_skip::has_program("mvn") {
            return;
        }
        // Kafka cannot be fetched from within a namespace.
        succeed(Command::new(BROKERS).arg("jars"));
    }
    let namespace = ["unshare", "-rn", "sh", "-c", "ip link set lo up && exec \"$@\"", "sh"];
    let lock = ["flock", "--close", FIXTURES];
    let wrapper = if can_run_apart() { &namespace[..] } else { &lock };
    let mut own = archives();
    own.retain(|(name, path)| name == test && is_chosen(path));
    assert!(!own.is_empty(), "no release has the fixture {test}");
    let open = |archive: &Path| {
        let mut command = Command::new(wrapper[0]);
        command.args(&wrapper[1..]).arg(std::env::current_exe().unwrap());
        command.args(["--exact", &format!("releases::{test}")]).env(ARCHIVE, archive);
        let output = command.output().unwrap();
        let printed =
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        let passed = output.status.success() && printed.contains(" 1 passed");
        assert!(passed, "{}:\n{printed}", archive.display());
    };
    thread::scope(|scope| {
        for (_, archive) in &own {
            scope.spawn(|| open(archive));
        }
    });
}

/// An unpacked fixture.
struct Fixture {
    network: LocalNetwork,
    directory: PathBuf,
    release: String,
}

/// A line of `answers.jsonl`.
#[derive(Deserialize)]
struct Answer {
    query: Vec<String>,
    answer: String,
}

/// A line of `outputs.jsonl` or `console.jsonl`.
#[derive(Deserialize)]
struct Recorded {
    request: String,
    answer: Value,
}

/// Compares JSON with a release's. Objects may have gained fields since.
fn assert_kept(today: &Value, released: &Value, path: &str) {
    match (today, released) {
        (Value::Object(_), Value::Object(fields)) => {
            for (name, field) in fields {
                assert_kept(&today[name], field, &format!("{path}.{name}"));
            }
        }
        (Value::Array(found), Value::Array(items)) if found.len() == items.len() => {
            for (index, item) in items.iter().enumerate() {
                assert_kept(&found[index], item, &format!("{path}[{index}]"));
            }
        }
        _ => assert_eq!(today, released, "{path}"),
    }
}

fn curl(url: &str) -> Command {
    let mut command = Command::new("curl");
    command.args(["-fsS", "--noproxy", "*", "--max-time", "60", url]);
    command
}

fn succeed(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().trim_end().to_owned()
}

impl Fixture {
    fn unpack(archive: &Path) -> Fixture {
        let network = LocalNetwork::empty().unwrap();
        let directory = network.dir().parent().unwrap().to_owned();
        succeed(Command::new("tar").arg("-xJf").arg(archive).arg("-C").arg(&directory));
        originals::mark(&directory);
        let release = archive.parent().unwrap().file_name().unwrap().to_str().unwrap().to_owned();
        Fixture { network, directory, release }
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.directory.join(file)).unwrap()
    }

    fn read_json(&self, file: &str) -> Value {
        serde_json::from_str(&self.read(file)).unwrap()
    }

    /// Repeats the requests in a file, and compares the answers with the release's.
    fn replay(&self, file: &str, ask: impl Fn(&str) -> Value) {
        let lines = self.read(file);
        assert!(!lines.is_empty(), "{file} is empty");
        for line in lines.lines() {
            let Recorded { request, answer } = serde_json::from_str(line).unwrap();
            assert_kept(&ask(&request), &answer, &format!("{request}: "));
        }
    }

    /// A program that runs in the background, until its child is dropped.
    fn server(&self, program: &str) -> tokio::process::Command {
        let mut command = tokio::process::Command::new(programs().unwrap().join(program));
        command.current_dir(&self.directory).kill_on_drop(true);
        command
    }

    /// `weft` with the words of `line`.
    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(programs().unwrap().join("weft"));
        command.current_dir(&self.directory).env("WEFT_DIR", self.network.dir());
        command.env("WEFT_PASSPHRASE_FILE", "passphrase").args(line.split(' '));
        command
    }

    /// Runs that, and returns its output.
    fn weft(&self, line: &str) -> String {
        succeed(&mut self.command(line))
    }

    fn weft_json(&self, line: &str) -> Value {
        serde_json::from_str(&self.weft(&format!("-o json {line}"))).unwrap()
    }

    /// States the release's defaults in these collections of a manifest, and returns its earlier text.
    fn keep_collections_open(&self, file: &str, names: &[&str]) -> String {
        let released = self.read(file);
        let open = names.iter().fold(released.clone(), |text, name| {
            let start = format!("{{name: {name}, ");
            assert!(text.contains(&start), "{text}");
            text.replace(&start, &format!("{start}memberOnlyRead: false, memberOnlyWrite: false, "))
        });
        fs::write(self.directory.join(file), open).unwrap();
        released
    }

    fn up(&self) {
        self.weft("up -f network.yaml --detach");
    }

    async fn open(&self) {
        self.up();
        self.check_contents().await;
    }

    /// Commits a transaction on the running network, and checks all that the release had stored.
    async fn check_contents(&self) {
        self.weft("invoke --chaincode asset Put today today");
        self.assert_same_blocks().await;
        for line in self.read("answers.jsonl").lines() {
            let Answer { query, answer } = serde_json::from_str(line).unwrap();
            let query = format!("query --chaincode asset {}", query.join(" "));
            assert_eq!(self.weft(&query), answer, "{query}");
        }
        let acknowledged = self.read("acknowledged");
        let keys: Vec<String> = acknowledged.lines().chain(["today"]).map(str::to_owned).collect();
        for org in 0..2 {
            assert_all_there(&self.network.gateway(org).unwrap(), &keys).await.unwrap();
        }
        // Peers prove old transactions too, also of a release without proofs.
        let history = self.weft_json("query --chaincode asset GetAssetHistory asset7");
        let id = history["result"][0]["TxId"].as_str().unwrap();
        self.weft(&format!("proof tx {id} --out history.json"));
        self.weft("verify-proof history.json --genesis net/channels/supply.block");
    }

    /// Checks that every orderer has the blocks of the peers.
    async fn assert_same_blocks(&self) {
        // Signatures and validation codes are each node's own.
        let agreed = |block: Block| (orderer_metadata(&block).unwrap(), block.header, block.data);
        let channel = self.network.channel().unwrap();
        let (height, _) = self.network.settled().await.unwrap();
        let peer = self.network.peer(0, 0).unwrap();
        let mut committed = Vec::new();
        for number in 0..height {
            committed.push(agreed(peer.block(&channel, number).await.unwrap()));
        }
        for index in 0..self.network.connection().unwrap().orderers.len() {
            let client = orderer(&self.network, &format!("orderer{index}"));
            let mut blocks = client.blocks(&channel, Position::Block(0)).await.unwrap();
            for (number, expected) in committed.iter().enumerate() {
                let next = tokio::time::timeout(crate::support::PATIENCE, blocks.next()).await;
                let ordered = agreed(next.unwrap().unwrap());
                assert!(ordered == *expected, "orderer{index} has another block {number}");
            }
        }
    }
}

async fn check_network(fixture: Fixture) {
    let up = fixture.command("up -f network.yaml --detach").output().unwrap();
    let said = String::from_utf8_lossy(&up.stderr);
    // Today's programs have given their own fixtures the marker.
    let is_released = !std::env::var(ARCHIVE).unwrap().contains("/unreleased/");
    let has_added = said.contains("added the marker WeftValidationV2");
    assert!(up.status.success() && has_added == is_released, "{said}");
    fixture.check_contents().await;
    let channel = fixture.network.channel().unwrap();
    let config = fixture.network.peer(0, 0).unwrap().config(&channel).await.unwrap();
    assert_eq!(weft_config::Bundle::new(channel, config).unwrap().rules(), weft_msp::Rules::V2);
}

/// From 0.2.0 on there is a checkpoint. It is restored in another directory than it was saved in.
async fn check_checkpoint(fixture: Fixture) {
    if fixture.directory.join("net/.checkpoints").exists() {
        fixture.weft("checkpoint restore filled");
    }
    let record = "net/org2/issued.json";
    let released = fixture.directory.join(record).exists().then(|| fixture.read_json(record));
    fixture.open().await;
    assert_eq!(fixture.weft("query --chaincode asset Get first"), "first");
    // The record of issued certificates is kept, or starts from those that the network has.
    let today = fixture.read_json(record)["certificates"].take();
    if let Some(released) = released {
        assert_kept(&today, &released["certificates"], "issued.json: ");
    }
    let held = Certificate::from_pem(&fixture.read("net/org2/users/user1/msp/signcerts/cert.pem"));
    let serial = weft_model::pki::serial_of(&held.unwrap());
    assert!(today.to_string().contains(&serial), "{today}");
    assert!(fixture.weft("identity list org2").contains(&serial));
}

/// The opened logs also serve a new consenter, and survive a kill.
async fn check_growth(fixture: Fixture) {
    fixture.open().await;
    let grown = fixture.read("network.yaml").replace("replicas: 3", "replicas: 4");
    fs::write(fixture.directory.join("network.yaml"), grown).unwrap();
    fixture.up();
    for index in 0..4 {
        fixture.network.kill(&format!("orderer{index}")).await.unwrap();
    }
    fixture.open().await;
}

/// The fixture's brokers. They are killed when it is dropped.
struct Brokers(PathBuf);

impl Brokers {
    fn script(&self, verb: &str) -> Command {
        let mut command = Command::new(BROKERS);
        command.arg(verb).arg(&self.0);
        command
    }
}

impl Drop for Brokers {
    fn drop(&mut self) {
        let _ = self.script("stop").status();
    }
}

async fn check_kafka(fixture: Fixture) {
    let brokers = Brokers(fixture.directory.join("brokers"));
    succeed(&mut brokers.script("start"));
    fixture.open().await;
}

async fn check_applications(fixture: Fixture) {
    // The fixture of 5e2aab0c has no build, no trust file and no console.
    let has_all = fixture.release != "5e2aab0c";
    if has_all {
        console::check_index(&fixture).await;
    }
    // A new definition would make the transaction invalid that the release has had endorsed.
    let manifest = fixture.keep_collections_open("network.yaml", &["shared", "own"]);
    fixture.open().await;
    check_registry(&fixture).await;

    fixture.weft("wallet sign payment.json -w wallet.json --yes");
    fixture.weft("wallet submit payment.json");
    for (wallet, amount) in [("wallet.json", 700), ("payee.json", 300)] {
        let balance = fixture.weft_json(&format!("wallet balance --chaincode coin -w {wallet}"));
        assert_eq!(balance["spendable"], amount, "{balance}");
    }

    let proved = fixture.weft("verify-proof proof.json --genesis net/channels/supply.block");
    assert!(proved.contains(r#""Put" "proved" "proved""#), "{proved}");

    // Peers refuse a proposal of this age, so it is only shown.
    let shown = fixture.weft("tx sign proposal.json");
    assert!(shown.contains("offline"), "{shown}");
    fixture.weft("tx sign --key net/org1/users/user1/msp/keystore/key.pem transaction.json");
    fixture.weft("tx submit transaction.json");
    assert_eq!(fixture.weft("query --chaincode asset Get offline"), "signed");

    if has_all {
        // A contract that was built again would answer with another greeting.
        fixture.replay("outputs.jsonl", |line| fixture.weft_json(line));
        check_trust(&fixture);
        console::check_continues(&fixture).await;
    }

    // The release's own manifest closes the collections.
    let outsider = fixture.network.gateway(1).unwrap();
    let get = || Call::new("asset", "GetPrivate", ["own", "lamp"]).endorsed_by(["Org1MSP"]);
    outsider.evaluate(get()).await.unwrap();
    fs::write(fixture.directory.join("network.yaml"), manifest).unwrap();
    fixture.up();
    let is_refused = async || {
        let read = outsider.evaluate(get()).await;
        read.is_err_and(|error| error.to_string().contains("does not have read access"))
    };
    eventually("the refusal of the outsider", is_refused).await;
}

/// Today's trust file says what the release's says. `e2e/clients` has the light client read it.
fn check_trust(fixture: &Fixture) {
    fixture.weft(
        "verify-proof proof.json --genesis net/channels/supply.block --export-trust new.json",
    );
    let mut released = fixture.read_json("trust.json");
    released.as_object_mut().unwrap().remove("writtenBy");
    assert_kept(&fixture.read_json("new.json"), &released, "trust.json: ");
}

/// The registry has its identities with their secrets, their certificates, and the revocation.
async fn check_registry(fixture: &Fixture) {
    let entry = fixture.network.connection().unwrap().cas.remove(0);
    let root = Certificate::from_pem(&fixture.read("net/org1/tlscacerts.pem")).unwrap();
    let caller = Caller::new(&entry.url.replace("https://localhost", "127.0.0.1"), &root, None);
    let enroll = async |id: &str, secret: &str| caller.enroll(&entry.ca_name, id, secret).await;
    let password = fixture.read("net/org1/ca-server/password");
    let admin: Holder = enroll("admin", password.trim()).await.unwrap();
    let issued = caller.call(&admin, "GET /certificates", json!({})).await.unwrap();
    let issued = issued["certs"].as_array().unwrap();
    for file in ["admin.pem", "alice.pem", "bob.pem"] {
        assert!(
            issued.iter().any(|certificate| certificate["PEM"] == fixture.read(file)),
            "{file}"
        );
    }
    // Contracts know a user by the subject, so it stays as the release wrote it.
    let before = Certificate::from_pem(&fixture.read("alice.pem")).unwrap();
    let enrolled = enroll("alice", "secret of alice").await.unwrap();
    assert_eq!(enrolled.certificate().subject(), before.subject());
    let key = PrivateKey::from_pkcs8_pem(&fixture.read("alice.key")).unwrap();
    // That release ignored the organization in a request, so the CA must for its identities.
    let organization = (fixture.release == "5e2aab0c").then(|| "Hyperledger".to_owned());
    let name = Name { organization, ..Name::common("alice") };
    let request = json!({"certificate_request": Csr::create(&key, &name, &[]).unwrap().pem()});
    let alice = Holder { chain: vec![before.der().to_vec()], key };
    let renewed = caller.call(&alice, "POST /reenroll", request).await.unwrap();
    let renewed = Certificate::from_pem(&decoded(&renewed["Cert"])).unwrap();
    assert_eq!(renewed.subject(), before.subject());
    assert!(enroll("alice", "secret of bob").await.is_err());
    assert!(enroll("bob", "secret of bob").await.is_err());
}

async fn check_backup(fixture: Fixture) {
    let repository = Repository::folder(&fixture.directory.join("backups"), "fixture").unwrap();
    let id = repository.newest("fixture").await.unwrap();
    let keys = Arc::new(Keys::parse(&fixture.read("backup.keys")).unwrap());
    let backup = Backup { repository, id, keys };
    let index: Index<Value> = backup.index().await.unwrap();
    // Its backup is a full one, with copies that are named after the organizations.
    let is_first_form = fixture.release == "5e2aab0c";
    assert_eq!(index.copies.values().flatten().all(Segment::is_uploaded), is_first_form);
    remove_earlier_backups(&fixture, &backup).await;
    for node in nodes(&fixture.network) {
        let copy = match &node.organization {
            organization if is_first_form => organization.clone(),
            _ if node.is_orderer() => "fixture-orderer".to_owned(),
            organization => format!("{organization}-peer"),
        };
        let segments = index.copies[&copy].clone();
        backup.verify(&segments).await.unwrap();
        restore(&fixture, &node, backup.read(segments).try_collect().await.unwrap()).await;
    }
    fixture.open().await;
}

/// Verifies and deletes the other backups: an incremental backup needs none of them.
async fn remove_earlier_backups(fixture: &Fixture, newest: &Backup) {
    let entries = fixture.directory.join("backups/fixture").read_dir().unwrap();
    let ids = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    for id in ids.filter(|id| *id != newest.id) {
        let earlier = Backup { id, ..newest.clone() };
        for segments in earlier.index::<Value>().await.unwrap().copies.values() {
            earlier.verify(segments).await.unwrap();
        }
        earlier.repository.delete(&earlier.id).await.unwrap();
    }
}

/// Starts a node without stores from the release's settings, and fills it through its backup port.
async fn restore(fixture: &Fixture, node: &Node, records: Vec<weft_protos::backup::Record>) {
    let file = node.folder.join("node.yaml");
    let settings = fs::read_to_string(&file).unwrap();
    fs::write(&file, settings.replace(WRITTEN_IN, fixture.directory.to_str().unwrap())).unwrap();
    fs::write(node.folder.join("node.log"), "").unwrap();
    let address = format!("127.0.0.1:{}", weft_testkit::free_port());
    let variables = [("WEFT_BACKUP_LISTEN", address.as_str()), ("WEFT_BACKUP_AWAIT_COPY", "true")];
    let mut process = spawn(node, &variables);
    let is_open = async || tokio::net::TcpStream::connect(&address).await.is_ok();
    eventually("the backup port", is_open).await;
    let root = authority(&fixture.network, &node.organization, RootUse::Tls);
    let spec = ConnectionSpec {
        address: address.clone(),
        server_name: None,
        roots: vec![root.certificate().clone()],
        client: Some(user_tls(&fixture.network, &node.organization, "admin")),
    };
    let copies = Copies(Connection::new(&spec).unwrap());
    assert!(copies.import(stream::iter(records)).await.unwrap());
    process.kill().await.unwrap();
}
