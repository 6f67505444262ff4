//! Changes of a contract that has a fixed port or a lock, which two runs of it cannot share.

use std::net::{TcpListener, TcpStream};

use weft_client::Call;
use weft_e2e::{LocalNetwork, programs};

use crate::support::eventually;

const PROGRAM: &str = "chaincode/supply.asset";

/// Runs on without its port, as `node --inspect` does, and exits without its lock. Both in silence.
const HOLDER: &str = r#"
import contextlib, fcntl, os, socket, sys
if os.environ["MODE"] == "crash":
    sys.exit("no such mode")
if sys.argv[1] == "lock":
    held = open("lock", "w")
    try:
        fcntl.flock(held, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        sys.exit(1)
else:
    held = socket.socket()
    held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    with contextlib.suppress(OSError):
        held.bind(("127.0.0.1", int(sys.argv[1])))
        held.listen()
os.set_inheritable(held.fileno(), True)
os.execv(sys.argv[2], sys.argv[2:])
"#;

/// `held` is a port, or `lock`.
fn manifest(held: &str, version: u32, mode: &str) -> String {
    let contract = programs().unwrap().join("asset-contract");
    let chaincode = format!(
        "channelRef: supply, version: '{version}', shared: true, env: [{{name: MODE, value: {mode}}}], \
         command: [python3, holder.py, '{held}', '{}']",
        contract.display()
    );
    let objects = [
        ("LedgerNetwork", "net", "ordering: {replicas: 1}"),
        ("Organization", "org1", "networkRef: net, mspId: Org1MSP"),
        ("Channel", "supply", "networkRef: net, organizations: [org1], batch: {timeout: 10ms}"),
        ("Chaincode", "asset", chaincode.as_str()),
    ];
    let document = |(kind, name, spec): (&str, &str, &str)| {
        let head = "---\napiVersion: weft.dev/v1alpha1";
        format!("{head}\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {{{spec}}}\n")
    };
    objects.map(document).concat()
}

async fn start(held: &str) -> LocalNetwork {
    let network = LocalNetwork::empty().unwrap();
    std::fs::write(network.dir().with_file_name("holder.py"), HOLDER).unwrap();
    network.apply(&manifest(held, 1, "first")).await.unwrap();
    network
}

async fn assert_serves(network: &LocalNetwork) {
    let gateway = network.gateway(0).unwrap();
    let put = || Call::new("asset", "Put", ["key", "value"]);
    eventually("the contract serves", async || gateway.submit(put()).await.is_ok()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_contract_has_its_fixed_port_after_every_change() {
    let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let port = address.port().to_string();
    let network = start(&port).await;
    for (version, mode) in [(2, "first"), (2, "second")] {
        network.apply(&manifest(&port, version, mode)).await.unwrap();
        assert!(TcpStream::connect(address).is_ok(), "version {version}, {mode}");
        assert_serves(&network).await;
    }
    // A crash that has nothing to do with the port does not touch the program that serves.
    let serving = network.pid(PROGRAM).unwrap();
    for version in [2, 3] {
        network.apply(&manifest(&port, version, "crash")).await.unwrap_err();
        assert_eq!(network.pid(PROGRAM).unwrap(), serving);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_contract_with_a_lock_is_upgraded_and_returns_after_a_failure() {
    let network = start("lock").await;
    network.apply(&manifest("lock", 2, "first")).await.unwrap();
    assert_serves(&network).await;
    let error = network.apply(&manifest("lock", 3, "crash")).await.unwrap_err();
    assert!(format!("{error:#}").contains("no such mode"), "{error:#}");
    assert_serves(&network).await;
}
