//! The commands of README.md that lead from an empty cluster to a committed transaction, those of the
//! tutorial that follow them, and what these pages say that they print.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use weft_e2e::cluster::{Cluster, Namespace, Operator, tools};
use weft_e2e::page::{Step, keeps, steps};

/// Lines of a command's output that are shown, at most.
const SHOWN: usize = 30;

/// The section of both pages whose commands are run.
const SECTION: &str = "On Kubernetes";

/// Names of objects and nodes in the first columns of tables: they are there, whatever the rest.
fn names(lines: &[String]) -> impl Iterator<Item = &str> {
    let has_columns = |line: &&String| line.contains("  ");
    lines.iter().filter(has_columns).filter_map(|line| line.split_whitespace().next())
}

/// A folder whose programs are found before all others: Helm, and those that `make build` makes.
fn programs(folder: &Path) -> PathBuf {
    let helm = std::env::var("HELM").unwrap_or_else(|_| "helm".to_owned());
    if helm.contains('/') {
        symlink(helm, folder.join("helm")).unwrap();
    }
    let built = std::env::current_exe().unwrap();
    let built = built.parent().and_then(Path::parent).unwrap();
    symlink(built.join("kubectl-weft"), folder.join("kubectl-weft")).unwrap();
    folder.to_owned()
}

/// A copy of the cluster's configuration whose namespace is that of the test.
fn configuration(folder: &Path, namespace: &str) -> PathBuf {
    let text = tools::kubectl(&["config", "view", "--raw", "--minify", "--flatten"]).unwrap();
    let file = folder.join("kubeconfig");
    std::fs::write(&file, text).unwrap();
    let (path, flag) = (file.to_str().unwrap(), format!("--namespace={namespace}"));
    let arguments = ["--kubeconfig", path, "config", "set-context", "--current", &flag];
    tools::kubectl(&arguments).unwrap();
    file
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn the_first_steps_lead_to_a_committed_transaction() {
    let cluster = Cluster::connect().await.unwrap();
    // What `helm install` is to find is a cluster without the operator.
    Operator::ensure(&cluster).await.unwrap().uninstall().unwrap();
    let namespace = Namespace::new(&cluster, "readme").await.unwrap();
    let folder = tempfile::tempdir().unwrap();
    let path = format!("{}:{}", programs(folder.path()).display(), std::env::var("PATH").unwrap());
    let configuration = configuration(folder.path(), namespace.name());

    let first = steps("README.md", SECTION).unwrap();
    let leads_there = first.len() == 4 && first[3].command.contains(" invoke ");
    assert!(leads_there, "four commands lead to a transaction");
    for Step { command, printed } in
        first.into_iter().chain(steps("docs/tutorial.md", SECTION).unwrap())
    {
        println!("$ {command}");
        let mut shell = Command::new("bash");
        // A terminal shows both streams.
        shell.args(["-euc", &format!("exec 2>&1; {command}")]).current_dir(tools::checkout());
        shell.env("PATH", &path).env("KUBECONFIG", &configuration);
        let said = tools::run(&mut shell, "").unwrap();
        said.lines().take(SHOWN).for_each(|line| println!("{line}"));
        if printed.iter().any(|line| line.contains("  ")) {
            for name in names(&printed) {
                assert!(said.contains(name), "the page promises {name:?}");
            }
            continue;
        }
        for promise in printed {
            let is_kept = said.lines().any(|line| keeps(&promise, line));
            assert!(is_kept, "the page promises {promise:?}");
        }
    }
}
