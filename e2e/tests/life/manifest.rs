//! The manifest of a [`Setup`], and the keys that it names.
//!
//! It has no field or setting that is newer than the test, so that `PROGRAM_DIR` may name the programs
//! from before a fix.

use std::fs;

use serde_json::{Value, json};
use weft_local::directory::layout::Layout;

use super::story::{Index, ORG1, ORG2, OWN, SHARED, Setup};

pub const CHANNEL: &str = "supply";
pub const CHAINCODE: &str = "scripted";
pub const MSP_IDS: [&str; 2] = ["Org1MSP", "Org2MSP"];
/// The claim of every group's archive.
pub const ARCHIVE: &str = "archive";

/// Fewer than the writes between two events, so that an event finds earlier writes archived.
const KEPT_BLOCKS: u64 = 3;
const DISK_SECRET: &str = "disk";
const SEGMENTS_SECRET: &str = "segments";

pub fn manifest(setup: &Setup) -> String {
    let channel = json!({
        "networkRef": "life",
        "organizations": [ORG1, ORG2],
        "batch": {"timeout": "10ms"},
    });
    let organization =
        |msp_id: &str, peers: Value| json!({"networkRef": "life", "mspId": msp_id, "peers": peers});
    let objects = [
        ("LedgerNetwork", "life", network(setup)),
        ("Organization", ORG1, organization(MSP_IDS[0], org1_peers(setup))),
        ("Organization", ORG2, organization(MSP_IDS[1], org2_peers(setup))),
        ("Channel", CHANNEL, channel),
        ("Chaincode", CHAINCODE, chaincode(setup)),
    ];
    let documents = objects.map(|(kind, name, spec)| {
        let object = json!({
            "apiVersion": "weft.dev/v1alpha1",
            "kind": kind,
            "metadata": {"name": name},
            "spec": spec,
        });
        format!("---\n{object}\n")
    });
    documents.concat()
}

pub fn write_secrets(layout: &Layout) {
    for (organization, secret, digit) in
        [(ORG1, DISK_SECRET, "1"), (ORG2, DISK_SECRET, "2"), (ORG2, SEGMENTS_SECRET, "3")]
    {
        let directory = layout.secret(organization, secret);
        fs::create_dir_all(&directory).unwrap();
        fs::write(directory.join("keys"), digit.repeat(64)).unwrap();
    }
}

fn network(setup: &Setup) -> Value {
    let config = json!({
        "tls.reloadInterval": "500ms",
        "cluster.replication.refreshInterval": "500ms",
        "cluster.replication.retryInterval": "200ms",
    });
    let crypto = if setup.is_gm { "GM" } else { "P256" };
    json!({
        "crypto": crypto,
        "ordering": {
            "consensus": setup.consensus,
            "replicas": setup.orderers,
            "node": node(setup, config),
        },
    })
}

fn org1_peers(setup: &Setup) -> Value {
    let from = if setup.joins_by_snapshot { "Snapshot" } else { "Genesis" };
    let mut peers = json!({
        "replicas": setup.org1_peers,
        "blockSource": setup.block_source,
        "join": {"from": from},
        "node": peer_node(setup),
    });
    if setup.is_encrypted {
        // Peers that encrypt everything cannot join by a snapshot.
        peers["encryption"] = json!({"secretRef": {"name": DISK_SECRET}, "scope": "PrivateData"});
    }
    peers
}

fn org2_peers(setup: &Setup) -> Value {
    let mut peers = json!({"node": peer_node(setup)});
    if setup.is_encrypted {
        peers["encryption"] = json!({"secretRef": {"name": DISK_SECRET}, "scope": "All"});
    }
    if setup.is_encrypted && setup.is_pruned {
        peers["node"]["storage"]["archive"]["keySecretRef"] = json!({"name": SEGMENTS_SECRET});
    }
    peers
}

fn peer_node(setup: &Setup) -> Value {
    let config = json!({
        "tls.reloadInterval": "500ms",
        "discovery.refreshInterval": "1s",
        "deliverClient.maxBackoff": "500ms",
        "privateData.pullTimeout": "100ms",
        "privateData.reconcileInterval": "500ms",
    });
    node(setup, config)
}

fn node(setup: &Setup, config: Value) -> Value {
    let mut node = json!({"config": config});
    if setup.is_pruned {
        node["storage"] = json!({
            "keep": {"blocks": KEPT_BLOCKS},
            "archive": {"volume": {"claimName": ARCHIVE}},
        });
    }
    node
}

fn chaincode(setup: &Setup) -> Value {
    let indexes: Vec<Value> = setup.indexes().into_iter().map(index).collect();
    let mut chaincode = json!({
        "channelRef": CHANNEL,
        "version": setup.version.to_string(),
        "command": [env!("CARGO_BIN_EXE_weft-scripted-contract")],
        "shared": true,
        // Writes go on while an organization is down.
        "endorsementPolicy": "OR('Org1MSP.peer', 'Org2MSP.peer')",
        "indexes": indexes,
    });
    if setup.has_collections {
        chaincode["collections"] = json!([
            // Each organization's client asks its own peers what they have.
            {"name": OWN, "organizations": [ORG1], "memberOnlyRead": false, "memberOnlyWrite": false},
            {"name": SHARED, "organizations": [ORG1, ORG2]},
        ]);
    }
    chaincode
}

fn index(index: Index) -> Value {
    let mut spec = json!({"name": index.name(), "fields": [index.field]});
    if let Some(collection) = index.collection {
        spec["collection"] = json!(collection);
    }
    spec
}
