//! Nodes that listen on other addresses than 127.0.0.1, and the ways to name an organization.

use weft_e2e::LocalNetwork;

const MANIFEST: &str = "
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata: {name: net}
spec:
  node: {config: {listen: '127.0.0.2:0', operations.listen: '127.0.0.3:0'}}
  ordering: {replicas: 1, node: {config: {participation.listen: '127.0.0.4:0'}}}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org1}
spec:
  {networkRef: net, mspId: Org1MSP, peers: {node: {config: {chaincode.listen: '127.0.0.5:0'}}}}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org2}
spec: {networkRef: net, mspId: Org2MSP, peers: {node: {config: {listen: 'SECOND:0'}}}}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: auditor}
spec: {networkRef: net, mspId: AuditorMSP, peers: {replicas: 0}}
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata: {name: supply}
spec: {networkRef: net, organizations: [org1, org2, auditor]}
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata: {name: asset}
spec: {channelRef: supply, version: '1', command: [asset-contract]}
";

#[tokio::test(flavor = "multi_thread")]
async fn nodes_are_reached_where_they_listen_and_by_any_member() {
    let has_ipv6 = std::net::TcpListener::bind("[::1]:0").is_ok();
    if !has_ipv6 {
        weft_skip::unavailable("there is no IPv6: only IPv4 was tested");
    }
    let manifest = MANIFEST.replace("SECOND", if has_ipv6 { "[::1]" } else { "127.0.0.6" });
    let network = LocalNetwork::start(&manifest).await.unwrap();
    for org in ["org1", "Org2MSP", "auditor", "AuditorMSP"] {
        let invoked = network.weft(&["invoke", "--org", org, "Put", org, "1"]).unwrap();
        assert!(invoked.status.success(), "{org}: {invoked:?}");
    }
    let unknown = network.weft(&["query", "--org", "org3", "Get", "k"]).unwrap();
    assert!(String::from_utf8_lossy(&unknown.stderr).contains("org1 (Org1MSP)"), "{unknown:?}");

    let status = network.weft(&["status", "-o", "json"]).unwrap();
    let status: serde_json::Value = serde_json::from_slice(&status.stdout).unwrap();
    for node in status["nodes"].as_array().unwrap() {
        assert!(node["problem"].is_null(), "{node}");
        assert!(node["metrics"].as_str().unwrap().starts_with("http://127.0.0.3:"), "{node}");
    }

    let moved = manifest.replace("127.0.0.2", "127.0.0.7");
    let refused = network.apply(&moved).await.unwrap_err().to_string();
    assert!(refused.contains("cannot move to 127.0.0.7"), "{refused}");
}
