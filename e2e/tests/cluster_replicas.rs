//! The pods of a contract: shared by organizations, and scaled under load as an autoscaler does it.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::time::Duration;

use serde_json::{Value, json};
use weft_client::Call;
use weft_e2e::cluster::fixture::{CHANNEL, NETWORK, READY, SMALL};
use weft_e2e::cluster::{Fixture, Namespace, tools};
use weft_e2e::load::{Load, Pace};

const PACE: Pace = Pace { clients: 8, pause: Duration::from_millis(20) };

/// Its calls are slow, so that every pod has some when it is stopped.
const SLOW_CONTRACT: &str = "const { Contract } = require('fabric-contract-api');
class Asset extends Contract {
    async Put(ctx, key, value) {
        await new Promise((resolve) => setTimeout(resolve, 300));
        await ctx.stub.putState(key, Buffer.from(value));
    }
}
module.exports.contracts = [Asset];
";

fn kubectl(namespace: &Namespace, arguments: &[&str]) -> anyhow::Result<String> {
    tools::kubectl(&[&["-n", namespace.name()], arguments].concat())
}

/// Scales the contract, and waits until the subresource's selector finds just so many pods.
async fn scale(namespace: &Namespace, replicas: usize) {
    kubectl(namespace, &["scale", "chaincode/asset", &format!("--replicas={replicas}")]).unwrap();
    let is_scaled = async || {
        let scale = kubectl(namespace, &["get", "cc/asset", "--subresource=scale", "-o", "json"])?;
        let scale: Value = serde_json::from_str(&scale)?;
        let selector = scale["status"]["selector"].as_str().unwrap_or_default();
        let pods = kubectl(namespace, &["get", "pods", "--selector", selector, "-o", "name"])?;
        let status = namespace.get("Chaincode", "asset").await?["status"].take();
        let is_scaled = scale["status"]["replicas"] == replicas
            && pods.lines().count() == replicas
            && status["pods"] == format!("{replicas}/{replicas}");
        anyhow::ensure!(is_scaled, "{scale} {pods} {status}");
        Ok(Some(()))
    };
    namespace.until(&format!("{replicas} pods"), is_scaled).await.unwrap();
}

/// Waits until the peer has logged something so many times.
async fn peer_logs(namespace: &Namespace, text: &str, times: usize) {
    let has_logged = async || {
        let found = kubectl(namespace, &["logs", "org1-peer-0-0"])?.matches(text).count();
        anyhow::ensure!(found == times, "{found} times");
        Ok(Some(()))
    };
    namespace.until(text, has_logged).await.unwrap();
}

/// `connected` is what the peer logs for each new pod.
async fn scale_up_and_down(namespace: &Namespace, connected: &str) {
    let definition = async || {
        let status = namespace.get("Chaincode", "asset").await.unwrap()["status"].take();
        (status["sequence"].clone(), status["packages"].clone())
    };
    let before = definition().await;
    let gateway = namespace.gateway("org1", "user1", CHANNEL).await.unwrap();
    let load = Load::start_at(vec![gateway], PACE);
    load.progress(10).await.unwrap();

    scale(namespace, 3).await;
    peer_logs(namespace, connected, 3).await;
    load.progress(20).await.unwrap();
    scale(namespace, 1).await;
    peer_logs(namespace, "draining a contract", 2).await;
    load.progress(20).await.unwrap();

    assert_eq!(load.take_failures(), [""; 0]);
    println!("{} transactions, and none failed", load.finish().await.unwrap().len());
    namespace.wait_ready("Chaincode", "asset", READY).await.unwrap();
    assert_eq!(definition().await, before);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn an_image_is_scaled_without_a_failed_call() {
    let Fixture { namespace, .. } = Fixture::own("scaled-image", SMALL).await.unwrap();
    scale_up_and_down(&namespace, "connected to a chaincode server").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_source_package_is_scaled_without_a_failed_call() {
    let (network, _chaincode) = SMALL.rsplit_once("---").unwrap();
    let Fixture { namespace, operator } = Fixture::empty("scaled-source").await.unwrap();
    operator.set(&["toolchainImages.node=toolchain:e2e"]).await.unwrap();
    namespace.apply(network).await.unwrap();
    namespace.wait_all_ready(READY).await.unwrap();
    let shell = namespace.shell().unwrap();
    let package = json!({
        "name": "asset", "version": "1.0.0", "main": "index.js",
        "scripts": {"start": "fabric-chaincode-node start"},
    });
    std::fs::create_dir_all(shell.folder().join("asset")).unwrap();
    shell.write("asset/package.json", &package.to_string()).unwrap();
    shell.write("asset/index.js", SLOW_CONTRACT).unwrap();
    shell.output("timeout 300 kubectl weft chaincode deploy asset").unwrap();
    scale_up_and_down(&namespace, "registered").await;
}

/// The pods have the first organization's certificate, and the second must trust that.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn two_organizations_endorse_with_one_shared_pod() {
    let manifest = format!("{}\n  shared: true\n", NETWORK.trim_end());
    let Fixture { namespace, .. } = Fixture::own("shared-image", &manifest).await.unwrap();
    let gateway = namespace.gateway("org2", "user1", CHANNEL).await.unwrap();
    gateway.submit(Call::new("asset", "Put", ["k", "v"])).await.unwrap();
    assert_eq!(namespace.get("Chaincode", "asset").await.unwrap()["status"]["pods"], "1/1");
}
