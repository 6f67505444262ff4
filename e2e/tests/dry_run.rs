//! `weft invoke --dry-run` on real processes.

use serde_json::{Value, json};
use weft_client::Call;
use weft_e2e::LocalNetwork;
use weft_e2e::script::{Change, WRITE, Write};

fn manifest() -> String {
    let scripted = json!({
        "apiVersion": "weft.dev/v1alpha1",
        "kind": "Chaincode",
        "metadata": {"name": "scripted"},
        "spec": {
            "channelRef": "supply",
            "version": "1",
            "command": [env!("CARGO_BIN_EXE_weft-scripted-contract")],
            "endorsementPolicy": "OR('Org1MSP.peer', 'Org2MSP.peer')",
            "collections": [{
                "name": "prices",
                "organizations": ["org1"],
                "endorsementPolicy": "OR('Org1MSP.peer')",
            }],
        },
    });
    format!("{}\n---\n{scripted}\n", include_str!("../../examples/solo-network.yaml"))
}

/// Standard output and standard error of `weft invoke`, which must succeed.
fn invoke(network: &LocalNetwork, args: &[&str]) -> (String, String) {
    let output = network.weft(&[&["invoke"], args].concat()).unwrap();
    assert!(output.status.success(), "{output:?}");
    (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
}

fn write(
    network: &LocalNetwork,
    flags: &[&str],
    collection: Option<&str>,
    change: Change,
) -> (String, String) {
    let write = Write {
        event: "Changed".to_owned(),
        collection: collection.map(str::to_owned),
        changes: vec![("lot".to_owned(), change)],
        query: None,
    };
    let transient = format!("{WRITE}={}", json!(write));
    invoke(
        network,
        &[flags, &["--chaincode", "scripted", "--transient", &transient, WRITE]].concat(),
    )
}

#[track_caller]
fn assert_has(text: &str, lines: &[&str]) {
    assert!(text.contains(&format!("{}\n", lines.join("\n"))), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_shows_a_transaction_and_leaves_no_trace() {
    let network = LocalNetwork::start(&manifest()).await.unwrap();
    check_public_state(&network).await;
    check_key_policies(&network);
    check_private_data(&network);

    // The manifest's program runs, as there is no project to build.
    let replay = network.weft(&["replay", "--chaincode", "asset", "-o", "json"]).unwrap();
    assert!(replay.status.success(), "{replay:?}");
    assert_eq!(serde_json::from_slice::<Value>(&replay.stdout).unwrap()["verdict"], "equal");
}

async fn check_public_state(network: &LocalNetwork) {
    let asset = |args: &[&str]| invoke(network, &[&["--chaincode", "asset"], args].concat());
    asset(&["CreateAsset", "lot", "red", "10", "ada", "700"]);
    let before = network.settled().await.unwrap();
    let block = before.0 - 1;

    let (text, notes) = asset(&["--dry-run", "TransferAsset", "lot", "bob"]);
    assert_eq!(notes.lines().last(), Some("dry run: nothing was submitted"));
    let read = format!("read       asset \"lot\" of block {block}, transaction 0");
    let update =
        "update     asset \"lot\"\n           - Owner: \"ada\"\n           + Owner: \"bob\"";
    assert_has(&text, &[&read]);
    assert_has(&text, &[update]);
    let policy = "policy     chaincode asset: OR('Org1MSP.peer', 'Org2MSP.peer')";
    assert_has(&text, &[policy, "endorsers  Org1MSP.peer", "           or Org2MSP.peer"]);

    let (text, _) = asset(&["--dry-run", "-o", "json", "DeleteAsset", "lot"]);
    let outcome: Value = serde_json::from_str(&text).unwrap();
    let writes = outcome["writes"].as_array().unwrap();
    let deletion = writes.iter().find(|write| write["key"] == "lot").unwrap();
    assert_eq!(deletion["before"]["value"]["Owner"], "ada");
    assert_eq!(deletion.get("after"), Some(&Value::Null));
    let (yaml, _) = asset(&["--dry-run", "-o", "yaml", "DeleteAsset", "lot"]);
    assert_eq!(serde_yaml::from_str::<Value>(&yaml).unwrap(), outcome);

    let refused = ["invoke", "--dry-run", "--chaincode", "asset", "TransferAsset", "none", "bob"];
    let refused = network.weft(&refused).unwrap();
    assert_eq!(refused.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&refused.stderr).contains("does not exist"), "{refused:?}");

    assert_eq!(network.settled().await.unwrap(), before);

    // After an endorsement that is not submitted, the same key would be waited for.
    let gateway = network.gateway(0).unwrap();
    let transfer = Call::new("asset", "TransferAsset", ["lot", "eve"]);
    gateway.dry_run(transfer.clone()).await.unwrap();
    gateway.submit(transfer).await.unwrap();
    assert_eq!(
        network.peer(0, 0).unwrap().hot_keys(&network.channel().unwrap()).await.unwrap(),
        []
    );
}

fn check_key_policies(network: &LocalNetwork) {
    let both = || Change::Protect(vec!["Org1MSP".to_owned(), "Org2MSP".to_owned()]);
    let rule = "AND('Org1MSP.peer', 'Org2MSP.peer')";
    write(network, &[], None, Change::Put("1".to_owned()));
    let (text, _) = write(network, &["--dry-run"], None, both());
    let added = format!("           + {rule}");
    assert_has(&text, &["metadata   scripted \"lot\": its endorsement policy", &added]);
    assert!(text.contains("event      Changed"), "{text}");

    write(network, &[], None, both());
    let (text, notes) =
        write(network, &["--dry-run", "--endorsers", "Org1MSP"], None, Change::Delete);
    let policy = format!("policy     written keys of scripted: {rule}");
    assert_has(&text, &[&policy, "endorsers  Org1MSP.peer and Org2MSP.peer"]);
    assert!(notes.contains("--endorsers do not suffice"), "{notes}");
}

fn check_private_data(network: &LocalNetwork) {
    let put = |flags: &[&str], value: &str| {
        write(network, flags, Some("prices"), Change::Put(value.to_owned())).0
    };
    put(&[], "old-price");
    let text = put(&["--dry-run"], "new-price");
    let values = "           - \"old-price\"\n           + \"new-price\"";
    assert_has(&text, &["update     scripted/prices \"lot\"", values]);
    assert!(text.contains("policy     collection scripted/prices: "), "{text}");
    assert!(text.ends_with("endorsers  Org1MSP.peer\n"), "{text}");
}
