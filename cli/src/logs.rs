//! `weft logs`: what the programs of the network on this machine say.

use std::path::{Path, PathBuf};
use std::time::Duration;

use weft_local::directory::layout::Layout;
use weft_local::directory::state::{State, split_organization, split_replica};
use weft_local::nodes::{self, peer_contracts};
use weft_local::process::logs::{read_from, tail_with_end};
use weft_local::{LocalError, SUPERVISOR, read_manifest};

use crate::answer::{CommandError, put};
use crate::args::LogsArgs;

/// How often a log that is followed is read.
const POLL: Duration = Duration::from_millis(200);

/// A program's log.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Log {
    /// `peer0.org1`, or `CHANNEL.NAME/ORGANIZATION` of a contract, `CHANNEL.NAME` of a shared one,
    /// `CHANNEL.NAME/PEER` of one from source.
    name: String,
    path: PathBuf,
    is_contract: bool,
}

impl Log {
    /// A contract is known without its organization and its channel as well.
    fn is_called(&self, name: &str) -> bool {
        let (contract, _) = split_organization(split_replica(&self.name).0);
        let is_own = contract.rsplit_once('.').is_some_and(|(_, own)| own == name);
        self.name == name || self.is_contract && (contract == name || is_own)
    }
}

/// Prints logs; several of them together, each line with its program's name.
pub(crate) async fn logs(dir: &Path, args: LogsArgs) -> Result<(), CommandError> {
    if args.since.is_some() || args.previous {
        return Err("--since and --previous are for a network in a cluster; use --tail".into());
    }
    let folder = std::path::absolute(dir)?;
    let layout = Layout::new(folder.clone());
    let mut state = State::load(&layout)?.ok_or(LocalError::NoNetwork { folder })?;
    let chosen = choose(all(&layout, &state), args.node.as_deref())?;
    let width = match chosen.as_slice() {
        [_] => None,
        several => several.iter().map(|log| log.name.len()).max(),
    };
    let lines = usize::try_from(args.tail).unwrap_or(usize::MAX);
    let mut followed = Vec::new();
    for log in &chosen {
        let (text, end) = tail_with_end(&log.path, lines);
        print(log, width, &text)?;
        followed.push((log.clone(), end, Vec::new()));
    }
    if !args.follow {
        return Ok(());
    }
    loop {
        tokio::time::sleep(POLL).await;
        // A contract from source has a new log after each build.
        let mut rebuilt = Vec::new();
        if let Ok(Some(now)) = State::load(&layout)
            && now.packages != state.packages
        {
            rebuilt = source_logs(&layout, &now);
            state = now;
        }
        for (log, end, unprinted) in &mut followed {
            if let Some(new) = rebuilt.iter().find(|new| new.name == log.name && **new != *log) {
                *log = new.clone();
                *end = 0;
                unprinted.clear();
            }
            // Between two files there may be none.
            *end = read_from(&log.path, *end, unprinted).unwrap_or(*end);
            let Some(last) = unprinted.iter().rposition(|byte| *byte == b'\n') else { continue };
            let whole: Vec<u8> = unprinted.drain(..=last).collect();
            print(log, width, &String::from_utf8_lossy(&whole))?;
        }
    }
}

fn all(layout: &Layout, state: &State) -> Vec<Log> {
    let name = |key: &str| key.strip_prefix("chaincode/").unwrap_or(key).to_owned();
    let programs = state.programs.iter();
    let mut logs: Vec<Log> = programs
        .map(|(key, started)| Log {
            name: name(key),
            path: started.program.log.clone(),
            is_contract: key.starts_with("chaincode/"),
        })
        .collect();
    logs.extend(source_logs(layout, state));
    let path = layout.supervisor_log();
    if path.exists() {
        logs.push(Log { name: SUPERVISOR.to_owned(), path, is_contract: false });
    }
    logs
}

/// The logs that peers keep for contracts from source. A manifest that cannot be read must not hide
/// the other logs.
fn source_logs(layout: &Layout, state: &State) -> Vec<Log> {
    let Ok(manifest) = read_manifest(&[layout.manifest()]) else { return Vec::new() };
    let nodes = nodes::nodes(&manifest.network, layout, &mut state.clone()).unwrap_or_default();
    peer_contracts::all(&manifest.network, &nodes, state)
        .into_iter()
        .map(|process| Log {
            name: format!("{}/{}", process.contract, process.peer),
            path: process.log,
            is_contract: true,
        })
        .collect()
}

fn choose(mut logs: Vec<Log>, name: Option<&str>) -> Result<Vec<Log>, CommandError> {
    let Some(name) = name else { return Ok(logs) };
    let known: Vec<String> = logs.iter().map(|log| log.name.clone()).collect();
    logs.retain(|log| log.is_called(name));
    if logs.is_empty() {
        return Err(format!("no node or contract {name:?}; there are: {}", known.join(", ")).into());
    }
    Ok(logs)
}

fn print(log: &Log, width: Option<usize>, text: &str) -> Result<(), CommandError> {
    let line = |line: &str| match width {
        Some(width) => format!("{:<width$}  {line}\n", log.name),
        None => format!("{line}\n"),
    };
    put(&text.lines().map(line).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_contract_is_known_by_its_name_and_a_node_by_its_whole_one() {
        let log = |name: &str, path: &str| Log {
            name: name.to_owned(),
            path: path.into(),
            is_contract: path.ends_with("chaincode.log"),
        };
        let logs = vec![
            log("peer0.asset", "/net/asset/nodes/peer0.asset/node.log"),
            log("supply.asset/org1", "/net/org1/contracts/supply.asset/chaincode.log"),
            log("supply.asset/org2", "/net/org2/contracts/supply.asset/chaincode.log"),
            log("trade.asset", "/net/chaincodes/trade.asset/chaincode.log"),
        ];
        let names = |name: Option<&str>| -> Vec<String> {
            choose(logs.clone(), name).unwrap().into_iter().map(|log| log.name).collect()
        };
        assert_eq!(names(None).len(), 4);
        let supply = ["supply.asset/org1", "supply.asset/org2"];
        assert_eq!(names(Some("asset")), [&supply[..], &["trade.asset"]].concat());
        assert_eq!(names(Some("supply.asset")), supply);
        assert_eq!(names(Some(supply[1])), supply[1..]);
        assert_eq!(names(Some("trade.asset")), ["trade.asset"]);
        assert_eq!(names(Some("peer0.asset")), ["peer0.asset"]);
        let error = choose(logs.clone(), Some("peer0")).unwrap_err().to_string();
        assert!(error.contains("there are: peer0.asset, supply.asset/org1"), "{error}");
    }
}
