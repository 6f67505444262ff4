//! What `weft status -o json` says is wrong. An absent field says that nothing is. Pure.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;

use super::manifest::CHANNEL;

pub struct Status {
    /// Each with its node, or with `None` if it concerns all.
    complaints: Vec<(Option<String>, String)>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Printed {
    nodes: Vec<PrintedNode>,
    chaincodes: Vec<PrintedChaincode>,
    #[serde(default)]
    index_warnings: Vec<IndexWarning>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PrintedNode {
    name: String,
    state: String,
    heights: Vec<(String, u64)>,
    problem: Option<String>,
    #[serde(default)]
    lacks: BTreeMap<String, String>,
    #[serde(default)]
    failed_channels: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct PrintedChaincode {
    state: String,
}

#[derive(Deserialize)]
struct IndexWarning {
    concern: String,
    message: String,
}

impl Status {
    /// `height` is the number of blocks that every node should have.
    pub fn read(json: &[u8], height: u64) -> Status {
        let printed: Printed = serde_json::from_slice(json).unwrap();
        let mut complaints = Vec::new();
        for node in &printed.nodes {
            let own = node.complaints(height).into_iter();
            complaints.extend(own.map(|text| (Some(node.name.clone()), text)));
        }
        for chaincode in printed.chaincodes.iter().filter(|chaincode| chaincode.state != "running")
        {
            complaints.push((None, format!("the contract is {}", chaincode.state)));
        }
        // A leftover that every peer has harms nobody yet.
        for warning in printed.index_warnings.iter().filter(|warning| warning.concern != "leftover")
        {
            complaints.push((None, format!("{}: {}", warning.concern, warning.message)));
        }
        Status { complaints }
    }

    pub fn is_ready(&self) -> bool {
        self.complaints.is_empty()
    }

    pub fn is_ready_at(&self, node: &str) -> bool {
        self.complaints.iter().all(|(of, _)| of.as_deref().is_some_and(|other| other != node))
    }

    /// Whether it says that some peers have this index and others do not.
    pub fn says_differs(&self, index: &str) -> bool {
        self.complaints.iter().any(|(_, text)| text.starts_with("differ:") && text.contains(index))
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines = self.complaints.iter().map(|(node, text)| match node {
            Some(node) => format!("{node} {text}"),
            None => text.clone(),
        });
        f.write_str(&lines.collect::<Vec<_>>().join("; "))
    }
}

impl PrintedNode {
    fn complaints(&self, height: u64) -> Vec<String> {
        let mut complaints = Vec::new();
        let own_height = self.heights.first().map_or(0, |(_, height)| *height);
        if self.state != "running" || own_height < height {
            complaints.push(format!("is {} with {own_height} of {height} blocks", self.state));
        }
        let problems = self.problem.iter().chain(self.failed_channels.values());
        complaints.extend(problems.map(|problem| format!("reports {problem}")));
        // No wait gives a peer the blocks before its snapshot.
        let is_inherent = |lack: &str| lack.starts_with("blocks 0 to ") || lack == "1 early block";
        let lacks = self.lacks.get(CHANNEL).into_iter().flat_map(|lacks| lacks.split(", "));
        complaints
            .extend(lacks.filter(|lack| !is_inherent(lack)).map(|lack| format!("lacks {lack}")));
        complaints
    }
}

#[test]
fn only_what_can_pass_keeps_a_node_from_being_ready() {
    let node = |name: &str, height: u64, lacks: &str| {
        serde_json::json!({
            "name": name,
            "state": "running",
            "heights": [[CHANNEL, height]],
            "lacks": {CHANNEL: lacks},
        })
    };
    let printed = serde_json::json!({
        "nodes": [
            node("a", 9, "blocks 0 to 3"),
            node("b", 9, "blocks 0 to 3, 2 private values"),
            node("c", 8, "1 early block"),
        ],
        "chaincodes": [{"state": "running"}],
        "indexWarnings": [{"concern": "leftover", "message": "an index"}],
    });
    let status = Status::read(printed.to_string().as_bytes(), 9);
    assert_eq!(["a", "b", "c"].map(|name| status.is_ready_at(name)), [true, false, false]);
    assert_eq!(status.to_string(), "b lacks 2 private values; c is running with 8 of 9 blocks");
}
