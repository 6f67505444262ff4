//! The commands of README.md that lead from an empty cluster to a committed transaction, those of the
//! tutorial that follow them, and what these pages say that they print.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use weft_e2e::cluster::{Cluster, Namespace, Operator};
use weft_e2e::page::{Step, keeps, steps};

/// Names of objects and nodes in the first columns of tables: they are there, whatever the rest.
fn names(lines: &[String]) -> impl Iterator<Item = &str> {
    let has_columns = |line: &&String| line.contains("  ");
    lines.iter().filter(has_columns).filter_map(|line| line.split_whitespace().next())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a cluster: make e2e"]
async fn the_first_steps_lead_to_a_committed_transaction() {
    let cluster = Cluster::connect().await.unwrap();
    // What `helm install` is to find is a cluster without the operator.
    Operator::ensure(&cluster).await.unwrap().uninstall().unwrap();
    let namespace = Namespace::new(&cluster, "readme").await.unwrap();
    let shell = namespace.shell().unwrap();

    let first = steps("README.md", "On Kubernetes").unwrap();
    let leads_there = first.len() == 4 && first[3].command.contains(" invoke ");
    assert!(leads_there, "four commands lead to a transaction");
    for Step { command, printed } in
        first.into_iter().chain(steps("docs/start/kubernetes.md", "Run a network").unwrap())
    {
        let said = shell.run(&format!("cd $CHECKOUT; {command}")).unwrap();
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
