//! `weft bench --catch-up`: how fast a peer without a ledger takes the whole chain.
//!
//! The network's last peer is stopped and its data set aside; it is started with none, joins its
//! channel from the genesis block and takes every block from the orderers, verifying all of it.
//! Afterwards the data set aside is put back.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::Serialize;
use weft_local::directory::layout::Layout;
use weft_local::directory::state::State;
use weft_local::nodes::Node;
use weft_local::process::ProcessId;
use weft_local::progress::Silent;
use weft_local::{LocalError, Runner, UpOptions};
use weft_model::NodeKind;
use weft_plan::exposition;
use weft_rpc::https::{Client, ClientOptions};
use weft_rpc::tls::{ReloadingTls, RootSet};

use crate::answer::{CommandError, Output};

/// How often the peer is polled.
const LOOK: Duration = Duration::from_millis(20);
/// Time without a new block after which the measurement is given up.
const PATIENCE: Duration = Duration::from_secs(60);
/// Time for the peer to end.
const STOP_PATIENCE: Duration = Duration::from_secs(15);
/// Where the peer's data is kept during the measurement.
const ASIDE: &str = "data.aside";

/// The result of a measurement.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CatchUpReport {
    /// The peer that was started without a ledger.
    pub peer: String,
    /// Blocks it took, the genesis block included.
    pub blocks: u64,
    /// Transactions in them.
    pub transactions: u64,
    /// From the start of the peer's process until it had committed the last block.
    pub seconds: f64,
    /// Transactions a second.
    pub throughput: f64,
    /// CPU of the peer in that time, for each transaction, in milliseconds.
    pub cpu_per_transaction: f64,
    /// The same by thread: `verify`, `validate` and `write` are the stages of the commit, of which only
    /// the first uses several cores; `rocksdb` merges tables; `tokio` receives blocks.
    pub stages: BTreeMap<String, f64>,
    /// The most memory that the peer had resident, in bytes (proc(5), `VmHWM`).
    pub peak_resident_bytes: u64,
}

/// Measures and prints.
pub(super) async fn catch_up(dir: &Path, output: Output) -> Result<(), CommandError> {
    let layout = Layout::new(std::path::absolute(dir)?);
    let folder = layout.root().to_owned();
    let state = State::load(&layout)?.ok_or(LocalError::NoNetwork { folder })?;
    let options = UpOptions {
        manifest: vec![layout.manifest()],
        manifest_folder: Some(state.manifest_folder),
        folder: layout.root().to_owned(),
        weft: std::env::current_exe()?,
    };
    // Holds the network's lock, so that no other command starts the peer in between.
    let mut runner = Runner::prepare(&options, Arc::new(Silent))?;
    runner.bring_up().await?;
    let mut peers = runner.nodes().iter().filter(|node| node.kind == NodeKind::Peer);
    let peer = peers.next_back().cloned().ok_or("the network has no peer")?;
    let expected = Progress::of(&peer).await.ok_or("the peer does not report its height")?.blocks;

    let (data, aside) = (peer.folder.join("data"), peer.folder.join(ASIDE));
    stop(&layout, &peer).await?;
    std::fs::rename(&data, &aside)?;
    let measured = measure(&mut runner, &layout, &peer, expected).await;
    let restored = restore(&mut runner, &layout, &peer, &data, &aside).await;
    let report = measured?;
    restored?;
    match output.structured(&report)? {
        Some(text) => print!("{text}"),
        None => print(&report),
    }
    Ok(())
}

async fn measure(
    runner: &mut Runner,
    layout: &Layout,
    peer: &Node,
    expected: u64,
) -> Result<CatchUpReport, CommandError> {
    let begun = Instant::now();
    let (ready, reached) = tokio::join!(runner.bring_up(), reach(peer, expected, begun));
    ready?;
    let (progress, took) = reached?;
    let process = process(layout, peer)?;
    let usage = process.usage().ok_or("the peer's process has ended")?;
    let transactions = progress.transactions.max(1) as f64;
    let mut stages = BTreeMap::new();
    for (thread, cpu) in process.threads().into_iter().filter(|(_, cpu)| !cpu.is_zero()) {
        let stage = thread.split(['-', ':']).next().unwrap_or_default().to_owned();
        *stages.entry(stage).or_default() += cpu.as_secs_f64() * 1000.0 / transactions;
    }
    Ok(CatchUpReport {
        stages,
        peer: peer.name.clone(),
        blocks: progress.blocks,
        transactions: progress.transactions,
        seconds: took.as_secs_f64(),
        throughput: progress.transactions as f64 / took.as_secs_f64(),
        cpu_per_transaction: usage.cpu.as_secs_f64() * 1000.0 / transactions,
        peak_resident_bytes: process.peak_bytes().ok_or("failed to read the peer's memory use")?,
    })
}

/// Waits until the peer has that many blocks.
async fn reach(
    peer: &Node,
    expected: u64,
    begun: Instant,
) -> Result<(Progress, Duration), CommandError> {
    let (mut last, mut since) = (0, Instant::now());
    loop {
        if let Some(progress) = Progress::of(peer).await {
            if progress.blocks >= expected {
                return Ok((progress, begun.elapsed()));
            }
            if progress.blocks > last {
                (last, since) = (progress.blocks, Instant::now());
            }
        }
        if since.elapsed() > PATIENCE {
            let name = &peer.name;
            return Err(format!("{name} stays at {last} blocks of {expected}").into());
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// Puts the peer's own data back and starts it with them.
async fn restore(
    runner: &mut Runner,
    layout: &Layout,
    peer: &Node,
    data: &Path,
    aside: &Path,
) -> Result<(), CommandError> {
    stop(layout, peer).await?;
    if data.exists() {
        std::fs::remove_dir_all(data)?;
    }
    std::fs::rename(aside, data)?;
    runner.bring_up().await?;
    Ok(())
}

fn process(layout: &Layout, peer: &Node) -> Result<ProcessId, CommandError> {
    let state = State::load(layout)?.unwrap_or_default();
    let process = state.processes.get(&peer.name).copied();
    Ok(process.ok_or_else(|| format!("{} does not run", peer.name))?)
}

async fn stop(layout: &Layout, peer: &Node) -> Result<(), CommandError> {
    Ok(process(layout, peer)?.stop(&peer.name, STOP_PATIENCE).await?)
}

/// A peer's ledger height, from its metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Progress {
    blocks: u64,
    transactions: u64,
}

impl Progress {
    async fn of(peer: &Node) -> Option<Self> {
        let tls = ReloadingTls::from_parts(None, RootSet::new(), RootSet::new());
        let client = Client::new(tls, ClientOptions::default());
        let url = format!("http://{}/metrics", peer.operations_address());
        let response = client.get(&url).await.ok()?;
        Self::read(&response.text())
    }

    /// Sums over channels; `None` where no height is reported.
    fn read(metrics: &str) -> Option<Self> {
        let samples = exposition::read(metrics);
        let sum = |name: &str| {
            let named = samples.iter().filter(|sample| sample.name == name);
            let values: Vec<f64> = named.map(|sample| sample.value).collect();
            (!values.is_empty()).then(|| values.iter().sum::<f64>() as u64)
        };
        Some(Self {
            blocks: sum("ledger_blockchain_height")?,
            transactions: sum("ledger_transaction_count").unwrap_or(0),
        })
    }
}

fn print(report: &CatchUpReport) {
    println!(
        "{} took {} blocks with {} transactions in {:.2} s: {:.0} tx/s",
        report.peer, report.blocks, report.transactions, report.seconds, report.throughput
    );
    println!(
        "CPU a transaction: {:.3} ms; peak memory {:.1} MiB",
        report.cpu_per_transaction,
        report.peak_resident_bytes as f64 / (1024.0 * 1024.0)
    );
    for (stage, cpu) in &report.stages {
        println!("  {stage:<10}{cpu:>8.3} ms");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_is_read_from_metrics() {
        let text = "# HELP ledger_blockchain_height x\n\
            ledger_blockchain_height{channel=\"a\"} 12\n\
            ledger_transaction_count{channel=\"a\",code=\"VALID\"} 40\n\
            ledger_transaction_count{channel=\"a\",code=\"MVCC_READ_CONFLICT\"} 2\n\
            ledger_transaction_count_other{channel=\"a\"} 7\n";
        assert_eq!(Progress::read(text), Some(Progress { blocks: 12, transactions: 42 }));
        assert_eq!(Progress::read("# nothing yet\n"), None);
    }
}
