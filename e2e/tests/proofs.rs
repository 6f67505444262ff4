//! Proofs from the peers of a Raft channel, and the commands of `docs/develop/proofs.md`.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::shell;

use serde_json::{Value, json};
use weft_client::Call;
use weft_e2e::LocalNetwork;
use weft_e2e::cluster::tools::checkout;
use weft_e2e::page::steps;
use weft_types::ValidationCode;

#[test]
fn the_page_is_true() {
    let steps = steps("docs/develop/proofs.md", "Make one and check it").unwrap();
    let before =
        format!("ln -s '{}'/{{examples,node}} .; trap 'weft down' EXIT", checkout().display());
    shell::follow(tempfile::tempdir().unwrap().path(), &before, &steps);
}

#[tokio::test(flavor = "multi_thread")]
async fn valid_and_invalid_transactions_are_proved_across_config_updates() {
    let manifest = std::fs::read_to_string(checkout().join("examples/basic.yaml")).unwrap();
    let with_batches_of = |count: u32| {
        let members = "organizations: [org1, org2]";
        manifest.replace(members, &format!("{members}\n  batch: {{maxMessageCount: {count}}}"))
    };
    let network = LocalNetwork::start(&manifest).await.unwrap();
    network.apply(&with_batches_of(20)).await.unwrap();

    // All are endorsed before any is sent, so all but one conflict.
    let (gateway, mut endorsed) = (network.gateway(0).unwrap(), Vec::new());
    for owner in ["ada", "bob", "eve", "joe"] {
        let call = Call::new("asset", "CreateAsset", ["asset7", "red", "10", owner, "700"]);
        endorsed.push(gateway.endorse(call).await.unwrap());
    }
    for (envelope, submitted) in &endorsed {
        gateway.send(envelope.clone(), &submitted.tx_id).await.unwrap();
    }
    let mut committed = Vec::new();
    for (_, submitted) in &endorsed {
        let (code, block) = gateway.commit_status(&submitted.tx_id).await.unwrap();
        committed.push((submitted.tx_id.to_string(), code, block));
    }
    assert_eq!(committed.iter().filter(|one| one.1 == ValidationCode::Valid).count(), 1);
    network.apply(&with_batches_of(30)).await.unwrap();
    network.settled().await.unwrap();

    let weft = |args: &[&str]| {
        let output = network.weft(args).unwrap();
        let [out, err] = [output.stdout, output.stderr].map(|all| String::from_utf8(all).unwrap());
        println!("$ weft {}\n{out}{err}", args.join(" "));
        (output.status.success(), out, err)
    };
    let (file, genesis) =
        (network.dir().join("proof.json"), network.dir().join("channels/supply.block"));
    let (file, genesis) = (file.to_str().unwrap(), genesis.to_str().unwrap());
    let verify =
        |more: &[&str]| weft(&[&["verify-proof", file, "--genesis", genesis], more].concat());
    for (id, code, block) in &committed {
        let valid = *code == ValidationCode::Valid;
        assert!(weft(&["proof", "tx", id, "--out", file]).0);
        let proof: Value = serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap();
        let configs = proof["configs"].as_array().unwrap().iter();
        let configs = Vec::from_iter(configs.map(|one| one["block"]["number"].as_u64().unwrap()));
        assert!(configs[0] < *block && configs.last() > Some(block), "{configs:?}");

        let (succeeds, text, _) = verify(&[]);
        assert_eq!((succeeds, text.starts_with("INVALID")), (valid, !valid));
        let verdict: Value = serde_json::from_str(&verify(&["-o", "json"]).1).unwrap();
        let found = json!([verdict["valid"], verdict["code"], verdict["block"], verdict["id"]]);
        assert_eq!(found, json!([valid, code.as_str_name(), block, id]));
    }
    assert!(verify(&["--min-config", "99"]).2.contains("before 99"));
    assert!(weft(&["proof", "tx", "ab"]).2.contains("no such transaction ID [ab]"));

    // Without the second organization's peer, only a proof of the first can be had.
    let (id, ..) = committed.iter().find(|one| one.1 == ValidationCode::Valid).unwrap();
    network.kill("peer0.org2").await.unwrap();
    let (succeeds, _, said) = weft(&["proof", "tx", id, "--out", file]);
    assert!(!succeeds && said.contains("no statement of Org2MSP"));
    assert!(weft(&["proof", "tx", id, "--out", file, "--from", "Org1MSP"]).0);
    assert!(!verify(&[]).0 && verify(&["--from", "Org1MSP"]).0);
}
