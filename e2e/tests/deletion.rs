//! `weft down --delete` that is interrupted.

use std::process::Command;

use weft_e2e::{LocalNetwork, programs};

const SOLO: &str = include_str!("../../examples/solo-network.yaml");

#[tokio::test(flavor = "multi_thread")]
async fn no_network_starts_on_a_partly_deleted_one() {
    let network = LocalNetwork::start(SOLO).await.unwrap();
    network.down().await.unwrap();

    // The deletion keeps each level open, so it fails in here for lack of file descriptors.
    std::fs::create_dir_all(network.dir().join("deep/".repeat(200))).unwrap();
    let interrupted = Command::new("sh")
        .args(["-c", r#"ulimit -n 100 && exec "$0" down --delete --dir "$1""#])
        .arg(programs().unwrap().join("weft"))
        .arg(network.dir())
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&interrupted.stderr);
    assert!(said.contains("failed to delete"), "{said}");

    let refused = network.apply(SOLO).await.unwrap_err().to_string();
    assert!(refused.contains("is partly deleted"), "{refused}");
    assert!(network.weft(&["down", "--delete"]).unwrap().status.success());
    assert!(!network.dir().exists());
}
