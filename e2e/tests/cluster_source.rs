//! Source packages in a cluster: built and run in pods, from a toolchain image.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeSet;

use serde_json::{Value, json};
use weft_e2e::cluster::fixture::{READY, SMALL};
use weft_e2e::cluster::stores::SECRETS;
use weft_e2e::cluster::{Fixture, Namespace, Shell, operator};

/// [`SMALL`] with two peers, and without its contract.
fn manifest() -> String {
    let (network, _chaincode) = SMALL.rsplit_once("---").unwrap();
    network.replace("  mspId: Org1MSP\n", "  mspId: Org1MSP\n  peers: {replicas: 2}\n")
}

/// Writes a contract that greets with the expression `greeting`. Its build checks the syntax. It has
/// no dependencies, because the toolchain image has Fabric's libraries.
fn write_contract(shell: &Shell, directory: &str, greeting: &str) {
    let package = json!({
        "name": directory, "version": "1.0.0", "main": "index.js",
        "scripts": {"postinstall": "node --check index.js", "start": "fabric-chaincode-node start"},
    });
    let source = format!(
        "const {{ Contract }} = require('fabric-contract-api');
if (process.env.MODE === 'crash') throw new Error('a bad mode');
class Greeter extends Contract {{
    async greet(ctx, name) {{
        await ctx.stub.putState(name, Buffer.from({greeting}));
    }}
    async read(ctx, name) {{
        return (await ctx.stub.getState(name)).toString();
    }}
}}
module.exports.contracts = [Greeter];
"
    );
    std::fs::create_dir_all(shell.folder().join(directory)).unwrap();
    shell.write(&format!("{directory}/package.json"), &package.to_string()).unwrap();
    shell.write(&format!("{directory}/index.js"), &source).unwrap();
}

/// Has the contract greet, and reads the greeting back.
fn greeting(shell: &Shell) -> anyhow::Result<String> {
    shell.output("kubectl weft invoke --chaincode greeter greet ada")?;
    Ok(shell.output("kubectl weft query --chaincode greeter read ada")?.trim().to_owned())
}

async fn wait_for_greeting(namespace: &Namespace, shell: &Shell, expected: &str) {
    let greets = async || Ok((greeting(shell)? == expected).then_some(()));
    namespace.until(expected, greets).await.unwrap();
}

/// The names of the pods of packages that are not being deleted.
async fn package_pods(namespace: &Namespace) -> anyhow::Result<BTreeSet<String>> {
    let mut pods = namespace.list("Pod").await?;
    pods.retain(|pod| {
        pod["metadata"]["deletionTimestamp"].is_null()
            && pod["spec"].to_string().contains("CORE_CHAINCODE_ID_NAME")
    });
    Ok(pods.iter().map(|pod| pod["metadata"]["name"].to_string()).collect())
}

/// Waits until the namespace's pods of packages have these package ids.
async fn wait_for_pods(namespace: &Namespace, expected: &[&str]) {
    let package = |pod: &Value| {
        let variables = pod["spec"]["containers"][0]["env"].as_array()?;
        let id = variables.iter().find(|one| one["name"] == "CORE_CHAINCODE_ID_NAME")?;
        id["value"].as_str().map(str::to_owned)
    };
    let found = async || {
        let found: Vec<String> = namespace.list("Pod").await?.iter().filter_map(package).collect();
        anyhow::ensure!(found == expected, "{found:?}");
        Ok(Some(()))
    };
    namespace.until("the pods of the packages", found).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn a_directory_is_built_and_run_and_a_failed_build_is_reported() {
    let Fixture { operator, namespace } = Fixture::empty("source").await.unwrap();
    let claim = json!({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "sources"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
    });
    let with_claim = |verb| {
        let arguments = ["-n", operator::NAMESPACE, verb, "-f", "-"];
        namespace.cluster().kubectl(&arguments, &claim.to_string()).unwrap()
    };
    with_claim("apply");
    let values = ["toolchainImages.node=toolchain:e2e", "backups.existingClaim=sources"];
    operator.set(&values).await.unwrap();
    namespace.apply(&manifest()).await.unwrap();
    namespace.wait_all_ready(READY).await.unwrap();
    let shell = namespace.shell().unwrap();
    let deploy = |arguments: &str| {
        let said = shell.run(&format!("timeout 300 kubectl weft chaincode deploy {arguments}"))?;
        Ok::<_, anyhow::Error>(said.lines().last().unwrap().to_owned())
    };

    write_contract(&shell, "greeter", "`hello ${name}`");
    let first = deploy("./greeter").unwrap();
    assert_eq!(greeting(&shell).unwrap(), "hello ada");
    wait_for_pods(&namespace, &[&first, &first]).await;

    let dry_run = shell.output("kubectl weft invoke --dry-run greet bob").unwrap();
    assert!(dry_run.contains("hello bob"), "{dry_run}");
    let modules = concat!(env!("CARGO_MANIFEST_DIR"), "/clients/node_modules");
    let server = format!("env NODE_PATH='{modules}' '{modules}/.bin/fabric-chaincode-node' server");
    let replayed = shell.output(&format!("kubectl weft replay greeter -- {server}")).unwrap();
    assert!(replayed.contains("\n1 equal, 0 different, 0 not replayed"), "{replayed}");

    let writes_after_reconciles = async || {
        operator.reconcile(&namespace, "Organization", "org1").await.unwrap();
        let mut writes = operator.writes().await.unwrap();
        // A channel's status may still be catching up with the last block.
        writes.retain(|series, _| !series.contains("status"));
        writes
    };
    let writes = writes_after_reconciles().await;
    assert_eq!(writes_after_reconciles().await, writes, "an idle operator writes nothing");

    // A failed build leaves the running version alone.
    write_contract(&shell, "greeter", "'hi' name");
    let refused = deploy("./greeter --version 1.1").unwrap_err().to_string();
    println!("{refused}");
    assert!(refused.contains("SyntaxError"), "{refused}");
    let message = namespace.wait_reason("Chaincode", "greeter", "Ready", "BuildFailed").await;
    assert!(message.unwrap().contains("SyntaxError"));
    assert_eq!(greeting(&shell).unwrap(), "hello ada");

    // This version builds only with the registry of the Secret.
    write_contract(&shell, "greeter", "`hi ${name}`");
    let check = "const found = require('child_process').execSync('npm config get @acme:registry');
        require('assert').match(`${found}`, /acme/);";
    shell.write("greeter/check.js", check).unwrap();
    shell.run("sed -i 's/--check index.js/check.js/' greeter/package.json").unwrap();
    shell.write("npmrc", "@acme:registry=http://localhost/acme/\n").unwrap();
    shell.run("kubectl create secret generic registries --from-file=npmrc").unwrap();
    let second = deploy("./greeter --version 1.1 --registry-secret registries").unwrap();
    wait_for_greeting(&namespace, &shell, "hi ada").await;
    wait_for_pods(&namespace, &[&second, &second]).await;

    // A variable that crashes the contract leaves the old pods serving, and another one replaces them.
    let set_mode = |mode: &str| {
        let patch = json!({"spec": {"env": [{"name": "MODE", "value": mode}]}});
        shell.run(&format!("kubectl patch chaincode greeter --type merge -p '{patch}'")).unwrap()
    };
    let old_pods = package_pods(&namespace).await.unwrap();
    set_mode("crash");
    let message = namespace.wait_reason("Chaincode", "greeter", "Ready", "PodsNotRunning").await;
    println!("{}", message.unwrap());
    assert!(package_pods(&namespace).await.unwrap().is_superset(&old_pods));
    assert_eq!(greeting(&shell).unwrap(), "hi ada");
    set_mode("serve");
    let replaced =
        async || Ok(package_pods(&namespace).await?.is_disjoint(&old_pods).then_some(()));
    namespace.until("the end of the old pods", replaced).await.unwrap();
    wait_for_pods(&namespace, &[&second, &second]).await;
    wait_for_greeting(&namespace, &shell, "hi ada").await;

    // The contracts register again with peers that were restarted.
    shell.run("kubectl delete pod org1-peer-0-0 org1-peer-1-0").unwrap();
    wait_for_greeting(&namespace, &shell, "hi ada").await;

    // With all peers' volumes lost, the package comes from the backup.
    namespace.apply(SECRETS).await.unwrap();
    let destination =
        json!({"keySecretRef": {"name": "backup-keys"}, "volume": {"folder": "small"}});
    let backup = json!({
        "apiVersion": "weft.dev/v1alpha1", "kind": "LedgerBackup", "metadata": {"name": "first"},
        "spec": {"networkRef": "small", "destination": destination},
    });
    namespace.apply_one(&backup).await.unwrap();
    namespace.wait_ready("LedgerBackup", "first", READY).await.unwrap();
    let status = namespace.get("LedgerBackup", "first").await.unwrap()["status"].take();
    assert!(status["lacks"].is_null(), "{status}");
    shell.run("kubectl weft restore first --replace org1-peer-0 --replace org1-peer-1").unwrap();
    namespace.wait_all_ready(READY).await.unwrap();
    wait_for_greeting(&namespace, &shell, "hi ada").await;

    shell.run("kubectl delete chaincode greeter").unwrap();
    wait_for_pods(&namespace, &[]).await;

    // An install without a Chaincode, as with Fabric's CLI.
    write_contract(&shell, "other", "'hi' name");
    deploy("./other --install-only").unwrap();
    let message = namespace.wait_reason("Organization", "org1", "PackagesReady", "BuildFailed");
    assert!(message.await.unwrap().contains("SyntaxError"));
    namespace.wait_ready("Organization", "org1", READY).await.unwrap();
    shell.run("kubectl weft status || true").unwrap();

    operator.set(&[]).await.unwrap();
    with_claim("delete");
}
