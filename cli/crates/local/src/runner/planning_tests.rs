//! Plans of networks in which no process runs.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::directory::layout::Layout;
use crate::directory::state::{ChannelRecord, State};
use crate::progress::{Progress, Silent};
use crate::{LocalError, Runner, UpOptions};

/// Collects the lines of plans, and notes.
#[derive(Default)]
struct Lines(Mutex<Vec<String>>);

impl Progress for Lines {
    fn done(&self, _subject: &str, _outcome: &str, _took: Duration) {}

    fn note(&self, text: &str) {
        self.0.lock().unwrap().push(text.to_owned());
    }
}

/// Writes the manifest of a network whose one channel has these members.
fn options(directory: &Path, members: &[&str], command: &str) -> UpOptions {
    let object = |kind: &str, name: &str, spec: &str| {
        format!(
            "---\napiVersion: weft.dev/v1alpha1\nkind: {kind}\nmetadata: {{name: {name}}}\n\
             spec: {{{spec}}}\n"
        )
    };
    let mut text = object("LedgerNetwork", "net", "ordering: {replicas: 1}");
    for name in members {
        text += &object("Organization", name, &format!("networkRef: net, mspId: {name}MSP"));
    }
    let channel = format!("networkRef: net, organizations: [{}]", members.join(", "));
    text += &object("Channel", "supply", &channel);
    let chaincode = format!("channelRef: supply, version: '1', command: [{command}]");
    text += &object("Chaincode", "asset", &chaincode);
    let file = directory.join("network.yaml");
    std::fs::write(&file, text).unwrap();
    UpOptions {
        manifest: vec![file],
        manifest_folder: None,
        folder: directory.join("net"),
        weft: directory.join("weft"),
    }
}

/// Leaves the directory of a stopped network of two members.
fn stopped(directory: &Path) -> Layout {
    let options = options(directory, &["org1", "org2"], "/bin/sh");
    drop(Runner::prepare(&options, Arc::new(Silent)).unwrap());
    let layout = Layout::new(options.folder);
    let mut state = State::load(&layout).unwrap().unwrap();
    state.channels.insert("supply".to_owned(), ChannelRecord::default());
    state.save(&layout).unwrap();
    layout
}

async fn assert_refused(options: &UpOptions) {
    let error = Runner::planned(options, Arc::new(Silent)).await.err().unwrap();
    assert!(matches!(error, LocalError::Impossible(_)), "{error}");
    assert!(error.to_string().contains("absent is no executable file"), "{error}");
}

#[tokio::test]
async fn a_missing_program_is_refused_before_a_new_or_stopped_network_starts() {
    let directory = tempfile::tempdir().unwrap();
    let typo = || options(directory.path(), &["org1", "org2"], "./absent");
    assert_refused(&typo()).await;
    assert!(!Layout::new(typo().folder).state().exists());

    let layout = stopped(directory.path());
    let recorded = std::fs::read(layout.manifest()).unwrap();
    assert_refused(&typo()).await;
    assert_eq!(std::fs::read(layout.manifest()).unwrap(), recorded);
}

#[tokio::test]
async fn an_older_manifest_says_whom_it_removes_from_a_stopped_network() {
    let directory = tempfile::tempdir().unwrap();
    stopped(directory.path());
    let older = options(directory.path(), &["org1"], "/bin/sh");
    let plan = Runner::dry_run(&older, &Silent).await.unwrap().to_string();
    let lines = Arc::new(Lines::default());
    drop(Runner::planned(&older, lines.clone()).await.unwrap());
    let reported = lines.0.lock().unwrap().join("\n");
    for line in
        ["channel supply: config update: remove member org2MSP", "organization org2: remove it"]
    {
        assert!(plan.contains(line), "{plan}");
        assert!(reported.contains(line), "{reported}");
    }
}
