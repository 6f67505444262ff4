//! What comes with the operator beside its chart's Deployment: admission policies, a kustomize base, a
//! bundle for OLM, a health check for Argo CD.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use serde_json::{Value, json};
use weft_e2e::cluster::Fixture;
use weft_e2e::cluster::fixture::{CHANNEL, READY, SMALL};

const VALIDATOR: &str = "github.com/operator-framework/api/cmd/operator-verify@v0.47.1";

fn object(kind: &str, name: &str, spec: Value) -> String {
    json!({"apiVersion": "weft.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec}).to_string()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn the_api_server_refuses_objects_that_contradict_others() {
    let Fixture { namespace, .. } = Fixture::empty("admission").await.unwrap();
    namespace.apply(&SMALL.replace("  ordering:", "  paused: true\n  ordering:")).await.unwrap();
    let org = |network, msp_id| {
        object("Organization", "org2", json!({"networkRef": network, "mspId": msp_id}))
    };
    let contract = |channel| {
        object(
            "Chaincode",
            "second",
            json!({"channelRef": channel, "name": "asset", "version": "1", "register": true}),
        )
    };
    let channel = |network| {
        object("Channel", "second", json!({"networkRef": network, "organizations": ["org1"]}))
    };
    let tried = |manifest: &str| {
        namespace
            .cluster()
            .kubectl(&["-n", namespace.name(), "create", "--dry-run=server", "-f", "-"], manifest)
    };
    for (wrong, words, right) in [
        (org("small", "Org1MSP"), "is the MSP id of Organization org1", org("other", "Org1MSP")),
        (org("small", "OrdererMSP"), "is the MSP id of the orderers", org("small", "Org2MSP")),
        (channel("other"), "org1 belongs to the network small", channel("small")),
        (contract(CHANNEL), "Chaincode asset has that name", contract("other")),
    ] {
        // The API server's caches follow in a moment.
        let said =
            namespace.until(words, async || Ok(tried(&wrong).err())).await.unwrap().to_string();
        assert!(said.contains(words), "{said}");
        tried(&right).unwrap();
    }
}

/// An object as Argo CD hands it to a script.
fn lua(value: &Value) -> String {
    let table = |items: Vec<String>| format!("{{{}}}", items.join(","));
    match value {
        Value::Null => "nil".to_owned(),
        Value::String(text) => format!("[==[{text}]==]"),
        Value::Array(items) => table(items.iter().map(lua).collect()),
        Value::Object(fields) => {
            table(fields.iter().map(|(key, value)| format!("[{key:?}]={}", lua(value))).collect())
        }
        other => other.to_string(),
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn the_health_check_for_argo_follows_a_network() {
    let Fixture { namespace, .. } = Fixture::empty("argo").await.unwrap();
    let shell = namespace.shell().unwrap();
    let run = "$($CHECKOUT/e2e/provide debian lua5.1)/usr/bin/lua5.1 -l object -e \"io.write(dofile('$CHECKOUT/charts/argocd/health.lua').status)\"";
    let health = async |kind: &str, name: &str| {
        shell.write("object.lua", &format!("obj = {}", lua(&namespace.get(kind, name).await?)))?;
        shell.output(run)
    };
    namespace.apply(SMALL).await.unwrap();
    assert_eq!(health("Chaincode", "asset").await.unwrap(), "Progressing");
    for (spec, expected) in [
        (json!({}), "Healthy"),
        (json!({"endorsementPolicy": "AND("}), "Degraded"),
        (json!({"paused": true}), "Suspended"),
    ] {
        namespace.patch("Chaincode", "asset", json!({"spec": spec})).await.unwrap();
        namespace
            .until(expected, async || {
                Ok((health("Chaincode", "asset").await? == expected).then_some(()))
            })
            .await
            .unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn the_kustomize_base_runs_a_network() {
    let Fixture { namespace, operator } = Fixture::empty("kustomize").await.unwrap();
    let shell = namespace.shell().unwrap();
    shell
        .run("cd $CHECKOUT/charts/kustomize; ./render | diff - operator.yaml")
        .expect("run make packages");
    operator.uninstall().unwrap();
    operator.wait_replicas(0).await.unwrap();
    shell.run("kubectl apply --server-side -k $CHECKOUT/charts").unwrap();
    namespace.apply(SMALL).await.unwrap();
    namespace.wait_all_ready(READY).await.unwrap();
    namespace.put("org1", "key").await.unwrap();
    shell.output("kubectl delete -f $CHECKOUT/charts/kustomize/operator.yaml").unwrap();
    // Helm 4 changes no field that another manager shares.
    let disown = "jq '.items[] | select(.spec.group == \"weft.dev\") | {apiVersion, kind, metadata: {name: .metadata.name}}'";
    shell
        .output(&format!("kubectl get crds -o json | {disown} | kubectl apply --server-side -f -"))
        .unwrap();
    operator.wait_replicas(0).await.unwrap();
    operator.install(&[]).unwrap();
}

#[test]
#[ignore = "needs Go: make e2e"]
fn the_bundle_passes_the_validators_of_olm() {
    let folder = tempfile::tempdir().unwrap();
    let script = format!(
        "charts/olm/bundle $0/bundle && $(e2e/provide go {VALIDATOR}) manifests $0/bundle 2>&1"
    );
    let mut bash = std::process::Command::new("bash");
    bash.current_dir(weft_e2e::cluster::tools::checkout()).args(["-c", &script]).arg(folder.path());
    let said = weft_e2e::cluster::tools::run(&mut bash, "").unwrap();
    assert!(
        ["warning", "error", "fatal"].iter().all(|level| !said.contains(&format!("level={level}"))),
        "{said}"
    );
}
