//! After a purge, no file of a peer or a console has the value, and `weft erasure` says so only then.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeSet;
use std::fs;
use std::process::Stdio;

use serde_json::Value;
use tokio::process::Command;
use weft_client::Call;
use weft_e2e::LocalNetwork;

use crate::servers::files_below;
use crate::support::eventually;

/// Its collections are of the first two of three organizations.
const EXAMPLE: &str = include_str!("../../examples/private.yaml");
const SECRET_BYTES: usize = 64;

/// Random digits without repetitions of four, the shortest text that LZ4 replaces by a reference. Only a
/// second copy in the same block of a table is then compressed, and the first one is found.
fn secret() -> String {
    loop {
        let text = hex(&weft_crypto::random_bytes::<{ SECRET_BYTES / 2 }>().unwrap());
        if BTreeSet::from_iter(text.as_bytes().windows(4)).len() == SECRET_BYTES - 3 {
            return text;
        }
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// The places in the network's directory, such as `org1/peer0.org1`, with a quarter of the secret. Other
/// data may match a few of its digits, and so cut it in a compressed table.
fn places_with(network: &LocalNetwork, secret: &str) -> BTreeSet<String> {
    let mut files = files_below(&network.dir());
    files.retain(|file| {
        let bytes = fs::read(file).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        (0..SECRET_BYTES).step_by(16).any(|at| text.contains(&secret[at..at + 16]))
    });
    let place = |file: &std::path::PathBuf| {
        let parts = file.strip_prefix(network.dir()).unwrap().iter();
        let parts = parts.filter(|part| *part != "nodes").take(2);
        let parts = Vec::from_iter(parts.map(|part| part.to_str().unwrap()));
        parts.join("/").trim_end_matches("-wal").to_owned()
    };
    files.iter().map(place).collect()
}

/// Whether the command succeeds, and each holder as `KIND NAME STATE`.
fn report(network: &LocalNetwork, id: &str) -> (bool, Vec<String>) {
    let output = network.weft(&["erasure", id, "--org", "org1", "-o", "json"]).unwrap();
    let report: Value = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("{}", String::from_utf8_lossy(&output.stderr)));
    let row = |one: &Value| ["kind", "name", "state"].map(|at| one[at].as_str().unwrap()).join(" ");
    (output.status.success(), report["holders"].as_array().unwrap().iter().map(row).collect())
}

fn succeed(network: &LocalNetwork, args: &[&str]) {
    let output = network.weft(args).unwrap();
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purged_value_leaves_every_file() {
    let network = LocalNetwork::start(EXAMPLE).await.unwrap();
    let settings = tempfile::NamedTempFile::new().unwrap();
    fs::write(&settings, "collections: [asset/prices]").unwrap();
    let mut console = Command::new(weft_e2e::programs().unwrap().join("weft"));
    console.args(["console", "--listen", "127.0.0.1:0", "--org", "org1", "--dir"]);
    console.arg(network.dir()).arg("--settings").arg(settings.path());
    let _console = console.stdout(Stdio::null()).kill_on_drop(true).spawn().unwrap();
    let put = async |key: &str, value: &str| {
        let call = Call::new("asset", "PutPrivate", ["prices", key]);
        let call = call.with_transient("value", value.to_owned());
        network.gateway(0).unwrap().submit(call).await.unwrap().tx_id.to_string()
    };
    let holders = ["org1/console.db", "org1/peer0.org1", "org2/peer0.org2"].map(String::from);
    let is_everywhere =
        |secret| holders.iter().all(|one| places_with(&network, secret).contains(one));

    // The first value is in tables after the checkpoint's restart, and the second in the logs.
    let [first, second, kept] = [(); 3].map(|()| secret());
    put("person", &first).await;
    let not_a_purge = put("other", &kept).await;
    network.settled().await.unwrap();
    succeed(&network, &["checkpoint", "save", "before"]);
    put("person", &second).await;
    eventually("the values are stored", || async { is_everywhere(&second) }).await;
    assert!(is_everywhere(&first));
    let refused = network.weft(&["erasure", &not_a_purge, "--org", "org1"]).unwrap();
    assert!(String::from_utf8_lossy(&refused.stderr).contains("purges no private key"));

    let purge = Call::new("asset", "PurgePrivate", ["prices", "person"]);
    let id = network.gateway(0).unwrap().submit(purge).await.unwrap().tx_id.to_string();
    eventually("the values are erased", || async { report(&network, &id).0 }).await;
    assert_eq!(places_with(&network, &first), [".checkpoints/before".to_owned()].into());
    assert_eq!(places_with(&network, &second), [].into());
    assert!(is_everywhere(&kept), "the search finds a value in rewritten files");

    succeed(&network, &["checkpoint", "save", "after"]);
    eventually("the peers report again", || async { report(&network, &id).0 }).await;
    let expected = [
        "peer peer0.org1 erased",
        "peer peer0.org2 erased",
        "peer peer0.org3 erased",
        "console org1 erased",
        "checkpoint before mayContain",
        "checkpoint after erased",
    ];
    assert_eq!(report(&network, &id).1, expected);
}
